/*
 * push_steps.c - see push_steps.h.
 */
#include "stores/collections/push_steps.h"

#include "core/base/check.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/pqueue_internal.h"

void push_steps_encode(enum push_step step, const struct stepped_push *push, struct bytes command, struct buffer *out)
{
	ASSERT(step != PUSH_STEP_NONE);
	if (step == PUSH_STEP_IF_ABSENT)
		pqueue_push_with(out, PQUEUE_IF_ABSENT | (push->conditions & PQUEUE_NO_EVICT), command);
	else if (step == PUSH_STEP_READ)
		pqueue_get(out, push->key);
	else
		pqueue_push_with(out, PQUEUE_NO_EVICT, command);
}

static enum push_step compare(const struct stepped_push *push, struct result *result)
{
	bool is_job = result->outcome == OUTCOME_DONE && result->values == PARTS &&
		type_holds(push->type, result->value[PART_VALUE]);

	if (is_job && collection_same_typed(push->type, result->value[PART_VALUE], push->value))
		return PUSH_STEP_OVERWRITE;
	*result = (struct result){.outcome = is_job ? OUTCOME_MISMATCH : OUTCOME_MALFORMED};
	return PUSH_STEP_NONE;
}

enum push_step push_steps_next(enum push_step step, const struct stepped_push *push, struct result *result)
{
	bool may_evict = !(push->conditions & PQUEUE_NO_EVICT);

	ASSERT(step != PUSH_STEP_NONE);
	if (step == PUSH_STEP_IF_ABSENT)
		return result->outcome == OUTCOME_NOTHING ? PUSH_STEP_READ : PUSH_STEP_NONE;
	if (step == PUSH_STEP_READ)
		return result->outcome == OUTCOME_NOTHING ? PUSH_STEP_IF_ABSENT : compare(push, result);
	return result->outcome == OUTCOME_FULL && may_evict ? PUSH_STEP_IF_ABSENT : PUSH_STEP_NONE;
}
