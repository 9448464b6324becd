/*
 * group.h - one group on one member: consensus, sessions, the replicated state, snapshots, birth and lineages, as one
 * machine that knows peers but no links. groups.h connects it to links; a simulator drives it as it is.
 *
 *      commands, queries            group_effect: SEND, PERSIST
 *            |                             ^
 *          group  = handle (own session) + replica (sessions, state) + raft + sync (snapshots) + genesis
 *            |
 *      facts: RESULT, ANSWER, APPLIED, LEADER ...
 *
 * Guarantees: strong queries and results of commands are linearizable; a command whose outcome is OK is never lost while
 * a majority of the voters keeps its storage; a command is applied at most once. See mosaik-group(1) for the table.
 */
#ifndef GROUPS_GROUP_H
#define GROUPS_GROUP_H

#include "core/base/address.h"
#include "consensus/state/archive.h"
#include "consensus/member/health.h"
#include "consensus/lineage/profile.h"
#include "consensus/state/state.h"
#include "consensus/raft/raft.h"
#include "core/wire/limits.h"

#define GROUP_COMPACT_ENTRIES 20000
#define GROUP_RIVAL_MARGIN 1000          /* msec for which another history is assumed to serve after its last profile */
#define GROUP_COMMAND_MAX (1u << 20)       /* bytes in one command, one query or one result */

/* What all members must agree on. It is part of the group's id. */
struct group_terms {
	struct id key;                   /* secret: from a key file, or derived from the group's name */
	struct raft_timing timing;
	uint8_t voters_cap;
	uint8_t voters_min;
	uint8_t copies_min;
	struct id rules;                 /* digest of the ticket rules (tickets/policy.h); zero: none */
	uint64_t generation;             /* of a placed store, whose founders are exactly `expect` members; 0: it is served */
};

/* BLAKE3 over key, the terms that matter and the signature of the state. A generation replaces its first 8 bytes. */
struct id group_id_of(const struct group_terms *terms, const struct state *state);

struct group_options {
	struct group_terms terms;
	struct id peer;                  /* ours */
	uint64_t incarnation;            /* the image's if there is one, else a new random number */
	struct state state;              /* taken, empty */
	/* The owner gives results and answers (group_answer); the state is only the log. See GROUP_QUESTION. */
	bool external;
	enum preference preference;
	uint8_t expect;                  /* eligible members that must be seen before a group is born; 0: 1 */
	bool join_only;                  /* never begins a group */
	uint64_t adoption;               /* the generation under which the pool has adopted a served store; 0: none */
	const struct store_settings *own_settings;   /* borrowed; see group_settings.h; NULL: the defaults */
	bool durable;                    /* false: there are no PERSIST effects, and everything counts as durable at once */
	bool tell_applied;               /* GROUP_APPLIED for every command */
	bool tell_changes;               /* GROUP_CHANGED for every change */
	/*
	 * Commands of observers are refused with ERROR_NOT_ALLOWED: our own if we are one, and, if we lead,
	 * those that other observers send anyway. A member that became an observer to hand over its vote refuses
	 * them like one that has left, so that its clients fail over.
	 */
	bool observers_read;
	bool always_merges;              /* of two histories the weaker one gives way, whatever it holds, and is not archived */
	msec wall_ahead;                 /* wall clock minus `now`, for new histories and state_proposer; 0: not known */
	uint32_t compact_entries;        /* of the log, from one compaction to the next; 0: GROUP_COMPACT_ENTRIES */
	const struct arbiter *arbiter;   /* borrowed; only for members without storage; NULL: none */
	const struct log *log;           /* borrowed; NULL: silent */
	uint64_t seed;
};

struct group;

/*
 * image: what the store held; its payloads are kept. NULL: the store was empty. ERROR_MALFORMED: the snapshot
 * is not one of this state.
 */
MUST_CHECK enum error group_new(const struct group_options *options, const struct image *image, msec now,
	struct group **out);
void group_free(struct group *group);                    /* NULL is fine */
const struct id *group_id(const struct group *group);

/* ---- peers, from below ---- */

/* What members tell each other when a bond begins, and again when it changes. */
struct group_hello {
	uint64_t incarnation;
	struct id lineage;               /* zero: none yet, or one that just begins and is not durable here */
	enum preference preference;
	bool durable;
	uint8_t expect;
	bool join_only;
	uint64_t commit;
	uint64_t position;               /* users' commands committed */
	struct id leader;                /* zero: nobody known */
	uint64_t arbiter;                /* place of the arbiter that it asks; 0: none */
};

void group_hello(const struct group *group, struct group_hello *out);
/* Counts up whenever the hello has to be sent again, because incarnation, lineage or preference changed. */
uint64_t group_hello_version(const struct group *group);

/* expected: the entry of this peer, in our network, says that it is in this group. It may not be bonded yet. */
void group_peer_expected(struct group *group, msec now, const struct id *peer, bool expected);
void group_peer_up(struct group *group, msec now, const struct id *peer, const struct group_hello *hello);   /* or changed */
void group_peer_down(struct group *group, msec now, const struct id *peer, bool closed);
/*
 * Records the capabilities (wire/skill.h) of a peer. A peer that lacks one which our log or state needs receives no entries
 * and no snapshot. Until they are recorded, a peer has those of the previous release.
 */
void group_peer_capabilities(struct group *group, msec now, const struct id *peer, uint64_t skills);
/* Records the host name of a peer, or our own, for group_member_at. host: at most ENTRY_HOST_MAX bytes, copied; NULL: none. */
void group_peer_host(struct group *group, const struct id *peer, const char *host);
/* The relay through which we reach a connected peer (address_through); all zero: none. The next HEALTH reflects it. */
void group_peer_relay(struct group *group, const struct id *peer, const struct address *relay);
/* Returns the n-th recorded host name, also of a recent former member, or NULL if there are fewer. Borrowed. */
const char *group_host_at(const struct group *group, size_t n, struct id *peer);
MUST_CHECK enum error group_receive(struct group *group, msec now, const struct id *peer, enum raft_lane lane,
	struct bytes message);

void group_persisted(struct group *group, msec now, uint64_t token, enum error status);
/* The state of our storage, as the owner last measured it. group_deadline may change. */
struct group_disk {
	bool is_full;                    /* a write is waiting for free space */
	bool is_missing;                 /* the store's files were removed or replaced, so the next write will fail */
	bool is_measured;                /* the next two are known */
	uint64_t used, free;             /* bytes in the store's files, and bytes available on their file system */
};
void group_set_disk(struct group *group, const struct group_disk *disk);
const struct group_disk *group_disk(const struct group *group);
enum member_condition group_own_condition(const struct group *group);   /* O(1), and without the verdict of the leader */
bool group_is_replaying(const struct group *group);                     /* the log that it had at its start */
/* Whether clients should use another voter that is up: we have a disk fault, are replaying, or the leader does not hear us. */
bool group_refuses_clients(const struct group *group);
/* A barred member does not bootstrap the group. It is barred while its own tickets fail the group's rules. */
void group_set_barred(struct group *group, msec now, bool is_barred);
void group_tick(struct group *group, msec now);
msec group_deadline(const struct group *group);

/* ---- requests, from above. Tickets are the caller's, never 0; each is answered by one fact. ---- */

/* Proposes a command. Commands are carried out in the order of the calls. Answered by GROUP_RESULT. */
void group_propose(struct group *group, msec now, uint64_t ticket, struct bytes command);
/* Whether another command can be proposed now without ERROR_BUSY. If not, GROUP_ROOM tells when. */
bool group_has_room(const struct group *group);
/*
 * The capabilities that commands may use now: those that every member has, including voters that are down, and those that
 * the log or the state already needs. A closed gate (group_gate.h) removes those of its level.
 */
uint64_t group_capabilities(const struct group *group);
void group_set_wall(struct group *group, msec now, msec wall);   /* updates group_options.wall_ahead */

enum query_level {
	QUERY_LOCAL,                     /* what this member has now, once it has `position` */
	QUERY_STRONG                     /* linearizable */
};
struct group_query {
	uint64_t ticket;
	enum query_level level;
	uint64_t position;               /* wait until this has been applied; or 0 */
	msec deadline;                   /* an instant; then GROUP_ANSWER with ERROR_TIMEOUT. MSEC_NEVER */
	struct bytes query;              /* empty: only the barrier and the position */
	bool any_history;                /* answer even while group_redirects */
	bool takes_snapshot;             /* answer with `read` (state/state.h), if the state has it; see group_fact.view */
};
void group_query(struct group *group, msec now, const struct group_query *query);
/* External groups: the owner answers a GROUP_QUESTION, or gives the result for a GROUP_APPLIED that has a ticket. */
void group_answer(struct group *group, msec now, uint64_t ticket, enum error outcome, struct bytes answer);

/*
 * External groups, and plain logs that keep only their end, at the leader: content is what the commands up to `position` came to, at most LOG_BASE_MAX
 * bytes. It goes through the log and takes the place of those commands on every member. Newcomers begin with it:
 * see log_state_base. false: we do not lead, or another fold is under way. No fact tells when it is done. If the
 * leader changes, it is given up.
 */
bool group_fold(struct group *group, msec now, uint64_t position, struct bytes content);
bool group_is_folding(const struct group *group);

/* Answered by GROUP_LEFT: when the departure is committed, after 5 s at the latest, or at once if nobody else is there. */
void group_leave(struct group *group, msec now);
void group_transfer(struct group *group, msec now);                          /* hands leadership to another member */
void group_declare_dead(struct group *group, msec now, const struct id *peer);

/* ---- other histories of the group: see lineage.h ---- */

/*
 * Whether another history serves clients instead of ours. Commands, and queries that are not empty, are then refused with
 * ERROR_FROZEN.
 */
bool group_redirects(const struct group *group);
/*
 * Lists our history, followed by those that conflict with it, and returns their number. `redirects` is false for the one that
 * serves clients.
 */
#define GROUP_HISTORIES_MAX 9
size_t group_histories(const struct group *group, struct profile out[GROUP_HISTORIES_MAX]);
/*
 * Passes on an operator's order that one of these histories gives way. The order lapses after 5 s, so it has to be repeated
 * until the history is gone. ERROR_STREAM_NOT_FOUND: that history is in no conflict. ERROR_NOT_LEADER: no other history has a
 * leader.
 */
MUST_CHECK enum error group_discard(struct group *group, msec now, const struct id *lineage);
bool group_is_archiving(const struct group *group);      /* since GROUP_ARCHIVE; the next four need that */
struct archive_writer *group_archive(const struct group *group);   /* see archive.h; the caller frees it */
/* Optional, for a write that takes time: until it has failed, the fact is not repeated, and no delay is reported to peers. */
void group_archive_begun(struct group *group);
void group_archive_failed(struct group *group, msec now);
/* The archive is complete and synced, so the store may be erased. */
void group_archived(struct group *group, msec now);

/* ---- effects: carried out by the owner, in order ---- */

/* A periodic message on the control lane has a topic, and supersedes the earlier ones on it. The numbers are on the wire. */
enum group_topic { TOPIC_NONE, TOPIC_HEARTBEAT, TOPIC_HEALTH, TOPIC_MEMORY, TOPIC_CLOCK, TOPIC_ANNEX, GROUP_TOPICS };

struct group_effect {
	enum { GROUP_SEND, GROUP_PERSIST } kind;
	struct id peer;                  /* SEND: dropped by the owner when the peer is not up */
	enum raft_lane lane;
	enum group_topic topic;
	struct blob *payload;            /* SEND: taken */
	struct persist *persist;         /* PERSIST: taken; answered by group_persisted */
};
bool group_next_effect(struct group *group, struct group_effect *out);

/* ---- facts ---- */

enum group_fact_kind {
	/*
	 * ticket, reason, position, lineage, bytes. OK: committed and applied at that position of that history; bytes
	 * is the result. The history may still lose to another later, or in this very turn (GROUP_DISSOLVED).
	 * If the result has a fencing token (take_token in state/state.h), position is that token.
	 * ERROR_BUSY, ERROR_NOT_LEADER, ERROR_FROZEN, ERROR_FULL (too large a command), ERROR_NOT_ALLOWED
	 * (observers_read), ERROR_OLDER_MEMBER (group_capabilities): certainly not applied, and never will be. ERROR_INDETERMINATE: nobody can tell.
	 */
	GROUP_RESULT,
	GROUP_ANSWER,            /* ticket, reason, bytes; position at which it was read, and the lineage of that position */
	/*
	 * External groups: ticket, bytes, deadline. The barrier is passed: answer from the external state with
	 * group_answer. After the deadline nobody waits for the answer any more.
	 */
	GROUP_QUESTION,
	GROUP_ROOM,
	GROUP_APPLIED,           /* position, term, bytes: the command; ticket: one of ours that needs a group_answer, or 0 */
	GROUP_CHANGED,           /* position, bytes: one change, see state_ops.apply */
	GROUP_RESTORED,          /* position: the state was replaced by a snapshot; changes up to it were not told */
	GROUP_LEADER,            /* peer (zero: nobody), term */
	GROUP_ONLINE,            /* commands and queries can proceed here: a leader is known and we follow it, or we lead */
	GROUP_OFFLINE,
	GROUP_VOTERS,            /* the committed voters changed */
	GROUP_BOOTSTRAPPED,      /* lineage: this member took part in creating it */
	GROUP_SPLIT,             /* lineage, position: of another history; one of the two is about to give way */
	GROUP_CONFLICT,          /* a conflict began, changed or ended: see group_histories */
	/*
	 * lineage, position: this member is about to erase its copy of that history. It does nothing more until the owner has
	 * called group_archive and group_archived, and repeats this fact every few seconds. Members without storage do not archive.
	 */
	GROUP_ARCHIVE,
	/*
	 * We join the other history (lineage) as a new incarnation, and positions begin anew. position: the number of
	 * commands that were archived; 0: our state was empty, still to be filled by others. Not told if the owner
	 * never heard of a command of our history.
	 */
	GROUP_DISSOLVED,
	GROUP_DIVERGED,          /* our state is not the others' at position, or is an older copy: this member starts anew */
	GROUP_EXCLUDED,          /* peer: it runs a version that cannot apply our log, and takes no part until it is upgraded */
	GROUP_REPEATED,          /* external groups: ticket, position: a client has resent this applied command; call group_answer */
	GROUP_GATE_OPENED,       /* see group_gate.h */
	GROUP_MESSAGE,           /* peer, bytes: see group_role.h */
	GROUP_SETTINGS,          /* an entry has changed them; see group_settings.h */
	GROUP_LEFT,
	GROUP_HALTED             /* reason: of the storage, ERROR_STALE (reopen the store) or ERROR_NO_CAPACITY; it is final */
};

struct group_fact {
	enum group_fact_kind kind;
	enum error reason;
	uint64_t ticket;
	uint64_t position;
	uint64_t term;
	msec deadline;
	struct id peer;
	struct id lineage;
	struct blob *bytes;              /* taken by the reader; may be NULL */
	void *view;                      /* ANSWER: the snapshot for further pages; taken by the reader; may be NULL */
};

/* A snapshot of the state, for reads of several pages. All zero: none. It may outlive its group. */
struct group_view {
	const struct state_ops *ops;
	void *self;
	uint64_t position;
};
/* Takes the snapshot of an answer, if it has one, in place of the present one. */
void group_view_take(struct group_view *view, const struct group *group, const struct group_fact *answer);
/* Reads the next page into an empty buffer. view->self must be set; it is NULL after the last page. Errors: as `query` in state.h. */
MUST_CHECK enum error group_view_read(struct group_view *view, struct bytes query, struct buffer *answer);
void group_view_fini(struct group_view *view);

bool group_next_fact(struct group *group, struct group_fact *out);

/* ---- inspection ---- */

struct group_status {
	struct id lineage;
	uint64_t incarnation;
	enum raft_role role;
	uint64_t term;
	struct id leader;
	uint64_t commit;                 /* index */
	uint64_t position;               /* users' commands applied here */
	uint64_t log_first, log_last;
	uint8_t voters;                  /* committed */
	uint8_t voters_up;               /* those with CONDITION_OK, ourselves included */
	uint8_t crashes_tolerated;       /* by the committed voters if all are up */
	bool online;
	bool joint;
	bool frozen;                     /* or in conflict with another history */
	struct id state_hash;
	struct health health;
};
void group_status(const struct group *group, struct group_status *out);      /* hashes the whole state */
/* What the owner stores for image.committed. Returns false if there is nothing to store. O(1). */
bool group_committed(const struct group *group, struct chain *out);
bool group_leads(const struct group *group);             /* we are the leader, and online */

struct group_member {
	struct member member;
	enum preference preference;
	bool voter;
	bool leader;
	bool up;                         /* its process answers (condition_is_alive), even if it cannot write */
	uint64_t match;                  /* at the leader only */
	enum member_condition condition;
	char host[ENTRY_HOST_MAX + 1];   /* also of a voter that is down; empty: unknown */
};
bool group_member_at(const struct group *group, size_t n, struct group_member *out);   /* by id, ourselves included */

const struct state *group_state(const struct group *group);
const struct raft *group_raft(const struct group *group);    /* for tests */
void group_check(const struct group *group);

#endif
