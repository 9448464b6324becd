/*
 * form_relay.h - gives the records that a collector copies from several senders the form that they had there.
 *
 * A raw input stays one input only while its records arrive in sequence, with no others in between. It is complete only if that
 * holds from its start to its end. Otherwise the parts are separate inputs, which a consumer does not take for a whole file.
 */
#ifndef RECORDS_FORM_RELAY_H
#define RECORDS_FORM_RELAY_H

#include "core/base/id.h"
#include "streams/records/record_form.h"

#define FORM_RELAY_CONTINUES UINT64_MAX

/* Zero-initialised is valid. */
struct form_relay {
	enum { RELAY_OTHER, RELAY_FRAGMENT, RELAY_FROM_START } state; /* of the last record; OTHER: it is not raw */
	struct id sender;
	uint64_t next; /* the sender's offset after that record */
};

struct relayed_form {
	enum record_form form;
	uint64_t start; /* the index of the record in the batch at which an input starts, or FORM_RELAY_CONTINUES */
};

/* For each batch, in the order of the copy. span, first, end: by the offsets of the sender. */
struct relayed_form form_relay_add(struct form_relay *relay, const struct id *sender, struct form_span span, uint64_t first,
	uint64_t end);
/* Whether this span of a sender shows that the batches so far end with a whole raw input. */
bool form_relay_is_complete(const struct form_relay *relay, const struct id *sender, struct form_span span);

#endif
