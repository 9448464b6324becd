/*
 * keyed.c - see keyed_internal.h.
 */
#include "stores/collections/keyed_internal.h"

#include "stores/collections/lease.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/sequence.h"

/* --- commands --- */

void keyed_put(struct call *call, const struct parts *parts, struct tree_entry **old)
{
	*old = tree_put_tagged(&call->self->tree, parts->part[PART_KEY], parts->part[PART_VALUE], revision_assign(call->self));
	if (!call->keeps_lifetime)
		hold_forget(call->self, parts->part[PART_KEY]);
	if (call->ttl > 0)
		expiry_begin(call->self, parts->part[PART_KEY], call->ttl);
	if (*old == NULL || (parts->mask & WITH_VALUE))
		call_changed(call, CHANGE_PUT, parts);
}

void keyed_put_many(struct call *call)
{
	uint64_t before = tree_count(&call->self->tree);
	bool changed = false;
	struct tree_entry *old;
	struct parts parts;
	struct walk walk;

	if (!call_reads_many(call, call->self->kind->mask, &walk))
		return;
	while (walk_next(&walk, &parts)) {
		keyed_put(call, &parts, &old);
		changed = changed || old == NULL || (parts.mask & WITH_VALUE);
		tree_entry_drop(old);
	}
	call_outcome(call, changed ? OUTCOME_DONE : OUTCOME_NOTHING, tree_count(&call->self->tree) - before);
}

struct tree_entry *keyed_take(struct call *call, struct bytes key)
{
	struct tree_entry *old = tree_remove(&call->self->tree, key);
	struct parts parts = parts_of_key(key);

	if (old != NULL) {
		hold_forget(call->self, key);
		call_changed(call, CHANGE_REMOVE, &parts);
	}
	return old;
}

void keyed_remove(struct call *call)
{
	struct parts parts = parts_of_key(cbor_bytes(&call->in));
	struct tree_entry *old;

	if (cbor_end(&call->in) != OK || !call_accepts(call, &parts))
		return;
	old = keyed_take(call, parts.part[PART_KEY]);
	if (old != NULL && (call->self->kind->mask & WITH_VALUE))
		call_found(call, 1, tree_entry_value(old));
	else
		call_outcome(call, old != NULL ? OUTCOME_DONE : OUTCOME_NOTHING, old != NULL);
	tree_entry_drop(old);
}

void keyed_remove_many(struct call *call)
{
	call_remove_many(call, keyed_take);
}

/* --- holds: see lease.h --- */

static void put_held(struct call *call)
{
	struct bytes key = cbor_bytes(&call->in), value = cbor_bytes(&call->in);
	struct lease hold = {.state = LEASE_ACTIVE, .span = LEASE_DURATION, .holder = cbor_id(&call->in), .host = cbor_bytes(&call->in)};
	struct parts parts = call->self->kind->mask & WITH_VALUE ? parts_of_pair(key, value) : parts_of_key(key);
	bool absent = cbor_bool(&call->in);
	struct tree_entry *old;

	if (hold.host.size > LEASE_HOST_MAX)
		cbor_fail(&call->in);
	if (cbor_end(&call->in) != OK || !call_accepts(call, &parts))
		return;
	if (absent && tree_get(&call->self->tree, key) != NULL) {
		call_outcome(call, OUTCOME_MISMATCH, 0);
		return;
	}
	keyed_put(call, &parts, &old);
	hold_set(call->self, key, &hold);
	call_outcome(call, OUTCOME_DONE, old == NULL);
	tree_entry_drop(old);
}

/* Ends the holder's lease, unless it was renewed since the leader looked. The entry is removed with its last lease. */
static void let_go(struct call *call, bool by_leader)
{
	struct bytes key = cbor_bytes(&call->in);
	struct id holder = cbor_id(&call->in);
	uint64_t renewals = by_leader ? cbor_uint(&call->in) : 0;
	struct lease hold;
	bool goes;

	if (cbor_end(&call->in) != OK)
		return;
	goes = hold_is_of(call->self, key, &holder, &hold) && (!by_leader || hold.renewals == renewals);
	call_outcome(call, goes ? OUTCOME_DONE : OUTCOME_NOTHING, goes);
	if (goes && !shared_leave(call->self, key, &holder))
		tree_entry_drop(keyed_take(call, key));
}

static void release_held(struct call *call)
{
	let_go(call, true);
}

static void end_held(struct call *call)
{
	let_go(call, false);
}

command_function *const keyed_hold_commands[HOLD_OPS_END - HOLD_PUT] = {
	[HOLD_PUT - HOLD_PUT] = put_held,
	[HOLD_RENEW - HOLD_PUT] = hold_renews,
	[HOLD_RELEASE - HOLD_PUT] = release_held,
	[HOLD_END - HOLD_PUT] = end_held,
	[HOLD_PUT_FOR - HOLD_PUT] = expiry_puts,
	[HOLD_PASS - HOLD_PUT] = expiry_passes,
	[HOLD_JOIN - HOLD_PUT] = shared_joins,
	[HOLD_LIFETIME - HOLD_PUT] = expiry_wraps,
};

/* --- queries --- */

static void answer_entry(const struct collection *self, struct cbor *in, bool with_revision, struct buffer *answer)
{
	struct bytes key = cbor_bytes(in);
	const struct tree_entry *entry;
	struct result result = {.outcome = OUTCOME_NOTHING};

	if (cbor_end(in) != OK)
		return;
	entry = tree_get(&self->tree, key);
	if (entry != NULL) {
		result = (struct result){.outcome = OUTCOME_DONE, .count = 1, .value = {tree_entry_value(entry)}};
		result.values = self->kind->mask & WITH_VALUE ? 1 : 0;
		result.revision = with_revision ? revision_of(self, entry) : 0;
	}
	answer_put(answer, &result);
}

static void query_get(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	answer_entry(self, in, false, answer);
}

static void query_revision(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	answer_entry(self, in, true, answer);
}

static void query_len(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	struct bytes prefix = cbor_bytes(in);

	if (cbor_end(in) == OK)
		answer_outcome(answer, OUTCOME_DONE, tree_rank_past(&self->tree, prefix) - tree_rank(&self->tree, prefix));
}

static void query_rank(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	struct bytes key = cbor_bytes(in);

	if (cbor_end(in) != OK)
		return;
	answer_outcome(answer, tree_get(&self->tree, key) != NULL ? OUTCOME_DONE : OUTCOME_NOTHING,
		tree_rank(&self->tree, key));
}

/* [prefix, after or null, limit, parts] */
static void query_list(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	struct bytes prefix = cbor_bytes(in), after;
	bool has_after, with_revisions;
	struct page page;
	struct tree_cursor cursor;
	uint64_t from, to, mask;

	after = call_optional(in, &has_after);
	page = page_new(self, cbor_uint(in));
	mask = cbor_uint(in);
	with_revisions = self->kind == &map_kind && mask == MAP_REVISED_PAIRS;
	if (mask == 0 || ((mask & ~(uint64_t)self->kind->mask) != 0 && !with_revisions))
		cbor_fail(in);
	if (cbor_end(in) != OK)
		return;
	from = tree_rank(&self->tree, prefix);
	to = tree_rank_past(&self->tree, prefix);
	if (has_after) {
		uint64_t next = tree_rank(&self->tree, after) + (tree_get(&self->tree, after) != NULL);

		from = next > from ? next : from;
		from = from < to ? from : to;
	}
	for (cursor = tree_seek(&self->tree, from); cursor.rank < to;) {
		const struct tree_entry *entry = tree_next(&cursor);
		struct parts parts = collection_parts(self, entry);
		uint8_t revision[TYPE_NUMBER_SIZE];

		parts.mask &= (unsigned)mask;
		if (!page_add(&page, &parts)) {
			cursor.rank--;
			break;
		}
		if (with_revisions) {
			type_put_u64(revision_of(self, entry), revision);
			sequence_put(&page.entries, bytes_of(revision, sizeof revision));
		}
	}
	page_answer(&page, cursor.rank < to, answer);
}

/* Answers with the number of keys that are present; DONE if all of them are. */
static void query_has_all(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	struct walk walk = {.rest = cbor_bytes(in), .mask = WITH_KEY};
	uint64_t asked = 0, here = 0;
	struct parts parts;

	if (cbor_end(in) != OK)
		return;
	for (; walk_next(&walk, &parts); asked++)
		here += tree_get(&self->tree, parts.part[PART_KEY]) != NULL;
	if (walk.broken)
		cbor_fail(in);
	else
		answer_outcome(answer, here == asked ? OUTCOME_DONE : OUTCOME_NOTHING, here);
}

static void query_ttl(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	struct bytes key = cbor_bytes(in);

	if (cbor_end(in) == OK)
		answer_outcome(answer, tree_get(&self->tree, key) != NULL ? OUTCOME_DONE : OUTCOME_NOTHING, expiry_left(self, key));
}

query_function *const keyed_queries[KEYED_REVISION + 1] = {
	[KEYED_GET] = query_get,
	[KEYED_LEN] = query_len,
	[KEYED_RANK] = query_rank,
	[KEYED_LIST] = query_list,
	[KEYED_HAS_ALL] = query_has_all,
	[KEYED_TTL] = query_ttl,
	[KEYED_REVISION] = query_revision,
};
