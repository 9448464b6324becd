/* group_mode.c - see group_mode.h. */
#include "streams/ledger/group_mode.h"

#include <string.h>

#include "core/base/minmax.h"
#include "streams/records/criteria.h"
#include "streams/records/json_field.h"

bool group_mode_is_default(const struct group_mode *mode)
{
	return mode->order == ORDER_NONE && mode->retry.attempts == 0;
}

bool group_mode_has_same_order(const struct group_mode *a, const struct group_mode *b)
{
	return a->order == b->order && strcmp(a->field, b->field) == 0;
}

uint64_t group_mode_key(const struct group_mode *mode, struct bytes record)
{
	return mode->order == ORDER_BY_KEY ? json_field_hash(criteria_skip_bom(record), bytes_of_text(mode->field)) : 0;
}

void group_mode_put(struct buffer *out, const struct group_mode *mode)
{
	cbor_put_array(out, 3);
	cbor_put_uint(out, mode->order);
	cbor_put_bytes(out, bytes_of_text(mode->field));
	cbor_put_uint(out, u64_min(mode->retry.attempts, UINT32_MAX));
}

struct group_mode group_mode_get(struct cbor *in)
{
	cbor_array_of(in, 3);
	struct group_mode mode = {.order = (enum group_order)cbor_uint_up_to(in, ORDER_BY_KEY)};
	struct bytes field = cbor_bytes(in);

	mode.retry.attempts = cbor_uint_up_to(in, UINT32_MAX);
	if (mode.retry.attempts == UINT32_MAX)
		mode.retry.attempts = RETRY_UNLIMITED;
	if (field.size > 0 && field.size <= GROUP_FIELD_MAX)
		memcpy(mode.field, field.data, field.size);
	if (strlen(mode.field) != field.size || (field.size > 0) != (mode.order == ORDER_BY_KEY))
		cbor_fail(in);
	return in->failed ? (struct group_mode){.order = ORDER_NONE} : mode;
}

void group_mode_put_stored(struct buffer *out, const struct group_mode *mode, struct bytes lessees)
{
	cbor_put_array(out, 2);
	group_mode_put(out, mode);
	cbor_put_bytes(out, lessees.size / sizeof(uint64_t) <= GROUP_LESSEES_MAX ? lessees : group_lessees_unknown());
}

struct group_mode group_mode_get_stored(struct cbor *in, struct bytes *lessees)
{
	cbor_array_of(in, 2);
	struct group_mode mode = group_mode_get(in);

	*lessees = cbor_bytes(in);
	if (lessees->size % sizeof(uint64_t) != 0 || lessees->size / sizeof(uint64_t) > GROUP_LESSEES_MAX)
		cbor_fail(in);
	return mode;
}

void group_mode_put_backoff(struct buffer *out, struct backoff_range backoff)
{
	cbor_put_array(out, 2);
	cbor_put_uint(out, (uint64_t)backoff.first);
	cbor_put_uint(out, (uint64_t)backoff.last);
}

struct backoff_range group_mode_get_backoff(struct cbor *in)
{
	cbor_array_of(in, 2);
	struct backoff_range backoff = {.first = (msec)cbor_uint_up_to(in, INT64_MAX)};

	backoff.last = (msec)cbor_uint_up_to(in, INT64_MAX);
	if ((backoff.first != 0 || backoff.last != 0) && !backoff_range_is_valid(backoff))
		cbor_fail(in);
	return backoff;
}

struct bytes group_lessees_unknown(void)
{
	static const uint8_t key[sizeof(uint64_t)] = {0};

	return bytes_of(key, sizeof key);
}
