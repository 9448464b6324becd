/*
 * remote.c - see remote.h. It connects group/group_client.h to the event loop and to the user.
 *
 * Facts are read one at a time, and only on the caller's demand. The caller therefore gets a request's failure before the
 * failover, and a slow follower exerts backpressure on its member.
 */
#include "cmd/shared/client/remote.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/memory.h"
#include "core/base/queue.h"
#include "client/survey/upgrade.h"
#include "cmd/shared/client/isolation.h"
#include "cmd/shared/options/group_key.h"
#include "cmd/shared/options/group_name.h"
#include "cmd/shared/options/history_text.h"
#include "cmd/shared/options/printed.h"
#include "cmd/shared/options/rules.h"
#include "cmd/shared/options/shared_key.h"
#include "cmd/shared/session/refusal.h"
#include "io/local/local.h"

#define HINTS 4    /* further faults that are printed */
#define STALLED "; the leader cannot commit, for example because disks are full; run 'mosaik status'"

struct remote {
	struct remote_wanted wanted;
	struct catalog_client catalog;
	struct group_client client;
	struct blob *message;   /* of the fact that the caller has borrowed */
	struct queue events;    /* struct client_fact: those that arrived during remote_ask */
	struct group_call call; /* of the last remote_ask */
	unsigned breaks;        /* of the session's trail that were reported */
	uint64_t stored_until;  /* see remote_note_stored */
	uint64_t lost_until;    /* stored_until at the last break */
	char pinned[ID_TEXT_SIZE]; /* see remote_pin_group */
	bool is_idempotent;     /* see remote_set_idempotent */
	bool has_more_keys;     /* a wrong key is no error yet */
	bool has_reported;      /* the reason for the cancellation was printed */
};

/* ---- error messages and exit statuses ---- */

static void report_ambiguous(const struct remote *remote)
{
	const struct remote_wanted *wanted = &remote->wanted;
	const struct found_group *one = &remote->client.found.group, *other = &remote->client.found.other;
	const char *network = remote->catalog.common.network_text;
	/* A capacity may follow the types, and -T does not mention it. */
	size_t size = strcspn(one->types, " ");
	char id[2][ID_SHORT_SIZE];

	id_format_short(&one->id, id[0]);
	id_format_short(&other->id, id[1]);
	if (strcmp(wanted->kind, "stream") == 0)
		report("ambiguous", NULL,
			"stream '%s' on network '%s' exists twice, as %s and %s; stop the replicas of one, "
			"which 'mosaik-stream members --id ID' lists",
			wanted->name, network, id[0], id[1]);
	else if (size == strcspn(other->types, " ") && memcmp(one->types, other->types, size) == 0)
		report("ambiguous", NULL,
			"%s '%s' on network '%s' is ambiguous: it matches %s%s%s and %s%s%s; choose one with --id",
			wanted->kind, wanted->name, network, id[0], *one->types ? " of types " : "", one->types, id[1],
			*other->types ? " of types " : "", other->types);
	else
		report("types", NULL,
			"%s '%s' on network '%s' is ambiguous: it exists with types %s and with types %s; choose one with -T",
			wanted->kind, wanted->name, network, one->types, other->types);
}

/* There is a group of this name, but not the wanted one. */
static void report_other(const struct remote *remote)
{
	const struct remote_wanted *wanted = &remote->wanted;
	const char *network = remote->catalog.common.network_text;

	if (wanted->types && !group_name_types_match(remote->client.found.other_types, wanted->types))
		report("types", NULL, "%s '%s' on network '%s' has types %s, not %s", wanted->kind, wanted->name, network,
			remote->client.found.other_types, wanted->types);
	else
		report("id", NULL, "no %s '%s' on network '%s' has an id that begins with '%s'", wanted->kind, wanted->name,
			network, wanted->id);
}

/* If a node fails to serve the group, prints its fault instead of the advice to start a node. */
static bool report_faults(struct remote *remote)
{
	const char *hints[HINTS + 1] = {NULL};
	struct troubles troubles = {.count = 0};
	bool has_faults;

	remote_ask_troubles(remote, NULL, 0, &troubles);
	for (size_t i = 1; i < troubles.count && i <= HINTS; i++)
		hints[i - 1] = troubles.line[i];
	has_faults = troubles.count > 0;
	if (has_faults)
		report("not-served", hints, "network '%s': %s", remote->catalog.common.network_text, troubles.line[0]);
	troubles_clear(&troubles);
	return has_faults;
}

static void report_unlisted(const struct remote *remote)
{
	const struct remote_wanted *wanted = &remote->wanted;
	const struct common *common = &remote->catalog.common;
	char looked[160], near[ENTRY_NAME_MAX + 64] = "", type_this[512], network[OPTIONS_NETWORK_SIZE];
	const char *hints[5] = {looked, type_this, "use -w 10s to wait for one", NULL, NULL};
	bool plain = strcmp(wanted->kind, "group") == 0;

	snprintf(looked, sizeof looked, "searched the catalog entries of %zu peers",
		catalog_client_catalog(&remote->catalog)->live);
	options_network_words(common, network);
	snprintf(type_this, sizeof type_this, "to start one: mosaik-%s %s %s %s", wanted->kind, network,
		plain ? "join" : "serve", wanted->name);
	if (remote->client.found.near[0] != '\0') {
		snprintf(near, sizeof near, "did you mean '%s'?", remote->client.found.near);
		hints[3] = near;
	}
	report(plain ? "no-group" : "no-replica", hints, "no live %s of %s '%s' on network '%s'", plain ? "member" : "replica",
		wanted->kind, wanted->name, common->network_text);
}

static void report_not_found(struct remote *remote)
{
	const struct remote_wanted *wanted = &remote->wanted;
	const char *network = remote->catalog.common.network_text;
	char isolation[ISOLATION_TEXT_SIZE];

	if (!wanted->missing && report_faults(remote))
		return;
	if (isolation_examine(&remote->catalog, isolation))
		report("no-answer", NULL, "%s '%s' was not found on network '%s': %s", wanted->kind, wanted->name, network,
			isolation);
	else if (wanted->missing)
		report("missing", NULL, "network '%s': %s", network, wanted->missing);
	else
		report_unlisted(remote);
}

static void report_redirected(const struct remote *remote)
{
	const struct remote_wanted *wanted = &remote->wanted;

	if (wanted->history)
		report("no-history", NULL,
			"no member of %s '%s' that runs this version is in history %s; status lists the histories",
			wanted->kind, wanted->name, wanted->history);
	else
		report("conflict", NULL,
			"%s '%s' has conflicting histories, and no member of the one that serves clients answered; "
			"status lists them",
			wanted->kind, wanted->name);
}

static void report_missing(struct remote *remote, int status)
{
	const struct remote_wanted *wanted = &remote->wanted;
	const char *cause = catalog_client_path_cause(&remote->catalog, &remote->client.member, remote->client.failure);

	if (status == EXIT_REFUSED)
		report("wrong-key", (const char *const[]){"use -k FILE with the key that the members were started with", NULL},
			"the members of %s '%s' use a different key", wanted->kind, wanted->name);
	else if (remote->client.found.outcome == FIND_AMBIGUOUS)
		report_ambiguous(remote);
	else if (remote->client.found.has_other && remote->client.found.group.members == 0)
		report_other(remote);
	else if (remote->client.found.group.members > 0 &&
		(remote->client.is_redirected || (wanted->history && remote->client.failure == OK)))
		report_redirected(remote);
	else if (remote->client.is_turned_away)
		report("no-answer", (const char *const[]){"name the other members with -p, and run mosaik status", NULL},
			"a member of %s '%s' cannot reach its leader or write to its disk, and no other member answered",
			wanted->kind, wanted->name);
	else if (remote->client.found.group.members > 0)
		report("no-answer", NULL, "no member of %s '%s' answered: the contacted member %s%s%s", wanted->kind,
			wanted->name, error_text(remote->client.failure), *cause ? "; " : "", cause);
	else
		report_not_found(remote);
}

int remote_malformed(void)
{
	report("malformed", NULL, "the member sent a malformed response");
	return EXIT_PROTOCOL;
}

static void report_older_member(const struct remote *remote)
{
	char older[FIND_OLDER_SIZE];
	size_t count = find_older_members(remote_catalog(remote), &remote->client.last_group, older);

	if (count == 0 && upgrade_is_pending(remote_catalog(remote))) {
		report("older-member", (const char *const[]){"a downgrade is no longer possible after end-upgrade", NULL},
			"%s '%s' does not accept this command yet; nothing was changed; if 'mosaik status' shows a voter that "
			"is down, start it, and otherwise end the upgrade with 'mosaik node end-upgrade'",
			remote->wanted.kind, remote->wanted.name);
		return;
	}
	report("older-member",
		(const char *const[]){"upgrade all members; until then, only the commands of the older version work",
			"a voter that is down counts as older until the other members have seen its version", NULL},
		"a member of %s '%s' runs an older version, which does not support this command; nothing was changed; %s%s",
		remote->wanted.kind, remote->wanted.name,
		count > 0 ? "upgrade " : "look for a voter that is down with 'mosaik status'", older);
}

/* effect: what a refusal means for a write. */
static int report_failure(const struct remote *remote, enum error reason, const char *effect)
{
	const char *kind = remote->wanted.kind, *name = remote->wanted.name;

	/* The read timed out at the member while it had no leader. */
	if (reason == ERROR_TIMEOUT && !remote->client.writes && remote->client.leaderless_since != 0)
		reason = ERROR_NOT_LEADER;
	switch ((int)reason) {
	case OK:
		return EXIT_YES;
	case ERROR_NOT_LEADER:
		report("no-leader", NULL, "%s '%s' has no leader now: %s%s", kind, name,
			remote->client.writes ? effect : "a quorum of its voters must be up",
			remote->client.is_redirected ? "; it has conflicting histories, which status lists" : "");
		return remote->client.writes ? EXIT_TEMPORARY : EXIT_UNAVAILABLE;
	case ERROR_TIMEOUT:
		report("deadline", NULL, "%s '%s' did not answer in time", kind, name);
		return EXIT_DEADLINE;
	case ERROR_INDETERMINATE:
		report("indeterminate", NULL, "%s '%s': the outcome is unknown; the write may or may not have been applied%s",
			kind, name, remote->client.stalled_at != 0 ? STALLED : "");
		return EXIT_DEADLINE;
	case ERROR_MALFORMED:
		report("malformed", NULL, "%s '%s' rejected the request as malformed", kind, name);
		return EXIT_PROTOCOL;
	case ERROR_NOT_ALLOWED:
		report("not-allowed", NULL, "%s '%s': only read-only members can be reached", kind, name);
		return EXIT_REFUSED;
	case ERROR_BOND_NOT_ALLOWED:
		report("ticket-refused", NULL, "%s '%s': a ticket of this client or of its member is no longer valid", kind,
			name);
		return EXIT_REFUSED;
	case ERROR_OLDER_MEMBER:
		report_older_member(remote);
		return EXIT_PROTOCOL;
	default:
		report(error_name(reason), NULL, "%s '%s': the contacted member %s%s%s", kind, name, error_text(reason),
			remote->client.writes ? "; " : "", remote->client.writes ? effect : "");
		return EXIT_TEMPORARY;
	}
}

static int report_outcome(const struct remote *remote, enum error reason)
{
	return report_failure(remote, reason, "nothing was changed");
}

int remote_partial_outcome(struct remote *remote, enum error reason, bool is_idempotent)
{
	int status = remote->catalog.over;

	if (status == 0)
		status = report_failure(remote, reason, "only a part of the input was applied");
	if (status != EXIT_TEMPORARY && status != EXIT_UNAVAILABLE && reason != ERROR_NOT_ALLOWED)
		return status;
	status = is_idempotent ? EXIT_TEMPORARY : EXIT_DEADLINE;
	if (remote_is_cancelled(remote))
		remote->catalog.over = status;
	return status;
}

int remote_outcome(const struct remote *remote, enum error reason)
{
	return remote->catalog.over != 0 ? remote->catalog.over : report_outcome(remote, reason);
}

/* Whether a write was sent to a member that is lost, and no other member has reported its outcome. */
static bool has_stranded_write(const struct remote *remote)
{
	return remote->client.session.pending > 0 && remote->client.moves > 0;
}

static int report_refusal(const struct remote *remote)
{
	static const char *const hints[] = {"give a valid ticket with --ticket FILE, and the key that it names with -i FILE",
		NULL};
	const struct client_refusal *refusal = &remote->client.refusal;
	const char *kind = remote->wanted.kind, *name = remote->wanted.name;

	if (refusal->is_of_client)
		report("ticket-refused", hints, "%s '%s' refused this client: %s", kind, name, refusal->words);
	else
		report("ticket-refused", NULL, "no member of %s '%s' was accepted: %s", kind, name, refusal->words);
	return remote->client.has_unknown_write || has_stranded_write(remote) ? report_outcome(remote, ERROR_INDETERMINATE)
									      : EXIT_REFUSED;
}

/* A write that a member may have applied before the refusal keeps its own status. */
static int refused_status(const struct remote *remote)
{
	const struct group_client *client = &remote->client;
	bool is_pending = client->kind == REQUEST_PROPOSE && client->in_flight > 0 && client->delivery != DELIVERY_NONE;

	if (remote->catalog.supervises || strcmp(remote->wanted.kind, "locks") == 0)
		return EXIT_REFUSED;   /* the write concerned a lease, which expires */
	if (client->has_unknown_write || has_stranded_write(remote) || (is_pending && client->denial != ERROR_NO_PERMISSION))
		return report_outcome(remote, ERROR_INDETERMINATE);
	return EXIT_REFUSED;
}

static int report_denial(struct remote *remote)
{
	const struct access *access = node_access(remote->catalog.node);
	const struct access_target target = {remote->wanted.kind, remote->wanted.name};
	const struct group_client *client = &remote->client;

	if (access_is_revoked(access) || error_refuses_us(client->denial))
		refusal_report(&remote->catalog.common, access, client->denial);
	else if (client->denial != OK)
		refusal_report_denied(access, client->kind == REQUEST_PROPOSE ? ACCESS_WRITE : remote->wanted.permission,
			&target);
	else
		refusal_report_barred(client->bar, &target);
	remote->catalog.is_refused = true;
	return refused_status(remote);
}

static bool has_reached_member(const struct group_client *client)
{
	return client->connections > 0 || client->leader != LEADER_EXPECTED || client->state == MEMBER_PROBING ||
		client->state == MEMBER_VETTING;
}

static void report_timeout(const struct remote *remote)
{
	const char *cause = catalog_client_path_cause(&remote->catalog, &remote->client.member, remote->client.failure);
	char isolation[ISOLATION_TEXT_SIZE];

	if (!*cause && isolation_check(&remote->catalog, isolation))
		cause = isolation;
	if (remote->client.in_flight == 0 && remote->client.connections > 0)
		report("deadline", NULL,
			remote->client.writes ? "the command did not finish within the timeout; no write is pending"
					      : "the condition was not met within the timeout");
	else if (remote->client.in_flight == 0 && has_reached_member(&remote->client))
		report("deadline", NULL, "%s '%s' had no confirmed leader within the timeout%s", remote->wanted.kind,
			remote->wanted.name, remote->client.writes ? "; nothing was changed" : "");
	else if (remote->client.in_flight == 0)
		report("deadline", NULL, "no member of %s '%s' was found within the timeout%s%s", remote->wanted.kind,
			remote->wanted.name, *cause ? "; " : "", cause);
	else
		report("deadline", NULL, "no answer within the timeout%s",
			remote->client.writes && !remote->wanted.knows_outcome ? ": the outcome is unknown" : "");
}

/* Prints why the client was cancelled, unless it was by a signal, and corrects the exit status. */
static void report_cancelled(struct remote *remote)
{
	struct catalog_client *catalog = &remote->catalog;

	if (catalog->is_refused) {
		catalog->over = refused_status(remote);
		return;
	}
	if (catalog->over == EXIT_DEADLINE && remote->client.state != MEMBER_CONNECTED && !remote->client.is_refused &&
		(remote->client.denial != OK || (remote->client.bar != OK && remote->client.connections == 0))) {
		catalog->over = report_denial(remote);
		return;
	}
	if (catalog->over == EXIT_DEADLINE && remote->client.is_refused) {
		catalog->over = report_refusal(remote);
		return;
	}
	if (catalog->over == EXIT_DEADLINE && remote->client.is_key_wrong && remote->client.options.awaits_key &&
		remote->client.connections == 0) {
		catalog->over = EXIT_REFUSED;
		report_missing(remote, EXIT_REFUSED);
		return;
	}
	if (catalog->over == EXIT_DEADLINE && group_client_is_leaderless(&remote->client))
		catalog->over = report_outcome(remote, ERROR_NOT_LEADER);
	else if (catalog->over == EXIT_DEADLINE && catalog->fetch.answers > 0)
		report_timeout(remote);
	else if (catalog->over == EXIT_UNAVAILABLE && catalog->fetch.answers > 0)
		report("no-answer", NULL, "%s '%s': all members have stopped answering", remote->wanted.kind,
			remote->wanted.name);
	if (catalog->over == EXIT_UNAVAILABLE && remote->client.kind == REQUEST_PROPOSE && remote->client.in_flight > 0 &&
		remote->client.delivery == DELIVERY_PINNED)
		catalog->over = report_outcome(remote, ERROR_INDETERMINATE);
	if (catalog->over == EXIT_DEADLINE && remote->client.writes && !has_reached_member(&remote->client)) {
		catalog->over = EXIT_UNAVAILABLE;   /* nothing was written */
		catalog->fetch.failure = ERROR_NO_ANSWER;
	}
}

/* ---- the event loop ---- */

static void tell_full(struct remote *remote, bool is_final)
{
	char text[ENTRY_NAME_MAX + 256];

	snprintf(text, sizeof text,
		"%s '%s': each member that answered has reached a limit: %d watchers or %d clients of a group, "
		"or %d watchers or %d connections in all",
		remote->wanted.kind, remote->wanted.name, GROUP_WATCHERS_MAX, GROUP_CLIENTS_MAX, NODE_WATCHERS_MAX,
		CONNECTIONS_MAX);
	if (!is_final) {
		warn("%s; retrying", text);
		return;
	}
	report("full", (const char *const[]){"add a replica, or use -w 1m to wait for room", NULL}, "%s", text);
	remote->has_reported = true;
	catalog_client_cancel(&remote->catalog,
		has_stranded_write(remote) ? report_outcome(remote, ERROR_INDETERMINATE) : EXIT_TEMPORARY);
}

static void run_action(struct remote *remote)
{
	enum group_client_action action = group_client_next(&remote->client);
	int status = action == GROUP_CLIENT_WRONG_KEY ? EXIT_REFUSED : EXIT_UNAVAILABLE;

	if (action == GROUP_CLIENT_WARN) {
		char isolation[ISOLATION_TEXT_SIZE];

		warn("still waiting: %s", isolation_check(&remote->catalog, isolation) ? isolation : remote->wanted.missing);
	} else if (action == GROUP_CLIENT_WARN_KEY) {
		warn("still waiting: the members of %s '%s' that were found use a different key", remote->wanted.kind,
			remote->wanted.name);
	} else if (action == GROUP_CLIENT_WARN_FULL || action == GROUP_CLIENT_FULL) {
		tell_full(remote, action == GROUP_CLIENT_FULL);
	} else if (action == GROUP_CLIENT_REFUSED) {
		remote->has_reported = true;
		catalog_client_cancel(&remote->catalog, report_refusal(remote));
	} else if (action == GROUP_CLIENT_DENIED) {
		remote->has_reported = true;
		if (!remote_is_cancelled(remote))
			catalog_client_cancel(&remote->catalog, report_denial(remote));
	} else if (action == GROUP_CLIENT_NO_LEADER) {
		catalog_client_cancel(&remote->catalog, EXIT_DEADLINE);
	} else if (action != GROUP_CLIENT_WAIT) {
		if (status != EXIT_REFUSED || !remote->has_more_keys)
			report_missing(remote, status);
		remote->has_reported = true;
		catalog_client_cancel(&remote->catalog,
			has_stranded_write(remote) ? report_outcome(remote, ERROR_INDETERMINATE) : status);
	}
}

static void report_replaced(const struct remote *remote, const char *ending)
{
	char lines[64] = "";

	if (remote->stored_until > 0)
		snprintf(lines, sizeof lines, " (lines 1 to %" PRIu64 ")", remote->stored_until);
	report("indeterminate", NULL,
		"%s '%s' was restored or its history was replaced, so the earlier writes of this command%s may be lost%s",
		remote->wanted.kind, remote->wanted.name, lines, ending);
}

/* Only bulk writers depend on their earlier writes. They continue, because their input may never end. */
static void report_breaks(struct remote *remote)
{
	if (remote->wanted.waiting != WAITS_WHILE_RESPONSIVE || remote->breaks == remote->client.session.trail.breaks)
		return;
	remote->breaks = remote->client.session.trail.breaks;
	remote->lost_until = remote->stored_until;
	report_replaced(remote, "; continuing");
}

void remote_note_stored(struct remote *remote, uint64_t line)
{
	report_breaks(remote);
	remote->stored_until = line;
}

uint64_t remote_lost_until(const struct remote *remote)
{
	return write_session_is_undone(&remote->client.session) ? remote->stored_until : remote->lost_until;
}

/* Feeds the machine until it returns a fact for the caller, or the call is done. */
static bool take(struct remote *remote, struct client_fact *fact)
{
	struct node_fact input;
	enum catalog_client_event event;

	while ((event = catalog_client_next(&remote->catalog, &input)) != CATALOG_CLIENT_NONE) {
		if (event == CATALOG_CLIENT_FETCHED) {
			group_client_on_catalog(&remote->client, remote_now(remote));
		} else if (event == CATALOG_CLIENT_FACT && input.kind == NODE_GREETED) {
			group_client_on_hello(&remote->client, remote_now(remote), &input.peer);
		} else if (event == CATALOG_CLIENT_FACT && input.kind == NODE_CLIENT) {
			*fact = input.client_fact;
			blob_drop(remote->message);
			remote->message = fact->message;
			if (group_client_on_fact(&remote->client, remote_now(remote), input.client, fact))
				return true;
			if (group_client_done_call(&remote->client))
				return false;
		}
		run_action(remote);
	}
	return false;
}

bool remote_take(struct remote *remote, struct client_fact *fact)
{
	if (queue_is_empty(&remote->events))
		return take(remote, fact);
	blob_drop(remote->message);
	queue_take(&remote->events, fact, sizeof *fact);
	remote->message = fact->message;
	return true;
}

bool remote_wait(struct remote *remote, bool wakes_on_fact, msec until)
{
	report_breaks(remote);
	if (wakes_on_fact && !remote_is_cancelled(remote)) {
		group_client_tick(&remote->client, remote_now(remote));
		run_action(remote);
		until = msec_min(until, group_client_deadline(&remote->client));
	}
	if (catalog_client_wait(&remote->catalog, wakes_on_fact, until))
		return true;
	if (!remote->has_reported)
		report_cancelled(remote);
	remote->has_reported = true;
	return false;
}

bool remote_next(struct remote *remote, msec until, struct client_fact *fact)
{
	while (!remote_take(remote, fact))
		if (!remote_wait(remote, true, until) || remote_now(remote) >= until)
			return false;
	return true;
}

static bool keep_alive(void *remote)
{
	remote_renew_timeout(remote);
	return remote_wait(remote, false, remote_now(remote));
}

int remote_print(struct remote *remote, struct bytes data)
{
	remote_renew_timeout(remote);
	if (printed_with_pauses(data, keep_alive, remote))
		return EXIT_YES;
	return remote_is_cancelled(remote) ? remote->catalog.over : printed_not(errno);
}

const char *remote_outage(const struct remote *remote)
{
	const struct find_result *found = &remote->client.found;

	if (remote->client.state == MEMBER_CONNECTED || remote->catalog.fetch.grace_until == 0 ||
		remote_now(remote) < remote->catalog.fetch.grace_until)
		return NULL;
	return found->has_other ? "no replica answers; one with other types or another capacity needs a restart of this command"
				: "no replica answers";
}

bool remote_is_cancelled(const struct remote *remote)
{
	return remote->catalog.over != 0;
}

bool remote_report_refusal(const struct remote *remote)
{
	if (remote->client.is_refused)
		(void)report_refusal(remote);
	return remote->client.is_refused;
}

bool remote_is_denied(const struct remote *remote)
{
	return remote->catalog.is_refused;
}

void remote_deadline(struct remote *remote, msec at)
{
	remote->catalog.session.deadline = at;
}

void remote_renew_timeout(struct remote *remote)
{
	const struct common *common = &remote->catalog.common;

	if (!common->has_timeout && common->timeout != MSEC_NEVER)
		remote_deadline(remote,
			msec_max(remote->catalog.session.deadline, msec_after(remote_now(remote), common->timeout)));
}

/* ---- requests ---- */

static enum error await_call(struct remote *remote, struct client_fact *answer)
{
	do {
		while (remote->call.state != CALL_DONE && take(remote, answer)) {
			if (answer->kind == CLIENT_EVENT) {
				*(struct client_fact *)queue_put(&remote->events, sizeof *answer) = *answer;
				remote->message = NULL;
			}
		}
	} while (remote->call.state != CALL_DONE && remote_wait(remote, true, MSEC_NEVER));
	bool is_done = remote->call.state == CALL_DONE;

	*answer = group_client_end_call(&remote->client, &remote->call);
	blob_drop(remote->message);
	remote->message = answer->message;
	return is_done ? answer->reason : ERROR_CANCELLED;
}

enum error remote_ask(struct remote *remote, const struct client_request *request, struct client_fact *answer)
{
	remote->call = (struct group_call){.request = *request, .deadline = MSEC_NEVER};
	remote->call.request.is_idempotent |= remote->is_idempotent;
	group_client_call(&remote->client, remote_now(remote), &remote->call);
	return await_call(remote, answer);
}

uint64_t remote_send(struct remote *remote, const struct client_request *request)
{
	struct client_request sent = *request;

	sent.is_idempotent |= remote->is_idempotent;
	return group_client_send(&remote->client, remote_now(remote), &sent);
}

void remote_check_member(struct remote *remote)
{
	struct client_fact answer;

	if (!group_client_check_member(&remote->client, remote_now(remote), &remote->call))
		return;
	(void)await_call(remote, &answer);   /* the write will report the cause */
	while (take(remote, &answer))   /* the link may have ended */
		continue;
}

void remote_set_idempotent(struct remote *remote, bool repeats)
{
	remote->is_idempotent = repeats;
}

void remote_set_supervising(struct remote *remote, bool supervises)
{
	group_client_await_ticket(&remote->client, supervises);
	remote->catalog.supervises = supervises;
}

bool remote_was_repeated(const struct remote *remote)
{
	return remote->call.sends > 1;
}

bool remote_move(struct remote *remote)
{
	return group_client_move(&remote->client, remote_now(remote));
}

bool remote_retry(struct remote *remote, enum error reason)
{
	return group_client_retry(&remote->client, remote_now(remote), reason);
}

void remote_follow(struct remote *remote, enum follow_what what, uint64_t from, struct bytes filter)
{
	group_client_follow(&remote->client, what, from, filter);
}

void remote_unfollow(struct remote *remote)
{
	group_client_unfollow(&remote->client, remote_now(remote));
}

void remote_ask_troubles(struct remote *remote, const struct id *peer, size_t count, struct troubles *out)
{
	troubles_ask(out, &remote->catalog,
		&(struct troubles_about){.kind = remote->wanted.kind,
			.name = remote->wanted.name,
			.peer = peer,
			.count = count,
			.group = &remote->client.last_group});
}

int remote_histories(struct remote *remote, struct client_histories *out)
{
	struct client_fact answer;
	enum error error = remote_ask(remote, &(struct client_request){.kind = REQUEST_HISTORIES}, &answer);

	if (error != OK)
		return remote_outcome(remote, error);
	return client_histories_decode(answer.bytes, out) == OK ? EXIT_YES : remote_malformed();
}

enum error remote_status(const struct client_fact *fact, struct client_status *out)
{
	enum error error = client_status_decode(fact->bytes, out);

	if (error != OK)
		(void)remote_malformed();
	return error;
}

bool remote_members_have(const struct remote *remote, uint64_t skills)
{
	return (remote->client.found.group.skills & skills) == skills;
}

bool remote_has_capabilities(struct remote *remote, uint64_t skills)
{
	if (!remote_members_have(remote, skills))
		return false;
	remote_require(remote, skills);
	return true;
}

bool remote_member_has(const struct remote *remote, uint64_t skills)
{
	return (catalog_skills(catalog_client_catalog(&remote->catalog), &remote->client.member) & skills) == skills;
}

void remote_pin_group(struct remote *remote)
{
	id_format(&remote->client.last_group, remote->pinned);
	remote->wanted.id = remote->client.options.query.id = remote->pinned;
}

void remote_require(struct remote *remote, uint64_t skills)
{
	group_client_require(&remote->client, skills);
}

bool remote_check_capability(struct remote *remote, uint64_t skill)
{
	/* Such a member checks the others itself, and knows whether the queue has already excluded the older ones. */
	if (skill == SKILL_JOB_STAMPS && remote_member_has(remote, skill)) {
		remote_require(remote, skill);
		return true;
	}
	if (remote_has_capabilities(remote, skill))
		return true;
	(void)remote_outcome(remote, ERROR_OLDER_MEMBER);
	return false;
}

/* ---- opening and closing ---- */

static void warn_of_shared_key(const struct remote *remote)
{
	const struct catalog *catalog = remote_catalog(remote);
	const struct catalog_peer *member = catalog_find(catalog, &remote->client.member);
	const char *listed = member ? card_name(&member->entry->card, &remote->client.group) : NULL;

	if (remote->wanted.key_path && listed)
		shared_key_warn(&(struct shared_key){catalog, &remote->client.group, listed, remote->wanted.key_path});
}

static enum group_client_target target_of(const struct remote_wanted *wanted)
{
	if (wanted->target == TARGET_SEED && !wanted->common->no_local)
		return TARGET_LOCAL;
	return wanted->target == TARGET_ANY && wanted->common->has_wait ? TARGET_QUORUM : wanted->target;
}

static struct group_client_options options_of(const struct remote_wanted *wanted, bool awaits_key)
{
	const struct common *common = wanted->common;
	struct group_client_options options = {.target = target_of(wanted),
		.waiting = wanted->waiting,
		.query = {wanted->kind, wanted->name, wanted->types, wanted->id, .needs_machine = wanted->needs_machine},
		.is_key_public = !wanted->key_path,
		.connects_early = wanted->is_brief,
		.predict = wanted->predict,
		.predict_self = wanted->predict_self,
		.access = wanted->access == REMOTE_ANY_HISTORY ? CLIENT_ANY_HISTORY : 0,
		.policy = rule_policy(common),
		.falls_back = wanted->access == REMOTE_PREFER_SERVING,
		.wait = common->has_wait ? common->wait : 0,
		.has_deadline = common->has_timeout || common->timeout != MSEC_NEVER,
		.warns = wanted->missing,
		.awaits_key = awaits_key,
		.has_session = wanted->permission == ACCESS_WRITE && strcmp(wanted->kind, "locks") != 0 &&
			strcmp(wanted->kind, "stream") != 0,
		.writes = wanted->permission != ACCESS_READ};

	if (wanted->id && wanted->id[strspn(wanted->id, "0123456789abcdef")] != '\0')
		usage_error("--id '%s': an id consists of the digits 0 to 9 and a to f", wanted->id);
	if (wanted->history) {
		struct id history = history_text_parse("--history", wanted->history);

		options.access = client_one_history(&history);
		options.query.skills = SKILL_HISTORIES; /* an older member would answer for any history */
	}
	options.query.is_on_this_host = common->no_local ? NULL : local_has_node;
	options.query.network = &common->network;
	options.key = group_key(common, wanted->kind, wanted->name, wanted->key_path);
	return options;
}

static struct remote *start(struct remote_wanted *wanted, bool has_more_keys, bool awaits_key, int *status)
{
	struct group_client_options options = options_of(wanted, awaits_key);
	const struct access_target target = {wanted->kind, wanted->name};
	struct remote *remote = memory_new(sizeof *remote);

	remote->wanted = *wanted;
	remote->has_more_keys = has_more_keys;
	remote->catalog = (struct catalog_client){.common = *wanted->common,
		.retries = wanted->waiting == WAITS_FOR_GROUP,
		.traffic = wanted->is_brief ? TRAFFIC_BRIEF : TRAFFIC_BULK,
		.lists_peers = wanted->missing,
		.named_by = wanted->named_by};
	catalog_client_open(&remote->catalog);
	if (!refusal_check(node_access(remote->catalog.node), wanted->permission, &target)) {
		(void)catalog_client_close(&remote->catalog, EXIT_REFUSED);
		memory_free(remote);
		memory_wipe(&options.key, sizeof options.key);
		wanted->is_ticket_refused = true;
		*status = EXIT_REFUSED;
		return NULL;
	}
	if (wanted->was_listed)
		catalog_fetch_widen(&remote->catalog.fetch, catalog_client_now(&remote->catalog));
	group_client_init(&remote->client, &remote->catalog.fetch, &options);
	memory_wipe(&options.key, sizeof options.key);
	return remote;
}

struct remote *remote_start(struct remote_wanted *wanted)
{
	int status = EXIT_UNAVAILABLE;
	struct remote *remote = start(wanted, false, wanted->common->has_wait, &status);

	if (!remote)
		exit(status);
	return remote;
}

static struct remote *connect_to(struct remote_wanted *wanted, bool has_more_keys, bool awaits_key, int *status)
{
	struct remote *remote = start(wanted, has_more_keys, awaits_key, status);
	struct client_fact fact;

	if (!remote)
		return NULL;
	while (!take(remote, &fact)) { /* CLIENT_UP */
		if (!remote_wait(remote, true, MSEC_NEVER)) {
			wanted->is_ticket_refused = remote_is_denied(remote) ||
				(remote->client.is_refused &&
					(remote->client.refusal.is_of_client || !remote->client.is_key_wrong));
			*status = remote_free(remote, EXIT_UNAVAILABLE);
			return NULL;
		}
	}
	wanted->types = remote->client.types;
	warn_of_shared_key(remote);
	return remote;
}

bool remote_predict_fixed(void *request, const char *types, struct client_request *out)
{
	(void)types;
	*out = *(const struct client_request *)request;
	return true;
}

struct remote *remote_find(struct remote_wanted *wanted)
{
	int status = EXIT_UNAVAILABLE;
	struct remote *remote = connect_to(wanted, false, wanted->common->has_wait, &status);

	if (!remote)
		exit(status);
	return remote;
}

struct remote *remote_try(struct remote_wanted *wanted, const struct texts *keys, int *status)
{
	struct remote *remote = NULL;
	int failure = EXIT_REFUSED;

	wanted->is_ticket_refused = false;
	for (size_t i = 0; i <= keys->count && !remote && failure == EXIT_REFUSED && !wanted->is_ticket_refused; i++) {
		wanted->key_path = i < keys->count ? keys->text[i] : NULL;
		remote = connect_to(wanted, i < keys->count || wanted->hides_wrong_key, false, &failure);
	}
	if (!remote)
		*status = failure;
	return remote;
}

int remote_free(struct remote *remote, int status)
{
	struct client_fact fact;

	report_breaks(remote);
	if (remote->wanted.waiting == WAITS_WHILE_RESPONSIVE && write_session_is_undone(&remote->client.session)) {
		report_replaced(remote, "");
		remote->breaks++;
	}
	if (status == EXIT_YES && remote->breaks > 0)
		status = EXIT_DEADLINE;
	group_client_fini(&remote->client);
	while (queue_take(&remote->events, &fact, sizeof fact))
		blob_drop(fact.message);
	queue_fini(&remote->events);
	blob_drop(remote->message);
	status = catalog_client_close(&remote->catalog, status);
	if (remote->catalog.fetch.answers == 0 && (remote_is_cancelled(remote) || status == EXIT_UNAVAILABLE))
		catalog_client_fail(&remote->catalog, status);
	memory_free(remote);
	return status;
}

struct runtime *remote_runtime(struct remote *remote)
{
	return remote->catalog.session.runtime;
}

struct session *remote_session(struct remote *remote)
{
	return &remote->catalog.session;
}

struct catalog_client *remote_detach(struct remote *remote, struct id *group)
{
	*group = remote->client.last_group;
	return &remote->catalog;
}

const struct catalog *remote_catalog(const struct remote *remote)
{
	return catalog_client_catalog(&remote->catalog);
}

void remote_capture_signals(struct remote *remote, int *number)
{
	remote->catalog.signalled = number;
}

msec remote_started(const struct remote *remote)
{
	return remote->catalog.session.started_at;
}

msec remote_now(const struct remote *remote)
{
	return catalog_client_now(&remote->catalog);
}
