/*
 * inspection.c - see inspection.h.
 */
#include "cmd/mosaik-gateway/inspection.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "core/base/queue.h"
#include "cmd/mosaik-gateway/task.h"
#include "io/os/child.h"
#include "io/os/file.h"
#include "io/os/program_path.h"

#define REUSE_TIME 2000 /* msec */
#define RUN_TIME_MAX 30000 /* msec; the commands have shorter timeouts of their own */
#define OUTPUT_MAX ((size_t)64 << 20)

static const struct inspection_route {
	const char *path, *program, *subcommand;
	enum api_framing framing; /* as one JSON value */
} routes[] = {
	{"/v1/status", "mosaik-status", NULL, API_AS_OBJECT},
	{"/v1/graph", "mosaik-catalog", "graph", API_AS_ARRAY},
	{"/v1/locks", "mosaik-group", "locks", API_AS_ARRAY},
};
#define ROUTES (sizeof routes / sizeof *routes)

struct inspection_caller {
	struct http_exchange *exchange;
	struct api_framer framer;
};

struct inspection {
	const struct inspection_route *route;
	struct child *child; /* NULL: none runs */
	int printed; /* a file with its stdout and stderr */
	msec until; /* the deadline of the child, or else the expiry of the result */
	struct queue waiting; /* struct inspection_caller */
	struct buffer output;
	struct api_error error;
};

struct inspections {
	struct catalog_client *catalog;
	struct inspection one[ROUTES];
};

/* ---- the command ---- */

/* Appends the concatenation. The array stays NULL-terminated. */
static void add(struct texts *words, const char *head, const char *tail)
{
	size_t size = strlen(head) + strlen(tail) + 1;

	words->text = memory_resize(words->text, (words->count + 2) * sizeof *words->text);
	words->text[words->count] = memory_new(size);
	snprintf(words->text[words->count++], size, "%s%s", head, tail);
	words->text[words->count] = NULL;
}

static void free_words(struct texts *words)
{
	for (size_t i = 0; i < words->count; i++)
		memory_free(words->text[i]);
	memory_free(words->text);
}

static bool has_host_file_beside_secret(const struct common *common)
{
	char path[PATH_MAX];

	return common->network_file && common->network_text == common->network_file &&
		snprintf(path, sizeof path, "%s.host", common->network_file) < (int)sizeof path && access(path, F_OK) == 0;
}

/*
 * The secret is passed as its id, so that no message can quote it, or as its file if that leads to the host file. The variables
 * of other options apply only to the gateway.
 */
static void make_environment(const struct common *common, struct texts *out)
{
	static const char
		inherited[] = "MOSAIK_RUNTIME_DIR MOSAIK_SERVICE_DIR MOSAIK_HOST_CONFIG MOSAIK_HOST_FILE MOSAIK_DHT_ROUTERS";
	char text[ID_TEXT_SIZE];

	for (char **variable = environ; *variable; variable++) {
		snprintf(text, sizeof text, "%.*s", (int)strcspn(*variable, "="), *variable);
		if (strncmp(text, "MOSAIK_", strlen("MOSAIK_")) != 0 || options_has_word(inherited, text))
			add(out, *variable, "");
	}
	id_format(&common->network, text);
	if (has_host_file_beside_secret(common))
		add(out, "MOSAIK_NETWORK_FILE=", common->network_file);
	else
		add(out, "MOSAIK_NETWORK=", text);
}

static void make_arguments(const struct common *common, const struct inspection_route *route, struct texts *out)
{
	const char *port = common->bind_text ? strrchr(common->bind_text, ':') : NULL;
	char text[PATH_MAX];

	add(out, program_path_beside_us(route->program, text) ? text : route->program, "");
	if (route->subcommand)
		add(out, route->subcommand, "");
	add(out, "-jq", "");
	for (size_t i = 0; i < common->peers.count; i++)
		add(out, "--peer=", common->peers.text[i]);
	if (common->no_local)
		add(out, "--no-local", "");
	if (common->discover)
		add(out, "--discover=", common->discover);
	if (port) {
		snprintf(text, sizeof text, "%.*s:0", (int)(port - common->bind_text), common->bind_text);
		add(out, "--bind=", text);
	}
}

static void start(struct catalog_client *catalog, struct inspection *one)
{
	struct texts arguments = {0}, environment = {0};
	struct child_options options = {.input = &(struct bytes){(const uint8_t *)"", 0},
		.output = &one->printed,
		.merges_stderr = true};

	make_arguments(&catalog->common, one->route, &arguments);
	make_environment(&catalog->common, &environment);
	options.argv = arguments.text;
	options.environment = environment.text;
	buffer_fini(&one->output);
	one->error.status = 0;
	if (child_start(runtime_loop(catalog->runtime), &options, &one->child) != OK)
		api_fail(&one->error, 500, "command", "cannot run %s: %s", one->route->program, strerror(errno));
	one->until = catalog_client_now(catalog) + (one->child ? RUN_TIME_MAX : REUSE_TIME);
	free_words(&arguments);
	free_words(&environment);
}

/* The report of an unhealthy network is no error, although the command's exit status is not 0. */
static void read_result(struct inspection *one, int status)
{
	struct api_error cause = {.word = "command", .detail = "the command failed, or did not finish in time"};
	struct buffer printed = {0};
	bool is_whole = lseek(one->printed, 0, SEEK_SET) == 0 && file_read(one->printed, OUTPUT_MAX, &printed) == 0 &&
		status < 128;

	buffer_append(&printed, bytes_of("", 1));
	for (char *rest = (char *)printed.data, *line; (line = strsep(&rest, "\n")) != NULL;) {
		if (line[0] == '{') {
			buffer_append(&one->output, bytes_of_text(line));
			buffer_append(&one->output, bytes_of_text("\n"));
			continue;
		}
		(void)strsep(&line, "[");
		const char *word = strsep(&line, "]");

		if (word && line)
			api_fail(&cause, 0, word, "%s", line + strspn(line, ": "));
	}
	if (!is_whole || (status > EXIT_NO && one->output.size == 0))
		api_fail(&one->error, api_status_of_exit(status), cause.word, "%s: %s", one->route->program, cause.detail);
	buffer_fini(&printed);
}

static void end_child(struct inspection *one)
{
	child_stop(one->child, 0);
	child_free(one->child);
	close(one->printed);
	one->child = NULL;
}

/* ---- requests ---- */

static void answer(struct inspection_caller *caller, struct bytes lines)
{
	struct buffer body = {0};

	buffer_append(&body, lines);
	api_framing_convert(&caller->framer, &body);
	api_framing_end(&caller->framer, &body);
	http_respond(caller->exchange, 200, api_framing_type(caller->framer.framing), buffer_bytes(&body));
	buffer_fini(&body);
}

static void answer_all(struct inspection *one)
{
	struct inspection_caller caller;

	while (queue_take(&one->waiting, &caller, sizeof caller)) {
		if (one->error.status != 0)
			task_refuse(caller.exchange, &one->error, API_READS_ONLY);
		else
			answer(&caller, buffer_bytes(&one->output));
	}
}

static size_t find_route(const char *path)
{
	size_t at = 0;

	while (at < ROUTES && !bytes_equal(bytes_of_text(routes[at].path), api_framing_stem(path)))
		at++;
	return at;
}

bool inspections_serve(const char *path)
{
	return find_route(path) < ROUTES;
}

void inspections_add(struct inspections *all, const char *path, bool wants_json, struct http_exchange *exchange)
{
	size_t at = find_route(path);

	ASSERT(at < ROUTES);
	struct inspection *one = &all->one[at];
	enum api_framing framing = wants_json || one->route->framing == API_AS_OBJECT ? one->route->framing : API_AS_LINES;
	struct inspection_caller caller = {exchange, {.framing = framing}};

	http_add_header(exchange, "Cache-Control", "no-store");
	*(struct inspection_caller *)queue_put(&one->waiting, sizeof caller) = caller;
	if (!one->child && catalog_client_now(all->catalog) >= one->until)
		start(all->catalog, one);
	if (!one->child)
		answer_all(one);
}

msec inspections_run(struct inspections *all)
{
	msec now = catalog_client_now(all->catalog), due = MSEC_NEVER;

	for (struct inspection *one = all->one; one < all->one + ROUTES; one++) {
		int status;

		if (one->child && now >= one->until)
			child_stop(one->child, 0);
		if (one->child && child_has_ended(one->child, &status)) {
			read_result(one, status);
			end_child(one);
			one->until = now + REUSE_TIME;
			answer_all(one);
		} else if (one->child) {
			due = msec_min(due, one->until);
		}
	}
	return due;
}

void inspections_stop(struct inspections *all)
{
	for (struct inspection *one = all->one; one < all->one + ROUTES; one++) {
		if (one->child)
			end_child(one);
		api_fail(&one->error, 503, "stopping", "the gateway is stopping");
		answer_all(one);
	}
}

struct inspections *inspections_new(struct catalog_client *catalog)
{
	struct inspections *all = memory_new(sizeof *all);

	all->catalog = catalog;
	for (size_t i = 0; i < ROUTES; i++)
		all->one[i].route = &routes[i];
	return all;
}

void inspections_free(struct inspections *all)
{
	inspections_stop(all);
	for (size_t i = 0; i < ROUTES; i++) {
		queue_fini(&all->one[i].waiting);
		buffer_fini(&all->one[i].output);
	}
	memory_free(all);
}
