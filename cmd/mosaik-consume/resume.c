/* resume.c - see resume.h. */
#include "cmd/mosaik-consume/resume.h"

#include <inttypes.h>

struct consumer_options resume_begin(struct consume_program *program, const struct consumer_options *reader)
{
	if (program->settings.cursor.offset == 0)
		return *reader;
	program->resume = (struct consume_resume){.phase = RESUME_CHECKING, .reader = *reader};
	return cursor_check_options(reader, program->settings.cursor);
}

static void report_rollback(struct consume_program *program, const struct streams_fact *fact, enum cursor_verdict verdict)
{
	const struct consume_source *source = &program->machine.source[0];
	const char *hints[] = {"read again from a time or from 'begin', and discard what was derived from the lost records",
		NULL};

	if (id_is_zero(&fact->replica) && node_producers_listed(program_node(program), source->consumer) > 1)
		report("unchecked", NULL,
			"stream '%s' has several producers; give --producer with the one that the cursor came from",
			source->name);
	else
		report("rolled-back", hints,
			"stream '%s' was rolled back or replaced: the record before the cursor, at offset %" PRIu64 ", %s",
			source->name, program->settings.cursor.offset - 1,
			verdict == CURSOR_REMOVED ? "no longer exists" : "has changed");
	consume_finish(&program->machine, EXIT_DATA);
}

static void report_unchecked(struct consume_program *program, enum cursor_verdict verdict)
{
	static const char *const why[] = {[CURSOR_NOT_RETAINED] = "the record before it is no longer retained",
		[CURSOR_OVERSIZED] = "the record before it exceeds --max-record"};

	if (program->settings.strict) {
		report("unchecked", NULL, "the cursor cannot be checked for a rollback (--strict): %s", why[verdict]);
		consume_finish(&program->machine, EXIT_DATA);
	} else {
		warn("the cursor cannot be checked for a rollback: %s; continuing at its offset", why[verdict]);
	}
}

static void start_reader(struct consume_program *program, const struct id *producer)
{
	settings_update_ages(&program->settings, runtime_wall(program->session.runtime), &program->resume.reader);
	consume_resubscribe(&program->machine, &program->resume.reader, producer);
}

static bool on_check_fact(struct consume_program *program, const struct streams_fact *fact)
{
	enum cursor_verdict verdict = cursor_check_judge(program->settings.cursor, fact);

	if (fact->kind == CONSUMER_SUBSCRIBED)
		program->resume.run = fact->run;
	if (verdict == CURSOR_UNDECIDED)
		return fact->kind == CONSUMER_SUBSCRIBED;
	blob_drop(fact->message);
	program->resume.phase = verdict == CURSOR_MATCHES ? RESUME_SUBSCRIBING : RESUME_DONE;
	if (verdict == CURSOR_REMOVED || verdict == CURSOR_CHANGED)
		report_rollback(program, fact, verdict);
	else if (verdict != CURSOR_MATCHES)
		report_unchecked(program, verdict);
	if (consume_is_reading(&program->machine))
		start_reader(program, verdict == CURSOR_MATCHES ? &fact->peer : NULL);
	return true;
}

bool resume_on_fact(struct consume_program *program, const struct streams_fact *fact)
{
	struct consume_resume *resume = &program->resume;

	if (resume->phase == RESUME_CHECKING)
		return on_check_fact(program, fact);
	if (resume->phase == RESUME_DONE || fact->kind != CONSUMER_SUBSCRIBED ||
		!id_equal(&fact->peer, &program->machine.counted))
		return false;
	resume->phase = RESUME_DONE;
	if (fact->run != resume->run || fact->sequence < program->settings.cursor.offset) {
		report("unchecked", NULL, "stream '%s' was restarted during the check of the cursor; run the command again",
			program->machine.source[0].name);
		consume_finish(&program->machine, EXIT_TEMPORARY);
	}
	return false;
}
