/*
 * table.h - ordered maps from ids or numbers to pointers.
 *
 * They are sorted arrays, so that iteration is in key order on every machine, never in hash or address order. A lookup
 * costs O(log n). An insertion moves the slots behind it, which is cheap up to tens of thousands of entries. A table
 * does not own its values. A zero-initialised table is empty and valid.
 */
#ifndef BASE_TABLE_H
#define BASE_TABLE_H

#include "core/base/id.h"

struct id_table {
	struct id_table_slot {
		struct id key;
		void *value;
	} *slot;                /* slot[0 .. count), ascending */
	size_t count;
	size_t capacity;
};

void id_table_fini(struct id_table *table);
void id_table_free_all(struct id_table *table);   /* memory_free on every value, then id_table_fini */
void *id_table_get(const struct id_table *table, const struct id *key);   /* NULL: absent */
void id_table_put(struct id_table *table, const struct id *key, void *value);   /* replaces; value is not NULL */
void *id_table_remove(struct id_table *table, const struct id *key);      /* the value removed, or NULL */
size_t id_table_lower(const struct id_table *table, const struct id *key);   /* first index with slot.key >= key */

struct number_table {
	struct number_table_slot {
		uint64_t key;
		void *value;
	} *slot;
	size_t count;
	size_t capacity;
};

void number_table_fini(struct number_table *table);
void number_table_free_all(struct number_table *table);   /* memory_free on every value, then number_table_fini */
void *number_table_get(const struct number_table *table, uint64_t key);
void number_table_put(struct number_table *table, uint64_t key, void *value);
void *number_table_remove(struct number_table *table, uint64_t key);

/* Declares `type *name` for each value of either kind of table, in key order. */
#define TABLE_EACH(type, name, table) \
	for (size_t name##_at = 0, name##_once = 1; name##_once; name##_once = 0) \
		for (type *name; name##_at < (table)->count && (name = (table)->slot[name##_at].value, true); name##_at++)

#endif
