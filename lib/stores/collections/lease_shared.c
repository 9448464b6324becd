/*
 * lease_shared.c - several leases on one element of a set; see lease_join in lease.h.
 *
 *      holds    key  ->  HOLD_TAG_SHARED, then for each holder in ascending order: its id, its renewals (8 bytes)
 */
#include "stores/collections/lease.h"

#include <string.h>

#include "core/base/check.h"
#include "stores/collections/keyed_internal.h"

#define RECORD_SIZE (ID_SIZE + 8u)

/* ---- the stored form ---- */

size_t shared_count(struct bytes packed)
{
	return packed.size > 0 && packed.data[0] == HOLD_TAG_SHARED ? (packed.size - 1) / RECORD_SIZE : 0;
}

static const uint8_t *record_at(struct bytes packed, size_t n)
{
	return packed.data + 1 + n * RECORD_SIZE;
}

struct lease shared_at(struct bytes packed, size_t n)
{
	struct lease lease = {.state = LEASE_ACTIVE, .span = LEASE_DURATION, .form = LEASE_SHARED};

	ASSERT(n < shared_count(packed));
	memcpy(lease.holder.byte, record_at(packed, n), ID_SIZE);
	lease.renewals = bytes_get_be64(record_at(packed, n) + ID_SIZE);
	return lease;
}

bool shared_is_valid(struct bytes packed)
{
	size_t count = shared_count(packed);

	if (count == 0 || count > LEASE_SHARED_MAX || packed.size != 1 + count * RECORD_SIZE)
		return false;
	for (size_t n = 1; n < count; n++)
		if (memcmp(record_at(packed, n - 1), record_at(packed, n), ID_SIZE) >= 0)
			return false;
	return true;
}

/* Returns the stored leases of a key, borrowed from the tree; empty if it has none. */
static struct bytes packed_of(const struct collection *self, struct bytes key)
{
	const struct tree_entry *entry = tree_get(&self->holds, key);

	return entry != NULL ? tree_entry_value(entry) : bytes_of(NULL, 0);
}

/* Returns whether the holder is listed. *rank: its position, or the position that it would get. */
static bool search(struct bytes packed, const struct id *holder, size_t *rank)
{
	size_t count = shared_count(packed);

	*rank = 0;
	while (*rank < count && memcmp(record_at(packed, *rank), holder->byte, ID_SIZE) < 0)
		++*rank;
	return *rank < count && memcmp(record_at(packed, *rank), holder->byte, ID_SIZE) == 0;
}

/* Replaces the holder's record with `lease`, or removes it if `lease` is NULL. At least one record must remain. */
static void rewrite(struct collection *self, struct bytes key, const struct id *holder, const struct lease *lease)
{
	struct bytes old = packed_of(self, key);
	struct buffer packed = {0};
	size_t count = shared_count(old), rank;
	size_t next = search(old, holder, &rank) ? rank + 1 : rank;

	*buffer_extend(&packed, 1) = HOLD_TAG_SHARED;
	if (rank > 0)
		buffer_append(&packed, bytes_of(record_at(old, 0), rank * RECORD_SIZE));
	if (lease != NULL) {
		buffer_append(&packed, bytes_of(holder->byte, ID_SIZE));
		bytes_put_be64(buffer_extend(&packed, 8), lease->renewals);
	}
	if (next < count)
		buffer_append(&packed, bytes_of(record_at(old, next), (count - next) * RECORD_SIZE));
	ASSERT(packed.size > 1);
	tree_entry_drop(tree_put_marked(&self->holds, key, buffer_bytes(&packed), HOLD_TAG_SHARED));
	buffer_fini(&packed);
}

/* ---- one holder's lease ---- */

bool shared_find(const struct collection *self, struct bytes key, const struct id *holder, struct lease *out)
{
	struct bytes packed = packed_of(self, key);
	size_t rank;

	if (!search(packed, holder, &rank))
		return false;
	*out = shared_at(packed, rank);
	return true;
}

void shared_set(struct collection *self, struct bytes key, const struct lease *lease)
{
	rewrite(self, key, &lease->holder, lease);
}

bool shared_leave(struct collection *self, struct bytes key, const struct id *holder)
{
	if (shared_count(packed_of(self, key)) < 2)
		return false;
	rewrite(self, key, holder, NULL);
	return true;
}

/* ---- the command ---- */

/* Adds a holder to an element that already has one. A single lease from lease_put becomes the first shared lease. */
static enum outcome add_holder(struct collection *self, struct bytes key, const struct id *holder)
{
	struct lease lease;

	if (hold_find(self, key, &lease))
		shared_set(self, key, &lease);
	if (shared_find(self, key, holder, &lease))
		lease.renewals++;
	else if (shared_count(packed_of(self, key)) < LEASE_SHARED_MAX)
		lease = (struct lease){.holder = *holder};
	else
		return OUTCOME_FULL;
	shared_set(self, key, &lease);
	return OUTCOME_DONE;
}

void shared_joins(struct call *call)
{
	struct bytes key = cbor_bytes(&call->in);
	struct lease lease = {.holder = cbor_id(&call->in)};
	bool is_reacquire = cbor_bool(&call->in);
	struct parts parts = parts_of_key(key);
	struct tree_entry *old;

	if (call->self->shape.kind != COLLECTION_SET)
		cbor_fail(&call->in);
	if (cbor_end(&call->in) != OK || !call_accepts(call, &parts))
		return;
	if (packed_of(call->self, key).size > 0) {
		call_outcome(call, add_holder(call->self, key, &lease.holder), 0);
	} else if (is_reacquire && tree_get(&call->self->tree, key) != NULL) {
		call_outcome(call, OUTCOME_MISMATCH, 0);
	} else {
		keyed_put(call, &parts, &old);
		shared_set(call->self, key, &lease);
		call_outcome(call, OUTCOME_DONE, old == NULL);
		tree_entry_drop(old);
	}
}
