/*
 * staging.c - see staging.h.
 *
 * In a snapshot, the staging area follows the items of the visible content:
 *
 *      [id, parts, digest, is_committed, carry]        then the items of the hidden collection
 *
 * The head is the only item with five elements. A state without a staging area has the items and the hash that it has in
 * versions without this file.
 */
#include "stores/collections/staging.h"

#include "core/base/blob.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "stores/collections/collection_internal.h"
#include "stores/collections/lease.h"

#define HEAD_ELEMENTS 5
#define HEAD_CURSOR (UINT64_C(1) << 62)       /* the cursor of the head; those of the hidden items follow it */
#define ITEM_MAX (2u * COLLECTION_ANSWER_MAX) /* bytes; the longest item is a key with all its shared leases */
#define END_RETRY 5000   /* msec until the leader proposes END again */

struct staging {
	struct staging_upload received;
	bool is_committed;
	struct blob *carry;  /* the start of an item that continues in the next part */
	struct state hidden; /* a collection without a staging area */
	msec expires_at;     /* leader only, not replicated; 0: the timeout has not started */
};

/* ---- the client's side ---- */

static void advance(struct staging_upload *upload, struct bytes part)
{
	struct hash hash;

	hash_init(&hash);
	hash_update(&hash, bytes_of(upload->digest.byte, ID_SIZE));
	hash_update(&hash, part);
	upload->digest = hash_final(&hash);
	upload->parts++;
}

void staging_begin(struct buffer *out, const struct staging_upload *upload)
{
	command_with_bytes(out, upload->has_records ? (unsigned)OUTCOME_OP_BEGIN_RESTORE : STAGING_BEGIN,
		bytes_of(upload->id.byte, ID_SIZE));
}

void staging_part(struct buffer *out, struct staging_upload *upload, struct bytes part)
{
	ASSERT(part.size <= STAGING_PART_MAX);
	command_head(out, STAGING_PART, 3);
	cbor_put_id(out, &upload->id);
	cbor_put_uint(out, upload->parts);
	cbor_put_bytes(out, part);
	advance(upload, part);
}

void staging_commit(struct buffer *out, const struct staging_upload *upload)
{
	command_head(out, upload->only_fills ? STAGING_FILL : STAGING_COMMIT, 2);
	cbor_put_id(out, &upload->id);
	cbor_put_id(out, &upload->digest);
}

void staging_end(struct buffer *out, const struct staging_upload *upload)
{
	command_with_bytes(out, STAGING_END, bytes_of(upload->id.byte, ID_SIZE));
}

enum staging_verdict staging_judge(enum collection_kind kind, const struct result *result, bool is_repeated_commit)
{
	if (result->outcome == OUTCOME_DONE)
		return STAGING_ACCEPTED;
	if (result->outcome == OUTCOME_NOTHING)
		return is_repeated_commit ? STAGING_UNKNOWN : STAGING_DISCARDED;
	if (result->outcome == OUTCOME_RANGE && result->count > 0)
		return STAGING_NOT_EMPTY;
	if (result->outcome == OUTCOME_TYPE && result->count > 0)
		return STAGING_KEEPS_NO_DONE;
	if (result->outcome == OUTCOME_MISMATCH)
		return kind == COLLECTION_ONCE ? STAGING_ONCE_SET : STAGING_JOBS_RUNNING;
	return result->outcome == OUTCOME_FULL ? STAGING_OVER_CAPACITY : STAGING_INVALID;
}

/* ---- the staging area ---- */

static struct staging *staging_new(const struct collection *self, const struct id *id, struct bytes carry)
{
	struct staging *staging = memory_new(sizeof *staging);

	staging->received.id = *id;
	staging->carry = blob_copy(carry);
	staging->hidden = collection_new(&self->shape);
	return staging;
}

struct staging *staging_freeze(const struct staging *staging)
{
	struct staging *frozen;

	if (staging == NULL)
		return NULL;
	frozen = memory_copy(staging, sizeof *staging);
	frozen->carry = blob_keep(staging->carry);
	frozen->hidden.self = staging->hidden.ops->freeze(staging->hidden.self);
	return frozen;
}

void staging_discard(struct collection *self)
{
	if (self->staging == NULL)
		return;
	self->staging->hidden.ops->free(self->staging->hidden.self);
	blob_drop(self->staging->carry);
	memory_free(self->staging);
	self->staging = NULL;
}

/* Freeing a large content at once would block the replica, so the visible tree frees it in steps. */
static void empty_hidden(struct collection *self)
{
	struct collection *hidden = self->staging->hidden.self;

	tree_discard(&hidden->tree, &self->tree);
	tree_discard(&hidden->order, &self->tree);
	tree_discard(&hidden->holds, &self->tree);
	tree_discard(&hidden->due, &self->tree);
	tree_discard(&hidden->by_due, &self->tree);
	tree_discard(&hidden->errors, &self->tree);
	job_table_discard(&hidden->plans, &self->tree);
	job_table_discard(&hidden->done, &self->tree);
	self->staging->hidden.ops->clear(hidden);
}

static void close_staging(struct collection *self)
{
	if (self->staging != NULL)
		empty_hidden(self);
	staging_discard(self);
}

/* Returns the staging area if it belongs to this restore, and otherwise NULL. */
static struct staging *staging_of(const struct collection *self, const struct id *id)
{
	return self->staging != NULL && id_equal(&self->staging->received.id, id) ? self->staging : NULL;
}

/* Adds the complete items at the start of *rest to the hidden collection, and removes them from *rest. */
static enum error add_items(struct staging *staging, struct bytes *rest)
{
	while (rest->size > 0) {
		size_t length, head = cbor_bytes_head_read(*rest, &length);

		if (head == 0)
			return rest->size < CBOR_HEAD_MAX ? OK : ERROR_MALFORMED;
		if (length > ITEM_MAX)
			return ERROR_MALFORMED;
		if (length > rest->size - head)
			return OK;
		if (collection_add_item(staging->hidden.self, ITEMS_OF_BACKUP, bytes_of(rest->data + head, length)) != OK)
			return ERROR_MALFORMED;
		*rest = bytes_of(rest->data + head + length, rest->size - head - length);
	}
	return OK;
}

static enum outcome add_part(const struct collection *self, struct bytes part)
{
	struct staging *staging = self->staging;
	const struct collection *hidden = staging->hidden.self;
	struct buffer joined = {0};
	struct bytes rest;
	enum error error;

	buffer_append(&joined, blob_bytes(staging->carry));
	buffer_append(&joined, part);
	rest = buffer_bytes(&joined);
	error = add_items(staging, &rest);
	blob_drop(staging->carry);
	staging->carry = blob_copy(rest);
	buffer_fini(&joined);
	advance(&staging->received, part);
	staging->expires_at = 0;
	if (error != OK)
		return OUTCOME_TYPE;
	return self->capacity > 0 && tree_count(&hidden->tree) > self->capacity ? OUTCOME_FULL : OUTCOME_DONE;
}

/* ---- replacing the content ---- */

static bool changes_once(const struct collection *self, const struct collection *hidden)
{
	if (self->shape.kind != COLLECTION_ONCE || tree_count(&self->tree) == 0)
		return false;
	return tree_count(&hidden->tree) == 0 ||
		!bytes_equal(tree_entry_value(tree_at(&self->tree, 0)), tree_entry_value(tree_at(&hidden->tree, 0)));
}

/* A running job keeps its attempts. A job that was changed while it ran is a new job, as in pqueue_lease.c. */
static void queue_if_running(struct collection *self, struct bytes key)
{
	const struct tree_entry *entry = tree_get(&self->tree, key);
	struct lease lease;
	struct parts parts;

	if (!hold_find(self, key, &lease) || lease.state != LEASE_ACTIVE)
		return;
	if (lease.form == LEASE_REVOKED) {
		hold_remove(self, key);
	} else {
		lease.state = LEASE_QUEUED;
		lease.form = LEASE_SINGLE;
		hold_set(self, key, &lease);
	}
	if (entry == NULL || hold_takes_out(self, key))
		return;
	parts = pqueue_parts(entry);
	pqueue_enter(self, &parts);
}

/* The holders of the saved leases are not clients of this store, or have long lost them. */
static void end_leases(struct collection *self)
{
	struct tree saved = tree_snapshot(&self->holds);
	struct tree_cursor cursor = tree_seek(&saved, 0);
	const struct tree_entry *entry;

	while ((entry = tree_next(&cursor)) != NULL) {
		if (self->shape.kind == COLLECTION_PQUEUE) {
			queue_if_running(self, tree_entry_key(entry));
		} else {
			hold_forget(self, tree_entry_key(entry));
			tree_entry_drop(tree_remove(&self->tree, tree_entry_key(entry)));
		}
	}
	tree_fini(&saved);
}

/* The leader's timers are swapped too, so they restart as they do after an election. */
static void replace_content(struct collection *self)
{
	struct staging *staging = self->staging;
	struct collection *hidden = staging->hidden.self;
	struct collection old = *self;

	end_leases(hidden);
	expiry_restart(hidden);
	schedule_pin_all(hidden);
	*self = *hidden;
	self->capacity = old.capacity;
	self->is_capacity_edited = old.is_capacity_edited;
	self->base_revision = revision_assign(&old);
	self->serial = old.serial;
	self->evictions = old.evictions;
	self->policy = old.policy;
	self->keep_done = old.keep_done;
	self->is_keep_done_logged = old.is_keep_done_logged;
	self->mode = old.mode;
	self->finished = old.finished;
	self->staging = staging;
	old.staging = NULL;
	*hidden = old;
	empty_hidden(self);
	staging->is_committed = true;
	staging->expires_at = 0;
}

/* ---- commands ---- */

static void begin(struct call *call)
{
	struct collection *self = call->self;
	struct id id = cbor_id(&call->in);
	uint64_t running;

	if (cbor_end(&call->in) != OK)
		return;
	running = pqueue_running(self);
	if (running == 0 && staging_of(self, &id) == NULL) {
		close_staging(self);
		self->staging = staging_new(self, &id, bytes_of(NULL, 0));
	}
	call_outcome(call, running == 0 ? OUTCOME_DONE : OUTCOME_MISMATCH, running);
}

static void part(struct call *call)
{
	struct id id = cbor_id(&call->in);
	uint64_t number = cbor_uint(&call->in);
	struct bytes bytes = cbor_bytes(&call->in);
	const struct staging *staging = staging_of(call->self, &id);
	enum outcome outcome;

	if (bytes.size > STAGING_PART_MAX)
		cbor_fail(&call->in);
	if (cbor_end(&call->in) != OK)
		return;
	if (staging == NULL)
		outcome = OUTCOME_NOTHING;
	else if (number < staging->received.parts)
		outcome = OUTCOME_DONE;
	else if (number > staging->received.parts || staging->is_committed)
		outcome = OUTCOME_RANGE;
	else
		outcome = add_part(call->self, bytes);
	if (outcome == OUTCOME_TYPE || outcome == OUTCOME_FULL)
		close_staging(call->self); /* some items of the part were added */
	call_outcome(call, outcome, outcome == OUTCOME_FULL ? call->self->capacity : 0);
}

/* Returns OUTCOME_DONE if the staged content may replace the visible one. */
static struct result judge_commit(const struct collection *self, enum staging_op op, const struct id *digest)
{
	const struct staging *staging = self->staging;
	const struct collection *hidden = staging->hidden.self;
	uint64_t running = pqueue_running(self), saved_done = tree_count(&hidden->done.entries);
	uint64_t entries = tree_count(&self->tree) + tree_count(&self->done.entries);

	if (!id_equal(digest, &staging->received.digest) || blob_size(staging->carry) > 0)
		return (struct result){.outcome = OUTCOME_RANGE};
	if (op == STAGING_FILL && entries > 0)
		return (struct result){.outcome = OUTCOME_RANGE, .count = entries};
	if (saved_done > 0 && self->keep_done == 0)
		return (struct result){.outcome = OUTCOME_TYPE, .count = saved_done};
	if (running > 0 || changes_once(self, hidden))
		return (struct result){.outcome = OUTCOME_MISMATCH, .count = running};
	return (struct result){.outcome = OUTCOME_DONE, .count = 1}; /* a repeated COMMIT has the count 0 */
}

static void finish(struct call *call, enum staging_op op)
{
	struct id id = cbor_id(&call->in), digest = cbor_id(&call->in);
	const struct staging *staging = staging_of(call->self, &id);
	struct result result;

	if (cbor_end(&call->in) != OK)
		return;
	if (staging == NULL || staging->is_committed) {
		call_outcome(call, staging != NULL ? OUTCOME_DONE : OUTCOME_NOTHING, 0);
		return;
	}
	result = judge_commit(call->self, op, &digest);
	call_answer(call, &result);
	if (result.outcome != OUTCOME_DONE) {
		close_staging(call->self); /* so that a delayed copy of this command cannot succeed after the refusal */
		return;
	}
	replace_content(call->self);
	if (call->changes != NULL)
		buffer_append(call->changes, STATE_CHANGE_RESET);
}

static void commit(struct call *call)
{
	finish(call, STAGING_COMMIT);
}

static void fill(struct call *call)
{
	finish(call, STAGING_FILL);
}

static void end(struct call *call)
{
	struct id id = cbor_id(&call->in);
	bool is_current = staging_of(call->self, &id) != NULL;

	if (cbor_end(&call->in) != OK)
		return;
	if (is_current)
		close_staging(call->self);
	call_outcome(call, is_current ? OUTCOME_DONE : OUTCOME_NOTHING, 0);
}

command_function *staging_command(uint64_t op)
{
	static command_function *const commands[] = {begin, part, commit, end};

	if (op == STAGING_FILL)
		return fill;
	return op >= STAGING_BEGIN && op <= STAGING_END ? commands[op - STAGING_BEGIN] : NULL;
}

/* ---- the operations of the state, extended by the staging area ---- */

static void put_head(const struct staging *staging, struct buffer *out)
{
	cbor_put_array(out, HEAD_ELEMENTS);
	cbor_put_id(out, &staging->received.id);
	cbor_put_uint(out, staging->received.parts);
	cbor_put_id(out, &staging->received.digest);
	cbor_put_bool(out, staging->is_committed);
	cbor_put_bytes(out, blob_bytes(staging->carry));
}

bool staging_items(void *frozen, uint64_t *cursor, size_t enough, struct buffer *out)
{
	const struct staging *staging = ((const struct collection *)frozen)->staging;
	size_t before = out->size;

	if (*cursor < HEAD_CURSOR) {
		struct buffer head = {0};

		collection_items(frozen, ITEMS_OF_SNAPSHOT, cursor, enough, out);
		if (staging == NULL || out->size - before >= enough)
			return out->size > before;
		put_head(staging, &head);
		cbor_put_buffer(out, &head);
		*cursor = HEAD_CURSOR;
	}
	if (staging != NULL && out->size - before < enough) {
		uint64_t inner = *cursor - HEAD_CURSOR;

		collection_items(staging->hidden.self, ITEMS_OF_BACKUP, &inner, enough - (out->size - before), out);
		*cursor = HEAD_CURSOR + inner;
	}
	return out->size > before;
}

enum error staging_add_item(void *self, struct bytes item)
{
	struct collection *collection = self;
	enum error error;

	if (collection->staging != NULL)
		return collection_add_item(collection->staging->hidden.self, ITEMS_OF_BACKUP, item);
	error = collection_add_item(self, ITEMS_OF_SNAPSHOT, item);   /* it refuses a head, which has more elements */
	if (error == OK)
		return OK;
	struct staging_upload received = {.parts = 0};
	struct bytes carry;
	bool is_committed;
	struct cbor in;

	if (cbor_init_list(&in, item, SIZE_MAX) != HEAD_ELEMENTS)
		return error;
	received.id = cbor_id(&in);
	received.parts = cbor_uint(&in);
	received.digest = cbor_id(&in);
	is_committed = cbor_bool(&in);
	carry = cbor_bytes(&in);
	if (cbor_end(&in) != OK)
		return ERROR_MALFORMED;
	collection->staging = staging_new(collection, &received.id, carry);
	collection->staging->received = received;
	collection->staging->is_committed = is_committed;
	return OK;
}

struct id staging_hash(const void *self)
{
	const struct staging *staging = ((const struct collection *)self)->staging;
	struct id digest = collection_hash(self);
	struct buffer all = {0};

	if (staging == NULL)
		return digest;
	cbor_put_id(&all, &digest);
	put_head(staging, &all);
	digest = collection_hash(staging->hidden.self);
	cbor_put_id(&all, &digest);
	digest = id_hash(buffer_bytes(&all));
	buffer_fini(&all);
	return digest;
}

uint64_t staging_count(const struct staging *staging)
{
	return staging != NULL ? 1 + staging->hidden.ops->count(staging->hidden.self) : 0;
}

uint64_t staging_size(const struct staging *staging)
{
	return staging != NULL ? collection_size(staging->hidden.self) : 0;
}

bool staging_due(void *self, msec now, struct buffer *command)
{
	struct staging *staging = ((struct collection *)self)->staging;

	if (staging != NULL && staging->expires_at == 0)
		staging->expires_at = now + STAGING_TIMEOUT;
	if (staging == NULL || now < staging->expires_at)
		return hold_due(self, now, command);
	staging->expires_at = now + END_RETRY;
	staging_end(command, &staging->received);
	return true;
}

msec staging_due_at(const void *self)
{
	const struct staging *staging = ((const struct collection *)self)->staging;

	return msec_min(hold_due_at(self), staging != NULL ? staging->expires_at : MSEC_NEVER);
}

void staging_idle(void *self)
{
	struct staging *staging = ((struct collection *)self)->staging;

	if (staging != NULL)
		staging->expires_at = 0;
	hold_idle(self);
}

/* The staging area only grows, so it has no gaps. */
void staging_repack(void *self)
{
	struct collection *collection = self;

	tree_repack(&collection->tree);
	tree_repack(&collection->order);
	tree_repack(&collection->holds);
	tree_repack(&collection->due);
	tree_repack(&collection->by_due);
	tree_repack(&collection->errors);
	job_table_repack(&collection->plans);
	job_table_repack(&collection->done);
}

bool staging_defragment(void *self)
{
	struct collection *collection = self;

	return tree_defragment(&collection->tree) || tree_defragment(&collection->order) ||
		tree_defragment(&collection->holds) || tree_defragment(&collection->due) ||
		tree_defragment(&collection->by_due) || tree_defragment(&collection->errors) ||
		(collection->kind == &pqueue_kind &&
			(job_table_defragment(&collection->plans) || job_table_defragment(&collection->done)));
}
