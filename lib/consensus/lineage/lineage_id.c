/*
 * lineage_id.c - see lineage_id.h.
 */
#include "consensus/lineage/lineage_id.h"

#include "core/wire/level.h"

#define MARKER_BOOTSTRAP UINT64_C(0x6d6b4831)
#define MARKER_UNREQUESTED UINT64_C(0x6d6b5531)
#define MARKER_CONTRADICTED UINT64_C(0x6d6b4331)
#define MARKER_FORK UINT64_C(0x6d6b4631)
#define MARKER_UNGATED UINT64_C(0x6d6b35)
#define MARKER_LEVEL UINT64_C(0x6d6b4c50) /* plus the level; a fork has room only for the last two bytes */

/* A big-endian number inside an id. */
struct id_field {
	size_t offset;
	size_t size;
};

static const struct id_field gate_field = {5, 3};
static const struct id_field parent_field = {8, 4};
static const struct id_field point_field = {12, 5};
static const struct id_field position_field = {17, 5};
static const struct id_field created_field = {22, 6};
static const struct id_field marker_field = {28, 4};

static uint64_t get(const struct id *id, struct id_field field)
{
	uint64_t value = 0;

	for (size_t i = 0; i < field.size; i++)
		value = value << 8 | id->byte[field.offset + i];
	return value;
}

static void put(struct id *id, struct id_field field, uint64_t value)
{
	for (size_t i = field.size; i-- > 0; value >>= 8)
		id->byte[field.offset + i] = (uint8_t)value;
}

static uint64_t parent_hash(const struct id *parent)
{
	struct id hash = id_derive(parent, bytes_of_text("parent"));

	return get(&hash, parent_field);
}

static uint64_t point_hash(const struct lineage_point *point)
{
	uint8_t tail[sizeof(uint64_t) + ID_SIZE];
	struct id hash;

	bytes_put_be64(tail, point->position);
	memcpy(tail + sizeof(uint64_t), point->state_hash.byte, ID_SIZE);
	hash = id_derive(&point->lineage, bytes_of(tail, sizeof tail));
	return get(&hash, point_field);
}

struct id lineage_id_new(const struct id *random, msec wall)
{
	struct id id = *random;

	if (wall > 0) {
		put(&id, created_field, (uint64_t)wall);
		put(&id, marker_field, MARKER_BOOTSTRAP);
	}
	return id;
}

static struct id_field level_field(const struct id *id)
{
	return get(id, marker_field) == MARKER_FORK ? (struct id_field){3, 2} : (struct id_field){12, 4};
}

struct id lineage_id_at_level(const struct id *lineage, unsigned level)
{
	struct id id = *lineage;

	if (level > 0)
		put(&id, gate_field, MARKER_UNGATED);
	if (level > 1)
		put(&id, level_field(&id), MARKER_LEVEL + level);
	return id;
}

/*
 * One in 4,700 forks of level 1 shows a higher level by chance. That opens no gate while any member is older, or while
 * any other group waits for the end of the upgrade.
 */
unsigned lineage_id_level(const struct id *lineage)
{
	if (get(lineage, gate_field) != MARKER_UNGATED)
		return 0;
	unsigned level = get(lineage, level_field(lineage)) & LEVEL_MAX;
	struct id marked = lineage_id_at_level(lineage, level);

	return level > 0 && id_equal(&marked, lineage) ? level : 1;
}

struct id lineage_id_unrequested(const struct id *random)
{
	struct id id = *random;

	put(&id, parent_field, MARKER_UNREQUESTED);
	return id;
}

bool lineage_id_is_unrequested(const struct id *lineage)
{
	return get(lineage, marker_field) == MARKER_BOOTSTRAP && get(lineage, parent_field) == MARKER_UNREQUESTED;
}

struct id lineage_id_contradicted(const struct id *random, const struct id *parent)
{
	/* Without a position, the id matches no state of the parent, so neither history gives way to the other. */
	struct id id = lineage_id_fork(random, &(struct lineage_point){*parent, UINT64_MAX, {{0}}});

	/* Each voter derives this id by itself, so it must equal that of version 0.5, which records no level above 1. */
	put(&id, level_field(&id), get(random, level_field(&id)));
	put(&id, parent_field, MARKER_CONTRADICTED);
	return id;
}

bool lineage_id_is_contradicted(const struct id *lineage)
{
	return get(lineage, marker_field) == MARKER_BOOTSTRAP && get(lineage, parent_field) == MARKER_CONTRADICTED;
}

struct id lineage_id_fork(const struct id *random, const struct lineage_point *parent)
{
	struct id id = *random;

	put(&id, created_field, (uint64_t)lineage_id_created(&parent->lineage));
	put(&id, marker_field, MARKER_BOOTSTRAP);
	/* If the position does not fit, the fork will conflict with its parent. */
	if (parent->position >> 8 * position_field.size == 0) {
		put(&id, parent_field, parent_hash(&parent->lineage));
		put(&id, point_field, point_hash(parent));
		put(&id, position_field, parent->position);
		put(&id, marker_field, MARKER_FORK);
	}
	return lineage_id_at_level(&id, lineage_id_level(&parent->lineage));
}

msec lineage_id_created(const struct id *lineage)
{
	uint64_t marker = get(lineage, marker_field);

	return marker == MARKER_BOOTSTRAP || marker == MARKER_FORK ? (msec)get(lineage, created_field) : 0;
}

bool lineage_id_is_related(const struct id *one, const struct id *other)
{
	return lineage_id_created(one) == lineage_id_created(other);
}

bool lineage_id_is_recovered(const struct id *lineage)
{
	return get(lineage, marker_field) == MARKER_FORK;
}

bool lineage_id_descends_from(const struct id *fork, const struct id *ancestor)
{
	if (!lineage_id_is_recovered(fork))
		return false;
	bool is_bootstrap = get(ancestor, marker_field) == MARKER_BOOTSTRAP && !lineage_id_is_contradicted(ancestor);

	return get(fork, parent_field) == parent_hash(ancestor) || (is_bootstrap && lineage_id_is_related(fork, ancestor));
}

bool lineage_id_forked_at(const struct id *fork, const struct id *parent, uint64_t position)
{
	return get(fork, marker_field) == MARKER_FORK && get(fork, position_field) == position &&
		get(fork, parent_field) == parent_hash(parent);
}

bool lineage_id_includes(const struct id *lineage, const struct id *other, uint64_t position)
{
	return id_equal(lineage, other) ||
		(get(lineage, position_field) >= position &&
			lineage_id_forked_at(lineage, other, get(lineage, position_field)));
}

bool lineage_id_forked_from(const struct id *fork, const struct lineage_point *parent)
{
	return !id_is_zero(&parent->state_hash) && lineage_id_forked_at(fork, &parent->lineage, parent->position) &&
		get(fork, point_field) == point_hash(parent);
}
