/* resume.c - see resume.h. */
#include "cmd/mosaik-consume/resume.h"

#include <inttypes.h>

struct consumer_options resume_begin(struct consume *consume, const struct consumer_options *reader)
{
	if (consume->settings.cursor.offset == 0)
		return *reader;
	consume->resume = (struct consume_resume){.phase = RESUME_CHECKING, .reader = *reader};
	return cursor_check_options(reader, consume->settings.cursor);
}

static void report_rollback(struct consume *consume, const struct streams_fact *fact, enum cursor_verdict verdict)
{
	const struct consume_source *source = &consume->source[0];
	const char *hints[] = {"read again from a time or from 'begin', and discard what was derived from the lost records",
		NULL};

	if (id_is_zero(&fact->replica) && node_producers_listed(consume_node(consume), source->consumer) > 1)
		report("unchecked", NULL,
			"stream '%s' has several producers; give --producer with the one that the cursor came from",
			source->name);
	else
		report("rolled-back", hints,
			"stream '%s' was rolled back or replaced: the record before the cursor, at offset %" PRIu64 ", %s",
			source->name, consume->settings.cursor.offset - 1,
			verdict == CURSOR_REMOVED ? "no longer exists" : "has changed");
	consume_finish(consume, EXIT_DATA);
}

static void report_unchecked(struct consume *consume, enum cursor_verdict verdict)
{
	static const char *const why[] = {[CURSOR_NOT_RETAINED] = "the record before it is no longer retained",
		[CURSOR_OVERSIZED] = "the record before it exceeds --max-record"};

	if (consume->settings.strict) {
		report("unchecked", NULL, "the cursor cannot be checked for a rollback (--strict): %s", why[verdict]);
		consume_finish(consume, EXIT_DATA);
	} else {
		warn("the cursor cannot be checked for a rollback: %s; continuing at its offset", why[verdict]);
	}
}

static void start_reader(struct consume *consume)
{
	struct consume_source *source = &consume->source[0];
	msec now = runtime_now(consume->session.runtime);

	node_part_all(consume_node(consume), source->consumer, &(struct parting){.content = true});
	node_stop_consuming(consume_node(consume), now, source->consumer);
	settings_update_ages(&consume->settings, runtime_wall(consume->session.runtime), &consume->resume.reader);
	source->consumer = node_consume(consume_node(consume), now, source->name, &consume->resume.reader);
	consume->last_record_at = now;
}

static bool on_check_fact(struct consume *consume, const struct streams_fact *fact)
{
	enum cursor_verdict verdict = cursor_check_judge(consume->settings.cursor, fact);

	if (fact->kind == CONSUMER_SUBSCRIBED)
		consume->resume.run = fact->run;
	if (verdict == CURSOR_UNDECIDED)
		return fact->kind == CONSUMER_SUBSCRIBED;
	blob_drop(fact->message);
	consume->resume.phase = verdict == CURSOR_MATCHES ? RESUME_SUBSCRIBING : RESUME_DONE;
	if (verdict == CURSOR_MATCHES)
		consume->counted = fact->peer;
	else if (verdict == CURSOR_REMOVED || verdict == CURSOR_CHANGED)
		report_rollback(consume, fact, verdict);
	else
		report_unchecked(consume, verdict);
	if (!consume->done)
		start_reader(consume);
	return true;
}

bool resume_on_fact(struct consume *consume, const struct streams_fact *fact)
{
	struct consume_resume *resume = &consume->resume;

	if (resume->phase == RESUME_CHECKING)
		return on_check_fact(consume, fact);
	if (resume->phase == RESUME_DONE || fact->kind != CONSUMER_SUBSCRIBED || !id_equal(&fact->peer, &consume->counted))
		return false;
	resume->phase = RESUME_DONE;
	if (fact->run != resume->run || fact->sequence < consume->settings.cursor.offset) {
		report("unchecked", NULL, "stream '%s' was restarted during the check of the cursor; run the command again",
			consume->source[0].name);
		consume_finish(consume, EXIT_TEMPORARY);
	}
	return false;
}
