/*
 * map_revision.c - the revisions of a map's keys; see map_wire.h.
 *
 * Revisions come from a counter like that of pqueue_stamp.h. Their first use starts it, and the keys that exist
 * then share `base_revision`. So do all keys after a restore. Any other key has its revision in the tag of its tree entry.
 *
 *      STAMP [64, wall, command]        added by the member that accepts a command; raises its revision to the clock
 *
 * Snapshots and the hash have the tags, as [key, value, revision], and end with [null, counter, base]. Backups have neither.
 */
#include "core/base/minmax.h"
#include "stores/collections/keyed_internal.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/pqueue_stamp.h"
#include "stores/collections/sequence.h"

#define REVISION_MIN ((uint64_t)PQUEUE_WALL_MIN * PQUEUE_SERIALS_PER_MSEC)

uint64_t revision_of(const struct collection *self, const struct tree_entry *entry)
{
	if (entry == NULL)
		return 0;
	return entry->has_tag ? tree_entry_tag(entry) : self->base_revision;
}

uint64_t revision_assign(struct collection *self)
{
	if (self->base_revision == 0)
		return 0;
	self->serial = self->next_revision;
	return self->serial;
}

void revision_enable(struct collection *self)
{
	if (self->base_revision != 0)
		return;
	self->serial = self->base_revision = u64_max(self->next_revision, REVISION_MIN);
	self->next_revision = self->serial + 1;
}

/* ---- commands ---- */

static void apply_stamped(struct call *call)
{
	struct call inner = *call;
	uint64_t wall = cbor_uint_up_to(&call->in, PQUEUE_WALL_MAX), op = command_open(&inner.in, cbor_bytes(&call->in));
	command_function *apply = op != REVISION_STAMP ? command_of(&map_kind, op) : NULL;

	if (cbor_end(&call->in) != OK)
		return;
	call->self->next_revision = u64_max(call->self->next_revision, wall * PQUEUE_SERIALS_PER_MSEC);
	if (apply != NULL)
		apply(&inner);
	if (apply == NULL || cbor_end(&inner.in) != OK)
		cbor_fail(&call->in);
}

command_function *revision_command(uint64_t op)
{
	if (op == MAP_INCREMENT)
		return map_apply_increment;
	if (op == MAP_EXACT_INCREMENT)
		return map_apply_exact_increment;
	if (op == MAP_EXPIRING_INCREMENT)
		return map_apply_expiring_increment;
	return op == REVISION_STAMP ? apply_stamped : op == REVISION_TRANSACTION ? map_apply_revised : NULL;
}

uint64_t revision_command_needs(struct bytes command)
{
	struct cbor in;
	uint64_t op = command_open(&in, command);

	if (op == REVISION_STAMP) {
		(void)cbor_uint(&in);
		op = command_open(&in, cbor_bytes(&in));
	}
	if (op == MAP_EXACT_INCREMENT || op == MAP_EXPIRING_INCREMENT)
		return SKILL_GATE | SKILL_V0_9;
	return SKILL_GATE | (op == MAP_INCREMENT ? SKILL_V0_8 : 0);
}

/* ---- the operations of the state ---- */

enum error revision_prepare(const void *self, const struct state_proposer *proposer, struct bytes command, struct buffer *out)
{
	struct buffer increment = {0};

	if (((const struct collection *)self)->base_revision == 0 && cbor_first_uint(command) != REVISION_TRANSACTION) {
		map_prepare_increment(self, proposer->capabilities, command, out);
		return OK;
	}
	map_prepare_increment(self, proposer->capabilities, command, &increment);
	command_head(out, REVISION_STAMP, 2);
	cbor_put_uint(out, (uint64_t)msec_min(msec_max(proposer->wall, 0), PQUEUE_WALL_MAX));
	cbor_put_bytes(out, increment.size > 0 ? buffer_bytes(&increment) : command);
	buffer_fini(&increment);
	return OK;
}

static bool reads_revisions(struct bytes query)
{
	struct cbor in;
	uint64_t op = command_open(&in, query);

	if (op == QUERY_LOOKUPS) {
		for (struct bytes rest = cbor_bytes(&in), one; sequence_next(&rest, &one);)
			if (command_open(&in, one) == KEYED_REVISION)
				return true;
	}
	if (op != KEYED_LIST)
		return op == KEYED_REVISION;
	for (int i = 0; i < 3; i++)
		cbor_skip(&in); /* prefix, last key and limit */
	return cbor_uint(&in) == MAP_REVISED_PAIRS;
}

void revision_prerequisite(const void *self, struct bytes query, struct buffer *command)
{
	if (((const struct collection *)self)->base_revision == 0 && reads_revisions(query))
		map_txn_encode(&(struct map_txn){.wants_revision = true}, command);
}

void revision_strip_change(struct bytes encoded, struct buffer *out)
{
	struct change change;

	if (change_decode(encoded, &change) != OK || change.revision == 0)
		return;
	change.revision = 0;
	change_put(out, &change);
}

enum error revision_add_item(void *self, struct bytes item)
{
	if (staging_add_item(self, item) == OK)
		return OK;
	struct collection *map = self;
	uint64_t serial, base;
	struct cbor in;

	cbor_init_array(&in, item, 3);
	cbor_null(&in);
	serial = cbor_uint_up_to(&in, INT64_MAX);
	base = cbor_uint_up_to(&in, serial);
	if (cbor_end(&in) != OK || base < REVISION_MIN || map->serial != 0)
		return ERROR_MALFORMED;
	map->serial = serial;
	map->base_revision = base;
	return OK;
}
