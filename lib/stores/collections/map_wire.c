/*
 * map_wire.c - see map_wire.h.
 */
#include "stores/collections/map_wire.h"

#include "stores/collections/collection_internal.h"
#include "stores/collections/lease.h"
#include "stores/collections/sequence.h"

_Static_assert(MAP_KEYS == WITH_KEY && MAP_VALUES == WITH_VALUE, "a list names parts as the state does");

void map_put(struct buffer *out, struct bytes key, struct bytes value)
{
	command_head(out, MAP_PUT, 2);
	cbor_put_bytes(out, key);
	cbor_put_bytes(out, value);
}

void map_put_many(struct buffer *out, struct bytes pairs)
{
	command_with_bytes(out, MAP_PUT_MANY, pairs);
}

void map_remove_many(struct buffer *out, struct bytes keys)
{
	command_with_bytes(out, MAP_REMOVE_MANY, keys);
}

void map_clear(struct buffer *out)
{
	command_head(out, MAP_CLEAR, 0);
}

void map_cas(struct buffer *out, const struct map_swap *swap)
{
	command_head(out, MAP_CAS, 3);
	cbor_put_bytes(out, swap->key);
	command_optional(out, swap->has_expected, swap->expected);
	command_optional(out, swap->has_replacement, swap->replacement);
}

void map_increment(struct buffer *out, struct bytes key, struct bytes by)
{
	command_head(out, MAP_INCREMENT, 2);
	cbor_put_bytes(out, key);
	cbor_put_bytes(out, by);
}

void map_increment_expiring(struct buffer *out, struct bytes key, struct bytes by, uint64_t ttl)
{
	command_head(out, MAP_EXPIRING_INCREMENT, 3);
	cbor_put_bytes(out, key);
	cbor_put_bytes(out, by);
	cbor_put_uint(out, ttl);
}

/* A step is a string of the kind and the key, and one of the value if it has one. */
static bool has_value(enum map_step_kind kind)
{
	return kind == MAP_STEP_IS || kind == MAP_STEP_PUT || kind == MAP_STEP_REVISION;
}

void map_step_put(struct buffer *steps, const struct map_step *step)
{
	uint8_t kind = (uint8_t)step->kind;
	struct buffer head = {0};

	buffer_append(&head, bytes_of(&kind, 1));
	buffer_append(&head, step->key);
	sequence_put(steps, buffer_bytes(&head));
	if (has_value(step->kind))
		sequence_put(steps, step->value);
	buffer_fini(&head);
}

bool map_step_next(struct bytes *steps, struct map_step *out)
{
	struct bytes rest = *steps, head, value = {0};

	if (!sequence_next(&rest, &head) || head.size == 0 || head.data[0] > MAP_STEP_REVISION)
		return false;
	if (has_value((enum map_step_kind)head.data[0]) && !sequence_next(&rest, &value))
		return false;
	if (head.data[0] == MAP_STEP_REVISION && !type_holds(TYPE_U64, value))
		return false;
	*out = (struct map_step){(enum map_step_kind)head.data[0], bytes_of(head.data + 1, head.size - 1), value};
	*steps = rest;
	return true;
}

void map_transaction(struct buffer *out, struct bytes steps)
{
	command_with_bytes(out, MAP_TRANSACTION, steps);
}

void map_txn_encode(const struct map_txn *txn, struct buffer *out)
{
	struct bytes steps = buffer_bytes(&txn->steps), rest = steps;
	bool has_revisions = txn->wants_revision;
	struct buffer plain = {0};
	struct map_step step;

	for (uint64_t n = 1; txn->reads_step > 0 && map_step_next(&rest, &step); n++) {
		if (n == txn->reads_step) {
			map_get(out, step.key);
			return;
		}
	}
	while (!has_revisions && map_step_next(&rest, &step))
		has_revisions = step.kind == MAP_STEP_REVISION;
	if (has_revisions) {
		command_head(out, REVISION_TRANSACTION, 2);
		cbor_put_uint(out, txn->ttl);
		cbor_put_bytes(out, steps);
		return;
	}
	map_transaction(txn->ttl > 0 ? &plain : out, steps);
	if (txn->ttl > 0)
		lease_with_lifetime(out, txn->ttl, buffer_bytes(&plain));
	buffer_fini(&plain);
}

bool map_txn_respell(struct map_txn *txn, enum type value_type, struct result *result)
{
	struct bytes rest = buffer_bytes(&txn->steps);
	struct buffer steps = {0};
	struct map_step step;

	if (txn->reads_step > 0)
		*result = (struct result){.outcome = OUTCOME_MISMATCH, .count = txn->reads_step - 1, .value = {result->value[0]},
			.values = result->values};
	else
		txn->respelled = 0;
	txn->reads_step = 0;
	if (result->outcome != OUTCOME_MISMATCH || value_type != TYPE_JSON)
		return false;
	for (uint64_t n = 0; map_step_next(&rest, &step); n++) {
		bool has_failed = n == result->count && step.kind == MAP_STEP_IS;
		bool is_later = n > result->count && step.kind == MAP_STEP_IS;

		if (has_failed ? result->left_out : txn->respelled > 0 && is_later && txn->reads_step == 0)
			txn->reads_step = n + 1;
		if (has_failed && result_respells(result, value_type, step.value)) {
			step.value = result->value[0];
			txn->respelled++;
		}
		map_step_put(&steps, &step);
	}
	buffer_fini(&txn->steps);
	txn->steps = steps;
	return txn->respelled > 0 || txn->reads_step > 0;
}

void map_get(struct buffer *out, struct bytes key)
{
	command_with_bytes(out, KEYED_GET, key);
}

void map_get_revision(struct buffer *out, struct bytes key)
{
	command_with_bytes(out, KEYED_REVISION, key);
}

void map_len(struct buffer *out, struct bytes prefix)
{
	command_with_bytes(out, KEYED_LEN, prefix);
}

void map_list(struct buffer *out, const struct map_list *list)
{
	command_head(out, KEYED_LIST, 4);
	cbor_put_bytes(out, list->prefix);
	command_optional(out, list->resumes, list->after);
	cbor_put_uint(out, list->limit);
	cbor_put_uint(out, list->parts);
}
