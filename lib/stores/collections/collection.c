/*
 * collection.c - the operations of a state, common to all kinds. The differences are in each kind's
 * tables of commands and queries.
 *
 * The content of every kind is one tree, so freezing takes a snapshot of the tree, and the hash is its digest. Commands
 * are foreign bytes: each is decoded and checked as a whole before anything is changed.
 */
#include "stores/collections/collection_internal.h"
#include "stores/values/document.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "stores/collections/export.h"
#include "stores/collections/sequence.h"
#include "core/wire/skill.h"
#include "consensus/state/settings_wire.h"

#include <stdio.h>

static const struct kind *const kinds[COLLECTION_KINDS] = {
	[COLLECTION_MAP] = &map_kind,
	[COLLECTION_VEC] = &vec_kind,
	[COLLECTION_SET] = &set_kind,
	[COLLECTION_CELL] = &cell_kind,
	[COLLECTION_ONCE] = &once_kind,
	[COLLECTION_PQUEUE] = &pqueue_kind,
};

/* --- shapes --- */

const char *collection_kind_name(enum collection_kind kind)
{
	ASSERT(kind < COLLECTION_KINDS);
	return kinds[kind]->name;
}

enum error collection_kind_from_name(struct bytes name, enum collection_kind *out)
{
	for (unsigned i = 0; i < COLLECTION_KINDS; i++) {
		if (bytes_equal(name, bytes_of_text(kinds[i]->name))) {
			*out = (enum collection_kind)i;
			return OK;
		}
	}
	return ERROR_BAD_TEXT;
}

bool collection_has(enum collection_kind kind, enum part part)
{
	ASSERT(kind < COLLECTION_KINDS && part < PARTS);
	return kinds[kind]->mask & PART_BIT(part);
}

/* Returns the text up to the next colon, and removes it and the colon from *rest. Sets *last if there is no colon. */
static struct bytes next_word(struct bytes *rest, bool *last)
{
	struct bytes word = *rest;

	for (size_t i = 0; i < rest->size; i++) {
		if (rest->data[i] != ':')
			continue;
		word.size = i;
		*rest = bytes_of(rest->data + i + 1, rest->size - i - 1);
		return word;
	}
	*last = true;
	return word;
}

enum error collection_types_from_text(struct bytes text, struct collection_shape *shape)
{
	struct collection_shape parsed = *shape;
	bool last = false;

	for (unsigned part = 0; part < PARTS; part++) {
		if (!collection_has(shape->kind, (enum part)part))
			continue;
		if (last || type_from_name(next_word(&text, &last), &parsed.type[part]) != OK)
			return ERROR_BAD_TEXT;
	}
	if (!last)
		return ERROR_BAD_TEXT;
	*shape = parsed;
	return OK;
}

static void print_types(const struct collection_shape *shape, char separator, struct buffer *out)
{
	bool first = true;

	for (unsigned part = 0; part < PARTS; part++) {
		if (!collection_has(shape->kind, (enum part)part))
			continue;
		if (!first)
			buffer_append(out, bytes_of(&separator, 1));
		buffer_append(out, bytes_of_text(type_name(shape->type[part])));
		first = false;
	}
}

void collection_types_print(const struct collection_shape *shape, struct buffer *out)
{
	print_types(shape, ':', out);
}

/* --- parts --- */

struct parts parts_of_key(struct bytes key)
{
	return (struct parts){.mask = WITH_KEY, .part = {[PART_KEY] = key}};
}

struct parts parts_of_value(struct bytes value)
{
	return (struct parts){.mask = WITH_VALUE, .part = {[PART_VALUE] = value}};
}

struct parts parts_of_pair(struct bytes key, struct bytes value)
{
	return (struct parts){.mask = WITH_KEY | WITH_VALUE, .part = {[PART_KEY] = key, [PART_VALUE] = value}};
}

bool collection_same_typed(enum type type, struct bytes a, struct bytes b)
{
	return type == TYPE_JSON ? document_same(a, b) : bytes_equal(a, b);
}

bool collection_same_value(const struct collection *self, struct bytes a, struct bytes b)
{
	return collection_same_typed(self->shape.type[PART_VALUE], a, b);
}

struct parts collection_parts(const struct collection *self, const struct tree_entry *entry)
{
	struct parts parts = parts_of_pair(tree_entry_key(entry), tree_entry_value(entry));

	if (self->kind->mask & WITH_PRIORITY)
		return pqueue_parts(entry);
	parts.mask = self->kind->mask;
	return parts;
}

static size_t parts_count(unsigned mask)
{
	size_t count = 0;

	for (unsigned part = 0; part < PARTS; part++)
		count += mask >> part & 1;
	return count;
}

static size_t parts_size(const struct parts *parts)
{
	size_t size = 0;

	for (unsigned part = 0; part < PARTS; part++) {
		if (parts->mask & PART_BIT(part))
			size += parts->part[part].size;
	}
	return size;
}

/* Returns OUTCOME_DONE if the parts are acceptable, else the reason why not. */
static enum outcome judge(const struct collection *self, const struct parts *parts)
{
	for (unsigned part = 0; part < PARTS; part++) {
		if ((parts->mask & PART_BIT(part)) && !type_holds(self->shape.type[part], parts->part[part]))
			return OUTCOME_TYPE;
	}
	return parts_size(parts) <= COLLECTION_ENTRY_MAX ? OUTCOME_DONE : OUTCOME_LARGE;
}

bool walk_next(struct walk *walk, struct parts *out)
{
	struct parts parts = {.mask = walk->mask};

	ASSERT(walk->mask != 0);
	if (walk->rest.size == 0 || walk->broken)
		return false;
	for (unsigned part = 0; part < PARTS && !walk->broken; part++) {
		if ((walk->mask & PART_BIT(part)) && !sequence_next(&walk->rest, &parts.part[part]))
			walk->broken = true;
	}
	if (!walk->broken)
		*out = parts;
	return !walk->broken;
}

/* --- commands --- */

void call_answer(struct call *call, const struct result *result)
{
	result_put(call->result, result, STATE_RESULT_MAX);
}

void call_outcome(struct call *call, enum outcome outcome, uint64_t count)
{
	call_answer(call, &(struct result){.outcome = outcome, .count = count});
}

void call_found(struct call *call, uint64_t count, struct bytes value)
{
	call_answer(call, &(struct result){.outcome = OUTCOME_DONE, .count = count, .value = {value}, .values = 1});
}

bool call_accepts(struct call *call, const struct parts *parts)
{
	enum outcome outcome = judge(call->self, parts);

	if (outcome != OUTCOME_DONE)
		call_outcome(call, outcome, 0);
	return outcome == OUTCOME_DONE;
}

void call_changed(struct call *call, enum change_op op, const struct parts *parts)
{
	struct change change = {
		.op = op,
		.has_priority = parts->mask & WITH_PRIORITY,
		.has_key = parts->mask & WITH_KEY,
		.has_value = parts->mask & WITH_VALUE,
		.priority = parts->part[PART_PRIORITY],
		.key = parts->part[PART_KEY],
		.value = parts->part[PART_VALUE],
		.revision = op == CHANGE_PUT && call->self->base_revision != 0 ? call->self->serial : 0,
	};

	if (call->changes != NULL)
		change_put(call->changes, &change);
}

static void expiry_clear(struct collection *self)
{
	tree_clear(&self->due);
	tree_clear(&self->by_due);
	self->age = 0;
}

void call_clear(struct call *call)
{
	uint64_t count = tree_count(&call->self->tree) + tree_count(&call->self->done.entries);

	if (cbor_end(&call->in) != OK)
		return;
	tree_clear(&call->self->tree);
	tree_clear(&call->self->order);
	tree_fini(&call->self->suspects);
	tree_clear(&call->self->errors);
	job_table_empty(&call->self->plans, tree_clear);
	job_table_empty(&call->self->done, tree_clear);
	queue_fini(&call->self->waits);
	hold_clear(call->self);
	expiry_clear(call->self);
	call_outcome(call, count > 0 ? OUTCOME_DONE : OUTCOME_NOTHING, count);
	if (count > 0)
		call_changed(call, CHANGE_CLEAR, &(struct parts){0});
}

bool call_reads_many(struct call *call, unsigned mask, struct walk *out)
{
	struct walk walk = {.rest = cbor_bytes(&call->in), .mask = mask};
	struct parts parts;

	if (cbor_end(&call->in) != OK)
		return false;
	*out = walk;
	while (walk_next(&walk, &parts)) {
		if (!call_accepts(call, &parts))
			return false;
	}
	if (walk.broken)
		cbor_fail(&call->in);
	return !walk.broken;
}

void call_remove_many(struct call *call, struct tree_entry *(*take)(struct call *call, struct bytes key))
{
	uint64_t removed = 0;
	struct tree_entry *old;
	struct parts parts;
	struct walk walk;

	if (!call_reads_many(call, WITH_KEY, &walk))
		return;
	while (walk_next(&walk, &parts)) {
		old = take(call, parts.part[PART_KEY]);
		removed += old != NULL;
		tree_entry_drop(old);
	}
	call_outcome(call, removed > 0 ? OUTCOME_DONE : OUTCOME_NOTHING, removed);
}

struct bytes call_optional(struct cbor *in, bool *present)
{
	*present = cbor_peek(in) != CBOR_NULL;
	if (*present)
		return cbor_bytes(in);
	cbor_null(in);
	return bytes_of(NULL, 0);
}

uint64_t command_open(struct cbor *in, struct bytes command)
{
	uint64_t op;

	cbor_init_list(in, command, SIZE_MAX);
	op = cbor_uint(in);
	return in->failed ? UINT64_MAX : op;
}

static uint64_t needs(const void *self, struct bytes command)
{
	uint64_t op = cbor_first_uint(command);

	(void)self;
	if (settings_is_edit(command)) {
		struct store_settings edit;

		return settings_edit_decode(command, &edit) == OK ? store_settings_needs(&edit) : 0;
	}
	if (op == UINT64_MAX || op < JOB_STAMP)
		return 0;
	if (revision_command(op) != NULL)
		return revision_command_needs(command);
	if ((op >= JOB_GOVERNED && op <= JOB_SETTLE) || op == JOB_EXCHANGE)
		return SKILL_V0_8;
	if (op > JOB_EXCHANGE)
		return SKILL_V0_9;
	return (op >= JOB_GATED && op <= JOB_RENEW_FOR ? SKILL_GATE : 0) | pqueue_conditions_need(command);
}

static bool acquires_lease(struct bytes command)
{
	uint64_t op = cbor_first_uint(command);

	return op == HOLD_PUT || op == HOLD_JOIN || op == HOLD_TAKE || op == HOLD_CLAIM || op == JOB_EXCHANGE;
}

command_function *command_of(const struct kind *kind, uint64_t op)
{
	if (op < kind->command_count)
		return kind->commands[op];
	if (op == STAGING_FILL)
		return staging_command(op);
	if (op >= REVISION_STAMP && op < JOB_EXCHANGE)
		return kind == &map_kind ? revision_command(op) : NULL;
	if (op >= JOB_STAMP)
		return kind == &pqueue_kind ? pqueue_job_command(op) : NULL;
	if (op >= STAGING_BEGIN)
		return staging_command(op);
	return kind->hold_commands != NULL && op >= HOLD_PUT && op < HOLD_OPS_END ? kind->hold_commands[op - HOLD_PUT] : NULL;
}

/* Checkpoints and status requests need collection_hash at once, so it must never have much left to do. */
static void keep_hash_up(struct collection *self)
{
	tree_digest_keep_up(&self->tree);
	tree_digest_keep_up(&self->holds);
	tree_digest_keep_up(&self->due);
	tree_digest_keep_up(&self->errors);
	tree_digest_keep_up(&self->plans.entries);
	tree_digest_keep_up(&self->done.entries);
}

static void apply(void *self, const struct state_moment *moment, struct bytes command, struct buffer *result,
	struct buffer *changes)
{
	struct collection *collection = self;
	struct call call = {.self = collection, .result = result, .changes = changes};
	size_t before = result->size;
	command_function *carry_out;
	uint64_t op;

	(void)moment;
	collection->next_revision = collection->serial + 1;
	cbor_init(&call.in, command);
	cbor_array(&call.in, SIZE_MAX);
	op = cbor_uint(&call.in);
	carry_out = call.in.failed ? NULL : command_of(collection->kind, op);
	if (carry_out != NULL)
		carry_out(&call);
	keep_hash_up(collection);
	ASSERT((result->size > before) == (carry_out != NULL && cbor_end(&call.in) == OK));
	if (result->size == before)
		call_outcome(&call, OUTCOME_MALFORMED, 0);
	else if (collection->kind == &pqueue_kind)
		collection->is_cleared = op == PQUEUE_CLEAR || (collection->is_cleared && tree_count(&collection->tree) == 0);
}

bool pqueue_is_cleared(const struct state *state)
{
	return ((const struct collection *)state->self)->is_cleared;
}

/* --- queries --- */

void answer_put(struct buffer *answer, const struct result *result)
{
	result_put(answer, result, COLLECTION_ANSWER_MAX);
}

void answer_outcome(struct buffer *answer, enum outcome outcome, uint64_t count)
{
	answer_put(answer, &(struct result){.outcome = outcome, .count = count});
}

static void limit_pages(void *self, size_t size)
{
	((struct collection *)self)->page_max = size < COLLECTION_ENTRY_MAX ? size : COLLECTION_ENTRY_MAX;
}

struct page page_new(const struct collection *self, uint64_t limit)
{
	return (struct page){.left = limit > 0 ? limit : UINT64_MAX,
		.size_max = self->page_max > 0 ? self->page_max : COLLECTION_ENTRY_MAX};
}

bool page_add(struct page *page, const struct parts *parts)
{
	size_t size = page->entries.size;

	for (unsigned part = 0; part < PARTS; part++) {
		if (parts->mask & PART_BIT(part))
			size += sequence_size(parts->part[part]);
	}
	if (page->left == 0 || (page->entries.size > 0 && size > page->size_max))
		return false;
	page->left--;
	for (unsigned part = 0; part < PARTS; part++) {
		if (parts->mask & PART_BIT(part))
			sequence_put(&page->entries, parts->part[part]);
	}
	return true;
}

void page_answer(struct page *page, bool more, struct buffer *answer)
{
	answer_put(answer, &(struct result){
		.outcome = OUTCOME_DONE,
		.count = more,
		.value = {buffer_bytes(&page->entries)},
		.values = 1,
	});
	buffer_fini(&page->entries);
}

query_function *query_of(const struct kind *kind, uint64_t op)
{
	if (op < kind->query_count)
		return kind->queries[op];
	return op == QUERY_LOOKUPS ? query_lookups : kind == &pqueue_kind ? outcome_query(op) : NULL;
}

static enum error query(const void *self, struct bytes encoded, struct buffer *answer)
{
	const struct collection *collection = self;
	size_t before = answer->size;
	struct cbor in;
	uint64_t op;

	cbor_init_list(&in, encoded, SIZE_MAX);
	op = cbor_uint(&in);
	query_function *answer_to = in.failed ? NULL : query_of(collection->kind, op);

	if (answer_to == NULL)
		return ERROR_MALFORMED;
	answer_to(collection, &in, answer);
	ASSERT((answer->size > before) == (cbor_end(&in) == OK));
	return cbor_end(&in);
}

/* --- content --- */

static void signature(const void *self, struct buffer *out)
{
	const struct collection *collection = self;
	char capacity[24];

	buffer_append(out, bytes_of_text(collection->kind->name));
	buffer_append(out, bytes_of_text(" "));
	print_types(&collection->shape, ' ', out);
	if (collection->shape.capacity == 0)
		return;
	snprintf(capacity, sizeof capacity, " %llu", (unsigned long long)collection->shape.capacity);
	buffer_append(out, bytes_of_text(capacity));
}

/* Frozen content is a collection whose `by_due` is empty. */
static void *freeze(const void *self)
{
	const struct collection *collection = self;
	struct collection *frozen = memory_new(sizeof *frozen);

	frozen->kind = collection->kind;
	frozen->shape = collection->shape;
	frozen->tree = tree_snapshot(&collection->tree);
	frozen->order = tree_snapshot(&collection->order);
	frozen->holds = tree_snapshot(&collection->holds);
	frozen->held = collection->held;
	frozen->due = tree_snapshot(&collection->due);
	frozen->page_max = collection->page_max;
	frozen->age = collection->age;
	frozen->serial = collection->serial;
	frozen->base_revision = collection->base_revision;
	frozen->suspects = tree_snapshot(&collection->suspects);
	frozen->evictions = collection->evictions;
	frozen->mode = collection->mode;
	frozen->finished = collection->finished;
	frozen->errors = tree_snapshot(&collection->errors);
	frozen->plans = job_table_snapshot(&collection->plans);
	frozen->done = job_table_snapshot(&collection->done);
	frozen->keep_done = collection->keep_done;
	frozen->staging = staging_freeze(collection->staging);
	return frozen;
}

static void put_item(const struct collection *self, enum item_form form, const struct tree_entry *entry, struct buffer *item)
{
	bool has_tag = form == ITEMS_OF_SNAPSHOT && entry->has_tag;
	struct parts parts = collection_parts(self, entry);

	buffer_clear(item);
	cbor_put_array(item, parts_count(parts.mask) + has_tag);
	for (unsigned part = 0; part < PARTS; part++) {
		if (parts.mask & PART_BIT(part))
			cbor_put_bytes(item, parts.part[part]);
	}
	if (has_tag)
		cbor_put_uint(item, tree_entry_tag(entry));
}

/* [null, key, what is known beside its value] */
static void put_beside(const struct tree_entry *entry, enum item_form form, struct buffer *item)
{
	struct bytes known = tree_entry_value(entry);
	struct buffer storage = {0};

	buffer_clear(item);
	cbor_put_array(item, 3);
	cbor_put_null(item);
	cbor_put_bytes(item, tree_entry_key(entry));
	cbor_put_bytes(item, form == ITEMS_OF_BACKUP ? hold_for_backup(known, &storage) : known);
	buffer_fini(&storage);
}

/* [null, null, age] */
static void put_age(const struct collection *self, struct buffer *item)
{
	uint8_t age[8];

	bytes_put_be64(age, self->age);
	buffer_clear(item);
	cbor_put_array(item, 3);
	cbor_put_null(item);
	cbor_put_null(item);
	cbor_put_bytes(item, bytes_of(age, sizeof age));
}

/* After the entries come job records, holds, TTLs and the age. A store without them has none of these items. */
bool collection_items(void *frozen, enum item_form form, uint64_t *cursor, size_t enough, struct buffer *out)
{
	const struct collection *self = frozen;
	const struct tree *part[] = {&self->tree, &self->plans.entries, &self->done.entries, &self->holds, &self->due};
	struct buffer item = {0};
	size_t before = out->size;
	uint64_t first = 0;

	for (size_t i = 0; i < sizeof part / sizeof part[0]; i++) {
		uint64_t count = tree_count(part[i]);
		struct tree_cursor walk;

		if (*cursor >= first + count) {
			first += count;
			continue;
		}
		for (walk = tree_seek(part[i], *cursor - first); *cursor < first + count && out->size - before < enough; ++*cursor) {
			if (i == 0)
				put_item(self, form, tree_next(&walk), &item);
			else
				put_beside(tree_next(&walk), form, &item);
			cbor_put_bytes(out, buffer_bytes(&item));
		}
		first += count;
		if (out->size - before >= enough)
			break;
	}
	if (out->size - before < enough && *cursor == first && self->due.root != NULL) {
		put_age(self, &item);
		cbor_put_bytes(out, buffer_bytes(&item));
		++*cursor;
	}
	buffer_fini(&item);
	return out->size > before;
}

static void forget(void *frozen, uint64_t cursor)
{
	struct collection *self = frozen;

	if (cursor < tree_count(&self->tree))
		tree_forget_before(&self->tree, cursor);
}

static void empty_with(struct collection *collection, void (*empty_tree)(struct tree *tree))
{
	empty_tree(&collection->tree);
	empty_tree(&collection->order);
	empty_tree(&collection->holds);
	empty_tree(&collection->due);
	empty_tree(&collection->by_due);
	empty_tree(&collection->errors);
	job_table_empty(&collection->plans, empty_tree);
	job_table_empty(&collection->done, empty_tree);
	collection->keep_done = 0;
	collection->is_keep_done_logged = false;
	collection->held = (struct hold_counts){0};
	collection->age = collection->finished = 0;
	collection->mode = QUEUE_UNGOVERNED;
	collection->policy = (struct retry_policy){0};
	staging_discard(collection);
	tree_fini(&collection->suspects);
	queue_fini(&collection->waits);
	collection->serial = collection->base_revision = collection->evictions = 0;
	collection->is_cleared = collection->is_capacity_edited = false;
	collection->capacity = collection->shape.capacity;
	hold_idle(collection);
}

static void clear(void *self)
{
	empty_with(self, tree_clear);
}

static void free_collection(void *self)
{
	if (self != NULL)
		empty_with(self, tree_fini);
	memory_free(self);
}

/* Returns whether an entry with these parts may be appended to the content. */
static bool may_follow(const struct collection *self, const struct parts *parts)
{
	uint64_t count = tree_count(&self->tree);

	if (self->holds.root != NULL || self->due.root != NULL || self->plans.entries.root != NULL ||
		self->done.entries.root != NULL)
		return false;
	if (judge(self, parts) != OUTCOME_DONE || (self->kind->single && count > 0))
		return false;
	return !(self->kind->mask & WITH_KEY) || count == 0 ||
		bytes_compare(tree_entry_key(tree_at(&self->tree, count - 1)), parts->part[PART_KEY]) < 0;
}

static enum error restore_age(struct collection *self, struct cbor *in)
{
	struct bytes age;

	cbor_null(in);
	age = cbor_bytes(in);
	if (cbor_end(in) != OK || age.size != 8 || self->due.root == NULL || self->age != 0)
		return ERROR_MALFORMED;
	self->age = bytes_get_be64(age.data);
	return OK;
}

static enum error restore_beside(struct collection *self, enum item_form form, struct cbor *in)
{
	struct bytes key, known;
	struct parts parts;

	cbor_null(in);
	if (cbor_peek(in) == CBOR_NULL)
		return restore_age(self, in);
	key = cbor_bytes(in);
	known = cbor_bytes(in);
	if (cbor_end(in) != OK)
		return ERROR_MALFORMED;
	if (known.size == 8)
		return expiry_restore(self, key, known);
	if (known.size > 0 && known.data[0] == JOB_TABLE_TAG)
		return outcome_restore(self, key, known);
	if (self->due.root != NULL || (form == ITEMS_OF_BACKUP && hold_has_shared_runs(known)) || hold_restore(self, key, known) != OK)
		return ERROR_MALFORMED;
	if (!(self->kind->mask & WITH_PRIORITY) || !hold_takes_out(self, key) || tree_get(&self->tree, key) == NULL)
		return OK;
	parts = pqueue_parts(tree_get(&self->tree, key));
	pqueue_leave(self, &parts);
	return OK;
}

enum error collection_add_item(void *self, enum item_form form, struct bytes item)
{
	struct collection *collection = self;
	struct parts parts = {.mask = collection->kind->mask};
	struct buffer packed = {0};
	struct bytes value;
	__attribute__((uninitialized)) struct cbor in;
	uint64_t tag = 0;
	size_t count;

	keep_hash_up(collection);
	count = cbor_init_list(&in, item, PARTS);
	if (count == PARTS && cbor_peek(&in) == CBOR_NULL)
		return restore_beside(collection, form, &in);
	for (unsigned part = 0; part < PARTS; part++) {
		if (parts.mask & PART_BIT(part))
			parts.part[part] = cbor_bytes(&in);
	}
	if (count == PARTS && form == ITEMS_OF_SNAPSHOT && collection->kind == &map_kind)
		tag = cbor_uint(&in);
	if (count != parts_count(parts.mask) + (tag != 0) || cbor_end(&in) != OK || !may_follow(collection, &parts))
		return ERROR_MALFORMED;
	value = parts.part[PART_VALUE];
	if (parts.mask & WITH_PRIORITY) {
		pqueue_pack(&parts, &packed);
		pqueue_enter(collection, &parts);
		value = buffer_bytes(&packed);
	}
	tree_append_tagged(&collection->tree, parts.part[PART_KEY], value, tag);
	buffer_fini(&packed);
	return OK;
}

struct id collection_hash(const void *self)
{
	const struct collection *collection = self;
	struct buffer all = {0};
	struct id digest = outcome_hash(collection, tree_digest(&collection->tree));

	if (collection->holds.root == NULL && collection->due.root == NULL)
		return digest;
	buffer_append(&all, bytes_of(digest.byte, ID_SIZE));
	digest = tree_digest(&collection->holds);
	buffer_append(&all, bytes_of(digest.byte, ID_SIZE));
	digest = tree_digest(&collection->due);
	buffer_append(&all, bytes_of(digest.byte, ID_SIZE));
	bytes_put_be64(buffer_extend(&all, 8), collection->age);
	digest = id_hash(buffer_bytes(&all));
	buffer_fini(&all);
	return digest;
}

static uint64_t count(const void *self)
{
	const struct collection *collection = self;

	return tree_count(&collection->tree) + tree_count(&collection->holds) + tree_count(&collection->due) +
		tree_count(&collection->plans.entries) + tree_count(&collection->done.entries) +
		staging_count(collection->staging);
}

#define COMMON_OPS \
	.signature = signature, .needs = needs, .due = staging_due, .due_at = staging_due_at, .set_time = expiry_set_time, \
	.idle = staging_idle, .apply = apply, .query = query, .read = export_read, .read_end = export_read_end, .freeze = freeze, \
	.forget = forget, .thaw = free_collection, .defragment = staging_defragment, .clear = clear, .count = count, \
	.size = collection_size, .growth = collection_growth, .overhead = collection_overhead, .limit_pages = limit_pages, \
	.figures = collection_figures, .acquires_lease = acquires_lease, .repack = staging_repack, \
	.configure = collection_configure, .describe = collection_describe, .free = free_collection

static const struct state_ops ops = {
	COMMON_OPS,
	.items = staging_items,
	.restore = staging_add_item,
	.hash = staging_hash,
};

static const struct state_ops queue_ops = {
	COMMON_OPS,
	.prepare = gated_prepare,
	.set_group = expiry_set_group,
	.take_token = pqueue_take_token,
	.items = gated_items,
	.restore = gated_add_item,
	.hash = gated_hash,
};

static const struct state_ops map_ops = {
	COMMON_OPS,
	.prepare = revision_prepare,
	.prerequisite = revision_prerequisite,
	.older_change = revision_strip_change,
	.items = serial_items,
	.restore = revision_add_item,
	.hash = serial_hash,
};

static const struct state_ops *ops_of(enum collection_kind kind)
{
	return kind == COLLECTION_PQUEUE ? &queue_ops : kind == COLLECTION_MAP ? &map_ops : &ops;
}

struct state collection_new(const struct collection_shape *shape)
{
	struct collection *self = memory_new(sizeof *self);

	ASSERT(shape->kind < COLLECTION_KINDS);
	ASSERT(shape->kind == COLLECTION_PQUEUE || shape->capacity == 0);
	self->kind = kinds[shape->kind];
	self->shape = *shape;
	self->capacity = shape->capacity;
	return (struct state){.ops = ops_of(shape->kind), .self = self};
}

void collection_check(const struct state *state)
{
	const struct collection *self = state->self;
	struct tree_cursor cursor = tree_seek(&self->tree, 0);
	const struct tree_entry *entry;

	ASSERT(state->ops == ops_of(self->shape.kind));
	tree_check(&self->tree);
	if (self->kind->mask & WITH_KEY)
		tree_check_order(&self->tree);
	ASSERT(!self->kind->single || tree_count(&self->tree) <= 1);
	while ((entry = tree_next(&cursor)) != NULL) {
		struct parts parts = collection_parts(self, entry);

		ASSERT(judge(self, &parts) == OUTCOME_DONE);
	}
	if (self->kind->mask & WITH_PRIORITY)
		pqueue_check(self);
	else
		ASSERT(self->order.root == NULL && hold_check(self) == tree_count(&self->holds));
	expiry_check(self);
	outcome_check(self);
}

/* ---- the encoding of commands and queries: [op, argument, ...] in deterministic CBOR ---- */

void command_head(struct buffer *out, unsigned op, size_t arguments)
{
	cbor_put_array(out, 1 + arguments);
	cbor_put_uint(out, op);
}

void command_with_bytes(struct buffer *out, unsigned op, struct bytes argument)
{
	command_head(out, op, 1);
	cbor_put_bytes(out, argument);
}

void command_optional(struct buffer *out, bool present, struct bytes value)
{
	if (present)
		cbor_put_bytes(out, value);
	else
		cbor_put_null(out);
}
