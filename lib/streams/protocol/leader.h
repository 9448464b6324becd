/*
 * leader.h - a producer with options.is_leader, which serves a replicated stream for one term.
 *
 * It differs from a producer that owns its stream:
 *
 *   - Every subscription first waits for PRODUCER_END_SOUGHT. The owner answers after a linearizable read, so a deposed
 *     leader accepts no consumer.
 *   - Plain consumers peek (peek.c). They start at the end, and groups start at the oldest record.
 *   - Readers wait at unreadable records instead of skipping them.
 *   - Each consumer group is stored by itself, as a checkpoint (ledger/checkpoint.h).
 */
#ifndef STREAMS_LEADER_H
#define STREAMS_LEADER_H

#include "core/base/memory_account.h"
#include "streams/ledger/checkpoint_patch.h"
#include "streams/ledger/group_operation.h"
#include "streams/ledger/stream_lease.h"
#include "streams/protocol/streams.h"

#define CHECKPOINT_EVERY 250 /* msec */
#define CHECKPOINT_AGE_MAX 1000 /* msec; a group whose committed state is older gets no records */

struct stored_group {
	struct id name;
	uint64_t version; /* a random number that the writer chooses; 0: the group is deleted */
	struct bytes checkpoint; /* borrowed */
};

/* Like producer_write, for the next committed records. They have one stamp. */
void leader_write(struct producer *producer, msec now, struct supply batch, struct outbox *out);
/* Instead of leader_write: empties the cache, and only counts the records. false: a consumer or a group may need them. */
bool leader_skip(struct producer *producer, msec now, uint64_t count);
/* Those that checkpoints may need. A member whose filter needs another gets ERROR_OLDER_RELEASE. */
void leader_set_capabilities(struct producer *producer, uint64_t skills);
void leader_set_cache(struct producer *producer, size_t size); /* replaces options.keep; bytes, above 0 */
void leader_set_retry(struct producer *producer, struct retry_policy policy); /* replaces options.tries_max and .backoff */
/* While it is set, a member of an unknown group gets ERROR_GROUP_NOT_FOUND, and a member may omit its group's filter. */
void leader_require_groups(struct producer *producer, msec now, bool is_required, struct outbox *out);
/* Charges the memory for consumers to this account, which is borrowed. Call it before there is a consumer or a group. */
void leader_set_account(struct producer *producer, struct memory_account *account);
/* Releases memory that is idle or needed elsewhere. Call it in every turn, once a second, and at the time that it returns. */
msec leader_release_memory(struct producer *producer, msec now, struct outbox *out);
/* Call it before the records that a change concerns are written. */
void leader_set_forms(struct producer *producer, msec now, struct form_span forms, struct outbox *out);
void leader_trim(struct producer *producer, msec now, uint64_t first, struct outbox *out);
/* Which consumers still await the answer to a PRODUCER_WANTED. */
enum read_demand {
	DEMAND_NONE,
	DEMAND_SEARCH, /* all of them have a filter, so no window limits how fast they read */
	DEMAND_REPLAY
};
enum read_demand leader_read_demand(const struct producer *producer, uint64_t offset);
/* Sends DAMAGED to the consumers that wait for one of these records. */
void leader_report_damage(struct producer *producer, msec now, struct range lost, struct outbox *out);

/*
 * Reports a committed checkpoint. Unless this producer made it, it replaces the group, whose members then connect again.
 * Returns false if it is malformed; the group then starts again at the oldest record.
 */
bool leader_on_checkpoint(struct producer *producer, msec now, const struct stored_group *group, struct outbox *out);
/* Reports a committed version without its checkpoint. Returns false, and does nothing, unless this producer made it. */
bool leader_on_version(struct producer *producer, msec now, const struct stored_group *group, struct outbox *out);

/* put: proposes a checkpoint, or a patch, that replaces the version `expected`. It must not call the producer. */
typedef void checkpoint_sink(void *self, const struct stored_group *group, uint64_t expected);
/* Proposes the checkpoints that are due. Call it in every turn, and at the time that it returns. */
msec leader_put_checkpoints(struct producer *producer, msec now, checkpoint_sink *put, void *self, struct outbox *out);

/*
 * Performs an operation, unless the group has its receipt. Returns false if there is no such group.
 * The result follows after the commit. It is lost if the group is replaced first, or if too many results wait.
 */
bool leader_operate(struct producer *producer, msec now, uint64_t request, const struct group_operation *operation,
	struct outbox *out);
typedef void result_sink(void *self, uint64_t request, const struct group_result *result); /* must not call the producer */
void leader_report_results(struct producer *producer, msec now, result_sink *report, void *self); /* after each commit */

/*
 * Takes a request about leases. With STREAM_LEASE_ANSWERED, leader_serve_leases sends the answer, unless the group is replaced
 * first. Any other verdict is the whole answer. The owner converts a start by time to an offset, if it can.
 */
enum stream_lease_verdict leader_request_lease(struct producer *producer, msec now, uint64_t id,
	const struct stream_lease_request *request);
bool leader_has_group(const struct producer *producer, const struct id *name);
typedef void lease_sink(void *self, uint64_t request, const struct stream_lease_answer *answer); /* as result_sink */
/* Sends answers and ends leases. Call it before each leader_put_checkpoints, and at the time that it returns. */
msec leader_serve_leases(struct producer *producer, msec now, lease_sink *send, void *self, struct outbox *out);

/* Takes a stage's report, which leader_serve_stages answers. false: *refusal is the answer, and borrows from the group. */
bool leader_report_stage(struct producer *producer, msec now, uint64_t request, const struct stage_report *report,
	struct stage_answer *refusal);
typedef void stage_sink(void *self, uint64_t request, const struct stage_answer *answer); /* as result_sink */
msec leader_serve_stages(struct producer *producer, msec now, stage_sink *send, void *self); /* as leader_serve_leases */

bool leader_is_busy(const struct producer *producer); /* records are in flight, or acknowledgements are not committed */
void leader_check_changes(const struct producer *producer); /* asserts that none has escaped account_note_change */

/* At a consumer: ends its subscription to the leader, and starts another. Returns false if none was running. */
bool consumer_resubscribe(struct consumer *consumer, msec now, struct outbox *out);

#endif
