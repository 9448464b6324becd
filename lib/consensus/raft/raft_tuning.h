/*
 * raft_tuning.h - settings of a single member. Members of one group may differ in them.
 */
#ifndef RAFT_RAFT_TUNING_H
#define RAFT_RAFT_TUNING_H

#include "consensus/raft/raft.h"

#define RAFT_RELUCTANCE_DEFAULT 2
#define RAFT_RELUCTANCE_MAX 100
#define RAFT_ENTRY_COST 160 /* bytes of memory for a log entry beside its payload */

/* For slow links. Its heartbeats are frequent enough for a follower with raft_timing_default, so the two can be mixed. */
extern const struct raft_timing raft_timing_wan;

/* Sets the factor by which a reluctant member multiplies its election timeout, from 2 to RAFT_RELUCTANCE_MAX. */
void raft_election_set_reluctance(struct raft *raft, unsigned factor);
void raft_election_start(struct raft *raft, msec now); /* at the next tick, as after an election timeout */

/* Whether a member whose own vote is a quorum may lead. Its owner may know that its log is an old copy. */
enum raft_sole_voter { SOLE_VOTER_LEADS, SOLE_VOTER_WAITS };
/* With SOLE_VOTER_WAITS, such a leader steps down. Returns whether the setting has changed. */
bool raft_election_set_sole_voter(struct raft *raft, msec now, enum raft_sole_voter setting);
bool raft_election_is_sole_voter(const struct raft *raft); /* in the last configuration of the log */
bool raft_election_is_just_recovered(const struct raft *raft); /* the log ends with the entry that `recover` wrote */

/*
 * Returns the voter that ranks first by raft_options.rank_key, if this member leads in its place. Returns NULL unless the log
 * has not grown for 10 s, and that voter has been up to date for as long. The id is borrowed until the next input.
 */
const struct id *raft_transfer_preferred(const struct raft *raft, msec now);

enum raft_space { RAFT_SPACE_AMPLE, RAFT_SPACE_LOW };
/* Reports the free disk space. When the voters shrink, a leader with little space gives up its own vote first. */
void raft_autopilot_set_space(struct raft *raft, enum raft_space space);
bool raft_autopilot_is_probing(const struct raft *raft); /* the next finished write may begin such a change */
msec raft_heartbeat_interval(const struct raft *raft); /* the longest one, which an idle leader uses */
msec raft_persisting_since(const struct raft *raft); /* the start of the unfinished write; MSEC_NEVER: there is none */

/*
 * With ONE, a leader whose group has two or more members of PREFER_NORMAL lets at most one reluctant member vote: to make the
 * number odd, or in place of a silent voter. A majority of the normal members is then a quorum.
 */
enum raft_reluctant_voters { RELUCTANT_VOTERS_ANY, RELUCTANT_VOTERS_ONE };
void raft_autopilot_limit_reluctant(struct raft *raft, enum raft_reluctant_voters limit);
/* Keeps a leader from shrinking the voters below this number, for an owner that knows of a standby. 0: no limit. */
void raft_autopilot_set_floor(struct raft *raft, size_t voters);

/*
 * Drops the oldest entries from memory, but not from storage, until the log takes at most `size_max` bytes. It keeps every
 * entry that is not yet applied and durable. A leader also keeps the entries that a connected member lacks, while the log takes
 * at most `lagging_max` bytes. Beyond that, the member needs a snapshot.
 */
void raft_evict(struct raft *raft, uint64_t size_max, uint64_t lagging_max);
uint64_t raft_log_size(const struct raft *raft); /* bytes of the entries in memory, each with RAFT_ENTRY_COST */
uint64_t raft_index_size(const struct raft *raft); /* bytes of the array that holds them */
void raft_shrink(struct raft *raft); /* releases the unused part of that array; invalidates pointers to entries */

/*
 * Asked before a leader sends entries. in_flight: the bytes that this member has not acknowledged; bytes: those of the next
 * append. After false, the leader asks again in each raft_next that empties its outputs.
 */
typedef bool raft_pacer(void *owner, const struct id *peer, uint64_t in_flight, uint64_t bytes);
void raft_progress_set_pacer(struct raft *raft, raft_pacer *pacer, void *owner); /* without one, only the window limits */
uint64_t raft_progress_in_flight(const struct raft *raft, const struct id *peer); /* bytes; 0 unless we lead and it is up */

#endif
