/*
 * collection_serve.c - runs a replica of one or more stores for as long as the program runs. With `-` there is one
 * store, and the lines of stdin are verbs for it (serve_lines.h).
 *
 * Each store is a group of its own. They share the node, its links and its data directory.
 */
#include <signal.h>
#include <string.h>

#include "core/base/memory.h"
#include "cmd/mosaik-collections/serve_lines.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "cmd/shared/host/known_stores_file.h"
#include "cmd/shared/values/values.h"
#include "cmd/shared/host/data_label.h"
#include "cmd/shared/locks/lock_service.h"
#include "cmd/shared/host/participant.h"
#include "cmd/shared/options/group_name.h"
#include "cmd/shared/options/rules.h"
#include "cmd/shared/options/timing.h"
#include "cmd/shared/session/refusal.h"
#include "io/os/needs.h"

#define READY_AGAIN 100                /* msec until the group is asked again whether we have everything */

enum { TICKET_READY = 1 };             /* the tickets of lines come after it */

struct serve;

struct store_replica {
	struct serve *serve;
	const char *store;
	struct participant participant;
	bool ready;                        /* we have had everything that was committed at some time */
	bool is_asking;                    /* that question is open */
	msec ask_at;
	bool is_over;
};

struct serve {
	const struct collection_invocation *invocation;
	struct collection_shape shape;
	struct session session;
	struct lock_service *locks;   /* NULL: this node is no lock server */
	struct known_stores_file known;
	struct store_replica *replica;
	size_t count;
	struct serve_lines *lines;         /* NULL: stdin is not read */
	int status;
};

static void stop(struct serve *serve, int status)
{
	if (serve->status == EXIT_YES)
		serve->status = status;
	for (size_t i = 0; i < serve->count; i++)
		participant_leave(&serve->replica[i].participant, runtime_now(serve->session.runtime), status);
}

/* The program ends with its last store. If a store fails, the others end as well. */
static void on_over(void *self, int status)
{
	struct store_replica *replica = self;
	struct serve *serve = replica->serve;
	size_t left = 0;

	if (replica->is_over)
		return;
	replica->is_over = replica->participant.is_leaving = true;
	for (size_t i = 0; i < serve->count; i++)
		left += !serve->replica[i].is_over;
	if (status != EXIT_YES && serve->status == EXIT_YES)
		stop(serve, status);
	if (left == 0)
		session_leave(&serve->session, serve->status);
}

/* ---- the members ---- */

static bool will_ask(const struct store_replica *replica)
{
	return !replica->ready && !replica->is_asking && replica->participant.is_online && replica->participant.group;
}

/*
 * A newcomer is online before it has everything that was committed until then. It has everything when an empty strong
 * question is answered.
 */
static void ask_if_ready(struct store_replica *replica, msec now)
{
	struct group_query query = {.ticket = TICKET_READY, .level = QUERY_STRONG, .deadline = MSEC_NEVER};

	if (!will_ask(replica) || now < replica->ask_at)
		return;
	replica->is_asking = true;
	group_query(replica->participant.group, now, &query);
}

static void hear_if_ready(struct store_replica *replica, msec now, const struct group_fact *fact)
{
	struct serve *serve = replica->serve;
	size_t ready = 0;

	replica->is_asking = false;
	replica->ask_at = now + READY_AGAIN;
	if (fact->reason != OK)
		return;
	replica->ready = true;
	for (size_t i = 0; i < serve->count; i++)
		ready += serve->replica[i].ready;
	if (ready == serve->count)
		session_ready(&serve->session);
}

static void take(struct store_replica *replica, msec now, const struct group_fact *fact)
{
	if (fact->kind == GROUP_ANSWER && fact->ticket == TICKET_READY)
		hear_if_ready(replica, now, fact);
	else if ((fact->kind == GROUP_ANSWER || fact->kind == GROUP_RESULT) && replica->serve->lines)
		serve_lines_answer(replica->serve->lines, replica->participant.group, now, fact);
}

static void pull_facts(struct serve *serve, msec now)
{
	struct node_fact fact;
	struct group_fact group;

	while (node_next_fact(runtime_node(serve->session.runtime), &fact)) {
		bool is_ours = lock_service_on_fact(serve->locks, now, &fact);

		for (size_t i = 0; i < serve->count && !is_ours; i++) {
			is_ours = participant_fact(&serve->replica[i].participant, now, &fact, &group);
			if (!is_ours)
				continue;
			take(&serve->replica[i], now, &group);
			blob_drop(group.bytes);
		}
		if (!is_ours && session_hear(&serve->session, &fact))
			stop(serve, EXIT_REFUSED);
	}
}

static void turn_lines(struct serve *serve, msec now)
{
	const struct participant *participant = &serve->replica[0].participant;
	int status = EXIT_YES;

	if (participant->group && !participant->is_leaving)
		status = serve_lines_begin(serve->lines, participant->group, now);
	if (status != EXIT_YES)
		stop(serve, status);
	status = serve_lines_flush(serve->lines);
	if (status == 128 + SIGPIPE)
		serve->session.died_of = SIGPIPE;
	if (status != EXIT_YES)
		stop(serve, status);
}

/* ---- the program ---- */

static void print_stats(struct serve *serve)
{
	for (size_t i = 0; i < serve->count; i++)
		participant_stats(&serve->replica[i].participant);
}

static void turn(void *self, msec now)
{
	struct serve *serve = self;

	pull_facts(serve, now);
	if (!serve->session.leaving && session_is_late(&serve->session, now)) {
		serve->session.deadline = MSEC_NEVER;
		stop(serve, EXIT_DEADLINE);
	}
	if (serve->lines)
		turn_lines(serve, now);
	lock_service_turn(serve->locks, now);
	if (!serve->session.leaving && !serve->replica[0].participant.is_leaving)
		known_stores_file_turn(&serve->known, now);
	for (size_t i = 0; i < serve->count; i++) {
		ask_if_ready(&serve->replica[i], now);
		participant_turn(&serve->replica[i].participant, now);
	}
	if (session_stats_due(&serve->session, now))
		print_stats(serve);
}

static msec deadline(void *self)
{
	const struct serve *serve = self;
	msec due = session_deadline(&serve->session);

	for (size_t i = 0; i < serve->count; i++) {
		due = msec_min(due, participant_deadline(&serve->replica[i].participant));
		if (will_ask(&serve->replica[i]))
			due = msec_min(due, serve->replica[i].ask_at);
	}
	return due;
}

static void on_signal(void *self, int number)
{
	if (number == SIGUSR1)
		print_stats(self);
	else
		stop(self, EXIT_YES);
}

static void closing(void *self)
{
	struct serve *serve = self;

	known_stores_file_close(&serve->known);
	lock_service_close(serve->locks);
	for (size_t i = 0; i < serve->count; i++)
		participant_close(&serve->replica[i].participant);
	serve_lines_close(serve->lines);
	serve->lines = NULL;
}

static struct state make_state(void *self)
{
	const struct store_replica *replica = self;

	return collection_new(&replica->serve->shape);
}

static void join(struct store_replica *replica, const struct session_options *how)
{
	struct serve *serve = replica->serve;
	const struct collection_settings *settings = serve->invocation->settings;
	struct buffer listed = {0};

	values_listed(&serve->shape, bytes_of_text(replica->store), &listed);
	buffer_append(&listed, bytes_of("\0", 1));
	timing_check(settings->lan, settings->wan);
	participant_open(&replica->participant, &serve->session, how, &(struct participant_options){
		.kind = collection_kind_name(serve->shape.kind), .name = replica->store, .listed = (const char *)listed.data,
		.key_path = settings->key_path, .policy = rule_policy(&settings->common),
		.data = settings->data, .state = make_state, .over = on_over, .self = replica,
		.tell_changes = true, .lan = settings->lan, .wan = settings->wan,
		.expect = (uint8_t)settings->expect, .observers_read = true,
		.on_stop = settings->vote.is_kept ? STOP_KEEPS_VOTE : STOP_LEAVES,
		.preference = settings->vote.never ? PREFER_OBSERVER : PREFER_NORMAL, .join_only = settings->vote.never});
	buffer_fini(&listed);
	if (how)
		serve->locks = lock_service_open_beside(&replica->participant);
}

static void start(struct serve *serve, bool reads_lines)
{
	static const struct program program = {turn, deadline, on_signal};

	const struct session_options how = {.common = &serve->invocation->settings->common, .program = &program, .self = serve,
		.closing = closing};
	const char *data = serve->invocation->settings->data;

	for (size_t i = 0; i < serve->count; i++)
		join(&serve->replica[i], i == 0 ? &how : NULL);
	known_stores_file_open(&serve->known, &serve->session, data ? data : "");
	data_label_warn_missing(data);
	if (reads_lines)
		serve->lines = serve_lines_open(&(struct serve_lines_options){.invocation = serve->invocation, .shape = serve->shape,
			.runtime = serve->session.runtime, .ticket = TICKET_READY});
}

static void add_store(struct serve *serve, const char *store)
{
	group_name_check(collection_kind_name(serve->shape.kind), store);
	for (size_t i = 0; i < serve->count; i++)
		if (strcmp(serve->replica[i].store, store) == 0)
			usage_error("serve: store '%s' is named twice", store);
	if (serve->count > 0 && serve->invocation->settings->key_path)
		usage_error("serve: '%s' and '%s' would be one store, because both use the key in '%s' (-k, MOSAIK_GROUP_KEY); "
			"serve each with its own key", serve->replica[0].store, store, serve->invocation->settings->key_path);
	refusal_require(&serve->invocation->settings->common, ACCESS_SERVE,
		&(struct access_target){collection_kind_name(serve->shape.kind), store});
	serve->replica[serve->count++] = (struct store_replica){.serve = serve, .store = store};
}

int collection_serve_run(const struct collection_invocation *invocation)
{
	struct serve serve = {.invocation = invocation, .shape = collection_wanted(invocation)};
	bool reads_lines = invocation->count > 0 && strcmp(invocation->operand[invocation->count - 1], "-") == 0;
	int status;

	if (reads_lines && invocation->count > 1)
		usage_error("serve: '-' works with only one store, because input lines do not name a store");
	if (invocation->count - reads_lines >= (int)NODE_LISTED_MAX)
		usage_error("serve: one process can serve at most %u stores, not %d",
			NODE_LISTED_MAX, invocation->count - reads_lines + 1);
	if (invocation->settings->data)
		needs_stores((size_t)invocation->count);
	serve.replica = memory_new((size_t)(invocation->count + 1) * sizeof *serve.replica);
	add_store(&serve, invocation->store);
	for (int i = 0; i < invocation->count - reads_lines; i++)
		add_store(&serve, invocation->operand[i]);
	start(&serve, reads_lines);
	status = session_run(&serve.session);
	memory_free(serve.replica);
	return status;
}
