/*
 * pqueue_workers.c - see pqueue_workers.h.
 *
 *      suspects   key  ->  one byte if its present lease is excused, which means that the expiry does not count; or nothing
 */
#include "stores/collections/pqueue_workers.h"

#include <string.h>

#include "stores/collections/lease.h"
#include "stores/collections/pqueue_internal.h"

#define WORKER_AT 8
#define TAG_AT 24
#define YIELD_AT 31
#define ACTIVE_FOR 1000   /* msec after its claim or acknowledgement in which a worker counts as active without a lease */

static const uint8_t tag[YIELD_AT - TAG_AT] = {'w', 'o', 'r', 'k', 'e', 'r', '1'};

void pqueue_tag_holder(struct id *holder, enum worker_yield yield)
{
	memcpy(holder->byte + TAG_AT, tag, sizeof tag);
	holder->byte[YIELD_AT] = (uint8_t)yield;
}

void pqueue_advance_holder(struct id *holder, uint64_t claims)
{
	bytes_put_be64(holder->byte, bytes_get_be64(holder->byte) + claims);
}

static bool is_tagged(const struct id *holder)
{
	return memcmp(holder->byte + TAG_AT, tag, sizeof tag) == 0;
}

static bool yields(const struct id *holder)
{
	return is_tagged(holder) && holder->byte[YIELD_AT] != YIELD_NOTHING;
}

static bool is_same_worker(const struct id *a, const struct id *b)
{
	return is_tagged(a) && memcmp(a->byte + WORKER_AT, b->byte + WORKER_AT, YIELD_AT - WORKER_AT) == 0;
}

/* Iterates over the leases whose jobs may have started; see lease_claim. */
static bool next_running(struct tree_cursor *cursor, struct bytes *key, struct lease *out)
{
	for (const struct tree_entry *entry; (entry = tree_next_marked(cursor, HOLDS_THAT_EXPIRE)) != NULL;) {
		*key = tree_entry_key(entry);
		if (hold_unpack(tree_entry_value(entry), out) && out->state == LEASE_ACTIVE &&
			(out->form == LEASE_SINGLE || out->tries_max == 0 || out->renewals > 0))
			return true;
	}
	return false;
}

/* ---- suspects ---- */

void suspect_set(struct collection *self, struct bytes key, bool is_excused)
{
	tree_entry_drop(tree_put(&self->suspects, key, bytes_of("", is_excused)));
}

void suspect_forget(struct collection *self, struct bytes key)
{
	if (self->suspects.root != NULL)
		tree_entry_drop(tree_remove(&self->suspects, key));
}

uint64_t suspect_flag(const struct collection *self, struct bytes key, const struct id *holder)
{
	return is_tagged(holder) && tree_get(&self->suspects, key) != NULL ? WORKER_SUSPECT : 0;
}

bool suspect_is_excused(const struct collection *self, struct bytes key)
{
	const struct tree_entry *entry = tree_get(&self->suspects, key);

	return entry != NULL && tree_entry_value(entry).size > 0;
}

static bool runs_beside_others(const struct collection *self, const struct id *holder)
{
	struct tree_cursor cursor = tree_seek(&self->holds, 0);
	bool runs = false, has_others = false;
	struct lease lease;
	struct bytes key;

	while (is_tagged(holder) && !(runs && has_others) && next_running(&cursor, &key, &lease)) {
		runs |= id_equal(holder, &lease.holder);
		has_others |= !id_equal(holder, &lease.holder) && is_same_worker(holder, &lease.holder);
	}
	return runs && has_others;
}

void workers_excuse(struct collection *self, const struct id *holder)
{
	struct tree_cursor cursor = tree_seek(&self->holds, 0);
	struct lease lease;
	struct bytes key;

	while (next_running(&cursor, &key, &lease))
		if (lease.form == LEASE_CLAIMED && is_same_worker(holder, &lease.holder))
			suspect_set(self, key, true);
}

/* ---- decisions of the member that accepts a command ---- */

void workers_note(struct collection *self, const struct id *holder)
{
	if (yields(holder))
		return;
	self->last_worker = *holder;
	self->last_worker_until = self->now + ACTIVE_FOR;
}

static bool has_other_worker(const struct collection *self, msec now, const struct id *holder)
{
	struct tree_cursor cursor = tree_seek(&self->holds, 0);
	struct lease lease;
	struct bytes key;

	if (now < self->last_worker_until && !is_same_worker(holder, &self->last_worker))
		return true;
	while (next_running(&cursor, &key, &lease))
		if (!is_same_worker(holder, &lease.holder) && !yields(&lease.holder))
			return true;
	return false;
}

enum worker_rule workers_judge(const struct collection *self, msec now, struct bytes command)
{
	struct cbor in;
	uint64_t op = command_open(&in, command);
	struct lease lease;
	struct id holder;

	if (op == HOLD_RELEASE) {
		bool is_active = hold_find(self, cbor_bytes(&in), &lease) && lease.state == LEASE_ACTIVE;

		return is_active && runs_beside_others(self, &lease.holder) ? WORKER_GATED : WORKER_PLAIN;
	}
	if (op != HOLD_CLAIM || tree_count(&self->order) == 0)
		return WORKER_PLAIN;
	holder = cbor_id(&in);
	if (!yields(&holder) || !has_other_worker(self, now, &holder))
		return WORKER_PLAIN;
	return holder.byte[YIELD_AT] == YIELD_ALL ? WORKER_WITHHELD : WORKER_GATED;
}
