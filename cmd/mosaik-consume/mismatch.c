/* mismatch.c - see mismatch.h. */
#include "cmd/mosaik-consume/mismatch.h"

#include <inttypes.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/minmax.h"

#define DRAIN_TEXT \
	"stream '%s' is a spool, which deletes the records that are read or filtered out; " \
	"add --peek to keep them, or --ack to confirm"

static void check_raw_copy(const struct consume *consume, struct consume_source *source, const struct streams_fact *batch)
{
	static const char *const flaws[] = {[COPY_FILTERED] = "is filtered in parts of arbitrary size, not in lines",
		[COPY_SPLIT] = "runs the command for each part of arbitrary size; for a whole file, pipe the output to it",
		[COPY_MIXED] = "has several producers, and the output mixes their data",
		[COPY_LACKS_PART] = "is not read in sequence from its start, so the output is no exact copy"};
	struct raw_part part = {batch->peer, batch->peer, batch->about.forms.first, batch->sequence,
		batch->sequence + batch->span};
	char host[ENTRY_HOST_MAX + 1];

	if (batch->stamp.origin)
		stamp_origin_read(batch->stamp.origin, &part.origin, host);
	source->raw.is_filtered = consume->criteria.size > 0;
	source->raw.is_split = consume->runner != NULL;
	if (raw_copy_add(&source->raw, &part))
		warn("raw stream '%s' %s (offset %" PRIu64 ")", source->name, flaws[source->raw.state], part.first);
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
	if (sent == RECORD_FORM_RAW && consume->framing == FRAMING_RAW)
		check_raw_copy(consume, source, batch);
	if (!warnings[verdict] || consume->runner || source->warned_of == verdict)
		return;
	warn("stream '%s' %s", source->name, warnings[verdict]);
	source->warned_of = verdict;
}

void mismatch_check_drain(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	const struct consume_settings *settings = &consume->settings;
	bool selects = settings->to.kind != LIMIT_NONE || consume->criteria.size > 0;
	struct stat output;

	if (!fact->about.is_spool || source->is_drained || settings->peek || settings->ack || consume->worker.is_on)
		return;
	if (!selects && (consume->runner || settings->form == RECORD_FORM_RAW || settings->form == RECORD_FORM_WHOLE))
		return;
	bool is_piped = settings->count == 0 && fstat(STDOUT_FILENO, &output) == 0 && S_ISFIFO(output.st_mode);
	if (refuses_ambiguity() && (selects || is_piped || (settings->count > 0 && isatty(STDOUT_FILENO)))) {
		report("usage", NULL, DRAIN_TEXT, source->name);
		consume_finish(consume, EXIT_USAGE);
		return;
	}
	if (selects || isatty(is_piped ? STDERR_FILENO : STDOUT_FILENO))
		warn(DRAIN_TEXT, source->name);
	source->is_drained = true;
}

void mismatch_check_exit(const struct consume *consume, int status)
{
	for (const struct consume_source *source = consume->source; source < consume->source + consume->source_count;
		source++) {
		if (source->is_drained && consume->records > 0 && consume->session.died_of == SIGPIPE)
			warn("the reader of stdout has exited, and may have discarded records; " DRAIN_TEXT, source->name);
		if (source->raw.state == COPY_OPEN && status == EXIT_YES)
			warn("raw stream '%s' was not read to an end marker, so the output may lack its end", source->name);
	}
}

void mismatch_check_start(const struct consume *consume, const struct consume_source *source, const struct streams_fact *fact)
{
	const struct consume_settings *settings = &consume->settings;
	const struct origin from = settings->from;
	uint64_t retained = fact->about.end - fact->sequence;
	const struct catalog_peer *peer = catalog_find(node_catalog(consume_node(consume)), &fact->peer);
	bool is_in_memory = id_is_zero(&fact->replica) && peer && !(peer->entry->card.skills & SKILL_DURABLE);

	if (source->has_producer || from.kind == ORIGIN_USUAL)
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
		!fact->about.is_spool && (fact->about.end > 0 || is_in_memory))
		warn("stream '%s' has no retained record; its --keep sets the retention", source->name);
}
