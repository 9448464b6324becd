/* command_style.c - see command_style.h. */
#include "program/lease/command_style.h"

#include <string.h>

#include "program/options/options.h"
#include "core/base/minmax.h"
#include "core/base/text.h"

#define STATUSES 256

/* Returns false unless the list has only statuses of failures, and at least one. */
static bool read_statuses(const char *list, bool out[STATUSES])
{
	struct bytes rest = bytes_of_text(list);
	uint64_t status;

	do {
		if (!text_number(text_take(&rest, ","), STATUSES - 1, &status) || status == 0)
			return false;
		out[status] = true;
	} while (rest.size > 0);
	return true;
}

static void check_batch(const struct command_style *style, enum framing framing, uint64_t parallel)
{
	if (framing == FRAMING_RAW || framing == FRAMING_WHOLE)
		usage_error("--batch cannot be used with -F %s, which does not separate records", framing_name(framing));
	if (style->batch.size > BATCH_HELD_MAX / u64_max(parallel, 1))
		usage_error("--batch times -P must be at most %d", BATCH_HELD_MAX);
	if (style->batch.wait == MSEC_NEVER)
		usage_error("--batch-wait must be finite, or the last records would never run");
}

void command_style_settle(struct command_style *style, enum framing framing, uint64_t parallel)
{
	bool statuses[STATUSES] = {false};

	if (style->reject_on != NULL && !read_statuses(style->reject_on, statuses))
		usage_error("--reject-on: '%s' is not a list of exit statuses from 1 to 255, such as 65,66", style->reject_on);
	if (style->batch.size > 0)
		check_batch(style, framing, parallel);
	if (framing == FRAMING_LINES || framing == FRAMING_NULL)
		style->batch.delimiter = bytes_of(framing == FRAMING_LINES ? "\n" : "", 1);
}

bool command_style_rejects(const struct command_style *style, int status)
{
	bool statuses[STATUSES] = {false};

	return style->reject_on != NULL && read_statuses(style->reject_on, statuses) && statuses[status % STATUSES];
}

uint64_t command_style_records(const struct command_style *style)
{
	return u64_max(style->batch.size, 1);
}

enum framing command_style_framing(const struct command_style *style, enum framing framing, struct bytes record)
{
	if (style->argument || style->protocol != WORKER_NONE)
		return framing == FRAMING_JSON ? FRAMING_JSON : FRAMING_RAW;
	if (framing != FRAMING_LINES || record.size == 0)
		return framing;
	return record.data[record.size - 1] == '\n' || memchr(record.data, '\0', record.size) ? FRAMING_RAW : FRAMING_LINES;
}

const char *command_style_frame_batched(const struct command_style *style, enum framing framing, struct bytes record,
	const struct record_origin *origin, struct buffer *out)
{
	struct bytes delimiter = style->batch.delimiter;

	if (batch_would_split(&style->batch, record))
		return framing == FRAMING_LINES ? "it contains a line feed, so a batch would split it; use -0 or -F json"
						: "it contains a NUL byte, so a batch with -0 would split it; use -F json";
	record.size -= delimiter.size > 0 && record.size > 0 && record.data[record.size - 1] == delimiter.data[0];
	return record_frame(framing, record, origin, out) == OK ? NULL : "it is too large for its framing";
}
