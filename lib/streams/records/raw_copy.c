/* raw_copy.c - see raw_copy.h. */
#include "streams/records/raw_copy.h"

static bool has_separators(const struct raw_copy *copy)
{
	return copy->output != RECORD_FORM_UNKNOWN && copy->output != RECORD_FORM_RAW && copy->output != RECORD_FORM_WHOLE;
}

static enum copy_state judge(const struct raw_copy *copy, const struct id *sender, struct form_span span, uint64_t first,
	uint64_t end)
{
	enum record_form form = record_form_at(span, first, end);
	bool is_open = copy->state == COPY_OPEN, is_joined = copy->output != RECORD_FORM_UNKNOWN && !copy->is_split;

	if (form != RECORD_FORM_RAW && is_open && !copy->is_split)
		return COPY_MIXED;
	if (form == RECORD_FORM_WHOLE && is_joined && !copy->is_filtered && (copy->state != COPY_EMPTY || end - first > 1))
		return COPY_MIXED;
	/* If another input has replaced or closed the stream's range, these records may be a fragment. */
	if (form != RECORD_FORM_RAW)
		return is_joined && form != span.form ? COPY_UNVERIFIED : COPY_OTHER;
	if (copy->is_filtered)
		return COPY_FILTERED;
	if (copy->is_split)
		return end - first == 1 && (first == span.first || first == span.start) ? COPY_OPEN : COPY_SPLIT;
	if (copy->state == COPY_OTHER || (is_open && !id_equal(&copy->sender, sender)) ||
		(copy->first < span.start && end > span.start))
		return COPY_MIXED;
	return (is_open ? first == copy->next : first == span.first || first == span.start) ? COPY_OPEN : COPY_LACKS_PART;
}

bool raw_copy_add(struct raw_copy *copy, const struct id *sender, struct form_span span, uint64_t first, uint64_t end)
{
	if (copy->state >= COPY_FILTERED || has_separators(copy))
		return false;
	if (copy->state != COPY_OPEN)
		copy->first = first;
	copy->state = judge(copy, sender, span, first, end);
	copy->sender = *sender;
	copy->next = end;
	copy->done = span.done;
	return copy->state >= COPY_FILTERED;
}

/* An output that stays empty lacks the input with which the stream ends. */
void raw_copy_update(struct raw_copy *copy, const struct id *sender, struct form_span span, uint64_t end)
{
	if (copy->state == COPY_EMPTY ? span.done >= end : id_equal(&copy->sender, sender))
		copy->done = span.done;
}

bool raw_copy_is_unfinished(const struct raw_copy *copy)
{
	return !has_separators(copy) && (copy->state == COPY_EMPTY || copy->state == COPY_OPEN) && copy->next != copy->done;
}
