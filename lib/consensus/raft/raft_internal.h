/*
 * raft_internal.h - what the raft_*.c files share. raft.h is the contract.
 *
 *      raft.c            dispatch, terms, time                raft_output.c      what waits for the disk, what leaves
 *      raft_life.c       beginnings                           raft_peers.c       the others
 *      raft_snapshot.c   compaction, installation             raft_progress.c    one follower
 *      raft_log.c        entries in memory                    raft_config.c      configurations from the log, quorums
 *      raft_election.c   PreVote, Vote, TimeoutNow            raft_follower.c    what a leader tells us
 *      raft_leader.c     progress, appends, commit            raft_read.c        ReadIndex
 *      raft_transfer.c   handing over, leaving                raft_autopilot.c   who shall vote
 *      raft_pair.c       two voters and their arbiter         raft_wire.c        messages
 *      raft_check.c      invariants
 *
 * These indexes say how far the log has got:
 *
 *      base ... commit ........ verified ...... last      in memory; entries up to base are in a snapshot or forgotten
 *                    durable ............. handed          of these, on disk; given to a PERSIST
 *
 * `verified` is the prefix that the leader of this term has compared with its own log. A follower's match is
 * min(verified, durable), computed in one place: raft_match.
 */
#ifndef RAFT_RAFT_INTERNAL_H
#define RAFT_RAFT_INTERNAL_H

#include "core/base/queue.h"
#include "core/base/rng.h"
#include "core/base/table.h"
#include "consensus/raft/raft.h"
#include "consensus/raft/raft_tuning.h"
#include "consensus/raft/raft_zones.h"
#include "consensus/raft/raft_wire.h"

#define RAFT_WINDOW_MESSAGES 64              /* appends in flight to one follower, */
#define RAFT_WINDOW_BYTES (4u << 20)         /* and their size in bytes */
#define RAFT_UNCOMMITTED_MAX (64u << 20)     /* bytes proposed but not committed */
#define RAFT_TRAILING_MAX 250                /* entries that a standby may lag behind and still be promoted */
#define RAFT_READS_MAX 65536                 /* reads waiting here, our own and those of followers */
#define RAFT_TELL_WITHIN 1                   /* msec from a commit until followers that do not wait for it are told */
#define RAFT_BUNDLE_EVERY 5                  /* msec between appends to a follower that commits do not wait for, */
#define RAFT_BUNDLE_BYTES (64u << 10)        /* unless so much has gathered for it */
#define RAFT_ROUNDS_MAX 4                    /* heartbeat rounds for reads under way at once; further reads share the next */
#define RAFT_DEAD_MAX 64                     /* members known to have ended that a configuration may still name */
#define RAFT_DECLARED_MAX 32
#define RAFT_VERDICTS 2                      /* kept of an arbiter: see raft_pair.c */
#define RAFT_TERM_JUMP_MAX (UINT64_C(1) << 32)

/* ---- raft_log.c: entries base + 1 .. last, found in O(1) ---- */

struct raft_log {
	struct log_entry *entry;     /* entry[start] has index base.index + 1 */
	size_t start;
	size_t count;
	size_t capacity;
	struct entry_head base;      /* the entry before the first; index 0: the beginning of the history */
	uint64_t size;                   /* bytes of all payloads */
};

void raft_log_fini(struct raft_log *log);
uint64_t raft_log_last(const struct raft_log *log);
/* For base.index <= index <= last. */
const struct entry_head *raft_log_head(const struct raft_log *log, uint64_t index);
const struct log_entry *raft_log_entry(const struct raft_log *log, uint64_t index);   /* NULL: not held */
uint64_t raft_log_term(const struct raft_log *log, uint64_t index);
/* Appends an entry, and fills in its index, position and chain. The payload is taken. */
void raft_log_append(struct raft_log *log, const struct entry_head *head, struct blob *payload);
void raft_log_load(struct raft_log *log, const struct log_entry *entry);     /* as stored; keeps the payload */
void raft_log_truncate(struct raft_log *log, uint64_t from);                 /* forgets from .. last */
void raft_log_compact(struct raft_log *log, uint64_t first);                 /* forgets all before first <= last + 1 */
void raft_log_reset(struct raft_log *log, const struct entry_head *base);    /* empty */
/* The largest index <= `index`, and >= base.index, whose term is <= term; base.index if there is none. */
uint64_t raft_log_not_after(const struct raft_log *log, uint64_t index, uint64_t term);

/* ---- peers ---- */

enum peer_progress { PROGRESS_PROBE, PROGRESS_REPLICATE, PROGRESS_SNAPSHOT };

struct raft_flight {
	uint64_t last;               /* index of the last entry of the message */
	uint32_t bytes;
};

struct peer {
	struct member member;
	enum preference preference;
	bool durable;
	bool in_memory;              /* not just the opposite: both are false until the peer has been up */
	uint64_t arbiter;            /* place of the arbiter that it asks; 0: none */
	bool up;
	bool leaving;                /* the peer wants to go */
	msec closed_at;              /* when its connection was closed; MSEC_NEVER: it is up, or only fell silent */
	bool voted;                  /* candidate: granted in this round (PreVote or Vote) */
	bool refused;                /* candidate: has voted for somebody else */

	/* For a leader, in its term: */
	enum peer_progress progress;
	bool paused;                 /* PROBE: a message is under way. SNAPSHOT: the peer was told */
	msec stalled_since;          /* no acknowledgement since then, with something under way; MSEC_NEVER: all is well */
	uint64_t match;
	uint64_t next;
	uint64_t commit_told;
	uint64_t waits_for;          /* something of this peer depends on the commit of this index */
	bool is_spare;               /* the last commit came about without it */
	msec bundle_at;              /* until then, new entries gather for a spare one */
	uint64_t round;              /* the highest heartbeat round that it answered */
	msec heard_at;               /* when it last answered in this term */
	msec ready_since;            /* MSEC_NEVER: it is down, or lags */
	struct raft_flight flight[RAFT_WINDOW_MESSAGES];
	uint32_t flight_first;
	uint32_t flight_count;
	size_t flight_bytes;
};

struct configured {
	uint64_t index;
	struct configuration configuration;
};

struct raft_held {                   /* a SEND that promises something not yet durable */
	uint64_t version;            /* goes when hard_durable >= version */
	struct raft_output output;
};

struct pair_verdict {                /* a decision of the arbiter */
	uint64_t pair;               /* 0: none */
	struct member survivor;
};

struct raft_reading {
	uint64_t ticket;             /* the owner's; or */
	struct member from;          /* the follower that asked, with its id */
	uint64_t id;                 /* on a follower: the id of the READ that we sent; 0: not sent yet */
	uint64_t round;              /* leader: the heartbeat round that confirms it; 0: none yet */
	uint64_t index;
	msec asked_at;
};

struct raft {
	struct raft_options options;
	raft_pacer *pacer;           /* may be NULL */
	void *pacer_owner;
	enum raft_reluctant_voters reluctant_voters;
	size_t voters_floor;
	struct raft_zones zones;
	unsigned reluctance;         /* see raft_tuning.h; 0: the default */
	struct rng rng;
	msec now;                    /* of the latest input */
	bool stopped;                /* halted, regressed or diverged: we say and believe nothing more */

	struct hard_state hard;
	struct raft_log log;
	struct snapshot_meta meta;
	struct configured *configured;       /* ascending; the first may be the snapshot's */
	size_t configured_count;
	size_t configured_capacity;
	uint64_t commit;
	uint64_t applied;

	/* Storage. At most one PERSIST is under way. What changes meanwhile goes into the next. */
	uint64_t hard_version;       /* counts changes of lineage, term and vote */
	bool had_three_changed;
	uint64_t hard_handed;
	uint64_t hard_durable;
	uint64_t handed;             /* entries up to here were given to a PERSIST, */
	uint64_t durable;            /* and are on disk */
	uint64_t truncate_from;      /* the next PERSIST truncates from here; 0: it does not */
	bool install;                /* the next PERSIST installs meta */
	uint64_t token;              /* of the latest PERSIST */
	bool persisting;
	uint64_t persisting_to;      /* the PERSIST under way makes entries up to here durable, unless they are overwritten */
	msec persisting_since;
	msec appended_at;            /* of the last entry */
	msec persisting_appended_at; /* of the entry at persisting_to */
	msec persist_span[2];        /* how long the last two PERSISTs took */
	msec overtaken_at;           /* leader: since then, another voter has what is being persisted; MSEC_NEVER: none has */
	enum raft_space space;

	enum raft_role role;         /* RAFT_LEARNER is never stored here: see raft_role */
	struct member leader;        /* none: unknown, or its connection is over */
	uint64_t leader_term;        /* the term of the latest RAFT_LEADER */
	struct member term_leader;   /* who led this term, even if it is unreachable now */
	uint64_t verified;
	uint64_t discards;           /* see raft_fork_discards */
	uint64_t agreed_term;        /* the last term whose leader had our committed entries; 0: a member has connected since */
	unsigned contradictions;     /* appends of this term's leader that were ignored: see raft_follower.c */
	enum { APPENDS_EXTEND, APPENDS_ONLY_COMPARE } appends;   /* see raft_fork_refuse_entries */
	bool owed;                   /* the leader waits for an acknowledgement */
	uint64_t acknowledged;
	msec heard_at;               /* when the leader was last heard */
	msec election_at;
	msec knock_at;               /* then the leader's silence is remarkable: see raft_election.c */
	bool orphaned;               /* the leader's connection is over; the others will notice soon as well */
	unsigned lost;               /* rounds in a row without a winner */
	uint64_t campaign_term;      /* the last in which this process was a candidate */
	bool transferred;            /* candidate because the leader asked for it */
	msec forced_until;           /* see raft_fork_force_election */
	enum raft_sole_voter sole_voter;
	uint64_t loaded_commands;    /* users' commands up to the end of the log that was stored at the start */

	struct id_table peers;       /* -> struct peer *; never ourselves */
	bool forgetful;              /* some of them may have to be forgotten */
	struct member dead[RAFT_DEAD_MAX];
	size_t dead_count;
	struct member declared[RAFT_DECLARED_MAX];   /* dead by an operator's word: the group may become smaller */
	size_t declared_count;

	/* Leader. */
	msec leader_since;
	msec heartbeat_at;
	msec tell_at;                /* when followers that do not know the commit yet are told; MSEC_NEVER: all know it */
	bool is_untold;              /* the last look at all peers found such a follower */
	msec bundle_at;              /* the earliest of the peers for which entries gather; MSEC_NEVER: there is none */
	uint64_t urgent;             /* leader: the newest entry that is no command */
	msec autopilot_at;
	msec shrinking_since;        /* since then the group could have fewer voters; MSEC_NEVER: it could not */
	uint64_t probe;              /* index of the NOOP that tests the disks before the voters shrink; 0: none */
	msec probed_at;
	msec changed_at;             /* when a configuration was last committed in this term; 0: never */
	size_t uncommitted_bytes;
	uint64_t round;              /* never reset: a round is never reused in this life */
	struct member transfer_to;   /* none: no transfer is under way */
	msec transfer_until;
	bool transfer_told;
	bool transfer_failed;        /* once in this term: nobody waits for a transfer again */
	struct member deaf;          /* the target that did not take over: the next transfer prefers somebody else */

	struct raft_reading *reading;
	size_t reading_count;
	size_t reading_capacity;
	uint64_t read_id;            /* the latest */

	struct pair_verdict verdict[RAFT_VERDICTS];   /* newest first */

	bool is_hollow;              /* the owner's state is not the one that belongs to the log */
	bool was_voter;              /* by a committed configuration */
	bool leaving;
	bool removed_told;
	msec leave_at;

	struct queue outputs;        /* struct raft_output */
	struct raft_held *held;
	size_t held_count;
	size_t held_capacity;
};

/* ---- raft_peers.c ---- */

bool raft_is_self(const struct raft *raft, const struct member *member);
struct peer *raft_find(const struct raft *raft, const struct member *member);   /* NULL: no such life is known */
struct peer *raft_peer_at(const struct raft *raft, size_t n);
void raft_know_voters(struct raft *raft);            /* makes a record for every peer that a configuration names */
bool raft_is_dead(const struct raft *raft, const struct member *member);
void raft_forget_peers(struct raft *raft);           /* drops the peers that are down and that no configuration names */

/* ---- raft.c ---- */

void raft_become_follower(struct raft *raft, uint64_t term, const struct member *leader);   /* term >= ours */
void raft_set_leader(struct raft *raft, const struct member *leader);
void raft_commit_to(struct raft *raft, uint64_t index);   /* and does what follows from it */
void raft_configured(struct raft *raft, const struct configured *committed);   /* a configuration was committed */
bool raft_is_voter(const struct raft *raft);         /* by the effective or the latest committed configuration */
void raft_stop(struct raft *raft, enum raft_output_kind why, enum error reason, uint64_t index);

/* ---- raft_snapshot.c ---- */

struct entry_head raft_snapshot_head(const struct snapshot_meta *meta);   /* as of the entry before the first */

/* ---- raft_output.c ---- */

void raft_say(struct raft *raft, const struct raft_output *output);
/*
 * Fills in the lineage, both incarnations and our term (unless the term is set). The message waits
 * for the present hard state.
 */
void raft_send(struct raft *raft, const struct member *to, enum raft_lane lane, struct raft_message *message);
void raft_hold_nothing(struct raft *raft);           /* drops what waits: it is of an older term, as if lost on the way */
void raft_hard_changed(struct raft *raft);
bool raft_is_hard_durable(const struct raft *raft);
void raft_truncate(struct raft *raft, uint64_t from);
void raft_append(struct raft *raft, const struct entry_head *head, struct blob *payload);   /* takes the payload */
void raft_persist_fini(struct raft *raft);

/* ---- raft_config.c ---- */

const struct configuration *raft_config_effective(const struct raft *raft);
const struct configuration *raft_config_committed(const struct raft *raft);
/*
 * The latest configuration that is certainly committed, even if a restart forgot the commit index: nobody appends a
 * configuration before the previous one is committed (C1).
 */
const struct configuration *raft_config_certain(const struct raft *raft);
uint64_t raft_config_index(const struct raft *raft);          /* where the effective one is written */
void raft_config_appended(struct raft *raft, const struct log_entry *entry);
void raft_config_truncated(struct raft *raft, uint64_t from);
void raft_config_rebased(struct raft *raft, const struct snapshot_meta *meta);   /* those up to meta's index: from meta alone */
/*
 * The largest v that a quorum has reached: a majority of the incoming voters and, in a joint configuration, of the
 * outgoing ones. 0 if there are no voters.
 */
uint64_t raft_config_quorum(const struct raft *raft, const struct configuration *configuration,
	uint64_t (*value)(const struct raft *raft, const struct member *member));

/* ---- raft_election.c ---- */

void raft_election_reset(struct raft *raft);         /* waits for a new random time */
void raft_election_heard(struct raft *raft);         /* the leader spoke */
void raft_election_soon(struct raft *raft);          /* the leader's connection is over */
bool raft_election_is_content(const struct raft *raft);      /* we lead, or hear a leader */
bool raft_election_may(const struct raft *raft);     /* whether we may campaign */
bool raft_election_has_written_alone(const struct raft *raft);   /* as the sole voter, it has added commands since the start */
void raft_election_tick(struct raft *raft);
void raft_election_voted_durably(struct raft *raft);
void raft_election_meet(struct raft *raft, struct peer *peer);   /* a peer came up: if we are campaigning, it is asked */
bool raft_election_is_storing_vote(const struct raft *raft);
void raft_election_transferred(struct raft *raft, uint64_t index);   /* a TIMEOUT_NOW came, sent when the log ended at index */
void raft_election_message(struct raft *raft, struct peer *from, const struct raft_message *message);

/* ---- raft_follower.c ---- */

uint64_t raft_match(const struct raft *raft);
enum error raft_follower_message(struct raft *raft, struct peer *from, const struct raft_message *message);
void raft_follower_report(struct raft *raft, uint64_t round);   /* tells the leader how far we are; round: of its heartbeat, or 0 */
void raft_follower_persisted(struct raft *raft);
void raft_follower_installed(struct raft *raft);

/* ---- raft_progress.c: one follower or learner, as the leader sees it ---- */

void raft_progress_reset(struct raft *raft, struct peer *peer);  /* nothing is known of this life in this term */
void raft_progress_meet(struct raft *raft, struct peer *peer);   /* a new connection: messages under way may be lost */
void raft_progress_feed(struct raft *raft, struct peer *peer);   /* sends what may leave now */
void raft_progress_ok(struct raft *raft, struct peer *peer, const struct raft_message *message);
void raft_progress_no(struct raft *raft, struct peer *peer, const struct raft_message *message);
void raft_progress_alive(struct raft *raft, struct peer *peer, const struct raft_message *message);

/* ---- raft_leader.c ---- */

/* msec between heartbeats while nothing is under way: a follower misses three before it campaigns. */
static inline msec raft_beat_at_rest(const struct raft *raft)
{
	const struct raft_timing *timing = &raft->options.timing;

	return timing->heartbeat > timing->election_timeout / 4 ? timing->heartbeat : timing->election_timeout / 4;
}

void raft_leader_begin(struct raft *raft);
void raft_leader_vote_alone(struct raft *raft);      /* after a forced election: makes this member the only voter */
void raft_leader_noop(struct raft *raft);            /* appends an entry of our term without content */
void raft_leader_end(struct raft *raft);
void raft_leader_tick(struct raft *raft);
void raft_leader_flush(struct raft *raft);
void raft_leader_committed(struct raft *raft, uint64_t before);
void raft_leader_advance(struct raft *raft);
uint64_t raft_leader_match(const struct raft *raft, const struct member *member);   /* the last index that it has stored */
void raft_leader_beat(struct raft *raft);            /* a heartbeat to everybody */
void raft_leader_configure(struct raft *raft, const struct configuration *configuration);
enum error raft_leader_message(struct raft *raft, struct peer *from, const struct raft_message *message);

/* ---- raft_read.c ---- */

void raft_read_message(struct raft *raft, const struct peer *from, const struct raft_message *message);
void raft_read_flush(struct raft *raft);
void raft_read_confirmed(struct raft *raft);         /* a heartbeat was answered */
void raft_read_fail(struct raft *raft);              /* the leader changed */
void raft_read_tick(struct raft *raft);
msec raft_read_deadline(const struct raft *raft);

/* ---- raft_transfer.c ---- */

void raft_transfer_tick(struct raft *raft);
void raft_transfer_acknowledged(struct raft *raft, const struct peer *peer);
/* The best other voter to lead that is up and not far behind; NULL: none. */
struct peer *raft_transfer_best(const struct raft *raft);
void raft_transfer_farewell(struct raft *raft);      /* a committed configuration leaves out us, the leader */
void raft_leave_tick(struct raft *raft);
void raft_leave_message(struct raft *raft, struct peer *from);

/* ---- raft_pair.c ---- */

bool raft_pair_is_possible(const struct raft *raft, const struct member *a, const struct member *b);
uint64_t raft_pair_number(struct raft *raft, const struct member *one);   /* for a new pair, of which this is one */
void raft_pair_decide(struct raft *raft);            /* decides pairs in force of which one is silent */
void raft_pair_message(struct raft *raft, const struct peer *from, const struct raft_message *message);

/* ---- raft_autopilot.c ---- */

void raft_autopilot_tick(struct raft *raft);
bool raft_autopilot_wants_out(const struct raft *raft, const struct member *member);

#endif
