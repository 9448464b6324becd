/*
 * stores_internal.h - shared by stores.c, which runs the stores, stores_config.c, which adds them, and stores_health.c.
 */
#ifndef BOOTSTRAP_STORES_INTERNAL_H
#define BOOTSTRAP_STORES_INTERNAL_H

#include "cmd/mosaik-bootstrap/stores.h"
#include "program/kinds/store_host.h"
#include "consensus/member/group_removal.h"
#include "node/store_schedule.h"

enum store_phase {
	STORE_CLOSED,       /* to be opened at retry_at */
	STORE_OPENING,
	STORE_TAKEN_OVER,   /* another key owns its data: see takeover.h */
	STORE_TOO_LARGE,    /* closed until there is more memory, or until a reload */
	STORE_SERVED,
	STORE_LEAVING,
	STORE_OVER,         /* to be closed, and then reopened or removed */
	STORE_HALTED        /* the same after an error, so it is reopened with backoff */
};

enum store_source {
	SOURCE_LINE,
	SOURCE_REGISTRY,
	SOURCE_FOUNDING, /* placed, but it has never accepted a write */
	SOURCE_PLACED,
	SOURCE_MOVING /* placed, and this replica is the source or the target of a move */
};

struct served_store {
	struct store_host host; /* first: see store_host_options */
	struct served_store *next;
	struct stores *stores;
	struct scheduled_store scheduled;
	msec active_until;
	struct takeover *takeover;   /* STORE_TAKEN_OVER */
	struct supervisor *machine;  /* NULL: the store is closed, or has no CMD */
	enum store_phase phase;
	enum store_source source;
	bool must_join;              /* it had a history, so an empty directory must not bootstrap another */
	enum fault_code fault;       /* as last reported */
	int open_status;             /* the exit status of the last attempt to open it */
	bool is_configured;          /* a current --serve line lists it, or the pool has added it */
	bool is_drained;             /* a drain has made it leave */
	bool differs;                /* that line differs from `line` */
	const char *conflict;        /* with that line; NULL: none */
	struct store_line corrected; /* replaces `line` before the next attempt to open the store; kind NULL: none */
	msec backoff, retry_at;
	msec slow_at;                /* STORE_OPENING: when it counts as slow; MSEC_NEVER: that was reported */
	uint64_t replayed;           /* the position at replayed_at */
	msec replayed_at;
	struct memory_shortage shortage; /* of the last attempt */
	bool opens_alone;            /* concurrent loads may have taken the memory that it lacked */
	struct group_handover handover; /* of a placed store */
	struct group_removal removal; /* STORE_SERVED, but not configured */
};

struct stores {
	struct session *session;
	const char *data;
	struct served_store *first;
	struct store_schedule schedule;
	msec stop_at;                /* deadline of the shutdown; MSEC_NEVER: not stopping */
	enum drain_mode drain;
	bool has_checked_labels;
	struct key_watch *key;
	struct stores_setup *setup;
	size_t opening;              /* stores in STORE_OPENING */
	struct memory_claim buffers; /* of those that are not slow */
	struct store_census *census; /* NULL: no batch is being opened; see begin_batch */
	struct id_set lines;         /* the groups of the serve lines that have no key file */
	struct id_set adopted;       /* see stores_set_adopted */
	bool has_other_key;          /* `data` had a key of `serve` at the time of the census */
};

void stores_warn_of_ignored_line(struct served_store *store); /* if it has one */

static inline uint64_t generation_of(const struct served_store *store)
{
	return store->host.line.adoption != 0 ? store->host.line.adoption : store->host.line.generation;
}

static inline bool is_open(const struct served_store *store)
{
	return store->phase != STORE_CLOSED && store->phase != STORE_OPENING && store->phase != STORE_TAKEN_OVER &&
		store->phase != STORE_TOO_LARGE;
}

#endif
