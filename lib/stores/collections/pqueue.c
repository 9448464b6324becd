/*
 * pqueue.c - keys with a priority and a value, accessible by key and from both ends; see pqueue_wire.h.
 *
 *      tree     key                          ->  size of the priority (4 bytes), priority, value
 *      order    priority made orderable, key ->  when it became ready here (pqueue_waits.c)
 *
 * The tree is the content. The order is derived from it, without the items that are held (lease.h) or delayed
 * (collection_expiry.c), and is part of neither snapshots nor the hash. A priority of
 * fixed size is used in the order as it is. In any other, each 0 byte becomes 0 1, and 0 0 ends the priority. So a
 * priority cannot be confused with the key that follows it, and the keys of the order sort by priority. Entries of
 * equal priority are ordered by key, so that "the lowest" is the same entry on every replica.
 */
#include "stores/collections/pqueue_internal.h"

#include "core/base/check.h"
#include "stores/collections/lease.h"
#include "stores/collections/sequence.h"

#define SIZE_BYTES 4u

/* In the order. pqueue_next_new marks the jobs with attempts that it passes, so it passes each of them once. */
enum order_mark { ORDER_UNCHECKED, ORDER_ATTEMPTED };

/* --- stored forms --- */

void pqueue_pack(const struct parts *parts, struct buffer *out)
{
	ASSERT(parts->part[PART_PRIORITY].size <= UINT32_MAX);
	bytes_put_be32(buffer_extend(out, SIZE_BYTES), (uint32_t)parts->part[PART_PRIORITY].size);
	buffer_append(out, parts->part[PART_PRIORITY]);
	buffer_append(out, parts->part[PART_VALUE]);
}

struct parts pqueue_parts(const struct tree_entry *entry)
{
	struct bytes packed = tree_entry_value(entry);
	size_t size;

	ASSERT(packed.size >= SIZE_BYTES);
	size = bytes_get_be32(packed.data);
	ASSERT(size <= packed.size - SIZE_BYTES);
	return (struct parts){
		.mask = WITH_PRIORITY | WITH_KEY | WITH_VALUE,
		.part = {
			[PART_PRIORITY] = bytes_of(packed.data + SIZE_BYTES, size),
			[PART_KEY] = tree_entry_key(entry),
			[PART_VALUE] = bytes_of(packed.data + SIZE_BYTES + size, packed.size - SIZE_BYTES - size),
		},
	};
}

static bool is_fixed(const struct collection *self)
{
	return type_size(self->shape.type[PART_PRIORITY]) > 0;
}

void pqueue_order_prefix(const struct collection *self, struct bytes priority, struct buffer *out)
{
	static const uint8_t zero[] = {0, 1}, end[] = {0, 0};
	size_t from = 0;

	if (is_fixed(self)) {
		buffer_append(out, priority);
		return;
	}
	for (size_t i = 0; i < priority.size; i++) {
		if (priority.data[i] != 0)
			continue;
		buffer_append(out, bytes_of(priority.data + from, i - from));
		buffer_append(out, bytes_of(zero, sizeof zero));
		from = i + 1;
	}
	buffer_append(out, bytes_of(priority.data + from, priority.size - from));
	buffer_append(out, bytes_of(end, sizeof end));
}

/* Extracts the entry's key from a key of the order. */
static struct bytes key_of(const struct collection *self, struct bytes place)
{
	size_t at = type_size(self->shape.type[PART_PRIORITY]);

	if (!is_fixed(self)) {
		while (place.data[at] != 0 || place.data[at + 1] != 0)
			at += place.data[at] == 0 ? 2 : 1;
		at += 2;
	}
	ASSERT(at <= place.size);
	return bytes_of(place.data + at, place.size - at);
}

static void order_key(const struct collection *self, const struct parts *parts, struct buffer *out)
{
	pqueue_order_prefix(self, parts->part[PART_PRIORITY], out);
	buffer_append(out, parts->part[PART_KEY]);
}

void pqueue_enter(struct collection *self, const struct parts *parts)
{
	struct buffer place = {0};
	struct tree_entry *old;
	uint8_t second[4];

	bytes_put_be32(second, waits_add(self));
	order_key(self, parts, &place);
	old = tree_put(&self->order, buffer_bytes(&place), bytes_of(second, sizeof second));
	ASSERT(old == NULL);
	buffer_fini(&place);
}

void pqueue_leave(struct collection *self, const struct parts *parts)
{
	struct buffer place = {0};
	struct tree_entry *old;

	order_key(self, parts, &place);
	old = tree_remove(&self->order, buffer_bytes(&place));
	ASSERT(old != NULL);
	waits_remove(self, bytes_get_be32(tree_entry_value(old).data));
	tree_entry_drop(old);
	buffer_fini(&place);
}

const struct tree_entry *pqueue_at(const struct collection *self, uint64_t rank)
{
	const struct tree_entry *entry =
		tree_get(&self->tree, key_of(self, tree_entry_key(tree_at(&self->order, rank))));

	ASSERT(entry != NULL);
	return entry;
}

static void mark_place(struct collection *self, const struct tree_entry *place, enum order_mark mark)
{
	tree_entry_drop(tree_put_marked(&self->order, tree_entry_key(place), tree_entry_value(place), mark));
}

const struct tree_entry *pqueue_next_new(struct collection *self, bool highest)
{
	for (;;) {
		struct tree_cursor first = tree_seek(&self->order, 0);
		const struct tree_entry *place = highest ? tree_last_marked(&self->order, TREE_MARK(ORDER_UNCHECKED))
							 : tree_next_marked(&first, TREE_MARK(ORDER_UNCHECKED));

		if (place == NULL)
			return NULL;
		struct bytes key = key_of(self, tree_entry_key(place));

		if (tree_get(&self->holds, key) == NULL)
			return tree_get(&self->tree, key);
		mark_place(self, place, ORDER_ATTEMPTED);
	}
}

void pqueue_forget_attempts(struct collection *self, struct bytes key)
{
	const struct tree_entry *entry = tree_get(&self->tree, key);
	struct buffer place = {0};

	if (entry == NULL)
		return;
	const struct parts parts = pqueue_parts(entry);

	order_key(self, &parts, &place);
	entry = tree_get(&self->order, buffer_bytes(&place));
	if (entry != NULL)
		mark_place(self, entry, ORDER_UNCHECKED);
	buffer_fini(&place);
}

/* --- commands --- */

static const struct pqueue_job_state new_job = {0};

/* Gives a job that is not in the order its state, as for put. Returns whether the job is ready. */
static bool set_state(struct collection *self, struct bytes key, const struct pqueue_job_state *state)
{
	bool is_claimed = hold_revoke(self, key);    /* then the job enters the order when its worker's claim ends */

	suspect_forget(self, key);
	control_set_error(self, key, bytes_of(NULL, 0));
	if (self->mode != QUEUE_UNGOVERNED && pqueue_awaits_retry(self, key))
		expiry_forget(self, key);            /* a new job keeps the delay of a push, but not a backoff */
	if (!is_claimed)
		hold_remove(self, key);
	if (state == NULL)
		return !hold_takes_out(self, key);
	schedule_on_push(self, key);
	expiry_forget(self, key);
	if (state->delay > 0)
		expiry_begin(self, key, state->delay);
	if (!is_claimed && (state->is_failed || state->attempts > 0))
		hold_set(self, key, &(struct lease){.state = state->is_failed ? LEASE_FAILED : LEASE_QUEUED, .tries = state->attempts});
	return !hold_takes_out(self, key);
}

/*
 * Puts an entry. state NULL: it is a new job, but keeps its delay. Returns the entry that had its key before, which the caller
 * must drop, or NULL.
 */
static struct tree_entry *put(struct call *call, const struct parts *parts, const struct pqueue_job_state *state)
{
	struct parts key = parts_of_key(parts->part[PART_KEY]);
	bool was_out = hold_takes_out(call->self, parts->part[PART_KEY]);
	struct buffer packed = {0};
	struct tree_entry *old;

	pqueue_pack(parts, &packed);
	old = tree_put(&call->self->tree, parts->part[PART_KEY], buffer_bytes(&packed));
	buffer_fini(&packed);
	tree_entry_drop(job_table_remove(&call->self->done, parts->part[PART_KEY]));
	if (old != NULL && !was_out) {
		struct parts before = pqueue_parts(old);

		pqueue_leave(call->self, &before);
	}
	if (set_state(call->self, parts->part[PART_KEY], state)) {
		pqueue_enter(call->self, parts);
		call_changed(call, CHANGE_PUT, parts);
	} else if (old != NULL && !was_out) {
		call_changed(call, CHANGE_REMOVE, &key);
	}
	return old;
}

struct tree_entry *pqueue_take(struct call *call, struct bytes key)
{
	bool was_out = hold_takes_out(call->self, key);
	struct tree_entry *old = tree_remove(&call->self->tree, key);
	struct parts parts;

	if (old == NULL)
		return NULL;
	parts = pqueue_parts(old);
	if (!hold_revoke(call->self, parts.part[PART_KEY]))
		hold_forget(call->self, parts.part[PART_KEY]);
	expiry_forget(call->self, parts.part[PART_KEY]);
	suspect_forget(call->self, parts.part[PART_KEY]);
	schedule_forget(call->self, parts.part[PART_KEY]);
	control_set_error(call->self, parts.part[PART_KEY], bytes_of(NULL, 0));
	if (!was_out)
		pqueue_leave(call->self, &parts);
	parts.mask = WITH_KEY;
	call_changed(call, was_out ? CHANGE_DELETED : CHANGE_REMOVE, &parts);
	return old;
}

struct result pqueue_found(const struct tree_entry *entry, uint64_t count)
{
	struct parts parts = pqueue_parts(entry);

	return (struct result){
		.outcome = OUTCOME_DONE,
		.count = count,
		.value = {parts.part[PART_PRIORITY], parts.part[PART_KEY], parts.part[PART_VALUE]},
		.values = 3,
	};
}

enum queue_room pqueue_room(const struct call *call)
{
	const struct collection *self = call->self;
	uint64_t count = tree_count(&self->tree);

	/* Such a push was accepted while there was no capacity. Its result could not report a loss, so it precedes the edit. */
	if (self->is_capacity_edited && !call->is_gated)
		return QUEUE_HAS_ROOM;
	if (self->capacity == 0 || count < self->capacity)
		return QUEUE_HAS_ROOM;
	return count == self->capacity ? QUEUE_IS_FULL : QUEUE_IS_OVERFULL;
}

/* Returns the first rank from `rank` on whose job does not repeat, or `end`. Only its key can remove a schedule. */
static uint64_t skip_schedules(const struct collection *self, uint64_t rank, uint64_t end)
{
	while (rank < end && self->plans.entries.root != NULL && schedule_repeats(self, tree_entry_key(pqueue_at(self, rank))))
		rank++;
	return rank;
}

enum pushed pqueue_push_one(struct call *call, const struct parts *parts, const struct pqueue_job_state *state,
	struct tree_entry **out)
{
	struct collection *self = call->self;
	enum queue_room room = pqueue_room(call);
	struct buffer place = {0};

	*out = NULL;
	if (room == QUEUE_HAS_ROOM || tree_get(&self->tree, parts->part[PART_KEY]) != NULL) {
		*out = put(call, parts, state);
		return *out != NULL ? PUSHED_OVER : PUSHED_NEW;
	}
	order_key(self, parts, &place);
	uint64_t rank = tree_rank(&self->order, buffer_bytes(&place)), victim = skip_schedules(self, 0, rank);

	buffer_fini(&place);
	if (victim == rank || room == QUEUE_IS_OVERFULL)
		return PUSHED_NOT;
	self->evictions += call->is_gated;
	*out = pqueue_take(call, tree_entry_key(pqueue_at(self, victim)));
	tree_entry_drop(put(call, parts, state));
	return PUSHED_NEW;
}

static struct parts read_all(struct cbor *in)
{
	struct parts parts = {.mask = WITH_PRIORITY | WITH_KEY | WITH_VALUE};

	for (unsigned part = 0; part < PARTS; part++)
		parts.part[part] = cbor_bytes(in);
	return parts;
}

static void push(struct call *call)
{
	struct parts parts = read_all(&call->in);
	struct tree_entry *out;
	struct result result;
	enum pushed pushed;

	if (cbor_end(&call->in) != OK || !call_accepts(call, &parts))
		return;
	pushed = pqueue_push_one(call, &parts, &new_job, &out);
	if (out != NULL) {
		result = pqueue_found(out, pushed == PUSHED_NEW);
		call_answer(call, &result);
	} else {
		call_outcome(call, pushed == PUSHED_NOT ? OUTCOME_FULL : OUTCOME_DONE, pushed == PUSHED_NEW);
	}
	tree_entry_drop(out);
}

static void push_many(struct call *call)
{
	uint64_t put_in = 0;
	struct tree_entry *out;
	struct parts parts;
	struct walk walk;
	bool any = false;

	if (!call_reads_many(call, call->self->kind->mask, &walk))
		return;
	while (walk_next(&walk, &parts)) {
		put_in += pqueue_push_one(call, &parts, &new_job, &out) != PUSHED_NOT;
		tree_entry_drop(out);
		any = true;
	}
	if (put_in > 0)
		call_outcome(call, OUTCOME_DONE, put_in);
	else
		call_outcome(call, any ? OUTCOME_FULL : OUTCOME_NOTHING, 0);
}

bool pqueue_walk_job(struct walk *walk, struct parts *parts, struct pqueue_job_state *state)
{
	struct bytes encoded = {0};
	struct cbor in;

	if (!walk_next(walk, parts))
		return false;
	walk->broken = !sequence_next(&walk->rest, &encoded);
	cbor_init_array(&in, encoded, 3);
	state->attempts = (uint32_t)cbor_uint_up_to(&in, UINT32_MAX);
	state->delay = cbor_uint_up_to(&in, LEASE_TTL_MAX);
	state->is_failed = cbor_bool(&in);
	walk->broken |= cbor_end(&in) != OK || (state->is_failed && state->delay > 0);
	return !walk->broken;
}

void pqueue_pushes_jobs(struct call *call)
{
	struct walk jobs = {.rest = cbor_bytes(&call->in), .mask = call->self->kind->mask}, check = jobs;
	struct pqueue_job_state state;
	enum outcome refusal = OUTCOME_FULL;
	uint64_t count = 0, put_in = 0;
	struct tree_entry *out;
	struct parts parts;

	if (cbor_end(&call->in) != OK)
		return;
	for (; pqueue_walk_job(&check, &parts, &state); count++)
		if (!call_accepts(call, &parts))
			return;
	if (check.broken) {
		cbor_fail(&call->in);
		return;
	}
	while (pqueue_walk_job(&jobs, &parts, &state)) {
		if (schedule_forbids(call, parts.part[PART_KEY], state.delay, &(struct job_record){0})) {
			refusal = OUTCOME_MISMATCH;
			continue;
		}
		put_in += pqueue_push_one(call, &parts, &state, &out) != PUSHED_NOT;
		tree_entry_drop(out);
	}
	call_outcome(call, put_in > 0 ? OUTCOME_DONE : count > 0 ? refusal : OUTCOME_NOTHING, put_in);
}

/* Changes the priority or the value of an entry. `with` holds the key and the part to change. */
static void update(struct call *call, const struct parts *with)
{
	const struct tree_entry *entry;
	struct parts parts;
	struct buffer kept = {0};
	size_t size;

	if (cbor_end(&call->in) != OK || !call_accepts(call, with))
		return;
	entry = tree_get(&call->self->tree, with->part[PART_KEY]);
	if (entry == NULL) {
		call_outcome(call, OUTCOME_NOTHING, 0);
		return;
	}
	parts = pqueue_parts(entry);
	size = parts.part[PART_PRIORITY].size;
	buffer_append(&kept, parts.part[PART_PRIORITY]);     /* the parts that stay must outlive the entry */
	buffer_append(&kept, parts.part[PART_VALUE]);
	parts.part[PART_PRIORITY] = bytes_of(kept.data, size);
	parts.part[PART_KEY] = with->part[PART_KEY];
	parts.part[PART_VALUE] = bytes_of(kept.data + size, kept.size - size);
	for (unsigned part = 0; part < PARTS; part++) {
		if (with->mask & PART_BIT(part))
			parts.part[part] = with->part[part];
	}
	if (call_accepts(call, &parts)) {
		struct tree_entry *old = put(call, &parts, NULL);
		struct result result = pqueue_found(old, 1);

		call_answer(call, &result);
		tree_entry_drop(old);
	}
	buffer_fini(&kept);
}

static void set_priority(struct call *call)
{
	struct parts parts = parts_of_key(cbor_bytes(&call->in));

	parts.part[PART_PRIORITY] = cbor_bytes(&call->in);
	parts.mask |= WITH_PRIORITY;
	update(call, &parts);
}

static void set_value(struct call *call)
{
	struct bytes key = cbor_bytes(&call->in), value = cbor_bytes(&call->in);
	struct parts parts = parts_of_pair(key, value);

	update(call, &parts);
}

static void compare_and_swap(struct call *call)
{
	struct bytes key = cbor_bytes(&call->in), expected = cbor_bytes(&call->in), replacement;
	struct result result = {.outcome = OUTCOME_MISMATCH};
	const struct tree_entry *entry;
	bool has_replacement;
	struct parts parts;

	replacement = call_optional(&call->in, &has_replacement);
	parts = parts_of_pair(key, replacement);
	if (!has_replacement)
		parts.mask = WITH_KEY;
	if (cbor_end(&call->in) != OK || !call_accepts(call, &parts))
		return;
	entry = tree_get(&call->self->tree, key);
	if (entry != NULL)
		result.value[result.values++] = pqueue_parts(entry).part[PART_VALUE];
	if (entry == NULL || !collection_same_value(call->self, result.value[0], expected)) {
		call_answer(call, &result);
	} else if (has_replacement) {
		update(call, &parts);
	} else {
		tree_entry_drop(pqueue_take(call, key));
		call_outcome(call, OUTCOME_DONE, 1);
	}
}

static void remove_key(struct call *call)
{
	struct parts parts = parts_of_key(cbor_bytes(&call->in));
	struct tree_entry *old;
	struct result result;

	if (cbor_end(&call->in) != OK || !call_accepts(call, &parts))
		return;
	old = pqueue_take(call, parts.part[PART_KEY]);
	if (old != NULL) {
		result = pqueue_found(old, 1);
		call_answer(call, &result);
	} else {
		call_outcome(call, OUTCOME_NOTHING, 0);
	}
	tree_entry_drop(old);
}

static struct tree_entry *take_in_any_state(struct call *call, struct bytes key)
{
	struct tree_entry *done = job_table_remove(&call->self->done, key);
	const struct parts parts = parts_of_key(key);

	if (done == NULL)
		return pqueue_take(call, key);
	call_changed(call, CHANGE_DELETED, &parts);
	return done;
}

static void remove_many(struct call *call)
{
	call_remove_many(call, take_in_any_state);
}

/* [bound, priority or null, bound, priority or null]; unbounded if the priority is null. */
static void remove_range(struct call *call)
{
	struct pqueue_range range;
	uint64_t from, to, removed = 0, count = tree_count(&call->self->tree);
	struct parts low, high;

	pqueue_range_read(&call->in, &range);
	low = high = (struct parts){0};
	low.part[PART_PRIORITY] = range.low;
	low.mask = range.from != PQUEUE_UNBOUNDED ? WITH_PRIORITY : 0;
	high.part[PART_PRIORITY] = range.high;
	high.mask = range.to != PQUEUE_UNBOUNDED ? WITH_PRIORITY : 0;
	if (cbor_end(&call->in) != OK || !call_accepts(call, &low) || !call_accepts(call, &high))
		return;
	pqueue_range_ranks(call->self, &range, &from, &to);
	if (count > 0 && from == 0 && to == count && call->self->done.entries.root == NULL &&
		call->self->plans.entries.root == NULL) {
		call_clear(call);
		return;
	}
	for (; (from = skip_schedules(call->self, from, to)) < to; to--, removed++)
		tree_entry_drop(pqueue_take(call, tree_entry_key(pqueue_at(call->self, from))));
	call_outcome(call, removed > 0 ? OUTCOME_DONE : OUTCOME_NOTHING, removed);
}

static void take_end(struct call *call, bool highest)
{
	uint64_t count = control_available(call->self);
	struct tree_entry *old;
	struct result result;

	if (cbor_end(&call->in) != OK)
		return;
	if (count == 0) {
		call_outcome(call, OUTCOME_NOTHING, 0);
		return;
	}
	result = pqueue_found(pqueue_at(call->self, highest ? count - 1 : 0), count - 1);
	if (!result_fits(&result, STATE_RESULT_MAX)) {
		call_outcome(call, OUTCOME_LARGE, count);
		return;
	}
	call_answer(call, &result);
	control_count_finished(call->self);
	if (schedule_on_done(call, result.value[1], 1))
		return;
	old = pqueue_take(call, result.value[1]);
	done_keep(call, old, 1);
	tree_entry_drop(old);
}

static void take_min(struct call *call)
{
	take_end(call, false);
}

static void take_max(struct call *call)
{
	take_end(call, true);
}

static command_function *const commands[] = {
	[PQUEUE_PUSH] = push,
	[PQUEUE_PUSH_MANY] = push_many,
	[PQUEUE_SET_PRIORITY] = set_priority,
	[PQUEUE_SET_VALUE] = set_value,
	[PQUEUE_CAS] = compare_and_swap,
	[PQUEUE_REMOVE] = remove_key,
	[PQUEUE_REMOVE_MANY] = remove_many,
	[PQUEUE_REMOVE_RANGE] = remove_range,
	[PQUEUE_TAKE_MIN] = take_min,
	[PQUEUE_TAKE_MAX] = take_max,
	[PQUEUE_CLEAR] = call_clear,
};

command_function *pqueue_job_command(uint64_t op)
{
	static command_function *const job_commands[] = {pqueue_stamps, pqueue_pushes_with, pqueue_adds, pqueue_fails,
		pqueue_applies_gated, expiry_commits_time, pqueue_dismisses, pqueue_renews_for, control_governs,
		pqueue_fails_with, pqueue_retries_now, control_pauses, control_resumes, pqueue_claims_more, pqueue_settles};
	static command_function *const later_commands[] = {pqueue_exchanges, control_jitters, pqueue_amends, pqueue_ends_leases};

	if (op >= OUTCOME_OP_PUSH)
		return outcome_command(op);
	if (op >= JOB_EXCHANGE && op <= JOB_END_LEASES)
		return later_commands[op - JOB_EXCHANGE];
	return op >= JOB_STAMP && op <= JOB_SETTLE ? job_commands[op - JOB_STAMP] : NULL;
}

/* ---- queries ---- */

/* --- ranges of priorities --- */

void pqueue_range_read(struct cbor *in, struct pqueue_range *out)
{
	uint64_t from, to;
	bool has_low, has_high;

	from = cbor_uint(in);
	out->low = call_optional(in, &has_low);
	to = cbor_uint(in);
	out->high = call_optional(in, &has_high);
	if (from > PQUEUE_EXCLUDED || to > PQUEUE_EXCLUDED || has_low != (from != PQUEUE_UNBOUNDED) ||
		has_high != (to != PQUEUE_UNBOUNDED)) {
		cbor_fail(in);
		from = to = PQUEUE_UNBOUNDED;
	}
	out->from = (enum pqueue_bound)from;
	out->to = (enum pqueue_bound)to;
}

/* Returns how many entries have a lower priority or, if `past`, a lower or equal one. */
static uint64_t rank_of(const struct collection *self, struct bytes priority, bool past)
{
	struct buffer prefix = {0};
	uint64_t rank;

	pqueue_order_prefix(self, priority, &prefix);
	rank = past ? tree_rank_past(&self->order, buffer_bytes(&prefix)) : tree_rank(&self->order, buffer_bytes(&prefix));
	buffer_fini(&prefix);
	return rank;
}

void pqueue_range_ranks(const struct collection *self, const struct pqueue_range *range, uint64_t *from, uint64_t *to)
{
	*from = 0;
	*to = tree_count(&self->order);
	if (range->from != PQUEUE_UNBOUNDED)
		*from = rank_of(self, range->low, range->from == PQUEUE_EXCLUDED);
	if (range->to != PQUEUE_UNBOUNDED)
		*to = rank_of(self, range->high, range->to == PQUEUE_INCLUDED);
	if (*from > *to)
		*from = *to;
}

/* --- queries --- */

static void answer_entry(const struct tree_entry *entry, struct buffer *answer)
{
	struct result result = entry != NULL ? pqueue_found(entry, 1) : (struct result){.outcome = OUTCOME_NOTHING};

	answer_put(answer, &result);
}

static void query_get(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	struct bytes key = cbor_bytes(in);

	if (cbor_end(in) == OK)
		answer_entry(tree_get(&self->tree, key), answer);
}

static void query_len(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	if (cbor_end(in) == OK)
		answer_outcome(answer, OUTCOME_DONE, tree_count(&self->order));
}

static void query_min(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	if (cbor_end(in) == OK)
		answer_entry(tree_count(&self->order) > 0 ? pqueue_at(self, 0) : NULL, answer);
}

static void query_max(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	uint64_t count = tree_count(&self->order);

	if (cbor_end(in) == OK)
		answer_entry(count > 0 ? pqueue_at(self, count - 1) : NULL, answer);
}

/* Returns where a list resumes: the rank after the given entry or, if descending, the number of entries before it. */
static uint64_t resume(const struct collection *self, const struct pqueue_list *list)
{
	struct buffer place = {0};
	uint64_t rank;

	if (!list->resumes)
		return list->descending ? tree_count(&self->order) : 0;
	pqueue_order_prefix(self, list->after_priority, &place);
	buffer_append(&place, list->after_key);
	rank = tree_rank(&self->order, buffer_bytes(&place));
	if (!list->descending)
		rank += tree_get(&self->order, buffer_bytes(&place)) != NULL;
	buffer_fini(&place);
	return rank;
}

/* [descending, priority or null, key or null, limit] */
static void query_list(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	struct pqueue_list list = {.descending = cbor_bool(in)};
	uint64_t count = tree_count(&self->order), rank;
	struct page page;
	bool has_key;

	list.after_priority = call_optional(in, &list.resumes);
	list.after_key = call_optional(in, &has_key);
	page = page_new(self, cbor_uint(in));
	if (has_key != list.resumes || (list.resumes && !type_holds(self->shape.type[PART_PRIORITY], list.after_priority)))
		cbor_fail(in);
	if (cbor_end(in) != OK)
		return;
	rank = resume(self, &list);
	while (list.descending ? rank > 0 : rank < count) {
		struct parts parts = pqueue_parts(pqueue_at(self, list.descending ? rank - 1 : rank));

		if (!page_add(&page, &parts))
			break;
		rank += list.descending ? UINT64_MAX : 1;
	}
	page_answer(&page, list.descending ? rank > 0 : rank < count, answer);
}

static query_function *const pqueue_queries[PQUEUE_QUERIES] = {
	[PQUEUE_GET] = query_get,
	[PQUEUE_LEN] = query_len,
	[PQUEUE_MIN] = query_min,
	[PQUEUE_MAX] = query_max,
	[PQUEUE_LIST] = query_list,
	[PQUEUE_HELD] = pqueue_query_held,
	[PQUEUE_CLAIMED] = pqueue_query_claimed,
	[PQUEUE_FAILURES] = pqueue_query_failures,
	[PQUEUE_ERRORS] = pqueue_query_errors,
	[PQUEUE_STATUS] = control_query_status,
	[PQUEUE_PAUSE] = control_query_pause,
	[PQUEUE_COUNT] = control_query_count,
	[PQUEUE_DELAYED] = pqueue_query_delayed,
	[PQUEUE_IDLE] = control_query_idle,
};

void pqueue_check(const struct collection *self)
{
	uint64_t count = tree_count(&self->order);

	tree_check(&self->order);
	tree_check_order(&self->order);
	for (uint64_t rank = 0; rank < tree_count(&self->suspects); rank++)
		ASSERT(tree_get(&self->tree, tree_entry_key(tree_at(&self->suspects, rank))) != NULL);
	for (uint64_t rank = 0; rank < tree_count(&self->errors); rank++)
		ASSERT(control_may_have_error(self, tree_entry_key(tree_at(&self->errors, rank))));
	ASSERT(count + hold_check(self) == tree_count(&self->tree));
	for (uint64_t rank = 0; rank < count; rank++) {
		struct parts parts = pqueue_parts(pqueue_at(self, rank));
		struct buffer place = {0};

		pqueue_order_prefix(self, parts.part[PART_PRIORITY], &place);
		buffer_append(&place, parts.part[PART_KEY]);
		ASSERT(tree_rank(&self->order, buffer_bytes(&place)) == rank);
		ASSERT(tree_at(&self->order, rank)->mark == ORDER_UNCHECKED || tree_get(&self->holds, parts.part[PART_KEY]) != NULL);
		buffer_fini(&place);
	}
}

const struct kind pqueue_kind = {
	.name = "pqueue",
	.mask = WITH_PRIORITY | WITH_KEY | WITH_VALUE,
	.commands = commands,
	.command_count = sizeof commands / sizeof commands[0],
	.hold_commands = pqueue_hold_commands,
	.queries = pqueue_queries,
	.query_count = PQUEUE_QUERIES,
};
