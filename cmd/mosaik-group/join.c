/*
 * join.c - runs a member: stdin is proposed, and the committed log is written to stdout, the same on every member.
 * With CMD, the command is the state machine: it gets every command of the log, and its replies are the results.
 *
 *     stdin  ->  proposals  ->  group  ->  applied: stdout, or CMD
 *                                 ^            |
 *                                 +-- results -+
 */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "program/host/applier.h"
#include "program/kinds/host_loop.h"
#include "cmd/mosaik-group/entries.h"
#include "cmd/mosaik-group/leader_command.h"
#include "cmd/mosaik-group/subcommands.h"
#include "program/stdio/feed.h"
#include "program/options/printed.h"
#include "program/options/vote_settings.h"
#include "io/os/stdio.h"
#include "consensus/member/group_memory.h"

struct join {
	const struct group_settings *settings;
	struct host_loop loop;
	struct participant *participant;   /* of that loop */
	struct feed *feed;                 /* NULL: stdin has ended */
	struct output *output;             /* NULL with CMD */
	struct applier *applier;
	char *const *argv;                 /* the words of the state machine; NULL: none */
	struct leader_command leading;     /* --while-leader */
	uint64_t sent;                     /* how many records of stdin were proposed; their tickets count from 1 */
};

/* What fails after a stop has begun is a result of that stop. */
static void stop(struct join *join, int status)
{
	if (!join->loop.is_stopping || status == 128 + SIGPIPE)
		host_loop_stop(&join->loop, status);
}

static bool may_leave(void *self)
{
	return leader_command_stop(&((struct join *)self)->leading);
}

/* ---- what was applied ---- */

static void print(void *self, uint64_t position, uint64_t term, struct bytes data)
{
	struct join *join = self;

	if (join->output && entries_put(join->output, settings_output(join->settings),
			&(struct log_place){position, term, NULL}, data) != OK) {
		report("framing", NULL, "command %" PRIu64 " contains a NUL byte: it cannot be written with framing null", position);
		stop(join, EXIT_DATA);
	}
}

static size_t pending(void *self)
{
	const struct join *join = self;

	return join->output ? output_pending(join->output) : 0;
}

static void on_result(struct join *join, const struct group_fact *fact)
{
	struct bytes text = fact->bytes ? blob_bytes(fact->bytes) : bytes_of_text("");

	if (fact->reason == OK)
		return;
	if (fact->reason == ERROR_BAD_TEXT) {      /* the command is in the log, but CMD answered err */
		warn("record %" PRIu64 " of stdin was refused: %.*s", fact->ticket, (int)text.size, (const char *)text.data);
		return;
	}
	report(error_name(fact->reason), NULL, "record %" PRIu64 " of stdin is not confirmed: this member %s", fact->ticket,
		error_text(fact->reason));
	stop(join, fact->reason == ERROR_INDETERMINATE ? EXIT_DEADLINE : EXIT_TEMPORARY);
}

static void on_fact(void *self, msec now, const struct group_fact *fact)
{
	struct join *join = self;

	if (join->participant->group && fact->kind == GROUP_RESULT)
		on_result(join, fact);
	else if (join->participant->group)
		applier_on_fact(join->applier, now, fact);
}

/* ---- stdin, stdout, CMD ---- */

static void close_feed(struct join *join)
{
	feed_close(join->feed);
	join->feed = NULL;
}

static void propose(struct join *join, msec now)
{
	struct bytes record;

	while (join->feed && join->participant->group && !join->loop.is_stopping && group_has_room(join->participant->group)) {
		switch (feed_next(join->feed, &record)) {
		case FEED_RECORD:
			if (!group_memory_fits(join->participant->group, record)) {
				report("no-capacity", NULL, "record %" PRIu64 " of stdin and all later ones are not proposed: the log has "
					"reached its quota or the memory budget of a member", join->sent + 1);
				stop(join, EXIT_TEMPORARY);
				return;
			}
			group_propose(join->participant->group, now, ++join->sent, record);
			break;
		case FEED_WAIT:
			return;
		case FEED_END:
			close_feed(join);
			return;
		case FEED_BAD:
			stop(join, EXIT_DATA);
			return;
		case FEED_FAILED:
			stop(join, EXIT_IO);
			return;
		}
	}
}

static void flush(struct join *join)
{
	int status = join->output ? printed_output(join->output) : EXIT_YES;

	if (status == EXIT_YES)
		return;
	stop(join, status);
	output_close(join->output);
	join->output = NULL;
}

static void talk(struct join *join, msec now)
{
	int status = EXIT_YES;

	if (applier_turn(join->applier, now, &status)) {
		if (!join->loop.is_stopping)
			warn("'%s' exited with status %d: this member %s", join->argv[0], status,
				join->participant->options.on_stop == STOP_KEEPS_VOTE ? "stops" : "leaves the group");
		stop(join, status);
	}
	if (leader_command_turn(&join->leading, join->participant, now, &status))
		stop(join, status);
}

static void turn(void *self, msec now)
{
	talk(self, now);
	flush(self);
	propose(self, now);
}

static msec deadline(void *self)
{
	const struct join *join = self;

	if (applier_can_continue(join->applier) || leader_command_is_due(&join->leading, join->participant))
		return 0;      /* flushing made room, or leadership has changed */
	return msec_min(leader_command_deadline(&join->leading), applier_deadline(join->applier));
}

static void closing(void *self)
{
	struct join *join = self;

	leader_command_close(&join->leading);
	applier_free(join->applier);
	feed_close(join->feed);
	output_close(join->output);
	join->loop.ops = (struct host_loop_ops){0};
}

static void start(struct join *join, const struct invocation *invocation)
{
	const struct group_settings *settings = join->settings;
	const struct store_identity identity = invocation_repair(invocation).store;
	struct store_line line = store_line_new(&identity);

	line.keep = log_retention_parse(settings->keep);
	line.reader = join->argv ? LOG_HAS_MACHINE : LOG_IS_PRINTED;
	line.join_only = settings->join_only;
	line.reluctance = vote_settings_reluctance(settings->reluctant);
	line.expect = (uint8_t)settings->expect;
	line.preference = settings->reluctant ? PREFER_RELUCTANT : PREFER_NORMAL;
	join->loop = (struct host_loop){&settings->common, settings->data, settings->vote, {on_fact, turn, deadline, may_leave, closing},
		.self = join};
	host_loop_add(&join->loop, line);
	host_loop_open(&join->loop);
	join->participant = &join->loop.replica->host.participant;
	join->applier = applier_new(&(struct applier_options){.participant = join->participant, .argv = join->argv,
		.snapshot_every = settings->snapshot_every, .print = print, .pending = pending, .self = join});
	if (join->argv) {
		int status = applier_start(join->applier);

		if (status != EXIT_YES)
			exit(status);
	} else if (!settings->while_leader) {
		join->output = output_open(runtime_loop(join->loop.session.runtime), STDOUT_FILENO, printed_wake, NULL);
		runtime_mind_reader(join->loop.session.runtime);
	}
	join->feed = feed_open(runtime_loop(join->loop.session.runtime), settings->common.framing, GROUP_COMMAND_MAX);
}

int join_run(const struct invocation *invocation)
{
	struct join join = {.settings = invocation->settings,
		.argv = options_command_words(&invocation->settings->common, invocation->count, invocation->operand, 0)};

	if (join.settings->while_leader && !join.argv)
		usage_error("--while-leader needs a command: join GROUP --while-leader -- CMD");
	if (join.settings->while_leader) {
		join.leading = (struct leader_command){.argv = join.argv, .grace = join.settings->grace};
		join.argv = NULL;
	}
	if (join.argv && join.settings->keep)
		usage_error("--keep cannot be used with CMD, whose snapshots compact the log (--snapshot-every)");
	start(&join, invocation);
	return host_loop_run(&join.loop);
}
