/* stream_ids.c - see stream_ids.h. */
#include "streams/replica/stream_ids.h"

#include "core/base/minmax.h"
#include "core/wire/cbor.h"
#include "streams/replica/stream_batch.h"

#define WINDOW_BUCKETS 16
#define BUCKETS_MAX 64 /* reached only if the window is raised repeatedly */
#define PERIOD_MIN 250 /* msec */
#define PERIOD_MAX 60000 /* msec; an election loses at most this much of the clock */

/* Adds this range of the set to the digest, or removes it. */
static void toggle(struct stream_ids *ids, size_t first, size_t end)
{
	for (size_t n = first; n < end; n++) {
		struct record_id id = record_id_set_at(&ids->set, n);

		for (size_t i = 0; i < RECORD_ID_SIZE; i++)
			ids->digest.byte[i] ^= id.byte[i];
	}
}

static size_t bucket_count(const struct stream_ids *ids)
{
	return ids->buckets.count - ids->buckets.first;
}

static struct id_bucket *bucket_at(const struct stream_ids *ids, size_t n)
{
	return (struct id_bucket *)ids->buckets.item + ids->buckets.first + n;
}

static size_t unsealed_count(const struct stream_ids *ids)
{
	size_t count = record_id_set_count(&ids->set);

	for (size_t n = 0; n < bucket_count(ids); n++)
		count -= bucket_at(ids, n)->count;
	return count;
}

static void seal(struct stream_ids *ids, msec window)
{
	struct id_bucket *last = bucket_count(ids) > 0 ? bucket_at(ids, bucket_count(ids) - 1) : NULL;
	size_t count = unsealed_count(ids);

	if (count == 0)
		return;
	if (last && (ids->clock - last->opened < window / WINDOW_BUCKETS || bucket_count(ids) == BUCKETS_MAX))
		*last = (struct id_bucket){last->count + count, last->opened, ids->clock};
	else
		*(struct id_bucket *)queue_put(&ids->buckets, sizeof *last) = (struct id_bucket){count, ids->clock, ids->clock};
}

void stream_ids_fini(struct stream_ids *ids)
{
	record_id_set_fini(&ids->set);
	queue_fini(&ids->buckets);
	*ids = (struct stream_ids){};
}

uint64_t stream_ids_memory(const struct stream_ids *ids)
{
	return record_id_set_memory(&ids->set) + ids->buckets.capacity * sizeof(struct id_bucket);
}

bool stream_ids_has_all(const struct stream_ids *ids, struct bytes list)
{
	for (size_t n = 0; n < list.size / RECORD_ID_SIZE; n++)
		if (!record_id_set_has(&ids->set, record_id_at(list, n)))
			return false;
	return true;
}

void stream_ids_find(struct stream_ids *ids, struct bytes list, struct buffer *known)
{
	size_t before = record_id_set_count(&ids->set);

	record_id_set_add_all(&ids->set, list, known);
	record_id_set_drop_newest(&ids->set, record_id_set_count(&ids->set) - before);
}

enum stream_ids_match stream_ids_add(struct stream_ids *ids, struct bytes list, struct bytes omitted, struct buffer *known)
{
	size_t before = record_id_set_count(&ids->set);

	record_id_set_add_all(&ids->set, list, known);
	size_t after = record_id_set_count(&ids->set);
	bool is_expected = bytes_equal(buffer_bytes(known), omitted);

	if (after == before)
		return STREAM_IDS_ARE_KNOWN;
	if (is_expected && after <= STREAM_IDS_MAX) {
		toggle(ids, before, after);
		return STREAM_IDS_MATCH;
	}
	record_id_set_drop_newest(&ids->set, after - before);
	return is_expected ? STREAM_IDS_ARE_FULL : STREAM_IDS_DIFFER;
}

msec stream_ids_period(msec window)
{
	return msec_min(msec_max(window / WINDOW_BUCKETS, PERIOD_MIN), PERIOD_MAX);
}

void stream_ids_age(struct stream_ids *ids, msec elapsed, msec window)
{
	struct id_bucket oldest;

	ids->clock += elapsed;
	seal(ids, window);
	while (bucket_count(ids) > 0 && ids->clock - bucket_at(ids, 0)->sealed >= window &&
		queue_take(&ids->buckets, &oldest, sizeof oldest)) {
		toggle(ids, 0, oldest.count);
		record_id_set_drop_oldest(&ids->set, oldest.count);
	}
	if (bucket_count(ids) == 0)
		queue_fini(&ids->buckets);
}

/* ---- snapshots ---- */

void stream_ids_put_ages(const struct stream_ids *ids, struct buffer *out)
{
	cbor_put_array(out, 2);
	cbor_put_int(out, ids->clock);
	cbor_put_array(out, bucket_count(ids));
	for (size_t n = 0; n < bucket_count(ids); n++) {
		cbor_put_array(out, 3);
		cbor_put_uint(out, bucket_at(ids, n)->count);
		cbor_put_int(out, bucket_at(ids, n)->opened);
		cbor_put_int(out, bucket_at(ids, n)->sealed);
	}
}

enum error stream_ids_restore_list(struct stream_ids *ids, struct bytes list)
{
	struct buffer known = {};
	bool is_valid = list.size % RECORD_ID_SIZE == 0 &&
		stream_ids_add(ids, list, (struct bytes){}, &known) == STREAM_IDS_MATCH;

	buffer_fini(&known);
	return is_valid ? OK : ERROR_MALFORMED;
}

enum error stream_ids_restore_ages(struct stream_ids *ids, struct bytes encoded)
{
	struct cbor in;

	queue_fini(&ids->buckets);
	cbor_init_array(&in, encoded, 2);
	ids->clock = (msec)cbor_uint_up_to(&in, STREAM_NUMBER_MAX);
	for (size_t left = cbor_array(&in, BUCKETS_MAX); left > 0; left--) {
		struct id_bucket bucket;

		cbor_array_of(&in, 3);
		bucket.count = cbor_uint_up_to(&in, unsealed_count(ids));
		bucket.opened = (msec)cbor_uint_up_to(&in, (uint64_t)ids->clock);
		bucket.sealed = (msec)cbor_uint_up_to(&in, (uint64_t)ids->clock);
		*(struct id_bucket *)queue_put(&ids->buckets, sizeof bucket) = bucket;
	}
	return cbor_end(&in) == OK ? OK : ERROR_MALFORMED;
}
