/*
 * join.c - runs a member: stdin is proposed, and the committed log is written to stdout, the same on every member.
 * With CMD, the command is the state machine: it gets every command of the log, and its replies are the results.
 *
 *     stdin  ->  proposals  ->  group  ->  applied: stdout, or CMD
 *                                 ^            |
 *                                 +-- results -+
 *
 * What stdout or CMD does not take in time stays in the state, which lists every command, and is read from there
 * later. The group's facts never wait for a reader: they include the writes to the disk, without which the member
 * cannot take part.
 *
 * From time to time the leader asks its CMD for a snapshot. The snapshot goes into the log, and every member drops
 * the commands that it replaces from its state. A member that has not seen those commands gets the snapshot instead.
 * If a CMD refuses to make one or does not answer, it is not asked again: then nothing is dropped, and newcomers
 * replay the whole log.
 */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/queue.h"
#include "cmd/member/data_drop.h"
#include "cmd/member/log_retention.h"
#include "cmd/member/participant_data.h"
#include "cmd/mosaik-group/coprocess.h"
#include "cmd/mosaik-group/entries.h"
#include "cmd/mosaik-group/subcommands.h"
#include "cmd/io/command.h"
#include "cmd/io/feed.h"
#include "cmd/options/printed.h"
#include "cmd/options/rules.h"
#include "replica/log_state.h"
#include "os/stdio.h"

#define PENDING_MAX (1024 * 1024)      /* bytes waiting for stdout or CMD above which it gets no more */
/*
 * How long CMD has to answer an apply, in msec since its last reply; after that it had nothing to say. If a CMD has
 * never answered any apply, though it had that time, its replies are no longer awaited. If it answers only some, it
 * gets less time for the others, depending on how fast it was.
 */
#define REPLY_WITHIN 2000
#define SELECTIVE_WITHIN 250
#define SELECTIVE_TIMES 8              /* times its slowest reply */
#define SNAPSHOT_SIZE (16u << 20)      /* bytes of commands that call for a snapshot, however few the commands are */

/* A reply that CMD still has to give. */
struct expected {
	uint64_t position;
	uint64_t ticket;
	msec since;
};

/* A question to CMD from a client. */
struct question {
	uint64_t ticket;
	msec deadline;                     /* after it, the group has already said that there is no answer */
	struct blob *bytes;                /* NULL: CMD has got it */
};

struct questions {
	struct question *one;
	size_t count, capacity;
	size_t waiting;                    /* for CMD to get the commands before them */
};

struct join {
	const struct group_settings *settings;
	struct session session;
	struct participant participant;
	struct log_retention keep;              /* without CMD */
	struct feed *feed;                 /* NULL: stdin has ended */
	struct output *output;             /* NULL with CMD */
	struct coprocess *machine;
	char *const *argv;                 /* the words of CMD; NULL: none */
	struct queue expected;             /* struct expected, in the order of the log */
	struct questions questions;
	bool awaits_snapshot;              /* CMD was asked for a snapshot and has not answered */
	bool no_snapshots;                 /* CMD said that it makes none */
	bool behind;                       /* commands, or a base, in the state were not passed on yet: they come first */
	uint64_t sent;                     /* how many records of stdin were proposed; their tickets count from 1 */
	msec replied_at;                   /* when CMD last replied */
	bool is_silent;                    /* CMD had its time and has never replied */
	bool is_selective;                 /* CMD left an apply unanswered */
	msec slowest;                      /* longest time that a reply took */
	uint64_t given_up;                 /* the last apply whose reply did not come in time */
	uint64_t applied;                  /* position of the newest command that was passed on */
	bool ready;
	bool told_broken;
};

static struct node *node_of(struct join *join)
{
	return runtime_node(join->session.runtime);
}

static void stop(struct join *join, int status)
{
	participant_leave(&join->participant, runtime_now(join->session.runtime), status);
}

/* ---- what was applied ---- */

static void answer(struct join *join, uint64_t ticket, enum error outcome, struct bytes text)
{
	if (join->participant.group)
		group_answer(join->participant.group, runtime_now(join->session.runtime), ticket, outcome, text);
}

static void expect(struct join *join, msec now, const struct group_fact *fact)
{
	*(struct expected *)queue_put(&join->expected, sizeof(struct expected)) =
		(struct expected){fact->position, fact->ticket, now};
}

static struct expected *first_expected(const struct join *join)
{
	return queue_first(&join->expected, sizeof(struct expected));
}

static msec settle_at(const struct join *join, const struct expected *one)
{
	if (join->is_silent)
		return one->since;
	return msec_max(one->since, join->replied_at) + (!join->is_selective ? REPLY_WITHIN :
		msec_min(REPLY_WITHIN, SELECTIVE_WITHIN + SELECTIVE_TIMES * join->slowest));
}

/* Applies before `position`, and those that have waited long enough, have no reply. */
static void settle(struct join *join, msec now, uint64_t position)
{
	struct expected *next, one;

	while ((next = first_expected(join)) != NULL && (next->position < position || settle_at(join, next) <= now)) {
		queue_take(&join->expected, &one, sizeof one);
		if (one.position >= position)
			join->given_up = one.position;
		join->is_silent = join->replied_at == 0;
		join->is_selective = true;
		answer(join, one.ticket, OK, (struct bytes){0});
	}
}

static void answer_question(struct join *join, const struct coprocess_reply *reply)
{
	struct questions *questions = &join->questions;

	for (size_t i = 0; i < questions->count; i++) {
		if (questions->one[i].ticket != reply->id || questions->one[i].bytes)
			continue;
		questions->one[i] = questions->one[--questions->count];
		answer(join, reply->id, reply->ok ? OK : ERROR_BAD_TEXT, reply->text);
		return;
	}
}

/* The leader may have changed since CMD was asked. */
static void take_snapshot(struct join *join, msec now, const struct coprocess_reply *reply)
{
	join->awaits_snapshot = false;
	join->no_snapshots = !reply->ok;
	if (reply->ok && join->participant.group)
		(void)group_fold(join->participant.group, now, reply->id, reply->text);   /* else the next leader asks its own CMD */
}

static void replied(struct join *join, msec now, const struct coprocess_reply *reply)
{
	msec before = join->replied_at;
	struct expected *next, one;

	if (reply->to == REPLY_QUERY) {
		answer_question(join, reply);
		return;
	}
	if (reply->to == REPLY_SNAPSHOT) {
		take_snapshot(join, now, reply);
		return;
	}
	if (reply->id == join->given_up && !join->is_silent)
		join->slowest = REPLY_WITHIN;      /* so CMD was only slow */
	join->replied_at = now;
	join->is_silent = false;
	settle(join, now, reply->id);
	next = first_expected(join);
	if (!next || next->position != reply->id)
		return;
	queue_take(&join->expected, &one, sizeof one);
	join->slowest = msec_max(join->slowest, now - msec_max(one.since, before));
	answer(join, one.ticket, reply->ok ? OK : ERROR_BAD_TEXT, reply->text);
}

/* Returns whether enough commands have come since the last snapshot, and whether they are at least as large as it is. */
static bool snapshot_is_due(const struct join *join, const struct state *state)
{
	size_t size = log_state_size(state);
	bool many = join->settings->snapshot_every > 0 && log_state_count(state) >= join->settings->snapshot_every;

	return join->settings->snapshot_every > 0 && (many || size >= SNAPSHOT_SIZE) && size >= log_base_size(log_state_base(state));
}

static void ask_for_snapshot(struct join *join)
{
	const struct group *group = join->participant.group;
	struct group_status status;

	if (!group || join->behind || join->awaits_snapshot || join->no_snapshots || group_is_folding(group))
		return;
	if (!snapshot_is_due(join, group_state(group)))
		return;
	group_status(group, &status);
	if (status.role != RAFT_IS_LEADER || join->applied <= log_state_base(group_state(group))->position)
		return;
	coprocess_snapshot(join->machine, join->applied);
	join->awaits_snapshot = true;
}

static void put(struct join *join, uint64_t position, uint64_t term, struct bytes data)
{
	if (position <= join->applied)
		return;
	join->applied = position;
	if (join->machine) {
		coprocess_apply(join->machine, position, term, data);
	} else if (join->output && entries_put(join->output, settings_output(join->settings),
			&(struct log_place){position, term}, data) != OK) {
		report("framing", NULL, "command %" PRIu64 " contains a NUL byte: it cannot be written with framing null", position);
		stop(join, EXIT_DATA);
	}
}

static bool is_backed_up(const struct join *join)
{
	return (join->output && output_pending(join->output) > PENDING_MAX) ||
		(join->machine && coprocess_pending(join->machine) > PENDING_MAX);
}

static void on_applied(struct join *join, msec now, const struct group_fact *fact)
{
	join->behind = join->behind || is_backed_up(join);
	if (!join->behind)
		put(join, fact->position, fact->term, blob_bytes(fact->bytes));
	if (fact->ticket == 0)
		return;
	if (join->machine)
		expect(join, now, fact);
	else
		answer(join, fact->ticket, OK, (struct bytes){0});
}

/* Passes on the base: what the first commands amounted to, instead of the commands. */
static void put_base(struct join *join, const struct log_base *base)
{
	if (!join->machine) {
		warn("commands %" PRIu64 " to %" PRIu64 " are no longer available: %s", join->applied + 1, base->position,
			log_base_size(base) > 0 ? "the members replaced them with a snapshot of CMD" : "the members retain only later commands");
	} else {
		coprocess_restore(join->machine, log_base_size(base));
		for (uint32_t i = 0; i < base->count; i++)
			coprocess_restore_part(join->machine, log_base_part(base, i).bytes);
	}
	join->applied = base->position;
}

/* Passes on the next commands from the state, as many as fit into one answer. */
static void put_kept(struct join *join, const struct state *state)
{
	struct buffer query = {0}, records = {0};
	struct log_record record;
	struct bytes rest;

	log_state_query(join->applied + 1, UINT64_MAX, &query);
	if (state->ops->query(state->self, buffer_bytes(&query), &records) != OK)
		records.size = 0;
	rest = buffer_bytes(&records);
	while (log_record_next(&rest, &record))
		put(join, record.position, record.term, record.command);
	buffer_fini(&query);
	buffer_fini(&records);
}

/*
 * Some commands were not passed on: a snapshot, fetched or from the disk, replaced them, or the reader was too slow.
 * The state has all commands after its base, and the base stands for those before. It may be ahead of facts that were
 * not pulled yet.
 */
static void catch_up(struct join *join)
{
	while (join->behind && join->participant.group && !is_backed_up(join)) {
		const struct state *state = group_state(join->participant.group);

		if (join->applied < log_state_base(state)->position)
			put_base(join, log_state_base(state));
		else if (join->applied < log_state_last(state))
			put_kept(join, state);
		else
			join->behind = false;
	}
}

/* CMD is gone, so replies that it still owed cannot come. */
static void drop_expectations(struct join *join)
{
	struct questions *questions = &join->questions;
	struct expected one;

	while (queue_take(&join->expected, &one, sizeof one))
		answer(join, one.ticket, ERROR_INDETERMINATE, (struct bytes){0});
	for (; questions->count > 0; questions->count--) {
		answer(join, questions->one[questions->count - 1].ticket, ERROR_BUSY, (struct bytes){0});
		blob_drop(questions->one[questions->count - 1].bytes);
	}
	questions->waiting = 0;
	join->awaits_snapshot = join->no_snapshots = join->is_silent = join->is_selective = false;
	join->replied_at = join->slowest = 0;
	join->given_up = 0;
}

static void start_machine(struct join *join)
{
	if (coprocess_start(runtime_loop(join->session.runtime), join->argv, &join->machine) == OK)
		return;
	exit(command_failed(join->argv[0]));
}

/* Another history has won. It is told from its beginning, to a new CMD that knows nothing of the old one. */
static void begin_anew(struct join *join)
{
	if (join->machine)
		drop_expectations(join);
	if (join->machine && join->applied > 0) {
		coprocess_free(join->machine);
		start_machine(join);
	}
	join->applied = 0;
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
	report(error_name(fact->reason), NULL, "record %" PRIu64 " of stdin was not committed: %s", fact->ticket,
		error_text(fact->reason));
	stop(join, fact->reason == ERROR_INDETERMINATE ? EXIT_DEADLINE : EXIT_TEMPORARY);
}

/* A CMD may skip questions that it does not understand, or may hang, so questions end with their deadline. */
static void forget_late(struct questions *questions, msec now)
{
	size_t kept = 0;

	for (size_t i = 0; i < questions->count; i++) {
		struct question *one = &questions->one[i];

		if (one->deadline > now) {
			questions->one[kept++] = *one;
			continue;
		}
		questions->waiting -= one->bytes != NULL;
		blob_drop(one->bytes);
	}
	questions->count = kept;
}

/* Passes on the questions that waited, once CMD has got the commands before them. */
static void ask_waiting(struct join *join, msec now)
{
	struct questions *questions = &join->questions;

	if (questions->waiting > 0)
		forget_late(questions, now);
	for (size_t i = 0; i < questions->count && questions->waiting > 0 && !join->behind && !is_backed_up(join); i++) {
		struct question *one = &questions->one[i];

		if (!one->bytes)
			continue;
		if (join->machine)
			coprocess_query(join->machine, one->ticket, blob_bytes(one->bytes));
		blob_drop(one->bytes);
		one->bytes = NULL;
		questions->waiting--;
	}
}

static void on_question(struct join *join, msec now, const struct group_fact *fact)
{
	struct questions *questions = &join->questions;
	bool waits = join->behind || is_backed_up(join);

	if (!join->machine) {
		answer(join, fact->ticket, ERROR_STREAM_NOT_FOUND, (struct bytes){0});
		return;
	}
	if (questions->count == questions->capacity)
		forget_late(questions, now);
	questions->one = memory_grow(questions->one, &questions->capacity, questions->count + 1, sizeof *questions->one);
	questions->one[questions->count++] = (struct question){fact->ticket, fact->deadline, waits ? blob_keep(fact->bytes) : NULL};
	questions->waiting += waits;
	if (!waits)
		coprocess_query(join->machine, fact->ticket, blob_bytes(fact->bytes));
}

static void on_fact(struct join *join, msec now, const struct group_fact *fact)
{
	switch ((int)fact->kind) {
	case GROUP_APPLIED:
		on_applied(join, now, fact);
		break;
	case GROUP_RESTORED:
		join->behind = true;
		break;
	case GROUP_RESULT:
		on_result(join, fact);
		break;
	case GROUP_QUESTION:
		on_question(join, now, fact);
		break;
	case GROUP_DISSOLVED:
		begin_anew(join);
		break;
	case GROUP_DIVERGED:   /* the state that CMD built cannot be trusted */
		if (join->machine)
			begin_anew(join);
		break;
	default:
		break;
	}
}

static void pull_facts(struct join *join, msec now)
{
	struct node_fact fact;
	struct group_fact group;

	while (node_next_fact(node_of(join), &fact)) {
		if (session_hear(&join->session, &fact))
			stop(join, EXIT_REFUSED);
		if (!participant_fact(&join->participant, now, &fact, &group))
			continue;
		if (join->participant.group)
			on_fact(join, now, &group);
		blob_drop(group.bytes);
	}
	catch_up(join);
	ask_waiting(join, now);
	if (join->participant.is_online && !join->ready) {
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

	while (join->feed && join->participant.group && !join->participant.is_leaving && group_has_room(join->participant.group)) {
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
	struct coprocess_reply reply;
	int status;

	if (!join->machine)
		return;
	while (coprocess_next(join->machine, &reply))
		replied(join, now, &reply);
	if (coprocess_goes_on(join->machine))
		runtime_again(join->session.runtime);
	settle(join, now, 0);
	ask_for_snapshot(join);
	if (coprocess_is_broken(join->machine) && !join->told_broken) {
		warn("'%s' printed a line of more than 4 MiB, or a snapshot of more than %zu bytes: stopping it", join->argv[0], LOG_BASE_MAX);
		join->told_broken = true;
		coprocess_signal(join->machine, SIGTERM);
	}
	if (!coprocess_has_ended(join->machine, &status))
		return;
	if (!join->participant.is_leaving)
		warn("'%s' exited with status %d: this member leaves the group", join->argv[0], status);
	coprocess_free(join->machine);
	join->machine = NULL;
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
	participant_turn(&join->participant, now);
	if (log_retention_turn(&join->keep, join->participant.group, now))
		participant_turn(&join->participant, now);
	if (join->behind && join->participant.group && !is_backed_up(join))
		runtime_again(join->session.runtime);      /* flushing made room */
}

static msec deadline(void *self)
{
	const struct join *join = self;
	const struct expected *next = first_expected(join);
	msec due = session_deadline(&join->session);

	return next ? msec_min(due, settle_at(join, next)) : due;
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

	participant_close(&join->participant);
	coprocess_free(join->machine);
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
	options.expect = (uint8_t)settings->expect;
	options.preference = settings->observer ? PREFER_OBSERVER : settings->reluctant ? PREFER_RELUCTANT : PREFER_NORMAL;
	participant_open(&join->participant, &join->session, &(struct session_options){.common = &settings->common, .program = &program,
		.self = join, .closing = closing}, &options);
	if (join->argv) {
		start_machine(join);
	} else {
		join->output = output_open(runtime_loop(join->session.runtime), STDOUT_FILENO, printed_wake, NULL);
		runtime_mind_reader(join->session.runtime);
	}
	join->behind = true;   /* to pass on whatever was on the disk */
	join->feed = feed_open(runtime_loop(join->session.runtime), settings->common.framing, GROUP_COMMAND_MAX);
}

int join_run(const struct invocation *invocation)
{
	struct join join = {.settings = invocation->settings,
		.argv = options_command_words(&invocation->settings->common, invocation->count, invocation->operand, 0)};
	int status;

	if (join.argv && join.settings->keep)
		usage_error("--keep cannot be used with CMD, whose snapshots compact the log (--snapshot-every)");
	join.keep = log_retention_parse(join.settings->keep);
	start(&join, invocation->group);
	status = session_run(&join.session);
	queue_fini(&join.expected);
	forget_late(&join.questions, MSEC_NEVER);
	memory_free(join.questions.one);
	return status;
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
