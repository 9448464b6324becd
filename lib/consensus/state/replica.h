/*
 * replica.h - what the log produces on every member: the state, the sessions, and whether this history was frozen or
 * dissolved. Committed entries are applied one after another; equal entries make equal replicas.
 */
#ifndef GROUPS_REPLICA_H
#define GROUPS_REPLICA_H

#include "consensus/state/logged_settings.h"
#include "consensus/state/session.h"
#include "consensus/state/state.h"
#include "consensus/raft/persist.h"

#define REPLICA_CHECKPOINT_EVERY 4096      /* indexes between two hashes that members compare */
#define REPLICA_CHECKPOINTS 8              /* how many of these are remembered */
#define REPLICA_GATE_SESSION UINT64_MAX    /* no such session exists; its expiry opens the gate if_idle_since + 1 */
#define REPLICA_FINAL_SESSION (UINT64_MAX - 1)   /* its expiry makes the replica final, if if_idle_since is its position */

/* The history to which ours gives way, and its position when that was decided: see lineage.h. */
struct surrender {
	struct id lineage;
	uint64_t position;
};

struct replica {
	struct state state;
	struct sessions sessions;
	struct logged_settings settings;
	struct id lineage;               /* ours */
	uint64_t index;                  /* applied up to here */
	uint64_t term;                   /* of the entry at index */
	uint64_t position;               /* users' commands up to here */
	uint64_t live_position;          /* the same, without those that were refused since the present FREEZE or DISSOLVE */
	uint64_t frozen_index;           /* if frozen: of that FREEZE, or of the snapshot that contained it */
	bool frozen;                     /* commands are not carried out */
	bool dissolved;                  /* for ever */
	bool is_final;                   /* the store is being destroyed, and refuses all further commands */
	unsigned level;                  /* the highest open gate; see member/group_gate.h */
	struct surrender to;             /* if frozen or dissolved */
	struct checkpoint {
		uint64_t index;          /* 0: none */
		struct id hash;
	} checkpoint[REPLICA_CHECKPOINTS];
	struct buffer result;            /* scratch, as is `change` */
	struct buffer change;
};

/* state: taken, empty. */
void replica_init(struct replica *replica, const struct state *state);
void replica_fini(struct replica *replica);
void replica_clear(struct replica *replica);          /* as before the first entry; the lineage is cleared too */

/* What one entry did. */
struct applied {
	bool has_commands;               /* a well-formed COMMANDS entry: the next three are set */
	bool refused;                    /* frozen or final: nothing was carried out, and the session does not know of the entry */
	enum session_verdict verdict;
	struct session_command command;  /* borrowed from the entry */
	struct bytes results;            /* NEW, REPEATED: a CBOR sequence of byte strings; valid until the next entry */
	bool was_frozen_now;             /* FREEZE, THAW or DISSOLVE changed something */
};

/*
 * Applies the entry after replica->index. changes: every command that is carried out appends one byte string with its
 * changes; NULL: nobody wants them. Entries that no member of ours would write change nothing but the index.
 */
void replica_apply(struct replica *replica, const struct log_entry *entry, struct buffer *changes,
	struct applied *out);
uint64_t replica_needs(const struct replica *replica, struct bytes command);   /* as `needs` in state.h; also for edits */
bool replica_checkpoint(const struct replica *replica, uint64_t index, struct id *hash);   /* false: not remembered */

/* Payloads of FREEZE and DISSOLVE, and of SESSION_EXPIRE. */
void surrender_encode(const struct surrender *surrender, struct buffer *out);
MUST_CHECK enum error surrender_decode(struct bytes payload, struct surrender *out);
/* Which of two histories stays: the one with more commands, then the one with the greater id. < 0: a gives way. */
int surrender_compare(const struct surrender *a, const struct surrender *b);

struct expiry {
	uint64_t session;
	uint64_t if_idle_since;          /* index */
};
void expiry_encode(const struct expiry *expiry, struct buffer *out);
MUST_CHECK enum error expiry_decode(struct bytes payload, struct expiry *out);
unsigned expiry_level(struct bytes payload);   /* the feature level that it opens; 0: it is an ordinary expiry */

#endif
