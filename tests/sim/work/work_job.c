/*
 * work_job.c - the workload and the model for stamps and conditional pushes; see work.h.
 */
#include "tests/sim/work/work_step.h"

#include "core/base/check.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/pqueue_stamp.h"
#include "stores/collections/sequence.h"
#include "core/wire/cbor.h"

#define SKEW_MAX 5000   /* msec between the clocks of two stamps */

void work_draw_job(const struct work_content *seen, const struct work_moment *moment, struct work_op *op)
{
	struct rng rng;

	rng_init(&rng, moment->first ^ (uint64_t)moment->now);
	if (rng_below(&rng, 2) == 0)
		return;
	if (op->verb == WORK_HOLD || op->verb == WORK_BACK)
		op->wall = PQUEUE_WALL_MIN + moment->now / 1000 + (msec)rng_below(&rng, SKEW_MAX);
	if (op->verb == WORK_BACK && !op->undone)
		op->status = (uint8_t)rng_below(&rng, 4);
	op->has_report = op->verb == WORK_PUT_MANY;
	op->conditions = op->has_report ? (unsigned)rng_below(&rng, 8) : 0;
	for (size_t i = 0; (op->conditions & PQUEUE_ABSENT_OR_EQUAL) && i < op->many; i++) {
		size_t at = work_find(seen, op->item[i].key);

		if (at < seen->count && rng_below(&rng, 2) == 0)
			op->item[i].value = seen->item[at].value; /* a drawn value is always new */
		op->with.value = op->item[0].value; /* a delayed push is encoded from `with` */
	}
}

void work_encode_job(const struct work_shape *shape, const struct work_op *op, struct buffer *out)
{
	struct buffer plain = {0};

	work_encode(shape, op, op->wall != 0 || op->has_report ? &plain : out);
	if (op->wall != 0)
		pqueue_stamp(out, op->wall, buffer_bytes(&plain));
	else if (op->has_report)
		pqueue_push_with(out, op->conditions, buffer_bytes(&plain));
	buffer_fini(&plain);
}

uint64_t work_take_token(struct bytes *result)
{
	static const uint8_t head_of_u64 = 0x1b;
	const uint8_t *data = result->data;

	if (result->size < CBOR_HEAD_MAX || data[0] != head_of_u64)
		return 0;
	*result = bytes_of(data + CBOR_HEAD_MAX, result->size - CBOR_HEAD_MAX);
	return bytes_get_be64(data + 1);
}

void work_restore_serial(uint64_t serial, const struct state *state)
{
	struct buffer item = {0};

	cbor_put_array(&item, 2);
	cbor_put_null(&item);
	cbor_put_uint(&item, serial);
	ASSERT(serial == 0 || state->ops->restore(state->self, buffer_bytes(&item)) == OK);
	buffer_fini(&item);
}

static void put_job_name(const struct work_item *job, struct buffer *names)
{
	struct buffer key = {0};

	work_put_key(job->key, &key);
	sequence_put(names, buffer_bytes(&key));
	buffer_fini(&key);
}

void work_apply_push_with(struct step *step)
{
	const struct work_op *op = step->op;
	uint64_t capacity = step->shape->shape.capacity, stored = 0, skipped = 0, evicted = 0, differing = 0;
	struct buffer *value = step->result->value, refused = {0};

	for (size_t i = 0; i < op->many; i++) {
		size_t at = work_find(step->content, op->item[i].key);
		bool exists = at < step->content->count, has_old = false;
		bool differs = exists && (op->conditions & PQUEUE_ABSENT_OR_EQUAL) &&
			step->content->item[at].value != op->item[i].value;
		bool has_room = exists || capacity == 0 || step->content->count < capacity;
		struct work_item old = {0};

		if (exists && (op->conditions & PQUEUE_IF_ABSENT)) {
			skipped++;
		} else if (!differs && (has_room || !(op->conditions & PQUEUE_NO_EVICT)) &&
			step_push(step, &op->item[i], &old, &has_old)) {
			stored++;
		} else {
			put_job_name(&op->item[i], &refused);
			differing += differs;
		}
		if (exists || !has_old)
			continue;
		evicted++;
		put_job_name(&old, &value[0]);
	}
	if (refused.size > 0)
		buffer_append(&value[0], buffer_bytes(&refused));
	buffer_fini(&refused);
	cbor_put_array(&value[1], differing > 0 ? 4 : 3);
	cbor_put_uint(&value[1], skipped);
	cbor_put_uint(&value[1], evicted);
	cbor_put_uint(&value[1], 0);
	if (differing > 0)
		cbor_put_uint(&value[1], differing);
	step->result->values = 2;

	enum outcome refusal = differing > 0 ? OUTCOME_MISMATCH : OUTCOME_FULL;

	step_answer(step, stored > 0 ? OUTCOME_DONE : skipped < op->many ? refusal : OUTCOME_NOTHING, stored);
}
