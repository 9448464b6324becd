/*
 * refusals.h - what producers answer when they do not serve us. They are asked again and again; the user is told once, until
 * the answer changes.
 */
#ifndef CONSUME_REFUSALS_H
#define CONSUME_REFUSALS_H

#include "core/base/table.h"
#include "node/node.h"

struct refusals {
	struct id_table told;            /* peer -> the answer that the user was told */
	bool not_allowed;                /* some producer did not allow us to subscribe */
	enum error bar;                  /* why we last refused a producer's host certificate; OK: we have not */
	const char *barred_stream;
};

/* For each CONSUMER_LOST. Remembers that we have refused the producer's host, if so. */
void refusals_hear_access(struct refusals *refusals, const struct streams_fact *lost, const char *stream);
/* For a consumer that was never served: returns whether it has refused a producer, and prints an error then. */
bool refusals_report_barred(const struct refusals *refusals);
/* Tells the user if CONSUMER_LOST is a refusal, and returns whether it is. */
bool refusals_hear(struct refusals *refusals, const struct streams_fact *lost);
void refusals_forget(struct refusals *refusals, const struct id *peer);  /* it serves us now */
void refusals_free(struct refusals *refusals);

#endif
