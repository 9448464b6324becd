/*
 * messages.h - prints the warnings and the outcome of mosaik-produce. protocol/outcome.h decides the outcome.
 */
#ifndef PRODUCE_MESSAGES_H
#define PRODUCE_MESSAGES_H

#include "cmd/mosaik-produce/settings.h"
#include "disk/journal/journal.h"
#include "client/publish/spool.h"

struct runtime;

struct messages {
	const struct runtime *runtime; /* borrowed */
	const struct produce_settings *settings;
	uint64_t refused; /* refused subscription attempts */
	bool is_closing;  /* the producer is disconnecting its consumers */
	bool has_lost_files; /* of the journal */
	bool has_retention; /* of the journal */
	bool is_inbox_quiet; /* the warning about late records in the inbox was printed, or a signal made it pointless */
};

/* Prints a warning if the fact needs one. */
void messages_on_fact(struct messages *messages, msec now, const struct streams_fact *fact);
void messages_on_journal(const struct journal_notice *notice);
void messages_on_spool(void *self, struct spool_notice notice); /* self: a struct messages */
void messages_report_no_consumer(const struct produce_settings *settings, const char *stream, size_t connected);

/*
 * Prints the outcome and returns the exit status. status: EXIT_YES if the work is over, so that the outcome decides; otherwise
 * the reason to exit, which is returned.
 */
int messages_print_outcome(const struct messages *messages, msec now, const struct producer *producer,
	const struct stream_outcome *outcome, int status);
/* Prints what the producer is waiting for. For use when the input has ended and no consumer has connected for a while. */
void messages_warn_lingering(const struct producer *producer);

#endif
