/* placed_line.h - converts between the records of placed stores (pool_record.h) and what a program needs to open them. */
#ifndef CMD_PLACED_LINE_H
#define CMD_PLACED_LINE_H

#include "program/kinds/store_line.h"
#include "stores/pool/pool_record.h"

struct store_line placed_line_new(const struct pool_record *record); /* it only joins; the caller calls store_line_fini */
struct pool_spec placed_line_spec(const struct store_line *line);
/* What `destroy`, `scale` and `adopt` look for. A key file exits with status 64. */
struct pool_spec placed_line_select(const struct store_identity *identity);
/* `create`. Returns the exit status, or exits. */
int placed_line_create(const struct common *common, const struct store_identity *identity, bool if_absent);
/* For a reader: sets the generation of the placed store of its name, from the catalog or from `data` (may be NULL). */
void placed_line_follow(const struct common *common, const char *data, struct store_line *line);
uint64_t placed_line_stored_generation(const char *data, const char *kind, const char *name); /* 0: none */

#endif
