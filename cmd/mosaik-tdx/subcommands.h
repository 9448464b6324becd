/*
 * subcommands.h - the subcommands of mosaik-tdx. Each returns the exit status, or exits after an error.
 */
#ifndef TDX_SUBCOMMANDS_H
#define TDX_SUBCOMMANDS_H

#include "cmd/mosaik-tdx/settings.h"

#define TIME_TEXT_SIZE 32

/* `input` is a ticket or a quote. */
int quote_run(const struct tdx_settings *settings, const char *peer);
int show_run(struct bytes input);
int verify_run(const struct tdx_settings *settings, const char *policy_path, struct bytes input);

const char *show_time(int64_t seconds, char out[TIME_TEXT_SIZE]); /* returns `out` */

#endif
