/*
 * routes.c - see routes.h.
 */
#include "cmd/mosaik-gateway/routes.h"

#include "mesh/access/access.h"
#include "program/api/api_keys.h"
#include "program/api/api_lines.h"
#include "program/api/api_openapi.h"
#include "program/api/api_query.h"
#include "cmd/mosaik-gateway/caller.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "cmd/mosaik-gateway/page.h"

#define READ_HEADER "Mosaik-Read"
#define PAGE_HEADER "Mosaik-Page"
#define HEALTH_PATH "/health"
#define METRICS_PATH "/metrics"
#define OPENAPI_PATH "/v1/openapi.json"

static const struct task_handler *const handlers[API_ACTIONS] = {
	[API_DO_VERB] = &handler_verb,
	[API_DO_LIST] = &handler_verb,
	[API_DO_LIST_JOBS] = &handler_job_list,
	[API_DO_BATCH] = &handler_batch,
	[API_DO_TXN] = &handler_txn,
	[API_DO_WATCH] = &handler_watch,
	[API_DO_CLAIM] = &handler_claim,
	[API_DO_RENEW_JOB] = &handler_job,
	[API_DO_ACK] = &handler_job,
	[API_DO_FAIL] = &handler_job,
	[API_DO_RELEASE_JOB] = &handler_job,
	[API_DO_PAUSE_JOBS] = &handler_job_pause,
	[API_DO_RESULT] = &handler_job_result,
	[API_DO_ACQUIRE] = &handler_lock,
	[API_DO_RENEW_LOCK] = &handler_lock,
	[API_DO_RELEASE] = &handler_lock,
	[API_DO_GROUP_CLAIM] = &handler_group_claim,
	[API_DO_GROUP_RENEW] = &handler_group_lease,
	[API_DO_GROUP_ACK] = &handler_group_lease,
	[API_DO_GROUP_FAIL] = &handler_group_lease,
	[API_DO_GROUP_RELEASE] = &handler_group_lease,
	[API_DO_APPEND] = &handler_append,
	[API_DO_READ] = &handler_read,
	[API_DO_INFO] = &handler_info,
	[API_DO_STREAM_INFO] = &handler_read,
	[API_DO_MARK] = &handler_mark,
	[API_DO_EDIT] = &handler_edit,
	[API_DO_LIST_GROUPS] = &handler_group_admin,
	[API_DO_LIST_RECORDS] = &handler_group_admin,
	[API_DO_CREATE_GROUP] = &handler_group_admin,
	[API_DO_DELETE_GROUP] = &handler_group_admin,
	[API_DO_EDIT_GROUP] = &handler_group_admin,
	[API_DO_PAUSE_GROUP] = &handler_group_admin,
	[API_DO_RESUME_GROUP] = &handler_group_admin,
	[API_DO_RETRY_RECORDS] = &handler_group_admin,
	[API_DO_DISMISS_RECORDS] = &handler_group_admin,
	[API_DO_REWIND] = &handler_group_admin,
};

static bool is_post(const struct http_request *request)
{
	return strcmp(request->method, "POST") == 0;
}

static bool is_get(const struct http_request *request)
{
	return strcmp(request->method, "GET") == 0 || strcmp(request->method, "HEAD") == 0;
}

/*
 * Returns the request of a GET that calls a verb, or NULL. The status page reads this way, because a browser may not POST.
 * Another web site cannot set this header without a preflight, which the gateway refuses.
 */
static const char *read_request(struct http_exchange *exchange, const struct http_request *request)
{
	return strcmp(request->method, "GET") == 0 ? http_request_header(exchange, READ_HEADER) : NULL;
}

/* haproxy checks with OPTIONS by default. */
static bool is_health_check(const struct http_request *request)
{
	return strcmp(request->path, HEALTH_PATH) == 0 && (is_get(request) || strcmp(request->method, "OPTIONS") == 0);
}

static bool is_document(const char *path)
{
	return strcmp(path, METRICS_PATH) == 0 || strcmp(path, OPENAPI_PATH) == 0;
}

static const char *methods_of(const char *path)
{
	struct page_file file;

	if (strcmp(path, HEALTH_PATH) == 0)
		return "GET, HEAD, OPTIONS";
	return is_document(path) || inspections_serve(path) || page_find(path, &file) ? "GET, HEAD" : "POST";
}

static void refuse(struct http_exchange *exchange, const struct http_request *request, const struct api_error *error)
{
	if (error->status == 401)
		http_add_header(exchange, "WWW-Authenticate", API_BEARER_CHALLENGE);
	/* The status page has its own form, which the browser's dialog for a password would cover. */
	if (error->status == 401 && !http_request_header(exchange, PAGE_HEADER))
		http_add_header(exchange, "WWW-Authenticate", API_BASIC_CHALLENGE);
	if (error->status == 405)
		http_add_header(exchange, "Allow", methods_of(request->path));
	task_refuse(exchange, error, is_post(request) ? API_NOT_APPLIED : API_READS_ONLY);
}

static bool check_route(const struct http_request *request, bool is_verb, struct api_error *error)
{
	if (!is_post(request) && !is_get(request))
		return api_fail(error, 405, "route", "this path allows only %s", methods_of(request->path));
	if (request->query.count > 0 && !is_post(request))
		return api_query_refuse(error);
	return is_verb || is_document(request->path) || inspections_serve(request->path) ||
		api_fail(error, 400, "route",
			"use POST /v1/KIND/NAME/VERB, or GET /v1/status, /v1/graph, /v1/locks, "
			"/v1/openapi.json, /health, /metrics or /");
}

static bool check_limits(const struct gateway *gateway, const struct http_request *request, struct api_error *error)
{
	if (request->head_size > GATEWAY_HEAD_MAX)
		return api_fail(error, 431, "too-large", "the headers exceed the limit of %zu bytes", GATEWAY_HEAD_MAX);
	if (request->excess == HTTP_BODY_TOO_LARGE)
		return api_fail(error, 413, "too-large", "the body exceeds the limit of %zu bytes", GATEWAY_BODY_MAX);
	if (request->excess == HTTP_BUFFERS_FULL)
		return api_fail(error, 503, "busy", "the bodies of all open requests exceed the limit of %zu bytes",
			HTTP_BUFFERED_MAX);
	if (request->is_damaged)
		return api_fail(error, 400, "http",
			"the body has Content-Encoding: gzip, but is not complete and valid gzip data");
	return !gateway->runner.is_stopping || api_fail(error, 503, "stopping", "the gateway is stopping");
}

static bool check_media(const struct http_exchange *exchange, const struct http_request *request, const struct api_route *route,
	struct api_error *error)
{
	return api_route_media(route) != API_TAKES_LINES ||
		api_lines_check_type(http_request_header(exchange, "Content-Type"), request->head.is_gzip, request->body,
			error);
}

static bool check_permission(const struct gateway *gateway, const struct api_request *request, struct api_error *error)
{
	const struct access_target target = channel_target(request->kind, request->name);
	const struct access *access = node_access(gateway->catalog.node);
	const struct api_need need = api_request_need(request);
	const struct token_grant *grant = token_list_find_hash(&gateway->tokens, &request->token);
	char permission[PERMISSION_TEXT_SIZE];

	if (grant && !api_guard_permits(grant, request, &target, error))
		return false;
	if (request->writes && gateway->settings.read_only)
		return api_fail(error, 403, "not-allowed", "the gateway runs with --read-only");
	if (api_request_manages(request) && !gateway->settings.allows_create)
		return api_fail(error, 403, "not-allowed", "the gateway runs without --allow-create");
	if (access_may(access, need.verb, &target) || access_may(access, need.other, &target))
		return true;
	permission_format(need.verb, &target, permission);
	return api_fail(error, 403, "not-allowed", "the gateway's host certificate lacks %s", permission);
}

static bool check_token_of_verb(const struct token_grant *grant, const char *path, struct api_error *error)
{
	__attribute__((uninitialized)) struct api_request request;

	if (!api_request_read_path(path, &request, error))
		return false;
	const struct access_target target = channel_target(request.kind, request.name);

	return api_guard_permits(grant, &request, &target, error);
}

/* grant: from caller_identify. Every token may read the OpenAPI document. */
static bool check_token(const struct token_grant *grant, const struct http_request *request, bool is_verb,
	struct api_error *error)
{
	const char *report = strcmp(request->path, METRICS_PATH) == 0 ? TOKEN_METRICS : TOKEN_STATUS;

	if (!grant)
		return true;
	if (is_verb)
		return check_token_of_verb(grant, request->path, error);
	return strcmp(request->path, OPENAPI_PATH) == 0 || token_grants_report(grant, report) ||
		api_fail(error, 403, "not-allowed", "the token lacks %s", report);
}

static void answer_health(struct gateway *gateway, struct http_exchange *exchange, const struct http_request *request)
{
	const char *obstacle = channel_pool_check(&gateway->runner.channels);
	struct api_error error;

	http_add_header(exchange, "Cache-Control", "no-store");
	if (check_limits(gateway, request, &error) && (!obstacle || api_fail(&error, 503, "no-peer", "%s", obstacle)))
		http_respond(exchange, 200, API_JSON_TYPE, bytes_of_text("{\"status\":\"ok\"}\n"));
	else
		refuse(exchange, request, &error);
}

static void answer_document(struct gateway *gateway, struct http_exchange *exchange, const char *path)
{
	bool is_metrics = strcmp(path, METRICS_PATH) == 0;
	struct buffer text = {0};

	if (is_metrics)
		monitor_put(&gateway->runner.monitor,
			(struct monitor_gauges){.requests = caller_count_all(gateway),
				.has_token_fault = gateway->has_token_fault,
				.requests_max = gateway->settings.requests_max,
				.is_connected = channel_pool_check(&gateway->runner.channels) == NULL},
			&text);
	else
		api_openapi_put(&text);
	http_respond(exchange, 200, is_metrics ? MONITOR_TYPE : API_JSON_TYPE, buffer_bytes(&text));
	buffer_fini(&text);
}

/* Health checks and metrics do not count as open requests, so they also work under overload. */
void routes_on_head(void *self, struct http_exchange *exchange, const struct http_request *request)
{
	struct gateway *gateway = self;
	bool is_verb = is_post(request) || read_request(exchange, request) != NULL;
	bool is_immediate = !is_verb && is_document(request->path);
	const struct token_grant *grant;
	struct api_error error;
	struct page_file file;

	if (is_get(request))
		http_add_header(exchange, "X-Content-Type-Options", "nosniff");
	if (request->head.fault) {
		(void)api_fail(&error, request->head.status, "http", "%s", request->head.fault);
		refuse(exchange, request, &error);
	} else if (is_get(request) && page_find(request->path, &file)) {
		http_add_header(exchange, "Content-Security-Policy", PAGE_SECURITY_POLICY);
		http_add_header(exchange, "Cache-Control", "no-cache");
		http_respond(exchange, 200, file.content_type, file.content);
	} else if (is_health_check(request)) {
		answer_health(gateway, exchange, request);
	} else if (!caller_identify(gateway, exchange, request, &grant, &error) || !check_route(request, is_verb, &error) ||
		!check_token(grant, request, is_verb, &error) || !check_limits(gateway, request, &error) ||
		(!is_immediate && !caller_enter(gateway, request, &error))) {
		refuse(exchange, request, &error);
	} else if (is_immediate) {
		answer_document(gateway, exchange, request->path);
	}
}

/* *out needs api_request_fini, also if this returns false. */
static bool read_verb(const struct gateway *gateway, struct http_exchange *exchange, const struct http_request *request,
	struct api_request *out, struct api_error *error)
{
	const char *read = read_request(exchange, request);
	struct caller *caller = request->context;

	if (!api_request_read(request->path, read ? bytes_of_text(read) : request->body, out, error))
		return false;
	out->token = caller->token;
	if (gateway->settings.logs_requests)
		api_keys_describe(out, &caller->keys);
	return (!read || !out->writes || api_fail(error, 405, "route", "this verb writes, so it needs POST")) &&
		api_query_read(&request->query, caller_headers(exchange), &gateway->tokens, out, error) &&
		check_media(exchange, request, out->route, error) && check_permission(gateway, out, error) &&
		(!api_request_waits(out) || caller_may_wait(gateway, caller, error));
}

/* A signature covers only the body, so a replay could change the header. The secret may change between two deliveries. */
static void identify(struct http_exchange *exchange, struct bytes body, struct api_request *request)
{
	const char *key = http_request_header(exchange, API_KEY_HEADER);
	char text[ID_TEXT_SIZE];

	if (request->is_signed) {
		const struct id hash = id_hash(body);

		id_format(&hash, text);
		api_request_identify(request, bytes_of_text(text), (struct bytes){});
	} else if (key) {
		api_request_identify(request, bytes_of_text(key), body);
	}
}

void routes_on_body(void *self, struct http_exchange *exchange, const struct http_request *request)
{
	struct gateway *gateway = self;
	bool wants_json = api_framing_wants_json(request->path, http_request_header(exchange, "Accept"));
	const struct caller *caller = request->context;
	const bool is_signed = caller->state == CALLER_UNVERIFIED;
	__attribute__((uninitialized)) struct api_request parsed;
	struct api_error error;

	if (!check_limits(gateway, request, &error) || !caller_confirm(gateway, exchange, request, &error)) {
		refuse(exchange, request, &error);
	} else if (is_get(request) && !read_request(exchange, request)) {
		inspections_add(gateway->inspections, request->path, wants_json, exchange);
	} else if (read_verb(gateway, exchange, request, &parsed, &error)) {
		parsed.is_signed = is_signed;
		identify(exchange, request->body, &parsed);
		if (parsed.writes && gateway->settings.logs_requests)
			monitor_log_start(request, http_client(exchange), caller->label, buffer_bytes(&caller->keys));
		if (wants_json)
			api_request_select_json(&parsed);
		task_runner_add(&gateway->runner, exchange, &parsed,
			parsed.party == API_ASKS_REGISTRY ? &handler_placement : handlers[parsed.action]);
	} else {
		api_request_fini(&parsed);
		refuse(exchange, request, &error);
	}
}

void routes_on_done(void *self, const struct http_request *request, const struct http_outcome *outcome)
{
	struct gateway *gateway = self;
	struct caller *caller = request->context;

	if (!is_health_check(request)) {
		monitor_add_response(&gateway->runner.monitor, outcome);
		if (gateway->settings.logs_requests)
			monitor_log(request, outcome, caller->label, buffer_bytes(&caller->keys));
	}
	caller_leave(gateway, caller);
}
