/*
 * groups.c - the entry points of the machine: finds out whom an event concerns, and carries out what groups want.
 *
 *      linked, unlinked, receive, sent  ->  by link id   ->  bond | served
 *      tick                             ->  by deadline  ->  guest | bond | group
 *      effects, facts of a group        ->  by peer, by ticket  ->  bond | served | our owner
 *
 * A link that a peer opened is a guest until its handshake has proven that it knows the group's key. A request for a
 * group that we are not in costs the same work as a wrong proof, so the time of the answer tells nothing.
 *
 * Every entry point ends with settle for the groups that it touched. Where a client asked, this happens in the
 * tick that follows. So no machine ever sees the half-done work of another.
 */
#include "consensus/service/groups_internal.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "consensus/member/group_gate.h"
#include "consensus/service/ticket_wire.h"
#include "core/wire/protocol.h"

#include <string.h>

#define HANDSHAKE_SIZE_MAX 1024

/* ---- timers ---- */

void groups_timer_set(struct groups *groups, struct groups_timer *timer, msec due)
{
	if (due == MSEC_NEVER)
		heap_remove(&groups->timers, &timer->node);
	else
		heap_set(&groups->timers, &timer->node, due > 0 ? (uint64_t)due : 0);
}

/* ---- facts ---- */

/* Appends a fact, zeroed but for kind and group. Valid until the next one is put. */
static struct groups_fact *put_fact(struct hosted *hosted, unsigned kind)
{
	struct groups_fact *fact = queue_put(&hosted->groups->facts, sizeof *fact);

	*fact = (struct groups_fact){.group = hosted->id};
	fact->kind = kind;
	return fact;
}

bool groups_next_fact(struct groups *groups, struct groups_fact *out)
{
	if (!queue_take(&groups->facts, out, sizeof *out))
		return false;
	queue_trim(&groups->facts, sizeof *out);
	return true;
}

bool groups_has_fact(const struct groups *groups)
{
	return !queue_is_empty(&groups->facts);
}

/* ---- links ---- */

static struct groups_link *link_of(const struct groups *groups, link_id id)
{
	struct groups_link *link = number_table_get(&groups->links, id);

	ASSERT(link);   /* the driver names a link only from its first event to its last */
	return link;
}

void groups_close_link(struct groups *groups, struct groups_link *link, enum error reason, struct outbox *out)
{
	ASSERT(link->role != LINK_CLOSED && !link->bond && !link->served);
	groups_timer_set(groups, &link->timer, MSEC_NEVER);
	link->role = LINK_CLOSED;
	outbox_close(out, link->link.id, reason);
}

void groups_send(struct groups_link *link, struct blob *message, struct outbox *out)
{
	link->outstanding += blob_size(message);
	outbox_send(out, link->link.id, message);
}

static void refuse(struct groups *groups, msec now, struct groups_link *link, enum error reason, struct outbox *out)
{
	char peer[ID_SHORT_SIZE];

	id_format_short(&link->link.peer, peer);
	log_event(groups->options.log, LOG_INFO, now, "groups", "refused peer=%s reason=%s", peer, error_name(reason));
	groups_close_link(groups, link, reason, out);
}

/* ---- effects and facts of a group ---- */

static bool carry_out(struct hosted *hosted, msec now, struct outbox *out)
{
	struct group_effect effect;

	if (!group_next_effect(hosted->group, &effect))
		return false;
	if (effect.kind == GROUP_PERSIST) {
		if (hosted->timed_since == 0) {
			hosted->timed_token = effect.persist->token;
			hosted->timed_since = now;
		}
		put_fact(hosted, GROUPS_PERSIST)->persist = effect.persist;
		return true;
	}
	struct bond *bond = id_table_get(&hosted->bonds, &effect.peer);
	if (bond && effect.topic != TOPIC_NONE)
		beat_send(bond, effect.topic, effect.payload, out);
	else if (bond)
		bond_send(bond, effect.lane, effect.payload, out);
	else
		blob_drop(effect.payload);
	return true;
}

/* Bonds with every voter in the log, even if no entry in the catalog names it: the log knows better. */
static void look_for_voters(struct hosted *hosted, msec now)
{
	struct group_member member;

	for (size_t i = 0; i < hosted->bonds.count; i++)
		((struct bond *)hosted->bonds.slot[i].value)->told = false;
	for (size_t n = 0; group_member_at(hosted->group, n, &member); n++)
		if (member.voter && !id_equal(&member.member.peer, &hosted->groups->options.self))
			bond_find_or_new(hosted, &member.member.peer)->told = true;
	for (size_t i = hosted->bonds.count; i-- > 0;)
		bond_review(hosted->bonds.slot[i].value, now);
}

static bool is_of_a_client(const struct group_fact *fact)
{
	return (fact->kind == GROUP_RESULT || fact->kind == GROUP_ANSWER) && fact->ticket >= GROUPS_TICKET;
}

static void note_fact(struct hosted *hosted, msec now, const struct group_fact *fact, struct outbox *out)
{
	switch (fact->kind) {
	case GROUP_RESULT:
	case GROUP_ANSWER:
	case GROUP_QUESTION:
	case GROUP_REPEATED:
	case GROUP_ROOM:
	case GROUP_ARCHIVE:
		return;
	case GROUP_APPLIED:
	case GROUP_CHANGED:
	case GROUP_RESTORED:
		break;
	case GROUP_VOTERS:
		look_for_voters(hosted, now);
		break;
	case GROUP_LEFT:
	case GROUP_LEADER:
	case GROUP_ONLINE:
	case GROUP_OFFLINE:
	case GROUP_BOOTSTRAPPED:
	case GROUP_SPLIT:
	case GROUP_CONFLICT:
	case GROUP_DISSOLVED:
	case GROUP_DIVERGED:
	case GROUP_EXCLUDED:
	case GROUP_GATE_OPENED:
	case GROUP_SETTINGS:
	case GROUP_MESSAGE:
	case GROUP_HALTED:
		break;
	}
	follow_note(hosted, fact, out);
}

static bool hear(struct hosted *hosted, msec now, struct outbox *out)
{
	struct group_fact fact;

	if (!group_next_fact(hosted->group, &fact))
		return false;
	served_session_note(hosted, &fact, out);
	if (is_of_a_client(&fact)) {
		served_answer(hosted->groups, now, &fact, out);
		blob_drop(fact.bytes);
		return true;
	}
	note_fact(hosted, now, &fact, out);
	put_fact(hosted, GROUPS_FACT)->fact = fact;
	return true;
}

static void tell_hello(struct hosted *hosted, struct outbox *out)
{
	uint64_t version = group_hello_version(hosted->group);

	if (version == hosted->hello_version && !hosted->hello_due)
		return;
	hosted->hello_version = version;
	hosted->hello_due = false;
	for (size_t i = 0; i < hosted->bonds.count; i++)
		bond_tell_hello(hosted->bonds.slot[i].value, out);
}

void groups_touch_quietly(struct hosted *hosted)
{
	if (!list_is_linked(&hosted->touched_place))
		list_append(&hosted->groups->touched, &hosted->touched_place);
}

void groups_touch(struct hosted *hosted)
{
	groups_touch_quietly(hosted);
	list_move(&hosted->groups->stirred, &hosted->stirred);
}

/* Carries out all effects and facts that the group has after an input. */
static void settle(struct hosted *hosted, msec now, struct outbox *out)
{
	do {
		while (carry_out(hosted, now, out) || hear(hosted, now, out))
			;
		list_remove(&hosted->touched_place);
		tell_hello(hosted, out);
		served_feed(hosted, now, out);
		served_session_grant(hosted, now, out);
	} while (list_is_linked(&hosted->touched_place));   /* feeding may have led to more */
	follow_settle(hosted, now, out);
	served_sweep(hosted, now, out);
	list_remove(&hosted->touched_place);
	groups_timer_set(hosted->groups, &hosted->timer,
		msec_min(group_deadline(hosted->group), follow_deadline(hosted)));
	memory_budget_update(hosted);
}

static void settle_touched(struct groups *groups, msec now, struct outbox *out)
{
	while (!list_is_empty(&groups->touched))
		settle(LIST_OF(groups->touched.next, struct hosted, touched_place), now, out);
	beat_flush(groups, out);
}

/* ---- entry points of the machine ---- */

static void linked(void *self, msec now, const struct link *opened, struct outbox *out)
{
	struct groups *groups = self;
	struct groups_link *link = number_table_get(&groups->links, opened->id);

	if (!link) {
		ASSERT(opened->id % 2 == 1);
		link = memory_new(sizeof *link);
		number_table_put(&groups->links, opened->id, link);
		link->link.id = opened->id;
		groups_timer_set(groups, &link->timer, now + BOND_HANDSHAKE_MAX);
	}
	link->link = *opened;
	link->linked = true;
	if (link->role != LINK_BOND)
		return;
	if (permit_allows(link->bond->hosted, link, ACCESS_SERVE)) {
		bond_linked(link->bond, link, out);
		return;
	}
	permit_bar(link->bond, now, ERROR_NO_PERMISSION);
	bond_end(link->bond, now, ERROR_NO_PERMISSION, out);
	settle_touched(groups, now, out);
}

static void unlinked(void *self, msec now, link_id id, enum error reason, struct outbox *out)
{
	struct groups *groups = self;
	struct groups_link *link = link_of(groups, id);
	struct bond *bond = link->bond;

	groups_timer_set(groups, &link->timer, MSEC_NEVER);
	number_table_remove(&groups->links, id);
	if (link->served)
		served_drop(link->served);
	if (bond) {
		if (error_refuses_peer(reason))
			permit_bar(bond, now, reason);
		bond->lane[link->lane].link = NULL;
		bond_detach(bond, ERROR_CANCELLED, out);
		bond_end(bond, now, reason == OK ? ERROR_UNEXPECTED_CLOSE : reason, out);
	}
	admit_forget_link(link);
	memory_free(link);
	settle_touched(groups, now, out);
}

static void receive_from_guest(struct groups *groups, msec now, struct groups_link *link, struct bytes message,
	struct outbox *out)
{
	struct handshake handshake;
	struct hosted *hosted;
	bool holds;

	/* A client whose handshake is held must wait for the answer. */
	if ((link->presented && link->presented->is_proven) || message.size > HANDSHAKE_SIZE_MAX ||
		bond_wire_decode_handshake(message, &handshake) != OK || handshake.has_hello) {
		refuse(groups, now, link, ERROR_BOND_HANDSHAKE, out);
		return;
	}
	hosted = id_table_get(&groups->hosted, &handshake.group);
	holds = bond_proof_holds(hosted ? &hosted->proof_key : &groups->decoy, link, &handshake, BOND_OPENER);
	if (!hosted || !holds)
		refuse(groups, now, link, hosted ? ERROR_BOND_PROOF : ERROR_GROUP_NOT_FOUND, out);
	else if (handshake.role == BOND_CLIENT ? !permit_allows_client(hosted, link) : !permit_allows(hosted, link, ACCESS_SERVE))
		refuse(groups, now, link, ERROR_NO_PERMISSION, out);
	else if (handshake.role == BOND_CLIENT)
		admit_client(hosted, now, link, &handshake, out);
	else if (link->presented || !admit_allows_bond(hosted, &link->link.peer))
		refuse(groups, now, link, ERROR_BOND_NOT_ALLOWED, out);
	else
		bond_accept(hosted, now, link, &handshake, out);
}

static enum error receive_from_client(struct served *served, msec now, struct blob *message, struct outbox *out)
{
	struct hosted *hosted = served->hosted;
	enum error error = served_receive(served, now, message, out);

	/*
	 * The next tick settles it, and is due at once. So whatever clients ask in one go shares an
	 * entry or a round of reads.
	 */
	if (list_is_linked(&hosted->touched_place))
		groups_timer_set(hosted->groups, &hosted->timer, now);
	list_remove(&hosted->touched_place);
	return error;
}

static enum error receive_from_member(struct groups *groups, msec now, struct groups_link *link, struct bytes message, struct outbox *out)
{
	groups->counters.messages_received++;
	groups->counters.bytes_received += message.size;
	return bond_receive(link->bond, now, link, message, out);
}

static enum error receive(void *self, msec now, link_id id, struct blob *message, struct outbox *out)
{
	struct groups *groups = self;
	struct groups_link *link = link_of(groups, id);
	enum error error = OK;

	/* After a pause of the process, messages may come before the tick that is overdue. */
	if (now >= admit_deadline(groups)) {
		admit_review(groups, now, out);
		settle_touched(groups, now, out);
	}
	/* Any message is used up here. This comes first, because handling the message may close the link. */
	if (link->role != LINK_CLOSED)
		outbox_consumed(out, id, blob_size(message));
	if ((link->role == LINK_GUEST || link->role == LINK_SERVED) && ticket_wire_kind(blob_bytes(message)) == TICKET_WIRE_TICKETS)
		error = admit_receive_tickets(groups, now, link, blob_bytes(message), out);
	else if (link->role == LINK_GUEST)
		receive_from_guest(groups, now, link, blob_bytes(message), out);
	else if (link->role == LINK_BOND)
		error = receive_from_member(groups, now, link, blob_bytes(message), out);
	else if (link->role == LINK_SERVED)
		return receive_from_client(link->served, now, message, out);
	settle_touched(groups, now, out);
	return error;
}

static void sent(void *self, link_id id, size_t bytes, struct outbox *out)
{
	struct groups *groups = self;
	struct groups_link *link = link_of(groups, id);

	ASSERT(bytes <= link->outstanding);
	link->outstanding -= bytes;
	if (link->role != LINK_SERVED)
		return;
	served_memory_release(link->served, bytes);
	follow_sent(link->served, out);
}

static void tick_one(struct groups *groups, msec now, struct groups_timer *timer, struct outbox *out)
{
	struct hosted *hosted;

	groups_timer_set(groups, timer, MSEC_NEVER);
	switch (timer->kind) {
	case TIMER_LINK:
		refuse(groups, now, LIST_OF(timer, struct groups_link, timer), ERROR_BOND_TIMEOUT, out);
		break;
	case TIMER_BOND:
		bond_tick(LIST_OF(timer, struct bond, timer), now, out);
		break;
	case TIMER_GROUP:
		hosted = LIST_OF(timer, struct hosted, timer);
		group_tick(hosted->group, now);
		balance_tick(hosted, now);
		groups_touch(hosted);
		break;
	}
}

static void tick(void *self, msec now, struct outbox *out)
{
	struct groups *groups = self;
	struct heap_node *first;

	admit_review(groups, now, out);
	served_memory_drop_stalled(groups, now);
	struct hosted *due = memory_budget_next_due(groups);

	if (due)
		groups_timer_set(groups, &due->timer, now);
	/* A timer that fires is set again only to a later time, and that of a group only when the group settles. */
	while ((first = heap_first(&groups->timers)) && first->key <= (uint64_t)now)
		tick_one(groups, now, LIST_OF(first, struct groups_timer, node), out);
	settle_touched(groups, now, out);
}

static msec deadline(const void *self)
{
	const struct groups *groups = self;
	const struct heap_node *first = heap_first(&groups->timers);

	if (memory_budget_next_due(groups) || !list_is_empty(&groups->due_beats))
		return 0;
	return msec_min(first ? (msec)first->key : MSEC_NEVER, admit_deadline(self));
}

const struct machine_ops groups_ops = {
	.protocol = PROTOCOL_GROUPS,
	.credit_at_once = false,
	.linked = linked,
	.unlinked = unlinked,
	.receive = receive,
	.sent = sent,
	.tick = tick,
	.deadline = deadline,
	.check = groups_check,
};

/* ---- calls of the owner ---- */

struct groups *groups_new(const struct groups_options *options)
{
	struct groups *groups = memory_new(sizeof *groups);
	uint64_t own;

	groups->options = *options;
	/* Nodes that were given the same seed must not retry in step. */
	memcpy(&own, options->self.byte, sizeof own);
	rng_init(&groups->rng, options->seed ^ own);
	for (size_t i = 0; i < ID_SIZE; i++)
		groups->decoy.byte[i] = (uint8_t)rng_next(&groups->rng);
	groups->next_ticket = GROUPS_TICKET;
	memory_budget_init(groups);
	list_init(&groups->oversized);
	list_init(&groups->touched);
	list_init(&groups->due_beats);
	list_init(&groups->stirred);
	groups->tickets_version = 1;
	groups->review_wall = MSEC_NEVER;
	return groups;
}

static void hosted_free(struct hosted *hosted)
{
	while (!list_is_empty(&hosted->clients)) {
		struct served *served = LIST_OF(hosted->clients.next, struct served, place);

		served->link->role = LINK_CLOSED;
		served_drop(served);
	}
	served_forget(hosted);
	admit_forget_group(hosted);
	while (hosted->bonds.count > 0)
		bond_free(hosted->bonds.slot[0].value);
	id_table_fini(&hosted->bonds);
	list_remove(&hosted->stirred);
	history_fini(&hosted->history);
	prefix_index_fini(&hosted->parked);
	groups_timer_set(hosted->groups, &hosted->timer, MSEC_NEVER);
	list_remove(&hosted->touched_place);
	id_table_remove(&hosted->groups->hosted, &hosted->id);
	memory_budget_remove(hosted);
	group_free(hosted->group);
	memory_free(hosted->target_kind);
	memory_free(hosted->target_name);
	memory_free(hosted);
}

void groups_free(struct groups *groups)
{
	struct groups_fact fact;

	if (!groups)
		return;
	while (groups->hosted.count > 0)
		hosted_free(groups->hosted.slot[0].value);
	id_table_fini(&groups->hosted);
	id_table_fini(&groups->channels);
	request_table_fini(&groups->requests);
	while (groups_next_fact(groups, &fact)) {
		blob_drop(fact.fact.bytes);
		persist_free(fact.persist);
	}
	queue_fini(&groups->facts);
	heap_fini(&groups->timers);   /* before the guests, whose timers are in it */
	for (size_t i = 0; i < groups->links.count; i++)
		admit_forget_link(groups->links.slot[i].value);
	number_table_free_all(&groups->links);
	blob_drop(groups->last_event);
	ticket_set_fini(&groups->tickets);
	memory_budget_fini(groups);
	memory_free(groups);
}

enum error groups_add(struct groups *groups, msec now, struct group *group, const struct id *key)
{
	const struct id *id = group_id(group);
	struct group_status status;
	struct hosted *hosted;

	if (id_table_get(&groups->hosted, id)) {
		group_free(group);
		return ERROR_STALE;
	}
	group_status(group, &status);
	hosted = memory_new(sizeof *hosted);
	*hosted = (struct hosted){.groups = groups, .group = group, .id = *id, .proof_key = bond_wire_key(key),
		.hello_version = group_hello_version(group), .history.floor = status.position, .timer.kind = TIMER_GROUP};
	list_init(&hosted->touched_place);
	list_init(&hosted->clients);
	list_init(&hosted->stirred);
	list_init(&hosted->feeding);
	list_init(&hosted->ungranted);
	list_init(&hosted->follows);
	list_init(&hosted->readers);
	list_init(&hosted->due_pages);
	served_memory_pace(hosted);
	id_table_put(&groups->hosted, id, hosted);
	/* What the group wants to say from the start goes out at the next tick, which is due at once. */
	groups_timer_set(groups, &hosted->timer, now);
	memory_budget_add(hosted);
	look_for_voters(hosted, now);
	if (groups->is_excluded)
		permit_review_bootstrap(hosted, now);
	return OK;
}

void groups_remove(struct groups *groups, msec now, const struct id *group, struct outbox *out)
{
	struct hosted *hosted = id_table_get(&groups->hosted, group);

	ASSERT(hosted);
	settle(hosted, now, out);
	follow_flush_all(hosted, out);
	for (size_t i = 0; i < hosted->bonds.count; i++)
		bond_detach(hosted->bonds.slot[i].value, ERROR_GRACEFUL, out);
	LIST_EACH(place, &hosted->clients)
		outbox_close(out, LIST_OF(place, struct served, place)->link->link.id, OK);
	hosted_free(hosted);
}

void groups_peer_relay(struct groups *groups, const struct id *peer, const struct address *relay)
{
	for (size_t i = 0; i < groups->hosted.count; i++)
		group_peer_relay(((struct hosted *)groups->hosted.slot[i].value)->group, peer, relay);
}

void groups_set_network_level(struct groups *groups, unsigned level)
{
	for (size_t i = 0; i < groups->hosted.count; i++)
		group_gate_set_network_level(((struct hosted *)groups->hosted.slot[i].value)->group, level);
}

void groups_peer_host(struct groups *groups, const struct id *group, const struct id *peer, const char *host)
{
	const struct hosted *hosted = id_table_get(&groups->hosted, group);

	group_peer_host(hosted->group, peer, host);
}

void groups_refuse_clients(struct groups *groups)
{
	groups->refuses_clients = true;
}

struct groups_counters groups_count(const struct groups *groups)
{
	return groups->counters;
}

bool groups_is_idle(const struct groups *groups)
{
	if (groups->requests.count > 0)
		return false;
	TABLE_EACH (const struct hosted, hosted, &groups->hosted)
		LIST_EACH(place, &hosted->clients)
			if (LIST_OF(place, struct served, place)->follow_count == 0)
				return false;
	return true;
}

const struct group *groups_find(const struct groups *groups, const struct id *group)
{
	const struct hosted *hosted = id_table_get(&groups->hosted, group);

	return hosted ? hosted->group : NULL;
}

const struct id *groups_at(const struct groups *groups, size_t n)
{
	return n < groups->hosted.count ? &groups->hosted.slot[n].key : NULL;
}

static void set_listed(struct hosted *hosted, msec now, const struct id *peer, bool listed)
{
	struct bond *bond = id_table_get(&hosted->bonds, peer);

	if (id_equal(peer, &hosted->groups->options.self) || (bond ? bond->listed : false) == listed)
		return;
	if (!bond)
		bond = bond_find_or_new(hosted, peer);
	bond->listed = listed;
	bond->retry = BOND_RETRY;
	if (bond->state == BOND_IDLE)
		groups_timer_set(hosted->groups, &bond->timer, MSEC_NEVER);   /* forgets how long it was to wait */
	group_peer_expected(hosted->group, now, peer, listed && !bond->is_barred);
	bond_review(bond, now);
	/* What the group makes of that is carried out at the next tick. */
	groups_timer_set(hosted->groups, &hosted->timer, now);
}

bool groups_listed(const struct groups *groups, const struct id *group, size_t n, struct id *peer)
{
	const struct hosted *hosted = id_table_get(&groups->hosted, group);

	TABLE_EACH (const struct bond, bond, &hosted->bonds) {
		if (bond->listed && n-- == 0) {
			*peer = bond->peer;
			return true;
		}
	}
	return false;
}

void groups_peer_found(struct groups *groups, msec now, const struct id *group, const struct id *peer, uint64_t skills)
{
	struct hosted *hosted = id_table_get(&groups->hosted, group);

	ASSERT(hosted);
	group_peer_capabilities(hosted->group, now, peer, skills);
	set_listed(hosted, now, peer, true);
	if (group_deadline(hosted->group) <= now)   /* most updates of an entry concern other groups */
		groups_timer_set(groups, &hosted->timer, now);
}

void groups_peer_gone(struct groups *groups, msec now, const struct id *group, const struct id *peer)
{
	struct hosted *hosted = id_table_get(&groups->hosted, group);

	ASSERT(hosted);
	set_listed(hosted, now, peer, false);
}

void groups_turn(struct groups *groups, msec now, const struct id *group, struct outbox *out)
{
	struct hosted *hosted = id_table_get(&groups->hosted, group);

	if (!hosted)
		return;
	settle(hosted, now, out);
	list_remove(&hosted->stirred);
}

bool groups_next_stirred(struct groups *groups, struct id *out)
{
	if (list_is_empty(&groups->stirred))
		return false;
	*out = LIST_OF(groups->stirred.next, struct hosted, stirred)->id;
	list_remove(groups->stirred.next);
	return true;
}

void groups_persisted(struct groups *groups, msec now, const struct groups_done *done, struct outbox *out)
{
	struct hosted *hosted = id_table_get(&groups->hosted, &done->group);

	if (!hosted)
		return;   /* the group was removed meanwhile */
	if (hosted->timed_since != 0 && done->token >= hosted->timed_token) {
		groups->counters.syncs++;
		groups->counters.sync_time += (uint64_t)(now - hosted->timed_since);
		hosted->timed_since = 0;
	}
	group_persisted(hosted->group, now, done->token, done->status);
	groups_touch(hosted);
	settle(hosted, now, out);
}
