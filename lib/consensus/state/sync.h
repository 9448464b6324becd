/*
 * sync.h - the fetching side of a snapshot: which chunks to ask of whom, and what has come.
 *
 *      OFFER of the leader: index, root, hash of every chunk
 *
 *      chunks   0 1 2 3 4 5 6 7 8 ...
 *               given  [ window: asked of several members at once ]  not yet
 *
 * Every chunk is checked against its hash, so it does not matter who sends it. At most SYNC_WINDOW chunks are held. A
 * member that does not have the snapshot, or leaves a request unanswered, is not asked for a while. Towards the end,
 * idle members are asked for the chunks that others still owe.
 */
#ifndef GROUPS_SYNC_H
#define GROUPS_SYNC_H

#include "core/base/table.h"
#include "core/base/time.h"
#include "consensus/state/snapshot.h"

#define SYNC_WINDOW 64                     /* chunks; 16 MiB */
#define SYNC_PER_SOURCE 4                  /* chunks asked of one member at a time */
#define SYNC_TIMEOUT 5000                  /* msec for a chunk */
#define SYNC_REST 5000                     /* msec for which a member is not asked */

struct sync_slot {
	struct blob *chunk;              /* verified; NULL: not here yet */
	struct id asked;                 /* who was asked last; zero: nobody */
	msec asked_at;
};

struct sync {
	bool active;
	struct snapshot_meta meta;
	struct buffer hashes;
	uint32_t given;                  /* chunks handed on, in order */
	uint32_t permitted;              /* chunks that may be requested; sync_begin permits all, and the owner may lower it */
	struct sync_slot slot[SYNC_WINDOW];    /* of chunk n: [n % SYNC_WINDOW] */
	struct id_table sources;         /* struct sync_source * */
};

struct sync_source {
	struct id peer;
	bool up;
	unsigned asked;                  /* chunks that it owes us */
	msec rests_until;
};

void sync_fini(struct sync *sync);

/* Members that may be asked. */
void sync_source_up(struct sync *sync, const struct id *peer);
void sync_source_down(struct sync *sync, const struct id *peer);

/*
 * Begins to fetch the offered snapshot, and drops whatever was fetched before. ERROR_MALFORMED: the
 * hashes do not fit the root.
 */
MUST_CHECK enum error sync_begin(struct sync *sync, const struct snapshot_meta *meta, struct bytes hashes);
void sync_stop(struct sync *sync);

void sync_tick(struct sync *sync, msec now);
msec sync_deadline(const struct sync *sync);

struct sync_ask {
	struct id peer;
	uint32_t number;
};
/* The next request to send now. false: none. */
bool sync_next_ask(struct sync *sync, msec now, struct sync_ask *out);
bool sync_awaits_permission(const struct sync *sync, msec now);   /* it would request the chunk number `permitted` now */
uint64_t sync_open_chunks(const struct sync *sync);               /* requested or received, and not handed on */
/* Takes a chunk that came. ERROR_MALFORMED: it does not fit its hash, and its sender is not asked for a while. */
MUST_CHECK enum error sync_chunk(struct sync *sync, msec now, const struct sync_ask *from, struct bytes bytes);
void sync_gone(struct sync *sync, msec now, const struct sync_ask *from);
/* The next chunk in order, taken by the caller. NULL: it has not come yet, or all were given. */
struct blob *sync_next_chunk(struct sync *sync);
bool sync_is_done(const struct sync *sync);     /* all were given */

#endif
