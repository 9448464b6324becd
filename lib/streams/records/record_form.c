/* record_form.c - see record_form.h. */
#include "streams/records/record_form.h"

#include <string.h>

#include "core/base/minmax.h"
#include "core/wire/cbor.h"
#include "streams/records/records.h"

/* Only the start of a batch is examined, so that the cost stays small. */
#define SAMPLE_RECORDS 16
#define SAMPLE_BYTES 4096 /* of each record */

void record_form_extend(struct form_span *span, enum record_form form, uint64_t offset)
{
	if (span->form != form || span->end < offset)
		*span = (struct form_span){form, offset, .start = offset};
	span->end = UINT64_MAX;
}

enum record_form record_form_at(struct form_span span, uint64_t first, uint64_t end)
{
	if (span.form == RECORD_FORM_UNKNOWN || u64_max(first, span.first) >= u64_min(end, span.end))
		return RECORD_FORM_UNKNOWN;
	return first >= span.first && end <= span.end ? span.form : RECORD_FORM_MIXED;
}

uint64_t record_form_boundary(struct form_span span, uint64_t offset)
{
	return offset < span.first ? span.first : offset < span.end ? span.end : UINT64_MAX;
}

/* Returns the number of records that were examined, or 0 if one cannot be a line of text. */
static size_t count_text_lines(struct bytes records)
{
	struct bytes record;
	size_t count = 0;

	for (; count < SAMPLE_RECORDS && records_next(&records, &record); count++) {
		size_t size = u64_min(record.size, SAMPLE_BYTES);

		if (size > 0 && (memchr(record.data, '\n', size) || memchr(record.data, '\0', size)))
			return 0;
	}
	return count;
}

enum form_verdict record_form_judge(enum record_form sent, enum record_form output, struct bytes records)
{
	if (output == RECORD_FORM_DELIMITED)
		return FORM_MATCHES;
	if (output == RECORD_FORM_LINES || output == RECORD_FORM_NULL)
		return sent == RECORD_FORM_RAW ? FORM_ADDS_SEPARATORS : FORM_MATCHES;
	if (output != RECORD_FORM_UNKNOWN) {
		if (sent == RECORD_FORM_LINES || sent == RECORD_FORM_NULL)
			return sent == RECORD_FORM_LINES ? FORM_DROPS_LINE_FEEDS : FORM_DROPS_NULS;
		return sent == RECORD_FORM_UNKNOWN && count_text_lines(records) > 1 ? FORM_MAY_DROP_LINE_FEEDS : FORM_MATCHES;
	}
	if (sent == RECORD_FORM_RAW)
		return FORM_NEEDS_RAW;
	if (sent == RECORD_FORM_WHOLE || sent == RECORD_FORM_MIXED)
		return FORM_ADDS_SEPARATORS;
	return count_text_lines(records) == 0 ? FORM_MAY_ADD_LINE_FEEDS : FORM_MATCHES;
}

bool record_form_equal(struct form_span a, struct form_span b)
{
	return a.form == b.form && a.first == b.first && a.end == b.end && a.start == b.start && a.done == b.done;
}

void record_form_put_span(struct buffer *out, struct form_span span)
{
	cbor_put_array(out, 5);
	cbor_put_uint(out, span.form);
	cbor_put_uint(out, span.first);
	cbor_put_uint(out, span.end);
	cbor_put_uint(out, span.start);
	cbor_put_uint(out, span.done);
}

struct form_span record_form_get_span(struct cbor *in)
{
	bool has_input = cbor_array(in, 5) == 5;
	struct form_span span = {.form = (enum record_form)cbor_uint_up_to(in, RECORD_FORM_NULL)};

	span.first = cbor_uint(in);
	span.end = cbor_uint(in);
	span.start = has_input ? cbor_uint(in) : span.first;
	span.done = has_input ? cbor_uint(in) : 0;
	return span;
}
