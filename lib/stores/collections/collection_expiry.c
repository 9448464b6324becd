/*
 * collection_expiry.c - expires a collection's TTLs, and the leases that were not renewed.
 *
 *      due      key       ->  the age of the store at which the entry expires (8 bytes); or FRESH and its TTL
 *      by_due   age, key  ->  nothing; an index derived from `due`
 *
 * In a pqueue, `due` holds delays instead: the job is out of the order until then.
 *
 * Replicas have no clock, so time is in the log. The leader commits the elapsed time when an entry is due, and every tenth of
 * the shortest remaining TTL, within 1 to 60 s. An election or restart therefore extends a TTL by at most one interval plus the
 * time without a leader. A store has an age only while it has entries with a TTL.
 *
 * A new entry is fresh until the next commit of time, so that time which elapsed before it was written does not count for it.
 * For the same reason the duration of that commit is never counted.
 *
 * A pqueue is anchored: its age is the wall time of the voters, so an outage does not extend a delay. No
 * counted age reaches PQUEUE_WALL_MIN, which distinguishes the two forms.
 *
 * A pause of the leader does not count against leases: their timeouts restart, as after an election.
 */
#include "stores/collections/lease.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "stores/collections/keyed_internal.h"
#include "stores/collections/pqueue_gated.h"
#include "stores/collections/pqueue_stamp.h"

#define PAUSE_MIN 2000      /* msec; a scan that is this late means that the process was paused */
#define PASS_MIN 1000       /* msec between periodic commits of time, at least */
#define PASSES_PER_TTL 10
#define FRESH_GAP 50        /* commit durations between two commits of time for fresh entries */
#define PASS_MAX 60000      /* msec that one commit can add */
#define PASS_TIMEOUT 5000   /* msec until the leader stops waiting for a commit of time and restarts its count */
#define AGE_SIZE 8u
#define FRESH (UINT64_C(1) << 63)

/* ---- TTLs ---- */

static uint64_t first_due(const struct collection *self)
{
	return bytes_get_be64(tree_entry_key(tree_at(&self->by_due, 0)).data);
}

static bool has_fresh(const struct collection *self)
{
	uint64_t count = tree_count(&self->by_due);

	return count > 0 && (bytes_get_be64(tree_entry_key(tree_at(&self->by_due, count - 1)).data) & FRESH) != 0;
}

static void by_due_key(uint64_t due, struct bytes key, struct buffer *out)
{
	bytes_put_be64(buffer_extend(out, AGE_SIZE), due);
	buffer_append(out, key);
}

bool expiry_has(const struct collection *self, struct bytes key)
{
	return self->due.root != NULL && tree_get(&self->due, key) != NULL;
}

uint64_t expiry_remaining(const struct collection *self, struct bytes key)
{
	const struct tree_entry *entry = tree_get(&self->due, key);
	uint64_t due, start;

	if (entry == NULL)
		return 0;
	due = bytes_get_be64(tree_entry_value(entry).data);
	start = due & FRESH ? FRESH : self->age;
	return due > start ? due - start : 1;
}

/* The time since the last commit of time is not in the log yet, so it comes from this member's clock. */
uint64_t expiry_left(const struct collection *self, struct bytes key)
{
	uint64_t left = expiry_remaining(self, key), elapsed = (uint64_t)msec_min(self->now - self->aged_at, PASS_MAX);

	if (left == 0 || self->aged_at == 0 || (bytes_get_be64(tree_entry_value(tree_get(&self->due, key)).data) & FRESH))
		return left;
	return left > elapsed ? left - elapsed : 1;
}

uint64_t expiry_wall(const struct collection *self, struct bytes key)
{
	const struct tree_entry *entry = expiry_is_anchored(self) ? tree_get(&self->due, key) : NULL;
	uint64_t due = entry != NULL ? bytes_get_be64(tree_entry_value(entry).data) : 0;

	return due & FRESH ? 0 : due;
}

void expiry_set_time(void *self, msec now)
{
	struct collection *collection = self;

	collection->now = now;
	if (collection->loaded_at == 0)
		collection->loaded_at = now;
}

void expiry_set_group(void *self, const struct state_group *group)
{
	((struct collection *)self)->group = *group;
}

bool expiry_has_wall(const struct collection *self)
{
	return self->now + self->group.earliest_ahead >= PQUEUE_WALL_MIN &&
		self->now + self->group.latest_ahead < PQUEUE_WALL_MAX - PASS_MAX;
}

bool expiry_is_anchored(const struct collection *self)
{
	return self->shape.kind == COLLECTION_PQUEUE && self->age >= PQUEUE_WALL_MIN;
}

static bool is_queued_again(const struct collection *self, struct bytes key)
{
	struct lease lease;

	return hold_find(self, key, &lease) && lease.state == LEASE_QUEUED;
}

void expiry_forget(struct collection *self, struct bytes key)
{
	struct tree_entry *due = self->due.root != NULL ? tree_remove(&self->due, key) : NULL;
	struct buffer index_key = {0};

	if (due == NULL)
		return;
	self->held.retrying -= is_queued_again(self, key);
	by_due_key(bytes_get_be64(tree_entry_value(due).data), key, &index_key);
	tree_entry_drop(tree_remove(&self->by_due, buffer_bytes(&index_key)));
	tree_entry_drop(due);
	buffer_fini(&index_key);
	if (self->due.root == NULL)
		self->age = 0;
}

/* due: the age of the store at which the entry expires. */
static void set_due(struct collection *self, struct bytes key, uint64_t due)
{
	struct buffer index_key = {0};
	uint8_t age[AGE_SIZE];

	bytes_put_be64(age, due);
	by_due_key(due, key, &index_key);
	struct tree_entry *old = tree_put(&self->due, key, bytes_of(age, sizeof age));

	self->held.retrying += old == NULL && is_queued_again(self, key);
	tree_entry_drop(old);
	tree_entry_drop(tree_put(&self->by_due, buffer_bytes(&index_key), bytes_of(NULL, 0)));
	buffer_fini(&index_key);
}

void expiry_begin(struct collection *self, struct bytes key, uint64_t ttl)
{
	set_due(self, key, FRESH | ttl);
}

/* Other delays stay fresh until the next commit of time. */
void expiry_pin(struct collection *self, struct bytes key, uint64_t wall)
{
	expiry_forget(self, key);
	if (!expiry_is_anchored(self)) {
		expiry_restart(self);
		self->age = PQUEUE_WALL_MIN;
	}
	set_due(self, key, wall);
}

void expiry_wraps(struct call *call)
{
	const struct kind *kind = call->self->kind;
	struct call inner = {.self = call->self, .result = call->result, .changes = call->changes};
	uint64_t op;

	inner.ttl = cbor_uint_up_to(&call->in, LEASE_TTL_MAX);
	inner.keeps_lifetime = inner.ttl == LEASE_KEEP_LIFETIME;
	cbor_init(&inner.in, cbor_bytes(&call->in));
	if (cbor_end(&call->in) != OK)
		return;
	cbor_array(&inner.in, SIZE_MAX);
	op = cbor_uint_up_to(&inner.in, kind->command_count - 1);
	if (!inner.in.failed)
		kind->commands[op](&inner);
	if (cbor_end(&inner.in) != OK)
		cbor_fail(&call->in);
}

void expiry_puts(struct call *call)
{
	struct bytes key = cbor_bytes(&call->in), value = cbor_bytes(&call->in);
	uint64_t ttl = cbor_uint_up_to(&call->in, LEASE_TTL_MAX);
	struct parts parts = call->self->kind->mask & WITH_VALUE ? parts_of_pair(key, value) : parts_of_key(key);
	struct tree_entry *old;

	if (cbor_end(&call->in) != OK || !call_accepts(call, &parts))
		return;
	keyed_put(call, &parts, &old);
	expiry_begin(call->self, key, ttl);
	call_outcome(call, OUTCOME_DONE, old == NULL);
	tree_entry_drop(old);
}

static void stop_clock(struct hold_clock *clock)
{
	clock->passed_at = 0;
	clock->passes = false;
}

/* Starts the TTLs of fresh entries. */
static void begin_fresh(struct collection *self)
{
	while (has_fresh(self)) {
		struct tree_entry *last = tree_remove_at(&self->by_due, tree_count(&self->by_due) - 1);
		struct bytes index_key = tree_entry_key(last);

		set_due(self, bytes_of(index_key.data + AGE_SIZE, index_key.size - AGE_SIZE),
			self->age + (bytes_get_be64(index_key.data) & ~FRESH));
		tree_entry_drop(last);
	}
}

static void advance_to(struct call *call, uint64_t age)
{
	struct collection *self = call->self;
	uint64_t expired = 0;

	self->passed++;
	self->aged_at = self->now;
	self->age = self->due.root != NULL ? age : 0;
	for (; self->due.root != NULL && first_due(self) <= self->age; expired++) {
		struct tree_entry *first = tree_remove_at(&self->by_due, 0);
		struct bytes index_key = tree_entry_key(first);
		struct bytes key = bytes_of(index_key.data + AGE_SIZE, index_key.size - AGE_SIZE);

		if (self->shape.kind == COLLECTION_PQUEUE)
			pqueue_delay_ends(call, key);
		else
			tree_entry_drop(keyed_take(call, key));
		tree_entry_drop(first);
	}
	begin_fresh(self);
	if (self->due.root == NULL)
		stop_clock(&self->clock);    /* the leader may not check again before the next TTL is written */
	call_outcome(call, expired > 0 ? OUTCOME_DONE : OUTCOME_NOTHING, expired);
}

void expiry_passes(struct call *call)
{
	uint64_t passed = cbor_uint_up_to(&call->in, PASS_MAX);

	if (cbor_end(&call->in) != OK)
		return;
	if (!expiry_is_anchored(call->self)) {
		advance_to(call, call->self->age + passed);
		return;
	}
	call->self->passed++;   /* it was proposed before the queue was anchored */
	call_outcome(call, OUTCOME_NOTHING, 0);
}

void expiry_anchor(struct collection *self, uint64_t wall)
{
	if (self->due.root == NULL)
		return;
	if (!expiry_is_anchored(self))
		expiry_restart(self);
	self->age = wall;
	begin_fresh(self);
}

void expiry_commits_time(struct call *call)
{
	uint64_t earliest = cbor_uint(&call->in), latest = cbor_uint_up_to(&call->in, PQUEUE_WALL_MAX);

	if (earliest < PQUEUE_WALL_MIN || earliest > latest)
		cbor_fail(&call->in);
	if (cbor_end(&call->in) != OK)
		return;
	expiry_anchor(call->self, latest);
	advance_to(call, earliest);
}

enum error expiry_restore(struct collection *self, struct bytes key, struct bytes due)
{
	uint64_t count = tree_count(&self->due);

	if (self->kind->hold_commands == NULL || due.size != AGE_SIZE)
		return ERROR_MALFORMED;
	if (tree_get(&self->tree, key) == NULL ||
		(count > 0 && bytes_compare(tree_entry_key(tree_at(&self->due, count - 1)), key) >= 0))
		return ERROR_MALFORMED;
	if (self->shape.kind == COLLECTION_PQUEUE && !hold_takes_out(self, key)) {
		struct parts parts = pqueue_parts(tree_get(&self->tree, key));

		pqueue_leave(self, &parts);
	}
	self->aged_at = 0;
	set_due(self, key, bytes_get_be64(due.data));
	return OK;
}

void expiry_restart(struct collection *self)
{
	struct tree saved = self->due;
	struct tree_cursor cursor = tree_seek(&saved, 0);
	const struct tree_entry *entry;

	self->due = (struct tree){0};
	self->held.retrying = 0;
	tree_fini(&self->by_due);
	while ((entry = tree_next(&cursor)) != NULL) {
		uint64_t due = bytes_get_be64(tree_entry_value(entry).data);
		uint64_t left = due & FRESH ? due & ~FRESH : due - u64_min(due, self->age);

		expiry_begin(self, tree_entry_key(entry), u64_min(left, LEASE_TTL_MAX));
	}
	self->age = 0;
	tree_fini(&saved);
}

void expiry_check(const struct collection *self)
{
	struct tree_cursor cursor = tree_seek(&self->due, 0);
	const struct tree_entry *entry;

	tree_check(&self->due);
	tree_check_order(&self->due);
	tree_check_order(&self->by_due);
	ASSERT(tree_count(&self->due) == tree_count(&self->by_due));
	ASSERT(self->due.root != NULL || self->age == 0);
	while ((entry = tree_next(&cursor)) != NULL) {
		struct buffer index_key = {0};

		by_due_key(bytes_get_be64(tree_entry_value(entry).data), tree_entry_key(entry), &index_key);
		ASSERT(tree_get(&self->by_due, buffer_bytes(&index_key)) != NULL);
		ASSERT(tree_get(&self->tree, tree_entry_key(entry)) != NULL);
		buffer_fini(&index_key);
	}
}

/* Returns the time between two commits of time. Fresh entries need a commit soon. But back-to-back commits would count no time,
 * and no key would expire while keys with a TTL are being written. */
static msec pass_interval(const struct collection *self)
{
	uint64_t due = first_due(self) > self->age ? first_due(self) - self->age : 0;
	msec left = (msec)(due < LEASE_TTL_MAX ? due : LEASE_TTL_MAX);
	msec interval = msec_min(msec_max(left / PASSES_PER_TTL, PASS_MIN), PASS_MAX);

	if (has_fresh(self))
		interval = msec_min(FRESH_GAP * self->clock.commit_took, PASS_MIN);
	return msec_min(interval, left);
}

/* Returns when the leader must next call propose_elapsed. */
static msec pass_at(const struct collection *self)
{
	const struct hold_clock *clock = &self->clock;

	if (expiry_is_anchored(self) && !expiry_has_wall(self))
		return MSEC_NEVER;
	if (clock->passed_at == 0 || (clock->passes && clock->passed != self->passed))
		return 0;
	if (clock->passes)
		return clock->passed_at + PASS_TIMEOUT;
	if (!expiry_has_wall(self))
		return clock->passed_at + pass_interval(self);
	if (!expiry_is_anchored(self) || has_fresh(self))
		return 0;
	return msec_max(0,
		(msec)u64_min(first_due(self), self->age + (uint64_t)pass_interval(self)) - self->group.earliest_ahead);
}

/* Time counts from when the previous commit of time was seen applied, so every running TTL had started by then. */
static bool propose_elapsed(struct collection *self, msec now, struct buffer *command)
{
	struct hold_clock *clock = &self->clock;
	msec passed;

	if (self->due.root == NULL) {
		stop_clock(clock);
		return false;
	}
	if (now < pass_at(self))
		return false;
	if (clock->passes || clock->passed_at == 0) {
		clock->commit_took = clock->passes ? now - clock->passed_at : 0;
		clock->passes = false;
		clock->passed_at = now;
		if (now < pass_at(self))
			return false;
	}
	passed = now - clock->passed_at;
	if (expiry_has_wall(self))
		pqueue_commit_time(command, now + self->group.earliest_ahead, now + self->group.latest_ahead);
	else
		lease_advance_time(command, (uint64_t)(passed < PASS_MAX ? passed : PASS_MAX));
	clock->passes = true;
	clock->passed = self->passed;
	clock->passed_at = now;
	return true;
}

/* ---- leases ---- */

/* Returns whether a shared lease of this key has expired. The next call continues after that holder. */
static bool next_shared_expired(struct hold_clock *clock, msec now, const struct tree_entry *entry, struct lease *lease)
{
	struct buffer name = {0};
	bool is_expired = false;

	while (!is_expired && clock->shared_at < shared_count(tree_entry_value(entry))) {
		*lease = shared_at(tree_entry_value(entry), clock->shared_at++);
		buffer_assign(&name, tree_entry_key(entry));
		buffer_append(&name, bytes_of(lease->holder.byte, ID_SIZE));
		is_expired = lease_expiry_check(&clock->silence, now,
			&(struct lease_expiry_holder){buffer_bytes(&name), lease->holder, lease->renewals, lease->span});
	}
	buffer_fini(&name);
	return is_expired;
}

/* Finds the next expired lease. Returns false if there is none. */
static bool next_expired(struct collection *self, msec now, struct bytes *key, struct lease *lease)
{
	struct lease_expiry *lease_expiry = &self->clock.silence;

	if (!lease_expiry->is_scanning && now > lease_expiry->scan_at + PAUSE_MIN)
		lease_expiry_reset(lease_expiry);
	while (lease_expiry_scan(lease_expiry, now) && lease_expiry->at < tree_count(&self->holds)) {
		struct tree_cursor cursor = tree_seek(&self->holds, lease_expiry->at);
		const struct tree_entry *entry = tree_next_marked(&cursor, HOLDS_THAT_EXPIRE);

		if (entry == NULL)
			break;
		lease_expiry->at = cursor.rank - 1;
		*key = tree_entry_key(entry);
		if (next_shared_expired(&self->clock, now, entry, lease))
			return true;
		self->clock.shared_at = 0;
		lease_expiry->at++;
		if (hold_unpack(tree_entry_value(entry), lease) &&
			lease_expiry_check(lease_expiry, now,
				&(struct lease_expiry_holder){*key, lease->holder, lease->renewals, lease->span}))
			return true;
	}
	self->clock.shared_at = 0;
	lease_expiry_end_scan(lease_expiry);
	return false;
}

bool hold_due(void *self, msec now, struct buffer *command)
{
	struct collection *collection = self;
	struct bytes key;
	struct lease lease;

	if (propose_elapsed(collection, now, command) || outcome_due(collection, now, command))
		return true;
	if (!hold_any_expires(collection) || !next_expired(collection, now, &key, &lease))
		return false;
	lease_release(command, key, &lease);
	return true;
}

msec hold_due_at(const void *self)
{
	const struct collection *collection = self;
	msec at = msec_min(hold_any_expires(collection) ? collection->clock.silence.scan_at : MSEC_NEVER,
		outcome_due_at(collection));

	return collection->due.root != NULL ? msec_min(at, pass_at(collection)) : at;
}

void hold_idle(void *self)
{
	struct hold_clock *clock = &((struct collection *)self)->clock;

	lease_expiry_reset(&clock->silence);
	*clock = (struct hold_clock){.passed_at = 0};
}
