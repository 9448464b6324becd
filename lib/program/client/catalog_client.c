/*
 * catalog_client.c - see catalog_client.h. It connects group/catalog_fetch.h to the event loop.
 */
#include "program/client/catalog_client.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/survey/diagnosis.h"
#include "program/client/no_node.h"
#include "program/options/host_config.h"
#include "program/session/awaited.h"
#include "program/session/refusal.h"
#include "program/session/session_stats.h"
#include "io/local/local.h"

#define MERGED_MAX 16       /* listed servers whose catalogs are requested, in addition to the seeds */
#define OTHERS_POLL 20      /* msec */
#define TRIED_SIZE CATALOG_CLIENT_TRIED_SIZE
#define CAUSE_SIZE 320      /* for a text of diagnosis.h */

msec catalog_client_now(const struct catalog_client *client)
{
	return runtime_now(client->runtime);
}

void catalog_client_cancel(struct catalog_client *client, int status)
{
	if (client->over == 0)
		client->over = status;
}

/* ---- requests ---- */

/* failure: OK if the dial is still in progress. */
static bool may_lack_path(enum error failure)
{
	return failure == OK || failure == ERROR_NO_ANSWER || failure == ERROR_UNREACHABLE;
}

/* Returns why the peers of -p are silent, if the addresses of all of them show the same cause. Otherwise NULL. */
static const char *find_cause(const struct catalog_client *client)
{
	enum diagnosis cause = DIAGNOSIS_SILENT;
	struct dial ours;

	if (client->fetch.answers > 0 || !may_lack_path(client->fetch.failure))
		return NULL;
	ours = runtime_token(client->runtime);
	for (size_t i = 0; ours.count > 0 && i < client->common.peers.count; i++) {
		const struct dial peer = runtime_named_peer(client->runtime, i);
		enum diagnosis diagnosis = diagnosis_of_named(&ours, &peer, false);

		if (peer.count == 0 || peer.address[0].detour != 0 || (i > 0 && diagnosis != cause))
			return NULL;
		cause = diagnosis;
	}
	return cause == DIAGNOSIS_SILENT ? NULL : diagnosis_text(cause);
}

void catalog_client_warn(const struct catalog_client *client)
{
	const char *cause = find_cause(client);

	warn("no node of network '%s' answers yet: the contacted node %s%s%s", client->common.network_text,
		error_text(client->fetch.failure), cause ? "; " : "", cause ? cause : "");
}

const char *catalog_client_path_cause(const struct catalog_client *client, const struct id *peer, enum error failure)
{
	const struct catalog *catalog = catalog_client_catalog(client);
	const struct catalog_peer *listed = catalog_find(catalog, peer);
	const struct dial ours = runtime_token(client->runtime);
	struct dial theirs;

	if (!listed || !may_lack_path(failure) || runtime_way(client->runtime, peer) != WAY_NONE)
		return "";
	theirs = diagnosis_addresses(&listed->entry->card);
	if (ours.count == 0 || diagnosis_is_this_host(&ours, &theirs))
		return "";
	return diagnosis_text(diagnosis_in_catalog(catalog, &ours, &listed->entry->card, NULL));
}

static void warn_of_silence(struct catalog_client *client, msec now)
{
	bool has_peers = client->common.peers.count + options_contacts(&client->common).count > 0;

	if (client->is_silent || client->fetch.answers > 0 ||
		now - client->session.started_at < (has_peers ? ALONE_FOR : AWAITED_FOR))
		return;
	client->is_silent = true;
	if (has_peers)
		catalog_client_warn(client);
	else
		warn("still waiting: %s", no_node_text(&client->common, (char[NO_NODE_TEXT_SIZE]){}));
}

static int status_of(enum error reason)
{
	if (error_is_of_release(reason))
		return EXIT_PROTOCOL;
	return reason == ERROR_DIFFERENT_NETWORK || reason == ERROR_WRONG_PEER || reason == ERROR_NOT_ALLOWED
		? EXIT_REFUSED
		: EXIT_UNAVAILABLE;
}

static void refuse(struct catalog_client *client, enum error reason)
{
	refusal_report(&client->common, node_access(client->node), reason);
	client->is_refused = true;
	client->over = EXIT_REFUSED;
}

/* Every node that was asked has failed. Waiting does not cure a refusal, but -w may bring up a node that we accept. */
static bool is_refusal_final(const struct catalog_client *client, enum error reason)
{
	if (!refusal_is(reason) || runtime_is_resolving(client->runtime))
		return false;
	return error_refuses_us(reason) || access_is_revoked(node_access(client->node)) ||
		(client->fetch.answers == 0 && !client->common.has_wait);
}

static enum catalog_client_event on_failure(struct catalog_client *client, msec now, enum error reason)
{
	bool may_retry;

	/* The failure is not final yet, because a peer whose name is being looked up has not been tried. */
	if (runtime_is_resolving(client->runtime))
		client->fetch.grace_until = msec_max(client->fetch.grace_until, now + 1);
	may_retry = catalog_fetch_on_failure(&client->fetch, now, reason);
	if (is_refusal_final(client, reason) || (refusal_is(reason) && !may_retry))
		refuse(client, reason);
	else if (may_retry)
		warn_of_silence(client, now);
	else
		catalog_client_cancel(client, status_of(reason));
	return CATALOG_CLIENT_FAILED;
}

/* Sends the request that is due, if any. Returns false if there is no node to contact. */
static bool send_request(struct catalog_client *client, msec now)
{
	enum catalog_fetch_action action;
	size_t seeds;

	if (client->fetch.state != CATALOG_FETCH_IDLE)
		return !runtime_is_asking_in_vain(client->runtime);
	action = catalog_fetch_next(&client->fetch, now);
	if (action == CATALOG_FETCH_ASK_PINNED)
		runtime_ask_peer(client->runtime, &client->fetch.pinned);
	if (action != CATALOG_FETCH_ASK_SEEDS)
		return true;
	seeds = runtime_ask(client->runtime);
	client->found_no_peer = seeds + catalog_fetch_ask_peers(&client->fetch, now) == 0;
	return !client->found_no_peer;
}

/* Returns whether client->fact is for the caller. */
static bool peek_fact(struct catalog_client *client)
{
	while (!client->has_fact && node_next_fact(client->node, &client->fact)) {
		client->has_fact = !client->joining.on_stream || client->fact.kind == NODE_CLIENT;
		if (client->has_fact)
			break;
		if (client->fact.kind == NODE_STREAM) {
			client->joining.on_stream(client->joining.self, &client->fact.stream);
		} else if (session_hear(&client->session, &client->fact)) {
			client->is_refused = true;
			catalog_client_cancel(client, EXIT_REFUSED);
		}
		runtime_again(client->runtime);
	}
	return client->has_fact;
}

static enum catalog_client_event use_own_catalog(struct catalog_client *client, msec now)
{
	if (now < catalog_fetch_deadline(&client->fetch) || now == client->fetch.answered_at)
		return CATALOG_CLIENT_NONE;
	(void)catalog_fetch_on_response(&client->fetch, now, &client->session.identity.public_key);
	return CATALOG_CLIENT_FETCHED;
}

enum catalog_client_event catalog_client_next(struct catalog_client *client, struct node_fact *fact)
{
	msec now = runtime_now(client->runtime);

	while (client->over == 0 && peek_fact(client)) {
		client->has_fact = false;
		*fact = client->fact;
		if (fact->kind != NODE_LISTED && fact->kind != NODE_LIST_FAILED)
			return CATALOG_CLIENT_FACT;
		if (client->is_merging && client->fetch.state == CATALOG_FETCH_IDLE) {
			if (fact->kind == NODE_LISTED)
				client->merged = fact->peer;
			continue;
		}
		if (fact->kind == NODE_LIST_FAILED && runtime_ask_others(client->runtime) == 0)
			return on_failure(client, now, fact->reason);
		if (fact->kind == NODE_LISTED && catalog_fetch_on_response(&client->fetch, now, &fact->peer))
			return CATALOG_CLIENT_FETCHED;
	}
	if (client->over == 0 && client->joining.on_stream)
		return use_own_catalog(client, now);
	if (client->over != 0 || send_request(client, now))
		return CATALOG_CLIENT_NONE;
	client->found_no_peer |= runtime_found_nobody(client->runtime);
	return on_failure(client, now, ERROR_UNREACHABLE);
}

void catalog_client_drop_events(struct catalog_client *client)
{
	enum catalog_client_event event;
	struct node_fact fact;

	while ((event = catalog_client_next(client, &fact)) != CATALOG_CLIENT_NONE)
		if (event == CATALOG_CLIENT_FACT) {
			blob_drop(fact.report.message);
			blob_drop(fact.client_fact.message);
		}
}

void catalog_client_prepare_wait(struct catalog_client *client, bool wakes_on_fact, msec until)
{
	struct session *session = &client->session;

	if (session_stats_due(session, runtime_now(client->runtime)))
		session_stats(session);
	/* A cancelled client reads no facts and sends no requests, so neither may end the wait. */
	client->wakes_on_fact = wakes_on_fact && client->over == 0;
	client->due = msec_min(until, session_deadline(session));
	if (client->over == 0)
		client->due = msec_min(client->due, catalog_fetch_deadline(&client->fetch));
}

bool catalog_client_wait(struct catalog_client *client, bool wakes_on_fact, msec until)
{
	struct session *session = &client->session;

	catalog_client_prepare_wait(client, wakes_on_fact, until);
	if (client->over == 0 || client->supervises)
		runtime_wait(session->runtime);
	if (!session_is_late(session, runtime_now(client->runtime)))
		return client->over == 0;
	if (client->over == 0 && client->fetch.answers == 0 && refusal_is(client->fetch.failure))
		refuse(client, client->fetch.failure);
	catalog_client_cancel(client, EXIT_DEADLINE);
	return false;
}

/* A later response is no event, so this polls. A short -W ends the wait before it would cancel the client. */
static bool await_others(struct catalog_client *client)
{
	msec now = catalog_client_now(client), until = now + (client->session.deadline - now) / 2;

	for (; client->fetch.answers == 1 && now < until && catalog_fetch_awaits_others(&client->fetch, now);
		now = catalog_client_now(client))
		if (!catalog_client_wait(client, false, now + OTHERS_POLL))
			return false;
	return true;
}

bool catalog_client_fetch(struct catalog_client *client)
{
	if (client->fetch.state == CATALOG_FETCH_IDLE && client->fetch.ask_at == MSEC_NEVER)
		client->fetch.ask_at = runtime_now(client->runtime);
	return catalog_client_fetch_until(client, MSEC_NEVER);
}

bool catalog_client_fetch_until(struct catalog_client *client, msec until)
{
	enum catalog_client_event event;
	struct node_fact fact;

	do {
		while ((event = catalog_client_next(client, &fact)) != CATALOG_CLIENT_NONE)
			if (event == CATALOG_CLIENT_FETCHED)
				return await_others(client);
			else if (event == CATALOG_CLIENT_FACT)
				blob_drop(fact.report.message); /* a late report */
		if (client->over == 0 && catalog_client_now(client) >= until) {
			client->fetch.failure = ERROR_TIMEOUT;
			catalog_client_cancel(client, EXIT_UNAVAILABLE);
		}
	} while (catalog_client_wait(client, true, until));
	return false;
}

static void ask_listed_servers(struct catalog_client *client, struct id_table *asked)
{
	const struct catalog_peer *peer;

	for (size_t at = 0; asked->count <= MERGED_MAX && (peer = catalog_next(node_catalog(client->node), &at)) != NULL;) {
		struct id id = peer->entry->card.peer;

		if (peer->entry->card.groups.count == 0 || id_table_get(asked, &id))
			continue;
		id_table_put(asked, &id, client);
		runtime_ask_peer(client->runtime, &id);
	}
}

void catalog_client_merge_all(struct catalog_client *client)
{
	msec now = catalog_client_now(client);
	/* Most of a short -W is left for the command itself. */
	msec until = now + msec_min(CATALOG_MERGE_WAIT, (client->session.deadline - now) / 4);
	struct id_table asked = {0};

	client->is_merging = true;
	id_table_put(&asked, &client->fetch.member, client);
	(void)runtime_ask(client->runtime);
	do {
		catalog_client_drop_events(client);
		ask_listed_servers(client, &asked);
	} while ((catalog_fetch_has_open_requests(&client->fetch) || runtime_is_resolving(client->runtime)) &&
		catalog_client_now(client) < until && catalog_client_wait(client, true, until));
	id_table_fini(&asked);
}

bool catalog_client_merge_from(struct catalog_client *client, const struct id *peer, msec until)
{
	client->is_merging = true;
	client->merged = (struct id){{0}};
	runtime_ask_peer(client->runtime, peer);
	do {
		catalog_client_drop_events(client);
	} while (node_awaits_answer(client->node) && catalog_client_now(client) < until &&
		catalog_client_wait(client, true, until));
	return id_equal(&client->merged, peer);
}

void catalog_client_fetch_at(struct catalog_client *client, msec at)
{
	client->fetch.ask_at = at;
}

const struct catalog *catalog_client_catalog(const struct catalog_client *client)
{
	return node_catalog(client->node);
}

/* ---- callbacks of the event loop ---- */

/* Only checks for a fact, so that the loop returns. catalog_client_next reads it. */
static void turn(void *self, msec now)
{
	struct catalog_client *client = self;

	(void)now;
	if (peek_fact(client) && client->wakes_on_fact)
		runtime_again(client->runtime);
}

static msec deadline(void *self)
{
	const struct catalog_client *client = self;

	return client->due;
}

static void on_signal(void *self, int number)
{
	struct catalog_client *client = self;

	if (number == SIGUSR1)
		session_stats(&client->session);
	else if (number == SIGHUP && client->reloads)
		*client->reloads = true;
	else if (client->signalled)
		*client->signalled = number;
	else
		catalog_client_cancel(client, 128 + number);
}

/* ---- opening and closing ---- */

void catalog_client_open(struct catalog_client *client)
{
	static const struct program program = {turn, deadline, on_signal};
	msec wait = client->common.has_wait ? client->common.wait : 0;

	client->due = MSEC_NEVER;
	session_open(&client->session,
		&(struct session_options){.common = &client->common,
			.program = &program,
			.self = client,
			.guest = !client->joining.on_stream,
			.identity = client->joining.identity,
			.data = client->joining.data,
			.record_max = client->joining.record_max,
			.stays_on_hangup = client->reloads != NULL,
			.shares = client->traffic != TRAFFIC_BULK,
			.brief = client->traffic == TRAFFIC_BRIEF});
	client->runtime = client->session.runtime;
	client->node = runtime_node(client->runtime);
	client->fetch = (struct catalog_fetch){.node = client->node,
		.started_at = client->session.started_at,
		.retry_until = client->retries || wait == MSEC_NEVER ? MSEC_NEVER : client->session.started_at + wait,
		.is_persistent = client->traffic == TRAFFIC_REPEATED};
	if (client->traffic == TRAFFIC_REPEATED)
		node_stay(client->node);
}

int catalog_client_close(struct catalog_client *client, int status)
{
	client->cause = find_cause(client);
	if (client->over > 128)
		session_leave_signal(&client->session, client->over - 128);
	else
		session_leave(&client->session, client->over != 0 ? client->over : status);
	if (client->has_fact) {
		blob_drop(client->fact.client_fact.message);
		blob_drop(client->fact.report.message);
	}
	return session_run(&client->session);
}

void catalog_client_pin(struct catalog_client *client, char **token)
{
	client->common.peers = (struct texts){token, 1};
	client->common.no_local = true;
}

void catalog_client_switch_to(struct catalog_client *client, const struct id *peer)
{
	client->fetch.pinned = *peer;
	client->fetch.is_persistent = true;
	node_stay(client->node);
}

/* ---- no node responded ---- */

void catalog_client_write_tried(const struct texts *peers, char out[TRIED_SIZE])
{
	size_t size = (size_t)snprintf(out, TRIED_SIZE, "tried %s", peers->count == 0 ? "no peer (-p)" : "");

	for (size_t i = 0; i < peers->count; i++) {
		const char *at = strchr(peers->text[i], '@'), *address = at ? at + 1 : peers->text[i];

		if (size + strlen(address) + sizeof ", ..." > TRIED_SIZE) {
			snprintf(out + size, TRIED_SIZE - size, "...");
			return;
		}
		size += (size_t)snprintf(out + size, TRIED_SIZE - size, "%s%s", address, i + 1 < peers->count ? ", " : "");
	}
}

_Noreturn void catalog_client_fail(const struct catalog_client *client, int status)
{
	const struct common *common = &client->common;
	const struct texts contacts = options_contacts(common);
	const char *source = contacts.count > 0 ? common->host_config->path : client->named_by;
	bool lists_peers = client->lists_peers || contacts.count > 0;
	char where[LOCAL_PATH_SIZE], tried[TRIED_SIZE], looked[TRIED_SIZE + LOCAL_PATH_SIZE + 32];
	char named[TRIED_SIZE + LOCAL_PATH_SIZE + 32], detail[sizeof named + CAUSE_SIZE];
	const char *const hints[] = {looked, "each daemon prints its address; on a LAN, --discover mdns finds it",
		"use -w 10s to wait for a node, or run 'mosaik-catalog doctor' to find the cause", NULL};

	if (client->is_refused)
		exit(EXIT_REFUSED);
	local_path(&common->network, where);
	catalog_client_write_tried(contacts.count > 0 ? &contacts : &common->peers, tried);
	snprintf(named, sizeof named, "%s%s%s%s", tried, source ? ", from " : "", source ? source : "",
		contacts.count > 0 ? common->host_config->skipped : "");
	snprintf(detail, sizeof detail, "%s%s%s%s", lists_peers ? "; " : "", lists_peers ? named : "",
		client->cause ? "; " : "", client->cause ? client->cause : "");
	if (common->no_local)
		snprintf(looked, sizeof looked, "%s; --no-local is set", tried);
	else
		snprintf(looked, sizeof looked, "%s, and the local nodes in %s", tried, where);
	if (status == EXIT_DEADLINE)
		fail(status, "deadline", hints, "no answer from network '%s' within the timeout%s", common->network_text,
			detail);
	if (client->found_no_peer)
		fail(status, "no-peer", hints, "%s", no_node_text(common, (char[NO_NODE_TEXT_SIZE]){}));
	if (status == EXIT_PROTOCOL)
		fail(status, error_name(client->fetch.failure), NULL, "the contacted node %s",
			error_text(client->fetch.failure));
	if (status == EXIT_REFUSED)
		fail(status, error_name(client->fetch.failure), NULL,
			"the contacted node %s: it is not in network '%s', or its peer id differs from the one in -p",
			error_text(client->fetch.failure), common->network_text);
	fail(status, "no-answer", hints, "no node of network '%s' answered: the contacted node %s%s", common->network_text,
		error_text(client->fetch.failure == OK ? ERROR_NO_ANSWER : client->fetch.failure), detail);
}

int catalog_client_close_or_fail(struct catalog_client *client, int status)
{
	status = catalog_client_close(client, status);
	if (client->fetch.answers == 0 &&
		(status == EXIT_UNAVAILABLE || status == EXIT_REFUSED || status == EXIT_PROTOCOL || status == EXIT_DEADLINE))
		catalog_client_fail(client, status);
	return status;
}
