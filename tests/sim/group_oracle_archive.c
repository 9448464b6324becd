/*
 * group_oracle_archive.c - the oracle's checks of histories that end. The invariant numbers are those of README.md.
 *
 * Together they ensure that every acknowledged write is served or is in a complete archive, unless an operator destroyed the
 * disks that had it.
 */
#include "tests/sim/group_oracle.h"

#include <inttypes.h>
#include <string.h>

#include "core/base/memory.h"
#include "consensus/member/recovery.h"

static struct history *find(struct oracle *oracle, const struct id *lineage)
{
	size_t number = oracle_history(oracle, lineage);

	return number != SIZE_MAX ? &oracle->history[number] : NULL;
}

static bool is_committed(const struct history *history, const struct entry_head *head)
{
	return head->index <= history->committed && chain_equal(&history->log[head->index - 1].chain, &head->chain);
}

/* Returns the position of the last executed command up to `position`; 0: none. */
static uint64_t last_executed(const struct history *history, uint64_t position)
{
	position = position < history->positions ? position : history->positions;
	while (position > 0 && history->applied[position - 1].name == 0)
		position--;
	return position;
}

/* The last entry on a disk that is committed and was applied somewhere. Its position is the one after that entry. */
static struct entry_head applied_end(const struct history *history, const struct disk *disk)
{
	for (size_t i = disk->count; i > 0 && disk->entry[i - 1].head.index > disk->meta.index; i--) {
		struct entry_head head = disk->entry[i - 1].head;

		head.position += head.commands;
		if (is_committed(history, &head) && head.position <= history->positions)
			return head;
	}
	return (struct entry_head){.index = disk->meta.index, .position = disk->meta.position};
}

/* ---- operator actions ---- */

void oracle_damaged(struct oracle *oracle, size_t place)
{
	struct history *history = find(oracle, &oracle->world->place[place].disk.hard.lineage);

	oracle->is_damaged = true;
	if (history != NULL)
		history->is_damaged = true;
}

void oracle_discarded(struct oracle *oracle, const struct id *lineage)
{
	struct history *history = find(oracle, lineage);

	oracle->is_damaged = true;
	if (history != NULL)
		history->is_discarded = true;
}

bool oracle_is_damaged(const struct oracle *oracle)
{
	return oracle->is_damaged;
}

uint64_t oracle_applied_prefix(struct oracle *oracle, size_t place)
{
	const struct disk *disk = &oracle->world->place[place].disk;
	const struct history *history = find(oracle, &disk->hard.lineage);

	return history != NULL ? applied_end(history, disk).index : 0;
}

static void *copy_of(const void *items, size_t size)
{
	return size > 0 ? memory_copy(items, size) : NULL;
}

void oracle_forked(struct oracle *oracle, const struct id *parent, const struct id *child, const struct recovered *at)
{
	struct history *fork = &oracle->history[oracle_history_of(oracle, child)];
	const struct history *from = &oracle->history[oracle_history_of(oracle, parent)];

	fork->parent = from;
	fork->forked_at = fork->position = at->position;
	fork->committed = fork->log_capacity = at->index < from->committed ? at->index : from->committed;
	fork->log = copy_of(from->log, fork->committed * sizeof *fork->log);
	fork->positions = fork->applied_capacity = at->position < from->positions ? at->position : from->positions;
	fork->applied = copy_of(from->applied, fork->positions * sizeof *fork->applied);
	for (size_t key = 0; key < sizeof fork->cell / sizeof fork->cell[0]; key++) {
		size_t count = from->cell[key].count;

		while (count > 0 && from->cell[key].version[count - 1].position > at->position)
			count--;
		fork->cell[key] = (struct cell_versions){copy_of(from->cell[key].version, count * sizeof(struct version)),
			count, count};
	}
}

/* ---- member actions ---- */

static bool append_part(void *self, struct bytes part)
{
	buffer_append(self, part);
	return true;
}

void oracle_archive(struct oracle *oracle, size_t place)
{
	struct place *member = &oracle->world->place[place];
	struct buffer file = {0};
	struct archive archive;
	struct history *history;

	if (!archive_write(group_archive(member->group), append_part, &file) ||
		archive_open(buffer_bytes(&file), &archive) != OK) {
		world_fail(oracle->world, "I27: member %zu writes an archive that cannot be read", place);
	} else if ((history = find(oracle, &archive.lineage)) != NULL) {
		member->archived = archive.lineage;
		member->archived_position = archive.position;
		history->archived = archive.position > history->archived ? archive.position : history->archived;
	}
	buffer_fini(&file);
}

/* I27. A member that was installing a snapshot had already replaced its state with the leader's. */
void oracle_erases(struct oracle *oracle, size_t place)
{
	const struct place *member = &oracle->world->place[place];
	const struct history *history = find(oracle, &member->disk.hard.lineage);
	uint64_t held, archived;

	if (history == NULL || oracle->world->lockers || member->was_offered)
		return;
	held = last_executed(history, applied_end(history, &member->disk).position);
	archived = id_equal(&member->archived, &history->lineage) ? member->archived_position : 0;
	if (held > archived)
		world_fail(oracle->world, "I27: member %zu erases %" PRIu64 " commands, and has archived %" PRIu64, place, held,
			archived);
}

/* I26 */
static void check_veto(struct oracle *oracle, size_t place, const struct history *ours, const struct group_fact *fact)
{
	const struct history *other = find(oracle, &fact->lineage);
	uint64_t shared = ours->parent == other ? ours->forked_at : other->parent == ours ? other->forked_at : 0;
	uint64_t own = last_executed(ours, fact->position);

	if (oracle->world->lockers || !oracle->world->options.durable[place] || ours->is_discarded)
		return;
	if (own > shared)
		world_fail(oracle->world, "I26: member %zu gives up %" PRIu64 " commands that the other history does not have",
			place, own - shared);
}

/* I29. A history that is frozen or being left keeps the verdict that it had. */
void oracle_check_heirs(struct oracle *oracle, size_t place)
{
	const struct place *member = &oracle->world->place[place];
	struct profile profile[GROUP_HISTORIES_MAX];

	if (oracle->world->saw[SAW_RECOVERED] == 0 || group_redirects(member->group))
		return;
	size_t count = group_histories(member->group, profile);

	for (size_t i = 1; i < count && !profile[0].frozen; i++) {
		const struct history *rival = find(oracle, &profile[i].lineage);

		if (rival && rival->parent == &oracle->history[member->shadow.history] && !profile[i].frozen &&
			!profile[i].ending)
			world_fail(oracle->world, "I29: member %zu serves a history that `recover` has left behind", place);
	}
}

/* I23: histories never dissolve into each other in a cycle. */
static void check_cycle(struct oracle *oracle, size_t place, struct history *ours, const struct history *other)
{
	ours->dissolved_into = other;
	for (size_t steps = 0; other != NULL && steps < oracle->histories; steps++, other = other->dissolved_into)
		if (other == ours)
			world_fail(oracle->world, "I23: leader %zu gives way to a history that has given way to its own",
				place);
}

/* I23: unless an operator has interfered, only the weaker of two histories is dissolved. Ours is complete, and the other can
 * only have grown since. A member that missed the decision joins the first history that it meets. */
static void check_order(struct oracle *oracle, size_t place, const struct history *ours, const struct group_fact *fact)
{
	const struct history *other = find(oracle, &fact->lineage);

	if (ours->gave_way || ours->is_discarded || ours->is_damaged || fact->position < other->position ||
		(fact->position == other->position && id_compare(&ours->lineage, &other->lineage) < 0))
		return;
	world_fail(oracle->world, "I23: member %zu gives up a history of %" PRIu64 " commands for one of %" PRIu64, place,
		fact->position, other->position);
}

void oracle_dissolved(struct oracle *oracle, size_t place, const struct group_fact *fact)
{
	const struct shadow *shadow = &oracle->world->place[place].shadow;
	const struct history *other = find(oracle, &fact->lineage);
	struct history *ours = find(oracle, &shadow->lineage);

	if (ours == NULL || other == NULL)
		return;
	check_order(oracle, place, ours, fact);
	check_veto(oracle, place, ours, fact);
	if (shadow->was_leader && !ours->gave_way)
		check_cycle(oracle, place, ours, other);
	ours->gave_way = true;
	/* Members in memory and lock servers write no archive. */
	if ((oracle->world->lockers || !oracle->world->options.durable[place]) && fact->position > ours->archived)
		ours->archived = fact->position;
}

/* I23 */
void oracle_check_archives(struct oracle *oracle)
{
	for (size_t i = 0; i < oracle->histories; i++) {
		const struct history *history = &oracle->history[i];
		/* A read is acknowledged at a position too, which may count commands that a frozen history refused. */
		uint64_t written = last_executed(history, history->acknowledged);
		bool is_served = false;

		for (size_t place = 0; place < oracle->world->options.places; place++)
			is_served |= oracle->world->place[place].group && oracle->world->place[place].shadow.history == i;
		if (!is_served && !history->is_damaged && written > history->archived)
			world_fail(oracle->world,
				"I23: lineage %zu is gone, %" PRIu64 " commands were acknowledged, %" PRIu64 " archived", i,
				written, history->archived);
	}
}
