/* outcome_wire.c - see outcome_wire.h. */
#include "stores/outcomes/outcome_wire.h"

#include "core/base/minmax.h"
#include "core/wire/cbor.h"

#define RESULT_HEADROOM 256 /* bytes, so that a done job with its record fits a command and an answer */
#define NOW_SIZE 8 /* bytes; the size is fixed, so that the member's time always fits */

static void put_head(struct buffer *out, unsigned op, size_t arguments)
{
	cbor_put_array(out, 1 + arguments);
	cbor_put_uint(out, op);
}

void outcome_add_record(struct buffer *records, const struct job_record *record)
{
	struct buffer encoded = {0};

	job_record_put(&encoded, record);
	cbor_put_buffer(records, &encoded);
}

void outcome_push(struct buffer *out, msec now, struct bytes records, struct bytes push)
{
	uint8_t stored[NOW_SIZE];

	bytes_put_be64(stored, (uint64_t)now);
	put_head(out, OUTCOME_OP_PUSH, 3);
	cbor_put_bytes(out, bytes_of(stored, sizeof stored));
	cbor_put_bytes(out, records);
	cbor_put_bytes(out, push);
}

size_t outcome_result_max(size_t job_size)
{
	return u64_min(JOB_RESULT_MAX, u64_less(COLLECTION_ENTRY_MAX - RESULT_HEADROOM, job_size));
}

void outcome_finish(struct buffer *out, const struct job_finish *finish)
{
	put_head(out, OUTCOME_OP_FINISH, 4);
	cbor_put_bool(out, finish->must_keep);
	cbor_put_bytes(out, finish->result);
	cbor_put_bytes(out, finish->key);
	cbor_put_id(out, &finish->holder);
}

void outcome_sweep(struct buffer *out, msec earliest, msec latest)
{
	put_head(out, OUTCOME_OP_SWEEP, 2);
	cbor_put_uint(out, (uint64_t)earliest);
	cbor_put_uint(out, (uint64_t)latest);
}

void outcome_get_job(struct buffer *out, struct bytes key)
{
	put_head(out, OUTCOME_QUERY_JOB, 1);
	cbor_put_bytes(out, key);
}

void outcome_list_done(struct buffer *out, const struct bytes *after)
{
	put_head(out, OUTCOME_QUERY_DONE, 1);
	if (after != NULL)
		cbor_put_bytes(out, *after);
	else
		cbor_put_null(out);
}
