/*
 * group_client.c - see group_client.h.
 */
#include "client/group_client.h"

#include "base/check.h"
#include "base/memory.h"
#include "client/group_client_internal.h"

/* All times are in msec. */
#define SEARCH_INTERVAL 100
#define SEARCH_INTERVAL_SLOW 1000   /* after the warning */
#define WARN_AFTER 2000
#define DIAL_TIMEOUT 1000           /* until another member is dialled */
#define PROBE_TIMEOUT 1000          /* for a quorum to confirm the leader */
#define GRACE 5000                  /* to replace a lost member */
#define CHECK_INTERVAL 500          /* between health checks while a request is in flight */
#define FOLLOW_CHECK_INTERVAL 3000  /* the same while following; also the timeout of that check */
#define LEADERLESS_MAX 5000         /* longer than an election */
#define SILENCE_MAX 5000            /* see limits_silence; the default timeout of a single write */
#define OUTAGE_MAX 30000            /* see limits_silence; longer than several elections or a restart */
#define STANDBY_MAX 1500            /* how long a scout's report of a leader is trusted */

#define REROUTES_MAX 4

#define TICKET_HEALTH UINT64_MAX
#define TICKET_PROBE (UINT64_MAX - 1)

/* ---- links ---- */

/* Dials an untried member beside the current dial, which becomes the last slow one. Returns false if there is none. */
static bool dial_beside(struct group_client *client, msec now)
{
	struct client *link;

	if (client->slow_count == GROUP_CLIENT_SLOW_MAX)
		group_client_remove_slow(client, 0);
	client->slow[client->slow_count].link = client->link;
	client->slow[client->slow_count++].member = client->member;
	link = group_client_dial(client, now, &client->member);
	if (!link) {
		client->slow_count--;
		return false;
	}
	client->link = link;
	client->check_at = now + DIAL_TIMEOUT;
	return true;
}

void group_client_disconnect(struct group_client *client)
{
	group_client_close_slow(client);
	group_client_close(client, &client->scout);
	group_client_close(client, &client->link);
	client->state = MEMBER_SEARCHING;
	client->health = HEALTH_RESPONSIVE;
	client->in_flight = 0;
	client->standby_until = 0;
	if (client->follow.state != FOLLOW_OFF)
		client->follow.state = FOLLOW_PENDING;
}

static void exclude_member(struct group_client *client)
{
	id_table_put(&client->tried, &client->member, client);
}

static void replace_link(struct group_client *client, msec now, struct client *link)
{
	group_client_disconnect(client);
	client->link = link;
	client->state = MEMBER_DIALLING;
	client->check_at = now + DIAL_TIMEOUT;
}

/* Replaces the link by one to an untried member. Returns false, and changes nothing, if there is none. */
static bool dial_next(struct group_client *client, msec now)
{
	struct client *link = group_client_dial(client, now, &client->member);

	if (link)
		replace_link(client, now, link);
	return link != NULL;
}

/* Only for requests that always have room: a status, a follow, or the first query on a link. */
uint64_t group_client_ask(struct group_client *client, struct client *link, struct client_request request)
{
	enum error error;

	if (request.ticket == 0)
		request.ticket = ++client->ticket;
	error = node_client_ask(client->fetch->node, link, &request);
	ASSERT(error == OK);
	return request.ticket;
}

static void request_health(struct group_client *client, struct client *link)
{
	group_client_ask(client, link, (struct client_request){.kind = REQUEST_STATUS, .ticket = TICKET_HEALTH});
}

bool group_client_read_status(const struct client_fact *fact, struct group_status *out)
{
	struct client_status status;

	if (fact->reason != OK || client_status_decode(fact->bytes, &status) != OK)
		return false;
	*out = status.status;
	client_status_fini(&status);
	return true;
}

static bool reports_leader(const struct client_fact *fact)
{
	struct group_status status;

	return group_client_read_status(fact, &status) && status.online;
}

/* For example, the disks of a majority are full. Such a member answers health checks, but no write. */
static bool reports_stalled_leader(const struct client_fact *fact)
{
	struct group_status status;

	return group_client_read_status(fact, &status) && status.online && status.health.level == HEALTH_DOWN;
}

/* ---- the search for a member ---- */

static void fail(struct group_client *client, enum group_client_action action)
{
	client->state = MEMBER_FAILED;
	client->action = action;
}

static bool may_wait(const struct group_client *client, msec now)
{
	const struct group_client_options *options = &client->options;

	return options->wait == MSEC_NEVER || options->awaits_group || (client->connections > 0 && options->is_persistent) ||
		now < client->waits_from + options->wait;
}

static void search(struct group_client *client, msec now);

/* A watcher that has lost its member waits for room. A new one fails, unless the user asked it to wait. */
static void on_all_full(struct group_client *client, msec now)
{
	client->is_full = false;
	if (!client->follow.was_accepted && client->options.wait != MSEC_NEVER &&
		now >= client->fetch->started_at + client->options.wait) {
		fail(client, GROUP_CLIENT_FULL);
		return;
	}
	client->fetch->ask_at = now + SEARCH_INTERVAL_SLOW;
	if (!client->has_warned_full)
		client->action = GROUP_CLIENT_WARN_FULL;
	client->has_warned_full = true;
}

/* A group of the same name with the client's key may still be starting. */
static void on_wrong_key(struct group_client *client, msec now)
{
	msec until = msec_after(client->waits_from, client->options.wait);

	if (!client->options.awaits_key || client->connections > 0 || now >= until) {
		fail(client, GROUP_CLIENT_WRONG_KEY);
		return;
	}
	client->fetch->ask_at = msec_min(now + SEARCH_INTERVAL_SLOW, until);
	if (!client->has_warned_key && now >= client->waits_from + WARN_AFTER) {
		client->action = GROUP_CLIENT_WARN_KEY;
		client->has_warned_key = true;
	}
}

/* Even a persistent client waits for a new ticket only as long as the user has asked. */
static void on_refused(struct group_client *client, msec now)
{
	msec until = client->options.awaits_ticket ? MSEC_NEVER : msec_after(client->waits_from, client->options.wait);

	if (now >= until)
		fail(client, GROUP_CLIENT_REFUSED);
	else
		client->fetch->ask_at = msec_min(now + SEARCH_INTERVAL_SLOW, until);
}

static void on_all_tried(struct group_client *client, msec now)
{
	bool is_unlisted = client->found.group.members == 0;
	bool is_overdue = client->options.warns && is_unlisted && now >= client->waits_from + WARN_AFTER;

	if (group_client_ends_denied(client))
		return;
	id_table_fini(&client->with_leader);
	id_table_fini(&client->tried);
	if (client->is_turned_away)
		catalog_fetch_widen(client->fetch, now);
	if (client->is_refused && client->refusal.is_of_client) {
		on_refused(client, now);
	} else if (client->is_key_wrong) {
		on_wrong_key(client, now);
	} else if (client->is_full) {
		on_all_full(client, now);
	} else if (client->is_redirected && client->options.falls_back && client->options.access == 0) {
		client->options.access = CLIENT_ANY_HISTORY;
		search(client, now);
	} else if (may_wait(client, now) || now < client->fetch->grace_until ||
		(is_unlisted && catalog_fetch_is_new(client->fetch, now))) {
		client->fetch->ask_at = now + (is_overdue ? SEARCH_INTERVAL_SLOW : SEARCH_INTERVAL);
		if (is_overdue && !client->has_warned)
			client->action = GROUP_CLIENT_WARN;
		client->has_warned |= is_overdue;
	} else if (client->leader == LEADER_MISSING) {
		client->leader = LEADER_WAIVED; /* a member will report the missing leader to the caller */
		search(client, now);
	} else {
		fail(client, group_client_final_action(client));
	}
}

/* Probes both groups. If both have a leader, only the group that was used before is acceptable. */
static void choose_group(struct group_client *client, msec now)
{
	const struct id two[] = {client->found.group.id, client->found.other.id};
	const struct id *chosen = NULL;

	for (size_t i = 2; i-- > 0;)
		if (client->connections > 0 && id_equal(&two[i], &client->last_group))
			chosen = &two[i];
	for (size_t i = 2; i-- > 0;)
		if (!id_table_get(&client->with_leader, &two[i]))
			chosen = &two[i];
	if (!chosen || client->leader == LEADER_WAIVED) {
		fail(client, GROUP_CLIENT_NO_MEMBER);
		return;
	}
	client->group = *chosen;
	client->probe = PROBE_ONE_OF_TWO;
	dial_next(client, now);
	if (id_table_get(&client->with_leader, &client->group))
		client->probe = PROBE_NONE;
}

/* A waiting client probes even a single group, because it may be the remains of an older group with other types. */
static void search(struct group_client *client, msec now)
{
	bool probes = client->options.needs_leader && client->connections == 0 && client->leader != LEADER_WAIVED;

	group_client_disconnect(client);
	client->probe = probes ? PROBE_ONLY_GROUP : PROBE_NONE;
	if (dial_next(client, now))
		return;
	if (client->found.outcome == FIND_AMBIGUOUS)
		choose_group(client, now);
	else
		on_all_tried(client, now);
}

static void on_down(struct group_client *client, msec now, enum error reason)
{
	client->failure = reason;
	group_client_note_refusal(client, client->link, &client->member, reason);
	client->follow.was_accepted |= client->follow.state == FOLLOW_ACTIVE && reason != ERROR_NO_CAPACITY;
	if (client->state == MEMBER_CONNECTED)
		client->fetch->grace_until = now + GRACE;
	if (client->state == MEMBER_CONNECTED && client->is_refused && client->refusal.is_of_client)
		client->waits_from = now; /* the wait for a new ticket begins */
	exclude_member(client);
	if (!group_client_keeps_slow(client, reason))
		search(client, now);
	else if (dial_beside(client, now))
		group_client_remove_slow(client, client->slow_count - 1);
	else
		group_client_resume_slow(client, client->slow_count - 1);
}

/* ---- health checks ---- */

static void postpone_check(struct group_client *client, msec now)
{
	if (client->health == HEALTH_SUSPECT)
		client->health = HEALTH_CHECKING;
	client->silence = 0;
	client->check_at = now + (client->follow.ticket != 0 ? FOLLOW_CHECK_INTERVAL : CHECK_INTERVAL);
}

/* Whether another member could take over the requests in flight, or the follow. */
static bool can_move(const struct group_client *client)
{
	return client->state == MEMBER_CONNECTED && !client->options.is_local &&
		(client->in_flight > 0 ? client->delivery == DELIVERY_MOVABLE : client->follow.ticket != 0);
}

static bool has_pinned_write(const struct group_client *client)
{
	return client->state == MEMBER_CONNECTED && client->in_flight > 0 && client->proposes &&
		client->delivery == DELIVERY_PINNED;
}

/* Such a client drops a silent member even if there is no other. */
static bool is_idle_follower(const struct group_client *client)
{
	return client->state == MEMBER_CONNECTED && client->follow.ticket != 0 && client->in_flight == 0 &&
		client->options.is_persistent;
}

bool group_client_is_leaderless(const struct group_client *client)
{
	return client->leaderless_since != 0 && client->in_flight > 0 && !client->writes;
}

static void send_scout(struct group_client *client, msec now)
{
	if (!(can_move(client) || has_pinned_write(client)) || client->scout)
		return;
	exclude_member(client);
	client->scout = group_client_dial(client, now, &client->scouted);
	if (client->scout)
		return;
	/* The catalog may list new members by now, and the tried ones may have a leader again. */
	id_table_fini(&client->tried);
	exclude_member(client);
	if (client->options.keeps_catalog)
		return;
	if (can_move(client))
		client->fetch->retry_until = MSEC_NEVER; /* the request stays in flight even if no node sends the catalog */
	else
		client->fetch->grace_until = now + GRACE;
	client->fetch->ask_at = now;
}

static void on_health(struct group_client *client, msec now, const struct client_fact *fact)
{
	const struct group_client_options *options = &client->options;
	msec silence = client->silence;

	client->health = HEALTH_RESPONSIVE;
	postpone_check(client, now);
	if (reports_stalled_leader(fact))
		client->silence = silence;
	if (fact->reason != OK || reports_leader(fact)) {
		client->leaderless_since = 0;
		return;
	}
	if (client->leaderless_since == 0)
		client->leaderless_since = now;
	if (group_client_is_leaderless(client) && client->follow.ticket == 0 && !options->has_deadline &&
		now - client->leaderless_since - LEADERLESS_MAX >= options->wait)
		fail(client, GROUP_CLIENT_NO_LEADER);
	else if (has_pinned_write(client) && options->limits_silence && !options->has_deadline &&
		now - client->leaderless_since - OUTAGE_MAX >= options->wait)
		node_client_hang_up(client->fetch->node, client->link); /* the results and CLIENT_DOWN follow */
	else
		send_scout(client, now);
}

static msec check_due_at(const struct group_client *client)
{
	bool is_checked = is_idle_follower(client) || can_move(client) || has_pinned_write(client);

	is_checked |= client->state == MEMBER_VETTING;
	return client->state == MEMBER_DIALLING || is_checked ? client->check_at : MSEC_NEVER;
}

msec group_client_deadline(const struct group_client *client)
{
	return msec_min(check_due_at(client), client->state == MEMBER_CONNECTED ? client->roster.check_at : MSEC_NEVER);
}

void group_client_tick(struct group_client *client, msec now)
{
	if (client->state == MEMBER_CONNECTED)
		roster_tick(&client->roster, now, client->fetch, client->link);
	if (now < check_due_at(client))
		return;
	if (client->state == MEMBER_DIALLING) {
		exclude_member(client);
		if (!dial_beside(client, now))
			group_client_revisit(client, now);
		return;
	}
	if (client->state == MEMBER_VETTING) {
		group_client_vet_tick(client, now);
		return;
	}
	if (client->health == HEALTH_SUSPECT && is_idle_follower(client)) {
		on_down(client, now, ERROR_NO_ANSWER);
		return;
	}
	/* Intervals are counted, because the clock also advances while this process is suspended. */
	client->silence += CHECK_INTERVAL;
	if (has_pinned_write(client) && client->options.limits_silence && client->silence - SILENCE_MAX >= client->options.wait)
		node_client_hang_up(client->fetch->node, client->link); /* the results and CLIENT_DOWN follow */
	else if (client->health == HEALTH_SUSPECT && can_move(client))
		send_scout(client, now);
	else if (client->health == HEALTH_RESPONSIVE)
		request_health(client, client->link);
	client->health = HEALTH_SUSPECT;
	client->check_at = now + (is_idle_follower(client) ? FOLLOW_CHECK_INTERVAL : CHECK_INTERVAL);
}

/* ---- facts ---- */

/* Enters CONNECTED, and turns the fact into CLIENT_UP. */
static bool on_connected(struct group_client *client, msec now, struct client_fact *fact)
{
	client->state = MEMBER_CONNECTED;
	client->probe = PROBE_NONE;
	if (client->connections++ == 0)
		group_client_fix_types(client);
	client->denial = client->bar = OK;
	client->denials = 0;
	client->is_key_wrong = client->is_refused = client->is_turned_away = client->fetch->is_partial = false;
	client->last_group = client->group;
	id_table_fini(&client->with_leader);
	client->fetch->grace_until = 0;
	if (client->options.is_persistent)
		client->fetch->retry_until = MSEC_NEVER;
	client->roster.check_at = client->options.is_persistent ? now + ROSTER_INTERVAL : MSEC_NEVER;
	postpone_check(client, now);
	if (client->follow.state == FOLLOW_PENDING)
		group_client_start_follow(client);
	fact->kind = CLIENT_UP;
	return true;
}

/* A member that has just lost its quorum still reports a leader, so a linearizable read has to confirm it. */
static bool on_probe(struct group_client *client, msec now, struct client_fact *fact)
{
	bool has_quorum = fact->ticket == TICKET_PROBE && fact->reason == OK;

	if (fact->ticket == TICKET_HEALTH && reports_leader(fact)) {
		group_client_ask(client, client->link,
			(struct client_request){.kind = REQUEST_QUERY,
				.ticket = TICKET_PROBE,
				.level = QUERY_STRONG,
				.wait = PROBE_TIMEOUT});
		return false;
	}
	if (has_quorum && client->probe == PROBE_ONLY_GROUP)
		return on_connected(client, now, fact);
	if (has_quorum)
		id_table_put(&client->with_leader, &client->group, client);
	else
		exclude_member(client);
	client->leaderless = client->member;
	if (!has_quorum && client->leader == LEADER_EXPECTED)
		client->leader = LEADER_MISSING;
	search(client, now);
	return false;
}

static bool on_scout(struct group_client *client, msec now, struct client_fact *fact)
{
	struct client *scout = client->scout;
	bool is_revisit = client->state == MEMBER_DIALLING;

	if (fact->kind == CLIENT_UP) {
		request_health(client, scout);
	} else if (fact->kind == CLIENT_RESULT && reports_leader(fact) && (is_revisit || can_move(client))) {
		client->scout = NULL;
		group_client_disconnect(client);
		client->link = scout;
		client->member = client->scouted;
		if (is_revisit) {
			client->state = MEMBER_PROBING;
			return on_probe(client, now, fact);
		}
		client->leaderless_since = 0;
		return on_connected(client, now, fact);
	} else if (fact->kind == CLIENT_RESULT && reports_leader(fact) && has_pinned_write(client)) {
		client->standby = client->scouted;
		client->standby_until = now + STANDBY_MAX;
		group_client_close(client, &client->scout);
	} else if (fact->kind == CLIENT_RESULT || fact->kind == CLIENT_DOWN) {
		id_table_put(&client->tried, &client->scouted, client);
		group_client_close(client, &client->scout);
	}
	return false;
}

/* Whether the member refused a follow. With any other reason the link has ended, and CLIENT_DOWN follows. */
static bool is_refusal(enum error reason)
{
	return reason == ERROR_FROZEN || reason == ERROR_BUSY || reason == ERROR_MALFORMED || reason == ERROR_NOT_ALLOWED;
}

/* The member has no room for another watcher. The link stays until a write in flight has its result. */
static bool on_follow_busy(struct group_client *client, msec now)
{
	if (client->in_flight > 0 && client->writes)
		group_client_send_follow(client);
	else
		on_down(client, now, ERROR_NO_CAPACITY);
	return false;
}

static bool on_message(struct group_client *client, msec now, struct client_fact *fact)
{
	bool is_result = fact->kind == CLIENT_RESULT;

	if (is_result && fact->ticket == client->follow.ticket && fact->reason == ERROR_BUSY)
		return on_follow_busy(client, now);
	if (client->follow.state == FOLLOW_ACTIVE && (fact->kind == CLIENT_EVENT || fact->ticket == TICKET_HEALTH))
		client->follow.was_accepted = true;
	if (is_result && fact->reason == ERROR_NO_PERMISSION)
		return group_client_on_denial(client);
	if (is_result && fact->ticket == TICKET_HEALTH) {
		on_health(client, now, fact);
		return false;
	}
	postpone_check(client, now);
	client->leaderless_since = 0;
	if (is_result && fact->ticket == client->follow.check_ticket)
		return group_client_on_history(client, fact);
	if (fact->position > client->follow.seen)
		client->follow.seen = fact->position;
	if (!is_result)
		return fact->kind != CLIENT_EVENT || group_client_on_event(client, now, fact);
	if (fact->ticket == client->follow.ticket)
		return is_refusal(fact->reason) && !group_client_retry(client, now, fact->reason);
	client->in_flight--;
	client->has_unknown_write |= fact->reason == ERROR_INDETERMINATE;
	if (fact->reason == OK) {
		client->has_unknown_write = false;
		client->waits_from = now;
		client->reroutes = 0;
	}
	return true;
}

static bool is_call_denied(const struct group_client *client, const struct client_fact *fact)
{
	return fact->kind == CLIENT_RESULT && fact->ticket == client->call.ticket && fact->reason == ERROR_NO_PERMISSION;
}

/* A reset or a refused follow closes the link. If a call's write was in flight, it must not be sent to the next member. */
static bool on_connected_fact(struct group_client *client, msec now, struct client_fact *fact)
{
	bool is_pending = client->call.state == CALL_SENT && !is_call_denied(client, fact);
	bool is_at_risk = is_pending && client->writes && client->delivery == DELIVERY_PINNED;
	bool is_for_caller = on_message(client, now, fact);

	if (!is_at_risk || client->state == MEMBER_CONNECTED)
		return is_for_caller;
	client->delivery = DELIVERY_PINNED;
	*fact = (struct client_fact){.kind = CLIENT_RESULT, .ticket = client->call.ticket, .reason = ERROR_INDETERMINATE};
	return true;
}

bool group_client_on_fact(struct group_client *client, msec now, const struct client *link, struct client_fact *fact)
{
	if (client->state == MEMBER_FAILED || group_client_drops_prefetch(client, fact))
		return false;
	if (group_client_is_vet_result(fact) || client->state == MEMBER_VETTING) {
		if (group_client_vet_on_fact(client, now, link, fact))
			return on_connected(client, now, fact);
		if (link != client->link || fact->kind != CLIENT_DOWN)
			return false;
	}
	group_client_on_slow_fact(client, link, fact);
	if (link != client->link)
		return link == client->scout && on_scout(client, now, fact);
	if (fact->kind == CLIENT_DOWN) {
		on_down(client, now, fact->reason);
		return false;
	}
	if (fact->kind == CLIENT_RESULT && fact->ticket == ROSTER_TICKET) {
		roster_on_result(&client->roster, now, client->fetch, &client->last_group, fact);
		return false;
	}
	if (client->state == MEMBER_CONNECTED)
		return on_connected_fact(client, now, fact);
	if (client->state == MEMBER_PROBING)
		return fact->kind == CLIENT_RESULT && on_probe(client, now, fact);
	ASSERT(client->state == MEMBER_DIALLING && fact->kind == CLIENT_UP);
	group_client_close_slow(client);
	group_client_close(client, &client->scout);
	if (client->probe == PROBE_NONE)
		return !group_client_vet_begin(client, now) && on_connected(client, now, fact);
	client->state = MEMBER_PROBING;
	request_health(client, client->link);
	return false;
}

void group_client_on_catalog(struct group_client *client, msec now)
{
	if (client->state == MEMBER_SEARCHING)
		search(client, now);
	else if (can_move(client) && !client->scout && (client->health != HEALTH_RESPONSIVE || client->leaderless_since != 0))
		client->scout = group_client_dial(client, now, &client->scouted);
	group_client_close(client, &client->early.link);
}

enum group_client_action group_client_next(struct group_client *client)
{
	enum group_client_action action = client->action;

	client->action = GROUP_CLIENT_WAIT;
	return action;
}

/* ---- requests ---- */

uint64_t group_client_send(struct group_client *client, msec now, const struct client_request *request)
{
	bool is_linearizable_read = request->kind == REQUEST_QUERY && request->level == QUERY_STRONG;
	struct client_request sent = group_client_adapt(client, &client->member, request);
	uint64_t prefetched;

	if (client->state != MEMBER_CONNECTED)
		return 0;
	sent.ticket = client->ticket + 1;
	prefetched = group_client_claim_prefetch(client, &sent);
	if (prefetched == 0 && node_client_ask(client->fetch->node, client->link, &sent) != OK)
		return 0;
	if (request->kind != REQUEST_HISTORIES)
		client->writes = request->kind == REQUEST_PROPOSE || request->kind == REQUEST_ADMIN;
	client->delivery = client->options.is_idempotent || is_linearizable_read ? DELIVERY_MOVABLE : DELIVERY_PINNED;
	if (client->options.is_idempotent)
		postpone_check(client, now); /* the member had no reason to send anything */
	else if (request->kind == REQUEST_PROPOSE && client->in_flight == 0)
		postpone_check(client, now);
	client->proposes = request->kind == REQUEST_PROPOSE;
	client->sent_at = now;
	client->in_flight++;
	return prefetched != 0 ? prefetched : ++client->ticket;
}

bool group_client_move(struct group_client *client, msec now)
{
	exclude_member(client);
	if (!dial_next(client, now))
		return false;
	if (!client->options.is_persistent || client->follow.is_exact)
		client->check_at = MSEC_NEVER; /* a slow member is not skipped */
	return true;
}

/*
 * Dials another member for a write that was refused for lack of a leader. A member without a leader would hold the write
 * past the default deadline, and make its outcome unknown. So after a slow refusal, only the standby is acceptable.
 */
static bool reroute(struct group_client *client, msec now)
{
	if (!client->proposes || client->delivery != DELIVERY_PINNED || client->reroutes == REROUTES_MAX)
		return false;
	exclude_member(client);
	if (now < client->standby_until) {
		client->member = client->standby;
		replace_link(client, now, group_client_open(client, now, &client->group, &client->member));
	} else if (may_wait(client, now) || now >= client->sent_at + CHECK_INTERVAL || !dial_next(client, now)) {
		return false;
	}
	client->reroutes++;
	client->delivery = DELIVERY_NONE;
	return true;
}

bool group_client_retry(struct group_client *client, msec now, enum error reason)
{
	if (reason == ERROR_NOT_ALLOWED)
		return group_client_move(client, now); /* this member is read-only */
	if ((reason == ERROR_BOND_NOT_ALLOWED || error_refuses_us(reason) || error_refuses_peer(reason)) && client->link) {
		on_down(client, now, reason); /* another member may have other keys, a valid ticket or a valid certificate */
		return true;
	}
	if (reason == ERROR_NOT_LEADER && reroute(client, now))
		return true;
	if (!group_client_is_retryable(reason) || !may_wait(client, now) || (client->options.is_local && is_refusal(reason)))
		return false;
	client->delivery = DELIVERY_NONE;
	exclude_member(client);
	group_client_disconnect(client);
	client->fetch->ask_at = now + SEARCH_INTERVAL;
	return true;
}

void group_client_init(struct group_client *client, struct catalog_fetch *fetch, const struct group_client_options *options)
{
	*client = (struct group_client){.options = *options, .fetch = fetch, .waits_from = fetch->started_at};
}

void group_client_fini(struct group_client *client)
{
	group_client_disconnect(client);
	group_client_close(client, &client->early.link);
	buffer_fini(&client->follow.filter);
	id_table_fini(&client->tried);
	id_table_fini(&client->with_leader);
	id_table_fini(&client->unprotected);
	id_table_fini(&client->barred);
	memory_wipe(&client->options.key, sizeof client->options.key);
}
