/* mismatch.c - see mismatch.h. */
#include "cmd/mosaik-consume/mismatch.h"

#include <inttypes.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/minmax.h"
#include "io/os/ancestors.h"

#define DRAIN_ADVICE "add --peek to keep them, or --ack to confirm"
#define DRAIN_TEXT "stream '%s' is a spool, which deletes the records that are read or filtered out; " DRAIN_ADVICE
#define LOOK_HINT "to count the retained records: --peek --from begin --to end; to see the last ten: --last 10"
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

/* Returns the program that discards most of a typed consumer's output, or NULL. */
static const char *find_sink(const struct consume *consume)
{
	return consume->runner || consume->settings.count > 0 || !refuses_ambiguity()
		? NULL
		: ancestors_find_reader((const char *const[]){"wc", "head", "tail", NULL});
}

void mismatch_check_drain(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	const struct consume_settings *settings = &consume->settings;
	bool selects = settings->to.kind != LIMIT_NONE || consume->criteria.size > 0;
	bool may_delete = !settings->peek && !settings->ack && !consume->worker.is_on;
	const char *sink = source->has_producer && !may_delete ? NULL : find_sink(consume);
	struct stat output;

	if (sink && may_delete && is_in_memory(consume, fact)) {
		report("usage",
			(const char *const[]){LOOK_HINT, "to count records as they are delivered: --ack -e", KEEP_HINT, NULL},
			"stream '%s' is only in memory, so the records that '%s' discards may be lost; " DRAIN_ADVICE,
			source->name, sink);
		consume_finish(consume, EXIT_USAGE);
		return;
	}
	bool drains = fact->about.is_spool && may_delete && !source->is_drained &&
		(selects || sink ||
			!(consume->runner || settings->form == RECORD_FORM_RAW || settings->form == RECORD_FORM_WHOLE));
	bool is_piped = settings->count == 0 && fstat(STDOUT_FILENO, &output) == 0 && S_ISFIFO(output.st_mode);

	if (drains && refuses_ambiguity() && (selects || is_piped || (settings->count > 0 && isatty(STDOUT_FILENO)))) {
		report("usage", (const char *const[]){LOOK_HINT, NULL}, DRAIN_TEXT, source->name);
		consume_finish(consume, EXIT_USAGE);
		return;
	}
	if (drains && (selects || isatty(is_piped ? STDERR_FILENO : STDOUT_FILENO)))
		warn(DRAIN_TEXT, source->name);
	source->is_drained |= drains;
	if (sink && strcmp(sink, "head") != 0 && !source->has_producer && !settings->end && settings->idle == MSEC_NEVER &&
		settings->run_for == MSEC_NEVER)
		warn("'%s' prints nothing until this consumer exits; " LOOK_HINT, sink);
}

void mismatch_check_exit(const struct consume *consume, int status)
{
	for (size_t i = 0; i < consume->source_count; i++)
		if (consume->source[i].is_drained && consume->records > 0 && consume->session.died_of == SIGPIPE)
			warn("the reader of stdout has exited, and may have discarded records; " DRAIN_TEXT,
				consume->source[i].name);
	if (consume->worker.is_on && !consume->runner && consume->records > 0 && consume->session.died_of == SIGPIPE)
		warn("the reader of stdout has exited, and the group does not get what it discarded; -c N takes only N");
	if (status <= EXIT_NO && raw_copy_is_unfinished(&consume->raw))
		warn(consume->records > 0 ? "the raw output may lack its end: it stops early, or its sender has not finished"
					  : "the output is empty, but the stream had a raw input earlier; try --from begin");
}

void mismatch_check_start(const struct consume *consume, const struct consume_source *source, const struct streams_fact *fact)
{
	const struct consume_settings *settings = &consume->settings;
	const struct origin from = settings->from;
	uint64_t retained = fact->about.end - fact->sequence;

	if (consume->done || source->has_producer || from.kind == ORIGIN_USUAL)
		return;
	if (fact->about.has_group)
		warn("--from is ignored, because the consumer group already exists in stream '%s'; '%s' moves it", source->name,
			id_is_zero(&fact->replica) ? "mosaik-produce --rewind" : "mosaik-stream rewind");
	else if (from.kind == ORIGIN_RECORD && settings->from_run == 0 && fact->count < from.value)
		warn("stream '%s' ends before offset %" PRIu64 ": --from counts as %" PRIu64, source->name, from.value,
			fact->count);
	else if (from.kind == ORIGIN_LAST && retained < u64_min(from.value, fact->about.end))
		warn("stream '%s' retains only its last %" PRIu64 " records; its --keep sets the retention", source->name,
			retained);
	else if ((from.kind == ORIGIN_OLDEST || from.kind == ORIGIN_LAST) && settings->to.kind != LIMIT_NONE && retained == 0 &&
		!fact->about.is_spool && (fact->about.end > 0 || is_in_memory(consume, fact)))
		warn("stream '%s' has no retained record, but new ones may be waiting for a consumer; " KEEP_HINT,
			source->name);
}
