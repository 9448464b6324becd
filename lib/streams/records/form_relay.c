/* form_relay.c - see form_relay.h. */
#include "streams/records/form_relay.h"

struct relayed_form form_relay_add(struct form_relay *relay, const struct id *sender, struct form_span span, uint64_t first,
	uint64_t end)
{
	enum record_form form = record_form_at(span, first, end);
	struct relayed_form relayed = {form == RECORD_FORM_MIXED ? RECORD_FORM_UNKNOWN : form, .start = 0};

	if (form != RECORD_FORM_RAW) {
		relay->state = RELAY_OTHER;
	} else if (span.start >= first && span.start < end) {
		relay->state = RELAY_FROM_START;
		relayed.start = span.start - first;
	} else if (first == span.first) {
		relay->state = RELAY_FROM_START;
	} else if (relay->state != RELAY_OTHER && id_equal(&relay->sender, sender) && first == relay->next) {
		relayed.start = FORM_RELAY_CONTINUES;
	} else {
		relay->state = RELAY_FRAGMENT;
	}
	relay->sender = *sender;
	relay->next = end;
	return relayed;
}

bool form_relay_is_complete(const struct form_relay *relay, const struct id *sender, struct form_span span)
{
	return relay->state == RELAY_FROM_START && id_equal(&relay->sender, sender) && span.done == relay->next;
}
