/* too_long.c - see too_long.h. */
#include "cmd/mosaik-produce/too_long.h"

#include "cmd/shared/options/options.h"

const char *const too_long_hints[] = {"--on-long skip drops such records, and --on-long cut truncates them",
	"--max-record raises the limit, with --replicated to at most 1023K", NULL};

void too_long_warn(struct long_records found, const char *where, uint64_t *warned)
{
	uint64_t count = found.skipped + found.cut;

	if (count == 0 || count / 10 < *warned)
		return;
	*warned = count;
	warn("%s: %s (%llu such records so far)", where, found.last_is_cut ? "it is truncated" : "it is skipped",
		(unsigned long long)count);
}

bool too_long_next_batch(struct record_reader *reader, uint64_t *warned, const char *suffix, struct blob **batch,
	uint64_t *count)
{
	enum error error = record_reader_batch(reader, batch, count);
	const char *member = record_reader_take_unknown_member(reader);

	if (member)
		warn("the member \"%s\" is dropped, because -j sends only \"data\" or \"data_b64\"; "
		     "omit -j to send whole lines",
			member);
	too_long_warn(record_reader_long(reader), record_reader_where(reader), warned);
	if (error != OK)
		report("framing", error == ERROR_FRAME_TOO_LARGE ? too_long_hints : NULL, "%s%s", record_reader_where(reader),
			suffix);
	return error == OK;
}

void too_long_print_total(struct long_records found)
{
	if (found.skipped + found.cut > 0)
		warn("of the records over --max-record, %llu were skipped and %llu were truncated",
			(unsigned long long)found.skipped, (unsigned long long)found.cut);
}
