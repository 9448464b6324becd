/* job_record.c - see job_record.h. */
#include "stores/outcomes/job_record.h"

#include "core/base/check.h"
#include "core/wire/cbor.h"

#define FIELDS 9

bool job_record_is_plan(const struct job_record *record)
{
	return record->at != 0 || record->every != 0;
}

bool job_record_is_set(const struct job_record *record)
{
	return job_record_is_plan(record) || record->ending != JOB_HAS_NOT_ENDED;
}

static bool is_time(msec time)
{
	return time >= 0 && time <= JOB_TIME_MAX;
}

bool job_record_is_valid(const struct job_record *record)
{
	if (!is_time(record->at) || !is_time(record->next_at) || !is_time(record->ended_at) ||
		record->text.size > JOB_RESULT_MAX)
		return false;
	if (record->every != 0)
		return record->every >= JOB_EVERY_MIN && record->every <= JOB_SPAN_MAX;
	if (record->at != 0)
		return record->phase == PLAN_WAITING && record->ending == JOB_HAS_NOT_ENDED;
	return record->ending == JOB_ENDED_DONE;
}

msec job_record_next_start(const struct job_record *plan, msec now)
{
	ASSERT(plan->every > 0);
	if (now < plan->at)
		return plan->at;
	return msec_min(now + plan->every - (now - plan->at) % plan->every, JOB_TIME_MAX);
}

void job_record_put(struct buffer *out, const struct job_record *record)
{
	if (!job_record_is_set(record))
		return;
	cbor_put_array(out, FIELDS);
	cbor_put_uint(out, (uint64_t)record->at);
	cbor_put_uint(out, (uint64_t)record->every);
	cbor_put_uint(out, (uint64_t)record->next_at);
	cbor_put_uint(out, record->phase);
	cbor_put_uint(out, record->ending);
	cbor_put_uint(out, (uint64_t)record->ended_at);
	cbor_put_uint(out, record->ending == JOB_ENDED_FAILED ? (uint64_t)(record->status + 1) : 0);
	cbor_put_uint(out, record->attempts);
	cbor_put_bytes(out, record->text);
}

bool job_record_read(struct bytes encoded, struct job_record *out)
{
	struct cbor in;

	*out = (struct job_record){0};
	if (encoded.size == 0)
		return true;
	cbor_init_array(&in, encoded, FIELDS);
	out->at = (msec)cbor_uint_up_to(&in, JOB_TIME_MAX);
	out->every = (msec)cbor_uint_up_to(&in, JOB_SPAN_MAX);
	out->next_at = (msec)cbor_uint_up_to(&in, JOB_TIME_MAX);
	out->phase = (enum plan_phase)cbor_uint_up_to(&in, PLAN_OVERDUE);
	out->ending = (enum job_ending)cbor_uint_up_to(&in, JOB_ENDED_FAILED);
	out->ended_at = (msec)cbor_uint_up_to(&in, JOB_TIME_MAX);
	out->status = (int)cbor_uint_up_to(&in, out->ending == JOB_ENDED_FAILED ? UINT8_MAX + 1 : 0) - 1;
	out->attempts = (uint32_t)cbor_uint_up_to(&in, UINT32_MAX);
	out->text = cbor_bytes(&in);
	return cbor_end(&in) == OK && job_record_is_set(out);
}
