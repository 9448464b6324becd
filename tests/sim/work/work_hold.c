/*
 * work_hold.c - the workload and the model for leases and TTLs; see work.h.
 *
 * Clients renew late on purpose, when the leader is about to release their lease.
 */
#include "tests/sim/work/work_step.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/sequence.h"
#include "core/wire/cbor.h"
#include "tests/unit/stores/collections/unsent_commands.h"

#define LATE (LEASE_DURATION * INT64_C(1000))   /* usec after a renewal at which the next one races with the expiry */
#define DELAY_MAX 3000     /* msec */
#define TTL_MAX 12000
#define FASTEST 11 / 10    /* the highest clock rate of a member */
#define TICK 2      /* msec of rounding error */
#define FRESH (UINT64_C(1) << 63)

static const struct bytes host = {(const uint8_t *)"here", 4};

/* ---- items ---- */

bool work_is_out(const struct work_item *item)
{
	return item->is_due || (item->is_held && item->hold.state != LEASE_QUEUED);
}

size_t content_next_free(const struct work_content *content, size_t from)
{
	while (from < content->count && work_is_out(&content->item[from]))
		from++;
	return from;
}

struct work_content content_free_items(const struct work_content *content)
{
	struct work_content free = {0};

	for (size_t at = content_next_free(content, 0); at < content->count; at = content_next_free(content, at + 1)) {
		free.item = memory_grow(free.item, &free.capacity, free.count + 1, sizeof(free.item[0]));
		free.item[free.count++] = content->item[at];
	}
	return free;
}

struct work_item item_without_lease(const struct work_item *item)
{
	return (struct work_item){.priority = item->priority, .key = item->key, .value = item->value};
}

bool content_has_due(const struct work_content *content)
{
	for (size_t i = 0; i < content->count; i++)
		if (content->item[i].is_due)
			return true;
	return false;
}

static void extend_lifetime(struct work_item *item, const struct work_op *op, uint64_t span)
{
	item->kept_at = op->sent_at > item->kept_at ? op->sent_at : item->kept_at;
	item->kept_for = span;
}

/* No lease or TTL may expire early, despite elections and clock drift. */
static void check_not_early(struct step *step, const struct work_item *item, const char *what)
{
	int64_t passed = (step->op->sent_at - item->kept_at) / 1000 * FASTEST + TICK;

	if (passed < (int64_t)item->kept_for)
		step->result->early = what;
}

/* ---- client operations ---- */

static bool is_active(const struct work_item *item)
{
	return item->is_held && item->hold.state == LEASE_ACTIVE;
}

static size_t draw_active(struct rng *rng, const struct work_content *seen)
{
	size_t first = seen->count > 0 ? (size_t)rng_below(rng, seen->count) : 0;

	for (size_t i = 0; i < seen->count; i++)
		if (is_active(&seen->item[(first + i) % seen->count]))
			return (first + i) % seen->count;
	return seen->count;
}

/* Turns a push into a pqueue_push_jobs of one delayed job. */
static void make_delayed(struct work_op *op)
{
	struct work_item *item = &op->item[0];

	op->verb = WORK_PUT_MANY;
	op->many = 1;
	*item = op->with;
	item->is_due = item->is_fresh = true;
	item->due = op->span;
	extend_lifetime(item, op, op->span);
}

static void draw_new(struct rng *rng, const struct work_shape *shape, struct work_op *op)
{
	for (size_t i = 0; i < sizeof(uint64_t); i++)
		op->hold.holder.byte[i] = (uint8_t)(op->with.value >> 8 * i);
	op->hold.tries_max = (uint32_t)rng_below(rng, 4);
	op->absent = rng_below(rng, 4) == 0;
	op->highest = rng_below(rng, 4) == 0;
	op->span = rng_below(rng, TTL_MAX);
	op->with.key = shape->keys - 1 - rng_below(rng, WORK_QUIET);
	op->verb = WORK_HOLD;
	if (shape->shape.kind == COLLECTION_PQUEUE && rng_below(rng, 2) == 0) {
		op->verb = WORK_PUT;
		op->with.priority = 0;
		if (op->span % 3 == 1)
			make_delayed(op);
	} else if (shape->shape.kind != COLLECTION_PQUEUE && rng_below(rng, 2) == 0) {
		op->verb = WORK_PUT_FOR;
	}
}

size_t content_find_late(const struct work_content *seen, int64_t now)
{
	size_t at = 0;

	while (at < seen->count && !(is_active(&seen->item[at]) && now >= seen->item[at].kept_at + LATE))
		at++;
	return at;
}

void work_draw_hold(struct rng *rng, const struct work_shape *shape, const struct work_content *seen, struct work_op *op)
{
	size_t late = content_find_late(seen, op->sent_at), at = late < seen->count ? late : draw_active(rng, seen);
	const struct work_item *item = &seen->item[at];

	op->many = 0;
	if (at == seen->count || (at != late && rng_below(rng, 10) > 0)) {
		draw_new(rng, shape, op);
		return;
	}
	op->with.key = item->key;
	op->hold = item->hold;
	op->span = rng_below(rng, 2) * rng_below(rng, DELAY_MAX);
	op->undone = rng_below(rng, 4) == 0;
	op->verb = WORK_RENEW;
	if (rng_below(rng, 6) == 0)
		op->verb = shape->shape.kind == COLLECTION_PQUEUE && rng_below(rng, 3) > 0 ? WORK_BACK : WORK_END;
	if (rng_below(rng, 20) == 0)
		op->hold.holder.byte[ID_SIZE - 1]++;     /* a different holder */
}

/* Has the effect and the result of lease_put_ttl on a map. */
static void encode_with_lifetime(struct bytes key, struct bytes value, uint64_t ttl, struct buffer *out)
{
	struct buffer pair = {0}, command = {0};

	sequence_put(&pair, key);
	sequence_put(&pair, value);
	map_put_many(&command, buffer_bytes(&pair));
	lease_with_lifetime(out, ttl, buffer_bytes(&command));
	buffer_fini(&pair);
	buffer_fini(&command);
}

static void encode_delayed(const struct work_shape *shape, const struct work_op *op, struct pqueue_entry entry,
	struct buffer *out)
{
	struct buffer priority = {0}, jobs = {0};

	work_put_priority(shape, op->with.priority, &priority);
	entry.priority = buffer_bytes(&priority);
	pqueue_job_put(&jobs, &entry, &(struct pqueue_job_state){.delay = op->span});
	pqueue_push_jobs(out, buffer_bytes(&jobs));
	buffer_fini(&priority);
	buffer_fini(&jobs);
}

void work_encode_hold(const struct work_shape *shape, const struct work_op *op, struct buffer *out)
{
	struct buffer key = {0}, value = {0};
	struct bytes kept = {0};

	work_put_key(op->with.key, &key);
	work_put_value(shape, op->with.value, &value);
	kept = shape->shape.kind == COLLECTION_MAP ? buffer_bytes(&value) : kept;
	switch ((int)op->verb) {
	case WORK_HOLD:
		if (shape->shape.kind == COLLECTION_PQUEUE)
			lease_take(out, &(struct lease_take){op->hold.holder, op->highest, op->hold.tries_max, host});
		else
			lease_put(out, &(struct lease_put){buffer_bytes(&key), kept, op->hold.holder, host, op->absent});
		break;
	case WORK_PUT_FOR:
		if (shape->shape.kind == COLLECTION_MAP && op->span % 2 == 1)
			encode_with_lifetime(buffer_bytes(&key), kept, op->span, out);
		else
			lease_put_ttl(out, buffer_bytes(&key), kept, op->span);
		break;
	case WORK_PUT_MANY:
		encode_delayed(shape, op, (struct pqueue_entry){.key = buffer_bytes(&key), .value = buffer_bytes(&value)}, out);
		break;
	case WORK_RENEW:
		lease_renew(out, buffer_bytes(&key), &op->hold.holder);
		break;
	case WORK_END:
		lease_end(out, buffer_bytes(&key), &op->hold.holder);
		break;
	case WORK_BACK:
		if (op->status != 0)
			lease_fail(out, buffer_bytes(&key), &op->hold.holder, (uint32_t)op->span, op->status);
		else
			lease_requeue(out, buffer_bytes(&key), &op->hold.holder, (uint32_t)op->span, op->undone);
		break;
	default:
		lease_list(out, op->failed, bytes_of(NULL, 0));
	}
	buffer_fini(&key);
	buffer_fini(&value);
}

/* [number, key, holder, renewals] or [number, msec] */
struct work_op work_read_due(struct bytes command)
{
	struct work_op op = {.verb = WORK_PASS};
	struct cbor in;
	size_t count;

	if (work_read_timeout(command, &op))
		return op;
	cbor_init(&in, command);
	count = cbor_array(&in, SIZE_MAX);
	(void)cbor_uint(&in);
	if (count == 4) {
		op.verb = WORK_RELEASE;
		op.with.key = work_key_of(cbor_bytes(&in));
		op.hold.holder = cbor_id(&in);
		op.hold.renewals = cbor_uint(&in);
	} else {
		op.span = cbor_uint(&in);
	}
	ASSERT(cbor_end(&in) == OK);
	return op;
}

/* ---- the model: map, set ---- */

static void do_put(struct step *step)
{
	const struct work_op *op = step->op;
	struct work_item item = op->with;
	bool there = work_find(step->content, item.key) < step->content->count;

	if (there && op->absent && op->verb == WORK_HOLD) {
		step_answer(step, OUTCOME_MISMATCH, 0);
		return;
	}
	content_put(step->content, &item);      /* removes the old entry first; removing the last TTL resets the age */
	item.is_held = op->verb == WORK_HOLD;
	item.hold = (struct lease){.state = LEASE_ACTIVE, .holder = op->hold.holder, .span = LEASE_DURATION};
	item.is_due = item.is_fresh = op->verb == WORK_PUT_FOR;
	item.due = item.is_due ? op->span : 0;
	extend_lifetime(&item, op, item.is_due ? op->span : LEASE_DURATION);
	content_put(step->content, &item);
	step_answer(step, OUTCOME_DONE, !there);
}

static void do_pass(struct step *step)
{
	struct work_content *content = step->content;
	uint64_t expired = 0;

	content->age += content_has_due(content) ? step->op->span : 0;
	for (size_t i = 0; i < content->count;) {
		struct work_item *item = &content->item[i];

		if (!item->is_due || item->is_fresh || item->due > content->age) {
			i++;
			continue;
		}
		check_not_early(step, item, "an entry goes before its time to live is over");
		if (step->shape->shape.kind == COLLECTION_PQUEUE)
			*item = item_without_lease(item);
		else
			content_take(content, i);
		expired++;
	}
	content->age = content_has_due(content) ? content->age : 0;
	for (size_t i = 0; i < content->count; i++) {
		if (content->item[i].is_fresh)
			content->item[i].due += content->age;
		content->item[i].is_fresh = false;
	}
	step_answer(step, expired > 0 ? OUTCOME_DONE : OUTCOME_NOTHING, expired);
}

/* ---- pqueue ---- */

static void do_take_held(struct step *step)
{
	struct work_content free = content_free_items(step->content);
	struct work_item *item;
	size_t at = 0;

	while (step->op->highest && at < free.count && free.item[at].priority < free.item[free.count - 1].priority)
		at++;
	if (free.count == 0) {
		step_answer(step, OUTCOME_NOTHING, 0);
		return;              /* an empty copy has no memory */
	}
	item = &step->content->item[work_find(step->content, free.item[at].key)];
	item->hold = (struct lease){.state = LEASE_ACTIVE,
		.holder = step->op->hold.holder,
		.span = LEASE_DURATION,
		.tries = item->is_held ? item->hold.tries + 1 : 1,
		.tries_max = step->op->hold.tries_max};
	item->is_held = true;
	item->kept_at = 0;
	extend_lifetime(item, step->op, LEASE_DURATION);
	step_tell_entry(step, item);
	if (step->content->serial != 0)
		step->result->token = ++step->content->serial;
	step_answer(step, OUTCOME_DONE, item->hold.tries);
	work_content_fini(&free);
}

static void requeue(struct work_item *item, const struct work_op *op, uint32_t delay)
{
	struct lease *lease = &item->hold;

	lease->renewals++;
	lease->span = delay;
	if (lease->tries_max > 0 && lease->tries >= lease->tries_max)
		lease->state = LEASE_FAILED;
	else
		lease->state = delay > 0 ? LEASE_BACKOFF : LEASE_QUEUED;
	if (lease->state == LEASE_FAILED && op->wall != 0)
		lease->renewals = lease_failure_pack(
			(struct lease_failure){op->wall, op->status != 0 ? op->status : LEASE_NO_STATUS});
	item->is_held = lease->state != LEASE_QUEUED || lease->tries > 0;
	item->kept_at = 0;
	extend_lifetime(item, op, delay);
}

/* ---- map, set and pqueue ---- */

/* Applies a holder's renew, end or requeue, or the leader's release. */
static void do_lease_command(struct step *step)
{
	const struct work_op *op = step->op;
	size_t at = work_find(step->content, op->with.key);
	struct work_item *item = &step->content->item[at];
	bool queue = step->shape->shape.kind == COLLECTION_PQUEUE, by_leader = op->verb == WORK_RELEASE;
	bool holds = at < step->content->count && item->is_held && id_equal(&item->hold.holder, &op->hold.holder) &&
		(item->hold.state == LEASE_ACTIVE || (by_leader && item->hold.state == LEASE_BACKOFF)) &&
		(!by_leader || item->hold.renewals == op->hold.renewals);

	step_answer(step, holds ? OUTCOME_DONE : OUTCOME_NOTHING, holds);
	if (!holds)
		return;
	if (by_leader)
		check_not_early(step, item, "a hold ends before its span is over");
	if (op->verb == WORK_RENEW) {
		item->hold.renewals++;
		extend_lifetime(item, op, LEASE_DURATION);
	} else if (op->verb == WORK_END || !queue) {
		content_take(step->content, at);
	} else {
		item->hold.tries -= op->verb == WORK_BACK && op->undone;
		requeue(item, op, by_leader ? 0 : (uint32_t)op->span);
	}
}

static void list_held(struct step *step, const struct work_item *item)
{
	struct buffer part = {0}, *list = &step->result->value[0];
	uint8_t tries[TYPE_NUMBER_SIZE];

	work_put_priority(step->shape, item->priority, &part);
	sequence_put(list, buffer_bytes(&part));
	buffer_clear(&part);
	work_put_key(item->key, &part);
	sequence_put(list, buffer_bytes(&part));
	buffer_clear(&part);
	work_put_value(step->shape, item->value, &part);
	sequence_put(list, buffer_bytes(&part));
	buffer_fini(&part);
	sequence_put(list, item->is_held ? host : bytes_of(NULL, 0));
	type_put_u64(item->hold.tries, tries);
	sequence_put(list, bytes_of(tries, sizeof(tries)));
}

static void do_list_held(struct step *step)
{
	uint64_t left = 0;

	for (uint64_t key = 0; key < step->shape->keys; key++) {
		size_t at = work_find(step->content, key);
		const struct work_item *item = &step->content->item[at];

		if (at == step->content->count || !work_is_out(item) || (item->hold.state == LEASE_FAILED) != step->op->failed)
			continue;
		if (step->result->value[0].size > COLLECTION_ENTRY_MAX / 2)
			left++;
		else
			list_held(step, item);
	}
	step->result->values = 1;
	step_answer(step, OUTCOME_DONE, left > 0);
}

void work_apply_lease(struct step *step)
{
	bool queue = step->shape->shape.kind == COLLECTION_PQUEUE;

	step->content->serial = u64_max(step->content->serial, (uint64_t)step->op->wall * 1000);
	switch ((int)step->op->verb) {
	case WORK_HOLD:
	case WORK_PUT_FOR:
		(queue ? do_take_held : do_put)(step);
		break;
	case WORK_PASS:
		do_pass(step);
		break;
	case WORK_HELD:
		do_list_held(step);
		break;
	default:
		do_lease_command(step);
	}
}

/* ---- snapshots ---- */

static void restore(const struct state *state, uint64_t key, struct bytes known)
{
	struct buffer item = {0}, name = {0};

	work_put_key(key, &name);
	cbor_put_array(&item, 3);
	cbor_put_null(&item);
	if (key == WORK_NONE)
		cbor_put_null(&item);
	else
		cbor_put_bytes(&item, buffer_bytes(&name));
	cbor_put_bytes(&item, known);
	ASSERT(state->ops->restore(state->self, buffer_bytes(&item)) == OK);
	buffer_fini(&item);
	buffer_fini(&name);
}

static void restore_lease(const struct state *state, const struct work_item *item)
{
	struct buffer packed = {0};

	*buffer_extend(&packed, 1) = (uint8_t)item->hold.state;
	bytes_put_be32(buffer_extend(&packed, 4), item->hold.tries);
	bytes_put_be32(buffer_extend(&packed, 4), item->hold.tries_max);
	bytes_put_be32(buffer_extend(&packed, 4), item->hold.span);
	bytes_put_be64(buffer_extend(&packed, 8), item->hold.renewals);
	buffer_append(&packed, bytes_of(item->hold.holder.byte, ID_SIZE));
	buffer_append(&packed, host);
	restore(state, item->key, buffer_bytes(&packed));
	buffer_fini(&packed);
}

static void restore_number(const struct state *state, uint64_t key, uint64_t value)
{
	uint8_t number[8];

	bytes_put_be64(number, value);
	restore(state, key, bytes_of(number, sizeof number));
}

void work_restore_holds(const struct work_shape *shape, const struct work_content *content, const struct state *state)
{
	for (uint64_t key = 0; key < shape->keys; key++) {
		size_t at = work_find(content, key);

		if (at < content->count && content->item[at].is_held)
			restore_lease(state, &content->item[at]);
	}
	for (uint64_t key = 0; key < shape->keys; key++) {
		size_t at = work_find(content, key);

		if (at < content->count && content->item[at].is_due)
			restore_number(state, key, content->item[at].due | (content->item[at].is_fresh ? FRESH : 0));
	}
	if (content_has_due(content))
		restore_number(state, WORK_NONE, content->age);
}
