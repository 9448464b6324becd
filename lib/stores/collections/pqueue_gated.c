/*
 * pqueue_gated.c - see pqueue_gated.h. In a snapshot, these items follow all others:
 *
 *      [null, null, key, is_excused]    for each suspect
 *      [null, null, null, evictions]    unless the count is 0
 *
 * Only those of pqueue_control.c come later.
 */
#include "stores/collections/pqueue_gated.h"

#include "stores/collections/pqueue_control.h"
#include "stores/collections/pqueue_internal.h"
#include "stores/collections/pqueue_stamp.h"
#include "core/wire/skill.h"

#define ITEM_ELEMENTS 4
#define FIRST_CURSOR (UINT64_C(1) << 63)   /* above those of staging.c */

/* ---- commands ---- */

void pqueue_gated(struct buffer *out, msec wall, struct bytes command)
{
	command_head(out, JOB_GATED, 2);
	cbor_put_uint(out, (uint64_t)wall);
	cbor_put_bytes(out, command);
}

void pqueue_commit_time(struct buffer *out, msec earliest, msec latest)
{
	command_head(out, JOB_TIME, 2);
	cbor_put_uint(out, (uint64_t)earliest);
	cbor_put_uint(out, (uint64_t)latest);
}

void pqueue_dismiss(struct buffer *out)
{
	command_head(out, JOB_DISMISS, 0);
}

void pqueue_renew_for(struct buffer *out, struct bytes key, const struct id *holder, uint32_t span)
{
	command_head(out, JOB_RENEW_FOR, 3);
	cbor_put_bytes(out, key);
	cbor_put_id(out, holder);
	cbor_put_uint(out, span);
}

void pqueue_applies_gated(struct call *call)
{
	struct call inner = {.self = call->self,
		.result = call->result,
		.changes = call->changes,
		.is_gated = true,
		.has_jitter = call->has_jitter,
		.policy = call->policy};
	uint64_t wall = cbor_uint_up_to(&call->in, PQUEUE_WALL_MAX), op = command_open(&inner.in, cbor_bytes(&call->in));

	if ((wall != 0 && wall < PQUEUE_WALL_MIN) || (op != JOB_STAMP && op != JOB_PUSH_WITH && op != HOLD_PUSH_JOBS))
		cbor_fail(&call->in);
	if (cbor_end(&call->in) != OK)
		return;
	command_of(call->self->kind, op)(&inner);
	if (cbor_end(&inner.in) != OK)
		cbor_fail(&call->in);
	else if (wall != 0)
		expiry_anchor(call->self, wall);
}

void pqueue_dismisses(struct call *call)
{
	if (cbor_end(&call->in) != OK)
		return;
	call_outcome(call, OUTCOME_DONE, call->self->evictions);
	call->self->evictions = 0;
}

/* ---- the operations of the state ---- */

/* Returns whether the queue's retry policy applies to the command; see pqueue_control.h. */
static bool is_governed(const struct collection *queue, uint64_t op)
{
	return pqueue_needs_policy(op) ||
		((queue->group.capabilities & SKILL_V0_8) && (op == HOLD_CLAIM || op == JOB_FAIL || op == HOLD_BACK));
}

static void govern(const struct collection *queue, uint64_t op, struct buffer *command)
{
	const struct retry_policy own = control_own_policy(queue);
	bool may_fail = op != HOLD_CLAIM && op != JOB_CLAIM_MORE && op != JOB_EXCHANGE;
	bool is_latest = op == JOB_AMEND || (may_fail && (queue->group.capabilities & SKILL_V0_9));
	struct buffer wrapped = {0};

	(is_latest ? pqueue_jittered : pqueue_governed)(&wrapped, &own, buffer_bytes(command));
	buffer_fini(command);
	*command = wrapped;
}

enum error gated_prepare(const void *self, const struct state_proposer *proposer, struct bytes command, struct buffer *out)
{
	const struct collection *queue = self;
	enum worker_rule rule = workers_judge(queue, proposer->now, command);
	enum error error = pqueue_prepare(self, proposer, command, out);
	struct buffer wrapped = {0};
	struct cbor in;
	uint64_t op = command_open(&in, command);

	if (error == OK)
		error = outcome_prepare(queue, proposer->now, command, out);
	if (error != OK)
		return error;
	if (rule == WORKER_WITHHELD) {
		buffer_clear(out);
		pqueue_stamp(out, proposer->wall, bytes_of(NULL, 0));
	} else if (rule == WORKER_GATED || pqueue_may_delay_or_evict(queue, command) ||
		(is_governed(queue, op) && op != HOLD_CLAIM)) {
		pqueue_gated(&wrapped, expiry_has_wall(queue) ? proposer->now + queue->group.latest_ahead : 0,
			out->size > 0 ? buffer_bytes(out) : command);
		buffer_fini(out);
		*out = wrapped;
	}
	if (is_governed(queue, op))
		govern(queue, op, out);
	return OK;
}

static uint64_t count_own_items(const struct collection *queue)
{
	return tree_count(&queue->suspects) + (queue->evictions > 0);
}

static uint64_t count_items(const struct collection *queue)
{
	return count_own_items(queue) + control_count_items(queue);
}

static void put_item(const struct collection *queue, uint64_t rank, struct buffer *out)
{
	const struct tree_entry *suspect = rank < tree_count(&queue->suspects) ? tree_at(&queue->suspects, rank) : NULL;
	struct buffer item = {0};

	cbor_put_array(&item, ITEM_ELEMENTS);
	cbor_put_null(&item);
	if (rank < count_own_items(queue)) {
		cbor_put_null(&item);
		command_optional(&item, suspect != NULL, suspect != NULL ? tree_entry_key(suspect) : bytes_of(NULL, 0));
		cbor_put_uint(&item, suspect != NULL ? tree_entry_value(suspect).size : queue->evictions);
	} else {
		control_put_item(queue, rank - count_own_items(queue), &item);
	}
	cbor_put_buffer(out, &item);
}

bool gated_items(void *frozen, uint64_t *cursor, size_t enough, struct buffer *out)
{
	size_t before = out->size;

	if (*cursor < FIRST_CURSOR) {
		(void)serial_items(frozen, cursor, enough, out);
		if (out->size - before >= enough || count_items(frozen) == 0)
			return out->size > before;
		*cursor = FIRST_CURSOR;
	}
	for (; *cursor - FIRST_CURSOR < count_items(frozen) && out->size - before < enough; ++*cursor)
		put_item(frozen, *cursor - FIRST_CURSOR, out);
	return out->size > before;
}

enum error gated_add_item(void *self, struct bytes item)
{
	struct collection *queue = self;
	struct bytes key;
	uint64_t number;
	struct cbor in;
	bool has_key;

	if (cbor_init_list(&in, item, SIZE_MAX) != ITEM_ELEMENTS)
		return count_items(queue) == 0 ? serial_add_item(self, item) : ERROR_MALFORMED;
	cbor_null(&in);
	if (control_count_items(queue) > 0 || cbor_peek(&in) != CBOR_NULL)
		return control_add_item(queue, &in);
	cbor_null(&in);
	key = call_optional(&in, &has_key);
	number = cbor_uint_up_to(&in, has_key ? 1 : INT64_MAX);
	if (cbor_end(&in) != OK || queue->evictions > 0)
		return ERROR_MALFORMED;
	if (!has_key) {
		queue->evictions = number;
		return number > 0 ? OK : ERROR_MALFORMED;
	}
	if (tree_get(&queue->tree, key) == NULL || tree_rank(&queue->suspects, key) < tree_count(&queue->suspects))
		return ERROR_MALFORMED;
	suspect_set(queue, key, number > 0);
	return OK;
}

struct id gated_hash(const void *self)
{
	const struct collection *queue = self;
	struct id digest = control_hash(queue, serial_hash(self)), suspects;
	uint8_t evictions[8];

	if (count_own_items(queue) == 0)
		return digest;
	suspects = tree_digest(&queue->suspects);
	digest = id_derive(&digest, bytes_of(suspects.byte, ID_SIZE));
	bytes_put_be64(evictions, queue->evictions);
	return id_derive(&digest, bytes_of(evictions, sizeof evictions));
}
