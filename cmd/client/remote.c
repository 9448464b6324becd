/*
 * remote.c - see remote.h. It connects client/group_client.h to the event loop and to the user.
 *
 * Facts are read one at a time, and only on the caller's demand. The caller therefore gets a request's failure before the
 * failover, and a slow follower exerts backpressure on its member.
 */
#include "cmd/client/remote.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "cmd/client/isolation.h"
#include "cmd/client/remote_internal.h"
#include "cmd/options/group_key.h"
#include "cmd/options/group_name.h"
#include "cmd/options/history_text.h"
#include "cmd/options/printed.h"
#include "cmd/options/rules.h"
#include "cmd/options/shared_key.h"
#include "cmd/session/refusal.h"
#include "local/local.h"

#define IDLE_AFTER 100       /* msec without a response, after which remote_check_member checks */
#define CHECK_TIMEOUT 3000   /* msec */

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
	catalog_client_cancel(&remote->catalog, EXIT_TEMPORARY);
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
		catalog_client_cancel(&remote->catalog, remote_report_refusal(remote));
	} else if (action == GROUP_CLIENT_DENIED) {
		remote->has_reported = true;
		if (!remote_is_cancelled(remote))
			catalog_client_cancel(&remote->catalog, remote_report_denial(remote));
	} else if (action == GROUP_CLIENT_NO_LEADER) {
		catalog_client_cancel(&remote->catalog, EXIT_DEADLINE);
	} else if (action != GROUP_CLIENT_WAIT) {
		if (status != EXIT_REFUSED || !remote->has_more_keys)
			remote_report_missing(remote, status);
		remote->has_reported = true;
		catalog_client_cancel(&remote->catalog, status);
	}
}

/* Feeds the machine until it returns a fact for the caller. */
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
	if (wakes_on_fact && !remote_is_cancelled(remote)) {
		group_client_tick(&remote->client, remote_now(remote));
		run_action(remote);
		until = msec_min(until, group_client_deadline(&remote->client));
	}
	if (catalog_client_wait(&remote->catalog, wakes_on_fact, until))
		return true;
	if (!remote->has_reported)
		remote_report_cancelled(remote);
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
	return remote_wait(remote, false, remote_now(remote));
}

int remote_print(struct remote *remote, struct bytes data)
{
	if (printed_with_pauses(data, keep_alive, remote))
		return EXIT_YES;
	return remote_is_cancelled(remote) ? remote->catalog.over : printed_not(errno);
}

bool remote_is_cancelled(const struct remote *remote)
{
	return remote->catalog.over != 0;
}

bool remote_is_denied(const struct remote *remote)
{
	return remote->catalog.is_refused;
}

void remote_deadline(struct remote *remote, msec at)
{
	remote->catalog.session.deadline = at;
}

/* ---- requests ---- */

enum error remote_ask(struct remote *remote, const struct client_request *request, struct client_fact *answer)
{
	group_client_call(&remote->client, remote_now(remote), request);
	do {
		while (take(remote, answer)) {
			if (answer->kind == CLIENT_EVENT) {
				*(struct client_fact *)queue_put(&remote->events, sizeof *answer) = *answer;
				remote->message = NULL;
			} else if (group_client_call_ends(&remote->client, remote_now(remote), answer)) {
				return answer->reason;
			}
		}
	} while (remote_wait(remote, true, MSEC_NEVER));
	return ERROR_CANCELLED;
}

uint64_t remote_send(struct remote *remote, const struct client_request *request)
{
	return group_client_send(&remote->client, remote_now(remote), request);
}

void remote_check_member(struct remote *remote)
{
	struct client_request read = {.kind = REQUEST_QUERY, .level = QUERY_STRONG, .wait = CHECK_TIMEOUT};
	struct client_fact answer;
	enum error ignored;   /* the write will report the cause */

	if (remote_now(remote) < remote->client.waits_from + IDLE_AFTER)
		return;
	remote->client.options.keeps_catalog = true;
	ignored = remote_ask(remote, &read, &answer);
	remote->client.options.keeps_catalog = false;
	(void)ignored;
	while (take(remote, &answer))   /* the link may have ended */
		continue;
}

void remote_set_idempotent(struct remote *remote, bool repeats)
{
	remote->client.options.is_idempotent = repeats;
}

void remote_set_supervising(struct remote *remote, bool supervises)
{
	remote->client.options.awaits_ticket = remote->catalog.supervises = supervises;
}

bool remote_was_repeated(const struct remote *remote)
{
	return remote->client.call.was_repeated;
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

void remote_require(struct remote *remote, uint64_t skills)
{
	remote->client.options.query.skills |= skills;
}

bool remote_check_capability(struct remote *remote, uint64_t skill)
{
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

static struct group_client_options options_of(const struct remote_wanted *wanted)
{
	const struct common *common = wanted->common;
	struct group_client_options options = {
		.query = {wanted->kind, wanted->name, wanted->types, wanted->id, .needs_machine = wanted->needs_machine},
		.is_key_public = !wanted->key_path,
		.connects_early = wanted->is_brief,
		.predict = wanted->predict,
		.predict_self = wanted->predict_self,
		.access = wanted->access == REMOTE_ANY_HISTORY ? CLIENT_ANY_HISTORY : 0,
		.policy = rule_policy(common),
		.falls_back = wanted->access == REMOTE_PREFER_SERVING,
		.wait = common->has_wait ? common->wait : 0,
		.awaits_group = wanted->waits,
		.needs_leader = common->has_wait && !wanted->is_local,
		.has_deadline = common->has_timeout || common->timeout != MSEC_NEVER,
		.warns = wanted->missing,
		.is_local = wanted->is_local,
		.limits_silence = wanted->limits_silence,
		.is_persistent = wanted->is_persistent};

	if (wanted->id && wanted->id[strspn(wanted->id, "0123456789abcdef")] != '\0')
		usage_error("--id '%s': an id consists of the digits 0 to 9 and a to f", wanted->id);
	if (wanted->history) {
		struct id history = history_text_parse("--history", wanted->history);

		options.access = client_one_history(&history);
		options.query.skills = SKILL_HISTORIES; /* an older member would answer for any history */
	}
	options.query.is_on_this_host = common->no_local ? NULL : local_has_node;
	options.query.is_nearest_chosen = wanted->prefers_seed && common->no_local;
	options.query.network = &common->network;
	options.key = group_key(common, wanted->kind, wanted->name, wanted->key_path);
	return options;
}

enum access_verb remote_verb(const struct remote_wanted *wanted)
{
	return wanted->administers ? ACCESS_SERVE : wanted->writes ? ACCESS_WRITE : ACCESS_READ;
}

/* Frees the remote, unless our own certificate allows what it is for. */
static bool check_permission(struct remote *remote)
{
	const struct remote_wanted *wanted = &remote->wanted;

	if (refusal_check(node_access(remote->catalog.node), remote_verb(wanted),
		    &(struct access_target){wanted->kind, wanted->name}))
		return true;
	(void)catalog_client_close(&remote->catalog, EXIT_REFUSED);
	memory_free(remote);
	return false;
}

static struct remote *connect_to(struct remote_wanted *wanted, bool has_more_keys, bool awaits_key, int *status)
{
	struct group_client_options options = options_of(wanted);
	struct remote *remote = memory_new(sizeof *remote);
	struct client_fact fact;

	options.awaits_key = awaits_key;
	remote->wanted = *wanted;
	remote->has_more_keys = has_more_keys;
	remote->catalog = (struct catalog_client){.common = *wanted->common,
		.retries = wanted->waits,
		.is_bulky = !wanted->is_brief,
		.lists_peers = wanted->missing,
		.named_by = wanted->named_by};
	catalog_client_open(&remote->catalog);
	if (!check_permission(remote)) {
		memory_wipe(&options.key, sizeof options.key);
		wanted->is_ticket_refused = true;
		*status = EXIT_REFUSED;
		return NULL;
	}
	if (wanted->was_listed)
		catalog_fetch_widen(&remote->catalog.fetch, catalog_client_now(&remote->catalog));
	group_client_init(&remote->client, &remote->catalog.fetch, &options);
	memory_wipe(&options.key, sizeof options.key);
	remote->client.writes = wanted->writes;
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

	group_client_fini(&remote->client);
	while (queue_take(&remote->events, &fact, sizeof fact))
		blob_drop(fact.message);
	queue_fini(&remote->events);
	blob_drop(remote->message);
	status = catalog_client_close(&remote->catalog, status);
	if (remote->catalog.fetch.answers == 0)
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
