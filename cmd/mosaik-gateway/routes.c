/*
 * routes.c - see routes.h.
 */
#include "cmd/mosaik-gateway/routes.h"

#include "mesh/access/access.h"
#include "cmd/mosaik-gateway/api_guard.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "cmd/mosaik-gateway/page.h"

static const struct task_handler *const handlers[API_ACTIONS] = {
	[API_DO_VERB] = &handler_verb,
	[API_DO_LIST] = &handler_verb,
	[API_DO_UPDATE] = &handler_update,
	[API_DO_TXN] = &handler_txn,
	[API_DO_WATCH] = &handler_watch,
	[API_DO_CLAIM] = &handler_claim,
	[API_DO_RENEW_JOB] = &handler_job,
	[API_DO_ACK] = &handler_job,
	[API_DO_FAIL] = &handler_job,
	[API_DO_ACQUIRE] = &handler_lock,
	[API_DO_RENEW_LOCK] = &handler_lock,
	[API_DO_RELEASE] = &handler_lock,
	[API_DO_APPEND] = &handler_append,
	[API_DO_READ] = &handler_read,
	[API_DO_INFO] = &handler_read,
};

static bool is_post(const struct http_request *request)
{
	return strcmp(request->method, "POST") == 0;
}

static bool is_get(const struct http_request *request)
{
	return strcmp(request->method, "GET") == 0 || strcmp(request->method, "HEAD") == 0;
}

static void refuse(struct http_exchange *exchange, const struct http_request *request, const struct api_error *error)
{
	if (error->status == 401)
		http_add_header(exchange, "WWW-Authenticate", "Bearer");
	task_refuse(exchange, error, is_post(request) ? API_NOT_APPLIED : API_READS_ONLY);
}

static bool check_route(const struct http_request *request, struct api_error *error)
{
	if (request->has_query)
		return api_fail(error, 400, "route", "a URL must have no query; operands and options belong in the body");
	return is_post(request) || (is_get(request) && inspections_serve(request->path)) ||
		api_fail(error, 400, "route", "use POST /v1/KIND/NAME/VERB, or GET /v1/status, /v1/graph, /v1/locks or /");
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
	return !gateway->runner.is_stopping || api_fail(error, 503, "stopping", "the gateway is stopping");
}

static bool check_capacity(const struct gateway *gateway, struct api_error *error)
{
	size_t most = gateway->settings.requests_max;

	return http_server_exchanges(gateway->server) < most ||
		api_fail(error, 503, "busy", "the gateway has reached its limit of %zu open requests (--max-requests)", most);
}

/* Requests that wait must leave room for the renewals, releases and writes that they wait for. */
static bool check_waiting(const struct gateway *gateway, const struct api_request *request, struct api_error *error)
{
	size_t most = gateway->settings.requests_max - gateway->settings.requests_max / 4;

	return !api_request_waits(request) || http_server_exchanges(gateway->server) <= most ||
		api_fail(error, 503, "busy", "watches and waits are refused beyond %zu open requests (3/4 of --max-requests)",
			most);
}

static bool check_permission(const struct gateway *gateway, const struct api_request *request, struct api_error *error)
{
	const struct access_target target = channel_target(request->kind, request->name);
	const struct access *access = node_access(gateway->catalog.node);
	enum access_verb verb = request->writes ? ACCESS_WRITE : ACCESS_READ;
	char permission[PERMISSION_TEXT_SIZE];

	if (request->writes && gateway->settings.read_only)
		return api_fail(error, 403, "not-allowed", "the gateway runs with --read-only");
	if (access_may(access, verb, &target) || (request->action == API_DO_INFO && access_may(access, ACCESS_WRITE, &target)))
		return true;
	permission_format(verb, &target, permission);
	return api_fail(error, 403, "not-allowed", "the gateway's host certificate lacks %s", permission);
}

void routes_on_head(void *self, struct http_exchange *exchange, const struct http_request *request)
{
	const struct gateway *gateway = self;
	const struct api_caller caller = {.posts = is_post(request),
		.host = http_request_header(exchange, "Host"),
		.origin = http_request_header(exchange, "Origin"),
		.authorization = http_request_header(exchange, "Authorization")};
	struct api_error error;
	struct page_file file;

	if (is_get(request))
		http_add_header(exchange, "X-Content-Type-Options", "nosniff");
	if (is_get(request) && page_find(request->path, &file)) {
		http_add_header(exchange, "Content-Security-Policy", PAGE_SECURITY_POLICY);
		http_add_header(exchange, "Cache-Control", "no-cache");
		http_respond(exchange, 200, file.content_type, file.content);
	} else if (!api_guard_admits(&gateway->token, &caller, &error) || !check_route(request, &error) ||
		!check_limits(gateway, request, &error) || !check_capacity(gateway, &error)) {
		refuse(exchange, request, &error);
	}
}

void routes_on_body(void *self, struct http_exchange *exchange, const struct http_request *request)
{
	struct gateway *gateway = self;
	struct api_request parsed;
	struct api_error error;

	if (!check_limits(gateway, request, &error)) {
		refuse(exchange, request, &error);
	} else if (is_get(request)) {
		inspections_add(gateway->inspections, request->path, exchange);
	} else if (api_request_read(request->path, request->body, &parsed, &error) &&
		check_permission(gateway, &parsed, &error) && check_waiting(gateway, &parsed, &error)) {
		task_runner_add(&gateway->runner, exchange, &parsed, handlers[parsed.action]);
	} else {
		api_request_fini(&parsed);
		refuse(exchange, request, &error);
	}
}
