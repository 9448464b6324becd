/* stream_retention.c - see stream_retention.h. */
#include "consensus/state/stream_retention.h"

#include "core/base/minmax.h"
#include "core/wire/cbor.h"
#include "core/wire/skill.h"

bool stream_retention_equal(struct stream_retention a, struct stream_retention b)
{
	return a.bytes == b.bytes && a.age == b.age && a.deletes_finished == b.deletes_finished;
}

struct stream_retention stream_retention_longest(struct stream_retention a, struct stream_retention b)
{
	return (struct stream_retention){u64_max(a.bytes, b.bytes), msec_max(a.age, b.age),
		a.deletes_finished && b.deletes_finished};
}

struct stream_retention stream_retention_complete(struct stream_retention wanted, struct stream_retention present)
{
	if (stream_retention_equal(wanted, STREAM_KEEP_ALL))
		return wanted;
	return (struct stream_retention){wanted.bytes != UINT64_MAX ? wanted.bytes : present.bytes,
		wanted.age != MSEC_NEVER ? wanted.age : present.age, wanted.deletes_finished || present.deletes_finished};
}

bool stream_retention_drops_limit(struct stream_retention wanted, struct stream_retention present)
{
	return !stream_retention_equal(stream_retention_complete(wanted, present), wanted);
}

struct stream_retention stream_retention_limits(struct stream_retention retention)
{
	retention.deletes_finished = false;
	return retention;
}

uint64_t stream_retention_needs(struct stream_retention retention)
{
	return retention.deletes_finished ? SKILL_V0_8 : 0;
}

void stream_retention_put(struct buffer *out, struct stream_retention retention)
{
	cbor_put_array(out, retention.deletes_finished ? 3 : 2);
	cbor_put_uint(out, retention.bytes);
	cbor_put_int(out, retention.age);
	if (retention.deletes_finished)
		cbor_put_bool(out, true);
}

struct stream_retention stream_retention_get(struct cbor *in)
{
	size_t count = cbor_array(in, 3);
	struct stream_retention retention = {.deletes_finished = count == 3};

	retention.bytes = cbor_uint(in);
	retention.age = (msec)cbor_uint_up_to(in, MSEC_NEVER);
	if (count < 2 || retention.bytes == 0 || retention.age == 0 || (retention.deletes_finished && !cbor_bool(in)))
		cbor_fail(in);
	return retention;
}
