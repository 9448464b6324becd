/*
 * produce.h - the producer of one stream, which main.c implements. A router (router.h) runs several of them in one node.
 */
#ifndef PRODUCE_PRODUCE_H
#define PRODUCE_PRODUCE_H

#include "program/stdio/stats.h"
#include "cmd/mosaik-produce/collector.h"
#include "cmd/mosaik-produce/compression_thread.h"
#include "cmd/mosaik-produce/dead_letters.h"
#include "cmd/mosaik-produce/file_input.h"
#include "cmd/mosaik-produce/intake.h"
#include "cmd/mosaik-produce/messages.h"
#include "cmd/mosaik-produce/replies.h"
#include "cmd/mosaik-produce/spool_report.h"
#include "program/options/rules.h"

struct router;

struct produce {
	struct produce_settings settings;
	struct session *session;
	struct router *router;       /* NULL: this is the only stream, and it reads stdin */
	uint64_t name_checked; /* the catalog's revision at the last search for replicas of the stream; UINT64_MAX: found */
	int status;                  /* the exit status, once `producer` is NULL or the wait for consumers has expired */
	const char *stream;
	struct producer *producer;
	struct rule accept;
	struct rule counted;         /* --consumer-tag */
	struct record_intake intake;
	struct file_input file_input;
	struct spool_report report;
	struct publisher publisher;
	struct journal_spool files;
	int key_lock;                /* see spool_identity */
	struct collector hub;
	struct compression_thread compression;
	struct replies replies;
	struct aside out;            /* --replies or --tee */
	struct dead_letters dead_letters;
	struct progress progress;
	struct messages messages;
	bool is_verified;            /* a consumer has confirmed that it got exactly the whole stream */
};

/* Its functions take a struct produce, and may be called only while `producer` is set. */
extern const struct program produce_program;

/* Starts the producer in an open session. `settings`, `session`, `router`, `stream` and `key_lock` must be set. */
void produce_open(struct produce *produce);
void produce_free(struct produce *produce);
void produce_on_fact(struct produce *produce, const struct streams_fact *fact); /* takes fact->message */
void produce_print_stats(struct produce *produce, msec now);

#endif
