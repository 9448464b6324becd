/*
 * stores.h - --serve: the stores of which a bootstrap node runs a replica.
 *
 *      configured ---> opened ---> served ---> no longer configured: leaves its group, and keeps its data
 *        ^               | fails: a warning, and a retry with backoff
 *        +---------------+
 *
 * All replicas use the node's key and one data directory. They remain members when the node stops: they still count for the
 * quorum, and they need no new copy of the data after a restart.
 */
#ifndef BOOTSTRAP_STORES_H
#define BOOTSTRAP_STORES_H

#include "cmd/shared/host/drain_survey.h"
#include "cmd/mosaik-bootstrap/key_watch.h"
#include "cmd/shared/session/session.h"

struct stores;

struct stores_setup {
	const char *config;   /* the configuration file; NULL: none */
	int list_fd;          /* see configured_stores.h; the owner closes it */
	uint8_t expect;       /* for lines without --expect; 0: none */
	bool requires_expect; /* a store without either is only joined */
};

/* data: the data directory. All arguments are borrowed. No store is served yet. */
struct stores *stores_new(struct session *session, const char *data, struct key_watch *key, struct stores_setup *setup);
/* Replaces the configuration with these --serve lines. An invalid line exits the process. */
void stores_configure(struct stores *stores, const struct texts *lines);
/* Opens the configured stores, each in its own thread, and starts to remove the others (member/group_removal.h). */
void stores_apply(struct stores *stores);
/* Returns whether the first attempt to open each configured store has finished. */
bool stores_are_tried(const struct stores *stores);
/* Returns whether a store is still replaying its log. One that has made no progress for 10 s no longer counts. */
bool stores_are_replaying(struct stores *stores, msec now);
/* Call it for every fact of the node. Returns whether the fact was for a store. Here and below, `stores` may be NULL. */
bool stores_on_fact(struct stores *stores, msec now, const struct node_fact *fact);
void stores_turn(struct stores *stores, msec now);
/* While a drain is on, each store is left as soon as that is safe, and stays closed. DRAIN_OFF opens it again. */
void stores_drain(struct stores *stores, enum drain_mode mode);
void stores_survey(const struct stores *stores, msec now, struct drain_survey *survey);
msec stores_deadline(const struct stores *stores);
/* Starts a graceful shutdown: transfers leadership and answers pending client requests. Call it once per turn until it returns
 * true, which takes at most HANDOVER_MAX msec. */
bool stores_stop(struct stores *stores, msec now);
/* Returns whether this node can serve all its configured stores now. Otherwise appends one line for each obstacle. */
bool stores_can_serve(const struct stores *stores, struct buffer *obstacles);
void stores_stats(struct stores *stores);
void stores_close(struct stores *stores); /* for session_options.closing */

uint8_t stores_largest_expect(const struct stores *stores); /* 0: no store has --expect */

#endif
