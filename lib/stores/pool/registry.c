/* registry.c - see registry.h. */
#include "stores/pool/registry.h"

#include "core/base/memory.h"
#include "core/base/near.h"
#include "core/wire/cbor.h"
#include "core/wire/skill.h"
#include "stores/pool/pool_request.h"

#define KEY_SIZE 8
#define RECORD_SIZE_MAX 4096 /* bytes */

enum registry_command_kind { COMMAND_OF_CHANGES, COMMAND_WITH_FIELDS };
enum item_kind { ITEM_CREATIONS, ITEM_RECORD, ITEM_TOMBSTONE };

static struct bytes key_of(uint64_t generation, uint8_t out[KEY_SIZE])
{
	bytes_put_be64(out, generation);
	return bytes_of(out, KEY_SIZE);
}

static const struct tree_entry *entry_of(const struct registry *registry, uint64_t generation)
{
	uint8_t key[KEY_SIZE];

	return tree_get(&registry->records, key_of(generation, key));
}

/* 0: there is no record. */
static uint64_t digest_of(const struct registry *registry, uint64_t generation)
{
	const struct tree_entry *entry = entry_of(registry, generation);

	if (!entry)
		return 0;
	struct id hash = id_hash(tree_entry_value(entry));

	return bytes_get_be64(hash.byte) | 1;
}

/* ---- reading ---- */

static bool decode_entry(const struct tree_entry *entry, struct pool_record *out)
{
	uint64_t generation = bytes_get_be64(tree_entry_key(entry).data);
	bool is_valid = pool_record_decode(tree_entry_value(entry), out) == OK && out->generation == generation;

	out->generation = generation;
	return is_valid;
}

size_t registry_count(const struct registry *registry)
{
	return tree_count(&registry->records);
}

size_t registry_rank(const struct registry *registry, uint64_t generation)
{
	uint8_t key[KEY_SIZE];

	return tree_rank(&registry->records, key_of(generation, key));
}

bool registry_at(const struct registry *registry, size_t n, struct pool_record *out)
{
	return decode_entry(tree_at(&registry->records, n), out);
}

bool registry_get(const struct registry *registry, uint64_t generation, struct pool_record *out)
{
	const struct tree_entry *entry = entry_of(registry, generation);

	return entry && decode_entry(entry, out);
}

bool registry_has(const struct registry *registry, uint64_t generation)
{
	return entry_of(registry, generation) != NULL;
}

/* ---- commands ---- */

void registry_put(struct registry_changes *changes, const struct registry *seen, const struct pool_record *record,
	enum registry_condition condition)
{
	struct buffer encoded = {0};

	if (changes->count == REGISTRY_CHANGES_MAX)
		return;
	changes->count++;
	changes->needs |= pool_record_has_fields(record) ? SKILL_V0_8 : 0;
	pool_record_encode(record, &encoded);
	cbor_put_array(&changes->encoded, 4);
	cbor_put_uint(&changes->encoded, record->generation);
	cbor_put_uint(&changes->encoded, digest_of(seen, record->generation));
	cbor_put_uint(&changes->encoded, condition == IF_NONE_ADDED ? seen->creations : REGISTRY_ANY);
	cbor_put_buffer(&changes->encoded, &encoded);
}

void registry_bury(struct registry_changes *changes, struct tombstone tombstone)
{
	if (changes->count == REGISTRY_CHANGES_MAX)
		return;
	changes->count++;
	cbor_put_array(&changes->encoded, 2U + tombstone_has_fields(tombstone));
	cbor_put_uint(&changes->encoded, tombstone.generation);
	cbor_put_uint(&changes->encoded, (uint64_t)tombstone.time);
	if (!tombstone_has_fields(tombstone))
		return;
	struct buffer encoded = {0};

	tombstone_encode(tombstone, &encoded);
	cbor_put_buffer(&changes->encoded, &encoded);
	changes->needs |= SKILL_V0_8;
}

void registry_command(struct registry_changes *changes, struct buffer *out)
{
	cbor_put_array(out, 2);
	cbor_put_uint(out, changes->needs != 0 ? COMMAND_WITH_FIELDS : COMMAND_OF_CHANGES);
	cbor_put_array(out, changes->count);
	buffer_append(out, buffer_bytes(&changes->encoded));
	buffer_fini(&changes->encoded);
	*changes = (struct registry_changes){0};
}

uint64_t registry_applied(struct bytes result)
{
	struct cbor in;

	cbor_init(&in, result);
	uint64_t count = cbor_uint(&in);

	return cbor_end(&in) == OK ? count : 0;
}

struct registry_change {
	uint64_t generation, digest, creations;
	struct bytes record; /* empty: a tombstone */
	struct tombstone tombstone;
};

static struct registry_change get_change(struct cbor *in)
{
	size_t fields = cbor_array(in, 4);
	struct registry_change change = {.generation = cbor_uint(in)};

	if (fields == 2 || fields == 3) {
		change.tombstone = (struct tombstone){.generation = change.generation,
			.time = (msec)cbor_uint_up_to(in, INT64_MAX / 2)};
		if (fields == 3 &&
			(!tombstone_decode(cbor_bytes(in), &change.tombstone) ||
				change.tombstone.generation != change.generation))
			cbor_fail(in);
		return change;
	}
	change.digest = cbor_uint(in);
	change.creations = cbor_uint(in);
	change.record = cbor_bytes(in);
	if (fields != 4 || change.record.size == 0 || change.record.size > RECORD_SIZE_MAX)
		cbor_fail(in);
	return change;
}

static bool apply_change(struct registry *registry, const struct registry_change *change)
{
	uint8_t room[KEY_SIZE];
	struct bytes key = key_of(change->generation, room);

	if (change->record.size == 0) {
		tree_entry_drop(tree_remove(&registry->records, key));
		(void)tombstones_add(&registry->tombstones, change->tombstone);
		return true;
	}
	if (tombstones_have(&registry->tombstones, change->generation) ||
		change->digest != digest_of(registry, change->generation) ||
		(change->creations != REGISTRY_ANY && change->creations != registry->creations))
		return false;
	registry->creations += change->digest == 0;
	tree_entry_drop(tree_put(&registry->records, key, change->record));
	return true;
}

static void apply(void *self, const struct state_moment *moment, struct bytes command, struct buffer *result,
	struct buffer *changes)
{
	struct registry_change change[REGISTRY_CHANGES_MAX];
	uint64_t applied = 0;
	struct cbor in;

	(void)moment;
	(void)changes;
	cbor_init_array(&in, command, 2);
	(void)cbor_uint_up_to(&in, COMMAND_WITH_FIELDS);
	size_t count = cbor_array(&in, REGISTRY_CHANGES_MAX);

	for (size_t i = 0; i < count; i++)
		change[i] = get_change(&in);
	for (size_t i = 0; i < count && cbor_end(&in) == OK; i++)
		applied += apply_change(self, &change[i]);
	cbor_put_uint(result, applied);
}

static uint64_t needs(const void *self, struct bytes command)
{
	struct cbor in;

	(void)self;
	cbor_init_array(&in, command, 2);
	return cbor_uint(&in) == COMMAND_WITH_FIELDS ? SKILL_V0_8 : 0;
}

uint64_t registry_spec_needs(const struct pool_spec *spec)
{
	bool is_stream = strcmp(spec->kind, "stream") == 0;

	if ((is_stream && spec->quota > 0) || spec->keep_done > 0 || spec->dedup > 0)
		return SKILL_V0_9;
	return near_is_long_hex(spec->tag) || (is_stream && near_is_long_hex(spec->name)) ? SKILL_V0_9 : 0;
}

static bool awaits_upgrade(const struct registry *registry, const struct pool_request *request)
{
	return (registry_spec_needs(&request->spec) & ~registry->capabilities) != 0;
}

/* A request that needs no change stays out of the log, so that a registry remains empty until its first store. */
static enum error prepare(const void *self, const struct state_proposer *proposer, struct bytes command, struct buffer *out)
{
	const struct registry *registry = self;
	struct registry_changes changes = {0};
	struct pool_request request;
	struct pool_answer answer;

	(void)proposer;
	if (pool_request_decode(command, &request) != OK)
		return OK;
	if (awaits_upgrade(registry, &request))
		return ERROR_OLDER_MEMBER;
	if (registry->planner)
		pool_request_decide(registry, &request, &answer, &changes);
	if (changes.count == 0)
		return ERROR_BUSY;
	registry_command(&changes, out);
	return OK;
}

static enum error query(const void *self, struct bytes encoded, struct buffer *out)
{
	const struct registry *registry = self;
	struct registry_changes changes = {0};
	struct pool_request request;
	struct pool_answer answer;

	if (pool_request_decode(encoded, &request) != OK)
		return ERROR_MALFORMED;
	if (!registry->planner)
		return ERROR_BUSY;
	if (awaits_upgrade(registry, &request))
		return ERROR_OLDER_MEMBER;
	pool_request_decide(registry, &request, &answer, &changes);
	buffer_fini(&changes.encoded);
	pool_answer_encode(&answer, out);
	return OK;
}

/* ---- content ---- */

static void signature(const void *self, struct buffer *out)
{
	(void)self;
	buffer_append(out, bytes_of_text("registry"));
}

static void *freeze(const void *self)
{
	const struct registry *registry = self;
	struct registry *frozen = memory_new(sizeof *frozen);

	frozen->records = tree_snapshot(&registry->records);
	frozen->tombstones.by_time = tree_snapshot(&registry->tombstones.by_time);
	frozen->creations = registry->creations;
	return frozen;
}

static uint64_t count(const void *self)
{
	const struct registry *registry = self;

	return registry_count(registry) + tombstones_count(&registry->tombstones);
}

static void put_item(const struct registry *registry, uint64_t number, struct buffer *item)
{
	size_t records = registry_count(registry);

	if (number == 0) {
		cbor_put_array(item, 2);
		cbor_put_uint(item, ITEM_CREATIONS);
		cbor_put_uint(item, registry->creations);
	} else if (number <= records) {
		const struct tree_entry *entry = tree_at(&registry->records, number - 1);

		cbor_put_array(item, 3);
		cbor_put_uint(item, ITEM_RECORD);
		cbor_put_uint(item, bytes_get_be64(tree_entry_key(entry).data));
		cbor_put_bytes(item, tree_entry_value(entry));
	} else {
		struct buffer encoded = {0};

		tombstone_encode(tombstones_at(&registry->tombstones, number - 1 - records), &encoded);
		cbor_put_array(item, 2);
		cbor_put_uint(item, ITEM_TOMBSTONE);
		cbor_put_buffer(item, &encoded);
	}
}

static bool items(void *frozen, uint64_t *cursor, size_t enough, struct buffer *out)
{
	size_t before = out->size;

	while (*cursor <= count(frozen) && out->size - before < enough) {
		struct buffer item = {0};

		put_item(frozen, (*cursor)++, &item);
		cbor_put_buffer(out, &item);
	}
	return out->size > before;
}

static enum error restore(void *self, struct bytes item)
{
	struct registry *registry = self;
	struct tombstone tombstone;
	uint8_t key[KEY_SIZE];
	struct cbor in;

	(void)cbor_init_list(&in, item, 3);
	uint64_t kind = cbor_uint_up_to(&in, ITEM_TOMBSTONE);
	uint64_t number = kind != ITEM_TOMBSTONE ? cbor_uint(&in) : 0;
	struct bytes content = kind != ITEM_CREATIONS ? cbor_bytes(&in) : (struct bytes){0};

	if (cbor_end(&in) != OK || content.size > RECORD_SIZE_MAX)
		return ERROR_MALFORMED;
	if (kind == ITEM_CREATIONS)
		registry->creations = number;
	else if (kind == ITEM_RECORD)
		tree_entry_drop(tree_put(&registry->records, key_of(number, key), content));
	else if (!tombstone_decode(content, &tombstone) || !tombstones_add(&registry->tombstones, tombstone))
		return ERROR_MALFORMED;
	return OK;
}

static struct id hash(const void *self)
{
	const struct registry *registry = self;
	struct id records = tree_digest(&registry->records), tombstones = tree_digest(&registry->tombstones.by_time);
	struct id both = id_derive(&records, bytes_of(tombstones.byte, ID_SIZE));
	uint8_t creations[KEY_SIZE];

	return id_derive(&both, key_of(registry->creations, creations));
}

static void clear(void *self)
{
	struct registry *registry = self;

	tree_fini(&registry->records);
	tombstones_fini(&registry->tombstones);
	registry->creations = 0;
}

static void free_registry(void *self)
{
	if (self)
		clear(self);
	memory_free(self);
}

static bool defragment(void *self)
{
	struct registry *registry = self;

	return tree_defragment(&registry->records) || tree_defragment(&registry->tombstones.by_time) ||
		tree_defragment(&registry->tombstones.by_generation);
}

/* It counts against no budget, so that a store can be destroyed when memory is short. */
static uint64_t overhead(const void *self)
{
	const struct registry *registry = self;

	return registry->records.weight + registry->tombstones.by_time.weight + registry->tombstones.by_generation.weight;
}

static void figures(const void *self, struct state_figures *out)
{
	out->entries = registry_count(self);
}

static const struct state_ops ops = {.signature = signature,
	.needs = needs,
	.prepare = prepare,
	.apply = apply,
	.query = query,
	.freeze = freeze,
	.items = items,
	.thaw = free_registry,
	.defragment = defragment,
	.clear = clear,
	.restore = restore,
	.hash = hash,
	.count = count,
	.overhead = overhead,
	.figures = figures,
	.free = free_registry};

struct state registry_new(void)
{
	return (struct state){&ops, memory_new(sizeof(struct registry))};
}

const struct registry *registry_of(const struct state *state)
{
	ASSERT(state->ops == &ops);
	return state->self;
}

void registry_set_planner(const struct state *state, const struct pool_planner *planner)
{
	ASSERT(state->ops == &ops);
	((struct registry *)state->self)->planner = planner;
}

void registry_set_capabilities(const struct state *state, uint64_t capabilities)
{
	ASSERT(state->ops == &ops);
	((struct registry *)state->self)->capabilities = capabilities;
}
