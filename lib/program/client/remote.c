/*
 * remote.c - see remote.h. It connects group/group_client.h to the event loop.
 *
 * Facts are read one at a time, and only on the caller's demand. The caller therefore gets a request's failure before the
 * failover, and a slow follower exerts backpressure on its member.
 */
#include "node/presence.h"
#include "program/client/client_rows.h"
#include "program/client/remote_internal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/memory.h"
#include "program/options/group_key.h"
#include "program/options/history_text.h"
#include "program/options/printed.h"
#include "program/options/rules.h"
#include "program/options/shared_key.h"
#include "program/session/refusal.h"
#include "io/local/local.h"
#include "mesh/discovery/pool_note.h"

/* ---- the event loop ---- */

static void run_action(struct remote *remote)
{
	enum group_client_action action = group_client_next(&remote->client);

	if (action == GROUP_CLIENT_WAIT)
		return;
	if (remote->client.state != MEMBER_FAILED) {
		remote_report_warning(remote, action);
	} else if (!remote_is_cancelled(remote)) {
		remote->has_reported = true;
		catalog_client_cancel(&remote->catalog, remote_report_failed(remote));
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
			remote_lookup_on_catalog(remote);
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

/* Returns when the client is due again. */
static msec tick(struct remote *remote)
{
	group_client_tick(&remote->client, remote_now(remote));
	remote_warn_of_wait(remote);
	run_action(remote);
	return group_client_deadline(&remote->client);
}

static void report_cancelled(struct remote *remote)
{
	if (!remote->has_reported)
		remote->catalog.over = remote_report_cancelled(remote);
	remote->has_reported = true;
}

static void show_to_new_member(struct remote *remote)
{
	const struct group_client *client = &remote->client;
	char host[ENTRY_HOST_MAX + 1];

	if (remote->wanted.role == CLIENT_ROLE_OTHER || client->state != MEMBER_CONNECTED ||
		remote->shown == client->connections)
		return;
	struct report_client self = client_rows_own(&remote->catalog, remote->wanted.role, host);

	self.store = client->group;
	remote->shown = client->connections;
	node_show_clients(remote->catalog.node, remote_now(remote), &client->member, &self, 1);
}

bool remote_wait(struct remote *remote, bool wakes_on_fact, msec until)
{
	report_breaks(remote);
	if (wakes_on_fact && !remote_is_cancelled(remote))
		until = msec_min(until, tick(remote));
	show_to_new_member(remote);
	if (catalog_client_wait(&remote->catalog, wakes_on_fact, until))
		return true;
	report_cancelled(remote);
	return false;
}

void remote_nest(struct remote *outer, struct remote *inner)
{
	remote_deadline(inner, MSEC_NEVER);
	runtime_nest(outer->catalog.runtime, inner->catalog.runtime);
}

bool remote_wait_both(struct remote *outer, struct remote *inner, msec until)
{
	catalog_client_prepare_wait(&inner->catalog, true, remote_is_cancelled(inner) ? MSEC_NEVER : tick(inner));
	if (!remote_is_cancelled(inner))
		return remote_wait(outer, true, until);
	report_cancelled(inner);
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

bool remote_is_destroyed(const struct remote *remote)
{
	return remote->client.state != MEMBER_CONNECTED && remote->client.connections > 0 &&
		pool_note_is_destroyed(remote_catalog(remote), &remote->client.last_group);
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

void remote_expect_follow(struct remote *remote)
{
	group_client_expect_follow(&remote->client);
}

void remote_follow(struct remote *remote, enum follow_what what, uint64_t from, struct bytes filter)
{
	group_client_follow(&remote->client, what, from, filter);
}

void remote_resume_follow(struct remote *remote, const struct id *history, uint64_t delivered)
{
	group_client_resume_follow(&remote->client, history, delivered);
}

const struct id *remote_follow_history(const struct remote *remote)
{
	return &remote->client.follow.history;
}

void remote_verify_follow(struct remote *remote)
{
	group_client_verify_follow(&remote->client);
}

bool remote_follow_is_unverified(const struct remote *remote)
{
	return remote->client.follow.start == START_UNVERIFIED;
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
			.group = peer ? &remote->client.last_group : NULL});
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

int remote_health(struct remote *remote, struct group_status *out)
{
	struct client_status member;
	struct client_fact answer;
	enum error error = remote_ask(remote, &(struct client_request){.kind = REQUEST_HEALTH}, &answer);

	if (error != OK)
		return remote_outcome(remote, error);
	if (client_status_decode(answer.bytes, &member) != OK)
		return remote_malformed();
	*out = member.status;
	client_status_fini(&member);
	return EXIT_YES;
}

void remote_pause_until(struct remote *remote, msec until)
{
	struct client_fact fact;

	while (remote_now(remote) < until && remote_next(remote, until, &fact))
		continue;
}

bool remote_has_capabilities(struct remote *remote, uint64_t skills)
{
	if ((remote->client.found.group.skills & skills) != skills)
		return false;
	group_client_require(&remote->client, skills);
	return true;
}

bool remote_member_has(const struct remote *remote, uint64_t skills)
{
	return (catalog_skills(catalog_client_catalog(&remote->catalog), &remote->client.member) & skills) == skills;
}

void remote_follow_successor(struct remote *remote)
{
	if (remote->pinned[0] && remote_is_destroyed(remote)) {
		remote->wanted.id = NULL;
		group_client_pin(&remote->client, NULL);
	} else if (remote->pinned[0] && !remote->wanted.id && remote->client.state == MEMBER_CONNECTED) {
		remote_pin_group(remote);
	}
}

void remote_pin_group(struct remote *remote)
{
	id_format(&remote->client.last_group, remote->pinned);
	remote->wanted.id = remote->pinned;
	group_client_pin(&remote->client, remote->pinned);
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
		.joining = wanted->joining,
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
	remote_lookup_start(remote);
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
				group_outcome_of_client(&remote->client).cause == CAUSE_TICKET;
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
	const struct id group = remote->client.group;
	struct client_fact fact;

	report_breaks(remote);
	if (remote->wanted.waiting == WAITS_WHILE_RESPONSIVE && write_session_is_undone(&remote->client.session)) {
		report_replaced(remote, "");
		remote->breaks++;
	}
	if (status == EXIT_YES && remote->breaks > 0)
		status = EXIT_DEADLINE;
	group_client_fini(&remote->client);
	if (status == EXIT_UNAVAILABLE || status == EXIT_TEMPORARY || status == EXIT_DEADLINE)
		remote_report_causes(remote, &group);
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

const struct remote_wanted *remote_target(const struct remote *remote)
{
	return &remote->wanted;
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
