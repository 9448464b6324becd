/*
 * group_operator.c - see group_operator.h.
 */
#include "tests/sim/group_operator.h"

#include "consensus/member/group_role.h"
#include "consensus/member/recovery.h"

#define MISTAKES_MAX 10
#define PATIENCE 12000000 /* usec without progress before the operator intervenes */

void operator_init(struct group_operator *self, struct world *world)
{
	*self = (struct group_operator){.world = world};
	rng_init(&self->rng, world->options.seed ^ 0x0b5);
}

void operator_fini(struct group_operator *self)
{
	disk_fini(&self->backup);
}

static size_t places(const struct group_operator *self)
{
	return self->world->options.places;
}

static bool chance(struct group_operator *self, unsigned one_in)
{
	return rng_below(&self->rng, one_in) == 0;
}

static void separate(struct group_operator *self, uint64_t members)
{
	for (size_t a = 0; a < places(self); a++)
		for (size_t b = 0; b < places(self); b++)
			net_cut(self->world, a, b, (members >> a & 1) != (members >> b & 1));
}

static void start(struct world *world, size_t place)
{
	if (!world->failed && !world->place[place].group && !world->place[place].dead)
		world_start(world, place);
}

static void empty_disk(struct world *world, size_t place)
{
	world_crash(world, place, true);
	oracle_damaged(world->oracle, place);
	world_wipe(world, place);
}

/* Runs `recover` on a member that is down. */
static void recover(struct group_operator *self, size_t place)
{
	struct world *world = self->world;
	struct recovery_input input = {.peer = world->place[place].peer, .seed = rng_next(&self->rng)};
	struct persist *request = NULL;
	struct recovered found;
	struct image image;

	oracle_damaged(world->oracle, place);
	/* The oracle can follow a fork only from the parent's applied prefix. Dropping the rest is like losing the WAL. */
	disk_truncate(&world->place[place].disk, oracle_applied_prefix(world->oracle, place) + 1);
	if (!disk_image(&world->place[place].disk, &image))
		return;
	input.image = &image;
	input.state = world_state(world, place);
	if (recovery_fork(&input, &found, &request) == RECOVERY_POSSIBLE) {
		world_say(world, "recover %zu", place);
		world->saw[SAW_RECOVERED]++;
		oracle_forked(world->oracle, &image.hard.lineage, &request->hard.lineage, &found);
		disk_write(world, place, request);
	}
	input.state.ops->free(input.state.self);
	persist_free(request);
	image_fini(&image);
}

/* Without one, an order forces an election, which may drop committed entries. rollback_test.c covers that. */
static bool has_led_successor(const struct group *group, const struct id *discarded)
{
	struct profile history[GROUP_HISTORIES_MAX];
	size_t count = group_histories(group, history);

	for (size_t i = 0; i < count; i++)
		if (history[i].has_leader && !id_equal(&history[i].lineage, discarded))
			return true;
	return false;
}

/* Makes this member discard one of its conflicting histories. Returns the outcome. */
static enum error discard(struct group_operator *self, size_t place, const struct id *lineage)
{
	struct world *world = self->world;

	if (!has_led_successor(world->place[place].group, lineage))
		return ERROR_NOT_LEADER;
	enum error error = group_discard(world->place[place].group, world_clock(world, place), lineage);

	if (error == OK) {
		world->saw[SAW_DISCARDED]++;
		oracle_discarded(world->oracle, lineage);
		world_turn(world, place);
	}
	return error;
}

static size_t histories_at(const struct group_operator *self, size_t place, struct profile out[GROUP_HISTORIES_MAX])
{
	const struct group *group = self->world->place[place].group;

	return group != NULL ? group_histories(group, out) : 0;
}

/* ---- mistakes ---- */

/* A host starts without its peers, accepts writes, and meets the others when the partition heals. */
static void start_alone(struct group_operator *self, size_t place)
{
	self->world->saw[SAW_STARTED_ALONE]++;
	empty_disk(self->world, place);
	separate(self, UINT64_C(1) << place);
	start(self->world, place);
}

/* After a power loss, any number of hosts restart with empty disks, before they can reach the others. */
static void replace_disks(struct group_operator *self, size_t survivor)
{
	uint64_t emptied = rng_next(&self->rng) & ~(UINT64_C(1) << survivor);

	self->world->saw[SAW_DISKS_REPLACED]++;
	for (size_t place = 0; place < places(self); place++)
		world_crash(self->world, place, true);
	separate(self, chance(self, 4) ? 0 : emptied);
	for (size_t place = 0; place < places(self); place++) {
		if ((emptied >> place & 1) != 0)
			empty_disk(self->world, place);
		start(self->world, place);
	}
}

/* `recover` is run although the quorum is alive, perhaps on a directory that was restored from a backup. */
static void recover_needlessly(struct group_operator *self, size_t place)
{
	struct world *world = self->world;
	bool restores = self->backup.has_hard && chance(self, 2);

	place = restores ? self->backup_of : place;
	world_crash(world, place, true);
	if (restores) {
		world->saw[SAW_BACKUP_RESTORED]++;
		empty_disk(world, place);
		disk_copy(&self->backup, &world->place[place].disk);
	}
	recover(self, place);
	if (restores && id_equal(&world->place[place].disk.hard.lineage, &self->backup.hard.lineage))
		world_wipe(world, place); /* recover refused it, and an old copy must not vote */
	if (chance(self, 2))
		separate(self, UINT64_C(1) << place);
	start(world, place);
}

/* Two operators may discard each other's choice at the same time. */
static bool discard_any(struct group_operator *self, size_t place)
{
	struct profile history[GROUP_HISTORIES_MAX];
	size_t count = histories_at(self, place, history), chosen;

	if (count < 2)
		return false;
	chosen = (size_t)rng_below(&self->rng, count);
	if (discard(self, place, &history[chosen].lineage) == OK && self->world->place[place].group && chance(self, 2))
		(void)discard(self, place, &history[(chosen + 1) % count].lineage);
	return true;
}

bool operator_act(struct group_operator *self)
{
	static void (*const mistake[])(struct group_operator *, size_t) = {start_alone, replace_disks, recover_needlessly};
	struct world *world = self->world;
	size_t place = (size_t)rng_below(&self->rng, places(self));

	if (chance(self, 8) && discard_any(self, place))
		return true;
	if (!world->options.mistakes || world->place[place].dead || !chance(self, 4))
		return false;
	if (chance(self, 3)) {
		world->place[place].is_full = !world->place[place].is_full;
	} else if (chance(self, 4)) {
		disk_copy(&world->place[place].disk, &self->backup);
		self->backup_of = place;
	} else if (self->mistakes++ < MISTAKES_MAX) {
		world_say(world, "an operator's mistake (%zu)", place);
		mistake[rng_below(&self->rng, sizeof mistake / sizeof mistake[0])](self, place);
	}
	return true;
}

/* ---- repairs ---- */

static void upgrade_all(struct world *world)
{
	for (size_t place = 0; place < world->options.places; place++)
		world->place[place].is_excluded = true;
}

/* Repeats the same discard until that history is gone or the request is refused. */
static void resolve(struct group_operator *self)
{
	struct profile history[GROUP_HISTORIES_MAX];

	for (size_t place = 0; place < places(self) && !id_is_zero(&self->discarded); place++)
		if (self->world->place[place].group && discard(self, place, &self->discarded) == OK)
			return;
	self->discarded = (struct id){{0}};
	for (size_t place = 0; place < places(self); place++) {
		size_t count = histories_at(self, place, history);

		if (count > 1)
			self->discarded = history[rng_below(&self->rng, count)].lineage;
	}
}

static void recover_longest(struct group_operator *self)
{
	struct world *world = self->world;
	size_t best = places(self);
	uint64_t longest = 0, recoveries = world->saw[SAW_RECOVERED];

	for (size_t place = 0; place < places(self); place++) {
		uint64_t last = world->place[place].group ? oracle_applied_prefix(world->oracle, place) : 0;

		if (last > longest && world->options.preference[place] != PREFER_OBSERVER) {
			longest = last;
			best = place;
		}
	}
	if (best < places(self)) {
		world_crash(world, best, false);
		recover(self, best);
	}
	/* No member that may vote has any data, so the group is created again. */
	for (size_t place = 0; place < places(self) && world->saw[SAW_RECOVERED] == recoveries; place++)
		empty_disk(world, place);
	for (size_t place = 0; place < places(self); place++)
		start(world, place);
}

/* A member waits for the heir that it has met until it restarts, even if that history has lost all its disks. */
static void restart_if_heir_is_lost(struct group_operator *self, size_t place)
{
	struct world *world = self->world;
	struct profile history[GROUP_HISTORIES_MAX];

	if (histories_at(self, place, history) != 1 || !group_role_has_heir(world->place[place].group))
		return;
	world_crash(world, place, false);
	start(world, place);
}

void operator_repair(struct group_operator *self)
{
	struct world *world = self->world;

	if (self->healed_at == 0)
		self->healed_at = self->led_at = world->now;
	for (size_t place = 0; place < places(self); place++) {
		world->place[place].is_full = false;
		if (world->place[place].group && group_leads(world->place[place].group))
			self->led_at = world->now;
	}
	if (world->options.scattered && world->now > self->healed_at + PATIENCE)
		upgrade_all(world);
	release_upgrade_excluded(world);
	resolve(self);
	for (size_t place = 0; place < places(self) && world->now > self->healed_at + PATIENCE; place++)
		restart_if_heir_is_lost(self, place);
	if (oracle_is_damaged(world->oracle) && world->now > self->led_at + PATIENCE) {
		self->led_at = world->now;
		recover_longest(self);
	}
}
