/*
 * record_form.h - how an input was cut into records, and whether a consumer's output restores its bytes.
 *
 * A stream reports the form only of records for which it is certain. A spool can mix several inputs, and 0.4 reports nothing,
 * so other records are judged by their content. That may cause a warning, but never changes the output.
 */
#ifndef RECORDS_RECORD_FORM_H
#define RECORDS_RECORD_FORM_H

#include "core/base/bytes.h"

struct cbor;

/* The numbers are sent and stored, except RECORD_FORM_MIXED. */
enum record_form {
	RECORD_FORM_UNKNOWN,
	RECORD_FORM_LINES,
	RECORD_FORM_RAW, /* parts of a byte stream */
	RECORD_FORM_WHOLE,
	RECORD_FORM_DELIMITED, /* any other framing */
	RECORD_FORM_NULL,
	RECORD_FORM_MIXED,
	RECORD_FORM_END /* only in DECLARE: the publisher's input is complete */
};

/* The records from offset `first` up to `end` have this form. */
struct form_span {
	enum record_form form;
	uint64_t first, end; /* end is UINT64_MAX while new records have the form too */
	uint64_t start, done; /* of the latest raw input: its first offset, and its end if it is complete, or else 0 */
};

enum form_verdict {
	FORM_MATCHES,
	FORM_NEEDS_RAW, /* write the records without separators */
	FORM_ADDS_SEPARATORS,
	FORM_DROPS_LINE_FEEDS,
	FORM_DROPS_NULS,
	FORM_MAY_ADD_LINE_FEEDS,
	FORM_MAY_DROP_LINE_FEEDS
};

/* Records of this form follow from `offset` on. They extend the span if it reaches there. */
void record_form_extend(struct form_span *span, enum record_form form, uint64_t offset);
/* Returns the form of the records from offset `first` up to `end`. */
enum record_form record_form_at(struct form_span span, uint64_t first, uint64_t end);
uint64_t record_form_boundary(struct form_span span, uint64_t offset); /* where the form changes next; UINT64_MAX: never */
/* output: RECORD_FORM_UNKNOWN if the user chose none, which means lines. records: as in records.h. */
enum form_verdict record_form_judge(enum record_form sent, enum record_form output, struct bytes records);

bool record_form_equal(struct form_span a, struct form_span b);
void record_form_put_span(struct buffer *out, struct form_span span); /* as one CBOR item */
struct form_span record_form_get_span(struct cbor *in);

#endif
