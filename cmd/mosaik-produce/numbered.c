/* numbered.c - see numbered.h. */
#include "cmd/mosaik-produce/numbered.h"

#include <inttypes.h>
#include <string.h>

#include "program/options/exit.h"

void numbered_check_options(const struct produce_settings *settings)
{
	if (!settings->as)
		return;
	if (!stream_mark_is_name(bytes_of_text(settings->as)))
		usage_error("--as: the name must have 1 to %d bytes of printable UTF-8", STREAM_MARK_NAME_MAX);
	if (settings->number_by[0] == '\0')
		usage_error("--number-by needs the name of a JSON field");
	if (settings->after_mark > NUMBERING_MAX)
		usage_error("--after-mark: a mark is at most %" PRIu64, NUMBERING_MAX);
	if (settings->common.framing == FRAMING_RAW || strcmp(settings->on_long_text, "cut") == 0)
		usage_error("--number-by needs whole JSON objects, so it cannot be used with -F raw or --on-long cut");
}

void numbered_report(const struct forwarder *forwarder, const struct produce_settings *settings, const char *stream,
	bool is_finished)
{
	const struct appender *appender = &forwarder->appender;
	char fault[NUMBERING_TEXT_SIZE];

	if (forwarder->numbering.fault != NUMBERING_OK) {
		numbering_describe(&forwarder->numbering, fault);
		report("number", NULL, "%s", fault);
	}
	if (appender->phase == APPENDER_MARK_FELL)
		report("mismatch", NULL,
			"the mark of '%s' in stream '%s' is only %" PRIu64
			", so this input could leave a gap; publish again from that mark",
			settings->as, stream, appender->mark.number);
	else if (appender->phase == APPENDER_MARKS_FULL)
		report("full", NULL, "stream '%s' " STREAM_MARKS_ARE_FULL, stream, STREAM_MARKS_MAX);
	else if (!is_finished && appender->phase == APPENDER_SENDING)
		report("stopped", NULL, "%" PRIu64 " records were confirmed, and the mark of '%s' is at least %" PRIu64,
			appender->confirmed, settings->as, appender->mark.number);
	if (appender->skipped > 0)
		inform("skipped %" PRIu64 " records that were not above the mark of '%s', which is now %" PRIu64,
			appender->skipped, settings->as, appender->mark.number);
}
