/*
 * export.c - see export.h.
 */
#include "stores/collections/export.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "stores/collections/collection_internal.h"
#include "stores/collections/lease.h"
#include "stores/collections/sequence.h"

enum export_query { EXPORT_STATES = 32, EXPORT_ITEMS };

#define STATE_SIZE 13    /* phase, attempts, left, and then any job record; a state of all zeros is empty instead */
#define HELD_EXTRAS 2    /* lease_list has a host and attempts after each job */
#define DELAYED_EXTRAS 5 /* likewise for pqueue_list_delayed */

struct view {
	const struct state_ops *ops;
	struct collection *frozen;

	/* The progress of EXPORT_ITEMS. */
	uint64_t cursor;
	uint64_t offset;
	struct buffer unsent;
};

/* ---- on the wire ---- */

void export_with_states(struct buffer *out, struct bytes list)
{
	command_with_bytes(out, EXPORT_STATES, list);
}

void export_lookups(struct buffer *out, struct bytes lookups)
{
	command_with_bytes(out, QUERY_LOOKUPS, lookups);
}

void export_items(struct buffer *out, uint64_t offset)
{
	command_head(out, EXPORT_ITEMS, 1);
	cbor_put_uint(out, offset);
}

static void put_state(struct buffer *states, struct entry_state state)
{
	struct buffer packed = {0};

	if (state.phase != ENTRY_PLAIN || state.attempts > 0 || state.left > 0 || job_record_is_set(&state.record)) {
		*buffer_extend(&packed, 1) = (uint8_t)state.phase;
		bytes_put_be32(buffer_extend(&packed, 4), state.attempts);
		bytes_put_be64(buffer_extend(&packed, 8), state.left);
		job_record_put(&packed, &state.record);
	}
	cbor_put_buffer(states, &packed);
}

bool export_next_state(struct bytes *rest, struct entry_state *out)
{
	struct bytes packed = {0};

	if (rest->size > 0 && !sequence_next(rest, &packed))
		return false;
	if (packed.size == 0) {
		*out = (struct entry_state){.phase = ENTRY_PLAIN};
		return true;
	}
	if (packed.size < STATE_SIZE || packed.data[0] > ENTRY_DONE)
		return false;
	*out = (struct entry_state){.phase = (enum entry_phase)packed.data[0],
		.attempts = bytes_get_be32(packed.data + 1),
		.left = bytes_get_be64(packed.data + 5)};
	return job_record_read(bytes_of(packed.data + STATE_SIZE, packed.size - STATE_SIZE), &out->record);
}

/* ---- entries with their states ---- */

static struct entry_state state_of(const struct collection *self, struct bytes key)
{
	struct entry_state state = {.left = expiry_remaining(self, key)};
	struct lease lease;

	if (self->shape.kind != COLLECTION_PQUEUE) {
		state.phase = tree_get(&self->holds, key) != NULL ? ENTRY_LEASED : ENTRY_PLAIN;
		return state;
	}
	state.record = outcome_stored_record(self, key);
	if (job_record_is_set(&state.record) && !job_record_is_plan(&state.record))
		return (struct entry_state){ENTRY_DONE, state.record.attempts, 0, state.record};
	state.phase = state.left > 0 ? ENTRY_DELAYED : ENTRY_PLAIN;
	if (!hold_find(self, key, &lease) || lease.form == LEASE_REVOKED)
		return state;   /* a revoked claim belongs to the job that this one replaced */
	state.attempts = lease.tries - lease.shared;
	if (lease.state == LEASE_BACKOFF)
		return (struct entry_state){ENTRY_DELAYED, lease.tries, lease.span, state.record};
	if (lease.state != LEASE_QUEUED)
		state.phase = lease.state == LEASE_FAILED ? ENTRY_FAILED : ENTRY_LEASED;
	return state;
}

/* Returns whether the query lists whole entries. *extras: the items after each entry. */
static bool is_list(const struct collection *self, struct bytes query, size_t *extras)
{
	struct cbor in;
	uint64_t op;

	cbor_init_list(&in, query, SIZE_MAX);
	op = cbor_uint(&in);
	if (self->shape.kind == COLLECTION_PQUEUE) {
		*extras = op == PQUEUE_DELAYED ? DELAYED_EXTRAS : op == PQUEUE_LIST ? 0 : HELD_EXTRAS;
		return op == PQUEUE_LIST || op == PQUEUE_HELD || op == PQUEUE_DELAYED || op == OUTCOME_QUERY_DONE;
	}
	for (int i = 0; i < 3; i++)
		cbor_skip(&in);   /* prefix, last key and limit */
	return (self->kind->mask & WITH_KEY) && op == KEYED_LIST && cbor_uint(&in) == self->kind->mask;
}

/* Adds the states to a page, and shortens it if they do not fit. Its first entry always stays. */
static void add_states(const struct collection *self, size_t extras, struct result *page, struct buffer *states)
{
	struct walk walk = {.rest = page->value[0], .mask = self->kind->mask};
	struct parts parts;
	struct bytes extra;
	size_t size = 0;

	while (walk_next(&walk, &parts)) {
		for (size_t i = 0; i < extras; i++)
			(void)sequence_next(&walk.rest, &extra);
		size_t before = states->size;

		put_state(states, state_of(self, parts.part[PART_KEY]));
		if (size > 0 && page->value[0].size - walk.rest.size + states->size > COLLECTION_ENTRY_MAX) {
			states->size = before;
			break;
		}
		size = page->value[0].size - walk.rest.size;
	}
	page->count |= size < page->value[0].size;
	page->value[0].size = size;
}

static enum error read_states(struct view *view, struct cbor *in, struct buffer *answer)
{
	struct buffer listed = {0}, states = {0};
	struct bytes list = cbor_bytes(in);
	struct result page;
	size_t extras = 0;
	enum error error;

	if (cbor_end(in) != OK || !is_list(view->frozen, list, &extras))
		return ERROR_MALFORMED;
	error = view->ops->query(view->frozen, list, &listed);
	if (error == OK)
		error = result_decode(buffer_bytes(&listed), &page);
	if (error == OK) {
		ASSERT(page.values == 1);
		if (view->frozen->holds.root != NULL || view->frozen->due.root != NULL ||
			view->frozen->plans.entries.root != NULL || view->frozen->done.entries.root != NULL)
			add_states(view->frozen, extras, &page, &states);
		page.value[page.values++] = buffer_bytes(&states);
		/* The largest entry leaves no room for its state in COLLECTION_ANSWER_MAX. */
		result_put(answer, &page, SIZE_MAX);
	}
	buffer_fini(&listed);
	buffer_fini(&states);
	return error;
}

/* ---- lookups ---- */

static bool is_lookup(const struct collection *self, uint64_t op)
{
	static_assert(KEYED_GET == (int)VEC_GET && KEYED_GET == (int)PQUEUE_GET, "all kinds number their get alike");
	return (op == KEYED_GET && !self->kind->single) || (op == KEYED_REVISION && self->kind == &map_kind) ||
		((op == PQUEUE_STATUS || op == OUTCOME_QUERY_JOB) && self->kind == &pqueue_kind);
}

static bool look_up(const struct collection *self, struct bytes query, struct buffer *result)
{
	struct cbor in;
	uint64_t op = command_open(&in, query);

	if (!is_lookup(self, op))
		return false;
	buffer_clear(result);
	query_of(self->kind, op)(self, &in, result);
	return cbor_end(&in) == OK;
}

void query_lookups(const struct collection *self, struct cbor *in, struct buffer *answer)
{
	struct bytes rest = cbor_bytes(in), query;
	struct page page = page_new(self, EXPORT_LOOKUPS_MAX);
	struct buffer result = {0};
	bool is_full = false;

	while (!is_full && cbor_end(in) == OK && (rest.size > 0 || page.entries.size == 0)) {
		if (sequence_next(&rest, &query) && look_up(self, query, &result)) {
			struct parts parts = parts_of_value(buffer_bytes(&result));

			is_full = !page_add(&page, &parts);
		} else {
			cbor_fail(in);
		}
	}
	struct result all = {.outcome = OUTCOME_DONE, .count = is_full, .value = {buffer_bytes(&page.entries)}, .values = 1};

	if (cbor_end(in) == OK)
		result_put(answer, &all, SIZE_MAX); /* one result can fill COLLECTION_ANSWER_MAX */
	buffer_fini(&page.entries);
	buffer_fini(&result);
}

/* ---- items ---- */

/* A part is a range of bytes, because one item can exceed an answer. */
static enum error read_items(struct view *view, struct cbor *in, struct buffer *answer)
{
	uint64_t offset = cbor_uint(in);
	struct buffer *unsent = &view->unsent;
	size_t size;

	if (cbor_end(in) != OK)
		return ERROR_MALFORMED;
	if (offset != view->offset) {
		answer_outcome(answer, OUTCOME_NOTHING, 0);
		return OK;
	}
	if (unsent->size <= EXPORT_PART_MAX)
		(void)collection_items(view->frozen, ITEMS_OF_BACKUP, &view->cursor, EXPORT_PART_MAX + 1 - unsent->size,
			unsent);
	size = unsent->size < EXPORT_PART_MAX ? unsent->size : EXPORT_PART_MAX;
	answer_put(answer,
		&(struct result){.outcome = OUTCOME_DONE,
			.count = size < unsent->size,
			.value = {bytes_of(unsent->data, size)},
			.values = 1});
	buffer_drop_front(unsent, size);
	view->offset += size;
	return OK;
}

/* ---- the snapshot ---- */

static bool has_next_page(const struct collection *self, uint64_t op, struct bytes answer)
{
	struct result result;

	if (is_lookup(self, op) || op == QUERY_LOOKUPS)
		return true; /* the client may read further entries of this version */
	if (op == EXPORT_STATES && self->shape.kind == COLLECTION_PQUEUE)
		return true;
	return (op == EXPORT_ITEMS || !self->kind->single) && result_decode(answer, &result) == OK && result.count > 0;
}

enum error export_read(const struct state *state, void **view, struct bytes query, struct buffer *answer)
{
	struct view *self = *view;
	struct cbor in;
	enum error error;
	uint64_t op;

	ASSERT(answer->size == 0);
	if (self == NULL) {
		self = memory_new(sizeof *self);
		*self = (struct view){.ops = state->ops, .frozen = state->ops->freeze(state->self)};
	}
	cbor_init_list(&in, query, SIZE_MAX);
	op = cbor_uint(&in);
	if (op == EXPORT_STATES)
		error = read_states(self, &in, answer);
	else if (op == EXPORT_ITEMS)
		error = read_items(self, &in, answer);
	else
		error = self->ops->query(self->frozen, query, answer);
	*view = error == OK && has_next_page(self->frozen, op, buffer_bytes(answer)) ? self : NULL;
	if (*view == NULL)
		export_read_end(self);
	return error;
}

void export_read_end(void *view)
{
	struct view *self = view;

	self->ops->thaw(self->frozen);
	buffer_fini(&self->unsent);
	memory_free(self);
}
