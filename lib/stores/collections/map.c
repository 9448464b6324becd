/*
 * map.c - keys to values; see map_wire.h.
 */
#include "stores/collections/keyed_internal.h"
#include "stores/collections/lease.h"
#include "stores/collections/map_wire.h"
#include "stores/values/sum.h"

static void put(struct call *call)
{
	struct bytes key = cbor_bytes(&call->in), value = cbor_bytes(&call->in);
	struct parts parts = parts_of_pair(key, value);
	struct tree_entry *old;

	if (cbor_end(&call->in) != OK || !call_accepts(call, &parts))
		return;
	keyed_put(call, &parts, &old);
	if (old != NULL)
		call_found(call, 0, tree_entry_value(old));
	else
		call_outcome(call, OUTCOME_DONE, 1);
	tree_entry_drop(old);
}

struct swap {
	bool has_expected, has_replacement;
	struct bytes key, expected, replacement;
};

/* Carries out a compare-and-swap whose expectation holds. Returns the number of entries changed. */
static uint64_t carry_out(struct call *call, const struct swap *swap, bool is_there)
{
	struct parts parts = parts_of_pair(swap->key, swap->replacement);
	struct tree_entry *old = NULL;

	if (swap->has_replacement)
		keyed_put(call, &parts, &old);
	else
		old = keyed_take(call, swap->key);
	tree_entry_drop(old);
	return swap->has_replacement || is_there;
}

static void compare_and_swap(struct call *call)
{
	struct swap swap;
	struct parts parts;
	struct result result = {.outcome = OUTCOME_MISMATCH};
	const struct tree_entry *entry;

	swap.key = cbor_bytes(&call->in);
	swap.expected = call_optional(&call->in, &swap.has_expected);
	swap.replacement = call_optional(&call->in, &swap.has_replacement);
	parts = parts_of_pair(swap.key, swap.replacement);
	if (!swap.has_replacement)
		parts.mask = WITH_KEY;
	if (cbor_end(&call->in) != OK || !call_accepts(call, &parts))
		return;
	entry = tree_get(&call->self->tree, swap.key);
	if (entry != NULL)
		result.value[result.values++] = tree_entry_value(entry);
	if ((entry != NULL) == swap.has_expected &&
		(entry == NULL || collection_same_value(call->self, tree_entry_value(entry), swap.expected)))
		result = (struct result){.outcome = OUTCOME_DONE, .count = carry_out(call, &swap, entry != NULL)};
	call_answer(call, &result);
}

static void put_sum(struct call *call, struct bytes key, struct bytes sum)
{
	struct parts parts = parts_of_pair(key, sum);
	struct tree_entry *old;

	if (!call_accepts(call, &parts))
		return;
	call->keeps_lifetime = true;
	keyed_put(call, &parts, &old);
	tree_entry_drop(old);
	call_found(call, 1, sum);
}

static void increment(struct call *call, uint64_t op)
{
	struct bytes key = cbor_bytes(&call->in), by = cbor_bytes(&call->in), before = {0};
	uint64_t ttl = op == MAP_EXPIRING_INCREMENT ? cbor_uint_up_to(&call->in, LEASE_TTL_MAX) : 0;
	struct parts parts = parts_of_key(key);
	struct buffer sum = {0};
	const struct tree_entry *entry;

	if (cbor_end(&call->in) != OK || !call_accepts(call, &parts))
		return;
	entry = tree_get(&call->self->tree, key);
	if (entry != NULL)
		before = tree_entry_value(entry);
	else
		call->ttl = ttl;
	enum type type = call->self->shape.type[PART_VALUE];
	const struct bytes *old = entry != NULL ? &before : NULL;

	if ((op == MAP_INCREMENT || !sum_rounds_integer(type, old, by)) && sum_add(type, old, by, &sum))
		put_sum(call, key, buffer_bytes(&sum));
	else
		call_answer(call, &(struct result){.outcome = OUTCOME_MISMATCH, .value = {before}, .values = entry != NULL});
	buffer_fini(&sum);
}

void map_apply_increment(struct call *call)
{
	increment(call, MAP_INCREMENT);
}

void map_apply_exact_increment(struct call *call)
{
	increment(call, MAP_EXACT_INCREMENT);
}

void map_apply_expiring_increment(struct call *call)
{
	increment(call, MAP_EXPIRING_INCREMENT);
}

/*
 * Below level 5, the member can only judge the value in its own replica. It refuses by removing the amount, which gives the
 * result of the exact command on every version.
 */
void map_prepare_increment(const struct collection *self, uint64_t capabilities, struct bytes command, struct buffer *out)
{
	if (self->shape.type[PART_VALUE] != TYPE_JSON || cbor_first_uint(command) != MAP_INCREMENT)
		return;
	struct cbor in;

	command_open(&in, command);
	struct bytes key = cbor_bytes(&in), by = cbor_bytes(&in);

	if (cbor_end(&in) != OK)
		return;
	if (capabilities & SKILL_V0_9) {
		command_head(out, MAP_EXACT_INCREMENT, 2);
		cbor_put_bytes(out, key);
		cbor_put_bytes(out, by);
		return;
	}
	const struct tree_entry *entry = tree_get(&self->tree, key);
	struct bytes before = entry != NULL ? tree_entry_value(entry) : bytes_of(NULL, 0);

	if (sum_rounds_integer(TYPE_JSON, entry != NULL ? &before : NULL, by))
		map_increment(out, key, bytes_of(NULL, 0));
}

/* ---- transactions ---- */

static struct parts parts_of_step(const struct map_step *step)
{
	bool has_value = step->kind == MAP_STEP_IS || step->kind == MAP_STEP_PUT;

	return has_value ? parts_of_pair(step->key, step->value) : parts_of_key(step->key);
}

/* Whether each step is well-formed and acceptable, and no condition comes after a change. If not, the call is over. */
static bool accepts_steps(struct call *call, struct bytes steps, bool with_revisions)
{
	bool changes = false, in_order = true;
	struct map_step step;

	while (in_order && map_step_next(&steps, &step)) {
		struct parts parts = parts_of_step(&step);

		if (step.kind == MAP_STEP_REVISION && !with_revisions)
			cbor_fail(&call->in);
		if (call->in.failed || !call_accepts(call, &parts))
			return false;
		in_order = map_step_changes(step.kind) || !changes;
		changes = map_step_changes(step.kind);
	}
	if (steps.size > 0 || !in_order)
		cbor_fail(&call->in);
	return cbor_end(&call->in) == OK;
}

static bool holds(const struct collection *self, const struct map_step *step, const struct tree_entry *entry)
{
	if (step->kind == MAP_STEP_ABSENT)
		return entry == NULL;
	if (step->kind == MAP_STEP_REVISION)
		return revision_of(self, entry) == type_get_u64(step->value.data);
	return entry != NULL && (step->kind == MAP_STEP_HAS || collection_same_value(self, tree_entry_value(entry), step->value));
}

static bool change(struct call *call, const struct map_step *step)
{
	struct parts parts = parts_of_step(step);
	struct tree_entry *old;
	bool changed;

	if (step->kind == MAP_STEP_PUT)
		keyed_put(call, &parts, &old);
	else
		old = keyed_take(call, step->key);
	changed = step->kind == MAP_STEP_DELETE ? old != NULL : old == NULL || !bytes_equal(tree_entry_value(old), step->value);
	tree_entry_drop(old);
	return changed;
}

static void apply_steps(struct call *call, bool with_revisions)
{
	struct bytes steps = cbor_bytes(&call->in), rest = steps;
	struct result result = {.outcome = OUTCOME_DONE};
	uint64_t held = 0;
	struct map_step step;

	if (cbor_end(&call->in) != OK || !accepts_steps(call, steps, with_revisions))
		return;
	if (with_revisions)
		revision_enable(call->self);
	while (result.outcome == OUTCOME_DONE && map_step_next(&rest, &step)) {
		const struct tree_entry *entry = tree_get(&call->self->tree, step.key);

		if (map_step_changes(step.kind))
			result.count += change(call, &step);
		else if (holds(call->self, &step, entry))
			held++;
		else
			result = (struct result){.outcome = OUTCOME_MISMATCH, .count = held,
				.value = {entry != NULL ? tree_entry_value(entry) : bytes_of(NULL, 0)}, .values = entry != NULL};
		if (with_revisions && step.kind == MAP_STEP_PUT)
			result.revision = call->self->serial;
		else if (with_revisions && result.outcome == OUTCOME_MISMATCH)
			result.revision = revision_of(call->self, entry);
	}
	call_answer(call, &result);
}

static void transaction(struct call *call)
{
	apply_steps(call, false);
}

void map_apply_revised(struct call *call)
{
	call->ttl = cbor_uint_up_to(&call->in, LEASE_TTL_MAX);
	apply_steps(call, true);
}

static command_function *const commands[] = {
	[MAP_PUT] = put,
	[MAP_PUT_MANY] = keyed_put_many,
	[MAP_REMOVE] = keyed_remove,
	[MAP_REMOVE_MANY] = keyed_remove_many,
	[MAP_CLEAR] = call_clear,
	[MAP_CAS] = compare_and_swap,
	[MAP_TRANSACTION] = transaction,
};

const struct kind map_kind = {
	.name = "map",
	.mask = WITH_KEY | WITH_VALUE,
	.commands = commands,
	.command_count = sizeof commands / sizeof commands[0],
	.hold_commands = keyed_hold_commands,
	.queries = keyed_queries,
	.query_count = KEYED_REVISION + 1,
};
