/* host_loop.c - see host_loop.h. */
#include "program/kinds/host_loop.h"

#include <signal.h>

#include "program/host/data_label.h"
#include "program/kinds/placed_line.h"
#include "program/locks/lock_service.h"
#include "program/options/rules.h"
#include "consensus/member/group_role.h"
#include "core/base/memory.h"
#include "io/os/needs.h"

#define ASK_AGAIN 100 /* msec */

/* ---- the end ---- */

static void leave(struct host_loop *loop)
{
	if (!loop->is_stopping || (loop->ops.may_leave && !loop->ops.may_leave(loop->self)))
		return;
	if (loop->status == EXIT_YES && !known_stores_file_stop(&loop->known, runtime_now(loop->session.runtime)))
		return;
	for (size_t i = 0; i < loop->count; i++)
		participant_leave(&loop->replica[i].host.participant, runtime_now(loop->session.runtime), loop->status);
}

void host_loop_stop(struct host_loop *loop, int status)
{
	if (status == 128 + SIGPIPE)
		loop->session.died_of = SIGPIPE;
	if (loop->status == EXIT_YES)
		loop->status = status;
	loop->is_stopping = true;
	leave(loop);
}

/* The program ends with its last replica. If one fails, the others end as well. */
static void on_over(void *self, int status)
{
	struct loop_replica *replica = self;
	struct host_loop *loop = replica->loop;
	size_t left = 0;

	if (replica->phase == LOOP_REPLICA_IS_OVER)
		return;
	replica->phase = LOOP_REPLICA_IS_OVER;
	replica->host.participant.is_leaving = true;
	for (size_t i = 0; i < loop->count; i++)
		left += loop->replica[i].phase != LOOP_REPLICA_IS_OVER;
	if (status != EXIT_YES && loop->status == EXIT_YES)
		host_loop_stop(loop, status);
	if (left == 0)
		session_leave(&loop->session, loop->status);
}

/* ---- readiness ---- */

static bool is_catching_up(const struct loop_replica *replica)
{
	const struct participant *participant = &replica->host.participant;

	return replica->phase == LOOP_REPLICA_CATCHES_UP && participant->is_online && participant->group;
}

static void note_ready(struct loop_replica *replica)
{
	replica->phase = LOOP_REPLICA_IS_READY;
	if (++replica->loop->ready == replica->loop->count)
		session_ready(&replica->loop->session);
}

/* A new replica is online before it has everything that was committed. It has that when a linearizable read succeeds. */
static msec asks_at(const struct loop_replica *replica)
{
	return is_catching_up(replica) && replica->host.line.family == FAMILY_COLLECTION ? replica->ask_at : MSEC_NEVER;
}

static void check_readiness(struct loop_replica *replica, msec now)
{
	const struct store_host *host = &replica->host;

	if (now >= asks_at(replica)) {
		replica->ask_at = MSEC_NEVER;
		group_query(host->participant.group, now,
			&(struct group_query){HOST_LOOP_TICKET, QUERY_STRONG, .deadline = MSEC_NEVER});
	}
	if (is_catching_up(replica) &&
		(host->line.family == FAMILY_LOG ? !group_role_awaits_replay(host->participant.group)
						 : stream_member_is_ready(host->stream)))
		note_ready(replica);
}

/* ---- the program ---- */

static bool on_replica_fact(struct loop_replica *replica, msec now, const struct node_fact *fact)
{
	struct host_loop *loop = replica->loop;
	struct group_fact event;

	if (!store_host_fact(&replica->host, now, fact, &event))
		return false;
	if (event.kind == GROUP_ANSWER && event.ticket == HOST_LOOP_TICKET && replica->ask_at == MSEC_NEVER) {
		replica->ask_at = now + ASK_AGAIN;
		if (event.reason == OK && replica->phase == LOOP_REPLICA_CATCHES_UP)
			note_ready(replica);
	} else if (loop->ops.on_fact && replica == loop->replica) {
		loop->ops.on_fact(loop->self, now, &event);
	}
	blob_drop(event.bytes);
	return true;
}

static void print_stats(struct host_loop *loop)
{
	for (size_t i = 0; i < loop->count; i++)
		participant_stats(&loop->replica[i].host.participant);
}

static void turn(void *self, msec now)
{
	struct host_loop *loop = self;
	struct node_fact fact;

	while (node_next_fact(runtime_node(loop->session.runtime), &fact)) {
		bool is_handled = lock_service_on_fact(loop->locks, now, &fact);

		for (size_t i = 0; i < loop->count && !is_handled; i++)
			is_handled = on_replica_fact(&loop->replica[i], now, &fact);
		if (!is_handled && session_hear(&loop->session, &fact))
			host_loop_stop(loop, EXIT_REFUSED);
	}
	if (!loop->session.leaving && session_is_late(&loop->session, now)) {
		loop->session.deadline = MSEC_NEVER;
		host_loop_stop(loop, loop->is_stopping ? EXIT_YES : EXIT_DEADLINE);
	}
	if (loop->ops.turn)
		loop->ops.turn(loop->self, now);
	leave(loop);
	lock_service_turn(loop->locks, now);
	if (!loop->session.leaving && !loop->is_stopping)
		known_stores_file_turn(&loop->known, now);
	for (size_t i = 0; i < loop->count; i++) {
		check_readiness(&loop->replica[i], now);
		store_host_turn(&loop->replica[i].host, now);
	}
	if (session_stats_due(&loop->session, now))
		print_stats(loop);
}

static msec deadline(void *self)
{
	const struct host_loop *loop = self;
	msec due = msec_min(session_deadline(&loop->session), loop->ops.deadline ? loop->ops.deadline(loop->self) : MSEC_NEVER);

	if (!loop->session.leaving)
		due = msec_min(due, known_stores_file_deadline(&loop->known, loop->is_stopping));
	for (size_t i = 0; i < loop->count; i++)
		due = msec_min(due, msec_min(store_host_deadline(&loop->replica[i].host), asks_at(&loop->replica[i])));
	return due;
}

static void on_signal(void *self, int number)
{
	if (number == SIGUSR1)
		print_stats(self);
	else
		host_loop_stop(self, number == SIGPIPE ? 128 + SIGPIPE : EXIT_YES);
}

static void closing(void *self)
{
	struct host_loop *loop = self;

	known_stores_file_close(&loop->known);
	lock_service_close(loop->locks);
	for (size_t i = 0; i < loop->count; i++)
		participant_close(&loop->replica[i].host.participant);
	if (loop->ops.close)
		loop->ops.close(loop->self);
}

void host_loop_add(struct host_loop *loop, struct store_line line)
{
	line.policy = rule_policy(loop->common);
	if (loop->vote.never)
		line.preference = PREFER_OBSERVER;
	if (loop->vote.never && line.family != FAMILY_LOG && !line.key_path && loop->common->rules.count == 0)
		placed_line_follow(loop->common, loop->data, &line);
	loop->replica = memory_resize(loop->replica, (loop->count + 1) * sizeof *loop->replica);
	loop->replica[loop->count++] = (struct loop_replica){.host.line = line, .loop = loop};
}

void host_loop_open(struct host_loop *loop)
{
	static const struct program program = {turn, deadline, on_signal};
	const struct session_options how = {.common = loop->common, .program = &program, .self = loop, .closing = closing};

	vote_settings_check(&loop->vote, loop->data);
	if (loop->data)
		needs_stores(loop->count);
	for (size_t i = 0; i < loop->count; i++) {
		struct store_host *host = &loop->replica[i].host;
		struct participant_options options = store_host_options(host);

		options.data = loop->data;
		options.over = on_over;
		options.on_stop = vote_settings_keeps_vote(&loop->vote, loop->data) ? STOP_KEEPS_VOTE : STOP_LEAVES;
		participant_open(&host->participant, &loop->session, i == 0 ? &how : NULL, &options);
		if (i == 0)
			loop->locks = lock_service_open_beside(&host->participant);
	}
	known_stores_file_open(&loop->known, &loop->session, loop->data ? loop->data : "");
	data_label_warn_missing(loop->data);
}

int host_loop_run(struct host_loop *loop)
{
	int status = session_run(&loop->session);

	for (size_t i = 0; i < loop->count; i++)
		store_line_fini(&loop->replica[i].host.line);
	memory_free(loop->replica);
	return status;
}
