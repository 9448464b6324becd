/*
 * mosaik-gateway - an HTTP server that is a client of the network.
 *
 * routes.h admits a request, api_request.h parses it, and a task (task.h) runs it on a channel (channel.h). Nothing blocks.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "mesh/access/access.h"
#include "core/base/minmax.h"
#include "cmd/mosaik-gateway/caller.h"
#include "cmd/mosaik-gateway/lock_peers.h"
#include "cmd/mosaik-gateway/routes.h"
#include "cmd/mosaik-gateway/token_file.h"
#include "program/options/notice.h"
#include "program/options/printed.h"
#include "program/session/refusal.h"
#include "io/os/host.h"

#define IDLE_SECONDS 60
#define SPARE_CONNECTIONS 64 /* beyond the open requests, so that a further request can be refused with a reason */
#define OTHER_FILES 96 /* descriptors of the node, of child processes, and of connections that are closing */
#define STOP_TIME 5000 /* msec for open requests after a signal */
#define STOP_CHECK_INTERVAL 50 /* msec; the last byte of a response may leave without waking the loop */

/* ---- starting ---- */

static struct address tcp_address(const struct gateway_settings *settings)
{
	const char *text = settings->listen;
	char whole[ADDRESS_TEXT_SIZE];
	struct address address;

	if (strncmp(text, "localhost:", strlen("localhost:")) == 0)
		text += strlen("localhost:");
	if (snprintf(whole, sizeof whole, "%s%s", strchr(text, ':') ? "" : "127.0.0.1:", text) >= (int)sizeof whole ||
		text[0] == ':' || host_parse_bind(whole, &address) != OK)
		usage_error("--listen: '%s' is neither [HOST:]PORT, where HOST is an IP address or *, nor a path with a /",
			settings->listen);
	if (!settings->token_path)
		usage_error("a TCP address needs --token-file, because every user of this host can connect to it");
	if (!address_is_loopback(&address) && !settings->plaintext)
		usage_error("the gateway has no TLS, so an address other than loopback needs --plaintext");
	return address;
}

/* The socket is beside the network's runtime directory, whose own path may be too long for a socket. */
static void default_path(const struct id *network, char out[LOCAL_PATH_SIZE])
{
	int directory = local_folder(network);
	char path[LOCAL_PATH_SIZE];

	local_path(network, path);
	const char *slash = strrchr(path, '/');

	if (directory < 0 || !slash)
		fail(EXIT_SYSTEM, "bind", NULL, "the runtime directory '%s' is not usable; name a socket with --listen", path);
	close(directory);
	snprintf(out, LOCAL_PATH_SIZE, "%.*s/gateway-%.8s", (int)(slash - path), path, slash + 1);
}

static void fit_file_limit(struct gateway_settings *settings)
{
	const rlim_t reserve = SPARE_CONNECTIONS + OTHER_FILES, wanted = settings->requests_max + reserve;
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur >= wanted)
		return;
	files.rlim_cur = u64_min(wanted, files.rlim_max);
	if (files.rlim_cur <= reserve || setrlimit(RLIMIT_NOFILE, &files) != 0)
		fail(EXIT_SYSTEM, "bind", NULL, "too few files may be open; raise ulimit -n to %zu", (size_t)wanted);
	settings->requests_max = files.rlim_cur - reserve;
	if (files.rlim_cur < wanted)
		warn("only %zu requests can be open at once; raise ulimit -n to %zu", (size_t)settings->requests_max,
			(size_t)wanted);
}

/* Returns the exit status. */
static int open_server(struct gateway *gateway, struct http_server_options *options)
{
	struct attendees *attendance = &gateway->runner.attendance;
	char text[ADDRESS_TEXT_SIZE];

	options->loop = runtime_loop(gateway->catalog.runtime);
	options->connections_max = (unsigned)gateway->settings.requests_max + SPARE_CONNECTIONS;
	if (http_server_open(options, &gateway->server) != OK) {
		report("bind", NULL, "cannot listen on %s: %s", options->path ? options->path : gateway->settings.listen,
			strerror(errno));
		return EXIT_SYSTEM;
	}
	if (options->path) {
		printf("%s\n", options->path);
		snprintf(attendance->address, sizeof attendance->address, "%s", options->path);
	} else {
		const struct address address = http_server_address(gateway->server);

		address_format(&address, text);
		printf("http://%s\n", text);
		snprintf(attendance->address, sizeof attendance->address, "%s", text);
	}
	return printed(EXIT_YES);
}

/* ---- running ---- */

static void reload_tokens(struct gateway *gateway)
{
	gateway->must_reload = false;
	gateway->has_token_fault = !token_file_reload(gateway->settings.token_path, &gateway->tokens);
	task_runner_revoke(&gateway->runner);
}

/* Returns when the next turn is due. The channels come after the tasks, so that the writes of one turn share a log entry. */
static msec turn(struct gateway *gateway)
{
	struct task_runner *runner = &gateway->runner;
	msec due = inspections_run(gateway->inspections);

	if (gateway->must_reload)
		reload_tokens(gateway);
	channel_pool_receive(&runner->channels);
	task_runner_run(runner);
	due = msec_min(due, attendance_tick(&runner->attendance, &gateway->catalog, &runner->tasks));
	due = msec_min(due, channel_pool_tick(&runner->channels));
	return msec_min(due, task_runner_deadline(runner));
}

/* The policy may arrive on any link, without a failed request for the catalog. */
static bool is_admitted(struct catalog_client *catalog)
{
	if (!access_is_revoked(node_access(catalog->node)))
		return true;
	refusal_report(&catalog->common, node_access(catalog->node), ERROR_REVOKED);
	catalog_client_cancel(catalog, EXIT_REFUSED);
	return false;
}

static void serve(struct gateway *gateway)
{
	struct catalog_client *catalog = &gateway->catalog;
	msec stop_at, due;

	notice_never_block();
	if (gateway->settings.logs_requests) {
		notice_enable();
		notice_add_times();
	}
	session_ready(&catalog->session);
	while (*catalog->signalled == 0 && is_admitted(catalog) && catalog_client_wait(catalog, true, turn(gateway)))
		continue;
	task_runner_stop(&gateway->runner);
	inspections_stop(gateway->inspections);
	stop_at = catalog_client_now(catalog) + STOP_TIME;
	do {
		due = msec_min(turn(gateway), catalog_client_now(catalog) + STOP_CHECK_INTERVAL);
	} while ((!list_is_empty(&gateway->runner.tasks) || http_server_exchanges(gateway->server) > 0) &&
		catalog_client_now(catalog) < stop_at && catalog_client_wait(catalog, true, due));
	task_runner_fini(&gateway->runner);
	http_server_flush(gateway->server);
}

static int run(struct gateway *gateway, struct http_server_options *options)
{
	struct catalog_client *catalog = &gateway->catalog;
	struct task_runner *runner = &gateway->runner;
	int status;

	*catalog = (struct catalog_client){.common = gateway->settings.common,
		.retries = true,
		.traffic = TRAFFIC_BULK,
		.reloads = gateway->settings.token_path ? &gateway->must_reload : NULL,
		.signalled = &gateway->signalled};
	catalog->common.timeout = MSEC_NEVER;
	catalog->common.has_timeout = false;
	runner->tokens = &gateway->tokens;
	runner->timeout = gateway->settings.common.timeout;
	list_init(&runner->tasks);
	channel_pool_init(&runner->channels, catalog, &gateway->settings.keys);
	catalog_client_open(catalog);
	catalog->fetch.is_persistent = true;
	node_stay(catalog->node);
	runner->lock_peers = lock_peers_new(catalog);
	gateway->inspections = inspections_new(catalog);
	status = open_server(gateway, options);
	if (status == EXIT_YES)
		serve(gateway);
	http_server_close(gateway->server);
	inspections_free(gateway->inspections);
	lock_peers_free(runner->lock_peers);
	attendance_fini(&runner->attendance);
	channel_pool_fini(&runner->channels);
	return catalog_client_close(catalog, status);
}

int main(int argc, char **argv)
{
	struct gateway gateway = {.settings = settings_defaults};
	struct gateway_settings *settings = &gateway.settings;
	struct http_server_options options = {.idle_seconds = IDLE_SECONDS,
		.connection_memory = 2 * GATEWAY_HEAD_MAX,
		.body_max = GATEWAY_BODY_MAX,
		.context_size = sizeof(struct caller),
		.on_head = routes_on_head,
		.on_body = routes_on_body,
		.on_done = routes_on_done,
		.self = &gateway};
	int first = options_parse(&command, argc, argv, settings), status;
	char path[LOCAL_PATH_SIZE];

	if (first < argc)
		usage_error("unexpected operand '%s'", argv[first]);
	if (settings->common.host_name)
		session_check_host_name(settings->common.host_name);
	if (!settings->listen) {
		default_path(&settings->common.network, path);
		options.path = path;
	} else if (strchr(settings->listen, '/') && !strstr(settings->listen, "://")) {
		options.path = settings->listen;
	} else {
		options.at = tcp_address(settings);
	}
	if (settings->token_path)
		token_file_read(settings->token_path, &gateway.tokens);
	fit_file_limit(settings);
	status = settings->checks ? EXIT_YES : run(&gateway, &options);
	token_list_fini(&gateway.tokens);
	options_free(&command, settings);
	return status;
}
