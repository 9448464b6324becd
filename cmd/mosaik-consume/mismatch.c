/* mismatch.c - see mismatch.h. */
#include "cmd/mosaik-consume/mismatch.h"

#include <inttypes.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/minmax.h"
#include "io/os/ancestors.h"

#define DRAIN_TEXT \
	"stream '%s' is a spool, which deletes the records that are read or filtered out; " \
	"add --peek to keep them, or --ack to confirm"
#define LOOK_HINT "to count the retained records: --peek --from begin --to end; to see the last ten: --last 10"
#define JOBS_HINT "to run jobs: --as NAME STREAM -- COMMAND"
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
	if (!raw_copy_add(&consume->raw, &batch->peer, batch->about.forms, batch->sequence, end))
		return;
	warn("the raw input in stream '%s' %s (offset %" PRIu64 ")", source->name, flaws[consume->raw.state], batch->sequence);
	bool lacks_part = consume->raw.state == COPY_LACKS_PART && !consume->settings.from_text;
	if ((lacks_part || consume->raw.state == COPY_MIXED) && refuses_ambiguity())
		consume->data_error = "it is not exactly one raw input";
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

static bool selects(const struct consume *consume)
{
	return consume->settings.to.kind != LIMIT_NONE || consume->criteria.size > 0;
}

/* A command or a byte-exact framing shows that the records are meant to be processed. */
static bool is_processing(const struct consume *consume)
{
	return consume->runner || consume->settings.form == RECORD_FORM_RAW || consume->settings.form == RECORD_FORM_WHOLE;
}

/* Whether stdout is a pipe, or a device such as /dev/null. */
static bool is_volatile(void)
{
	struct stat output;

	return fstat(STDOUT_FILENO, &output) == 0 && (S_ISFIFO(output.st_mode) || S_ISCHR(output.st_mode)) &&
		!isatty(STDOUT_FILENO);
}

/* Returns which of the programs reads the records that a typed consumer prints, or NULL. */
static const char *find_reader(const struct consume *consume, const char *const *programs)
{
	return consume->runner || consume->settings.count > 0 || !refuses_ambiguity() ? NULL : ancestors_find_reader(programs);
}

static const char *find_sink(const struct consume *consume)
{
	return may_delete(consume) ? find_reader(consume, (const char *const[]){"wc", "head", "tail", NULL}) : NULL;
}

void mismatch_spare_sources(struct consume *consume, struct consumer_options *options)
{
	bool is_glance = !is_processing(consume) && (consume->settings.count > 0 ? isatty(STDOUT_FILENO) : is_volatile());

	consume->sink = find_sink(consume);
	if (consume->sink && consume->worker.is_on) /* joining creates the group, so it cannot wait for the kind of stream */
		usage_error("the consumer group would lose the records that '%s' discards; omit --as to look, or add --ack",
			consume->sink);
	options->spares_memory = consume->sink != NULL;
	options->spares_spool = consume->refuses_spool = consume->sink ||
		(may_delete(consume) && !consume->worker.is_on && (selects(consume) || is_glance) && refuses_ambiguity());
}

static void check_typed(const struct consume *consume, const struct streams_fact *fact)
{
	const struct consume_settings *settings = &consume->settings;
	const char *counter = find_reader(consume, (const char *const[]){"wc", "tail", NULL});
	bool ends = settings->to.kind != LIMIT_NONE || settings->idle != MSEC_NEVER || settings->run_for != MSEC_NEVER ||
		(settings->end && settings->ack);

	if (counter && !ends)
		warn("'%s' prints nothing until this consumer exits; " LOOK_HINT, counter);
	if (settings->peek && settings->to.kind == LIMIT_NONE && fact->about.end == 0 && is_in_memory(consume, fact))
		warn("the producer has sent nothing yet, and may be waiting for a consumer without --peek; " KEEP_HINT);
	if (may_delete(consume) && consume->worker.is_on && consume->criteria.size > 0 &&
		(fact->about.is_spool || is_in_memory(consume, fact)))
		warn("the producer may delete the records that no consumer's filter matches; start all groups first");
	if (may_delete(consume) && find_reader(consume, (const char *const[]){"xargs", "bash", "-bash", "zsh", "-zsh", NULL}))
		warn("a record is acknowledged when it enters the pipe, so an interrupted loop skips records; " JOBS_HINT);
}

void mismatch_check_drain(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	const char *sink = consume->sink || consume->worker.is_on ? consume->sink
								  : find_sink(consume); /* it may have started late */

	if (fact->about.is_spool && (sink || consume->refuses_spool)) {
		report("usage", (const char *const[]){LOOK_HINT, JOBS_HINT, NULL}, DRAIN_TEXT, source->name);
		consume_finish(consume, EXIT_USAGE);
	} else if (sink && is_in_memory(consume, fact)) {
		report("usage", (const char *const[]){"to consume and count them: --ack --idle 2s", LOOK_HINT, KEEP_HINT, NULL},
			"stream '%s' is only in memory, so the records that '%s' discards may be lost", source->name, sink);
		consume_finish(consume, EXIT_USAGE);
	} else if (!source->has_producer && refuses_ambiguity()) {
		check_typed(consume, fact);
	}
	if (consume->done || !fact->about.is_spool || source->is_drained || !may_delete(consume) || consume->worker.is_on ||
		(is_processing(consume) && !selects(consume)))
		return;
	if (selects(consume) || isatty(consume->settings.count == 0 && is_volatile() ? STDERR_FILENO : STDOUT_FILENO))
		warn(DRAIN_TEXT, source->name);
	source->is_drained = true;
}

void mismatch_check_stream(const char *name)
{
	struct stat file;

	if (options_has_word("sh bash python python3 perl echo cat xargs", name) ||
		(strchr(name, '/') && stat(name, &file) == 0 && S_ISREG(file.st_mode) && access(name, X_OK) == 0))
		refuse_or_warn("'%s' counts as a stream; put -- before a command, or name such a stream first", name);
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
		warn("stream '%s' has no retained record, but --ack --idle 2s consumes any that wait; " KEEP_HINT,
			source->name);
}
