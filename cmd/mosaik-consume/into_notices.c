/* into_notices.c - the messages of a stage. */
#include <inttypes.h>
#include <stdio.h>

#include "cmd/mosaik-consume/into_internal.h"
#include "core/wire/advice.h"

static constexpr size_t TEXT_SIZE = 2 * ADVICE_SIZE + 512;

static const char *describe_hold(const struct into_program *program, const struct stage_answer *answer, char text[TEXT_SIZE])
{
	const char *source = program->stream[STAGE_SOURCE], *group = program->settings->as;
	char offset[24];

	snprintf(offset, sizeof offset, "%" PRIu64, answer->offset);
	if (answer->verdict == STAGE_BLOCKED)
		snprintf(text, TEXT_SIZE, "record %s has failed, and blocks the stage; run %s or %s", offset,
			ADVICE("mosaik stream retry %s %s %s", source, group, offset),
			ADVICE("mosaik stream dismiss %s %s %s", source, group, offset));
	else if (answer->verdict == STAGE_PAUSED)
		snprintf(text, TEXT_SIZE, "the stage is paused until %s", ADVICE("mosaik stream resume %s %s", source, group));
	else
		snprintf(text, TEXT_SIZE, "record %s waits for its next attempt", offset);
	return text;
}

static void print_verdict(const struct into_program *program, const struct stage_answer *answer)
{
	char text[TEXT_SIZE];

	if (answer->verdict == STAGE_BLOCKED || answer->verdict == STAGE_PAUSED)
		warn("%s", describe_hold(program, answer, text));
	else if (answer->verdict == STAGE_STANDBY)
		inform("another process has the lease of stage '%s'; standing by", program->settings->as);
	else if (answer->verdict == STAGE_PROCEED && program->stage.reporter.verdict == STAGE_STANDBY)
		inform("taking over stage '%s' at offset %" PRIu64, program->settings->as, answer->offset);
}

/* The same group then continues with its filter and its records, which `delete-group` would lose. */
static void report_other_target(const struct into_program *program, struct bytes present)
{
	const char *source = program->stream[STAGE_SOURCE], *group = program->settings->as;
	const char *target = program->stream[STAGE_TARGET];

	report("usage", nullptr,
		"stage '%s' of stream '%s' writes into '%.*s'; give a second stage another --as. "
		"To move this one to '%s', run %s",
		group, source, (int)present.size, (const char *)present.data, target,
		ADVICE("mosaik stream edit %s --as %s --into %s", source, group, target));
}

/* Another group name has another mark, so it would repeat the output that the target has under this one. */
static void report_other_group(const struct into_program *program, const struct stage_answer *answer)
{
	const char *source = program->stream[STAGE_SOURCE], *group = program->settings->as;
	char remedy[TEXT_SIZE] = "give --as another name";

	if (program->stage.mark.offset > 0)
		snprintf(remedy, sizeof remedy,
			"replace the group: retain the source's records with %s, run %s, and start the stage again. "
			"Once it runs, delete the group 'hold'",
			ADVICE("mosaik stream create-group %s hold", source),
			ADVICE("mosaik stream delete-group %s %s", source, group));
	if (answer->target.size == 0)
		report("usage", nullptr, "consumer group '%s' of stream '%s' is not a stage; %s", group, source, remedy);
	else if (bytes_equal(answer->target, program->stage.options.target))
		report("usage", nullptr, "stage '%s' of stream '%s' has another filter; give the same one, or %s", group,
			source, remedy);
	else
		report_other_target(program, answer->target);
}

static void report_unclear_mark(const struct into_program *program, const struct stage_notice *notice)
{
	const char *source = program->stream[STAGE_SOURCE], *target = program->stream[STAGE_TARGET];
	char other[STREAM_MARK_NAME_MAX + 1];

	snprintf(other, sizeof other, "%.*s", (int)notice->mark.size, (const char *)notice->mark.data);
	report("rolled-back", nullptr,
		"stream '%s' was restored or recovered, and '%s' has no mark '%s', but the mark '%s' at offset %" PRIu64
		". If that was this stage's, run %s with that offset, or with the one at which the restore ended if it is "
		"lower. Otherwise start that mark's stage first, or delete an unused mark with %s",
		source, target, program->mark_name, other, notice->offset,
		ADVICE("mosaik stream reset-mark %s %s OFFSET", target, program->mark_name),
		ADVICE("mosaik stream reset-mark %s %s 0", target, other));
}

static void report_fork(const struct into_program *program, uint64_t offset)
{
	const char *source = program->stream[STAGE_SOURCE], *target = program->stream[STAGE_TARGET];
	const char *const hints[] = {"if a stage writes the source, first see 'Restore a pipeline' in mosaik-delivery(7)",
		"if another network has a stage with the same names, delete this group and use another --as instead", nullptr};
	char number[24] = "OFFSET", rest[TEXT_SIZE] = ". That repeats any output that the target has for later records";

	if (offset == STAGE_OFFSET_UNKNOWN)
		snprintf(rest, sizeof rest, ", with the offset from %s",
			ADVICE("mosaik stream groups %s %s", source, program->settings->as));
	else
		snprintf(number, sizeof number, "%" PRIu64, offset);
	report("rolled-back", hints,
		"stream '%s' was restored, recovered or replaced, and lacks records before offset %" PRIu64
		" whose output is in '%s'; to skip none of its new records, run %s in the target's network%s",
		source, program->stage.mark.offset, target,
		ADVICE("mosaik stream reset-mark %s %s %s", target, program->mark_name, number), rest);
}

static void report_shared(const struct into_program *program, const struct stage_answer *answer)
{
	const char *target = program->stream[STAGE_TARGET];
	char end[24], rest[TEXT_SIZE] = "";

	snprintf(end, sizeof end, "%" PRIu64, answer->offset);
	if (program->stage.mark.offset == 0) /* a mark overrides --from */
		snprintf(rest, sizeof rest, ". To append them again, add --from %" PRIu64, answer->first);
	report("rolled-back", nullptr,
		"stream '%s' and the target '%s' share the records before offset %s, because of a restore; to copy only the "
		"later ones, run %s in the target's network%s",
		program->stream[STAGE_SOURCE], target, end,
		ADVICE("mosaik stream reset-mark %s %s %s", target, program->mark_name, end), rest);
}

static void report_gap(const struct into_program *program, const struct stage_answer *answer)
{
	report("missed", nullptr,
		"the target '%s' has the records of stream '%s' before offset %" PRIu64
		" from a backup, but the source has deleted those from there to %" PRIu64
		"; restore a newer backup into the target, or add --from %" PRIu64 " to continue without them",
		program->stream[STAGE_TARGET], program->stream[STAGE_SOURCE], answer->offset, answer->first, answer->first);
}

static void report_refusal(const struct into_program *program, const struct stage_answer *answer)
{
	const char *source = program->stream[STAGE_SOURCE], *target = program->stream[STAGE_TARGET];
	const char *group = program->settings->as;
	char first[24];

	snprintf(first, sizeof first, "%" PRIu64, answer->first);
	if (answer->verdict == STAGE_MISSED)
		report("missed", nullptr,
			"stream '%s' has deleted the records from offset %" PRIu64
			" to %s, and '%s' lacks their output; to continue without them, run %s",
			source, answer->offset, first, target, ADVICE("mosaik stream rewind %s %s %s", source, group, first));
	else if (answer->verdict == STAGE_FORKED)
		report_fork(program, answer->offset);
	else if (answer->verdict == STAGE_OTHER_GROUP)
		report_other_group(program, answer);
	else if (answer->verdict == STAGE_OTHER_NETWORK)
		report("usage", nullptr,
			"stage '%s' of stream '%s' is running, and writes into another network; "
			"give a second stage another --as",
			group, source);
	else if (answer->verdict == STAGE_SHARED && program->stage.mark.offset == 0 && answer->first > answer->offset)
		report_gap(program, answer);
	else if (answer->verdict == STAGE_SHARED)
		report_shared(program, answer);
	else if (answer->verdict == STAGE_NO_GROUP)
		report("no-group", nullptr, "stream '%s' deletes finished records, so create the stage's group first with %s",
			source, ADVICE("mosaik stream create-group %s %s --into %s", source, group, target));
	else if (answer->verdict == STAGE_NO_ROOM)
		report("full", nullptr, "stream '%s' has no room for another consumer group; delete an unused one", source);
	else
		report("missed", nullptr, "--from is past the end of stream '%s', or records from there on were deleted",
			source);
}

static void print_failure(const struct stage_notice *notice)
{
	struct bytes error = notice->failure->error;

	warn("an attempt at record %" PRIu64 " has failed with status %d%s%.*s", notice->offset, notice->failure->status,
		error.size > 0 ? ": " : "", (int)error.size, error.size > 0 ? (const char *)error.data : "");
}

static void print_outage(struct into_program *program, const struct stage_notice *notice)
{
	struct remote *remote = program->remote[notice->side];
	char hint[REMOTE_HINT_SIZE], text[TEXT_SIZE];
	bool is_unlisted = remote_unlisted(remote, hint) != nullptr;

	(void)remote_report_refusal(remote);
	snprintf(text, sizeof text, "stream '%s' has no reachable leader%s%s", program->stream[notice->side],
		is_unlisted ? ": no node serves a replicated stream of that name" : ", or awaits a restore",
		is_unlisted ? hint : "");
	if (notice->kind == STAGE_NOTICE_OUTAGE) {
		warn("%s; waiting", text);
		return;
	}
	report("no-leader", nullptr, "%s", text);
	program->failed_side = notice->side;
}

void into_notices_print(void *self, const struct stage_notice *notice)
{
	struct into_program *program = self;
	const char *target = program->stream[STAGE_TARGET];
	char text[TEXT_SIZE];

	switch (notice->kind) {
	case STAGE_NOTICE_VERDICT:
		print_verdict(program, notice->answer);
		break;
	case STAGE_NOTICE_WENT_BACK:
		warn("stream '%s' has lost records, or its mark was reset; the stage goes back to offset %" PRIu64, target,
			notice->offset);
		break;
	case STAGE_NOTICE_COPIES_MARK:
		warn("stream '%s' has the mark '%.*s' of the same source under another name, so the stage continues at offset "
		     "%" PRIu64 "; to start again instead, reset both marks to 0",
			target, (int)notice->mark.size, (const char *)notice->mark.data, notice->offset);
		break;
	case STAGE_NOTICE_RECORD_FAILED:
		print_failure(notice);
		break;
	case STAGE_NOTICE_TARGET_FULL:
		warn("stream '%s': its quota is reached, or the disks of its replicas are full; waiting for space", target);
		break;
	case STAGE_NOTICE_OUTAGE:
	case STAGE_NOTICE_UNREACHABLE:
		print_outage(program, notice);
		break;
	case STAGE_NOTICE_REFUSED:
		report_refusal(program, notice->answer);
		break;
	case STAGE_NOTICE_WITHHELD:
		report(notice->answer->verdict == STAGE_BLOCKED ? "blocked" : "busy", nullptr, "--idle has expired, but %s",
			describe_hold(program, notice->answer, text));
		break;
	case STAGE_NOTICE_DAMAGED:
		report("damaged", nullptr, "no replica of stream '%s' can read record %" PRIu64 "; see mosaik-recovery(7)",
			program->stream[STAGE_SOURCE], notice->offset);
		break;
	case STAGE_NOTICE_UNCLEAR_MARK:
		report_unclear_mark(program, notice);
		break;
	case STAGE_NOTICE_MARKS_FULL:
		report("full", nullptr, "stream '%s' " STREAM_MARKS_ARE_FULL, target, STREAM_MARKS_MAX);
		break;
	case STAGE_NOTICE_STILL_FULL:
		report("full", nullptr, "--for has expired, but stream '%s' has no space; the next run continues at its mark",
			target);
		break;
	case STAGE_NOTICE_REQUEST_FAILED:
		(void)(notice->error == ERROR_MALFORMED ? remote_malformed()
							: remote_outcome(program->remote[notice->side], notice->error));
		break;
	case STAGE_NOTICE_EXPIRED:
		report("deadline", nullptr, "the timeout (-W) expired");
		break;
	}
}
