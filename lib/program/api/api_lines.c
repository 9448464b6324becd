/*
 * api_lines.c - see api_lines.h.
 */
#include "program/api/api_lines.h"

#include <inttypes.h>
#include <strings.h>

#include "core/base/text.h"
#include "core/wire/cbor.h"
#include "streams/replica/stream_batch.h"

#define GZIP_MAGIC "\x1F\x8B"

static bool skip_any_case(struct bytes *rest, const char *prefix)
{
	size_t size = strlen(prefix);

	if (rest->size < size || strncasecmp((const char *)rest->data, prefix, size) != 0)
		return false;
	*rest = bytes_of(rest->data + size, rest->size - size);
	return true;
}

/* Such as application/gzip, application/x-gzip and application/json+gzip. */
static bool is_gzip(struct bytes media)
{
	const size_t size = strlen("gzip");

	return media.size > size && strncasecmp((const char *)media.data + media.size - size, "gzip", size) == 0;
}

static bool has_wide_charset(struct bytes parameters)
{
	while (parameters.size > 0) {
		struct bytes parameter = text_trim(text_take(&parameters, ";"), TEXT_SPACE);

		if (!skip_any_case(&parameter, "charset="))
			continue;
		parameter = text_trim(parameter, "\"");
		if (skip_any_case(&parameter, "utf-16") || skip_any_case(&parameter, "utf-32"))
			return true;
	}
	return false;
}

bool api_lines_check_type(const char *type, bool is_inflated, struct bytes body, struct api_error *error)
{
	struct bytes rest = bytes_of_text(type ? type : "");

	if (is_gzip(text_trim(text_take(&rest, ";"), TEXT_SPACE)) && (!is_inflated || text_starts_with(body, GZIP_MAGIC)))
		return api_fail(error, 415, "http", "a gzip file has no lines; send it with Content-Encoding: gzip");
	return !has_wide_charset(rest) ||
		api_fail(error, 415, "http", "UTF-16 and UTF-32 cannot be split into lines; convert the body to UTF-8");
}

bool api_lines_count(struct bytes body, uint64_t *count, struct api_error *error)
{
	for (*count = 0; body.size > 0; ++*count)
		if (text_take(&body, "\n").size > STREAM_RECORD_MAX)
			return api_fail(error, 413, "too-large", "line %" PRIu64 " exceeds the limit of %u bytes", *count + 1,
				STREAM_RECORD_MAX);
	return *count > 0 || api_fail(error, 400, "usage", "the body has no line");
}

uint64_t api_lines_take_part(struct bytes *rest, struct buffer *records)
{
	uint64_t count = 0;

	for (struct bytes after = *rest; after.size > 0; *rest = after, count++) {
		struct bytes line = text_take(&after, "\n");
		uint8_t head[CBOR_HEAD_MAX];

		if (records->size + cbor_bytes_head(head, line.size) + line.size > STREAM_BATCH_MAX)
			break;
		cbor_put_bytes(records, line);
	}
	ASSERT(count > 0);
	return count;
}
