/* mismatch.c - see mismatch.h. */
#include "cmd/mosaik-consume/mismatch.h"

#include <inttypes.h>
#include <signal.h>
#include <unistd.h>

#include "core/base/minmax.h"

#define KEEP_HINT "to retain records: mosaik-produce --data DIR --keep 1G --follow STREAM"

static void check_raw_copy(struct consume_program *program, const struct consume_source *source,
	const struct streams_fact *batch)
{
	static const char *const flaws[] = {[COPY_FILTERED] = "is filtered in parts of arbitrary size, not in lines",
		[COPY_SPLIT] = "runs the command for each part of arbitrary size; for a whole file, pipe the output to it",
		[COPY_MIXED] = "is joined with other data, such as an earlier attempt",
		[COPY_LACKS_PART] = "is not read in sequence from the start of an input",
		[COPY_UNVERIFIED] = "cannot be checked for completeness, because another input has followed or overlapped it"};
	uint64_t count = program->settings.count,
		 end = batch->sequence + u64_min(batch->span, count > 0 ? count - program->machine.records : UINT64_MAX);

	program->raw.is_filtered = program->criteria.size > 0;
	program->raw.is_split = consume_has_commands(&program->machine);
	if (raw_copy_add(&program->raw, &batch->peer, batch->about.forms, batch->sequence, end))
		warn("the raw input in stream '%s' %s (offset %" PRIu64 ")", source->name, flaws[program->raw.state],
			batch->sequence);
}

void mismatch_check_framing(struct consume_program *program, const struct consume_source *source,
	const struct streams_fact *batch)
{
	static const char *const warnings[] = {
		[FORM_ADDS_SEPARATORS] =
			"was sent with -F raw or whole, but the output adds a line feed or NUL to each record; "
			"use -F raw for an exact copy",
		[FORM_DROPS_LINE_FEEDS] = "was sent as lines, so the output lacks their line feeds; "
					  "for an exact copy, give -F raw to the producer too",
		[FORM_DROPS_NULS] = "was sent with -F null, so the output lacks its NUL bytes; "
				    "for an exact copy, give -F raw to the producer too",
		[FORM_MAY_ADD_LINE_FEEDS] =
			"has records that are not lines of text, and the output adds a line feed to each; "
			"-F lines confirms that, -j keeps them apart, and -F raw on both sides copies a file",
		[FORM_MAY_DROP_LINE_FEEDS] = "looks like lines, and the output has no line feeds between them; "
					     "for an exact copy, the producer needs -F raw too",
	};
	const struct consume_settings *settings = &program->settings;
	enum record_form sent = record_form_at(batch->about.forms, batch->sequence, batch->sequence + batch->span);
	enum form_verdict verdict = record_form_judge(sent, settings->form, batch->records);

	program->framing = verdict == FORM_NEEDS_RAW ? FRAMING_RAW : settings->common.framing;
	program->output_file.may_reopen = program->framing != FRAMING_RAW;
	check_raw_copy(program, source, batch);
	if (!warnings[verdict] || consume_has_commands(&program->machine) ||
		program_notes(program, source)->warned_of == verdict)
		return;
	warn("stream '%s' %s", source->name, warnings[verdict]);
	program_notes(program, source)->warned_of = verdict;
}

void mismatch_check_key(const struct consume_program *program, const struct streams_fact *batch)
{
	const struct group_mode *mode = &program->settings.mode;
	struct bytes rest = batch->records, record;

	if (mode->order == ORDER_BY_KEY && records_next(&rest, &record) &&
		group_mode_key(mode, record) == group_mode_key(mode, bytes_of_text("")))
		warn("record %" PRIu64 " has no value for '%s' (--order-by); such records share one key", batch->sequence,
			mode->field);
}

static bool is_in_memory(const struct consume_program *program, const struct streams_fact *fact)
{
	const struct catalog_peer *peer = catalog_find(node_catalog(program_node(program)), &fact->peer);

	return id_is_zero(&fact->replica) && peer && !(peer->entry->card.skills & SKILL_DURABLE);
}

static bool may_delete(const struct consume_program *program)
{
	return !program->settings.peek && !program->settings.ack;
}

/* A command or a byte-exact framing shows that the records are meant to be processed. */
static bool is_processing(const struct consume_program *program)
{
	return consume_has_commands(&program->machine) || program->settings.form == RECORD_FORM_RAW ||
		program->settings.form == RECORD_FORM_WHOLE;
}

static void print_hints(const struct consume_program *program, const struct streams_fact *fact)
{
	const struct consume_settings *settings = &program->settings;

	if (settings->peek && settings->to.kind == LIMIT_NONE && fact->about.end == 0 && is_in_memory(program, fact))
		inform("the producer has sent nothing yet, and may be waiting for a consumer without --peek; " KEEP_HINT);
	if (may_delete(program) && consume_is_member(&program->machine) && program->criteria.size > 0 &&
		(fact->about.is_spool || is_in_memory(program, fact)))
		inform("the producer may delete the records that no consumer's filter matches; start all groups first");
}

void mismatch_check_drain(struct consume_program *program, const struct consume_source *source, const struct streams_fact *fact)
{
	struct source_notes *notes = program_notes(program, source);

	if (!source->has_producer && isatty(STDERR_FILENO))
		print_hints(program, fact);
	if (!consume_is_reading(&program->machine) || notes->drains == DRAINS_SPOOL || !may_delete(program) ||
		is_processing(program))
		return;
	if (consume_is_member(&program->machine))
		notes->drains = DRAINS_GROUP;
	else if (fact->about.is_spool)
		notes->drains = DRAINS_SPOOL;
	else if (is_in_memory(program, fact))
		notes->drains = DRAINS_MEMORY;
}

/* A start or an end that the user has chosen is no flaw. */
static bool is_flawed_copy(const struct consume_program *program, int status)
{
	const struct consume_settings *settings = &program->settings;
	bool is_from_start = settings->from.kind == ORIGIN_USUAL || settings->from.kind == ORIGIN_OLDEST;
	bool is_to_end = settings->count == 0 && settings->to.kind < LIMIT_OFFSET;

	switch (program->raw.state) {
	case COPY_EMPTY: /* a poll that finds no new record is no copy */
		return raw_copy_is_unfinished(&program->raw) && is_from_start && status == EXIT_YES &&
			settings->to.kind == LIMIT_NONE && !consume_is_member(&program->machine);
	case COPY_OPEN:
		return raw_copy_is_unfinished(&program->raw) && is_to_end;
	case COPY_LACKS_PART:
		return is_from_start;
	case COPY_UNVERIFIED:
		return is_from_start && is_to_end;
	case COPY_FILTERED:
	case COPY_MIXED:
		return true;
	case COPY_OTHER:
	case COPY_SPLIT:
		break;
	}
	return false;
}

int mismatch_check_exit(const struct consume_program *program, int status)
{
	for (size_t i = 0; i < program->machine.options.stream_count; i++)
		if (program->notes[i].drains == DRAINS_SPOOL && program->machine.records > 0 &&
			program->machine.signal == SIGPIPE)
			warn("the reader of stdout has exited, and may have discarded records; "
			     "stream '%s' is a spool, so add --peek to keep them",
				program->machine.source[i].name);
	if (consume_is_member(&program->machine) && !consume_has_commands(&program->machine) && program->machine.records > 0 &&
		program->machine.signal == SIGPIPE)
		warn("the reader of stdout has exited, and the group does not get what it discarded; -c N takes only N");
	if (status <= EXIT_NO && raw_copy_is_unfinished(&program->raw))
		warn(program->machine.records > 0
				? "the raw output may lack its end: it stops early, or its sender has not finished"
				: "the output is empty, but the stream had a raw input earlier; try --from begin");
	if (status > EXIT_NO || !is_flawed_copy(program, status))
		return status;
	report("missed", NULL, "the output is not exactly one raw input");
	return EXIT_DATA;
}

void mismatch_report_drained(const struct consume_program *program, uint64_t records)
{
	if (records > 0 && isatty(STDERR_FILENO))
		inform("%" PRIu64 " %s gone %s", records,
			records == 1 ? "record was acknowledged and is" : "records were acknowledged and are",
			consume_is_member(&program->machine)
				? "for this consumer group; --peek without --as leaves records in place"
				: "unless the producer has --keep; --peek leaves records in place");
}

void mismatch_check_start(const struct consume_program *program, const struct consume_source *source,
	const struct streams_fact *fact)
{
	const struct consume_settings *settings = &program->settings;
	const struct origin from = settings->from;
	uint64_t retained = fact->about.end - fact->sequence;

	if (!consume_is_reading(&program->machine) || source->has_producer || from.kind == ORIGIN_USUAL)
		return;
	if (fact->about.has_group)
		warn("--from is ignored, because the consumer group already exists in stream '%s'; '%s' moves it", source->name,
			id_is_zero(&fact->replica) ? "mosaik-produce --rewind" : "mosaik-stream rewind");
	else if (consume_starts_past_end(&program->machine, fact))
		warn("stream '%s' ends before offset %" PRIu64 ": --from counts as %" PRIu64, source->name, from.value,
			fact->count);
	else if (from.kind == ORIGIN_LAST && retained < u64_min(from.value, fact->about.end))
		warn("stream '%s' retains only its last %" PRIu64 " records; its --keep sets the retention", source->name,
			retained);
	else if ((from.kind == ORIGIN_OLDEST || from.kind == ORIGIN_LAST) && settings->to.kind != LIMIT_NONE && retained == 0 &&
		id_is_zero(&fact->replica) && !fact->about.is_spool && (fact->about.end > 0 || is_in_memory(program, fact)))
		warn("stream '%s' has no retained record, but --ack --idle 2s consumes any that wait; " KEEP_HINT,
			source->name);
}
