/* record_cursor.c - see record_cursor.h. */
#include "records/record_cursor.h"

#include "base/check.h"
#include "records/records.h"

static void drop_span(struct excerpt *excerpt)
{
	struct stamp_span span;

	if (queue_take(&excerpt->stamps, &span, sizeof span))
		stamp_drop(&span.stamp);
}

void excerpt_fini(struct excerpt *excerpt)
{
	while (!queue_is_empty(&excerpt->stamps))
		drop_span(excerpt);
	queue_fini(&excerpt->stamps);
	blob_drop(excerpt->message);
	*excerpt = (struct excerpt){.message = NULL};
}

void excerpt_add_stamps(struct excerpt *excerpt, const struct queue *spans)
{
	const struct stamp_span *span = spans->item;
	size_t low = spans->first, high = spans->count;

	while (high - low > 1) {
		size_t middle = low + (high - low) / 2;

		if (span[middle].first <= excerpt->offset)
			low = middle;
		else
			high = middle;
	}
	for (size_t i = low; i < spans->count && span[i].first < excerpt->end; i++) {
		struct stamp_span *copy = queue_put(&excerpt->stamps, sizeof *copy);

		*copy = (struct stamp_span){span[i].first, stamp_keep(&span[i].stamp)};
	}
}

struct excerpt excerpt_share(const struct excerpt *excerpt, uint64_t offset)
{
	struct excerpt copy = *excerpt;

	ASSERT(offset >= excerpt->offset && offset < excerpt->end);
	blob_keep(copy.message);
	copy.stamps = (struct queue){0};
	excerpt_advance(&copy, offset - copy.offset);
	excerpt_add_stamps(&copy, &excerpt->stamps);
	return copy;
}

const struct stamp *excerpt_stamp(struct excerpt *excerpt, uint64_t *end)
{
	static const struct stamp none = {.origin = NULL};
	const struct stamp_span *span;

	*end = excerpt->end;
	while ((span = queue_first(&excerpt->stamps, sizeof *span)) != NULL) {
		bool is_last = excerpt->stamps.count - excerpt->stamps.first == 1;

		if (is_last)
			return &span->stamp;
		if (span[1].first > excerpt->offset) {
			*end = span[1].first;
			return &span->stamp;
		}
		drop_span(excerpt);
	}
	return &none;
}

struct bytes excerpt_peek(const struct excerpt *excerpt, struct bytes *encoded)
{
	struct bytes rest = excerpt->rest, record;
	bool exists = records_next(&rest, &record);

	ASSERT(exists);
	*encoded = bytes_of(excerpt->rest.data, excerpt->rest.size - rest.size);
	return record;
}

struct bytes excerpt_advance(struct excerpt *excerpt, uint64_t count)
{
	struct bytes passed = excerpt->rest, record;

	ASSERT(count <= excerpt->end - excerpt->offset);
	excerpt->offset += count;
	if (excerpt_is_empty(excerpt)) {
		excerpt->rest = bytes_of(NULL, 0);
		return passed;
	}
	for (; count > 0; count--) {
		bool exists = records_next(&excerpt->rest, &record);

		ASSERT(exists);
	}
	passed.size -= excerpt->rest.size;
	return passed;
}
