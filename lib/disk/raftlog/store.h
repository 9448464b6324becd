/*
 * store.h - durable storage of one group: an LMDB environment in DIRECTORY/<group id>, locked while it is open.
 *
 * A request is carried out in a single transaction, or, if it has only entries, by one write to a file that the next
 * transaction takes them from (store_wal.h). Requests that come in while one is under way share the next one, so one disk
 * commit serves them all. They are written in the thread pool and answered on the loop, in order. Every record carries a
 * checksum that is bound to its key.
 *
 * When the disk is full, requests stay unanswered until there is room. Any other failure is final, and so is the removal
 * of the directory. Disk is given back when the store is opened, and after a snapshot that leaves little of what there was.
 */
#ifndef STORE_STORE_H
#define STORE_STORE_H

#include "consensus/raft/persist.h"
#include "disk/raftlog/store_label.h"

struct uv_loop_s;
struct store;

#define STORE_PATH_MAX 4096

struct store_options {
	const char *directory;           /* created if it is missing; shared by the groups of a node */
	struct id group;
	struct id peer;                  /* whose promises are stored here; another peer's are of no use */
	struct store_label label;        /* without a kind: the store has no label, and none is checked */
	struct uv_loop_s *loop;          /* NULL: another thread opens it; see store_attach */
	/*
	 * The image reads each chunk of the snapshot on demand, instead of holding them all. That works until the first
	 * store_put or store_close. Call store_stream_trouble afterwards.
	 */
	bool streams_snapshot;
	bool is_clear;                   /* as found by store_census_is_clear; `directory` is then not searched */
	/* Never called from within store_put. status: OK, or ERROR_SYSTEM, and errno says why. */
	void (*done)(void *self, uint64_t token, enum error status);
	void *self;
};

/* Why a store cannot be used. What is there is then left as it is. */
enum store_trouble {
	STORE_NO_TROUBLE,
	STORE_IN_USE,                    /* by another process, and still was after a second */
	STORE_FOREIGN,                   /* it holds the promises of another peer, or its label is refused: see store_found */
	STORE_NEWER,                     /* a newer release wrote it */
	STORE_KILLED,                    /* the process that looked at it was killed */
	STORE_NO_LOCKS,                  /* the file system has no flock(2), */
	STORE_NO_MAPS,                   /* or cannot map files into memory */
	STORE_WRONG_LMDB,                /* the loaded LMDB has another file format */
	STORE_FAILED                     /* errno says why (EIO for faults that LMDB itself finds) */
};

enum store_state {
	STORE_NEW,                       /* nothing was there */
	STORE_INTACT,
	STORE_SET_ASIDE                  /* damaged: moved to `aside`, and a new one begun */
};

/* A store whose label conflicts with ours: see store_survey_check. */
struct store_rival {
	enum { STORE_NO_RIVAL, STORE_OTHER_NETWORK, STORE_OTHER_OPTIONS, STORE_OTHER_NAME } kind;
	struct id group;
	struct store_label label;
};

struct store_found {
	enum store_state state;
	/* Where the newest damaged store is, found now or at an earlier start; empty: there is none any more. */
	char aside[STORE_PATH_MAX];
	bool is_wal_lost;                /* SET_ASIDE: only the write-ahead log is missing or damaged; see store_recover.h */
	bool lacks_recent;               /* INTACT, but an earlier version wrote it and its recent.log is missing or shortened */
	struct store_rival rival;
};

/* *image: what the store holds; its incarnation is 0 if the store is empty. */
MUST_CHECK enum store_trouble store_open(const struct store_options *options, struct store **out, struct image *image,
	struct store_found *found);
/* Why image_chunk returned NULL, if it did. Sets errno. After any trouble the store can only be closed. */
MUST_CHECK enum store_trouble store_stream_trouble(const struct store *store);
/* Before anything else is asked of a store that was opened without a loop; on the thread of this one. */
void store_attach(struct store *store, struct uv_loop_s *loop);
void store_put(struct store *store, struct persist *request);    /* taken; answered by done() */
/* Sets image.committed for the next start. It is written within 200 ms and at close, but not synced (store_commit.h). */
void store_note_commit(struct store *store, const struct chain *chain);
bool store_is_full(const struct store *store);                   /* true while it waits for room on the disk */
/* Further writes end as if the disk had returned this errno, until it is set to 0. */
void store_refuse_writes(struct store *store, int error);
/* While other members exist, a store whose files are overwritten with an earlier copy is damaged at its next start. */
void store_set_replicated(struct store *store, bool is_replicated);
/*
 * Lets new write-ahead logs start small. Version 0.8 refuses a store with such a log as newer, unless it was closed cleanly.
 * The default is false.
 */
void store_allow_small_wal(struct store *store, bool is_allowed);
/*
 * Whether its files were removed or replaced. During a write, which checks that itself, the previous result is returned.
 * If only the write-ahead log is gone, this starts to save its entries from the open file, and returns true if that failed.
 */
bool store_is_missing(struct store *store);
/* Measures the bytes that the store's files occupy, and those available on their file system. false: that failed. */
bool store_measure(const struct store *store, uint64_t *used, uint64_t *available); /* used: may be NULL */
/*
 * Closes the store in the thread pool, after the transaction under way; waiting requests are dropped. done() is not called
 * again. The loop must run until the store is closed. One without a loop is closed on return. NULL is fine.
 */
void store_close(struct store *store);
/* Like store_close, and adds 1 to *closing until the files are written and unlocked. The counter must live that long. */
void store_close_counted(struct store *store, size_t *closing);
/* Keeps the directory locked until store_drop, even if the store is closed meanwhile. */
void store_keep_locked(struct store *store);
void store_drop(struct store *store);

#endif
