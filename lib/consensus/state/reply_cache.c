/*
 * reply_cache.c - see reply_cache.h.
 */
#include "consensus/state/reply_cache.h"

#include "core/base/search.h"

#define OVERHEAD 96 /* bytes for a slot and the head of a blob */

struct cached_reply {
	uint64_t position;
	enum error outcome;
	struct blob *text;
};

void reply_cache_shrink(struct reply_cache *cache, size_t size)
{
	struct cached_reply oldest;

	while (cache->size > size && queue_take(&cache->replies, &oldest, sizeof oldest)) {
		cache->floor = oldest.position;
		cache->size -= OVERHEAD + blob_size(oldest.text);
		blob_drop(oldest.text);
	}
	queue_trim(&cache->replies, sizeof oldest);
}

size_t reply_cache_overhead(const struct reply_cache *cache)
{
	return cache->replies.capacity * sizeof(struct cached_reply);
}

void reply_cache_reset(struct reply_cache *cache, uint64_t position)
{
	reply_cache_shrink(cache, 0);
	queue_fini(&cache->replies);
	cache->floor = cache->newest = position;
}

void reply_cache_put(struct reply_cache *cache, uint64_t position, enum error outcome, struct bytes text)
{
	struct cached_reply *reply;

	if (position <= cache->newest)
		return;
	cache->newest = position;
	if (outcome == OK && text.size == 0)
		return;
	reply = queue_put(&cache->replies, sizeof *reply);
	*reply = (struct cached_reply){position, outcome, blob_copy(text)};
	cache->size += OVERHEAD + text.size;
	reply_cache_shrink(cache, REPLY_CACHE_SIZE);
}

enum error reply_cache_get(const struct reply_cache *cache, uint64_t position, struct bytes *text)
{
	const struct cached_reply *reply = cache->replies.item;
	size_t low = cache->replies.first, high = cache->replies.count;

	SEARCH_FIRST(low, high, middle, reply[middle].position < position);
	if (low < cache->replies.count && reply[low].position == position) {
		*text = blob_bytes(reply[low].text);
		return reply[low].outcome;
	}
	*text = (struct bytes){0};
	return position <= cache->floor ? ERROR_INDETERMINATE : OK;
}
