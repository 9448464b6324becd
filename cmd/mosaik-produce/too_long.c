/* too_long.c - see too_long.h. */
#include "cmd/mosaik-produce/too_long.h"

#include "program/options/options.h"
#include "streams/replica/stream_batch.h"

static const char *effect_of_error(const struct produce_settings *settings)
{
	return settings->enqueue ? "; nothing was enqueued" : "";
}

static const char *limit_advice(const struct produce_settings *settings)
{
	if (!settings->replicated)
		return settings->max_record < RECORD_SIZE_LIMIT ? ", or raise --max-record" : "";
	return settings->max_record < STREAM_RECORD_MAX ? ", or raise --max-record to at most 1023K"
							: ", because a replicated stream accepts no larger record";
}

void too_long_report(const struct produce_settings *settings, const char *where)
{
	report("framing", NULL, "%s; use --on-long skip%s%s%s", where, settings->as ? "" : " or cut", limit_advice(settings),
		effect_of_error(settings));
}

void too_long_warn(struct long_records found, const char *where, uint64_t *warned)
{
	uint64_t count = found.skipped + found.cut;

	if (count == 0 || count / 10 < *warned)
		return;
	*warned = count;
	warn("%s: %s (%llu such records so far)", where, found.last_is_cut ? "it is truncated" : "it is skipped",
		(unsigned long long)count);
}

bool too_long_next_batch(struct record_reader *reader, uint64_t *warned, const struct produce_settings *settings,
	struct blob **batch, uint64_t *count)
{
	enum error error = record_reader_batch(reader, batch, count);

	too_long_warn(record_reader_long(reader), record_reader_where(reader), warned);
	if (error == ERROR_FRAME_TOO_LARGE)
		too_long_report(settings, record_reader_where(reader));
	else if (error != OK)
		report("framing", NULL, "%s%s", record_reader_where(reader), effect_of_error(settings));
	return error == OK;
}

void too_long_print_total(struct long_records found)
{
	if (found.skipped + found.cut > 0)
		warn("of the records over --max-record, %llu were skipped and %llu were truncated",
			(unsigned long long)found.skipped, (unsigned long long)found.cut);
}
