/*
 * lock_links.c - see lock_sim.h.
 *
 * Each request and reply travels independently. A partition delays or drops it, and a request may arrive after a failover.
 */
#include "tests/sim/lock_sim.h"

#include "base/memory.h"
#include "wire/cbor.h"

#define PROMPT 200000   /* usec: maximum latency in quiet periods; a holder has about a second for two round trips */
#define AGAIN 300000    /* usec until a message blocked by a partition is retransmitted */

/* ---- events ---- */

void lockers_push(struct lockers *lockers, usec at, enum lock_event event, size_t token)
{
	world_push(lockers->world,
		(struct world_event){.at = at, .kind = EVENT_CLIENT, .lane = (uint8_t)event, .token = token});
}

usec lockers_latency(struct lockers *lockers)
{
	usec latency = 200 + world_exponential(&lockers->rng, lockers->world->calm ? 2000 : lockers->latency);

	return lockers->world->now < lockers->quiet_until && latency > PROMPT ? PROMPT : latency;
}

/* ---- messages ---- */

static size_t new_letter(struct lockers *lockers)
{
	size_t at = 0;

	while (at < lockers->letters && lockers->letter[at].host != LOCK_NOBODY)
		at++;
	if (at == lockers->letters)
		lockers->letter = memory_grow(lockers->letter, &lockers->letters_capacity, ++lockers->letters,
			sizeof *lockers->letter);
	return at;
}

bool lock_keeper_reached(const struct lockers *lockers, size_t number, size_t keeper)
{
	const struct place *member = &lockers->world->place[keeper];

	return member->group && member->paused_until <= lockers->world->now && (lockers->host[number].cut >> keeper & 1) == 0;
}

void lock_keeper_ask(struct lockers *lockers, size_t number, const struct lock_command *order)
{
	struct lock_host *host = &lockers->host[number];
	size_t at = new_letter(lockers);

	lockers->letter[at] = (struct lock_letter){.host = number,
		.life = host->life,
		.question = ++host->question,
		.keeper = host->keeper,
		.keeper_life = host->keeper_life,
		.is_order = order != NULL};
	if (order)
		lockers->letter[at].order = *order;
	lockers_push(lockers, lockers->world->now + lockers_latency(lockers), LOCK_LETTER, at);
}

/* Returns whether a message is delivered now. If not, it is retransmitted or lost. */
static bool comes_through(struct lockers *lockers, size_t at, enum lock_event event)
{
	struct lock_letter *letter = &lockers->letter[at];

	if ((lockers->host[letter->host].cut >> letter->keeper & 1) == 0)
		return true;
	if (rng_below(&lockers->rng, 20) == 0)
		letter->host = LOCK_NOBODY;
	else
		lockers_push(lockers, lockers->world->now + AGAIN, event, at);
	return false;
}

/* Whether the catalog shows a server in another history. The catalog lists the servers bonded with the queried one. */
static bool is_elsewhere(const struct lockers *lockers, size_t keeper, const struct group_member *member)
{
	const struct world *world = lockers->world;
	size_t place = world_place_of(world, &member->member.peer);
	const struct simulated_server *server = &lockers->server[place];

	return !member->up && world->place[keeper].side[place].up && server->is_running &&
		!id_is_zero(&server->machine.record.lineage) &&
		!id_equal(&server->machine.record.lineage, raft_lineage(group_raft(world->place[keeper].group)));
}

static bool knows_majority(const struct lockers *lockers, size_t keeper)
{
	const struct group *group = lockers->world->place[keeper].group;
	struct group_member member[GROUP_PLACES_MAX * 2];
	struct id named[GROUP_PLACES_MAX];
	struct group_status status;
	size_t members = 0, missing;

	for (size_t i = 0; i < lockers->named; i++)
		named[i] = lockers->world->place[i].peer;
	for (; members < GROUP_PLACES_MAX * 2 && group_member_at(group, members, &member[members]); members++)
		member[members].voter &= !is_elsewhere(lockers, keeper, &member[members]);
	group_status(group, &status);
	return locker_trusts(named, lockers->named, member, members, &missing) && status.online;
}

static void answer(struct lockers *lockers, size_t at)
{
	lockers_push(lockers, lockers->world->now + lockers_latency(lockers), LOCK_ANSWER, at);
}

void lock_keeper_letter(struct lockers *lockers, size_t at)
{
	struct lock_letter *letter = &lockers->letter[at];
	struct world *world = lockers->world;
	struct place *member = &world->place[letter->keeper];
	struct buffer encoded = {0};

	if (!comes_through(lockers, at, LOCK_LETTER))
		return;
	if (!member->group || member->life != letter->keeper_life || member->leaving) {
		letter->host = LOCK_NOBODY;
		return;
	}
	if (!letter->is_order) {
		letter->agrees = knows_majority(lockers, letter->keeper);
		answer(lockers, at);
		return;
	}
	letter->is_asked = true;
	lock_command_encode(&letter->order, &encoded);
	group_propose(member->group, world_clock(world, letter->keeper), at + 1, buffer_bytes(&encoded));
	buffer_fini(&encoded);
	world_turn(world, letter->keeper);
}

static void deliver_answer(struct lockers *lockers, size_t at)
{
	struct lock_letter letter = lockers->letter[at];

	if (!comes_through(lockers, at, LOCK_ANSWER))
		return;
	lockers->letter[at].host = LOCK_NOBODY;
	lock_host_hear(lockers, &letter);
}

void lockers_event(struct lockers *lockers, const struct world_event *event)
{
	struct world *world = lockers->world;
	enum lock_event kind = (enum lock_event)event->lane;
	struct world_event later = *event;
	size_t host = (size_t)event->token;

	if (kind == LOCK_LETTER)
		later.at = world->place[lockers->letter[event->token].keeper].paused_until;
	else if (kind == LOCK_ANSWER)
		host = lockers->letter[event->token].host;
	if (kind != LOCK_LETTER && kind != LOCK_JOB && kind != LOCK_EXIT)
		later.at = lockers->host[host].paused_until;
	if (kind != LOCK_JOB && later.at > world->now) {     /* keeps its sequence number, and so its order */
		world_push(world, later);
		return;
	}
	switch (kind) {
	case LOCK_STEP:
		lock_host_step(lockers, host);
		break;
	case LOCK_JOB:
		lock_host_job(lockers, host);
		break;
	case LOCK_BEGIN:
		lock_host_begin(lockers, host);
		break;
	case LOCK_LETTER:
		lock_keeper_letter(lockers, (size_t)event->token);
		break;
	case LOCK_ANSWER:
		deliver_answer(lockers, (size_t)event->token);
		break;
	case LOCK_WAKE:
		lock_host_woken(lockers, host);
		break;
	case LOCK_CUT:
		lockers->host[host].cut = lockers->held ? 0 : UINT64_MAX;    /* no cut after the heal */
		break;
	case LOCK_EXIT:
		lock_servers_exit(lockers, (size_t)event->token);
		break;
	}
}

/* ---- facts from servers ---- */

/* Wakes the new holder if it is subscribed at this server. */
static void tell_turn(struct lockers *lockers, size_t keeper, struct bytes change)
{
	struct cbor in;
	struct id holder, owner;
	size_t number;

	cbor_init(&in, change);
	cbor_array_of(&in, 2);
	(void)cbor_bytes(&in);
	holder = cbor_id(&in);
	lockers->turn_at = lockers->world->now;
	number = (size_t)holder.byte[0] | (size_t)holder.byte[1] << 8;
	if (cbor_end(&in) != OK || number >= lockers->hosts) {
		world_fail(lockers->world, "a lock is given to nobody");
		return;
	}
	owner = lock_host_owner(number, lockers->host[number].life);
	if (lockers->host[number].keeper == keeper && id_equal(&holder, &owner) && lock_keeper_reached(lockers, number, keeper))
		lockers_push(lockers, lockers->world->now + lockers_latency(lockers), LOCK_WAKE, number);
}

bool lockers_fact(struct lockers *lockers, size_t keeper, const struct group_fact *fact)
{
	struct lock_letter *letter;

	if (fact->kind == GROUP_CHANGED)
		tell_turn(lockers, keeper, blob_bytes(fact->bytes));
	if (lock_servers_fact(lockers, keeper, fact))
		return true;
	if (fact->kind != GROUP_RESULT)
		return fact->kind == GROUP_CHANGED;
	letter = &lockers->letter[fact->ticket - 1];
	letter->is_asked = false;
	letter->is_known = fact->reason == OK && fact->bytes &&
		lock_standing_decode(blob_bytes(fact->bytes), &letter->standing) == OK;
	lockers->world->saw[SAW_HOLDER_EXPIRED] += letter->is_known && letter->standing.is_open && letter->standing.wait > 0;
	answer(lockers, (size_t)fact->ticket - 1);
	return true;
}

void lockers_life_ended(struct lockers *lockers, size_t keeper)
{
	for (size_t i = 0; i < lockers->letters; i++)
		if (lockers->letter[i].is_asked && lockers->letter[i].keeper == keeper)
			lockers->letter[i] = (struct lock_letter){.host = LOCK_NOBODY};
	lock_servers_life_ended(lockers, keeper);
}
