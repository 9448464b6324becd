/*
 * subcommands.h - the subcommands of mosaik-tdx. Each returns the exit status, or exits after an error.
 */
#ifndef TDX_SUBCOMMANDS_H
#define TDX_SUBCOMMANDS_H

#include "cmd/mosaik-tdx/settings.h"

#define TIME_TEXT_SIZE 32

struct tdx_call {
	const struct tdx_settings *settings;
	const char *operand;
	struct bytes input; /* a ticket or a quote */
};

struct tdx_row {
	struct subcommand row;
	int (*run)(const struct tdx_call *call);
	const char *needs; /* its operand, for the error if it is missing; NULL: it has none */
	enum { TDX_READS_NOTHING, TDX_READS_TICKET } input; /* from a further operand, or from stdin */
};

int quote_run(const struct tdx_call *call);
int show_run(const struct tdx_call *call);
int verify_run(const struct tdx_call *call);

const char *show_time(int64_t seconds, char out[TIME_TEXT_SIZE]); /* returns `out` */

#endif
