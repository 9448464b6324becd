/* spool_report.h - measures a spool, its inbox and its follower for client/publish/spool_holders.h. */
#ifndef PRODUCE_SPOOL_REPORT_H
#define PRODUCE_SPOOL_REPORT_H

#include "cmd/mosaik-produce/file_input.h"
#include "client/publish/spool_holders.h"
#include "disk/journal/inbox_census.h"

#define FAULT_WITHIN 5000 /* msec to find an expected server, and to report a fault to it */

struct session;

struct spool_report {
	struct node *node; /* NULL: it is not open */
	struct file_input *files;
	struct journal_label place; /* without a directory, only the final counts are reported */
	struct spool_holders holders;
	struct spool_writes dead_letters; /* see spool_report_letters */
	struct inbox_census census; /* of the thread that writes the id of the inbox */
	char reason[ENTRY_NAME_MAX + 1]; /* see holder_ending */
	const char *name; /* of the stream; "": it is hidden */
	char label[ENTRY_NAME_MAX + 1];
};

/* What the owner knows about the spool. */
struct spool_figures {
	uint64_t records; /* REPORT_UNKNOWN: its consumer groups count them, so the spool is listed only if it stalls */
	struct backlog_size size;
	enum backlog_stall stall;
	uint64_t long_records; /* skipped or cut in this run, apart from the lines of followed files */
	const char *missing_source; /* the collected stream, if it has had no producer; or NULL */
};

/*
 * The arguments are borrowed. files: its first fields are set, whether or not it is open.
 * identity: an id that is stored with the spool.
 */
void spool_report_open(struct spool_report *report, struct file_input *files, const char *stream, const struct id *identity);
/* For a process without a producer: returns the row of an empty inbox, whose texts are borrowed from *report and `stream`. */
struct report_backlog spool_report_inbox(struct spool_report *report, const struct produce_settings *settings,
	const char *stream);
struct spool_figures spool_report_plain_figures(const struct spool *spool, msec now); /* without --replicated */
/* Call it after each turn of the dead-letter file. */
void spool_report_letters(struct spool_report *report, msec now, struct spool_writes writes);
bool spool_report_is_due(const struct spool_report *report, msec now);
/* fate: FATE_LEFT in the last call, which must precede file_input_close. */
void spool_report_update(struct spool_report *report, msec now, struct spool_figures figures, enum report_fate fate);
/* After the last update. producer: a plain one, whose groups have the figures, or NULL. status: of the program. */
void spool_report_end(struct spool_report *report, msec now, const struct producer *producer, int status);
/* After spool_report_end. If an error has ended the spool before it met a server, the session waits for one. */
void spool_report_linger(const struct spool_report *report, struct session *session);
msec spool_report_deadline(const struct spool_report *report);
/* Whether peers are configured, or a daemon or replica has run on this host. */
bool spool_report_expects_server(const struct common *common);

#endif
