/*
 * group_internal.h - what the group_*.c files share.
 *
 *      group.c            creation, requests, time, queues of effects and facts
 *      group_turn.c       what follows from an input: raft's outputs, proposals, outcomes, until nothing moves
 *      group_prepare.c    commands that the state amends or refuses before they are proposed
 *      group_intake.c     what a leader takes into the log
 *      group_forward.c    entries of the sessions that clients own
 *      group_spares.c     sessions that are opened in advance for clients
 *      group_apply.c      committed entries into the replica
 *      group_peers.c      the others: hellos, messages
 *      group_capabilities.c  members of different versions
 *      group_gate.c       the group's feature level
 *      group_settings.c   the settings of a store
 *      group_query.c      reads
 *      group_snapshot.c   snapshots: made, stored, served; compaction
 *      group_fetch.c      snapshots of the others
 *      group_tally.c      hashes of the state, compared
 *      group_fold.c       what commands came to outside, into the log
 *      group_clock.c         the median of the voters' clocks
 *      group_expiry.c        what the state wants because time has passed
 *      group_life.c       beginnings and ends: genesis, a new incarnation, leaving
 *      group_conflict.c    other histories: merges and conflicts
 *      group_fork.c       a member that a leader contradicts
 *      group_audit.c      whether a new leader may lack committed commands
 *      group_archive.c    the archive that is written before a store is erased
 *      group_health.c     the condition of members, and the health of the group
 *      group_memory.c     commands that would not fit the memory of a member
 *      group_flow.c       bulk data that waits for memory
 *      group_release.c    the buffers of an idle group
 *      group_overflow.c   growth that no member has admitted
 *      group_shrink.c     commands that a full state machine still admits
 *      group_annex.c      data that the owner stores outside the state
 *      group_look.c       status, members, invariants
 */
#ifndef GROUPS_GROUP_INTERNAL_H
#define GROUPS_GROUP_INTERNAL_H

#include "core/base/queue.h"
#include "core/base/rng.h"
#include "core/base/table.h"
#include "consensus/member/genesis.h"
#include "consensus/member/group.h"
#include "consensus/member/group_annex.h"
#include "consensus/member/group_memory.h"
#include "consensus/member/group_wire.h"
#include "consensus/member/handle.h"
#include "consensus/lineage/lineage.h"
#include "consensus/raft/raft_tuning.h"
#include "consensus/raft/raft_zones.h"
#include "consensus/state/snapshot.h"
#include "consensus/state/sync.h"

#define GROUP_DUE_TICKET UINT64_MAX        /* of commands that are due; nobody hears their results */
#define GROUP_LEAVE_MAX 5000               /* msec after which a member that leaves goes in any case */
#define GROUP_APPLY_MAX 8192               /* entries and commands applied in one go */
#define GROUP_APPLY_SIZE (128u << 10)      /* bytes applied between two ticks, however many inputs arrive */
#define GROUP_APPLY_LAG 256                /* committed entries; with more to apply, a follower does not wait for ticks */
#define GROUP_IMAGES_MAX 3
#define GROUP_IMAGE_TTL 10000              /* msec that an image is kept after the last request for it */
#define GROUP_MARK_EVERY 2000              /* msec between two marks */
#define GROUP_MARK_PATIENCE 4000           /* msec of asking after which a member is offered a snapshot without a majority */
#define GROUP_ASK_EVERY 500                /* msec between two requests for a snapshot */
#define GROUP_CHUNKS_AT_ONCE 4             /* chunks made in one turn; 1 MiB */
#define GROUP_CHUNKS_STORING 8             /* chunks on their way to the disk */
#define GROUP_COMPACT_SIZE (16u << 20)     /* bytes applied until the next compaction; or GROUP_COMPACT_ENTRIES */
#define GROUP_SHRUNK_CHUNKS 16             /* snapshots of so many are replaced when less than half of their items is left */
#define GROUP_TRAILING_SIZE (4u << 20)     /* bytes that stay in the log for members that lag; and entries: */
#define GROUP_TRAILING_ENTRIES 2000
#define GROUP_FETCH_LOG_MAX (64u << 20)    /* bytes that stay for a member that fetches a snapshot */
#define GROUP_UNPACED_MAX 4096             /* bytes; such a write, like a renewal, never waits for a snapshot or for memory */
#define GROUP_QUERIES_MAX 65536            /* waiting for the group or for the owner's answer */
#define GROUP_SESSION_IDLE 600000          /* msec; then the leader lets a session expire */
#define GROUP_SESSION_EVERY 60000
/*
 * If a peer is bonded with another incarnation than the voters name, this counts only after so many msec: the end of a
 * bond with an old life may be noticed only after the new life became a voter.
 */
#define GROUP_NOTE_DEAD 10000

/* ---- the parts ---- */

#define HEALTH_VOTERS_MAX (4 * VOTERS_MAX) /* in the committed and the latest configuration together */
#define HEALTH_VERDICTS_MAX 64
#define HEALTH_SAMPLES (HEALTH_PATIENCE / HEALTH_PERIOD + 1)

/* The members whose condition is not CONDITION_OK. */
struct verdicts {
	size_t count;
	struct verdict {
		struct member member;
		enum member_condition condition;
	} on[HEALTH_VERDICTS_MAX];
};

struct peer_health {
	msec heard_at;                   /* its latest message of any kind, in any term */
	bool is_watched;                 /* it owes us regular messages, */
	msec watched_since;              /* since then */
	struct address relay;            /* see group_peer_relay */
	bool is_told;                    /* it has our latest HEALTH */
	bool is_suspect;                 /* our latest HEALTH has a verdict on it */
	enum member_condition reported;         /* from its latest HEALTH, as is the next */
	struct verdicts *unheard;        /* the voters that it does not hear; NULL: none */
	uint64_t memory_version;         /* of the latest MEMORY that it has from us */
	msec wall_ahead, latest_ahead;   /* the times in its latest CLOCK, minus `now`; 0: unknown */
};

struct health_watch {
	struct health_sample {
		uint64_t last;           /* index of the last entry */
		uint64_t token;          /* of the latest PERSIST */
	} sample[HEALTH_SAMPLES];        /* one for each HEALTH_PERIOD; the first is at least HEALTH_PATIENCE old */
	uint32_t life;                   /* in which the samples were taken */
	uint64_t last_at_start;          /* index of the last entry when Raft was started */
	uint64_t replay_until;           /* this member lags until it has applied that index */
	msec sample_at, check_at;
	uint64_t led_term;               /* the latest term in which we led, */
	msec led_since;                  /* and when that began */
	msec lacks_voters_since;         /* leader: standbys could have been promoted since then; 0: none could */
	struct verdicts verdicts;        /* of the latest leader */
	msec verdicts_at;
	msec unheard_at;                 /* from then on, its notice that we are overdue counts; 0: there is none */
	bool has_verdicts;
	bool was_ready;                  /* READINESS_READY was reached in this life */
	struct blob *told;               /* our latest HEALTH; NULL: none yet */
	enum member_condition told_own;
	struct group_disk disk;
	struct id_table hosts;           /* char[ENTRY_HOST_MAX + 1], of peers and of voters that are down */
};

struct flow_claim {
	struct memory_claim claim;
	uint64_t requested_in;           /* the turn of its latest request */
};

/* See group_flow.c. */
struct group_flow {
	struct memory_account *account;  /* NULL: nothing waits */
	uint64_t turns;
	struct id leader;                /* whose queue has `proposals` */
	struct flow_claim proposals, chunks;
	struct memory_claim writes;
	struct queue unstored;           /* struct unstored_entry: appended as the leader, and not yet durable here */
	uint64_t unstored_size;          /* their bytes */
};

/* See group_release.c. */
struct release_watch {
	enum { GROUP_IS_NEW, GROUP_IS_BUSY, GROUP_IS_IDLE } phase;
	uint64_t position;               /* at the last check */
	msec check_at;
};

struct group_peer {
	struct peer_health health;
	struct flow_claim appends;
	struct id id;
	bool expected;
	bool up;
	bool in_raft;
	bool is_excluded;                /* GROUP_EXCLUDED was reported, and still applies */
	struct group_hello hello;
	msec asks_until;                 /* leader: the peer wants to be offered a snapshot until then */
	msec asks_since;                 /* and has been asking since then */
	msec probed_at;                  /* when we sent the latest drain probe that it has answered; 0: none */
};

/* See group_drain.c. A time of 0 means never. */
struct drain_watch {
	msec began_at;
	msec moved_at;                   /* since when the committed voters are these: */
	struct voters voters;
	msec shrunk_at;                  /* when the voters last became fewer than three */
};

struct pending_query {
	uint64_t ticket;                 /* 0: our own, for a statement of our position */
	enum query_level level;
	uint64_t position;
	msec deadline;
	struct blob *bytes;              /* NULL: only the barrier */
	uint64_t read;                   /* raft's ticket; 0: not asked yet */
	msec ask_at;                     /* not before */
	uint64_t index;                  /* must be applied before the answer; valid when passed */
	size_t answer_size;              /* bytes of the owner's answer that group_offer_answer has discarded; 0: none */
	bool passed;
	bool takes_snapshot;
};

/* A PERSIST under way. */
struct storing {
	uint64_t token;
	uint64_t raft_token;             /* 0: the group's own */
	uint32_t life;
	bool is_chunk;
};

/* A snapshot that is being made, kept for others, or written to disk. */
struct frozen_image {
	struct snapshot *snapshot;
	bool to_store;                   /* its chunks go to disk, and then the log is compacted */
	uint64_t items;                  /* of the state */
	uint64_t state_size;             /* bytes; see state_ops.size */
	uint64_t annex_end;              /* to_store: nothing is written until the annex is synced up to here */
	uint64_t stored_at;              /* to_store, whole: token of the PERSIST with its meta; 0: none yet */
	uint64_t log_first;              /* the log_first of that PERSIST */
	msec until;
	uint64_t log_size;               /* group->log_size when it was frozen */
	uint64_t written;                /* gross growth of the commands applied since then; see group_memory_held_by */
	bool has_expected;
	struct id expected;              /* the root that a majority reported */
	bool agreed;                     /* its root is that one: it may be offered to others */
	bool alone;                      /* made by a leader that gets no majority to agree; offered to others all the same */
};

/* The leader's count of the state hashes that members report. */
struct tally {
	uint64_t index;
	bool decided;
	size_t count;
	struct {
		struct id peer;
		struct id hash;
	} report[VOTERS_MAX * 2];
};
enum tally_kind { TALLY_CHECKPOINT, TALLY_ROOT, TALLIES };

/* What the commands of an external group came to, on its way into the log. */
struct fold {
	struct log_parts *content;       /* NULL: nothing; a part is released when it is proposed */
	uint64_t position, term;
	uint64_t index;                  /* of the entry with the latest part proposed */
	uint32_t next;                   /* the next part */
	msec again_at;                   /* not before */
};

/* External groups: a group_answer that we wait for. */
struct asked {
	bool is_query;
	msec deadline;                   /* of a query; the result of a command has none */
	struct blob *query;              /* owned; NULL for a command */
	uint64_t position;
	struct id lineage;
};

/* How this member's life in its history ends. */
struct ending {
	struct id next;                  /* the history of its next life */
	bool is_diverged;                /* that is the same history; only our copy is replaced */
	bool is_complete;                /* we have applied the whole history: see handle_reborn */
	bool is_archiving;               /* we wait for group_archived */
	bool is_delayed;                 /* the owner's first attempt has failed */
	msec retry_at, retry_span;       /* of GROUP_ARCHIVE */
};

struct forwarding {
	struct number_table by_session;  /* struct list *, never empty */
	struct list unsent, sent;        /* with respect to the current leader */
	size_t sent_size;                /* bytes */
	msec timeout_at;                 /* of the oldest entry in flight */
	msec again_at;                   /* when to resend after a refusal; MSEC_NEVER: there was none */
};

struct spare_sessions {
	uint64_t results_size;           /* bytes of large results in all sessions, at the last check */
	uint64_t nonce;
	struct queue ready;              /* uint64_t: sessions that were never granted; some may have expired */
	uint64_t newest;                 /* the last that was added */
	size_t opening;                  /* SESSION_OPEN entries in flight */
	size_t demand;                   /* waiting clients */
	size_t reserve;                  /* additional sessions that are kept ready; grows with the load */
	msec demand_since;               /* see client_sessions_set_demand */
	uint64_t seen;                   /* applied SESSION_OPEN entries of any member */
	msec trim_at;
	uint64_t trimmed_index;          /* the last applied entry at the previous trim_at */
};

/* All zero: the group has none. */
struct group_annex {
	const struct annex_ops *ops;
	void *self;
	struct annex_status status;
	uint64_t awaited;                /* its end at the latest snapshot */
	struct queue held;               /* struct group_effect: writes that wait for a cut */
};

/* The content of a MEMORY message. */
struct memory_news {
	struct memory_share share;
	uint64_t pending;
	uint64_t disk_ceiling;           /* UINT64_MAX: the disk has ample room */
};

/* In bytes; see group_memory.h. */
struct memory_watch {
	struct memory_share share;       /* its budget is 0 until it is set */
	uint64_t forwarded_growth;       /* of the entries in `forwarding` */
	uint64_t handle_growth, handle_size;   /* of the handle's commands, when the last one was added */
	enum memory_binding binding;
	struct memory_news told;
	uint64_t version;                /* of `told` */
	msec repeat_at;                  /* when it is sent again */
	struct id_table peers;           /* struct memory_news *, also of voters that are down */
	uint64_t peers_ceiling, peers_log_max, peers_pending;   /* the least, the least and the sum */
	uint64_t disk_space;             /* see disk_budget.h */
	uint64_t quorum_disk_ceiling;    /* the greatest that a quorum of the voters can store */
	uint64_t peers_budget;           /* the least of the connected members */
	struct voter_budgets voters;
	uint64_t voters_version;
	uint64_t accepted;               /* see group_overflow.h */
	enum { OVERFLOW_LOADING, OVERFLOW_WATCHED, OVERFLOW_HALTED } overflow;   /* as of the last review */
	msec shrink_at;                  /* see group_shrink.h */
	bool can_shrink;
};

struct group {
	struct group_options options;
	enum raft_reluctant_voters reluctant_voters;
	enum { OBSERVES_TO_LEAVE, OBSERVES_TO_READ } observes;   /* why it is an observer, if it is one */
	struct raft_zones zones;
	bool (*is_busy)(const void *owner);   /* see group_role_set_busy_check */
	const void *busy_owner;
	unsigned reluctance;             /* see group_role_set_reluctance; 0: the default */
	struct id id;
	struct member self;
	uint32_t life;                   /* counts our incarnations */
	struct rng rng;
	struct raft *raft;
	struct replica replica;
	uint64_t settings_added_at;      /* the index of our last ENTRY_SETTINGS */
	struct handle handle;
	struct forwarding forwarding;
	struct spare_sessions spares;
	struct genesis genesis;
	struct lineage lineage;
	struct sync sync;
	struct restore restore;
	struct health_watch health;
	struct drain_watch drain;
	struct memory_watch memory;
	struct group_flow flow;
	struct release_watch release;
	struct group_annex annex;
	struct group_audit *audit;       /* NULL: not enabled */
	struct id_table peers;           /* struct group_peer * */
	msec now;                        /* of the latest input */
	struct id_table capabilities;    /* uint64_t *: skill.h, of peers and of voters that are down */
	uint64_t required;               /* level_markers of the highest level in our log or state */
	unsigned network_level;          /* see group_gate_set_network_level */
	bool dirty;                      /* requests were made since the last turn */
	bool more;                       /* the last turn left work */
	bool halted;
	/*
	 * Our incarnation is on disk. Until then we are bound to no beginning: a member that promised to take part and
	 * came back as another incarnation would leave the others waiting for ever.
	 */
	bool is_named;
	uint64_t named_at;               /* token of the PERSIST */
	uint64_t promised_at;            /* token of the latest PERSIST that binds us to a beginning */
	uint64_t hello_version;
	uint64_t arbiter;                /* the arbiter's place as of that version; 0: none */
	bool unborn;                     /* our lineage began here, but is not on disk yet, so nobody hears of it */

	struct queue effects;            /* struct group_effect */
	struct queue facts;              /* struct group_fact */

	struct queue storing;            /* struct storing, ascending tokens */
	uint64_t last_token;
	size_t chunks_storing;

	struct pending_query *query;
	size_t query_count, query_capacity;
	const struct group_pacing *pacing;   /* may be NULL */
	void *pacing_owner;
	uint64_t last_read;
	struct number_table asked;       /* ticket -> struct asked * */
	size_t questions;                /* the queries among them */
	msec questions_due;              /* none of these is late before this */

	struct frozen_image image[GROUP_IMAGES_MAX];
	bool needs_snapshot;             /* our log ends before those of the others begin */
	bool restoring;                  /* the replica is empty, and filled from chunks */
	bool was_known;                  /* when it was last emptied, the owner had heard of commands of this history */
	msec lagging_since;              /* needs_snapshot: when that was first reported */
	uint64_t lagging_term;           /* needs_snapshot: the term of the leader that reported it */
	uint64_t compared_term;          /* the latest in which the annex was found to agree with the leader's */
	uint64_t leader_first;           /* needs_snapshot: the first index in the log of the leader that reported it */
	msec ask_at;
	msec mark_at;                    /* no mark before */
	uint64_t mark_index;             /* of the latest mark that we proposed */
	uint64_t log_size;               /* bytes of payloads applied, ever */
	uint64_t apply_room;             /* bytes that may be applied before the next tick */
	uint64_t compacted_size;         /* log_size and index at the last compaction */
	uint64_t compacted_index;
	uint64_t loaded_last;            /* index of the last entry that was on disk at the start */
	uint64_t stored_size;            /* log_size at the last compaction that has finished */
	uint64_t kept_items;             /* of the state, and chunks, in the latest snapshot on our disk */
	uint32_t kept_chunks;
	uint64_t kept_state_size;        /* bytes; see state_ops.size */
	bool compact_now;                /* compact, however little was applied since */
	struct fold fold;
	msec progress_at;                /* restoring: if no chunk has come by then, we ask for another snapshot */
	bool diverged;                   /* our state's hash is not that of the others */
	struct tally tally[TALLIES];

	struct number_table appended;    /* leader: session -> struct appended *: its latest entry of this term */
	uint64_t lead_term;
	uint64_t lead_index;             /* leader: when the replica is here, all entries of earlier terms are applied */

	bool online;
	bool leads;
	struct id leader;
	uint64_t leader_term;
	struct configuration voters;     /* committed, as last told */
	uint64_t step_index;             /* of the latest FREEZE, THAW or DISSOLVE that we proposed; 0: none */
	msec statement_at;
	bool stating;                    /* a statement waits for its read */
	msec meeting_at;                 /* when to send unconfirmed profiles next; MSEC_NEVER: no other history is around */
	msec offline_since;
	size_t conflicts;                /* as last reported */
	bool redirects;
	msec rival_served_until;         /* another history may have served clients until then; 0: none has */
	msec rival_notice_at;            /* the leader appends no notice of that before this time */
	struct chain hashed_chain;       /* of the entry after which group_hash_at_log_end returned hashed_state */
	struct id hashed_state;
	struct ending ending;
	msec note_dead_at;
	struct number_table idle;        /* leader: session -> struct idle * */
	msec idle_at;
	bool leaving;
	bool left;
	msec leave_by;
};

/* ---- group.c: effects and facts ---- */

struct group_fact *group_tell(struct group *group, enum group_fact_kind kind);    /* the caller fills it in */
void group_send(struct group *group, const struct id *peer, enum raft_lane lane, struct blob *payload);   /* taken */
void group_send_periodic(struct group *group, const struct id *peer, enum group_topic topic, struct blob *payload);   /* taken */
void group_say(struct group *group, const struct id *peer, enum raft_lane lane, const struct group_message *message);
/* Sends a PERSIST. persist is taken. Without storage it counts as done at once. */
void group_store(struct group *group, struct persist *persist, uint64_t raft_token);
/* The disk failed: we promise nothing more. */
void group_halt(struct group *group, enum error reason);
/* Our incarnation is over: drops its raft messages that are still queued. */
void group_silence(struct group *group);
void group_out_fini(struct group *group);

/* ---- group_turn.c ---- */

void group_turn(struct group *group);
/*
 * The turn after entries came from the leader, who now waits for them to be written and acknowledged. So that goes out
 * first: older entries, whose commit came with them, are applied in the next turn, which is due at once.
 */
void group_turn_appended(struct group *group);
void group_tell_outcomes(struct group *group);           /* of commands, in our present history */
bool group_may_propose(const struct group *group);
/* Passes a proposal to the leader, and takes its payload. false: we lead and cannot append it now; a resend is scheduled. */
bool group_submit(struct group *group, const struct sending *sending);
void group_resend(struct group *group);                  /* all proposals in flight */
void group_resend_at(struct group *group, msec at);
bool group_has_lineage(const struct group *group);
bool group_is_operational(const struct group *group);    /* it leads and may propose */
/* The configuration in force at an index; empty before the first one. */
const struct configuration *group_configuration(const struct group *group, uint64_t index);
const struct configuration *group_latest_configuration(const struct group *group);   /* at the end of the log */
bool group_is_voter(const struct group *group, const struct id *peer);   /* by the latest configuration, in any incarnation */

/* ---- group_intake.c ---- */

/* Leader: takes in a proposal of a member, ourselves or another. The payload is taken. */
enum intake {
	INTAKE_TAKEN,                    /* or it is in the log already */
	INTAKE_LATER                     /* an earlier one is missing, or we cannot take anything now */
};
enum intake group_intake(struct group *group, const struct sending *sending);
void group_intake_leads(struct group *group);            /* this member begins or ceases to lead */
void group_intake_applied(struct group *group, uint64_t session);   /* an entry of this session */
void group_intake_fini(struct group *group);

/* ---- group_apply.c ---- */

bool group_apply(struct group *group);                   /* true: something was applied */

/* ---- group_annex.c ---- */

void group_annex_commit(struct group *group, const struct applied *applied);
uint64_t group_annex_await(struct group *group);         /* see on_snapshot; 0 without an annex */
void group_annex_reset(struct group *group);
bool group_annex_is_cutting(const struct group *group);
MUST_CHECK enum error group_annex_receive(struct group *group, const struct group_peer *peer, const struct group_message *message);

/* ---- group_audit.c ---- */

bool group_audit_turn(struct group *group);              /* returns whether it has appended entries */
MUST_CHECK enum error group_audit_receive(struct group *group, const struct group_peer *peer, const struct group_message *message);
void group_audit_fini(struct group *group);

/* ---- group_peers.c ---- */

struct group_peer *group_peer_find(const struct group *group, const struct id *peer);
void group_peers_to_raft(struct group *group);           /* tells raft of those in our lineage */
void group_peers_forget(struct group *group);            /* there is a new raft that knows none */
void group_peers_fini(struct group *group);
void group_note_dead(struct group *group);               /* tells raft which voters' lives are over */

/* ---- group_forward.c ---- */

void group_forward_init(struct group *group);            /* after handle_init */
void group_forward_fini(struct group *group);
bool group_forward_send(struct group *group);            /* returns whether it did anything */
void group_forward_again(struct group *group);           /* due at group_forward_deadline */
msec group_forward_deadline(const struct group *group);
/* For an entry with the verdict SESSION_NEW. The ticket is that of its first command, or 0. position: commands before it. */
uint64_t group_forward_ticket(const struct group *group, const struct applied *applied);
void group_forward_applied(struct group *group, const struct applied *applied, uint64_t position);
void group_forward_skipped(struct group *group);         /* entries may have been committed that we will not apply */
/* As handle_refuse and handle_waiting_since. */
void group_forward_refuse(struct group *group, msec before, enum error reason);
msec group_forward_waiting_since(const struct group *group);

/* ---- group_spares.c ---- */

void group_spares_opened(struct group *group, const struct log_entry *entry);   /* a SESSION_OPEN was applied */
/* Opens sessions if clients wait, or if few are left and an entry was just sent. Returns whether it did. */
bool group_spares_send(struct group *group, bool follows_entry);
void group_spares_tick(struct group *group);
void group_spares_clear(struct group *group);

/* ---- group_fork.c ---- */

void group_fork(struct group *group); /* after RAFT_DIVERGED */

/*
 * An operator discards the history `discarded` and keeps ours, which has no leader. If a fork has cost it its quorum, this
 * starts an election among the connected members, and returns true. The call must be repeated, like the order.
 */
bool group_fork_elect(struct group *group, const struct id *discarded);

/* ---- group_capabilities.c ---- */

/* Whether the members and the leader support a command, or all commands of an entry. */
bool group_can_send(const struct group *group, struct bytes command);
bool group_can_send_entry(const struct group *group, struct bytes payload);
bool group_peer_has(const struct group *group, const struct id *peer, uint64_t skills);
bool group_excludes(const struct group *group, const struct id *peer);   /* it is known to lack a required capability */
bool group_accepts(const struct group *group, struct bytes command);
/* To be called before an entry enters our log, and after the state was restored from a snapshot. */
void group_require_entry(struct group *group, enum entry_kind kind, struct bytes payload);
void group_require_content(struct group *group);
void group_require(struct group *group, uint64_t skills);
/*
 * Whether a proposal must not be sent because a member or leader of an older version has appeared since it was accepted.
 * The commands that it does not know are then voided (handle_withhold), and the handle offers the proposal again.
 */
bool group_withholds(struct group *group, const struct sending *sending);
void group_capabilities_fini(struct group *group);

/* ---- group_gate.c ---- */

uint64_t group_gate_admits(const struct group *group);  /* the capabilities that commands may need */
void group_gate_review_genesis(struct group *group);    /* the capabilities of a peer have changed */

/* ---- group_prepare.c ---- */

/* Calls `prepare` of state.h. Afterwards, *command may borrow from `room`, which the caller frees. */
MUST_CHECK enum error group_prepare(const struct group *group, struct bytes *command, struct buffer *room);
/* The same for a CBOR sequence of commands, which is refused as a whole. */
MUST_CHECK enum error group_prepare_all(const struct group *group, struct bytes *commands, struct buffer *room);
void group_note_rival(struct group *group);   /* another history may be serving clients now */
bool group_rival_turn(struct group *group);   /* returns whether it has appended a notice */
void group_read_rival_notice(struct group *group, const struct log_entry *entry);   /* ignores other entries */
void group_move_token(const struct group *group, struct group_fact *fact);   /* applies `take_token` to a GROUP_RESULT */

/* ---- group_health.c ---- */

enum member_condition group_condition(const struct group *group, const struct member *member);
void group_health_judge(const struct group *group, struct group_status *status);      /* fills in health and voters_up */
void group_health_describe(const struct group *group, struct group_member *member);   /* fills in up, condition and host */
MUST_CHECK enum error group_health_receive(struct group *group, struct group_peer *peer, const struct group_message *message);
void group_health_heard(struct group *group, struct group_peer *peer);    /* for every message */
void group_health_forget(struct group *group, struct group_peer *peer);   /* its bond has begun or ended */
void group_health_after_tick(struct group *group);                        /* the tick has applied what it could */
void group_health_soon(struct group *group);                              /* the leader or the voters have changed */
bool group_health_is_overdue(const struct group *group);                  /* our messages do not reach the leader */
void group_health_tick(struct group *group);
msec group_health_deadline(const struct group *group);
void group_health_fini(struct group *group);

/* ---- group_memory.c ---- */

void group_memory_init(struct group *group);
uint64_t group_memory_growth_of_all(const struct group *group, struct bytes commands);   /* a CBOR sequence */
void group_memory_propose(struct group *group, uint64_t ticket, struct bytes command, uint64_t growth);   /* to the handle */
void group_memory_applied(struct group *group, struct bytes commands);   /* a CBOR sequence */
/* The larger of the log since the image was frozen, and the replaced entries that it retains; in bytes. */
uint64_t group_memory_held_by(const struct group *group, const struct frozen_image *image);
bool group_memory_delays(const struct group *group, size_t size);   /* a proposal of this size would outrun our snapshot */
bool group_memory_refuses_append(const struct group *group, size_t size);   /* a follower has no room for that many bytes */
uint64_t group_memory_disk_log_max(const struct group *group);   /* bytes; see disk_budget_log_max */
void group_memory_turn(struct group *group);
void group_memory_review(struct group *group);           /* the members or their conditions may have changed */
void group_memory_forget(struct group *group, const struct id *peer);   /* it may have restarted with another limit */
MUST_CHECK enum error group_memory_receive(struct group *group, const struct group_peer *peer, const struct group_message *message);

/* ---- group_flow.c ---- */

/* After false, the group takes a turn when there is room. It must then ask again. */
bool group_flow_may_append(void *group, const struct id *to, uint64_t in_flight, uint64_t bytes);   /* a raft_pacer */
bool group_flow_may_propose(struct group *group, uint64_t bytes);
bool group_flow_may_fetch(struct group *group);          /* one more chunk */
/* Whether the disk keeps up, or memory allows it to lag by that many more bytes. No turn follows false; the sender retries. */
bool group_flow_may_write(const struct group *group, uint64_t bytes);
void group_flow_appended(struct group *group, uint64_t bytes);   /* the last entry of the log, as the leader */
void group_flow_count_writes(struct group *group);
void group_flow_end_turn(struct group *group);
void group_flow_fini(struct group *group);

/* ---- group_release.c ---- */

void group_release_tick(struct group *group);
uint64_t group_release_log_max(const struct group *group);   /* bytes for its log, and for its history; UINT64_MAX: not idle */
uint64_t group_release_scratch_size(const struct group *group);   /* bytes */

/* ---- group_overflow.c, group_shrink.c ---- */

void group_overflow_review(struct group *group);         /* the state may have changed, or the share is about to */
/* Whether commands of this total size are admitted although they do not fit. If so, the next ones must wait. */
bool group_shrink_admit(struct group *group, uint32_t count, size_t size);

/* ---- group_drain.c ---- */

/* Returns whether the message is the answer to a probe. */
bool group_drain_receive(const struct group *group, struct group_peer *peer, const struct group_message *message);

/* ---- group_query.c ---- */

bool group_queries_turn(struct group *group);
void group_query_readable(struct group *group, uint64_t read, uint64_t index);
void group_query_failed(struct group *group, uint64_t read);
msec group_queries_deadline(const struct group *group);
void group_queries_fini(struct group *group);
void group_read_for_statement(struct group *group);
void group_ask(struct group *group, uint64_t ticket, const struct asked *asked);    /* copied; its lineage becomes ours */

/* ---- group_snapshot.c ---- */

enum error group_restore_image(struct group *group, const struct image *image);
bool group_snapshots_turn(struct group *group);
msec group_snapshots_deadline(const struct group *group);
void group_snapshot_mark(struct group *group, const struct log_entry *entry);
void group_snapshot_agreed(struct group *group, uint64_t index, const struct id *root);
void group_snapshot_stored(struct group *group, uint64_t token);
void group_snapshot_receive(struct group *group, struct group_peer *peer, const struct group_message *message);
void group_snapshots_supersede(struct group *group, uint64_t index);    /* a fetched one replaces them */
void group_snapshots_drop(struct group *group);
/* The disk has this snapshot, and the replica is as it says. */
void group_snapshot_kept(struct group *group, const struct snapshot_meta *meta);
void group_store_chunk(struct group *group, uint64_t index, uint32_t number, struct blob *chunk);
bool group_may_compact(const struct group *group);       /* outside group_apply */
void group_compact(struct group *group);
uint64_t group_snapshot_size(const struct group *group);   /* an upper bound for the bytes of a snapshot taken now */
uint64_t group_log_held(const struct group *group);      /* estimated bytes of the applied log that a restart would read */

/* ---- group_fetch.c ---- */

void group_snapshot_needed(struct group *group, uint64_t leader_first);
bool group_fetch_turn(struct group *group);
msec group_fetch_deadline(const struct group *group);
void group_fetch_offer(struct group *group, const struct group_peer *peer, const struct group_message *message);
void group_fetch_chunk(struct group *group, const struct group_peer *peer, const struct group_message *message);

/* ---- group_tally.c ---- */

void group_tally_report(struct group *group, enum tally_kind kind, uint64_t index, const struct id *hash);
void group_tally_receive(struct group *group, const struct group_peer *peer, const struct group_message *message);
void group_tally_agreed(struct group *group, const struct log_entry *entry);    /* an ENTRY_STATE_HASH is committed */

/* ---- group_fold.c ---- */

bool group_fold_turn(struct group *group);
msec group_fold_deadline(const struct group *group);
void group_folded(struct group *group, const struct log_entry *entry);
void group_fold_fini(struct group *group);

/* ---- group_life.c ---- */

void group_raft_start(struct group *group, const struct image *image);
bool group_life_turn(struct group *group);
void group_idle_fini(struct group *group);           /* forgets how long sessions were idle */
void group_expire_session(struct group *group, uint64_t session, uint64_t used);   /* unless it is used after that index */
enum error group_late_refusal(const struct group *group, msec waited);   /* of an unsent command; OK: it may wait longer */
void group_life_tick(struct group *group);
msec group_life_deadline(const struct group *group);
void group_life_receive(struct group *group, struct group_peer *peer, const struct group_message *message);
void group_reborn(struct group *group, const struct id *lineage);    /* a new incarnation, in that lineage */
void group_dissolved(struct group *group, const struct surrender *to, bool is_complete);
bool group_is_known(const struct group *group);          /* the owner has heard of commands of our history */
bool group_has_nothing(const struct group *group);       /* we have never received anything from our history */
bool group_was_left_behind(const struct group *group);   /* our history can never have a quorum again */
void group_removed(struct group *group);
void group_join_or_begin(struct group *group);           /* without a lineage: takes that of a peer, if any has one */

/* ---- group_conflict.c ---- */

/* For STATEMENT, DISSOLVED, PROFILE and DISCARD. */
MUST_CHECK enum error group_meeting_receive(struct group *group, const struct group_peer *peer,
	const struct group_message *message);
void group_meeting_confirmed(struct group *group);       /* the read of group_read_for_statement has succeeded */
void group_meeting_soon(struct group *group);            /* members of other histories should get our profile now */
void group_meeting_peer_moved(struct group *group, const struct id *from);   /* a peer has left that history for another */
void group_meeting_restart(struct group *group);         /* we have entered another history */
void group_meeting_tick(struct group *group);
bool group_meeting_turn(struct group *group);
msec group_meeting_deadline(const struct group *group);

/* ---- group_archive.c ---- */

/* Ends this life: at once, or when the owner has archived our copy. */
void group_end(struct group *group, const struct ending *ending);
void group_archive_tick(struct group *group);            /* only while archiving */
struct id group_hash_at_log_end(struct group *group);    /* of the state, if every entry were applied; O(size of the state) */

/* group_clock.c */
void group_clock_update(const struct group *group);   /* see set_group in state.h */
void group_clock_send(struct group *group, const struct id *peer);
MUST_CHECK enum error group_clock_receive(struct group *group, struct group_peer *peer, const struct group_message *message);

/* group_expiry.c */
void group_due(struct group *group);
void group_set_time(const struct group *group);   /* see set_time in state.h */
msec group_due_at(const struct group *group);

static inline struct group_peer *peer_at(const struct group *group, size_t n)
{
	return group->peers.slot[n].value;
}

#endif
