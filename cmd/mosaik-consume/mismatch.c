/* mismatch.c - see mismatch.h. */
#include "cmd/mosaik-consume/mismatch.h"

#include <inttypes.h>
#include <signal.h>
#include <unistd.h>

#include "core/base/minmax.h"

#define KEEP_HINT "to retain records: mosaik-produce --data DIR --keep 1G --follow STREAM"

static void check_raw_copy(struct consume *consume, const struct consume_source *source, const struct streams_fact *batch)
{
	static const char *const flaws[] = {[COPY_FILTERED] = "is filtered in parts of arbitrary size, not in lines",
		[COPY_SPLIT] = "runs the command for each part of arbitrary size; for a whole file, pipe the output to it",
		[COPY_MIXED] = "is joined with other data, such as an earlier attempt",
		[COPY_LACKS_PART] = "is not read in sequence from the start of an input",
		[COPY_UNVERIFIED] = "cannot be checked for completeness, because another input has followed or overlapped it"};
	uint64_t count = consume->settings.count,
		 end = batch->sequence + u64_min(batch->span, count > 0 ? count - consume->records : UINT64_MAX);

	consume->raw.is_filtered = consume->criteria.size > 0;
	consume->raw.is_split = consume->runner != NULL;
	if (raw_copy_add(&consume->raw, &batch->peer, batch->about.forms, batch->sequence, end))
		warn("the raw input in stream '%s' %s (offset %" PRIu64 ")", source->name, flaws[consume->raw.state],
			batch->sequence);
}

void mismatch_check_framing(struct consume *consume, struct consume_source *source, const struct streams_fact *batch)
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
	const struct consume_settings *settings = &consume->settings;
	enum record_form sent = record_form_at(batch->about.forms, batch->sequence, batch->sequence + batch->span);
	enum form_verdict verdict = record_form_judge(sent, settings->form, batch->records);

	consume->framing = verdict == FORM_NEEDS_RAW ? FRAMING_RAW : settings->common.framing;
	consume->output_file.may_reopen = consume->framing != FRAMING_RAW;
	check_raw_copy(consume, source, batch);
	if (!warnings[verdict] || consume->runner || source->warned_of == verdict)
		return;
	warn("stream '%s' %s", source->name, warnings[verdict]);
	source->warned_of = verdict;
}

static bool is_in_memory(const struct consume *consume, const struct streams_fact *fact)
{
	const struct catalog_peer *peer = catalog_find(node_catalog(consume_node(consume)), &fact->peer);

	return id_is_zero(&fact->replica) && peer && !(peer->entry->card.skills & SKILL_DURABLE);
}

static bool may_delete(const struct consume *consume)
{
	return !consume->settings.peek && !consume->settings.ack;
}

/* A command or a byte-exact framing shows that the records are meant to be processed. */
static bool is_processing(const struct consume *consume)
{
	return consume->runner || consume->settings.form == RECORD_FORM_RAW || consume->settings.form == RECORD_FORM_WHOLE;
}

static void print_hints(const struct consume *consume, const struct streams_fact *fact)
{
	const struct consume_settings *settings = &consume->settings;

	if (settings->peek && settings->to.kind == LIMIT_NONE && fact->about.end == 0 && is_in_memory(consume, fact))
		inform("the producer has sent nothing yet, and may be waiting for a consumer without --peek; " KEEP_HINT);
	if (may_delete(consume) && consume->worker.is_on && consume->criteria.size > 0 &&
		(fact->about.is_spool || is_in_memory(consume, fact)))
		inform("the producer may delete the records that no consumer's filter matches; start all groups first");
}

/* The producer has treated this subscription as a peek, so nothing was acknowledged or filtered out. */
static void refuse_spool(struct consume *consume, const struct consume_source *source)
{
	report("usage", NULL,
		"stream '%s' is a spool, which deletes the records that are read or filtered out; "
		"add --peek to keep them, or --ack to consume them",
		source->name);
	consume_finish(consume, EXIT_USAGE);
}

void mismatch_check_drain(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	source->is_spool |= fact->about.is_spool;
	if (fact->about.is_spool && settings_spares_spool(&consume->settings))
		refuse_spool(consume, source);
	if (!source->has_producer && isatty(STDERR_FILENO))
		print_hints(consume, fact);
	if (consume->done || source->drains == DRAINS_SPOOL || !may_delete(consume) || is_processing(consume))
		return;
	if (consume->worker.is_on)
		source->drains = DRAINS_GROUP;
	else if (fact->about.is_spool)
		source->drains = DRAINS_SPOOL;
	else if (is_in_memory(consume, fact))
		source->drains = DRAINS_MEMORY;
}

/* A start or an end that the user has chosen is no flaw. */
static bool is_flawed_copy(const struct consume *consume, int status)
{
	const struct consume_settings *settings = &consume->settings;
	bool is_from_start = settings->from.kind == ORIGIN_USUAL || settings->from.kind == ORIGIN_OLDEST;
	bool is_to_end = settings->count == 0 && settings->to.kind < LIMIT_OFFSET;

	switch (consume->raw.state) {
	case COPY_EMPTY: /* a poll that finds no new record is no copy */
		return raw_copy_is_unfinished(&consume->raw) && is_from_start && status == EXIT_YES &&
			settings->to.kind == LIMIT_NONE && !consume->worker.is_on;
	case COPY_OPEN:
		return raw_copy_is_unfinished(&consume->raw) && is_to_end;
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

int mismatch_check_exit(const struct consume *consume, int status)
{
	for (size_t i = 0; i < consume->source_count; i++)
		if (consume->source[i].drains == DRAINS_SPOOL && consume->records > 0 && consume->session.died_of == SIGPIPE)
			warn("the reader of stdout has exited, and may have discarded records; "
			     "stream '%s' is a spool, so add --peek to keep them",
				consume->source[i].name);
	if (consume->worker.is_on && !consume->runner && consume->records > 0 && consume->session.died_of == SIGPIPE)
		warn("the reader of stdout has exited, and the group does not get what it discarded; -c N takes only N");
	if (status <= EXIT_NO && raw_copy_is_unfinished(&consume->raw))
		warn(consume->records > 0 ? "the raw output may lack its end: it stops early, or its sender has not finished"
					  : "the output is empty, but the stream had a raw input earlier; try --from begin");
	if (status > EXIT_NO || !is_flawed_copy(consume, status))
		return status;
	report("missed", NULL, "the output is not exactly one raw input");
	return EXIT_DATA;
}

void mismatch_report_drained(const struct consume *consume, uint64_t records)
{
	if (records > 0 && isatty(STDERR_FILENO))
		inform("%" PRIu64 " %s gone %s", records,
			records == 1 ? "record was acknowledged and is" : "records were acknowledged and are",
			consume->worker.is_on ? "for this consumer group; --peek without --as leaves records in place"
					      : "unless the producer has --keep; --peek leaves records in place");
}

bool mismatch_check_start(const struct consume *consume, const struct consume_source *source, const struct streams_fact *fact)
{
	const struct consume_settings *settings = &consume->settings;
	const struct origin from = settings->from;
	uint64_t retained = fact->about.end - fact->sequence;
	bool is_past_end = !fact->about.has_group && from.kind == ORIGIN_RECORD && settings->from_run == 0 &&
		fact->count < from.value;

	if (consume->done || source->has_producer || from.kind == ORIGIN_USUAL)
		return true;
	if (fact->about.has_group)
		warn("--from is ignored, because the consumer group already exists in stream '%s'; '%s' moves it", source->name,
			id_is_zero(&fact->replica) ? "mosaik-produce --rewind" : "mosaik-stream rewind");
	else if (is_past_end)
		warn("stream '%s' ends before offset %" PRIu64 ": --from counts as %" PRIu64, source->name, from.value,
			fact->count);
	else if (from.kind == ORIGIN_LAST && retained < u64_min(from.value, fact->about.end))
		warn("stream '%s' retains only its last %" PRIu64 " records; its --keep sets the retention", source->name,
			retained);
	else if ((from.kind == ORIGIN_OLDEST || from.kind == ORIGIN_LAST) && settings->to.kind != LIMIT_NONE && retained == 0 &&
		id_is_zero(&fact->replica) && !fact->about.is_spool && (fact->about.end > 0 || is_in_memory(consume, fact)))
		warn("stream '%s' has no retained record, but --ack --idle 2s consumes any that wait; " KEEP_HINT,
			source->name);
	return !is_past_end;
}
