/* too_long.c - see too_long.h. */
#include "cmd/mosaik-produce/too_long.h"

#include "cmd/options/options.h"

/* Warns about the 1st, 10th, 100th ... such record, because a log may be full of them. */
static void warn_of_record(const struct record_reader *reader, uint64_t *warned)
{
	struct long_records found = record_reader_long(reader);
	uint64_t count = found.skipped + found.cut;

	if (count == 0 || count / 10 < *warned)
		return;
	*warned = count;
	warn("%s: %s (%llu such records so far)", record_reader_where(reader),
		found.last_is_cut ? "it is truncated" : "it is skipped", (unsigned long long)count);
}

bool too_long_next_batch(struct record_reader *reader, uint64_t *warned, const char *suffix, struct blob **batch,
	uint64_t *count)
{
	static const char *const hints[] = {"--on-long skip drops such records, and --on-long cut truncates them",
		"--max-record raises the limit", NULL};
	enum error error = record_reader_batch(reader, batch, count);

	warn_of_record(reader, warned);
	if (error != OK)
		report("framing", error == ERROR_FRAME_TOO_LARGE ? hints : NULL, "%s%s", record_reader_where(reader), suffix);
	return error == OK;
}

void too_long_print_total(const struct record_reader *reader)
{
	struct long_records found = record_reader_long(reader);

	if (found.skipped + found.cut > 0)
		warn("of the records over --max-record, %llu were skipped and %llu were truncated",
			(unsigned long long)found.skipped, (unsigned long long)found.cut);
}
