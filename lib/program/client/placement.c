/* placement.c - see placement.h. */
#include "program/client/placement.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "program/client/catalog_client.h"
#include "program/client/placement_group.h"
#include "program/client/placement_progress.h"
#include "program/client/placement_text.h"
#include "program/client/placement_wait.h"
#include "program/client/remote_settings.h"
#include "program/session/refusal.h"
#include "core/base/memory.h"
#include "mesh/discovery/group_name.h"
#include "node/known_stores.h"
#include "stores/pool/pool_call.h"
#include "stores/pool/pool_edit.h"
#include "stores/pool/registry.h"

#define POLL_MAX POOL_CALL_PAUSE_MAX
#define EXPLAIN_AFTER 2000 /* msec of a wait that only the operator can end */

struct registry_call {
	struct common common;
	struct remote_wanted wanted;
	struct remote *remote;
	struct pool_call pool;
	struct pool_answer answer; /* the last one */
	const char *id; /* --id */
	enum query_level level;
	bool has_seen_twins; /* a plan has skipped a daemon for its host name */
	msec explain_at; /* MSEC_NEVER: done */
	struct placement_progress *moves; /* NULL unless it is a rebalance */
};

/* ---- the registry ---- */

/* By default, these commands wait for a daemon that is starting. Our own deadline precedes that of the client. */
static struct registry_call *new_call(const struct common *common, const struct pool_request *request)
{
	struct registry_call *call = memory_new(sizeof *call);
	msec limit = common->has_timeout ? common->timeout : common->has_wait ? common->wait : PLACEMENT_TIMEOUT;

	call->common = *common;
	call->common.wait = common->has_wait ? common->wait : limit;
	call->common.has_wait = true;
	call->common.timeout = common->has_timeout ? limit : msec_after(limit, PLACEMENT_TIMEOUT / 12);
	call->pool.progress.request = *request;
	call->level = QUERY_STRONG;
	call->wanted = (struct remote_wanted){.common = &call->common,
		.kind = REGISTRY_KIND,
		.name = REGISTRY_NAME,
		.missing = "no daemon of the pool was found",
		.target = request->verb == POOL_LIST ? TARGET_LOCAL : TARGET_ANY,
		.waiting = WAITS_FOR_FAILOVER,
		.is_brief = true,
		.knows_outcome = true};
	return call;
}

static void start_call(struct registry_call *call, struct remote *remote)
{
	call->remote = remote;
	call->pool.until = msec_after(remote_started(remote), call->common.timeout) - POLL_MAX;
	call->explain_at = remote_now(remote) + EXPLAIN_AFTER;
}

/* Exits if no member answers. */
static struct registry_call *open_call(const struct common *common, const struct pool_request *request)
{
	struct registry_call *call = new_call(common, request);

	start_call(call, remote_find(&call->wanted));
	return call;
}

static int close_call(struct registry_call *call, int status)
{
	placement_progress_free(call->moves);
	status = remote_free(call->remote, status);
	memory_free(call);
	return status;
}

static enum error ask(struct registry_call *call, enum client_request_kind kind, struct client_fact *fact)
{
	struct buffer encoded = {0};

	if (!remote_has_capabilities(call->remote, registry_spec_needs(&call->pool.progress.request.spec)))
		return ERROR_OLDER_MEMBER;
	pool_request_encode(&call->pool.progress.request, &encoded);
	const struct client_request request = {.kind = kind,
		.level = call->level,
		.bytes = buffer_bytes(&encoded),
		.is_idempotent = true};
	enum error error = remote_ask(call->remote, &request, fact);

	buffer_fini(&encoded);
	return error;
}

static int read_verdict(struct registry_call *call)
{
	struct client_fact fact;
	enum error error = ask(call, REQUEST_QUERY, &fact);

	if (error != OK)
		return remote_outcome(call->remote, error);
	if (pool_answer_decode(fact.bytes, &call->answer) != OK)
		return remote_malformed();
	call->has_seen_twins |= call->answer.census.daemons[OBSTACLE_NAME] > 0;
	if (call->id && call->answer.verdict == POOL_FOUND)
		placement_select(&call->common, call->id, &call->answer);
	pool_call_on_answer(&call->pool, remote_now(call->remote), &call->answer);
	return EXIT_YES;
}

static int propose(struct registry_call *call)
{
	struct client_fact fact;
	enum error error = ask(call, REQUEST_PROPOSE, &fact);

	pool_call_on_result(&call->pool, remote_now(call->remote), error, error == OK ? fact.bytes : (struct bytes){0});
	if (error == ERROR_NO_PERMISSION || error == ERROR_NO_CAPACITY || error == ERROR_CANCELLED ||
		error == ERROR_OLDER_MEMBER)
		return remote_outcome(call->remote, error);
	return EXIT_YES;
}

static void explain_wait(struct registry_call *call)
{
	struct placement_error error;

	if (remote_now(call->remote) < call->explain_at ||
		(call->pool.verdict != POOL_AWAITS_LINES && call->pool.verdict != POOL_AWAITS_MEMBERS))
		return;
	placement_describe(&call->common, &call->pool.progress, call->pool.verdict, &call->answer, &error);
	inform("waiting: %s", error.text);
	call->explain_at = MSEC_NEVER;
}

/* Returns EXIT_YES once the verdict is final or the time is up. Otherwise it has printed an error. */
static int run_call(struct registry_call *call)
{
	int status = EXIT_YES;

	while (status == EXIT_YES && call->pool.step != POOL_CALL_IS_OVER) {
		if (call->pool.step == POOL_CALL_MOVES && !remote_move(call->remote))
			break;
		explain_wait(call);
		if (call->moves)
			placement_progress_show(call->moves, call->remote);
		remote_pause_until(call->remote, call->pool.resume_at);
		status = call->pool.step == POOL_CALL_PROPOSES ? propose(call) : read_verdict(call);
	}
	return status;
}

/* status: of run_call. */
static int report_call(struct registry_call *call, int status)
{
	if (status == EXIT_YES && call->pool.verdict != POOL_DONE)
		return placement_report(&call->common, &call->pool.progress, call->pool.verdict, &call->answer);
	if (status != EXIT_YES && call->pool.progress.change != PROGRESS_UNSENT && status != EXIT_REFUSED && status < 128) {
		warn("the request may still take effect; it is safe to repeat the command");
		return EXIT_DEADLINE;
	}
	return status;
}

static int finish_call(struct registry_call *call)
{
	return report_call(call, run_call(call));
}

void placement_await(const struct common *common)
{
	int status = close_call(open_call(common, &(struct pool_request){0}), EXIT_YES);

	if (status != EXIT_YES)
		exit(status);
}

/* ---- create ---- */

/* Returns the options for a next connection, whose -w is the time that the call has left. */
static struct common remaining(const struct registry_call *call)
{
	struct common common = call->common;

	common.wait = call->pool.until == MSEC_NEVER - POLL_MAX
		? MSEC_NEVER
		: msec_max(call->pool.until - remote_now(call->remote), POLL_MAX);
	common.timeout = msec_after(common.wait, PLACEMENT_TIMEOUT / 12);
	return common;
}

/* The result borrows all three arguments. */
static struct remote_wanted wanted_store(const struct common *common, const struct pool_record *record, char id[ID_TEXT_SIZE])
{
	const struct id group = placement_group(record, common);

	id_format(&group, id);
	return (struct remote_wanted){.common = common,
		.kind = record->spec.kind,
		.name = record->spec.name,
		.id = id,
		.permission = ACCESS_SERVE,
		.waiting = WAITS_FOR_FAILOVER,
		.is_brief = true};
}

/* The record says only that the store has had a leader, and which copies it has. Closes the call. */
static int await_store(struct registry_call *call, int status)
{
	const struct pool_record record = call->answer.record[0];
	const struct pool_call ended = call->pool;
	const struct common common = remaining(call);
	bool is_scaled = call->pool.progress.request.verb == POOL_SCALE;
	char id[ID_TEXT_SIZE];

	status = close_call(call, status);
	if (status != EXIT_YES)
		return status;
	struct remote_wanted wanted = wanted_store(&common, &record, id);

	wanted.waiting = is_scaled ? WAITS_FOR_FAILOVER : WAITS_WHILE_RESPONSIVE;
	struct remote *remote = remote_find(&wanted);
	msec until = msec_after(remote_started(remote), common.wait);

	status = is_scaled ? placement_wait_for_voters(remote, &record.spec, until)
			   : placement_wait_for_creation(remote, &ended, &record, until);
	return remote_free(remote, status);
}

static void require_permission(const struct common *common, const struct pool_spec *spec)
{
	refusal_require(common, ACCESS_SERVE, &(struct access_target){spec->kind, spec->name});
}

int placement_ensure(const struct common *common, const struct pool_spec *spec, const struct store_settings *compared)
{
	const struct pool_request request = {.verb = POOL_CREATE, .spec = *spec};

	require_permission(common, &request.spec);
	struct registry_call *call = open_call(common, &request);

	call->pool.progress.compared = *compared;
	int status = finish_call(call);
	const struct pool_record *record = &call->answer.record[0];

	if (status == EXIT_YES && call->pool.progress.change != PROGRESS_UNSENT && request.spec.replicas == 0 &&
		record->spec.replicas == 1) {
		inform("%s '%s' has one replica, on %s, because the pool has fewer than three hosts", spec->kind, spec->name,
			record->host[0].name);
		if (call->has_seen_twins)
			warn("daemons with the same host name count as one host; give each host its own name, "
			     "or each daemon its own --name, and restart them in turn");
	}
	return await_store(call, status);
}

/* ---- other requests ---- */

static int change_store(const struct common *common, const struct pool_spec *store, const char *id, enum pool_verb verb)
{
	require_permission(common, store);
	struct registry_call *call = open_call(common, &(struct pool_request){.verb = verb, .spec = *store});

	call->id = id;
	if (verb == POOL_REBALANCE)
		call->moves = placement_progress_new(common, call->remote);
	return close_call(call, finish_call(call));
}

int placement_destroy(const struct common *common, const struct pool_spec *store, const char *id, bool force)
{
	return change_store(common, store, id, force ? POOL_DESTROY_FORCED : POOL_DESTROY);
}

/* Closes the call, edits the store, and returns the call that waits for the effect. NULL: it has failed with *status. */
static struct registry_call *edit_log(struct registry_call *call, const struct store_settings *edit, int *status)
{
	const struct pool_record record = call->answer.record[0];
	struct pool_request request = call->pool.progress.request;
	struct common common = remaining(call);
	struct store_info info = {0};
	char id[ID_TEXT_SIZE];

	*status = close_call(call, EXIT_YES);
	if (*status != EXIT_YES)
		return NULL;
	struct remote_wanted wanted = wanted_store(&common, &record, id);
	struct remote *remote = remote_find(&wanted);

	*status = remote_settings_edit(remote, edit);
	if (*status == EXIT_YES)
		*status = remote_settings_read(remote, &info);
	common.timeout = common.wait == MSEC_NEVER
		? MSEC_NEVER
		: msec_max(common.wait - (remote_now(remote) - remote_started(remote)), 4 * POLL_MAX);
	common.has_timeout = true;
	*status = remote_free(remote, *status);
	if (*status != EXIT_YES)
		return NULL;
	request.edit_index = info.index;
	return open_call(&common, &request);
}

static bool lists_as_served(const struct catalog *catalog, const struct pool_spec *store)
{
	const char *types;

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;

		for (size_t i = 0; i < card->name_count; i++) {
			const struct known_origin origin = known_origin_of(card, &card->name[i].id);

			if (group_name_matches(card->name[i].text, store->kind, store->name, &types) && origin.created != 0 &&
				origin.generation == 0)
				return true;
		}
	}
	return false;
}

/* A call would wait for a daemon with a pool, which could only give the same answer. */
static int refuse_served_without_pool(const struct common *common, const struct pool_request *request)
{
	struct catalog_client client = {.common = *common, .is_silent = true};
	int status = EXIT_YES;

	catalog_client_open(&client);
	if (catalog_client_fetch_until(&client, catalog_client_now(&client) + CATALOG_MERGE_WAIT) &&
		!placement_has_registry(catalog_client_catalog(&client)) &&
		lists_as_served(catalog_client_catalog(&client), &request->spec))
		status = placement_report(common, &(struct pool_progress){.request = *request}, POOL_IS_SERVED,
			&(struct pool_answer){0});
	(void)catalog_client_close(&client, status); /* the call waits for a silent network, and reports it */
	return client.is_refused ? EXIT_REFUSED : status;
}

int placement_edit(const struct common *common, const struct pool_spec *store, const char *id,
	const struct store_settings *edit)
{
	const struct pool_request request = pool_edit_request(store, edit);

	require_permission(common, &request.spec);
	int status = refuse_served_without_pool(common, &request);

	if (status != EXIT_YES)
		return status;
	struct registry_call *call = open_call(common, &request);

	call->id = id;
	status = run_call(call);
	if (status == EXIT_YES && call->pool.verdict == POOL_NEEDS_EDIT) {
		call = edit_log(call, edit, &status);
		if (!call)
			return status;
		status = run_call(call);
	}
	status = report_call(call, status);
	return store_settings_has(edit, SETTING_REPLICAS) ? await_store(call, status) : close_call(call, status);
}

int placement_adopt(const struct common *common, const struct pool_spec *store)
{
	return change_store(common, store, NULL, POOL_ADOPT);
}

int placement_rebalance(const struct common *common)
{
	return change_store(common, &(struct pool_spec){.kind = REGISTRY_KIND, .name = REGISTRY_NAME}, NULL, POOL_REBALANCE);
}

static bool has_quorum(struct remote *remote)
{
	struct client_status member = {0};
	struct client_fact fact;
	bool is_up = remote_ask(remote, &(struct client_request){.kind = REQUEST_HEALTH}, &fact) == OK &&
		client_status_decode(fact.bytes, &member) == OK && member.status.health.level != HEALTH_DOWN;

	client_status_fini(&member);
	return is_up;
}

int placement_list(const struct common *common, enum query_level least,
	void (*each)(void *self, const struct pool_record *record), void *self)
{
	struct common brief = *common;
	int status = EXIT_YES;

	brief.wait = common->has_wait ? common->wait : 0;
	brief.has_wait = true;
	struct registry_call *call = new_call(&brief, &(struct pool_request){.verb = POOL_LIST});
	struct remote *remote = remote_try(&call->wanted, &(struct texts){0}, &status);

	if (!remote) {
		memory_free(call);
		return status;
	}
	start_call(call, remote);
	if (least == QUERY_LOCAL && !has_quorum(remote))
		call->level = QUERY_LOCAL;
	while ((status = read_verdict(call)) == EXIT_YES) {
		for (size_t i = 0; i < call->answer.records; i++)
			each(self, &call->answer.record[i]);
		if (call->pool.verdict != POOL_FOUND)
			break;
	}
	return close_call(call, status);
}

bool placement_has_registry(const struct catalog *catalog)
{
	const char *types;

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;

		for (size_t i = 0; i < card->name_count; i++)
			if (group_name_matches(card->name[i].text, REGISTRY_KIND, REGISTRY_NAME, &types) &&
				id_set_has(&card->groups, &card->name[i].id) &&
				known_origin_of(card, &card->name[i].id).created != 0)
				return true;
	}
	return false;
}
