/*
 * token_load.h - counts the open requests of each token, by its hash. The counts outlast a reload of the tokens.
 */
#ifndef GATEWAY_TOKEN_LOAD_H
#define GATEWAY_TOKEN_LOAD_H

#include "core/base/table.h"

struct token_load { /* zero-initialised is empty, and so is one whose requests have all ended */
	struct id_table counts; /* size_t, never 0 */
};

/* These ignore a hash that is zero. */
void token_load_add(struct token_load *load, const struct id *hash);
void token_load_remove(struct token_load *load, const struct id *hash);
size_t token_load_of(const struct token_load *load, const struct id *hash);

#endif
