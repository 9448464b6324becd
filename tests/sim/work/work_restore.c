/*
 * work_restore.c - the workload and the model for restores; see work.h.
 *
 * A restore's id is the first of the values that its BEGIN may write, and the backup is derived from it. Any client may send
 * the next step, so steps are repeated, reordered, abandoned and superseded.
 */
#include "tests/sim/work/work_step.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "stores/collections/sequence.h"
#include "stores/collections/staging.h"
#include "core/wire/cbor.h"

#define PARTS_OF_BACKUP 3
#define SAVED_AGE 50000 /* msec */
#define SAVED_TTL 4000
#define FASTEST 11 / 10 /* the highest clock rate of a member */
#define OP_END 48
#define STAGING_HEAD 0x85 /* the first byte of the item that begins a staging area */

/* ---- backups ---- */

static size_t saved_count(const struct work_shape *shape, uint64_t restore)
{
	enum collection_kind kind = shape->shape.kind;
	uint64_t most = kind == COLLECTION_VEC || shape->keys > WORK_MANY ? WORK_MANY : shape->keys;

	if (shape->shape.capacity > 0 && shape->shape.capacity < most)
		most = shape->shape.capacity;
	return (size_t)(restore / WORK_MANY % (most + 1));
}

/* With leases, the first entry has one, and the second entry of a map or set has a TTL. Priorities ascend. */
static struct work_content saved_content(const struct work_shape *shape, uint64_t restore)
{
	bool is_queue = shape->shape.kind == COLLECTION_PQUEUE;
	struct work_content content = {0};

	for (size_t i = 0; i < saved_count(shape, restore); i++) {
		struct work_item item = {.priority = is_queue ? (unsigned)i : 0,
			.key = (restore / WORK_MANY + i) % shape->keys,
			.value = restore + i,
			.is_held = shape->holds && i == 0,
			.hold = {.state = LEASE_ACTIVE, .span = LEASE_DURATION, .tries = is_queue ? 2 : 0},
			.is_due = shape->holds && i == 1 && !is_queue};

		item.due = item.is_due ? SAVED_AGE + SAVED_TTL : 0;
		if (shape->shape.kind == COLLECTION_VEC) {
			content.item = memory_grow(content.item, &content.capacity, content.count + 1, sizeof item);
			content.item[content.count++] = item;
		} else {
			content_put(&content, &item);
		}
	}
	content.age = content_has_due(&content) ? SAVED_AGE : 0;
	return content;
}

struct work_content work_restored(const struct work_shape *shape, uint64_t restore)
{
	struct work_content content = saved_content(shape, restore);

	for (size_t i = content.count; i-- > 0;) {
		struct work_item *item = &content.item[i];

		item->is_fresh = item->is_due;
		item->due = item->kept_for = item->is_due ? SAVED_TTL : 0;
		if (item->is_held && shape->shape.kind == COLLECTION_PQUEUE)
			item->hold.state = LEASE_QUEUED;
		else if (item->is_held)
			content_take(&content, i);
	}
	content.age = 0;
	return content;
}

static void run(const struct work_shape *shape, const struct state *state, const struct work_op *op)
{
	struct buffer command = {0}, result = {0};

	work_encode(shape, op, &command);
	state->ops->apply(state->self, &(struct state_moment){.position = 1}, buffer_bytes(&command), &result, NULL);
	buffer_fini(&command);
	buffer_fini(&result);
}

/* Appends all items of the state, and frees it. */
static void take_items(const struct state *state, struct buffer *out)
{
	void *frozen = state->ops->freeze(state->self);
	uint64_t cursor = 0;

	while (state->ops->items(frozen, &cursor, SIZE_MAX, out))
		;
	state->ops->thaw(frozen);
	state->ops->free(state->self);
}

static void put_backup(const struct work_shape *shape, uint64_t restore, struct buffer *out)
{
	struct work_content content = saved_content(shape, restore);
	enum work_verb verb = shape->shape.kind == COLLECTION_VEC ? WORK_PUSH : WORK_PUT;
	struct state state = collection_new(&shape->shape);

	for (size_t i = 0; i < content.count; i++)
		run(shape, &state, &(struct work_op){.verb = verb, .with = content.item[i]});
	work_restore_holds(shape, &content, &state);
	take_items(&state, out);
	work_content_fini(&content);
}

/* ---- commands ---- */

bool work_is_restore(const struct work_op *op)
{
	return op->verb >= WORK_RESTORE_BEGIN && op->verb <= WORK_RESTORE_END;
}

void work_draw_restore(struct rng *rng, const struct work_content *seen, const struct work_moment *moment, struct work_op *op)
{
	const struct work_staging *staging = &seen->staging;
	struct work_op step = {.restore = staging->restore, .index = staging->parts, .sent_at = moment->now};
	uint64_t choice = rng_below(rng, 40);

	if (rng_below(rng, staging->restore == 0 ? 30 : 4) > 0)
		return;
	if (staging->restore == 0 || choice == 0) {
		step.verb = WORK_RESTORE_BEGIN;
		step.restore = moment->first;
	} else if (choice == 1 || (staging->is_committed && choice > 10)) {
		step.verb = WORK_RESTORE_END;
	} else if (choice == 2 || staging->parts == PARTS_OF_BACKUP) {
		step.verb = WORK_RESTORE_COMMIT;
	} else {
		step.verb = WORK_RESTORE_PART;
		step.index = choice < 6 ? rng_below(rng, PARTS_OF_BACKUP) : staging->parts;
	}
	*op = step;
}

/* The parts have equal sizes, so they usually end inside an item. */
void work_encode_restore(const struct work_shape *shape, const struct work_op *op, struct buffer *out)
{
	struct buffer backup = {0}, unsent = {0};
	struct staging_upload upload = {0};

	bytes_put_be64(upload.id.byte, op->restore);
	put_backup(shape, op->restore, &backup);
	for (size_t i = 0; i < PARTS_OF_BACKUP; i++) {
		size_t from = backup.size * i / PARTS_OF_BACKUP, to = backup.size * (i + 1) / PARTS_OF_BACKUP;

		staging_part(op->verb == WORK_RESTORE_PART && op->index == i ? out : &unsent, &upload,
			bytes_of(to > from ? backup.data + from : NULL, to - from));
	}
	if (op->verb == WORK_RESTORE_BEGIN)
		staging_begin(out, &upload);
	else if (op->verb == WORK_RESTORE_COMMIT)
		staging_commit(out, &upload);
	else if (op->verb == WORK_RESTORE_END)
		staging_end(out, &upload);
	buffer_fini(&backup);
	buffer_fini(&unsent);
}

bool work_read_timeout(struct bytes command, struct work_op *out)
{
	struct cbor in;
	struct id id;

	cbor_init(&in, command);
	cbor_array(&in, SIZE_MAX);
	if (cbor_uint(&in) != OP_END)
		return false;
	id = cbor_id(&in);
	ASSERT(cbor_end(&in) == OK);
	*out = (struct work_op){.verb = WORK_RESTORE_END, .restore = bytes_get_be64(id.byte), .is_timeout = true};
	return true;
}

/* ---- the model ---- */

static uint64_t running_jobs(const struct step *step)
{
	uint64_t running = 0;

	for (size_t i = 0; i < step->content->count && step->shape->shape.kind == COLLECTION_PQUEUE; i++)
		running += step->content->item[i].is_held && step->content->item[i].hold.state == LEASE_ACTIVE;
	return running;
}

static void do_begin(struct step *step)
{
	uint64_t running = running_jobs(step);

	if (running == 0)
		step->content->staging = (struct work_staging){.restore = step->op->restore, .progress_at = step->op->sent_at};
	step_answer(step, running == 0 ? OUTCOME_DONE : OUTCOME_MISMATCH, running);
}

static void do_part(struct step *step)
{
	struct work_staging *staging = &step->content->staging;

	step_answer(step, step->op->index > staging->parts ? OUTCOME_RANGE : OUTCOME_DONE, 0);
	staging->parts += step->op->index == staging->parts;
}

static void do_commit(struct step *step)
{
	struct work_staging staging = step->content->staging;
	uint64_t running = running_jobs(step);

	if (staging.is_committed) {
		step_answer(step, OUTCOME_DONE, 0);
		return;
	}
	step->content->staging = (struct work_staging){0};
	if (staging.parts < PARTS_OF_BACKUP) {
		step_answer(step, OUTCOME_RANGE, 0);
	} else if (running > 0 || (step->shape->shape.kind == COLLECTION_ONCE && step->content->count > 0)) {
		step_answer(step, OUTCOME_MISMATCH, running);
	} else {
		uint64_t serial = step->content->serial;

		work_content_fini(step->content);
		*step->content = work_restored(step->shape, staging.restore);
		for (size_t i = 0; i < step->content->count; i++)
			step->content->item[i].kept_at = step->op->sent_at;
		step->content->serial = serial;
		step->content->staging = staging;
		step->content->staging.is_committed = true;
		step_answer(step, OUTCOME_DONE, 1);
	}
}

static void do_end(struct step *step)
{
	if (step->op->is_timeout && (step->op->sent_at - step->content->staging.progress_at) / 1000 * FASTEST < STAGING_TIMEOUT)
		step->result->early = "a restore is discarded before its timeout";
	step->content->staging = (struct work_staging){0};
	step_answer(step, OUTCOME_DONE, 0);
}

void work_apply_restore(const struct work_shape *shape, struct work_content *content, const struct work_op *op,
	struct work_result *result)
{
	struct step step = {shape, content, op, result};

	if (op->verb == WORK_RESTORE_BEGIN)
		do_begin(&step);
	else if (op->restore != content->staging.restore)
		step_answer(&step, OUTCOME_NOTHING, 0);
	else if (op->verb == WORK_RESTORE_PART)
		do_part(&step);
	else if (op->verb == WORK_RESTORE_COMMIT)
		do_commit(&step);
	else
		do_end(&step);
}

/* ---- snapshots ---- */

void work_restore_staging(const struct work_shape *shape, const struct work_staging *staging, const struct state *state)
{
	struct work_op op = {.verb = WORK_RESTORE_BEGIN, .restore = staging->restore};
	struct buffer items = {0};
	struct bytes rest, item;
	bool is_staged = false;
	struct state scratch;

	if (staging->restore == 0)
		return;
	scratch = collection_new(&shape->shape);
	run(shape, &scratch, &op);
	for (op.verb = WORK_RESTORE_PART; op.index < staging->parts; op.index++)
		run(shape, &scratch, &op);
	op.verb = WORK_RESTORE_COMMIT;
	if (staging->is_committed)
		run(shape, &scratch, &op);
	take_items(&scratch, &items);
	for (rest = buffer_bytes(&items); sequence_next(&rest, &item);) {
		is_staged |= item.data[0] == STAGING_HEAD;
		ASSERT(!is_staged || state->ops->restore(state->self, item) == OK);
	}
	ASSERT(is_staged);
	buffer_fini(&items);
}
