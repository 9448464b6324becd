/* pool_sim_daemon.c - drives replica_life.h and drain_control.h on a host of pool_sim.h, and judges their operations. */
#include <string.h>

#include "core/base/minmax.h"
#include "tests/sim/pool_sim.h"

static constexpr size_t OPENING_MAX = 3;
static constexpr msec OPEN_TIME_MAX = 150;
static constexpr msec SLOW_OPEN_TIME = HEALTH_PATIENCE + 1000;
static constexpr msec MARKER_TIME_MAX = 200;
static constexpr msec BACKOFF_MAX = 300000;

static struct sim_pool_host *host_of(const struct replica_life *life)
{
	return life->driver;
}

static size_t index_of(const struct replica_life *life)
{
	size_t n = 0;

	if (life->source == SOURCE_REGISTRY)
		return POOL_SIM_REGISTRY;
	while (&host_of(life)->hosted[n].life != life)
		n++;
	return n;
}

static struct sim_hosted *hosted_of(struct replica_life *life)
{
	return LIST_OF(life, struct sim_hosted, life);
}

static const struct sim_entry *last_of(const struct sim_pool_host *host, size_t n)
{
	return n == POOL_SIM_REGISTRY ? nullptr : host->disk.directory[n].last;
}

static bool has_trouble(const struct replica_life *life, uint64_t percent)
{
	struct sim_pool_host *host = host_of(life);

	return life->source != SOURCE_REGISTRY && host->sim->now < host->troubled_until && pool_sim_chance(host->sim, percent);
}

/* ---- queries ---- */

static uint64_t buffer_room(const struct replica_life *life)
{
	return pool_sim_is_small(host_of(life)) ? 0 : LIFE_OPEN_SIZE;
}

static uint64_t state_room(const struct replica_life *life)
{
	const struct pool_room room = pool_sim_measure(host_of(life));

	return u64_min(room.disk_free, room.memory_spare);
}

static bool has_group(const struct replica_life *)
{
	return true;
}

static bool is_empty(const struct replica_life *life)
{
	const struct sim_entry *last = last_of(host_of(life), index_of(life));

	return !last || last->writes == 0;
}

static enum drain_state find_drain_state(const struct replica_life *life, msec, bool is_forced)
{
	const struct sim_pool_host *host = host_of(life);

	if (life->source != SOURCE_REGISTRY)
		return pool_group_drain_state(host, index_of(life), is_forced);
	if (host->sim->registry[host->side].history == 0)
		return DRAIN_NO_LEADER;
	return host->replica[POOL_SIM_REGISTRY].is_observer ? DRAIN_DONE : DRAIN_MOVING;
}

static enum pool_prospect find_prospect(const struct replica_life *life)
{
	const struct sim_pool_host *host = host_of(life);

	if (!pool_daemon_has_registry(host))
		return PROSPECT_NO_RECORD;
	return pool_retirement_prospect(registry_of(&host->registry), host->sim->store[index_of(life)].generation,
		&host->disk.key);
}

static bool is_awaited(const struct replica_life *life)
{
	const struct sim_pool_host *host = host_of(life);

	return pool_daemon_has_registry(host) &&
		pool_retirement_is_awaited(registry_of(&host->registry), host->sim->store[index_of(life)].generation,
			&host->disk.key);
}

static bool expects_copies(const struct replica_life *life)
{
	return pool_agent_expects_copies(&host_of(life)->agent);
}

/* ---- opening ---- */

static void note_failure(struct replica_life *life)
{
	struct sim_hosted *hosted = hosted_of(life);
	struct pool_sim *sim = host_of(life)->sim;

	hosted->pause = life->shortage.phase != SHORTAGE_NONE ? 0 : msec_min(msec_max(2 * hosted->pause, 1000), BACKOFF_MAX);
	hosted->paused_until = sim->now + hosted->pause;
	sim->tally.failed_replicas++;
}

static enum life_owner find_owner(struct replica_life *life)
{
	return life->source == SOURCE_LINE && has_trouble(life, 20) ? OWNER_IS_RUNNING : OWNER_IS_SELF;
}

static void correct(struct replica_life *life)
{
	hosted_of(life)->paused_until = 0;
}

static bool begin_open(struct replica_life *life)
{
	struct sim_pool_host *host = host_of(life);
	struct sim_hosted *hosted = hosted_of(life);
	struct pool_sim *sim = host->sim;
	size_t opening = 0;

	LIST_EACH_OF (const struct sim_hosted, other, life.place, &host->replicas.lives)
		opening += other->opened_at != 0;
	pool_sim_require(sim, opening < OPENING_MAX, "too many replicas are opened at once");
	pool_sim_require(sim, sim->now >= hosted->paused_until, "a replica was opened again before the end of its backoff");
	pool_sim_require(sim, !hosted->had_history || life->must_join, "a replica that had a history may bootstrap another");
	pool_sim_require(sim, host->drain.marker != MARKER_DONE, "a drained host has opened a replica");
	pool_sim_require(sim, !hosted->has_left, "a replica was opened again after it had left");
	if (has_trouble(life, 20)) {
		note_failure(life);
		return false;
	}
	hosted->opened_at = sim->now + (has_trouble(life, 10) ? SLOW_OPEN_TIME : (msec)rng_below(&sim->rng, OPEN_TIME_MAX));
	return true;
}

static void serve(struct sim_pool_host *host, size_t n)
{
	struct sim_hosted *hosted = &host->hosted[n];
	const struct sim_entry *last = last_of(host, n);

	hosted->opened_at = 0;
	replica_life_on_open(&hosted->life, host->sim->now, true);
	host->replica[n] = (struct sim_replica){.is_open = true,
		.may_bootstrap = hosted->is_founder && !hosted->life.must_join,
		.sole_voter = hosted->life.source == SOURCE_LINE ? SOLE_VOTER_LEADS : SOLE_VOTER_WAITS};
	pool_sim_trace(host, "opens", n);
	if (hosted->life.source != SOURCE_LINE)
		pool_agent_on_reopened(&host->agent, host->sim->now,
			n == POOL_SIM_REGISTRY ? 0 : host->sim->store[n].generation);
	if (last && !pool_sim_has_room(host, n, last->size))
		pool_daemon_outgrow(host, n, last->size);
}

static void end_open(struct replica_life *life)
{
	if (!has_trouble(life, 50)) {
		serve(host_of(life), index_of(life));
		return;
	}
	if (has_trouble(life, 30))
		life->shortage = (struct memory_shortage){.phase = SHORTAGE_LOAD, .needed = LIFE_OPEN_SIZE};
	hosted_of(life)->opened_at = 0;
	note_failure(life);
	pool_sim_trace(host_of(life), "fails to open", index_of(life));
	replica_life_on_open(life, host_of(life)->sim->now, false);
}

/* ---- leaving and closing ---- */

static void probe(struct replica_life *life, msec now, msec began_at)
{
	pool_sim_require(host_of(life)->sim, began_at > 0 && began_at <= now, "a probe belongs to no drain");
}

static void give_up_vote(struct sim_pool_host *host, size_t n, bool yields)
{
	host->replica[n].is_observer = yields;
	if (yields && n != POOL_SIM_REGISTRY)
		host->sim->store[n].may_shrink = true;
}

static void yield_vote(struct replica_life *life, msec, bool yields)
{
	struct sim_pool_host *host = host_of(life);
	const enum drain_marker marker = host->drain.marker;

	pool_sim_require(host->sim, !yields || (marker >= MARKER_ACTIVE && marker <= MARKER_DONE),
		"a replica has given up its vote without an accepted drain");
	pool_sim_require(host->sim, !yields || !replica_life_is_placed(life) || marker == MARKER_ACTIVE_FORCED,
		"a drain without --force has taken the vote of a placed store that was not moved");
	give_up_vote(host, index_of(life), yields);
}

static void advance_handover(struct replica_life *life, msec now)
{
	life->handover.due = now + 100;
	life->handover.is_done = pool_group_hand_over(host_of(life), index_of(life), life->handover.voters);
}

/* Like group_removal_turn. */
static void advance_removal(struct replica_life *life, msec now)
{
	struct group_removal *removal = &life->removal;

	removal->began_at = removal->began_at != 0 ? removal->began_at : now;
	removal->due = now + 100;
	removal->drain = find_drain_state(life, now, true);
	give_up_vote(host_of(life), index_of(life), removal->drain == DRAIN_MOVING);
	if (removal->drain == DRAIN_DONE)
		removal->phase = REMOVAL_DONE;
	else if (removal->drain == DRAIN_NO_LEADER)
		removal->phase = REMOVAL_NO_QUORUM;
	else if (removal->drain == DRAIN_ONLY_COPY || now >= removal->began_at + 5000)
		removal->phase = REMOVAL_BLOCKED;
}

static void end_group(struct sim_pool_host *host, size_t n, enum life_end end)
{
	host->replica[n] = (struct sim_replica){};
	replica_life_on_end(&host->hosted[n].life, end);
}

static void check_registry_is_last(struct sim_pool_host *host)
{
	LIST_EACH_OF (const struct replica_life, other, place, &host->replicas.lives)
		pool_sim_require(host->sim,
			!replica_life_is_placed(other) || host->drain.marker == MARKER_ACTIVE_FORCED || other->is_drained,
			"the registry has left before a store that the pool must move");
}

static void leave(struct replica_life *life, msec)
{
	struct sim_pool_host *host = host_of(life);
	const size_t n = index_of(life);

	pool_sim_trace(host, "leaves", n);
	if (n == POOL_SIM_REGISTRY)
		check_registry_is_last(host);
	else if (life->removal.phase != REMOVAL_NO_QUORUM)
		pool_sim_require(host->sim,
			is_empty(life) || !pool_log_has_voter(last_of(host, n), host->disk.directory[n].incarnation),
			"a replica with data has left with its vote");
	host->sim->tally.released += life->is_drained && replica_life_is_placed(life);
	hosted_of(life)->had_history |= life->is_drained && !is_empty(life);
	hosted_of(life)->has_left = true;
	end_group(host, n, END_LEFT);
}

static void close_replica(struct replica_life *life)
{
	pool_sim_require(host_of(life)->sim, hosted_of(life)->opened_at == 0, "a replica was closed while it was being opened");
	host_of(life)->replica[index_of(life)] = (struct sim_replica){};
}

static void report(struct replica_life *life, enum life_news news)
{
	host_of(life)->sim->tally.slow_opens += news == NEWS_SLOW;
	host_of(life)->sim->tally.removed_lines += news == NEWS_REMOVED;
}

static const struct life_ops driver = {.buffer_room = buffer_room,
	.state_room = state_room,
	.has_group = has_group,
	.is_empty = is_empty,
	.drain_state = find_drain_state,
	.prospect = find_prospect,
	.is_awaited = is_awaited,
	.expects_copies = expects_copies,
	.find_owner = find_owner,
	.correct = correct,
	.open = begin_open,
	.probe = probe,
	.yield = yield_vote,
	.advance_handover = advance_handover,
	.advance_removal = advance_removal,
	.leave = leave,
	.close = close_replica,
	.report = report};

/* ---- the drain ---- */

static void survey_host(struct sim_pool_host *host, struct drain_survey *survey)
{
	const struct life_label label = {"set", "s", "fits on no other host", false};

	LIST_EACH_OF (struct replica_life, life, place, &host->replicas.lives)
		replica_life_survey(life, host->sim->now, &label, survey);
	for (size_t n = 0; n < host->sim->stores; n++) /* like unserved_votes_survey */
		if (!host->hosted[n].life.host && host->sim->store[n].origin != ORIGIN_RETIRED &&
			host->disk.directory[n].placement.record.generation != 0 &&
			pool_log_has_voter(host->sim->store[n].head, host->disk.directory[n].incarnation))
			drain_survey_add_unserved(survey, label.kind, label.name, UNSERVED_VOTER);
}

static bool can_leave(const struct sim_pool_host *host, size_t n, bool is_forced)
{
	const struct replica_life *life = &host->hosted[n].life;

	if (!host->replica[n].is_open)
		return true;
	if (replica_life_is_placed(life))
		return is_forced || find_prospect(life) <= PROSPECT_AWAITS_HOST;
	const enum drain_state state = pool_group_drain_state(host, n, is_forced);

	return state != DRAIN_ONLY_COPY && state != DRAIN_ONE_VOTER;
}

static void check_verdict(struct sim_pool_host *host, enum drain_marker next)
{
	bool is_accepted = next == MARKER_ACTIVE || next == MARKER_ACTIVE_FORCED;

	for (size_t n = 0; n < host->sim->stores; n++) {
		pool_sim_require(host->sim, next != MARKER_DONE || !host->replica[n].is_open,
			"a drain has ended while a replica was open");
		pool_sim_require(host->sim, !is_accepted || can_leave(host, n, next == MARKER_ACTIVE_FORCED),
			"a drain was accepted although it cannot leave a store");
	}
	host->sim->tally.drains += next == MARKER_DONE;
	host->sim->tally.refused_drains += next == MARKER_REFUSED;
}

static void poll_marker(struct sim_pool_host *host)
{
	const msec now = host->sim->now;
	struct drain_survey survey;

	if (drain_control_on_read(&host->drain, host->disk.marker, false) == FINDING_IS_LOST)
		host->disk.marker = host->drain.marker;
	if (drain_control_begin_poll(&host->drain, now, &survey))
		survey_host(host, &survey);
	host->next_marker = drain_control_end_poll(&host->drain, now, &survey, false).next;
	drain_control_check(&host->drain);
	drain_survey_fini(&survey);
	if (host->next_marker == host->drain.marker)
		return;
	check_verdict(host, host->next_marker);
	host->marker_moved_at = now + (msec)rng_below(&host->sim->rng, MARKER_TIME_MAX);
}

static void move_marker(struct sim_pool_host *host, enum drain_marker to)
{
	static const char *const events[MARKERS] = {[MARKER_NONE] = "has resumed",
		[MARKER_ACTIVE] = "drains",
		[MARKER_ACTIVE_FORCED] = "drains with --force",
		[MARKER_DONE] = "is drained",
		[MARKER_REFUSED] = "refuses the drain"};

	host->marker_moved_at = 0;
	if (host->disk.marker != host->drain.marker || to == host->drain.marker)
		return;
	host->disk.marker = to;
	drain_control_on_moved(&host->drain, to);
	pool_sim_trace(host, events[to], POOL_SIM_STORES);
}

void pool_daemon_drain_turn(struct sim_pool_host *host)
{
	const msec now = host->sim->now;

	if (host->marker_moved_at == 0 && now >= host->drain.poll_at)
		poll_marker(host);
	if (host->marker_moved_at != 0 && now >= host->marker_moved_at)
		move_marker(host, host->next_marker);
	const enum drain_mode mode = drain_control_mode(&host->drain);

	if (mode == DRAIN_OFF && host->replicas.drain != DRAIN_OFF)
		LIST_EACH_OF (struct sim_hosted, hosted, life.place, &host->replicas.lives)
			hosted->has_left &= hosted->life.handover.is_done;
	life_host_set_drain(&host->replicas, mode);
	if (mode == DRAIN_FORCED && now % 1000 == 0)
		pool_agent_wake(&host->agent, now);
}

/* ---- the host ---- */

void pool_daemon_start(struct sim_pool_host *host)
{
	memset(host->hosted, 0, sizeof host->hosted);
	host->drain = (struct drain_control){};
	(void)drain_control_on_read(&host->drain, host->disk.marker, false);
	move_marker(host, drain_control_first_move(&host->drain, false));
	life_host_init(&host->replicas, &driver, OPENING_MAX);
	life_host_set_drain(&host->replicas, drain_control_mode(&host->drain));
	pool_daemon_add(host, POOL_SIM_REGISTRY, SOURCE_REGISTRY);
}

static void step_life(struct sim_pool_host *host, struct sim_hosted *hosted)
{
	struct replica_life *life = &hosted->life;
	const uint64_t needed = life->phase == LIFE_TOO_LARGE && !life->has_correction ? life->shortage.needed : 0;

	if (hosted->opened_at != 0 && host->sim->now >= hosted->opened_at)
		end_open(life);
	if (!replica_life_turn(life, host->sim->now)) {
		*hosted = (struct sim_hosted){};
		return;
	}
	if (needed > 0 && life->phase != LIFE_TOO_LARGE && life->shortage.phase == SHORTAGE_NONE)
		pool_sim_require(host->sim, state_room(life) > needed,
			"a replica that did not fit was opened without more room");
	if (host->replica[hosted - host->hosted].leader) {
		replica_life_on_online(life);
		hosted->pause = 0;
	}
	if (life->removal.phase == REMOVAL_BLOCKED && pool_sim_chance(host->sim, 10)) /* as after a restart */
		(void)pool_daemon_discard(host, (size_t)(hosted - host->hosted));
}

void pool_daemon_turn(struct sim_pool_host *host)
{
	LIST_EACH_OF_SAFE (struct sim_hosted, hosted, life.place, &host->replicas.lives)
		step_life(host, hosted);
	life_host_check(&host->replicas);
}

bool pool_daemon_is_busy(const struct sim_pool_host *host)
{
	LIST_EACH_OF (const struct replica_life, life, place, &host->replicas.lives)
		if (life->phase == LIFE_OPENING || life->phase > LIFE_SERVED ||
			replica_life_deadline(life) < host->sim->now + 1000)
			return true;
	return host->disk.marker != MARKER_NONE;
}

bool pool_daemon_has_registry(const struct sim_pool_host *host)
{
	return host->replica[POOL_SIM_REGISTRY].is_open;
}

/* ---- one replica ---- */

void pool_daemon_add(struct sim_pool_host *host, size_t n, enum life_source source)
{
	struct sim_hosted *hosted = &host->hosted[n];

	if (hosted->life.host) {
		replica_life_adopt(&hosted->life, host->sim->now);
		hosted->paused_until = 0;
		hosted->has_left &= hosted->life.is_drained;
	} else {
		replica_life_init(&hosted->life, &host->replicas, source, host);
	}
}

void pool_daemon_found(struct sim_pool_host *host, size_t n)
{
	pool_daemon_add(host, n, SOURCE_LINE);
	step_life(host, &host->hosted[n]);
	serve(host, n);
	host->replica[n].may_bootstrap = true;
}

bool pool_daemon_discard(struct sim_pool_host *host, size_t n)
{
	if (!replica_life_discard(&host->hosted[n].life, host->sim->now))
		return false;
	host->hosted[n] = (struct sim_hosted){};
	return true;
}

void pool_daemon_drop(struct sim_pool_host *host, size_t n)
{
	if (!host->is_up || !host->hosted[n].life.host)
		return;
	if (host->hosted[n].opened_at != 0)
		end_open(&host->hosted[n].life);
	(void)pool_daemon_discard(host, n);
}

void pool_daemon_reload(struct sim_pool_host *host)
{
	LIST_EACH_OF (struct replica_life, life, place, &host->replicas.lives) {
		replica_life_drop_line(life);
		if (life->source == SOURCE_LINE && host->has_line[index_of(life)])
			replica_life_keep_line(life, pool_sim_chance(host->sim, 50));
		replica_life_on_reload(life, host->sim->now);
	}
	pool_agent_wake(&host->agent, host->sim->now);
}

void pool_daemon_outgrow(struct sim_pool_host *host, size_t n, struct pool_size size)
{
	const struct sim_directory *directory = &host->disk.directory[n];
	struct replica_life *life = &host->hosted[n].life;

	if (!host->replica[n].is_open)
		return;
	pool_sim_trace(host, "has no room for", n);
	life->shortage = (struct memory_shortage){.phase = directory->last ? SHORTAGE_GROWTH : SHORTAGE_FETCH,
		.needed = u64_max(size.disk, size.memory),
		.has_no_vote = !pool_log_has_voter(directory->last, directory->incarnation)};
	note_failure(life);
	end_group(host, n, END_FAILED);
	pool_agent_wake(&host->agent, host->sim->now);
}

void pool_daemon_halt(struct sim_pool_host *host, size_t n)
{
	if (!host->replica[n].is_open)
		return;
	pool_sim_trace(host, "has an I/O error in", n);
	host->hosted[n].had_history |= last_of(host, n) != nullptr;
	note_failure(&host->hosted[n].life);
	end_group(host, n, END_DISK_FAILED);
}
