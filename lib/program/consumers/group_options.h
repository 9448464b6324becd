/*
 * group_options.h - the options that select records and order them, for a consumer and for `create-group`.
 *
 * An invalid value exits with status 64.
 */
#ifndef CMD_CONSUMERS_GROUP_OPTIONS_H
#define CMD_CONSUMERS_GROUP_OPTIONS_H

#include "program/options/options.h"
#include "streams/ledger/group_mode.h"

/* Appends the encoded criteria of --prefix, which may be NULL, and --where. Without either, it appends nothing. */
void group_options_criteria(const char *prefix, const struct texts *where, struct buffer *out);
/* Returns the order of --ordered or --order-by, whose field may be NULL. The retry policy is unset. */
struct group_mode group_options_order(bool is_total, const char *field);

#endif
