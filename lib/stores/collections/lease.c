/*
 * lease.c - leases in the state of a map, set or pqueue; see lease.h.
 *
 *      holds    key  ->  state, tries, tries_max, span, renewals, holder, host
 *
 * With shared runs, the host is padded to LEASE_HOST_MAX, and its size and their number follow. Version 0.8 refuses that size.
 * A claim has an enum hold_tag in place of the state. Only a revoked claim may outlive its entry. For shared leases, see
 * lease_shared.c.
 */
#include "stores/collections/lease.h"

#include "core/base/check.h"
#include "core/work/attempt_rule.h"
#include "stores/collections/collection_internal.h"

#include <string.h>

#define PACKED_MIN (1 + 3 * 4 + 8 + ID_SIZE)
#define PACKED_WITH_SHARED (PACKED_MIN + LEASE_HOST_MAX + 2)
/* A packed failure has this bit, which no count of renewals reaches, then the status + 1, and then the time. */
#define FAILURE_MARK (UINT64_C(1) << 63)
#define FAILURE_WALL_BITS 48

/* ---- commands and queries on the wire ---- */

void lease_put(struct buffer *out, const struct lease_put *put)
{
	command_head(out, HOLD_PUT, 5);
	cbor_put_bytes(out, put->key);
	cbor_put_bytes(out, put->value);
	cbor_put_id(out, &put->holder);
	cbor_put_bytes(out, put->host);
	cbor_put_bool(out, put->absent);
}

void lease_join(struct buffer *out, struct bytes key, const struct id *holder, bool is_reacquire)
{
	command_head(out, HOLD_JOIN, 3);
	cbor_put_bytes(out, key);
	cbor_put_id(out, holder);
	cbor_put_bool(out, is_reacquire);
}

void lease_renew(struct buffer *out, struct bytes key, const struct id *holder)
{
	command_head(out, HOLD_RENEW, 2);
	cbor_put_bytes(out, key);
	cbor_put_id(out, holder);
}

void lease_release(struct buffer *out, struct bytes key, const struct lease *seen)
{
	command_head(out, HOLD_RELEASE, 3);
	cbor_put_bytes(out, key);
	cbor_put_id(out, &seen->holder);
	cbor_put_uint(out, seen->renewals);
}

void lease_end(struct buffer *out, struct bytes key, const struct id *holder)
{
	command_head(out, HOLD_END, 2);
	cbor_put_bytes(out, key);
	cbor_put_id(out, holder);
}

void lease_put_ttl(struct buffer *out, struct bytes key, struct bytes value, uint64_t ttl)
{
	command_head(out, HOLD_PUT_FOR, 3);
	cbor_put_bytes(out, key);
	cbor_put_bytes(out, value);
	cbor_put_uint(out, ttl);
}

void lease_get_ttl(struct buffer *out, struct bytes key)
{
	command_with_bytes(out, KEYED_TTL, key);
}

void lease_with_lifetime(struct buffer *out, uint64_t ttl, struct bytes command)
{
	command_head(out, HOLD_LIFETIME, 2);
	cbor_put_uint(out, ttl);
	cbor_put_bytes(out, command);
}

void lease_advance_time(struct buffer *out, uint64_t passed)
{
	command_head(out, HOLD_PASS, 1);
	cbor_put_uint(out, passed);
}

void lease_claim(struct buffer *out, const struct lease_take *take, bool last_key)
{
	command_head(out, HOLD_CLAIM, 5);
	cbor_put_id(out, &take->holder);
	cbor_put_bool(out, take->highest);
	cbor_put_uint(out, take->tries_max);
	cbor_put_bytes(out, take->host);
	cbor_put_bool(out, last_key);
}

void lease_get_claimed(struct buffer *out, const struct id *holder)
{
	command_head(out, PQUEUE_CLAIMED, 1);
	cbor_put_id(out, holder);
}

void lease_requeue(struct buffer *out, struct bytes key, const struct id *holder, uint32_t delay, bool undone)
{
	command_head(out, HOLD_BACK, 4);
	cbor_put_bytes(out, key);
	cbor_put_id(out, holder);
	cbor_put_uint(out, delay);
	cbor_put_bool(out, undone);
}

void lease_fail(struct buffer *out, struct bytes key, const struct id *holder, uint32_t delay, uint8_t status)
{
	command_head(out, JOB_FAIL, 4);
	cbor_put_bytes(out, key);
	cbor_put_id(out, holder);
	cbor_put_uint(out, delay);
	cbor_put_uint(out, status);
}

void lease_list(struct buffer *out, bool failed, struct bytes after)
{
	command_head(out, PQUEUE_HELD, 2);
	cbor_put_bool(out, failed);
	cbor_put_bytes(out, after);
}

void lease_list_after_empty(struct buffer *out, bool failed)
{
	command_head(out, PQUEUE_HELD, 2);
	cbor_put_bool(out, failed);
	cbor_put_null(out);
}

void lease_list_failures(struct buffer *out, const struct bytes *after)
{
	command_head(out, PQUEUE_FAILURES, 1);
	command_optional(out, after != NULL, after != NULL ? *after : bytes_of(NULL, 0));
}

/* ---- in the state ---- */

uint64_t lease_failure_pack(struct lease_failure failure)
{
	ASSERT(failure.wall >> FAILURE_WALL_BITS == 0 && failure.status >= LEASE_NO_STATUS && failure.status <= UINT8_MAX);
	return FAILURE_MARK | (uint64_t)(failure.status + 1) << FAILURE_WALL_BITS | (uint64_t)failure.wall;
}

struct lease_failure lease_failure_unpack(uint64_t renewals)
{
	uint64_t packed = renewals & FAILURE_MARK ? renewals & ~FAILURE_MARK : 0;

	return (struct lease_failure){.wall = (msec)(packed & ((UINT64_C(1) << FAILURE_WALL_BITS) - 1)),
		.status = (int)(packed >> FAILURE_WALL_BITS) - 1};
}

static void pack(const struct lease *lease, struct buffer *out)
{
	uint8_t state = (uint8_t)lease->state;

	ASSERT(lease->form == LEASE_SINGLE || (lease->form != LEASE_SHARED && lease->state == LEASE_ACTIVE));
	if (lease->form != LEASE_SINGLE)
		state = lease->form == LEASE_CLAIMED ? HOLD_TAG_CLAIMED : HOLD_TAG_REVOKED;
	buffer_append(out, bytes_of(&state, 1));
	bytes_put_be32(buffer_extend(out, 4), lease->tries);
	bytes_put_be32(buffer_extend(out, 4), lease->tries_max);
	bytes_put_be32(buffer_extend(out, 4), lease->span);
	bytes_put_be64(buffer_extend(out, 8), lease->renewals);
	buffer_append(out, bytes_of(lease->holder.byte, ID_SIZE));
	buffer_append(out, lease->host);
	if (lease->shared == 0)
		return;
	size_t padding = LEASE_HOST_MAX - lease->host.size;
	uint8_t *tail = memset(buffer_extend(out, padding + 2), 0, padding);

	tail[padding] = (uint8_t)lease->host.size;
	tail[padding + 1] = lease->shared;
}

bool hold_has_shared_runs(struct bytes packed)
{
	return packed.size == PACKED_WITH_SHARED && packed.data[0] <= HOLD_TAG_REVOKED;
}

bool hold_unpack(struct bytes packed, struct lease *out)
{
	uint8_t shared = 0;

	if (hold_has_shared_runs(packed)) {
		shared = packed.data[PACKED_WITH_SHARED - 1];
		packed.size = PACKED_MIN + (size_t)packed.data[PACKED_WITH_SHARED - 2];
		if (shared == 0 || shared > SHARED_RUNS_MAX)
			return false;
	}
	if (packed.size < PACKED_MIN || packed.size > PACKED_MIN + LEASE_HOST_MAX || packed.data[0] > HOLD_TAG_REVOKED)
		return false;
	*out = (struct lease){.state = packed.data[0] <= LEASE_QUEUED ? (enum lease_state)packed.data[0] : LEASE_ACTIVE,
		.tries = bytes_get_be32(packed.data + 1),
		.tries_max = bytes_get_be32(packed.data + 5),
		.shared = shared,
		.span = bytes_get_be32(packed.data + 9),
		.renewals = bytes_get_be64(packed.data + 13),
		.host = bytes_of(packed.data + PACKED_MIN, packed.size - PACKED_MIN)};
	if (packed.data[0] > LEASE_QUEUED)
		out->form = packed.data[0] == HOLD_TAG_CLAIMED ? LEASE_CLAIMED : LEASE_REVOKED;
	memcpy(out->holder.byte, packed.data + 21, ID_SIZE);
	return true;
}

struct bytes hold_for_backup(struct bytes packed, struct buffer *storage)
{
	struct lease lease;

	if (!hold_has_shared_runs(packed) || !hold_unpack(packed, &lease))
		return packed;
	lease.tries -= lease.tries >= lease.shared ? lease.shared : 0;
	lease.tries_max -= lease.tries_max > lease.shared ? lease.shared : 0;
	lease.shared = 0;
	pack(&lease, storage);
	return buffer_bytes(storage);
}

bool hold_find(const struct collection *self, struct bytes key, struct lease *out)
{
	const struct tree_entry *entry = self->holds.root != NULL ? tree_get(&self->holds, key) : NULL;

	return entry != NULL && hold_unpack(tree_entry_value(entry), out);
}

bool hold_any_expires(const struct collection *self)
{
	return tree_count(&self->holds) > self->held.of_tag[LEASE_FAILED] + self->held.of_tag[LEASE_QUEUED];
}

/* Updates the counts of a queue. change: 1 for a hold that has entered `holds`, -1 for one that has left it. */
static void count_hold(struct collection *self, struct bytes key, unsigned tag, int change)
{
	if (self->shape.kind != COLLECTION_PQUEUE)
		return;
	self->held.of_tag[tag] += (uint64_t)change;
	if (tag == LEASE_QUEUED && expiry_has(self, key))
		self->held.retrying += (uint64_t)change;
}

void hold_set(struct collection *self, struct bytes key, const struct lease *lease)
{
	struct buffer packed = {0};

	pack(lease, &packed);
	struct tree_entry *old = tree_put_marked(&self->holds, key, buffer_bytes(&packed), packed.data[0]);

	if (old != NULL)
		count_hold(self, key, old->mark, -1);
	count_hold(self, key, packed.data[0], 1);
	tree_entry_drop(old);
	buffer_fini(&packed);
}

void hold_remove(struct collection *self, struct bytes key)
{
	struct tree_entry *old = self->holds.root != NULL ? tree_remove(&self->holds, key) : NULL;

	if (old == NULL)
		return;
	count_hold(self, key, old->mark, -1);
	if (old->mark == LEASE_QUEUED)
		pqueue_forget_attempts(self, key);
	tree_entry_drop(old);
}

void hold_forget(struct collection *self, struct bytes key)
{
	hold_remove(self, key);
	if (self->due.root != NULL)
		expiry_forget(self, key);
}

bool hold_revoke(struct collection *self, struct bytes key)
{
	struct lease lease;

	if (!hold_find(self, key, &lease) || lease.form == LEASE_SINGLE)
		return false;
	lease.form = LEASE_REVOKED;
	hold_set(self, key, &lease);
	return true;
}

void hold_clear(struct collection *self)
{
	struct tree old = tree_snapshot(&self->holds);
	struct tree_cursor cursor = tree_seek(&old, 0);
	const struct tree_entry *entry;
	struct lease lease;

	tree_fini(&self->holds);
	self->held = (struct hold_counts){0};
	while ((entry = tree_next_marked(&cursor, HOLDS_OF_CLAIMS)) != NULL) {
		if (!hold_unpack(tree_entry_value(entry), &lease))
			continue;
		lease.form = LEASE_REVOKED;
		hold_set(self, tree_entry_key(entry), &lease);
	}
	tree_fini(&old);
}

bool hold_takes_out(const struct collection *self, struct bytes key)
{
	struct lease lease;

	return (hold_find(self, key, &lease) && lease.state != LEASE_QUEUED) || expiry_has(self, key);
}

/* Returns whether this collection can have such a lease on this key. */
static bool is_valid(const struct collection *self, struct bytes key, struct bytes packed)
{
	bool has_entry = tree_get(&self->tree, key) != NULL;
	struct lease lease;

	if (shared_count(packed) > 0)
		return self->shape.kind == COLLECTION_SET && has_entry && shared_is_valid(packed);
	if (self->kind->hold_commands == NULL || !hold_unpack(packed, &lease))
		return false;
	if (self->kind->mask & WITH_PRIORITY)
		return has_entry || lease.form == LEASE_REVOKED;
	return has_entry && lease.state == LEASE_ACTIVE && lease.form == LEASE_SINGLE && lease.shared == 0;
}

enum error hold_restore(struct collection *self, struct bytes key, struct bytes packed)
{
	uint64_t count = tree_count(&self->holds);

	if (!is_valid(self, key, packed))
		return ERROR_MALFORMED;
	if (count > 0 && bytes_compare(tree_entry_key(tree_at(&self->holds, count - 1)), key) >= 0)
		return ERROR_MALFORMED;
	tree_append_marked(&self->holds, key, packed, packed.data[0]);
	count_hold(self, key, packed.data[0], 1);
	return OK;
}

uint64_t hold_check(const struct collection *self)
{
	struct tree_cursor cursor = tree_seek(&self->holds, 0);
	const struct tree_entry *entry;
	struct lease lease;
	struct hold_counts held = {0};
	uint64_t out = 0;

	tree_check(&self->holds);
	tree_check_order(&self->holds);
	while ((entry = tree_next(&cursor)) != NULL) {
		ASSERT(is_valid(self, tree_entry_key(entry), tree_entry_value(entry)));
		ASSERT(entry->mark == tree_entry_value(entry).data[0]);
		out += entry->mark != LEASE_QUEUED && tree_get(&self->tree, tree_entry_key(entry)) != NULL;
		if (self->shape.kind != COLLECTION_PQUEUE)
			continue;
		held.of_tag[entry->mark]++;
		held.retrying += entry->mark == LEASE_QUEUED && expiry_has(self, tree_entry_key(entry));
	}
	ASSERT(memcmp(&held, &self->held, sizeof held) == 0);
	for (cursor = tree_seek(&self->due, 0); self->shape.kind == COLLECTION_PQUEUE && (entry = tree_next(&cursor)) != NULL;)
		out += !hold_find(self, tree_entry_key(entry), &lease) || lease.state == LEASE_QUEUED;
	return out;
}

/* ---- commands that are the same for all kinds ---- */

bool hold_is_of(const struct collection *self, struct bytes key, const struct id *holder, struct lease *out)
{
	if (!hold_find(self, key, out))
		return shared_find(self, key, holder, out);
	return out->state == LEASE_ACTIVE && id_equal(&out->holder, holder);
}

void hold_renews(struct call *call)
{
	struct bytes key = cbor_bytes(&call->in);
	struct id holder = cbor_id(&call->in);
	struct lease lease;
	bool holds;

	if (cbor_end(&call->in) != OK)
		return;
	holds = hold_is_of(call->self, key, &holder, &lease) && lease.form != LEASE_REVOKED;
	if (holds) {
		lease.renewals++;
		(lease.form == LEASE_SHARED ? shared_set : hold_set)(call->self, key, &lease);
	}
	call_outcome(call, holds ? OUTCOME_DONE : OUTCOME_NOTHING, holds);
}
