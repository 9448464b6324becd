/* raw_copy.c - see raw_copy.h. */
#include "streams/records/raw_copy.h"

static enum copy_state judge(const struct raw_copy *copy, const struct raw_part *part)
{
	bool is_first = copy->state == COPY_EMPTY;

	if (copy->is_filtered)
		return COPY_FILTERED;
	if (copy->is_split && (!is_first || part->end - part->first > 1))
		return COPY_SPLIT;
	if (!is_first && !id_equal(&copy->origin, &part->origin))
		return COPY_MIXED;
	return part->first == (is_first || part->start > copy->next ? part->start : copy->next) ? COPY_OPEN : COPY_LACKS_PART;
}

bool raw_copy_add(struct raw_copy *copy, const struct raw_part *part)
{
	if (copy->state >= COPY_FILTERED)
		return false;
	copy->state = judge(copy, part);
	copy->sender = part->sender;
	copy->origin = part->origin;
	copy->next = part->end;
	return copy->state >= COPY_FILTERED;
}

void raw_copy_end(struct raw_copy *copy, const struct id *sender)
{
	if (copy->state == COPY_OPEN && id_equal(&copy->sender, sender))
		copy->state = COPY_ENDED;
}
