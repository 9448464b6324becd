/* notices.c - see notices.h. */
#include "cmd/mosaik-consume/notices.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "cmd/mosaik-consume/mismatch.h"
#include "cmd/mosaik-consume/unserved.h"
#include "core/wire/advice.h"
#include "program/session/awaited.h"
#include "program/session/refusal.h"

static constexpr size_t TEXT_SIZE = 1024;

/* ---- facts ---- */

static void warn_of_second_order(const struct consume_program *program, const struct consume_source *source)
{
	struct source_notes *notes = program_notes(program, source);
	struct channel_stats channel;
	size_t running = 0;

	for (size_t n = 0; consumer_channel(source->consumer, n, &channel); n++)
		running += channel.state == CHANNEL_RUNNING;
	if (running > 1 && notes->producers_max <= 1 && program->settings.mode.order != ORDER_NONE)
		warn("stream '%s' has several producers, and only the records of each are ordered; "
		     "a replicated stream has one order",
			source->name);
	if (running > notes->producers_max)
		notes->producers_max = running;
}

static void on_subscribed(struct consume_program *program, const struct consume_source *source, const struct streams_fact *fact)
{
	raw_copy_update(&program->raw, &fact->peer, fact->about.forms, fact->about.end);
	refusals_forget(&program->refusals, &fact->peer);
	warn_of_second_order(program, source);
	mismatch_check_drain(program, source, fact);
	mismatch_check_start(program, source, fact);
}

static void on_ended(struct consume_program *program, const struct streams_fact *fact, const char *peer)
{
	raw_copy_update(&program->raw, &fact->peer, fact->about.forms, fact->about.end);
	if (program->machine.ends == 1 && !program->settings.end && !consume_has_commands(&program->machine) &&
		!isatty(STDOUT_FILENO) && isatty(STDERR_FILENO))
		inform("producer %s has finished: waiting for the next one; -e exits instead", peer);
}

/* A running subscription has ended: the producer left, or our rule no longer allows it. */
static void warn_of_loss(const struct consume_program *program, const struct streams_fact *lost, const char *peer)
{
	const struct catalog *catalog = node_catalog(program_node(program));
	struct peer_rule judged = rule_of(&program->rule);
	struct peer_verdict verdict = peer_rule_judge(&judged, program->machine.now, catalog, &lost->peer);
	char lack[RULE_WORDS_SIZE];

	if (lost->reason == ERROR_CANCELLED && !verdict.allowed && catalog_find(catalog, &lost->peer)) {
		rule_words(&verdict, lack);
		warn("producer %s is no longer read: %s", peer, lack);
	} else if (lost->reason == ERROR_GRACEFUL) {
		warn("producer %s left without an end marker: it may have had more to send", peer);
	} else {
		warn("producer %s %s", peer, error_text(lost->reason));
	}
}

/* The other flaws have a notice of their own. */
static void warn_of_flaw(const struct consume *machine, const struct streams_fact *fact, const char *peer)
{
	if (machine->flaw == CONSUME_FLAW_AGED)
		warn("the records of producer %s before offset %" PRIu64 " were deleted; '--from begin' accepts that", peer,
			fact->sequence + fact->count);
	else if (machine->flaw == CONSUME_FLAW_MISSED && !id_is_zero(&fact->replica) && consume_is_member(machine))
		warn("up to %" PRIu64 " records were missed: they were deleted before the consumer group acknowledged them",
			fact->count);
	else if (machine->flaw == CONSUME_FLAW_MISSED)
		warn("%" PRIu64 " records of producer %s were missed", fact->count, peer);
	else if (machine->flaw == CONSUME_FLAW_DAMAGED)
		warn("%" PRIu64 " records were damaged in the inbox of producer %s", fact->missed, peer);
	else if (machine->flaw == CONSUME_FLAW_HASH)
		warn("the data of producer %s does not match the hash in its end marker", peer);
	else if (machine->flaw == CONSUME_FLAW_RESTORED)
		warn("producer %s was restored from an older copy of its data: some records may be missing, "
		     "and others may be redelivered",
			peer);
}

static void warn_of_rollback(const struct consume *machine, const char *stream, const struct streams_fact *fact)
{
	if (consume_is_member(machine))
		warn("stream '%s' was recovered or restored, and may have lost records that this member has read", stream);
	else
		warn("stream '%s' was recovered or restored: its records from offset %" PRIu64
		     " on may differ from those that were read, and are delivered again",
			stream, fact->sequence);
}

static void warn_of_ignored(const char *stream, const struct streams_fact *fact, const char *peer)
{
	if (!id_is_zero(&fact->replica))
		warn("node %s is ignored: it serves another replicated stream with the name '%s'", peer, stream);
	else
		warn("producer %s is ignored, because stream '%s' is replicated: start it with --replicated", peer, stream);
}

static void report_damage(const char *stream, const struct streams_fact *fact)
{
	uint64_t end = fact->sequence + fact->count;
	char offset[sizeof "18446744073709551615"];

	snprintf(offset, sizeof offset, "%" PRIu64, end);
	report("damaged", NULL,
		"records %" PRIu64 " to %" PRIu64 " of stream '%s' are damaged on every replica; "
		"%s deletes them and all earlier records",
		fact->sequence, end - 1, stream, ADVICE("mosaik-stream trim %s %s", stream, offset));
}

static void report_second_producer(const struct consume_program *program, const char *peer)
{
	const struct consume_settings *settings = &program->settings;
	bool is_from = settings->from.kind == ORIGIN_RECORD;
	char first[ID_SHORT_SIZE];

	id_format_short(&program->machine.counted, first);
	report("producers", (const char *const[]){"--producer PEER reads from one of them", NULL},
		"%s %" PRIu64 " is an offset of one producer, but there are two: %s and %s", is_from ? "--from" : "--to",
		is_from ? settings->from.value : settings->to.offset, first, peer);
}

static void report_fact(const struct consume_program *program, const struct consume_notice *notice, const char *peer)
{
	const struct streams_fact *fact = notice->fact;
	const char *stream = notice->source->name, *group = program->settings.as;

	if (notice->kind == CONSUME_OVERSIZED)
		report("missed", NULL,
			"record %" PRIu64 " of producer %s has %" PRIu64 " bytes, and is not acknowledged; "
			"--max-record 1G reads it, and --max-record 16M skips it",
			fact->sequence, peer, fact->size);
	else if (notice->kind == CONSUME_DAMAGED)
		report_damage(stream, fact);
	else if (notice->kind == CONSUME_DENIED)
		refusal_report_denied(node_access(program_node(program)), settings_permission(&program->settings),
			&(struct access_target){"stream", stream});
	else if (notice->kind == CONSUME_SECOND_PRODUCER)
		report_second_producer(program, peer);
	else if (notice->kind == CONSUME_SPOOL_SPARED)
		report("usage", NULL,
			"stream '%s' is a spool, which deletes the records that are read or filtered out; "
			"add --peek to keep them, or --ack to consume them",
			stream);
	else if (notice->kind == CONSUME_MODE_CONFLICT)
		report("usage", NULL,
			"stream '%s' has this consumer group with another filter or order, or for a stage: give the same "
			"--prefix, --where, --ordered, --order-by and --into, use another group, or run '%s'",
			stream,
			id_is_zero(&fact->replica) ? "mosaik produce --data DIR --delete-group GROUP STREAM"
						   : "mosaik stream delete-group STREAM GROUP");
	else if (notice->kind == CONSUME_GROUP_MISSING)
		report("no-group", NULL,
			"stream '%s' has no consumer group '%s', and with --keep unfinished a member creates none; run %s",
			stream, group, ADVICE("mosaik stream create-group %s %s", stream, group));
	else if (notice->kind == CONSUME_GROUP_GATED)
		report("older-release", NULL,
			"stream '%s' does not support these options of a consumer group yet: start and upgrade all its "
			"replicas, and run 'mosaik node end-upgrade'",
			stream);
	else if (notice->kind == CONSUME_AMBIGUOUS)
		report("ambiguous", NULL, "stream '%s' exists twice; 'mosaik status' shows how to remove one", stream);
	else if (notice->kind == CONSUME_NEVER_ENDS)
		report("usage", NULL, "stream '%s' is replicated and never ends: use --to end or --idle DUR instead of -e",
			stream);
	else if (notice->kind == CONSUME_NO_REPLIES)
		report("usage", NULL, "stream '%s' is replicated, so it accepts no replies (--reply)", stream);
	else if (notice->kind == CONSUME_NO_RUNS)
		report("usage", NULL, "stream '%s' is not replicated, so --from cannot name a run", stream);
}

static void print_fact(struct consume_program *program, const struct consume_notice *notice)
{
	const struct streams_fact *fact = notice->fact;
	char peer[ID_SHORT_SIZE];

	id_format_short(&fact->peer, peer);
	if (notice->kind == CONSUME_SUBSCRIBED) {
		on_subscribed(program, notice->source, fact);
	} else if (notice->kind == CONSUME_QUEUED) {
		warn("producer %s has reached its --max-consumers: waiting for admission", peer);
	} else if (notice->kind == CONSUME_ENDED) {
		on_ended(program, fact, peer);
	} else if (notice->kind == CONSUME_LOST || notice->kind == CONSUME_LEADER_REFUSES) {
		if (!refusals_hear(&program->refusals, fact) && notice->number > 0)
			warn_of_loss(program, fact, peer);
	} else if (notice->kind == CONSUME_IGNORED) {
		warn_of_ignored(notice->source->name, fact, peer);
	} else if (notice->kind == CONSUME_FLAWED) {
		warn_of_flaw(&program->machine, fact, peer);
	} else if (notice->kind == CONSUME_SKIPPED) {
		warn("record %" PRIu64 " of producer %s has %" PRIu64 " bytes and is skipped: --max-record is %" PRIu64,
			fact->sequence, peer, fact->size, program->settings.max_record);
	} else if (notice->kind == CONSUME_ROLLED_BACK) {
		warn_of_rollback(&program->machine, notice->source->name, fact);
	} else {
		report_fact(program, notice, peer);
	}
}

/* ---- streams ---- */

static const char *describe_block(const char *group, const struct consume_source *source, char text[TEXT_SIZE])
{
	const char *tool = id_is_zero(&source->replicated) ? "node" : "stream";

	if (source->standing.progress == PROGRESS_PAUSED)
		(void)snprintf(text, TEXT_SIZE,
			"consumer group '%s' of stream '%s' has lost records, and is paused until 'mosaik %s dismiss'", group,
			source->name, tool);
	else
		(void)snprintf(text, TEXT_SIZE,
			"failed records block %" PRIu64 " key%s in consumer group '%s' of stream '%s'; "
			"'mosaik %s retry' runs them again, and 'mosaik %s dismiss --all' skips them",
			source->standing.blocked, source->standing.blocked == 1 ? "" : "s", group, source->name, tool, tool);
	return text;
}

static struct unserved unserved_of(const struct consume_program *program, const struct consume_source *first, size_t count)
{
	struct unserved unserved = {.common = &program->settings.common,
		.catalog = node_catalog(program_node(program)),
		.now = program->machine.now,
		.rule = &program->rule,
		.stream = first->name,
		.streams = count};

	for (size_t i = 0; i < count; i++)
		unserved.listed += node_producers_listed(program_node(program), first[i].consumer);
	return unserved;
}

static void print_source(const struct consume_program *program, const struct consume_notice *notice)
{
	const struct consume_source *source = notice->source;
	const char *stream = source->name;
	char text[TEXT_SIZE];

	if (notice->kind == CONSUME_LEADER_OVERDUE) {
		warn("stream '%s' has no reachable leader, or awaits a restore: waiting", stream);
	} else if (notice->kind == CONSUME_LEFT_LEADERLESS) {
		warn("stream '%s' has no reachable leader, so the last records of this member may be redelivered", stream);
	} else if (notice->kind == CONSUME_BLOCKING) {
		warn("%s", describe_block(program->settings.as, source, text));
	} else if (notice->kind == CONSUME_NOT_EMPTY) {
		warn("stream '%s' may not be empty: records can wait for a retry, another member or --min-consumers", stream);
	} else if (notice->kind == CONSUME_ONE_SOURCE) {
		report("usage", NULL,
			"stream '%s' is replicated and has one source, so --producer and --min-producers do not apply", stream);
	} else if (notice->kind == CONSUME_DESTROYED) {
		report("destroyed", NULL, "stream '%s' was destroyed", stream);
	} else if (notice->kind == CONSUME_NO_LEADER) {
		report("no-leader", NULL,
			"stream '%s' had no reachable leader within the wait (-w or --idle), or awaits a restore", stream);
	} else if (notice->kind == CONSUME_BLOCKED) {
		report("blocked", NULL, "%s", describe_block(program->settings.as, source, text));
	} else if (notice->kind == CONSUME_WITHHELD) {
		report("busy", NULL, "--idle has expired, but in stream '%s' %s", stream,
			idle_reason_text(member_lease_reason(source->consumer)));
	} else if (notice->kind == CONSUME_UNSERVED) {
		struct unserved unserved = unserved_of(program, source, 1);

		unserved_report(&unserved);
	} else if (notice->kind == CONSUME_UNREAD) {
		unserved_report_unread(stream, notice->peer);
	}
}

/* ---- commands and the exit ---- */

static void warn_of_command(const struct consume_program *program, const struct consume_notice *notice)
{
	const char *cause = command_slot_cause(&program->slot[notice->slot].command);
	char subject[TEXT_SIZE];

	if (notice->number > 1)
		snprintf(subject, sizeof subject, "the batch of %" PRIu64 " records from %" PRIu64, notice->number,
			notice->offset);
	else
		snprintf(subject, sizeof subject, "record %" PRIu64, notice->offset);
	if (notice->kind == CONSUME_LEASE_ENDED)
		warn("the command for %s was stopped, because its lease was not renewed in time; it will be redelivered",
			subject);
	else if (notice->kind == CONSUME_TIMED_OUT)
		warn("an attempt at %s has failed: the command exceeded --job-timeout", subject);
	else if (cause != NULL)
		warn("an attempt at %s %s: %s", subject,
			program->machine.phase == CONSUME_STOPPING ? "was interrupted" : "has failed", cause);
	else
		warn("'%s' exited with status %d for %s", program->command.argv[0], notice->status, subject);
}

static void report_incomplete(const struct consume *machine)
{
	static const char *const reasons[] = {[CONSUME_FLAW_MISSED] = "records were missed",
		[CONSUME_FLAW_AGED] = "records since the time of --from may have been deleted",
		[CONSUME_FLAW_OVERSIZED] = "a record exceeds --max-record",
		[CONSUME_FLAW_DAMAGED] = "records were damaged",
		[CONSUME_FLAW_HASH] = "the received data does not match the hash in the end marker",
		[CONSUME_FLAW_PAST_END] = "the offset of --from is past the end of the stream",
		[CONSUME_FLAW_ROLLED_BACK] = "the stream was recovered or restored",
		[CONSUME_FLAW_RESTORED] = "a producer was restored from an older copy of its data"};

	if (machine->missed > 0)
		report("missed", NULL, "the output is incomplete: %" PRIu64 " records were missed", machine->missed);
	else
		report("missed", NULL, "the output is incomplete: %s", reasons[machine->flaw]);
}

static void report_exit(const struct consume *machine, const struct consume_notice *notice)
{
	const char *killed = "; running commands are killed, and their records stay unacknowledged; --for lets them finish";

	if (notice->kind == CONSUME_INCOMPLETE)
		report_incomplete(machine);
	else if (notice->kind == CONSUME_VANISHED)
		report("vanished", NULL, "%zu producers disconnected without an end marker and did not reconnect",
			machine->lost.count);
	else if (notice->kind == CONSUME_TOO_FEW_PRODUCERS)
		report("no-producer", NULL,
			"the output is incomplete: only %u of %" PRIu64
			" producers (--min-producers) were found within the wait (-w)",
			machine->ends, machine->options.min_producers);
	else if (notice->kind == CONSUME_STOPPED_BY_FAILURE && consume_is_member(machine))
		report("command", NULL, "a command failed (--strict)");
	else if (notice->kind == CONSUME_STOPPED_BY_FAILURE)
		report("command", NULL,
			"a command failed, so its record and the later ones are not acknowledged; "
			"--as GROUP retries failures, and sh -c 'COMMAND || true' ignores them");
	else if (notice->kind == CONSUME_EXPIRED)
		report("deadline", NULL, "the timeout (-W) expired%s", notice->number > 0 ? killed : "");
	else if (notice->kind == CONSUME_OUTPUT_STALLED)
		report("deadline", NULL, "the timeout (-W) expired while stdout was blocked");
}

static void print_search(struct consume_program *program)
{
	const char *note = " ('mosaik produce --data DIR --keep 1G --follow STREAM' retains records)";

	awaited_turn(&program->session, program->machine.now,
		&(struct awaited){AWAITED_PRODUCER, .thing = "stream", .name = program->machine.source->name,
			.note = program->settings.last > 0 ? note : NULL});
}

void notices_print(struct consume_program *program, const struct consume_notice *notice)
{
	enum consume_notice_kind kind = notice->kind;

	if (notice->fact != NULL)
		print_fact(program, notice);
	else if (notice->source != NULL)
		print_source(program, notice);
	else if (kind == CONSUME_LEASE_ENDED || kind == CONSUME_TIMED_OUT || kind == CONSUME_COMMAND_FAILED)
		warn_of_command(program, notice);
	else if (kind == CONSUME_SEARCHING)
		print_search(program);
	else if (kind == CONSUME_SLOWED)
		warn("%d different records failed in a row: this worker slows down until one succeeds", BREAKER_JOBS);
	else if (kind == CONSUME_DRAIN_STARTED)
		inform("stopping after the running commands; a second signal stops them");
	else if (kind == CONSUME_DRAIN_EXPIRED)
		warn("--drain has expired; the running commands are stopped");
	else if (kind == CONSUME_DRAINED)
		mismatch_report_drained(program, notice->number);
	else
		report_exit(&program->machine, notice);
}

static int report_no_producer(struct consume_program *program)
{
	const struct consume *machine = &program->machine;
	struct unserved unserved = unserved_of(program, machine->source, machine->options.stream_count);

	if (session_report_refusal(&program->session) || refusals_report_barred(&program->refusals))
		return EXIT_REFUSED;
	unserved.not_allowed = program->refusals.not_allowed;
	if (consume_awaits_leader(machine) && !unserved.not_allowed)
		report("no-leader", NULL, "stream '%s' had no reachable leader within the wait (-w), or awaits a restore",
			unserved.stream);
	else
		unserved_report(&unserved);
	return unserved.not_allowed ? EXIT_REFUSED : session_found_nobody(&program->session);
}

int notices_diagnose(struct consume_program *program, const struct consume_source *source)
{
	char hint[AWAITED_HINT_SIZE] = "";

	if (source == NULL)
		return report_no_producer(program);
	if (refusals_report_barred(&program->refusals))
		return EXIT_REFUSED;
	if (program->refusals.not_allowed && !source->has_producer) {
		report("refused", NULL, "no producer of stream '%s' accepts this consumer", source->name);
		return EXIT_REFUSED;
	}
	if (!source->has_producer)
		awaited_hint(node_catalog(program_node(program)), source->name, hint);
	report(source->leader >= LEADER_LOST ? "no-leader" : "no-producer", NULL,
		"it is unknown whether stream '%s' has unread records, because a producer or leader does not answer%s",
		source->name, hint);
	return session_found_nobody(&program->session);
}
