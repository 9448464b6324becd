/*
 * collection_serve.c - runs a replica of one or more stores for as long as the program runs. With `-` there is one
 * store, and the lines of stdin are verbs for it (serve_lines.h).
 *
 * Each store is a group of its own. They share the node, its links and its data directory.
 */
#include <string.h>

#include "cmd/mosaik-collections/serve_lines.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "program/kinds/host_loop.h"
#include "program/options/group_name.h"
#include "program/session/refusal.h"

struct serve {
	struct host_loop loop;
	struct serve_lines *lines;         /* NULL: stdin is not read */
	int lines_status;                  /* once they are closed */
};

static void on_fact(void *self, msec now, const struct group_fact *fact)
{
	struct serve *serve = self;

	if (fact->kind == GROUP_ANSWER || fact->kind == GROUP_RESULT)
		serve_lines_answer(serve->lines, serve->loop.replica->host.participant.group, now, fact);
}

static void turn_lines(void *self, msec now)
{
	struct serve *serve = self;
	const struct participant *participant = &serve->loop.replica->host.participant;
	int status = EXIT_YES;

	if (participant->group && !participant->is_leaving)
		status = serve_lines_begin(serve->lines, participant->group, now);
	if (status != EXIT_YES)
		host_loop_stop(&serve->loop, status);
	status = serve_lines_flush(serve->lines);
	if (status != EXIT_YES)
		host_loop_stop(&serve->loop, status);
}

static void close_lines(void *self)
{
	struct serve *serve = self;

	serve->lines_status = serve_lines_close(serve->lines);
	serve->loop.ops = (struct host_loop_ops){0};
}

static void add_store(struct host_loop *loop, const struct collection_invocation *invocation, const char *store)
{
	const struct collection_settings *settings = invocation->settings;
	struct store_identity identity = collection_repair(invocation).store;
	struct store_line line;

	identity.name = store;
	group_name_check(identity.kind, store);
	for (size_t i = 0; i < loop->count; i++)
		if (strcmp(loop->replica[i].host.line.name, store) == 0)
			usage_error("serve: store '%s' is named twice", store);
	if (loop->count > 0 && settings->key_path)
		usage_error("serve: '%s' and '%s' would be one store, because both use the key in '%s' (-k, MOSAIK_GROUP_KEY); "
			"serve each with its own key", invocation->store, store, settings->key_path);
	line = store_line_new(&identity);
	refusal_require(&settings->common, ACCESS_SERVE, &(struct access_target){identity.kind, store});
	line.expect = (uint8_t)settings->expect;
	line.join_only = settings->vote.never;
	host_loop_add(loop, line);
}

int collection_serve_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	struct serve serve = {.loop = {&settings->common, settings->data, settings->vote, .self = &serve}};
	bool reads_lines = invocation->count > 0 && strcmp(invocation->operand[invocation->count - 1], "-") == 0;

	if (reads_lines && invocation->count > 1)
		usage_error("serve: '-' works with only one store, because input lines do not name a store");
	if (invocation->count - reads_lines >= (int)NODE_LISTED_MAX)
		usage_error("serve: one process can serve at most %u stores, not %d",
			NODE_LISTED_MAX, invocation->count - reads_lines + 1);
	add_store(&serve.loop, invocation, invocation->store);
	for (int i = 0; i < invocation->count - reads_lines; i++)
		add_store(&serve.loop, invocation, invocation->operand[i]);
	host_loop_open(&serve.loop);
	if (reads_lines) {
		serve.lines = serve_lines_open(&(struct serve_lines_options){.invocation = invocation,
			.shape = serve.loop.replica->host.line.shape, .runtime = serve.loop.session.runtime, .ticket = HOST_LOOP_TICKET});
		serve.loop.ops = (struct host_loop_ops){.on_fact = on_fact, .turn = turn_lines, .close = close_lines};
	}
	int status = host_loop_run(&serve.loop);

	return status == EXIT_YES ? serve.lines_status : status;
}
