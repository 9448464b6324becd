/* record_id_set.c - see record_id_set.h. A link is a position plus 1, and is live while it is above set->first. */
#include "streams/records/record_id_set.h"

#include "core/base/minmax.h"

#define PAGE_IDS 1024
#define SEGMENT_CHAINS 1024
#define PREFETCH_CHAINS 32768 /* a smaller set fits in the CPU's cache */
#define PREFETCH_IDS 32 /* ids whose chains are loaded together */
#define PREFETCH_DEPTH 3 /* links of each chain; few chains are longer */

struct id_entry {
	struct record_id id;
	uint32_t distance; /* to the next older id of its chain; 0: none */
};

struct id_page {
	size_t references;
	struct id_entry entry[PAGE_IDS];
};

/* ---- pages ---- */

static void put_page(struct record_id_set *set, struct id_page *page)
{
	page->references++;
	*(struct id_page **)queue_put(&set->pages, sizeof(struct id_page *)) = page;
}

static void drop_page(struct id_page *page)
{
	if (--page->references == 0)
		memory_free(page);
}

static struct id_entry *entry_at(const struct record_id_set *set, uint64_t position)
{
	struct id_page *const *page = set->pages.item;

	ASSERT(position >= set->first && position < set->end);
	return &page[set->pages.first + position / PAGE_IDS - set->first / PAGE_IDS]->entry[position % PAGE_IDS];
}

/* ---- chains ---- */

static uint64_t *head_at(const struct record_id_set *set, uint64_t chain)
{
	uint64_t *const *segment = set->heads.item;

	return &segment[chain / SEGMENT_CHAINS][chain % SEGMENT_CHAINS];
}

static uint64_t power_of_two_within(uint64_t number)
{
	return UINT64_C(1) << (63 - __builtin_clzll(number));
}

static inline uint64_t *head_of(const struct record_id_set *set, struct record_id id)
{
	uint64_t half = power_of_two_within(set->chains), chain = bytes_get_be64(id.byte) & (2 * half - 1);

	return head_at(set, chain < set->chains ? chain : chain - half);
}

static uint64_t next_link(const struct record_id_set *set, uint64_t link)
{
	uint32_t distance = entry_at(set, link - 1)->distance;

	return distance > 0 ? link - distance : 0;
}

static bool find(const struct record_id_set *set, struct record_id id, uint64_t *steps)
{
	for (uint64_t link = set->chains > 0 ? *head_of(set, id) : 0; link > set->first; link = next_link(set, link)) {
		++*steps;
		if (memcmp(entry_at(set, link - 1)->id.byte, id.byte, RECORD_ID_SIZE) == 0)
			return true;
	}
	return false;
}

/* Divides the ids of a chain between it and the last chain, and keeps their order. */
static void split(struct record_id_set *set, uint64_t *head)
{
	uint64_t link = *head, tail[2] = {0, 0};

	for (*head = 0; link > set->first; set->steps++) {
		struct id_entry *entry = entry_at(set, link - 1);
		uint64_t *own_head = head_of(set, entry->id), *own_tail = &tail[own_head != head], next = next_link(set, link);

		if (*own_tail == 0)
			*own_head = link;
		else
			entry_at(set, *own_tail - 1)->distance = (uint32_t)(*own_tail - link);
		entry->distance = 0;
		*own_tail = link;
		link = next;
	}
}

static void add_chain(struct record_id_set *set)
{
	uint64_t added = set->chains++;

	if (added % SEGMENT_CHAINS == 0)
		*(uint64_t **)queue_put(&set->heads, sizeof(uint64_t *)) = memory_new(SEGMENT_CHAINS * sizeof(uint64_t));
	if (added > 0)
		split(set, head_at(set, added - power_of_two_within(added)));
}

/*
 * Loads the chains that adding these ids will search or split. In a large set each link is a cache miss, so the chains are
 * followed side by side, which lets the misses overlap.
 */
static void prefetch_chains(const struct record_id_set *set, struct bytes list, size_t first, size_t end)
{
	const uint64_t *head[2 * PREFETCH_IDS];
	uint64_t link[2 * PREFETCH_IDS];
	size_t count = 0;

	for (size_t n = first; n < end; n++) {
		uint64_t added = set->chains + n - first;

		head[count] = head_of(set, record_id_at(list, n));
		__builtin_prefetch(head[count++]);
		if (record_id_set_count(set) >= set->chains)
			head[count++] = head_at(set, added - power_of_two_within(added));
	}
	for (int depth = 0; depth < PREFETCH_DEPTH; depth++) {
		size_t live = 0;

		for (size_t i = 0; i < count; i++) {
			link[live] = depth > 0 ? next_link(set, link[i]) : *head[i];
			live += link[live] > set->first;
		}
		count = live;
		for (size_t i = 0; i < count; i++) {
			const struct id_entry *entry = entry_at(set, link[i] - 1);

			__builtin_prefetch(&entry->id);
			__builtin_prefetch(&entry->distance);
		}
	}
}

/* ---- the set ---- */

void record_id_set_fini(struct record_id_set *set)
{
	struct id_page *page;
	uint64_t *segment;

	while (queue_take(&set->pages, &page, sizeof(struct id_page *)))
		drop_page(page);
	while (queue_take(&set->heads, &segment, sizeof segment))
		memory_free(segment);
	queue_fini(&set->pages);
	queue_fini(&set->heads);
	*set = (struct record_id_set){};
}

size_t record_id_set_count(const struct record_id_set *set)
{
	return set->end - set->first;
}

uint64_t record_id_set_memory(const struct record_id_set *set)
{
	return (set->pages.count - set->pages.first) * sizeof(struct id_page) +
		set->heads.count * SEGMENT_CHAINS * sizeof(uint64_t) +
		(set->pages.capacity + set->heads.capacity) * sizeof(void *);
}

struct record_id record_id_set_at(const struct record_id_set *set, size_t n)
{
	return entry_at(set, set->first + n)->id;
}

bool record_id_set_has(const struct record_id_set *set, struct record_id id)
{
	uint64_t steps = 0;

	return find(set, id, &steps);
}

bool record_id_set_add(struct record_id_set *set, struct record_id id)
{
	if (find(set, id, &set->steps))
		return false;
	ASSERT(record_id_set_count(set) < UINT32_MAX);
	if (record_id_set_count(set) >= set->chains)
		add_chain(set);
	if (set->end % PAGE_IDS == 0)
		put_page(set, memory_new(sizeof(struct id_page)));
	uint64_t *head = head_of(set, id), link = ++set->end;

	*entry_at(set, link - 1) = (struct id_entry){id, *head > set->first ? (uint32_t)(link - *head) : 0};
	*head = link;
	return true;
}

void record_id_set_add_all(struct record_id_set *set, struct bytes list, struct buffer *known)
{
	size_t count = list.size / RECORD_ID_SIZE;

	for (size_t n = 0; n < count; n++) {
		if (n % PREFETCH_IDS == 0 && set->chains >= PREFETCH_CHAINS)
			prefetch_chains(set, list, n, u64_min(n + PREFETCH_IDS, count));
		if (!record_id_set_add(set, record_id_at(list, n)))
			record_mask_set(known, n);
	}
}

void record_id_set_drop_oldest(struct record_id_set *set, size_t count)
{
	uint64_t pages = (set->first + count) / PAGE_IDS - set->first / PAGE_IDS;
	struct id_page *page;

	ASSERT(count <= record_id_set_count(set));
	for (; pages > 0 && queue_take(&set->pages, &page, sizeof(struct id_page *)); pages--)
		drop_page(page);
	set->first += count;
	if (set->first == set->end)
		record_id_set_fini(set);
}

void record_id_set_drop_newest(struct record_id_set *set, size_t count)
{
	ASSERT(count <= record_id_set_count(set));
	for (; count > 0; count--) {
		*head_of(set, entry_at(set, set->end - 1)->id) = next_link(set, set->end);
		if (--set->end % PAGE_IDS == 0)
			drop_page(((struct id_page **)set->pages.item)[--set->pages.count]);
	}
	if (set->first == set->end)
		record_id_set_fini(set);
}

struct record_id_set record_id_set_view(const struct record_id_set *set)
{
	struct record_id_set view = {.first = set->first, .end = set->end};
	struct id_page *const *page = set->pages.item;

	for (size_t i = set->pages.first; i < set->pages.count; i++)
		put_page(&view, page[i]);
	return view;
}
