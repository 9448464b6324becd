/*
 * token_load.c - see token_load.h.
 */
#include "cmd/mosaik-gateway/token_load.h"

#include "core/base/check.h"
#include "core/base/memory.h"

void token_load_add(struct token_load *load, const struct id *hash)
{
	if (id_is_zero(hash))
		return;
	size_t *count = id_table_get(&load->counts, hash);

	if (!count) {
		count = memory_new(sizeof *count);
		id_table_put(&load->counts, hash, count);
	}
	++*count;
}

void token_load_remove(struct token_load *load, const struct id *hash)
{
	if (id_is_zero(hash))
		return;
	size_t *count = id_table_get(&load->counts, hash);

	ASSERT(count);
	if (--*count > 0)
		return;
	memory_free(id_table_remove(&load->counts, hash));
	if (load->counts.count == 0)
		id_table_fini(&load->counts);
}

size_t token_load_of(const struct token_load *load, const struct id *hash)
{
	const size_t *count = id_table_get(&load->counts, hash);

	return count ? *count : 0;
}
