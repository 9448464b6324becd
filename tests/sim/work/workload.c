/* workload.c - see workload.h. */
#include "tests/sim/work/workload.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "tests/sim/work/work.h"
#include "core/wire/level.h"

#define LINEAGES_MAX 64
#define NAME_SIZE 8
#define LARGE 40000
#define SMALL 100                        /* bytes of ballast; decimal values have none, so they replace only small ones */

#define DUE (UINT64_C(1) << 63)          /* names of commands that the leader made */
#define CHANCE_RESTORES 25               /* of a hundred collections */
#define CHANCE_HOLDS 60                  /* of a hundred collections that can */

struct version {
	uint64_t position, age, serial;
	struct work_staging staging;
	size_t count;
	struct work_item item[];
};

struct versions {                        /* of a lineage, by position; before the first one: empty */
	struct version **version;
	size_t count, capacity;
};

struct workload {
	struct work_shape shape;
	struct versions lineage[LINEAGES_MAX];
	struct work_op *op;                  /* of name 1, .. */
	size_t ops;
	struct due {
		struct work_op op;
		bool applied;
	} *due;                              /* of name DUE, .. */
	size_t dues, dues_capacity;
	bool may_hold, may_restore;
	const int64_t *now;                  /* NULL: there is no time, and nothing is held */
	struct work_ended ended_by_time;
	struct linear_history history;
	bool ended;
};

/* ---- which ---- */

static bool is_kind(const char *name, enum collection_kind *kind)
{
	return collection_kind_from_name(bytes_of_text(name), kind) == OK;
}

bool workload_knows(const char *name)
{
	enum collection_kind kind;

	return strcmp(name, "cells") == 0 || is_kind(name, &kind);
}

/* Chance of its own: what else a seed draws does not depend on it. */
struct workload *workload_draw(uint64_t seed, const char *name, size_t ballast)
{
	static const enum collection_kind often[] = {COLLECTION_MAP, COLLECTION_MAP, COLLECTION_PQUEUE, COLLECTION_PQUEUE,
		COLLECTION_PQUEUE, COLLECTION_VEC, COLLECTION_VEC, COLLECTION_SET, COLLECTION_CELL, COLLECTION_ONCE};
	struct workload *workload;
	enum collection_kind kind;
	bool cells, bounded, of_bytes, large, holds;
	struct rng rng;

	rng_init(&rng, seed ^ 0xC011);
	cells = rng_below(&rng, 2) == 0;
	kind = often[rng_below(&rng, sizeof(often) / sizeof(often[0]))];
	bounded = rng_below(&rng, 3) == 0;
	of_bytes = rng_below(&rng, 2) == 0;
	large = rng_below(&rng, 6) == 0;        /* snapshots of several chunks */
	if (name)
		cells = !is_kind(name, &kind);
	if (cells)
		return NULL;
	workload = memory_new(sizeof(*workload));
	workload->shape = (struct work_shape){
		.shape = {.kind = kind, .type = {of_bytes ? TYPE_BYTES : TYPE_I64, TYPE_STR, TYPE_BYTES},
			.capacity = kind == COLLECTION_PQUEUE && bounded ? 1 + rng_below(&rng, 10) : 0},
		.keys = collection_has(kind, PART_KEY) ? 2 + rng_below(&rng, 20) : 1,
		.ballast = large && ballast < LARGE ? LARGE : ballast,
	};
	workload->shape.increments = kind == COLLECTION_MAP && of_bytes && workload->shape.ballast < SMALL;
	holds = kind == COLLECTION_MAP || kind == COLLECTION_SET || kind == COLLECTION_PQUEUE;
	workload->may_hold = holds && rng_below(&rng, 100) < CHANCE_HOLDS;
	workload->may_restore = rng_below(&rng, 100) < CHANCE_RESTORES;
	return workload;
}

void workload_follow(struct workload *workload, const int64_t *now)
{
	workload->now = now;
	workload->shape.holds = workload->may_hold;
	workload->shape.restores = workload->may_restore;
	workload->shape.keys += workload->may_hold ? WORK_QUIET : 0;
}

static int64_t time_of(const struct workload *workload)
{
	return workload->now != NULL ? *workload->now : 0;
}

void workload_free(struct workload *workload)
{
	if (!workload)
		return;
	for (size_t i = 0; i < LINEAGES_MAX; i++) {
		for (size_t at = 0; at < workload->lineage[i].count; at++)
			memory_free(workload->lineage[i].version[at]);
		memory_free(workload->lineage[i].version);
	}
	linear_history_fini(&workload->history);
	memory_free(workload->op);
	memory_free(workload->due);
	memory_free(workload);
}

const char *workload_name(const struct workload *workload)
{
	return workload ? collection_kind_name(workload->shape.shape.kind) : "cells";
}

/* ---- contents ---- */

/* The version in force at a position; NULL: nothing was written before it. */
static const struct version *version_at(const struct workload *workload, size_t lineage, uint64_t position)
{
	const struct versions *versions = &workload->lineage[lineage];
	size_t low = 0, high = versions->count;

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (versions->version[middle]->position <= position)
			low = middle + 1;
		else
			high = middle;
	}
	return low > 0 ? versions->version[low - 1] : NULL;
}

/* A copy of the content, to be released. */
static struct work_content content_at(const struct workload *workload, size_t lineage, uint64_t position)
{
	const struct version *version = lineage == SIZE_MAX ? NULL : version_at(workload, lineage, position);
	struct work_content content = {0};

	if (version) {
		content.staging = version->staging;
		content.serial = version->serial;
	}
	if (!version || version->count == 0)
		return content;
	content.item = memory_copy(version->item, version->count * sizeof(version->item[0]));
	content.count = content.capacity = version->count;
	content.age = version->age;
	return content;
}

bool workload_is_void(uint64_t name)
{
	return name == 0;
}

bool workload_is_due(uint64_t name)
{
	return (name & DUE) != 0;
}

static void add_version(struct versions *versions, uint64_t position, const struct work_content *content)
{
	struct version *version = memory_new(sizeof(*version) + content->count * sizeof(version->item[0]));

	version->position = position;
	version->count = content->count;
	version->age = content->age;
	version->serial = content->serial;
	version->staging = content->staging;
	for (size_t i = 0; i < content->count; i++)
		version->item[i] = content->item[i];
	versions->version = memory_grow(versions->version, &versions->capacity, versions->count + 1, sizeof(version));
	versions->version[versions->count++] = version;
}

const char *workload_applied(struct workload *workload, size_t lineage, uint64_t position, uint64_t name)
{
	struct work_content content = content_at(workload, lineage, UINT64_MAX);
	struct versions *versions = &workload->lineage[lineage];
	struct due *due = workload_is_due(name) ? &workload->due[name & ~DUE] : NULL;
	const struct work_op *op = due != NULL ? &due->op : &workload->op[name - 1];
	struct work_result result = {0};

	ASSERT(due != NULL ? (name & ~DUE) < workload->dues : name > 0 && name <= workload->ops);
	ASSERT(versions->count == 0 || versions->version[versions->count - 1]->position < position);
	if (due != NULL && due->applied)
		result.early = "a command of the leader is applied twice";
	if (due != NULL)
		due->applied = true;
	work_apply(&workload->shape, &content, op, &result);
	workload->ended_by_time.released += op->verb == WORK_RELEASE ? result.count : 0;
	workload->ended_by_time.expired += op->verb == WORK_PASS ? result.count : 0;
	add_version(versions, position, &content);
	work_content_fini(&content);
	work_result_fini(&result);
	return result.early;
}

bool workload_judge(const struct workload *workload, size_t lineage, uint64_t position, uint64_t name, struct bytes result)
{
	const struct work_op *op = &workload->op[name - 1];
	struct work_content content = content_at(workload, lineage, op->verb < WORK_GET ? position - 1 : position);
	struct work_result expected = {0};
	struct result decoded;
	uint64_t token = work_take_token(&result);
	bool fits = result_decode(result, &decoded) == OK;

	work_apply(&workload->shape, &content, op, &expected);
	fits = fits && token == expected.token && work_is_result(&expected, &decoded);
	work_content_fini(&content);
	work_result_fini(&expected);
	return fits;
}

/* ---- operations ---- */

static void remember(struct workload *workload, uint64_t name, const struct work_op *op)
{
	ASSERT(name == workload->ops + 1);
	if ((workload->ops & (workload->ops - 1)) == 0)
		workload->op = memory_resize(workload->op, (workload->ops > 0 ? workload->ops * 2 : 1) * sizeof(*op));
	workload->op[workload->ops++] = *op;
}

static void put_name(uint64_t name, struct buffer *out)
{
	for (int i = NAME_SIZE; i-- > 0;)
		*buffer_extend(out, 1) = (uint8_t)(name >> 8 * i);
}

bool workload_read_name(struct bytes command, uint64_t *name)
{
	*name = 0;
	for (size_t i = 0; i < NAME_SIZE && i < command.size; i++)
		*name = *name << 8 | command.data[i];
	return command.size >= NAME_SIZE;
}

void workload_command(struct workload *workload, struct rng *rng, size_t lineage, uint64_t name, struct buffer *out)
{
	struct work_content seen = content_at(workload, lineage, UINT64_MAX);
	struct work_op op = work_draw_command(rng, &workload->shape, &seen,
		&(struct work_moment){name * WORK_MANY, time_of(workload)});

	if (workload->shape.restores)
		work_draw_restore(rng, &seen, &(struct work_moment){name * WORK_MANY, time_of(workload)}, &op);
	if (workload->shape.holds && workload->shape.shape.kind == COLLECTION_PQUEUE)
		work_draw_job(&seen, &(struct work_moment){name * WORK_MANY, time_of(workload)}, &op);
	remember(workload, name, &op);
	put_name(name, out);
	work_encode_job(&workload->shape, &op, out);
	work_content_fini(&seen);
}

void workload_query(struct workload *workload, struct rng *rng, size_t lineage, uint64_t name, struct buffer *out)
{
	struct work_content seen = content_at(workload, lineage, UINT64_MAX);
	struct work_op op = work_draw_query(rng, &workload->shape, &seen);

	remember(workload, name, &op);
	work_encode(&workload->shape, &op, out);
	work_content_fini(&seen);
}

/* ---- the state: a collection, as it is, behind names ---- */

struct named {
	struct state inner;
	struct workload *workload;
	enum workload_version version;
};

struct named_frozen {
	const struct state_ops *ops;
	void *frozen;
};

static void signature(const void *self, struct buffer *out)
{
	const struct named *named = self;

	named->inner.ops->signature(named->inner.self, out);
}

static bool is_new(const struct named *named, struct bytes command)
{
	return named->version != WORKLOAD_UNIFORM && command.size >= NAME_SIZE && (bytes_get_be64(command.data) & (DUE | 7)) == 7;
}

static uint64_t needs(const void *self, struct bytes command)
{
	const struct named *named = self;

	if (command.size < NAME_SIZE)
		return 0;
	if (is_new(named, command))
		return level_markers(level_latest());
	/* is_new alone exercises the gate, so that the model also checks gated commands where the gate is closed. */
	return named->inner.ops->needs(named->inner.self, bytes_of(command.data + NAME_SIZE, command.size - NAME_SIZE)) &
		~level_markers(level_latest());
}

static void apply(void *self, const struct state_moment *moment, struct bytes command, struct buffer *result,
	struct buffer *changes)
{
	static const uint8_t unknown[] = {0x81, 0x18, 0xff};
	struct named *named = self;
	struct bytes inner = bytes_of(command.data + NAME_SIZE, command.size - NAME_SIZE);

	if (command.size < NAME_SIZE)
		return;
	if (named->version == WORKLOAD_PREVIOUS && level_needed(needs(self, command)) == level_latest())
		inner = bytes_of(unknown, sizeof(unknown));
	named->inner.ops->apply(named->inner.self, moment, inner, result, changes);
}

static bool due(void *self, msec now, struct buffer *command)
{
	struct named *named = self;
	struct workload *workload = named->workload;
	struct buffer inner = {0};
	bool is_due = named->inner.ops->due(named->inner.self, now, &inner);

	if (is_due) {
		workload->due = memory_grow(workload->due, &workload->dues_capacity, workload->dues + 1, sizeof(*workload->due));
		workload->due[workload->dues] = (struct due){.op = work_read_due(buffer_bytes(&inner))};
		workload->due[workload->dues].op.sent_at = time_of(workload);
		put_name(DUE | workload->dues++, command);
		buffer_append(command, buffer_bytes(&inner));
	}
	buffer_fini(&inner);
	return is_due;
}

static msec due_at(const void *self)
{
	const struct named *named = self;

	return named->inner.ops->due_at(named->inner.self);
}

static void idle(void *self)
{
	struct named *named = self;

	named->inner.ops->idle(named->inner.self);
}

static enum error query(const void *self, struct bytes query, struct buffer *answer)
{
	const struct named *named = self;

	return named->inner.ops->query(named->inner.self, query, answer);
}

static void *freeze(const void *self)
{
	const struct named *named = self;
	struct named_frozen *frozen = memory_new(sizeof(*frozen));

	*frozen = (struct named_frozen){named->inner.ops, named->inner.ops->freeze(named->inner.self)};
	return frozen;
}

static bool items(void *self, uint64_t *cursor, size_t enough, struct buffer *out)
{
	struct named_frozen *frozen = self;

	return frozen->ops->items(frozen->frozen, cursor, enough, out);
}

static void forget(void *self, uint64_t cursor)
{
	struct named_frozen *frozen = self;

	if (frozen->ops->forget != NULL)
		frozen->ops->forget(frozen->frozen, cursor);
}

static void thaw(void *self)
{
	struct named_frozen *frozen = self;

	frozen->ops->thaw(frozen->frozen);
	memory_free(frozen);
}

static void clear(void *self)
{
	struct named *named = self;

	named->inner.ops->clear(named->inner.self);
}

static enum error restore(void *self, struct bytes item)
{
	struct named *named = self;

	return named->inner.ops->restore(named->inner.self, item);
}

static struct id hash(const void *self)
{
	const struct named *named = self;

	return named->inner.ops->hash(named->inner.self);
}

static void release(void *self)
{
	struct named *named = self;

	if (named)
		named->inner.ops->free(named->inner.self);
	memory_free(named);
}

static const struct state_ops ops = {.signature = signature, .needs = needs,
	.apply = apply, .due = due, .due_at = due_at, .idle = idle, .query = query, .freeze = freeze,
	.items = items, .forget = forget, .thaw = thaw, .clear = clear, .restore = restore, .hash = hash, .free = release};

struct state workload_state(struct workload *workload, enum workload_version version)
{
	struct named *named = memory_new(sizeof(*named));

	*named = (struct named){collection_new(&workload->shape.shape), workload, version};
	return (struct state){&ops, named};
}

struct state workload_state_at(struct workload *workload, size_t lineage, uint64_t position)
{
	struct work_content content = content_at(workload, lineage, position);
	bool vec = workload->shape.shape.kind == COLLECTION_VEC;
	struct state state = workload_state(workload, WORKLOAD_UNIFORM);
	struct buffer command = {0}, result = {0};

	for (size_t i = 0; i < content.count; i++) {
		struct work_op op = {.verb = vec ? WORK_PUSH : WORK_PUT, .with = content.item[i]};

		buffer_clear(&command);
		put_name(0, &command);
		work_encode(&workload->shape, &op, &command);
		state.ops->apply(state.self, &(struct state_moment){.position = 1}, buffer_bytes(&command), &result, NULL);
	}
	work_restore_holds(&workload->shape, &content, &state);
	work_restore_staging(&workload->shape, &content.staging, &state);
	work_restore_serial(content.serial, &state);
	buffer_fini(&command);
	buffer_fini(&result);
	work_content_fini(&content);
	return state;
}

bool workload_is_content(struct workload *workload, size_t lineage, const struct state *state)
{
	const struct named *named = state->self;
	struct state expected;
	struct id here, there;

	ASSERT(state->ops == &ops);
	collection_check(&named->inner);
	expected = workload_state_at(workload, lineage, UINT64_MAX);
	here = hash(named);
	there = hash(expected.self);
	release(expected.self);
	return id_equal(&here, &there);
}

size_t workload_temporary(const struct workload *workload, size_t lineage)
{
	const struct version *version = lineage == SIZE_MAX ? NULL : version_at(workload, lineage, UINT64_MAX);
	size_t count = 0;

	for (size_t i = 0; version && i < version->count; i++)
		count += version->item[i].is_due || (version->item[i].is_held && version->item[i].hold.state <= LEASE_BACKOFF);
	return count;
}

struct work_ended workload_ended(const struct workload *workload)
{
	return workload->ended_by_time;
}

/* ---- what clients saw ---- */

void workload_tell(struct workload *workload, uint64_t name, const struct work_told *told)
{
	struct work_seen seen = {workload->op[name - 1], told->client, told->invoked, told->returned};
	struct bytes answer = told->result;
	struct result result = {0};

	(void)work_take_token(&answer);
	if (told->returned == LINEAR_PENDING || result_decode(answer, &result) == OK)
		work_project(&workload->shape, &seen, &result, &workload->history);
}

const struct linear_history *workload_history(struct workload *workload)
{
	if (!workload->ended)
		work_project_end(&workload->shape, &workload->history);
	workload->ended = true;
	return &workload->history;
}
