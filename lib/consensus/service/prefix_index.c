/* prefix_index.c - see prefix_index.h. The hash is FNV-1a, which yields the hash of every prefix of a key in one pass. */
#include "consensus/service/prefix_index.h"

#include "core/base/memory.h"

#define BUCKETS 1024
#define FNV_BASIS UINT64_C(0xcbf29ce484222325)
#define FNV_PRIME UINT64_C(0x100000001b3)

static uint64_t extend(uint64_t hash, uint8_t byte)
{
	return (hash ^ byte) * FNV_PRIME;
}

static void move_to(struct list *out, struct list *node)
{
	list_remove(node);
	list_append(out, node);
}

void prefix_index_fini(struct prefix_index *index)
{
	memory_free(index->bucket);
	*index = (struct prefix_index){.bucket = NULL};
}

void prefix_index_add(struct prefix_index *index, struct prefix_entry *entry, struct bytes prefix)
{
	size_t depth = prefix.size < PREFIX_INDEX_DEPTH ? prefix.size : PREFIX_INDEX_DEPTH;

	ASSERT(depth > 0 && !list_is_linked(&entry->place));
	if (index->bucket == NULL) {
		index->bucket = memory_new(BUCKETS * sizeof *index->bucket);
		for (size_t i = 0; i < BUCKETS; i++)
			list_init(&index->bucket[i]);
	}
	if (index->depth < depth)
		index->depth = depth;
	entry->hash = FNV_BASIS;
	for (size_t i = 0; i < depth; i++)
		entry->hash = extend(entry->hash, prefix.data[i]);
	list_append(&index->bucket[entry->hash % BUCKETS], &entry->place);
}

void prefix_index_take(struct prefix_index *index, struct bytes key, struct list *out)
{
	uint64_t hash = FNV_BASIS;

	for (size_t i = 0; i < key.size && i < index->depth; i++) {
		hash = extend(hash, key.data[i]);
		LIST_EACH_SAFE (node, after, &index->bucket[hash % BUCKETS])
			if (LIST_OF(node, struct prefix_entry, place)->hash == hash)
				move_to(out, node);
	}
}

void prefix_index_take_all(struct prefix_index *index, struct list *out)
{
	for (size_t i = 0; index->bucket != NULL && i < BUCKETS; i++)
		while (!list_is_empty(&index->bucket[i]))
			move_to(out, index->bucket[i].next);
}
