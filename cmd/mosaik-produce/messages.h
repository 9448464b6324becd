/*
 * messages.h - what mosaik-produce prints about its consumers and about the outcome. It decides nothing: see streams/outcome.h.
 */
#ifndef PRODUCE_MESSAGES_H
#define PRODUCE_MESSAGES_H

#include "cmd/mosaik-produce/settings.h"

struct messages {
	const struct produce_settings *settings;
	uint64_t refused; /* consumers, each time they tried */
	bool is_closing;  /* the producer is disconnecting its consumers */
};

/* Prints a warning if the fact needs one. */
void messages_hear(struct messages *messages, msec now, const struct streams_fact *fact);

/*
 * Prints the outcome and returns the exit status. status: EXIT_YES if the work is over, so that the outcome decides; otherwise
 * the reason to exit, which is returned.
 */
int messages_sum_up(const struct messages *messages, msec now, const struct producer *producer,
	const struct stream_outcome *outcome, int status);
/* The input has ended, and no consumer has connected for a while: says what the producer waits for. */
void messages_tell_lingering(const struct producer *producer);

#endif
