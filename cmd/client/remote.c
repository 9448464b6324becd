/*
 * remote.c - see remote.h.
 *
 *     asking for the catalog  ->  dialling a member  ->  up  ->  the caller's questions
 *            ^                        | failed: the next one, then the catalog again
 *            +------------------------+
 *
 * Facts are taken one by one, and only when the caller takes what has come or waits for it. So it hears why a question failed before
 * the link's end is acted upon, and a follower that takes nothing slows down its member, and nobody else.
 *
 * remote_health.c finds out whether a member that is silent hears a leader, or lives; remote_follow.c keeps the place in what is
 * followed.
 */
#include "cmd/client/remote_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "cmd/options/group_key.h"
#include "cmd/options/history_text.h"
#include "cmd/options/shared_key.h"

#define LOOK_AGAIN 100      /* msec between looks at the catalog */
#define LOOK_SELDOM 1000
#define WARN_AFTER 2000     /* msec */
#define NEW_FOR 1000        /* msec until a member that has just started knows the others */
#define PROBE_WITHIN 1000   /* msec that a majority has to confirm a leader */
#define LOST_MAX 5000       /* msec without a member until who has nothing under way gives up; as long as a one-shot has */

/* ---- finding a member ---- */

/*
 * Once a member was up, the next ones must have the same types: what is asked was made for them. While a member is asked, another
 * one has to be of its group.
 */
struct client *remote_dial(struct remote *remote, struct id *peer)
{
	struct catalog_client *guest = &remote->guest;
	const struct find_query wish = {.kind = remote->wanted.kind,
		.name = remote->wanted.name,
		.types = remote->was_up ? remote->types : remote->wanted.types,
		.id = remote->wanted.id,
		.present = remote->client || remote->probing == PROBE_ONE_OF_TWO ? &remote->group : NULL,
		.tried = &remote->tried,
		.skills = remote->needs,
		.nearest = &guest->member,
		.needs_machine = remote->wanted.needs_machine};
	struct client_options options = {.key = remote->key,
		.self = guest->session.identity.public_key,
		.access = remote->access};

	find_member(node_catalog(guest->node), &wish, &remote->found);
	if (remote->found.outcome != FIND_MEMBER)
		return NULL;
	*peer = remote->found.group.peer;
	remote->group = options.group = remote->found.group.id;
	if (!remote->was_up)
		snprintf(remote->types, sizeof remote->types, "%s", remote->found.group.types);
	return node_client(guest->node, runtime_now(guest->runtime), &options, &(struct dial){.peer = *peer});
}

void remote_hang_up(struct remote *remote)
{
	if (remote->scout)
		node_client_free(remote->guest.node, remote->scout);
	if (remote->client)
		node_client_free(remote->guest.node, remote->client);
	remote->scout = remote->client = NULL;
	remote->is_up = remote->is_dialling = remote->is_doubt_open = remote->asks_end = false;
	remote->judged = 0;
	remote->open = 0;
}

/* ---- no member ---- */

static void give_up(struct remote *remote, int status)
{
	remote_tell_missing(remote, status);
	remote->is_told = true;
	catalog_client_cancel(&remote->guest, status);
}

static bool may_wait(const struct remote *remote)
{
	const struct common *common = &remote->guest.common;
	msec wait = common->has_wait ? common->wait : 0;

	if (remote->wanted.waits || (remote->was_up && remote->wanted.is_persistent))
		return true;
	return wait == MSEC_NEVER || runtime_now(remote->guest.runtime) < remote->waits_from + wait;
}

/* The member went away between two questions, and another one may still show up. */
static bool is_orphan(const struct remote *remote)
{
	return runtime_now(remote->guest.runtime) < remote->guest.retry_until;
}

/*
 * The member that answered may have joined just now, and not know everybody yet. Its entry says when it started, by its
 * own clock, which may be wrong: so this delays a refusal by NEW_FOR at most.
 */
static bool is_member_new(const struct remote *remote)
{
	const struct catalog *catalog = node_catalog(remote->guest.node);
	const struct catalog_peer *member = catalog_find(catalog, &remote->guest.member);
	msec now = runtime_now(remote->guest.runtime);

	return member && now - remote->guest.session.started_at < NEW_FOR &&
		member->entry->card.version.start + NEW_FOR > (uint64_t)catalog_wall(catalog, now);
}

/* Returns whether the user knows that this may take long. */
static bool warn_of_missing(struct remote *remote)
{
	if (!remote->wanted.missing || remote->found.group.members > 0 || remote_now(remote) < remote->waits_from + WARN_AFTER)
		return false;
	if (!remote->is_warned)
		warn("still waiting: %s", remote->wanted.missing);
	remote->is_warned = true;
	return true;
}

static void dial_member(struct remote *remote);

static void look_later(struct remote *remote)
{
	id_table_fini(&remote->living);
	id_table_fini(&remote->tried);
	if (remote->is_refused) {
		give_up(remote, EXIT_REFUSED);
	} else if (remote->is_redirected && remote->wanted.access == REMOTE_PREFER_SERVING && remote->access == 0) {
		remote->access = CLIENT_ANY_HISTORY;
		dial_member(remote);
	} else if (may_wait(remote) || is_orphan(remote) || (remote->found.group.members == 0 && is_member_new(remote))) {
		catalog_client_fetch_at(&remote->guest,
			runtime_now(remote->guest.runtime) + (warn_of_missing(remote) ? LOOK_SELDOM : LOOK_AGAIN));
	} else if (remote->has_probed && !remote->takes_any) {
		remote->takes_any = true; /* there is no time left to wait for a leader: a member is asked, and says so */
		dial_member(remote);
	} else {
		give_up(remote, EXIT_UNAVAILABLE);
	}
}

/* ---- a member of the right group ---- */

/* Of two groups, each is looked at. If both have a leader, only the one that was asked before can be meant. */
static void choose_group(struct remote *remote)
{
	const struct id two[] = {remote->found.group.id, remote->found.other.id};
	const struct id *chosen = NULL;

	for (size_t i = 2; i-- > 0;)
		if (remote->was_up && id_equal(&two[i], &remote->asked))
			chosen = &two[i];
	for (size_t i = 2; i-- > 0;)
		if (!id_table_get(&remote->living, &two[i]))
			chosen = &two[i];
	if (!chosen || remote->takes_any) {
		give_up(remote, EXIT_UNAVAILABLE);
		return;
	}
	remote->group = *chosen;
	remote->probing = PROBE_ONE_OF_TWO;
	remote->client = remote_dial(remote, &remote->member);
	remote_hope(remote);
	if (id_table_get(&remote->living, &remote->group))
		remote->probing = PROBE_NONE;
}

/*
 * Whoever waits for a group does not take the first that is listed: what is left of an older one may be there before the new one,
 * and what it is asked then has the wrong types.
 */
static void dial_member(struct remote *remote)
{
	bool waits = remote->guest.common.has_wait && !remote->was_up && !remote->wanted.is_local && !remote->takes_any;

	remote->probing = waits ? PROBE_THE_ONLY : PROBE_NONE;
	remote->client = remote_dial(remote, &remote->member);
	remote_hope(remote);
	if (remote->found.outcome == FIND_AMBIGUOUS)
		choose_group(remote);
	else if (!remote->client)
		look_later(remote);
}

/*
 * What is left of a group that has just lost its majority still believes in its leader. So a majority has to confirm it, as for a
 * strong read.
 */
static void ask_for_majority(struct remote *remote)
{
	enum error error = node_client_ask(remote->guest.node, remote->client,
		&(struct client_request){.kind = REQUEST_QUERY,
			.ticket = TICKET_PROBE,
			.level = QUERY_STRONG,
			.wait = PROBE_WITHIN});

	ASSERT(error == OK); /* nothing else was asked */
}

/* Returns whether the member can be asked. */
static bool hear_probed(struct remote *remote, struct client_fact *fact)
{
	bool lives = fact->kind == CLIENT_RESULT && fact->ticket == TICKET_PROBE && fact->reason == OK;

	if (fact->kind == CLIENT_UP)
		remote_ask_for_leader(remote, remote->client);
	if (fact->kind != CLIENT_RESULT)
		return false;
	if (fact->ticket == TICKET_DOUBT && remote_hears_leader(fact)) {
		ask_for_majority(remote);
		return false;
	}
	if (lives && remote->probing == PROBE_THE_ONLY) {
		remote->probing = PROBE_NONE;
		fact->kind = CLIENT_UP;
		remote_up(remote);
		return true;
	}
	if (lives)
		id_table_put(&remote->living, &remote->group, remote);
	else
		id_table_put(&remote->tried, &remote->member, remote);
	remote->has_probed |= !lives;
	remote_hang_up(remote);
	dial_member(remote);
	return false;
}

void remote_down(struct remote *remote, enum error reason)
{
	bool was_up = remote->is_up;

	remote_hang_up(remote);
	remote->failure = reason;
	remote->is_refused |= reason == ERROR_BOND_PROOF;
	remote->is_redirected |= reason == ERROR_CONFLICT;
	/* The caller goes on with another member, so one is waited for. */
	if (was_up && remote->wanted.is_persistent)
		remote->guest.retries = true;
	else if (was_up)
		remote->guest.retry_until = runtime_now(remote->guest.runtime) + LOST_MAX;
	id_table_put(&remote->tried, &remote->member, remote);
	dial_member(remote);
}

/* ---- what comes ---- */

void remote_up(struct remote *remote)
{
	remote->is_up = remote->was_up = true;
	remote->is_refused = false;
	remote->guest.retry_until = 0;
	remote->asked = remote->group;
	id_table_fini(&remote->living);
	remote->guest.retries |= remote->wanted.is_persistent;
	remote_believe(remote);
	if (remote->follows)
		remote_follow_on(remote);
}

/* Why a follow ended: the member refuses it. Otherwise the link is gone, and the next fact says so. */
static bool is_refused(enum error reason)
{
	return reason == ERROR_FROZEN || reason == ERROR_BUSY || reason == ERROR_MALFORMED || reason == ERROR_NOT_ALLOWED;
}

/* Returns whether the fact is for the caller. */
static bool hear_member(struct remote *remote, struct client_fact *fact)
{
	remote->is_dialling = false;
	if (fact->kind == CLIENT_DOWN) {
		remote_down(remote, fact->reason);
		return false;
	}
	if (remote->probing != PROBE_NONE)
		return hear_probed(remote, fact);
	if (fact->kind == CLIENT_UP) {
		remote_up(remote);
		return true;
	}
	if (fact->kind == CLIENT_RESULT && fact->ticket == TICKET_DOUBT) {
		remote_hear_doubt(remote, fact);
		return false;
	}
	remote_believe(remote);
	remote->leaderless_since = 0;
	if (fact->kind == CLIENT_RESULT && fact->ticket == remote->judged)
		return remote_hear_history(remote, fact);
	if (fact->position > remote->seen)
		remote->seen = fact->position;
	if (fact->kind == CLIENT_EVENT)
		return remote_is_news(remote, fact);
	if (fact->kind == CLIENT_RESULT && fact->ticket == remote->followed)
		return is_refused(fact->reason) && !remote_retry(remote, fact->reason);
	if (fact->kind == CLIENT_RESULT)
		remote->open--;
	if (fact->kind == CLIENT_RESULT && fact->reason == OK)
		remote->waits_from = runtime_now(remote->guest.runtime);
	return true;
}

/* Goes on with what has come until something is for the caller. The message that it refers to is kept until the next one. */
static bool take(struct remote *remote, struct client_fact *fact)
{
	struct node_fact news;
	enum catalog_client_event kind;

	while ((kind = catalog_client_next(&remote->guest, &news)) != CATALOG_CLIENT_NONE) {
		if (kind == CATALOG_CLIENT_FETCHED && remote->client)
			remote_send_scout(remote);
		else if (kind == CATALOG_CLIENT_FETCHED)
			dial_member(remote);
		if (kind != CATALOG_CLIENT_FACT || news.kind != NODE_CLIENT)
			continue;
		*fact = news.client_fact;
		blob_drop(remote->message);
		remote->message = fact->message;
		if (news.client == remote->client ? hear_member(remote, fact) : remote_hear_scout(remote, news.client, fact))
			return true;
	}
	return false;
}

bool remote_take(struct remote *remote, struct client_fact *fact)
{
	if (queue_is_empty(&remote->news))
		return take(remote, fact);
	blob_drop(remote->message);
	queue_take(&remote->news, fact, sizeof *fact);
	remote->message = fact->message;
	return true;
}

/* ---- waiting ---- */

bool remote_wait(struct remote *remote, bool wakes_on_fact, msec until)
{
	if (wakes_on_fact)
		until = msec_min(until, remote_doubt(remote));
	if (catalog_client_wait(&remote->guest, wakes_on_fact, until))
		return true;
	remote_tell_end(remote);
	return false;
}

bool remote_next(struct remote *remote, msec until, struct client_fact *fact)
{
	while (!remote_take(remote, fact))
		if (!remote_wait(remote, true, until) || runtime_now(remote->guest.runtime) >= until)
			return false;
	return true;
}

bool remote_is_cancelled(const struct remote *remote)
{
	return remote->guest.over != 0;
}

void remote_deadline(struct remote *remote, msec at)
{
	remote->guest.session.deadline = at;
}

/* ---- questions ---- */

uint64_t remote_send(struct remote *remote, const struct client_request *request)
{
	struct client_request sent = *request;

	sent.ticket = remote->ticket + 1;
	if (!remote->is_up || node_client_ask(remote->guest.node, remote->client, &sent) != OK)
		return 0;
	if (request->kind != REQUEST_HISTORIES)
		remote->writes = request->kind == REQUEST_PROPOSE || request->kind == REQUEST_ADMIN;
	remote->may_move = remote->repeats || (request->kind == REQUEST_QUERY && request->level == QUERY_STRONG);
	if (remote->repeats)
		remote_believe(remote);      /* it was silent because nobody asked */
	remote->is_unasked = false;
	remote->open++;
	return ++remote->ticket;
}

void remote_set_idempotent(struct remote *remote, bool repeats)
{
	remote->repeats = repeats;
}

bool remote_was_repeated(const struct remote *remote)
{
	return remote->was_repeated;
}

/* Keeps an event for later, with the message that it refers to. */
static void keep(struct remote *remote, const struct client_fact *fact)
{
	*(struct client_fact *)queue_put(&remote->news, sizeof *fact) = *fact;
	remote->message = NULL;
}

/* Whether the question has to go out, or once more: there is room, another member is up, or nobody can tell what came of it. */
static bool is_to_be_sent(struct remote *remote, uint64_t ticket, const struct client_fact *fact)
{
	bool again = fact->kind == CLIENT_UP ||
		(fact->kind == CLIENT_RESULT && fact->ticket == ticket && fact->reason == ERROR_INDETERMINATE &&
			remote->repeats);

	remote->was_repeated |= again && ticket != 0;
	return again || (fact->kind != CLIENT_RESULT && ticket == 0);
}

enum error remote_ask(struct remote *remote, const struct client_request *request, struct client_fact *answer)
{
	uint64_t ticket = remote_send(remote, request);

	remote->was_repeated = false;
	do {
		while (take(remote, answer)) {
			if (answer->kind == CLIENT_EVENT)
				keep(remote, answer);
			else if (is_to_be_sent(remote, ticket, answer))
				ticket = remote_send(remote, request);
			else if (answer->kind == CLIENT_RESULT && answer->ticket == ticket &&
				(answer->reason == OK || !remote_retry(remote, answer->reason)))
				return answer->reason;
		}
	} while (remote_wait(remote, true, MSEC_NEVER));
	return ERROR_CANCELLED;
}

void remote_ask_troubles(struct remote *remote, const struct id *peer, size_t count, struct troubles *out)
{
	troubles_ask(out, &remote->guest,
		&(struct troubles_about){.kind = remote->wanted.kind,
			.name = remote->wanted.name,
			.peer = peer,
			.count = count,
			.group = &remote->asked});
}

int remote_histories(struct remote *remote, struct client_histories *out)
{
	struct client_fact answer;
	enum error error = remote_ask(remote, &(struct client_request){.kind = REQUEST_HISTORIES}, &answer);

	if (error != OK)
		return remote_outcome(remote, error);
	return client_histories_decode(answer.bytes, out) == OK ? EXIT_YES : remote_malformed();
}

/* Returns whether this answer means that the question certainly had no effect. */
static bool is_certain(enum error reason)
{
	switch ((int)reason) {
	case OK:
	case ERROR_TIMEOUT:
	case ERROR_INDETERMINATE:
	case ERROR_MALFORMED:
	case ERROR_NOT_ALLOWED:
	case ERROR_BAD_TEXT:
	case ERROR_STREAM_NOT_FOUND:
		return false;
	default:
		return true;
	}
}

bool remote_move(struct remote *remote)
{
	struct client *next;
	struct id peer;

	id_table_put(&remote->tried, &remote->member, remote);
	next = remote_dial(remote, &peer);
	if (!next)
		return false;
	remote_hang_up(remote);
	remote->client = next;
	remote->member = peer;
	return true;
}

bool remote_retry(struct remote *remote, enum error reason)
{
	if (reason == ERROR_NOT_ALLOWED)
		return remote_move(remote);   /* this one only reads */
	if (reason == ERROR_OLDER_MEMBER)
		return false;                 /* the caller may have an older command to use instead */
	if (!is_certain(reason) || !may_wait(remote) || (remote->wanted.is_local && is_refused(reason)))
		return false;
	remote->is_unasked = true;
	id_table_put(&remote->tried, &remote->member, remote);
	remote_hang_up(remote);
	catalog_client_fetch_at(&remote->guest, runtime_now(remote->guest.runtime) + LOOK_AGAIN);
	return true;
}

enum error remote_status(const struct client_fact *fact, struct client_status *out)
{
	enum error error = client_status_decode(fact->bytes, out);

	if (error != OK)
		(void)remote_malformed();
	return error;
}

/* ---- opening and closing ---- */

static void warn_of_shared_key(const struct remote *remote)
{
	const struct catalog *catalog = remote_catalog(remote);
	const struct catalog_peer *member = catalog_find(catalog, &remote->member);
	const char *listed = member ? card_name(&member->entry->card, &remote->group) : NULL;

	if (remote->wanted.key_path && listed)
		shared_key_warn(&(struct shared_key){catalog, &remote->group, listed, remote->wanted.key_path});
}

struct remote *remote_find(struct remote_wanted *wanted)
{
	struct remote *remote = memory_new(sizeof *remote);
	struct client_fact fact;

	if (wanted->id && wanted->id[strspn(wanted->id, "0123456789abcdef")] != '\0')
		usage_error("--id '%s': an id consists of the digits 0 to 9 and a to f", wanted->id);
	*remote = (struct remote){.wanted = *wanted,
		.guest = {.common = *wanted->common,
			.retries = wanted->waits,
			.is_bulky = !wanted->is_brief,
			.lists_peers = wanted->missing,
			.named_by = wanted->named_by}};
	remote->access = wanted->access == REMOTE_ANY_HISTORY ? CLIENT_ANY_HISTORY : 0;
	if (wanted->history) {
		struct id history = history_text_parse("--history", wanted->history);

		remote->access = client_one_history(&history);
		remote->needs = SKILL_HISTORIES; /* an older member would answer for any history */
	}
	remote->writes = wanted->writes;
	remote->is_unasked = true;
	remote->key = group_key(wanted->common, wanted->kind, wanted->name, wanted->key_path);
	catalog_client_open(&remote->guest);
	remote->waits_from = remote->guest.session.started_at;
	while (!take(remote, &fact)) /* CLIENT_UP */
		if (!remote_wait(remote, true, MSEC_NEVER))
			exit(remote_free(remote, EXIT_UNAVAILABLE));
	wanted->types = remote->types;
	warn_of_shared_key(remote);
	return remote;
}

int remote_free(struct remote *remote, int status)
{
	struct client_fact fact;

	remote_hang_up(remote);
	while (queue_take(&remote->news, &fact, sizeof fact))
		blob_drop(fact.message);
	queue_fini(&remote->news);
	blob_drop(remote->message);
	buffer_fini(&remote->filter);
	id_table_fini(&remote->tried);
	id_table_fini(&remote->living);
	memory_wipe(&remote->key, sizeof remote->key);
	status = catalog_client_close(&remote->guest, status);
	if (remote->guest.answers == 0)
		catalog_client_fail(&remote->guest, status);
	memory_free(remote);
	return status;
}

struct runtime *remote_runtime(struct remote *remote)
{
	return remote->guest.session.runtime;
}

struct session *remote_session(struct remote *remote)
{
	return &remote->guest.session;
}

const struct catalog *remote_catalog(const struct remote *remote)
{
	return catalog_client_catalog(&remote->guest);
}

void remote_capture_signals(struct remote *remote, int *number)
{
	remote->guest.signalled = number;
}

msec remote_started(const struct remote *remote)
{
	return remote->guest.session.started_at;
}

msec remote_now(const struct remote *remote)
{
	return catalog_client_now(&remote->guest);
}
