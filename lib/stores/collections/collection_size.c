/*
 * collection_size.c - estimates the memory of a collection, and how much a command adds to it; see `size` in state.h.
 *
 * An entry counts with its key, its value and ENTRY_OVERHEAD.
 */
#include "stores/collections/collection_internal.h"

#include "core/base/minmax.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/sequence.h"
#include "stores/values/sum.h"

/* Bytes: the header, a share of a half-full leaf, and the same again, because writes during a snapshot may copy every leaf. */
#define ENTRY_OVERHEAD 96
#define WRAPPERS_MAX 4 /* around one command */
#define LEASED_FREE_MAX 4096 /* bytes; a full store still accepts a leased entry of this size */
#define GENERATED_KEY_SIZE 20

struct estimate {
	const struct collection *self;
	enum growth_method method;
	struct cbor in; /* after the op */
	bool has_ttl;
};

static uint64_t size_of(const struct tree *tree)
{
	return tree->weight + tree_count(tree) * (ENTRY_OVERHEAD - TREE_ENTRY_WEIGHT);
}

static uint64_t size_of_table(const struct job_table *table)
{
	return size_of(&table->entries) + size_of(&table->by_time);
}

uint64_t collection_size(const void *self)
{
	const struct collection *collection = self;
	uint64_t size = size_of(&collection->tree) + size_of(&collection->order) + size_of(&collection->holds) +
		size_of(&collection->due) + size_of(&collection->by_due) + size_of(&collection->errors) +
		staging_size(collection->staging);

	if (collection->kind == &pqueue_kind)
		size += size_of_table(&collection->plans) + size_of_table(&collection->done);
	return size;
}

uint64_t collection_overhead(const void *self)
{
	const struct collection *collection = self;
	uint64_t size = tree_waste(&collection->tree) + tree_waste(&collection->order) + tree_waste(&collection->holds) +
		tree_waste(&collection->due) + tree_waste(&collection->by_due) + tree_waste(&collection->errors) +
		size_of(&collection->suspects) + waits_size(collection);

	if (collection->kind == &pqueue_kind)
		size += job_table_waste(&collection->plans) + job_table_waste(&collection->done);
	return size;
}

static const struct tree_entry *replaced_by(const struct estimate *estimate, struct bytes key)
{
	const struct collection *self = estimate->self;

	if (estimate->method == GROWTH_GROSS || tree_count(&self->tree) == 0)
		return NULL;
	if (self->kind->single)
		return tree_at(&self->tree, 0);
	return self->kind->mask & WITH_KEY ? tree_get(&self->tree, key) : NULL;
}

static uint64_t of_entry(const struct estimate *estimate, const struct parts *parts)
{
	struct bytes key = parts->part[PART_KEY];
	const struct tree_entry *old = replaced_by(estimate, key);
	uint64_t keyed = ENTRY_OVERHEAD + key.size, growth = 0, before = 0;
	uint64_t after = 2 * parts->part[PART_PRIORITY].size + parts->part[PART_VALUE].size;

	if (estimate->has_ttl && !(old && expiry_has(estimate->self, key)))
		growth = 2 * (keyed + sizeof(uint64_t));
	if (!old)
		return growth + after + (estimate->self->kind->mask & WITH_PRIORITY ? 2 * keyed : keyed);
	struct parts had = collection_parts(estimate->self, old);

	before += parts->mask & WITH_PRIORITY ? 2 * had.part[PART_PRIORITY].size : 0;
	before += parts->mask & WITH_VALUE ? had.part[PART_VALUE].size : 0;
	return growth + after - u64_min(after, before);
}

/* The next arguments are the parts in `mask`. */
static uint64_t of_one(struct estimate *estimate, unsigned mask)
{
	struct parts parts = {.mask = mask};

	for (unsigned part = 0; part < PARTS; part++)
		if (mask & PART_BIT(part))
			parts.part[part] = cbor_bytes(&estimate->in);
	return of_entry(estimate, &parts);
}

/* The next argument is a sequence of entries, each followed by `extra` other items. */
static uint64_t of_many(struct estimate *estimate, unsigned extra)
{
	struct walk walk = {.rest = cbor_bytes(&estimate->in), .mask = estimate->self->kind->mask};
	struct bytes skipped;
	uint64_t growth = 0;

	for (struct parts parts; walk_next(&walk, &parts);) {
		growth += of_entry(estimate, &parts);
		for (unsigned i = 0; i < extra; i++)
			(void)sequence_next(&walk.rest, &skipped);
	}
	return growth;
}

static uint64_t of_swap(struct estimate *estimate)
{
	struct bytes key = estimate->self->kind->single ? bytes_of(NULL, 0) : cbor_bytes(&estimate->in);
	bool is_present;

	(void)call_optional(&estimate->in, &is_present);
	struct parts parts = parts_of_pair(key, call_optional(&estimate->in, &is_present));

	return is_present ? of_entry(estimate, &parts) : 0;
}

static uint64_t of_increment(struct estimate *estimate)
{
	struct bytes key = cbor_bytes(&estimate->in), by = cbor_bytes(&estimate->in);
	const struct tree_entry *old = replaced_by(estimate, key);
	struct bytes before = old ? tree_entry_value(old) : bytes_of(NULL, 0);
	struct buffer sum = {0};

	(void)sum_add(estimate->self->shape.type[PART_VALUE], old ? &before : NULL, by, &sum);
	struct parts parts = parts_of_pair(key, buffer_bytes(&sum));
	uint64_t growth = of_entry(estimate, &parts);

	buffer_fini(&sum);
	return growth;
}

/* What the steps delete or shorten. Only the last change of each key counts. */
static uint64_t freed_by(const struct estimate *estimate, struct bytes steps)
{
	struct tree by_key = {0};
	uint64_t sum = 0;

	for (struct map_step step; map_step_next(&steps, &step);) {
		const struct tree_entry *old = map_step_changes(step.kind) ? replaced_by(estimate, step.key) : NULL;
		uint8_t freed[sizeof sum];

		if (!old)
			continue;
		bytes_put_be64(freed,
			step.kind == MAP_STEP_DELETE ? ENTRY_OVERHEAD + tree_entry_size(old)
						     : u64_less(tree_entry_value(old).size, step.value.size));
		struct tree_entry *earlier = tree_put(&by_key, step.key, bytes_of(freed, sizeof freed));

		sum += bytes_get_be64(freed);
		sum -= earlier ? bytes_get_be64(tree_entry_value(earlier).data) : 0;
		tree_entry_drop(earlier);
	}
	tree_fini(&by_key);
	return sum;
}

static uint64_t of_transaction(struct estimate *estimate)
{
	struct bytes steps = cbor_bytes(&estimate->in);
	uint64_t growth = 0, freed = freed_by(estimate, steps);

	for (struct map_step step; map_step_next(&steps, &step);) {
		struct parts parts = parts_of_pair(step.key, step.value);

		growth += step.kind == MAP_STEP_PUT ? of_entry(estimate, &parts) : 0;
	}
	return growth - u64_min(growth, freed);
}

static uint64_t of_added_jobs(struct estimate *estimate)
{
	uint64_t growth = 0;

	(void)cbor_uint(&estimate->in);
	uint64_t keyed = ENTRY_OVERHEAD + GENERATED_KEY_SIZE + cbor_bytes(&estimate->in).size;
	uint64_t trees = cbor_uint(&estimate->in) > 0 ? 3 : 2;

	for (struct bytes values = cbor_bytes(&estimate->in), value; sequence_next(&values, &value);)
		growth += trees * keyed + value.size;
	return growth;
}

static uint64_t of_new_priority(struct estimate *estimate)
{
	struct parts parts = parts_of_key(cbor_bytes(&estimate->in));

	parts.mask |= WITH_PRIORITY;
	parts.part[PART_PRIORITY] = cbor_bytes(&estimate->in);
	return of_entry(estimate, &parts);
}

#define OP(kind, op) ((kind) * HOLD_PUT + (op))

/* op: below HOLD_PUT. */
static uint64_t of_own_command(struct estimate *estimate, unsigned op)
{
	switch (OP(estimate->self->shape.kind, op)) {
	case OP(COLLECTION_VEC, VEC_INSERT):
		(void)cbor_uint(&estimate->in);
		return of_one(estimate, WITH_VALUE);
	case OP(COLLECTION_MAP, MAP_PUT):
	case OP(COLLECTION_SET, SET_ADD):
	case OP(COLLECTION_VEC, VEC_PUSH):
	case OP(COLLECTION_VEC, VEC_PUSH_FRONT):
	case OP(COLLECTION_CELL, CELL_SET):
	case OP(COLLECTION_ONCE, ONCE_SET):
	case OP(COLLECTION_PQUEUE, PQUEUE_PUSH):
		return of_one(estimate, estimate->self->kind->mask);
	case OP(COLLECTION_MAP, MAP_PUT_MANY):
	case OP(COLLECTION_SET, SET_ADD_MANY):
	case OP(COLLECTION_VEC, VEC_EXTEND):
	case OP(COLLECTION_PQUEUE, PQUEUE_PUSH_MANY):
		return of_many(estimate, 0);
	case OP(COLLECTION_MAP, MAP_CAS):
	case OP(COLLECTION_CELL, CELL_CAS):
	case OP(COLLECTION_PQUEUE, PQUEUE_CAS):
		return of_swap(estimate);
	case OP(COLLECTION_MAP, MAP_TRANSACTION):
		return of_transaction(estimate);
	case OP(COLLECTION_PQUEUE, PQUEUE_SET_VALUE):
		return of_one(estimate, WITH_KEY | WITH_VALUE);
	case OP(COLLECTION_PQUEUE, PQUEUE_SET_PRIORITY):
		return of_new_priority(estimate);
	default:
		return 0;
	}
}

static uint64_t of_command(struct estimate *estimate, uint64_t op, size_t size)
{
	switch (op) {
	case HOLD_PUT:
	case HOLD_JOIN:
		return size <= LEASED_FREE_MAX ? 0 : of_one(estimate, estimate->self->kind->mask);
	case HOLD_PUT_FOR:
		estimate->has_ttl = true;
		return of_one(estimate, estimate->self->kind->mask);
	case HOLD_PUSH_JOBS:
		return of_many(estimate, 1);
	case JOB_ADD:
		return of_added_jobs(estimate);
	case STAGING_PART:
		return size;
	case STAGING_FILL:
	case STAGING_COMMIT: /* short entries take far more than their part, so the store may be above its limit by now */
		return staging_size(estimate->self->staging) > 0;
	case MAP_INCREMENT:
	case MAP_EXACT_INCREMENT:
	case MAP_EXPIRING_INCREMENT:
		estimate->has_ttl |= op == MAP_EXPIRING_INCREMENT;
		return estimate->self->kind == &map_kind ? of_increment(estimate) : 0;
	case REVISION_TRANSACTION:
		estimate->has_ttl = cbor_uint(&estimate->in) > 0;
		return of_transaction(estimate);
	default:
		return op < HOLD_PUT ? of_own_command(estimate, (unsigned)op) : 0;
	}
}

/* Their form is [op, number, command]. */
static bool is_wrapper(uint64_t op)
{
	return op == HOLD_LIFETIME || op == JOB_STAMP || op == JOB_PUSH_WITH || op == JOB_GATED || op == REVISION_STAMP;
}

uint64_t collection_growth(const void *self, struct bytes command, enum growth_method method)
{
	struct estimate estimate = {.self = self, .method = method};
	uint64_t records = 0; /* bytes */

	for (unsigned depth = 0; depth <= WRAPPERS_MAX; depth++) {
		uint64_t op = command_open(&estimate.in, command);

		if (op == OUTCOME_OP_PUSH) {
			(void)cbor_bytes(&estimate.in);
			records += cbor_bytes(&estimate.in).size;
			command = cbor_bytes(&estimate.in);
			estimate.has_ttl = true; /* a due time, or the index of a done job */
			continue;
		}
		if (!is_wrapper(op)) {
			uint64_t growth = of_command(&estimate, op, command.size);

			return growth > 0 ? growth + records : 0;
		}
		estimate.has_ttl |= cbor_uint(&estimate.in) > 0 && op == HOLD_LIFETIME;
		command = cbor_bytes(&estimate.in);
	}
	return command.size;
}
