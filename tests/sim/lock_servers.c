/*
 * lock_servers.c - see lock_sim.h.
 *
 * Each server runs locks/lock_server.h as program/locks/lock_service.c does.
 */
#include "tests/sim/lock_sim.h"

#include "core/base/check.h"
#include "stores/locks/lock_recovery.h"
#include "consensus/member/group_role.h"

static void store_record(struct lockers *lockers, size_t place)
{
	struct simulated_server *server = &lockers->server[place];

	if (!server->machine.is_changed)
		return;
	server->machine.is_changed = false;
	buffer_clear(&server->record);
	if (lockers->world->options.durable[place])
		lock_record_encode(&server->machine.record, &server->record);
}

static struct lock_record stored_record(const struct lockers *lockers, size_t place)
{
	const struct buffer *stored = &lockers->server[place].record;
	struct lock_record record = {.peer = lockers->world->place[place].peer};
	enum error error = stored->size > 0 ? lock_record_decode(buffer_bytes(stored), &record) : OK;

	ASSERT(error == OK);
	return record;
}

static void check_founding(struct lockers *lockers, size_t place)
{
	struct simulated_server *server = &lockers->server[place];
	const struct world *world = lockers->world;
	struct founding_evidence evidence = {.options = *server->founding_options, .nodes = 1};

	for (size_t other = 0; other < world->options.places; other++) {
		const struct id *history = &lockers->server[other].machine.record.lineage;
		bool is_connected = world->place[place].side[other].up;
		bool is_listed = other != place && (is_connected || (lockers->has_relay && world->place[other].group));

		evidence.nodes += is_listed;
		evidence.has_met_other |= is_listed;
		evidence.has_silent_peer |= (server->names >> other & 1) != 0 && !is_connected;
		if (is_listed && !id_is_zero(history)) {
			evidence.has_unreached_server |= !is_connected;
			evidence.has_rival |= !id_equal(history, &server->machine.record.lineage);
		}
	}
	lock_founding_check(&server->founding, world_clock(world, place), &evidence);
	server->founding_at = world_clock(world, place) + LOCK_FOUNDING_CHECK_EVERY;
}

/* The world has no hook for starting a member, so the server starts in the member's first turn. */
static void begin(struct lockers *lockers, size_t place)
{
	struct simulated_server *server = &lockers->server[place];
	struct world *world = lockers->world;
	struct lock_record record = stored_record(lockers, place);

	server->is_running = true;
	lock_server_init(&server->machine, &record);
	server->machine.is_sure = !server->is_marked;
	server->is_marked |= world->options.durable[place];
	server->founding_at = MSEC_NEVER;
	if (server->founding_options) {
		lock_founding_init(&server->founding, &server->machine, world->place[place].group);
		check_founding(lockers, place);
	}
	lock_server_attach(&server->machine, world_clock(world, place), world->place[place].group);
}

void lock_servers_life_ended(struct lockers *lockers, size_t place)
{
	struct simulated_server *server = &lockers->server[place];

	if (server->is_running)
		lock_server_fini(&server->machine);
	server->is_running = false;
}

/* ---- turns ---- */

static bool is_named(const struct lockers *lockers, size_t place)
{
	const struct world *world = lockers->world;

	for (size_t other = 0; other < world->options.places; other++)
		if ((lockers->server[other].names >> place & 1) != 0 && world->place[place].side[other].up)
			return true;
	return false;
}

static void count_events(struct lockers *lockers, size_t place)
{
	const struct state *state = group_state(lockers->world->place[place].group);
	struct simulated_server *server = &lockers->server[place];
	bool is_open = lock_state_is_open(state);

	lockers->world->saw[SAW_LOCKS_OPENED] += is_open && !server->was_open;
	lockers->world->saw[SAW_LOCKS_PAUSED] += server->was_open && lock_state_pause(state).number != 0;
	lockers->has_paused |= server->machine.record.owed.has_holder || lock_state_pause(state).number != 0;
	server->was_open = is_open;
}

bool lockers_lead(struct lockers *lockers, size_t place)
{
	struct simulated_server *server = &lockers->server[place];
	struct world *world = lockers->world;
	bool has_acted = !server->is_running;

	if (!server->is_running)
		begin(lockers, place);
	if (is_named(lockers, place))
		lock_server_named(&server->machine);
	if (world_clock(world, place) >= server->founding_at) {
		check_founding(lockers, place);
		has_acted = true;
	}
	has_acted |= lock_server_turn(&server->machine, world_clock(world, place), world->place[place].group);
	store_record(lockers, place);
	count_events(lockers, place);
	return has_acted;
}

msec lockers_deadline(const struct lockers *lockers, size_t place)
{
	const struct simulated_server *server = &lockers->server[place];

	if (!server->is_running)
		return MSEC_NEVER;
	msec at = msec_min(server->founding_at, lock_server_deadline(&server->machine, lockers->world->place[place].group));

	return at == server->machine.leave_by ? MSEC_NEVER : at; /* LOCK_EXIT fires then */
}

bool lock_servers_fact(struct lockers *lockers, size_t place, const struct group_fact *fact)
{
	struct simulated_server *server = &lockers->server[place];
	struct world *world = lockers->world;

	if (fact->kind != GROUP_LEFT)
		return server->is_running && lock_server_on_fact(&server->machine, world_clock(world, place), fact);
	world->saw[SAW_VISITOR_LEFT] += !group_role(world->place[place].group).is_voter;
	server->exit_at = world->now;
	lockers_push(lockers, world->now, LOCK_EXIT, place);
	return true;
}

/* ---- operators ---- */

void lock_servers_exit(struct lockers *lockers, size_t place)
{
	struct world *world = lockers->world;

	if (!world->place[place].group || !world->place[place].leaving || world->now < lockers->server[place].exit_at)
		return;
	lockers->server[place].is_marked &= !lockers->server[place].machine.is_sure;
	world_crash(world, place, false);
	world->place[place].leaving = false;
	for (size_t other = 0; other < world->options.places; other++) {
		if (!world->place[other].group)
			continue;
		group_peer_expected(world->place[other].group, world_clock(world, other), &world->place[place].peer, false);
		world_turn(world, other);
	}
}

void lock_servers_stop(struct lockers *lockers, size_t place, bool retires)
{
	struct simulated_server *server = &lockers->server[place];
	struct world *world = lockers->world;
	struct place *member = &world->place[place];
	bool was_permanent;

	if (!member->group || member->leaving || member->paused_until > world->now)
		return;
	was_permanent = server->machine.record.is_founder || server->machine.record.is_named;
	if (retires)
		lock_server_retire(&server->machine, world_clock(world, place), member->group);
	else if (lock_server_stop(&server->machine, world_clock(world, place), member->group) && was_permanent)
		world_fail(world, "permanent server %zu leaves the group when it stops", place);
	world->saw[SAW_SERVER_RETIRED] += retires;
	if (server->machine.is_leaving)
		oracle_left(world->oracle);
	member->leaving = true;
	server->exit_at = world->now + (server->machine.is_leaving ? LOCK_SERVER_LEAVE_MAX * 1000 : 0);
	lockers_push(lockers, server->exit_at, LOCK_EXIT, place);
	world_turn(world, place);
}

void lock_servers_wipe(struct lockers *lockers, size_t place)
{
	world_wipe(lockers->world, place);
	buffer_clear(&lockers->server[place].record);
	lockers->server[place].is_marked = false;
}

void lock_servers_save(struct lockers *lockers, size_t place)
{
	struct simulated_server *server = &lockers->server[place];

	ASSERT(server->is_running && server->is_marked);
	world_say(lockers->world, "save the disk of %zu", place);
	disk_copy(&lockers->world->place[place].disk, &server->saved_disk);
	buffer_assign(&server->saved_record, buffer_bytes(&server->record));
}

void lock_servers_roll_back(struct lockers *lockers, size_t place)
{
	struct simulated_server *server = &lockers->server[place];
	struct world *world = lockers->world;

	world_crash(world, place, true);
	world_say(world, "roll back the disk of %zu", place);
	disk_copy(&server->saved_disk, &world->place[place].disk);
	buffer_assign(&server->record, buffer_bytes(&server->saved_record));
	server->is_marked = world->is_rolled_back = true;
	world->saw[SAW_BACKUP_RESTORED]++;
}

/* A crash may lose the request. The operator then runs the command again. */
msec lock_servers_recover(struct lockers *lockers, size_t place)
{
	struct world *world = lockers->world;
	struct disk *disk = &world->place[place].disk;
	struct lock_record record = stored_record(lockers, place);
	msec grace;

	oracle_damaged(world->oracle, place);
	do {
		struct image image = {0};

		(void)disk_image(disk, &image);
		disk_accept(world, place, lock_recovery_plan(&image, rng_next(&lockers->rng), &record));
		image_fini(&image);
		disk_crash(world, place);
	} while (!id_equal(&disk->hard.lineage, &record.lineage));
	buffer_clear(&lockers->server[place].record);
	lock_record_encode(&record, &lockers->server[place].record);
	grace = (msec)record.owed.grace;
	lock_record_fini(&record);
	world->starters += world->options.expect;   /* recovery overrides --expect */
	world->saw[SAW_LOCKS_RECOVERED]++;
	return grace;
}
