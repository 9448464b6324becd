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

#include "cmd/shared/host/applier.h"
#include "cmd/shared/host/data_drop.h"
#include "cmd/shared/locks/lock_service.h"
#include "cmd/shared/host/log_retention.h"
#include "cmd/shared/host/participant_data.h"
#include "cmd/mosaik-group/entries.h"
#include "cmd/mosaik-group/leader_command.h"
#include "cmd/mosaik-group/subcommands.h"
#include "cmd/shared/stdio/feed.h"
#include "cmd/shared/options/printed.h"
#include "cmd/shared/options/rules.h"
#include "cmd/shared/options/timing.h"
#include "consensus/member/group_role.h"
#include "consensus/state/log_state.h"
#include "io/os/stdio.h"

struct join {
	const struct group_settings *settings;
	struct session session;
	struct lock_service *locks;   /* NULL: this node is no lock server */
	struct participant participant;
	struct log_retention keep;              /* without CMD */
	struct feed *feed;                 /* NULL: stdin has ended */
	struct output *output;             /* NULL with CMD */
	struct applier *applier;
	char *const *argv;                 /* the words of the state machine; NULL: none */
	struct leader_command leading;     /* --while-leader */
	uint64_t sent;                     /* how many records of stdin were proposed; their tickets count from 1 */
	bool ready;
	bool is_stopping;                  /* the member leaves as soon as the command of --while-leader has ended, */
	int status;                        /* with this exit status */
};

static struct node *node_of(struct join *join)
{
	return runtime_node(join->session.runtime);
}

static void stop(struct join *join, int status)
{
	if (!join->is_stopping)
		join->status = status;
	join->is_stopping = true;
	if (leader_command_stop(&join->leading))
		participant_leave(&join->participant, runtime_now(join->session.runtime), join->status);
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

static void pull_facts(struct join *join, msec now)
{
	struct node_fact fact;
	struct group_fact group;

	while (node_next_fact(node_of(join), &fact)) {
		if (session_hear(&join->session, &fact))
			stop(join, EXIT_REFUSED);
		if (lock_service_on_fact(join->locks, now, &fact) || !participant_fact(&join->participant, now, &fact, &group))
			continue;
		if (join->participant.group && group.kind == GROUP_RESULT)
			on_result(join, &group);
		else if (join->participant.group)
			applier_on_fact(join->applier, now, &group);
		blob_drop(group.bytes);
	}
	if (join->participant.is_online && !join->ready && join->participant.group &&
		!group_role_awaits_replay(join->participant.group)) {
		join->ready = true;
		session_ready(&join->session);
	}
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

	while (join->feed && join->participant.group && !join->is_stopping && group_has_room(join->participant.group)) {
		switch (feed_next(join->feed, &record)) {
		case FEED_RECORD:
			group_propose(join->participant.group, now, ++join->sent, record);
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
	if (status == 128 + SIGPIPE)
		join->session.died_of = SIGPIPE;
	stop(join, status);
	output_close(join->output);
	join->output = NULL;
}

static void talk(struct join *join, msec now)
{
	int status = EXIT_YES;

	if (applier_turn(join->applier, now, &status)) {
		if (!join->is_stopping)
			warn("'%s' exited with status %d: this member %s", join->argv[0], status,
				join->settings->vote.is_kept ? "stops" : "leaves the group");
		stop(join, status);
	}
	if (leader_command_turn(&join->leading, &join->participant, now, &status) || join->is_stopping)
		stop(join, status);
}

static void turn(void *self, msec now)
{
	struct join *join = self;

	pull_facts(join, now);
	talk(join, now);
	flush(join);
	if (!join->session.leaving && session_is_late(&join->session, now)) {
		join->session.deadline = MSEC_NEVER;
		stop(join, EXIT_DEADLINE);
	}
	propose(join, now);
	lock_service_turn(join->locks, now);
	participant_turn(&join->participant, now);
	if (log_retention_turn(&join->keep, join->participant.group, now))
		participant_turn(&join->participant, now);
	if (applier_can_continue(join->applier) || leader_command_is_due(&join->leading, &join->participant))
		runtime_again(join->session.runtime);      /* flushing made room, or leadership has changed */
}

static msec deadline(void *self)
{
	const struct join *join = self;
	msec due = msec_min(session_deadline(&join->session), leader_command_deadline(&join->leading));

	due = msec_min(due, participant_deadline(&join->participant));
	return join->applier ? msec_min(due, applier_deadline(join->applier)) : due;
}

static void on_signal(void *self, int number)
{
	struct join *join = self;

	if (number == SIGUSR1) {
		participant_stats(&join->participant);
	} else if (number == SIGPIPE) {
		join->session.died_of = SIGPIPE;
		stop(join, 128 + SIGPIPE);
	} else {
		stop(join, EXIT_YES);
	}
}

static void closing(void *self)
{
	struct join *join = self;

	leader_command_close(&join->leading);
	lock_service_close(join->locks);
	participant_close(&join->participant);
	applier_free(join->applier);
	join->applier = NULL;
	feed_close(join->feed);
	output_close(join->output);
}

static struct state make_state(void *self)
{
	const struct group_settings *settings = self;

	return log_state_named(settings->machine);
}

/* The options that are the same whether the member runs or not. */
static struct participant_options member_of(const struct group_settings *settings, const char *group)
{
	return (struct participant_options){.kind = "group", .name = group, .listed = group, .key_path = settings->key_path,
		.policy = rule_policy(&settings->common),
		.data = settings->data, .state = make_state, .self = (void *)(uintptr_t)settings, .lan = settings->lan};
}

static void start(struct join *join, const char *group)
{
	const struct group_settings *settings = join->settings;
	static const struct program program = {turn, deadline, on_signal};
	struct participant_options options = member_of(settings, group);

	options.external = options.tell_applied = true;
	options.has_machine = join->argv != NULL;
	options.join_only = settings->join_only;
	options.on_stop = settings->vote.is_kept ? STOP_KEEPS_VOTE : STOP_LEAVES;
	options.wan = settings->wan;
	options.reluctance = timing_reluctance(settings->reluctant);
	options.expect = (uint8_t)settings->expect;
	options.preference = settings->vote.never ? PREFER_OBSERVER : settings->reluctant ? PREFER_RELUCTANT : PREFER_NORMAL;
	participant_open(&join->participant, &join->session, &(struct session_options){.common = &settings->common, .program = &program,
		.self = join, .closing = closing}, &options);
	join->locks = lock_service_open_beside(&join->participant);
	join->applier = applier_new(&(struct applier_options){.participant = &join->participant, .argv = join->argv,
		.snapshot_every = settings->snapshot_every, .print = print, .pending = pending, .self = join});
	if (join->argv) {
		int status = applier_start(join->applier);

		if (status != EXIT_YES)
			exit(status);
	} else if (!settings->while_leader) {
		join->output = output_open(runtime_loop(join->session.runtime), STDOUT_FILENO, printed_wake, NULL);
		runtime_mind_reader(join->session.runtime);
	}
	join->feed = feed_open(runtime_loop(join->session.runtime), settings->common.framing, GROUP_COMMAND_MAX);
}

int join_run(const struct invocation *invocation)
{
	struct join join = {.settings = invocation->settings,
		.argv = options_command_words(&invocation->settings->common, invocation->count, invocation->operand, 0)};

	if (join.settings->while_leader && !join.argv)
		usage_error("--while-leader needs a command: join GROUP --while-leader -- CMD");
	if (join.settings->has_grace && !join.settings->while_leader)
		usage_error("join takes --grace only with --while-leader");
	if (join.settings->while_leader) {
		join.leading = (struct leader_command){.argv = join.argv, .grace = join.settings->grace};
		join.argv = NULL;
	}
	if (join.argv && join.settings->keep)
		usage_error("--keep cannot be used with CMD, whose snapshots compact the log (--snapshot-every)");
	join.keep = log_retention_parse(join.settings->keep);
	start(&join, invocation->group);
	return session_run(&join.session);
}

int recover_run(const struct invocation *invocation)
{
	const struct group_settings *settings = invocation->settings;
	struct participant_options options = member_of(settings, invocation->group);

	if (invocation->count > 0)
		usage_error("recover takes one group");
	return participant_recover(&settings->common, &options, settings->new_key, settings->from_survivors);
}

static bool group_of_label(const void *self, const struct store_label *label, struct id *out)
{
	const struct invocation *invocation = self;
	struct group_settings settings = *invocation->settings;
	struct participant_options options;

	settings.lan = label->value[STORE_LABEL_LAN][0];
	settings.machine = label->value[STORE_LABEL_SM_ID][0] ? label->value[STORE_LABEL_SM_ID] : NULL;
	options = member_of(&settings, invocation->group);
	*out = participant_group(&settings.common, &options);
	return true;
}

int drop_run(const struct invocation *invocation)
{
	const struct group_settings *settings = invocation->settings;
	struct participant_options options = member_of(settings, invocation->group);

	data_drop(&(struct data_drop){.common = &settings->common, .data = settings->data, .kind = "group",
		.name = invocation->group, .key_path = settings->key_path, .id = settings->id,
		.unlabelled = participant_group(&settings->common, &options), .group_of = group_of_label, .self = invocation});
	return EXIT_YES;
}
