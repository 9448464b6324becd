/* too_long.c - see too_long.h. */
#include "cmd/mosaik-produce/too_long.h"

#include "cmd/options/options.h"

void too_long_warn(const struct record_reader *reader, uint64_t *warned)
{
	struct long_records found = record_reader_long(reader);
	uint64_t count = found.skipped + found.cut;

	if (count == 0 || count / 10 < *warned)
		return;
	*warned = count;
	warn("%s: %s (%llu such records so far)", record_reader_where(reader),
		found.last_is_cut ? "it is truncated" : "it is skipped", (unsigned long long)count);
}

void too_long_print_total(const struct record_reader *reader)
{
	struct long_records found = record_reader_long(reader);

	if (found.skipped + found.cut > 0)
		warn("of the records over --max-record, %llu were skipped and %llu were truncated",
			(unsigned long long)found.skipped, (unsigned long long)found.cut);
}
