/*
 * lock_links.c - see lock_sim.h.
 *
 * Each request and reply travels independently. A partition delays or drops it, and a request may arrive after a failover.
 */
#include "tests/sim/lock_sim.h"

#include "core/base/memory.h"
#include "consensus/member/group_role.h"
#include "core/wire/cbor.h"

#define QUIET_LATENCY_MAX 200000 /* usec: maximum latency in quiet periods; a holder has about a second for two round trips */
#define RETRANSMIT_DELAY 300000 /* usec until a message blocked by a partition is retransmitted */

/* ---- events ---- */

void lockers_push(struct lockers *lockers, usec at, enum lock_event event, size_t token)
{
	world_push(lockers->world,
		(struct world_event){.at = at, .kind = EVENT_CLIENT, .lane = (uint8_t)event, .token = token});
}

usec lockers_latency(struct lockers *lockers)
{
	usec latency = 200 + world_exponential(&lockers->rng, lockers->world->calm ? 2000 : lockers->latency);

	return lockers->world->now < lockers->quiet_until && latency > QUIET_LATENCY_MAX ? QUIET_LATENCY_MAX : latency;
}

/* ---- messages ---- */

static size_t new_message(struct lockers *lockers)
{
	size_t at = 0;

	while (at < lockers->messages && lockers->message[at].host != LOCK_NONE)
		at++;
	if (at == lockers->messages)
		lockers->message = memory_grow(lockers->message, &lockers->messages_capacity, ++lockers->messages,
			sizeof *lockers->message);
	return at;
}

bool lock_link_is_up(const struct lockers *lockers, size_t number, size_t server_id)
{
	const struct place *member = &lockers->world->place[server_id];

	return member->group && member->paused_until <= lockers->world->now &&
		(lockers->host[number].cut >> server_id & 1) == 0;
}

void lock_link_send(struct lockers *lockers, size_t number, const struct lock_command *proposal)
{
	struct lock_host *host = &lockers->host[number];
	size_t at = new_message(lockers);

	lockers->message[at] = (struct lock_message){.host = number,
		.life = host->life,
		.request_id = ++host->request_id,
		.server_id = host->server_id,
		.server_life = host->server_life,
		.is_proposal = proposal != NULL};
	if (proposal)
		lockers->message[at].proposal = *proposal;
	lockers_push(lockers, lockers->world->now + lockers_latency(lockers), LOCK_REQUEST, at);
}

/* Returns whether a message is delivered now. If not, it is retransmitted or lost. */
static bool is_delivered(struct lockers *lockers, size_t at, enum lock_event event)
{
	struct lock_message *message = &lockers->message[at];

	if ((lockers->host[message->host].cut >> message->server_id & 1) == 0)
		return true;
	if (rng_below(&lockers->rng, 20) == 0)
		message->host = LOCK_NONE;
	else
		lockers_push(lockers, lockers->world->now + RETRANSMIT_DELAY, event, at);
	return false;
}

struct asked_server {
	const struct lockers *lockers;
	size_t place;
};

/* The catalog lists the servers bonded with the queried one. */
static bool is_elsewhere(const struct lock_evidence *evidence, const struct id *peer)
{
	const struct asked_server *asked = evidence->self;
	const struct world *world = asked->lockers->world;
	size_t place = world_place_of(world, peer);
	const struct simulated_server *server = &asked->lockers->server[place];

	return world->place[asked->place].side[place].up && server->is_running &&
		!id_is_zero(&server->machine.record.lineage) &&
		!id_equal(&server->machine.record.lineage, &evidence->status->lineage);
}

enum lock_verdict lock_link_judge(const struct lockers *lockers, size_t server_id, uint64_t names, bool has_lease)
{
	const struct place *place = lockers->world->place;
	struct group_member member[GROUP_PLACES_MAX * 2];
	struct id named[GROUP_PLACES_MAX];
	struct group_status status;
	struct lock_evidence evidence = {place[server_id].peer, &status, member, 0, named, 0, is_elsewhere,
		&(struct asked_server){lockers, server_id}, has_lease};

	for (size_t i = 0; i < GROUP_PLACES_MAX; i++)
		if (names >> i & 1)
			named[evidence.count++] = place[i].peer;
	while (evidence.members < GROUP_PLACES_MAX * 2 &&
		group_member_at(place[server_id].group, evidence.members, &member[evidence.members]))
		evidence.members++;
	group_status(place[server_id].group, &status);
	return lock_trust_judge(&evidence);
}

static void answer(struct lockers *lockers, size_t at)
{
	lockers_push(lockers, lockers->world->now + lockers_latency(lockers), LOCK_REPLY, at);
}

void lock_link_deliver(struct lockers *lockers, size_t at)
{
	struct lock_message *message = &lockers->message[at];
	struct world *world = lockers->world;
	struct place *member = &world->place[message->server_id];
	struct buffer encoded = {0};

	if (!is_delivered(lockers, at, LOCK_REQUEST))
		return;
	if (!member->group || member->life != message->server_life || member->leaving) {
		message->host = LOCK_NONE;
		return;
	}
	if (!message->is_proposal) {
		uint64_t names = (UINT64_C(1) << lockers->named) - 1;

		message->for_waiter = lock_link_judge(lockers, message->server_id, names, false);
		message->for_holder = lock_link_judge(lockers, message->server_id, names, true);
		message->history = group_role(member->group).lineage;
		answer(lockers, at);
		return;
	}
	message->is_proposed = true;
	lock_command_encode(&message->proposal, &encoded);
	group_propose(member->group, world_clock(world, message->server_id), at + 1, buffer_bytes(&encoded));
	buffer_fini(&encoded);
	world_turn(world, message->server_id);
}

static void deliver_answer(struct lockers *lockers, size_t at)
{
	struct lock_message message = lockers->message[at];

	if (!is_delivered(lockers, at, LOCK_REPLY))
		return;
	lockers->message[at].host = LOCK_NONE;
	lock_host_on_reply(lockers, &message);
}

void lockers_event(struct lockers *lockers, const struct world_event *event)
{
	struct world *world = lockers->world;
	enum lock_event kind = (enum lock_event)event->lane;
	struct world_event later = *event;
	size_t host = (size_t)event->token;

	if (kind == LOCK_REQUEST)
		later.at = world->place[lockers->message[event->token].server_id].paused_until;
	else if (kind == LOCK_REPLY)
		host = lockers->message[event->token].host;
	if (kind != LOCK_REQUEST && kind != LOCK_JOB && kind != LOCK_EXIT)
		later.at = lockers->host[host].paused_until;
	if (kind != LOCK_JOB && later.at > world->now) { /* keeps its sequence number, and so its order */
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
	case LOCK_REQUEST:
		lock_link_deliver(lockers, (size_t)event->token);
		break;
	case LOCK_REPLY:
		deliver_answer(lockers, (size_t)event->token);
		break;
	case LOCK_WAKE:
		lock_host_woken(lockers, host);
		break;
	case LOCK_CUT:
		lockers->host[host].cut = lockers->held ? 0 : UINT64_MAX; /* no cut after the heal */
		break;
	case LOCK_EXIT:
		lock_servers_exit(lockers, (size_t)event->token);
		break;
	}
}

/* ---- facts from servers ---- */

/* Wakes the new holder if it is subscribed at this server. */
static void notify_grant(struct lockers *lockers, size_t server_id, struct bytes change)
{
	struct cbor in;
	struct id holder, owner;
	size_t number;

	cbor_init(&in, change);
	cbor_array_of(&in, 2);
	(void)cbor_bytes(&in);
	holder = cbor_id(&in);
	lockers->granted_at = lockers->world->now;
	number = (size_t)holder.byte[0] | (size_t)holder.byte[1] << 8;
	if (cbor_end(&in) != OK || number >= lockers->hosts) {
		world_fail(lockers->world, "a lock is given to nobody");
		return;
	}
	owner = lock_host_owner(number, lockers->host[number].life);
	if (lockers->host[number].server_id == server_id && id_equal(&holder, &owner) &&
		lock_link_is_up(lockers, number, server_id))
		lockers_push(lockers, lockers->world->now + lockers_latency(lockers), LOCK_WAKE, number);
}

bool lockers_fact(struct lockers *lockers, size_t server_id, const struct group_fact *fact)
{
	struct lock_message *message;

	if (fact->kind == GROUP_CHANGED)
		notify_grant(lockers, server_id, blob_bytes(fact->bytes));
	if (lock_servers_fact(lockers, server_id, fact))
		return true;
	if (fact->kind != GROUP_RESULT)
		return fact->kind == GROUP_CHANGED;
	message = &lockers->message[fact->ticket - 1];
	message->is_proposed = false;
	message->is_known = fact->reason == OK && fact->bytes &&
		lock_standing_decode(blob_bytes(fact->bytes), &message->standing) == OK;
	lockers->world->saw[SAW_HOLDER_EXPIRED] += message->is_known && message->standing.is_open && message->standing.wait > 0;
	answer(lockers, (size_t)fact->ticket - 1);
	return true;
}

void lockers_life_ended(struct lockers *lockers, size_t server_id)
{
	for (size_t i = 0; i < lockers->messages; i++)
		if (lockers->message[i].is_proposed && lockers->message[i].server_id == server_id)
			lockers->message[i] = (struct lock_message){.host = LOCK_NONE};
	lock_servers_life_ended(lockers, server_id);
}
