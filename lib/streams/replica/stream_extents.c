/* stream_extents.c - see stream_extents.h. */
#include "streams/replica/stream_extents.h"

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/wire/cbor.h"

#define PARTS 64

void stream_extents_fini(struct stream_extents *extents)
{
	memory_free(extents->extent);
	*extents = (struct stream_extents){0};
}

static void make_room(struct stream_extents *extents, size_t count)
{
	extents->extent = memory_grow(extents->extent, &extents->capacity, count, sizeof *extents->extent);
}

static bool is_last_complete(const struct stream_extents *extents, struct stream_retention retention, msec wall)
{
	const struct stream_extent *last = &extents->extent[extents->count - 1];
	msec age = msec_max(0, wall - extents->extent[0].since);

	return last->bytes >= u64_min(extents->bytes, retention.bytes) / PARTS ||
		wall - last->since > msec_min(age, retention.age) / PARTS;
}

/*
 * While the oldest extent has a future date, each new date starts an extent. Repeated merges would then move all records into
 * the oldest one, which could never be deleted. So a crowded index gets dates rounded up to the usual span of an extent.
 */
msec stream_extents_date(const struct stream_extents *extents, struct stream_retention retention, msec wall)
{
	msec oldest = wall, unit = 1;

	if (extents->count < STREAM_EXTENTS_MAX / 2 || extents->extent[0].since <= wall)
		return wall;
	for (size_t i = 1; i < extents->count && oldest == wall; i++)
		oldest = msec_min(wall, extents->extent[i].since);
	while (2 * unit <= msec_min(wall - oldest, retention.age) / PARTS)
		unit *= 2;
	return (wall + unit - 1) / unit * unit;
}

static void merge_pairs(struct stream_extents *extents)
{
	extents->count /= 2;
	for (size_t i = 0; i < extents->count; i++) {
		struct stream_extent a = extents->extent[2 * i], b = extents->extent[2 * i + 1];

		extents->extent[i] = (struct stream_extent){b.end, a.bytes + b.bytes, a.since, msec_max(a.until, b.until)};
	}
}

void stream_extents_append(struct stream_extents *extents, const struct stream_batch *batch, struct stream_retention retention)
{
	uint64_t bytes = STREAM_BATCH_OVERHEAD + batch->origin.size + batch->records.size;

	ASSERT(batch->count > 0);
	if (extents->count == STREAM_EXTENTS_MAX)
		merge_pairs(extents);
	make_room(extents, extents->count + 1);
	if (extents->count == 0 || is_last_complete(extents, retention, batch->written))
		extents->extent[extents->count++] = (struct stream_extent){.since = batch->written};
	struct stream_extent *last = &extents->extent[extents->count - 1];

	extents->next += batch->count;
	extents->bytes += bytes;
	last->end = extents->next;
	last->bytes += bytes;
	last->until = msec_max(last->until, batch->written);
}

void stream_extents_trim(struct stream_extents *extents, uint64_t first)
{
	struct stream_extent *extent = extents->extent;
	size_t deleted = 0;

	ASSERT(first <= extents->next);
	if (extents->count == 0)
		return;
	for (; deleted < extents->count && extent[deleted].end <= first; deleted++) {
		extents->bytes -= extent[deleted].bytes;
		extents->first = extent[deleted].end;
		extents->deleted_until = msec_max(extents->deleted_until, extent[deleted].until);
	}
	extents->count -= deleted;
	memmove(extent, extent + deleted, extents->count * sizeof *extent);
	if (first <= extents->first)
		return;
	uint64_t records = extent->end - extents->first;

	ASSERT(extents->count > 0 && records > 0);
	uint64_t share = extent->bytes / records * (first - extents->first);

	extent->bytes -= share;
	extents->bytes -= share;
	extents->first = first;
	extents->deleted_until = msec_max(extents->deleted_until, extent->until);
}

uint64_t stream_extents_retained(const struct stream_extents *extents, struct stream_retention retention, msec wall)
{
	uint64_t first = extents->first, later_bytes = extents->bytes;

	for (size_t i = 0; i < extents->count; i++) {
		later_bytes -= extents->extent[i].bytes;
		if (later_bytes < retention.bytes && wall - extents->extent[i].until <= retention.age)
			break;
		first = extents->extent[i].end;
	}
	return first;
}

void stream_extents_limit_times(struct stream_extents *extents, uint64_t end, msec wall)
{
	for (size_t i = 0; i < extents->count && extents->extent[i].end <= end; i++) {
		extents->extent[i].since = msec_min(extents->extent[i].since, wall);
		extents->extent[i].until = msec_min(extents->extent[i].until, wall);
	}
}

void stream_extents_put(struct buffer *out, const struct stream_extents *extents)
{
	cbor_put_array(out, 2);
	cbor_put_uint(out, extents->first);
	cbor_put_array(out, extents->count);
	for (size_t i = 0; i < extents->count; i++) {
		cbor_put_array(out, 4);
		cbor_put_uint(out, extents->extent[i].end);
		cbor_put_uint(out, extents->extent[i].bytes);
		cbor_put_int(out, extents->extent[i].since);
		cbor_put_int(out, extents->extent[i].until);
	}
}

void stream_extents_get(struct cbor *in, struct stream_extents *out)
{
	cbor_array_of(in, 2);
	out->first = out->next = cbor_uint_up_to(in, STREAM_NUMBER_MAX);
	out->bytes = 0;
	out->deleted_until = 0;
	out->count = cbor_array(in, STREAM_EXTENTS_MAX);
	make_room(out, out->count);
	for (size_t i = 0; i < out->count; i++) {
		struct stream_extent *extent = &out->extent[i];

		cbor_array_of(in, 4);
		extent->end = cbor_uint_up_to(in, STREAM_NUMBER_MAX);
		extent->bytes = cbor_uint(in);
		extent->since = (msec)cbor_uint_up_to(in, STREAM_NUMBER_MAX);
		extent->until = (msec)cbor_uint_up_to(in, STREAM_NUMBER_MAX);
		if (extent->end <= out->next)
			cbor_fail(in);
		out->next = extent->end;
		out->bytes += extent->bytes;
	}
}
