/*
 * store_mapping.c - see store_mapping.h.
 */
#include "disk/raftlog/store_mapping.h"

#include <sys/mman.h>
#include <unistd.h>

int store_mapping_add(struct store_mapping *mapping, MDB_txn *txn, MDB_dbi table)
{
	MDB_cursor *cursor;
	MDB_val key, value;
	int error = mdb_cursor_open(txn, table, &cursor);

	if (error != 0)
		return error;
	while ((error = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == 0) {
		uint8_t *at = value.mv_data;

		if (mapping->first == NULL)
			mapping->first = mapping->last = at;
		else if (at < mapping->first)
			mapping->first = at;
		else if (at > mapping->last)
			mapping->last = at;
		store_mapping_visit(mapping, &value);
	}
	mdb_cursor_close(cursor);
	return error == MDB_NOTFOUND ? 0 : error;
}

void store_mapping_visit(struct store_mapping *mapping, const MDB_val *value)
{
	uint8_t *start;

	mapping->visited += value->mv_size;
	if (mapping->first == NULL || mapping->visited < STORE_MAPPING_STEP)
		return;
	mapping->visited = 0;
	start = mapping->first - (uintptr_t)mapping->first % (uintptr_t)sysconf(_SC_PAGESIZE);
	(void)madvise(start, (size_t)(mapping->last - start), MADV_DONTNEED);
}
