/*
 * group_client.c - see group_client.h.
 */
#include "client/group/group_client.h"

#include "core/base/check.h"
#include "client/group/group_client_internal.h"
#include "mesh/discovery/pool_note.h"
#include "node/node_refusal.h"

/* All times are in msec. */
#define SEARCH_INTERVAL_SLOW 1000   /* after the warning */
#define WARN_AFTER 2000
#define DIAL_TIMEOUT 1000           /* until another member is dialled */
#define REVISIT_INTERVAL 500
#define IDLE_AFTER 100              /* without a response, after which group_client_check_member checks */
#define CHECK_TIMEOUT 3000          /* of that check */
#define PROBE_TIMEOUT 1000          /* for a quorum to confirm the leader */
#define CHECK_INTERVAL 500          /* between health checks while a request is in flight */
#define FOLLOW_CHECK_INTERVAL 3000  /* the same while following; also the timeout of that check */
#define LEADERLESS_MAX 5000         /* longer than an election */
#define SILENCE_MAX 5000            /* see WAITS_WHILE_RESPONSIVE; the default timeout of a single write */
#define SNAPSHOT_SILENCE_MAX 3000   /* leaves time for a failover within the default timeout of a read */
#define OUTAGE_MAX 30000            /* see WAITS_WHILE_RESPONSIVE; longer than several elections or a restart */
#define STANDBY_MAX 1500            /* how long a scout's report of a leader is trusted */
#define READER_GRACE 2000           /* replaces GRACE, so that a read reports the lost member before its default timeout */

#define REROUTES_MAX 4

#define TICKET_HEALTH UINT64_MAX
#define TICKET_PROBE (UINT64_MAX - 1)

static bool is_persistent(const struct group_client *client)
{
	return client->options.waiting == WAITS_FOR_FAILOVER || client->options.waiting == WAITS_FOR_GROUP;
}

bool group_client_is_local(const struct group_client *client)
{
	return client->options.target == TARGET_LOCAL || client->options.target == TARGET_SEED;
}

/* ---- links ---- */

static void remove_slow(struct group_client *client, size_t index)
{
	group_client_close(client, &client->slow[index].link);
	client->slow_count--;
	for (size_t i = index; i < client->slow_count; i++)
		client->slow[i] = client->slow[i + 1];
}

static void close_slow(struct group_client *client)
{
	while (client->slow_count > 0)
		remove_slow(client, 0);
}

/* Closes the current dial, and continues with a slow one. */
static void resume_slow(struct group_client *client, size_t index)
{
	group_client_close(client, &client->link);
	client->link = client->slow[index].link;
	client->member = client->slow[index].member;
	client->slow[index].link = NULL;
	remove_slow(client, index);
	if (client->leader != LEADER_MISSING)   /* otherwise revisit is due */
		client->check_at = MSEC_NEVER;
}

/* Only dials that may take seconds to fail are left. The scout asks a member that had no leader again at intervals. */
static void revisit(struct group_client *client, msec now)
{
	bool revisits = client->probe == PROBE_ONLY_GROUP && client->leader == LEADER_MISSING;

	client->check_at = revisits ? now + REVISIT_INTERVAL : MSEC_NEVER;
	if (!revisits || client->scout || id_equal(&client->leaderless, &client->member))
		return;
	id_table_remove(&client->tried, &client->leaderless);
	client->scout = group_client_dial(client, now, &client->scouted);
	id_table_put(&client->tried, &client->leaderless, client);
}

/* Dials an untried member beside the current dial, which becomes the last slow one. Returns false if there is none. */
static bool dial_beside(struct group_client *client, msec now)
{
	struct client *link;

	if (client->slow_count == GROUP_CLIENT_SLOW_MAX)
		remove_slow(client, 0);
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
	close_slow(client);
	group_client_close(client, &client->scout);
	group_client_close(client, &client->link);
	client->state = MEMBER_SEARCHING;
	client->health = HEALTH_RESPONSIVE;
	write_session_attach(&client->session, NULL);
	client->in_flight = client->session.pending;
	client->standby_until = 0;
	group_client_recall(client);
	if (client->follow.state != FOLLOW_OFF && client->follow.state != FOLLOW_EXPECTED)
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

void group_client_redial(struct group_client *client, msec now)
{
	replace_link(client, now, group_client_open(client, now, &client->group, &client->member));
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
	error = node_client_ask(client->node, link, &request);
	ASSERT(error == OK);
	return request.ticket;
}

static void request_health(struct group_client *client, struct client *link)
{
	group_client_ask(client, link, (struct client_request){.kind = REQUEST_STATUS, .ticket = TICKET_HEALTH});
}

/* At most one check is in flight on the link, because all have the same ticket. */
static void check_health(struct group_client *client)
{
	if (client->health != HEALTH_RESPONSIVE)
		return;
	request_health(client, client->link);
	client->health = HEALTH_CHECKING;
}

/* The answer precedes that of any later read on this link. */
void group_client_expect_follow(struct group_client *client)
{
	client->follow.state = FOLLOW_EXPECTED;
	if (client->state == MEMBER_CONNECTED)
		check_health(client);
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

/* ---- refusals ---- */

static void fail(struct group_client *client, enum group_client_action action)
{
	client->state = MEMBER_FAILED;
	client->action = client->ending = action;
}

static void warn_once(struct group_client *client, enum group_client_action warning)
{
	if (!(client->warnings & (1U << warning)))
		client->action = warning;
	client->warnings |= 1U << warning;
}

/* A peer that may not be a member is barred: the search treats it as unlisted, so that it hides no true member. */
static void note_denial(struct group_client *client, const struct client *link, const struct id *member, enum error reason)
{
	if (error_refuses_peer(reason) || (reason == ERROR_NO_PERMISSION && !client_refusal(link)->is_of_client)) {
		id_table_put(&client->barred, member, client);
		client->bar = reason;
	} else if (error_refuses_us(reason) || reason == ERROR_NO_PERMISSION) {
		client->denial = reason;
		client->denials++;
	}
}

/* Records why a member has refused the current dial or a slow one. Other reasons have no effect. */
static void note_refusal(struct group_client *client, const struct client *link, const struct id *member, enum error reason)
{
	note_denial(client, link, member, reason);
	/* Only this member is ignored from now on, so a false member cannot hide the true ones of its group. */
	if (reason == ERROR_BOND_NOT_ALLOWED && ticket_refusal_is_unprotected(client_refusal(link))) {
		struct id listing = find_listing(member, &client->group);

		id_table_put(&client->unprotected, &listing, client);
		return;
	}
	if (reason == ERROR_BOND_NOT_ALLOWED && !(client->is_refused && client->refusal.is_of_client))
		client->refusal = *client_refusal(link);
	client->is_refused |= reason == ERROR_BOND_NOT_ALLOWED;
	client->is_key_wrong |= reason == ERROR_BOND_PROOF;
	client->is_redirected |= reason == ERROR_CONFLICT;
	client->is_turned_away |= reason == ERROR_NOT_LEADER;
	client->is_full |= reason == ERROR_NO_CAPACITY;
}

/* The group is not listed because the node that answered lacks a certificate, as this host does. */
static bool is_hidden(const struct group_client *client)
{
	const struct catalog_fetch *fetch = client->fetch;

	return client->found.group.members == 0 && client->connections == 0 && !node_access(fetch->node) &&
		node_cut_off_reason(node_catalog(fetch->node), &fetch->member) == ERROR_NO_CERTIFICATE &&
		!catalog_fetch_has_open_requests(fetch);
}

/*
 * After all members were tried: returns whether the client has failed. A close code that refuses this host is not signed. It
 * ends the search only if every listed member sends one, or if no time is left.
 */
static bool ends_denied(struct group_client *client)
{
	if (is_hidden(client)) {
		client->denial = ERROR_NO_CERTIFICATE;
		fail(client, GROUP_CLIENT_DENIED);
		return true;
	}
	if (client->denials > 0 && client->denials >= client->found.group.members) {
		fail(client, GROUP_CLIENT_DENIED);
		return true;
	}
	if (client->denials == 0)
		client->denial = OK;
	if (client->barred.count == 0 || client->found.group.members > 0)
		client->bar = OK;
	client->denials = 0;
	id_table_fini(&client->barred); /* a peer may restart with another certificate */
	return false;
}

static enum group_client_action final_action(const struct group_client *client)
{
	if (client->is_refused)
		return GROUP_CLIENT_REFUSED;
	return client->denial != OK || client->bar != OK ? GROUP_CLIENT_DENIED : GROUP_CLIENT_NO_MEMBER;
}

/* ---- the search for a member ---- */

static bool may_wait(const struct group_client *client, msec now)
{
	const struct group_client_options *options = &client->options;

	return options->wait == MSEC_NEVER || options->waiting == WAITS_FOR_GROUP ||
		(client->connections > 0 && is_persistent(client)) || now < client->waits_from + options->wait;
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
	warn_once(client, GROUP_CLIENT_WARN_FULL);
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
	if (now >= client->waits_from + WARN_AFTER)
		warn_once(client, GROUP_CLIENT_WARN_KEY);
}

/* Even a persistent client waits for a new ticket only as long as the user has asked. */
static void on_refused(struct group_client *client, msec now)
{
	msec until = client->awaits_ticket ? MSEC_NEVER : msec_after(client->waits_from, client->options.wait);

	if (now >= until)
		fail(client, GROUP_CLIENT_REFUSED);
	else
		client->fetch->ask_at = msec_min(now + SEARCH_INTERVAL_SLOW, until);
}

bool group_client_is_superseded(const struct group_client *client)
{
	return client->connections > 0 && client->found.group.members == 0 && client->found.has_other &&
		!client->options.query.id && pool_note_is_destroyed(node_catalog(client->node), &client->last_group);
}

static void on_all_tried(struct group_client *client, msec now)
{
	bool is_unlisted = client->found.group.members == 0;
	bool is_overdue = client->options.warns && is_unlisted && now >= client->waits_from + WARN_AFTER;

	if (ends_denied(client))
		return;
	id_table_fini(&client->with_leader);
	id_table_fini(&client->tried);
	if (client->is_turned_away)
		catalog_fetch_widen(client->fetch, now);
	if (group_client_is_superseded(client)) {
		fail(client, GROUP_CLIENT_NO_MEMBER);
	} else if (client->is_refused && client->refusal.is_of_client) {
		on_refused(client, now);
	} else if (client->is_key_wrong) {
		on_wrong_key(client, now);
	} else if (client->is_full) {
		on_all_full(client, now);
	} else if (client->is_redirected && client->options.falls_back && client->options.access == 0) {
		client->options.access = CLIENT_ANY_HISTORY;
		search(client, now);
	} else if (may_wait(client, now) || now < client->fetch->grace_until || client->fetch->state == CATALOG_FETCH_OVERDUE ||
		(is_unlisted &&
			(catalog_fetch_is_new(client->fetch, now) || catalog_fetch_awaits_gossip(client->fetch, now)))) {
		client->fetch->ask_at = now + (is_overdue ? SEARCH_INTERVAL_SLOW : SEARCH_INTERVAL);
		if (is_overdue)
			warn_once(client, GROUP_CLIENT_WARN);
	} else if (client->leader == LEADER_MISSING) {
		client->leader = LEADER_WAIVED; /* a member will report the missing leader to the caller */
		search(client, now);
	} else {
		fail(client, final_action(client));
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
	bool probes = client->options.target == TARGET_QUORUM && client->connections == 0 && client->leader != LEADER_WAIVED;

	group_client_disconnect(client);
	client->probe = probes ? PROBE_ONLY_GROUP : PROBE_NONE;
	if (dial_next(client, now))
		return;
	if (client->found.outcome == FIND_AMBIGUOUS)
		choose_group(client, now);
	else
		on_all_tried(client, now);
}

/*
 * A member that has answered, if only with a refusal, shows that the slow ones do not just lack a direct path. But if its own
 * ticket has failed, a slow one may be the true member, whose validator is still running.
 */
static bool keeps_slow(const struct group_client *client, enum error reason)
{
	if (client->slow_count == 0)
		return false;
	if (error_refuses_peer(reason) || error_refuses_us(reason))
		return true;
	if (reason == ERROR_BOND_NOT_ALLOWED || reason == ERROR_NO_PERMISSION)
		return !client_refusal(client->link)->is_of_client;
	return reason == ERROR_REFUSED || reason == ERROR_UNREACHABLE || reason == ERROR_NO_ANSWER;
}

static void on_slow_fact(struct group_client *client, const struct client *link, const struct client_fact *fact)
{
	for (size_t i = client->slow_count; i-- > 0;) {
		if (link == client->slow[i].link && fact->kind == CLIENT_UP) {
			resume_slow(client, i);
		} else if (link == client->slow[i].link && fact->kind == CLIENT_DOWN) {
			note_refusal(client, link, &client->slow[i].member, fact->reason);
			remove_slow(client, i);
		}
	}
}

static void on_down(struct group_client *client, msec now, enum error reason)
{
	client->failure = reason;
	note_refusal(client, client->link, &client->member, reason);
	client->follow.was_accepted |= client->follow.state == FOLLOW_ACTIVE && reason != ERROR_NO_CAPACITY;
	if (client->state == MEMBER_CONNECTED) {
		client->fetch->grace_until = now + GRACE;
		group_client_end_idle(client, now);
		group_client_session_on_move(client, now);
	}
	if (client->state == MEMBER_CONNECTED && client->is_refused && client->refusal.is_of_client)
		client->waits_from = now; /* the wait for a new ticket begins */
	exclude_member(client);
	if (!keeps_slow(client, reason))
		search(client, now);
	else if (dial_beside(client, now))
		remove_slow(client, client->slow_count - 1);
	else
		resume_slow(client, client->slow_count - 1);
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
	return client->state == MEMBER_CONNECTED && !group_client_is_local(client) &&
		(client->in_flight > 0 ? client->delivery == DELIVERY_MOVABLE : client->follow.ticket != 0);
}

static bool has_pinned_write(const struct group_client *client)
{
	return client->state == MEMBER_CONNECTED && client->in_flight > 0 && client->kind == REQUEST_PROPOSE &&
		client->delivery == DELIVERY_PINNED;
}

/* No other member has the snapshot that is being read, so a short pause must not end that read. */
static bool awaits_snapshot_page(const struct group_client *client)
{
	return client->in_flight > 0 && client->snapshot == SNAPSHOT_CONTINUE && client->leaderless_since == 0 &&
		client->silence < SNAPSHOT_SILENCE_MAX;
}

/* Such a client drops a silent member even if there is no other. */
static bool is_idle_follower(const struct group_client *client)
{
	return client->state == MEMBER_CONNECTED && client->follow.ticket != 0 && client->in_flight == 0 &&
		is_persistent(client);
}

bool group_client_is_leaderless(const struct group_client *client)
{
	return client->leaderless_since != 0 && client->in_flight > 0 && !client->writes;
}

static void send_scout(struct group_client *client, msec now)
{
	if (!(can_move(client) || has_pinned_write(client)) || client->scout || awaits_snapshot_page(client))
		return;
	exclude_member(client);
	client->scout = group_client_dial(client, now, &client->scouted);
	if (client->scout)
		return;
	/* The catalog may list new members by now, and the tried ones may have a leader again. */
	id_table_fini(&client->tried);
	exclude_member(client);
	if (client->check)
		return;
	if (can_move(client))
		client->fetch->retry_until = MSEC_NEVER; /* the request stays in flight even if no node sends the catalog */
	else
		client->fetch->grace_until = now + GRACE;
	client->fetch->ask_at = now;
}

static void give_up_writes(struct group_client *client)
{
	write_session_abandon(&client->session);
	node_client_hang_up(client->node, client->link); /* the results and CLIENT_DOWN follow */
}

static void on_health(struct group_client *client, msec now, const struct client_fact *fact)
{
	const struct group_client_options *options = &client->options;
	msec silence = client->silence;
	struct group_status status = {0};

	client->health = HEALTH_RESPONSIVE;
	postpone_check(client, now);
	if (group_client_read_status(fact, &status)) {
		write_session_note_history(&client->session, &status.lineage);
		if (client->follow.state == FOLLOW_EXPECTED && id_is_zero(&client->follow.history) &&
			(status.online || group_client_is_local(client)))
			client->follow.history = status.lineage;
		/* For example, the disks of a majority are full. Such a member answers health checks, but no write. */
		client->stalled_at = status.online && status.health.level == HEALTH_DOWN ? now : 0;
	}
	/* An overloaded majority also makes the group HEALTH_DOWN, but it still commits. */
	if (client->stalled_at != 0 && status.commit <= client->commit)
		client->silence = silence;
	client->commit = status.commit;
	if (fact->reason != OK || status.online) {
		client->leaderless_since = 0;
		return;
	}
	if (client->leaderless_since == 0)
		client->leaderless_since = now;
	if (group_client_is_leaderless(client) && client->follow.ticket == 0 && !options->has_deadline &&
		now - client->leaderless_since - LEADERLESS_MAX >= options->wait)
		fail(client, GROUP_CLIENT_NO_LEADER);
	else if (has_pinned_write(client) && options->waiting == WAITS_WHILE_RESPONSIVE && !options->has_deadline &&
		now - client->leaderless_since - OUTAGE_MAX >= options->wait)
		give_up_writes(client);
	else
		send_scout(client, now);
}

static msec check_due_at(const struct group_client *client)
{
	bool is_checked = is_idle_follower(client) || can_move(client) || has_pinned_write(client);

	is_checked |= client->state == MEMBER_VETTING;
	return client->state == MEMBER_DIALLING || (is_checked && client->fetch) ? client->check_at : MSEC_NEVER;
}

msec group_client_deadline(const struct group_client *client)
{
	msec due = client->session.is_due ? 0 : msec_min(check_due_at(client), client->calls_due);

	return client->state == MEMBER_CONNECTED ? msec_min(due, client->roster.check_at) : due;
}

void group_client_tick(struct group_client *client, msec now)
{
	group_client_expire_calls(client, now);
	if (client->session.is_due)
		write_session_flush(&client->session);
	if (client->state == MEMBER_CONNECTED && client->fetch)
		roster_tick(&client->roster, now, client->fetch, client->link);
	if (now < check_due_at(client))
		return;
	if (!client->fetch) {
		group_client_direct_on_failure(client, now, ERROR_NO_ANSWER);
		return;
	}
	if (client->state == MEMBER_DIALLING) {
		exclude_member(client);
		if (!dial_beside(client, now))
			revisit(client, now);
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
	if (has_pinned_write(client) && client->options.waiting == WAITS_WHILE_RESPONSIVE &&
		client->silence - SILENCE_MAX >= client->options.wait)
		give_up_writes(client);
	else if (client->health == HEALTH_SUSPECT && (can_move(client) || group_client_session_may_move(client)))
		send_scout(client, now);
	else
		check_health(client);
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
	client->denial = client->bar = client->lost_member = OK;
	client->denials = 0;
	client->is_key_wrong = client->is_refused = client->is_turned_away = client->fetch->is_partial = false;
	client->last_group = client->group;
	id_table_fini(&client->with_leader);
	client->fetch->grace_until = 0;
	if (is_persistent(client))
		client->fetch->retry_until = MSEC_NEVER;
	client->roster.check_at = is_persistent(client) ? now + ROSTER_INTERVAL : MSEC_NEVER;
	postpone_check(client, now);
	if (client->follow.state == FOLLOW_PENDING)
		group_client_start_follow(client);
	else if (client->follow.state == FOLLOW_EXPECTED)
		group_client_expect_follow(client);
	if (client->options.waiting == WAITS_WHILE_RESPONSIVE && client->session.trail.position > 0)
		check_health(client); /* shows a replaced history before a resent write fails in it */
	group_client_session_on_connected(client);
	fact->kind = CLIENT_UP;
	fact->ticket = write_session_has(&client->session, client->movable_write) ? client->movable_write : 0;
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
	bool takes_over = is_revisit || (can_move(client) && !awaits_snapshot_page(client)) ||
		group_client_session_may_move(client);

	if (fact->kind == CLIENT_UP) {
		request_health(client, scout);
	} else if (fact->kind == CLIENT_RESULT && reports_leader(fact) && takes_over) {
		group_client_session_on_move(client, now);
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

/* Only the request that was denied is known to have had no effect. */
static bool on_denial(struct group_client *client, const struct client_fact *fact)
{
	(void)group_client_on_call_result(client, fact);
	group_client_recall(client);
	client->denial = ERROR_NO_PERMISSION;
	fail(client, GROUP_CLIENT_DENIED);
	return false;
}

static bool on_message(struct group_client *client, msec now, struct client_fact *fact)
{
	enum write_verdict verdict = group_client_session_on_fact(client, now, fact);
	bool is_result = fact->kind == CLIENT_RESULT;

	if (verdict == VERDICT_MOVE)
		on_down(client, now, fact->reason);
	if (verdict != VERDICT_DELIVER)
		return false;
	if (is_result && fact->ticket == client->follow.ticket && fact->reason == ERROR_BUSY)
		return on_follow_busy(client, now);
	if (client->follow.state == FOLLOW_ACTIVE && (fact->kind == CLIENT_EVENT || fact->ticket == TICKET_HEALTH))
		client->follow.was_accepted = true;
	if (is_result && fact->reason == ERROR_NO_PERMISSION)
		return on_denial(client, fact);
	if (is_result && fact->ticket == TICKET_HEALTH) {
		on_health(client, now, fact);
		return false;
	}
	postpone_check(client, now);
	client->leaderless_since = 0;
	if (is_result && fact->ticket == client->follow.check_ticket)
		return group_client_on_history(client, now, fact);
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
		group_client_restart_wait(client, now);
		client->attempts = client->in_flight;
		client->stalled_at = 0;
		client->reroutes = client->moves = 0;
	}
	return true;
}

static bool dispatch(struct group_client *client, msec now, const struct client *link, struct client_fact *fact)
{
	if (client->state == MEMBER_FAILED || group_client_drops_prefetch(client, fact))
		return false;
	if (!client->fetch)
		return link == client->link && group_client_direct_on_fact(client, now, fact);
	if (group_client_is_vet_result(fact) || client->state == MEMBER_VETTING) {
		if (group_client_vet_on_fact(client, now, link, fact))
			return on_connected(client, now, fact);
		if (link != client->link || fact->kind != CLIENT_DOWN)
			return false;
	}
	on_slow_fact(client, link, fact);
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
		return on_message(client, now, fact);
	if (client->state == MEMBER_PROBING)
		return fact->kind == CLIENT_RESULT && on_probe(client, now, fact);
	ASSERT(client->state == MEMBER_DIALLING && fact->kind == CLIENT_UP);
	close_slow(client);
	group_client_close(client, &client->scout);
	if (client->probe == PROBE_NONE)
		return !group_client_vet_begin(client, now) && on_connected(client, now, fact);
	client->state = MEMBER_PROBING;
	request_health(client, client->link);
	return false;
}

bool group_client_on_fact(struct group_client *client, msec now, const struct client *link, struct client_fact *fact)
{
	bool is_of_call;

	if (!dispatch(client, now, link, fact))
		return false;
	is_of_call = fact->kind == CLIENT_RESULT && group_client_on_call_result(client, fact);
	group_client_advance_calls(client, now);
	return !is_of_call;
}

void group_client_on_catalog(struct group_client *client, msec now)
{
	if (client->state == MEMBER_SEARCHING)
		search(client, now);
	else if (can_move(client) && !client->scout && (client->health == HEALTH_SUSPECT || client->leaderless_since != 0))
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

void group_client_note_request(struct group_client *client, const struct client_request *request)
{
	bool is_linearizable_read = request->kind == REQUEST_QUERY && request->level == QUERY_STRONG;

	if (!list_is_empty(&client->calls[CALL_PINNED]) || client->session.pending > 0)
		return;
	if (request->kind != REQUEST_HISTORIES)
		client->writes = request->kind == REQUEST_PROPOSE || request->kind == REQUEST_ADMIN || request->has_effect;
	client->delivery = request->is_idempotent || is_linearizable_read ? DELIVERY_MOVABLE : DELIVERY_PINNED;
	client->kind = request->kind;
	client->snapshot = request->snapshot;
}

uint64_t group_client_send(struct group_client *client, msec now, const struct client_request *request)
{
	struct client_request sent = *request;
	uint64_t prefetched;

	if (client->state != MEMBER_CONNECTED)
		return 0;
	sent.ticket = client->ticket + 1;
	prefetched = group_client_claim_prefetch(client, &sent);
	if (group_client_session_takes(client, &sent)) {
		if (!group_client_session_add(client, now, &sent))
			return 0;
		client->writes = true;
		client->kind = REQUEST_PROPOSE;
		client->snapshot = SNAPSHOT_NONE;
		client->delivery = request->is_idempotent ? DELIVERY_MOVABLE : DELIVERY_PINNED;
		client->movable_write = request->is_idempotent ? sent.ticket : 0;
	} else if (prefetched == 0 && node_client_ask(client->node, client->link, &sent) != OK) {
		return 0;
	}
	group_client_note_request(client, request);
	if (request->is_idempotent || (request->kind == REQUEST_PROPOSE && client->in_flight == 0))
		postpone_check(client, now); /* the member had no reason to send anything */
	group_client_end_idle(client, now);
	client->sent_at = now;
	client->attempts++;
	client->in_flight++;
	return prefetched != 0 ? prefetched : ++client->ticket;
}

bool group_client_check_member(struct group_client *client, msec now, struct group_call *call)
{
	if (now < client->waits_from + IDLE_AFTER)
		return false;
	call->request = (struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG, .wait = CHECK_TIMEOUT};
	call->deadline = MSEC_NEVER;
	client->check = call;
	group_client_call(client, now, call);
	return true;
}

bool group_client_move(struct group_client *client, msec now)
{
	exclude_member(client);
	if (!dial_next(client, now))
		return false;
	if (!is_persistent(client) || client->follow.is_exact)
		client->check_at = MSEC_NEVER; /* a slow member is not skipped */
	return true;
}

/*
 * Dials another member for a write that was refused for lack of a leader. A member without a leader would hold the write
 * past the default deadline, and make its outcome unknown. So after a slow refusal, only the standby is acceptable.
 */
static bool reroute(struct group_client *client, msec now)
{
	if (client->kind != REQUEST_PROPOSE || client->delivery == DELIVERY_NONE || client->reroutes == REROUTES_MAX)
		return false;
	exclude_member(client);
	if (now < client->standby_until) {
		client->member = client->standby;
		group_client_redial(client, now);
	} else if (may_wait(client, now) || now >= client->sent_at + CHECK_INTERVAL || !dial_next(client, now)) {
		return false;
	}
	client->reroutes++;
	client->delivery = DELIVERY_NONE;
	return true;
}

/*
 * Whether a request had no effect only because its link or its session has ended, or its member serves no clients. A member
 * that merely lacks a leader holds a linearizable read.
 */
static bool has_lost_member(const struct group_client *client, enum error reason)
{
	if (client->state != MEMBER_CONNECTED || !group_client_is_retryable(reason))
		return false;
	if (reason == ERROR_NOT_LEADER && client->kind == REQUEST_QUERY && !group_client_is_local(client))
		return true;
	return reason == ERROR_GRACEFUL || (client_link(client->link) == 0 && client->session.state != WRITE_SESSION_ABANDONED);
}

bool group_client_retry(struct group_client *client, msec now, enum error reason)
{
	if (!client->fetch)
		return false;
	if (group_client_lacks_memory(client, reason))
		return false;
	if (reason == ERROR_NOT_ALLOWED)
		return group_client_move(client, now) || group_client_seek_writable(client, now);
	if ((reason == ERROR_BOND_NOT_ALLOWED || error_refuses_us(reason) || error_refuses_peer(reason)) && client->link) {
		on_down(client, now, reason); /* another member may have other keys, a valid ticket or a valid certificate */
		return true;
	}
	if (reason == ERROR_NOT_LEADER && client->kind == REQUEST_QUERY && group_client_is_local(client)) {
		/* This member has no copy of the data. Even a persistent client waits for one only as long as `wait`. */
		if (group_client_move(client, now))
			return true;
		if (now - client->waits_from >= client->options.wait)
			return false;
	}
	if (has_lost_member(client, reason) && client->reroutes < REROUTES_MAX) {
		client->reroutes++;
		client->delivery = DELIVERY_NONE;
		on_down(client, now, reason);
		if (!client->options.has_session && !is_persistent(client)) {
			client->fetch->grace_until = now + READER_GRACE;
			client->lost_member = may_wait(client, now) ? OK : reason;
		}
		return true;
	}
	if (reason == ERROR_NOT_LEADER && reroute(client, now))
		return true;
	if (!group_client_is_retryable(reason) || !may_wait(client, now) ||
		(group_client_is_local(client) && is_refusal(reason)))
		return false;
	client->delivery = DELIVERY_NONE;
	exclude_member(client);
	group_client_disconnect(client);
	client->fetch->ask_at = now + SEARCH_INTERVAL;
	return true;
}
