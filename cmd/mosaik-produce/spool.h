/*
 * spool.h - opens the directory of --data: the producer's key, the journal and the inbox.
 */
#ifndef PRODUCE_SPOOL_H
#define PRODUCE_SPOOL_H

#include "cmd/mosaik-produce/messages.h"
#include "program/session/session.h"
#include "disk/journal/journal_label.h"
#include "disk/journal/journal_spool.h"
#include "client/publish/spool.h"

#define SPOOL_RETRY_AFTER 100 /* msec between attempts to open a directory that is in use */

/* The wait for a directory that is in use: -w or a minute for a publisher, and none for other producers. */
struct spool_wait {
	const struct produce_settings *settings;
	msec until;
	bool has_warned;
};

struct spool_wait spool_wait_new(const struct produce_settings *settings, msec now);
bool spool_wait_continues(struct spool_wait *wait, msec now); /* warns the first time that it returns true */
_Noreturn void spool_refuse_in_use(const struct produce_settings *settings);

/* Identifies a stream and its network in a data directory. The name must have passed options_id. */
struct journal_label spool_label(const struct produce_settings *settings, const char *stream);
void spool_warn_of_counter(const struct journal_label *label, enum counter_file file); /* it was damaged */

/* Creates the producer's key if it is missing, for --enqueue. The first start then needs no free space, and a backup from
 * before that start has the identity by which consumers recognise it. */
void spool_create_identity(const struct produce_settings *settings, const struct id *stream);

/* Call it before the session is opened. Returns the identity that is kept with the data; NULL without --data, or with -i.
 * *lock: a descriptor that locks the key, or -1. */
const struct keypair *spool_identity(const struct produce_settings *settings, const char *stream, struct keypair *own,
	int *lock);
/* Opens the journal and the inbox of --data, or exits. Returns false if another process has held them for a second. */
bool spool_try_journal(const struct produce_settings *settings, struct runtime *runtime, const char *stream,
	struct journal_spool *files, struct journal_found *out);
/* Opens the data of messages->settings, if any, or exits. Creates the producer. The result borrows `messages` and `files`. */
struct spool spool_open(struct runtime *runtime, const char *stream, struct producer_options options, struct messages *messages,
	struct journal_spool *files);

/*
 * For writers of the inbox, whose files only their owner can read: root becomes the owner of the stream's directory, or
 * of --data if the stream is new. Exits with status 74 if that fails. stream: the id of the journal.
 */
void spool_become_owner(struct produce_settings *settings, const struct id *stream);
/* If a publisher has used the journal, applies --replicated and its record limit. stream: the id of the journal. */
void spool_adopt_destination(struct produce_settings *settings, const struct id *stream);
const char *spool_inbox_reason(int error); /* the text for the errno of a writer of the inbox */

#endif
