/*
 * pool_agent_internal.h - what the parts of the agent share.
 *
 *      pool_agent.c              the turn, the planner, and access to the registry
 *      pool_agent_store.c        one store in a turn
 *      pool_agent_copy.c         the life of one copy on disk
 *      pool_agent_tombstones.c   tombstones, and copies that may have missed one
 *      pool_agent_report.c       the reports for the planner
 */
#ifndef POOL_POOL_AGENT_INTERNAL_H
#define POOL_POOL_AGENT_INTERNAL_H

#include "core/base/minmax.h"
#include "stores/pool/pool_agent.h"

/* All times are in msec. */
#define POLL_EVERY 50 /* for a replica to close or to become final */
#define MOVE_POLL_EVERY 250
#define RETRY_AFTER 1000

/* One turn. */
struct agent_pass {
	struct pool_agent *agent;
	const struct agent_view *view;
	msec now;
	struct registry_changes changes;
	struct id_table names; /* of the records so far, if we lead */
	struct move_planner moves; /* likewise */
	struct pool_size inherited; /* of the stores that we have taken over as a successor */
	bool needs_read;
};

static inline void wake_at(struct pool_agent *agent, msec at)
{
	agent->due = msec_min(agent->due, at);
}

static inline void count_store(struct pool_fault_tally *tally, const struct pool_spec *spec)
{
	if (tally->count++ == 0 && spec)
		tally->first = *spec;
}

static inline void note_fault(struct pool_agent *agent, enum pool_fault fault, const struct pool_spec *spec)
{
	count_store(&agent->fault[fault], spec);
}

static inline bool is_move_target(const struct pool_agent *agent, const struct pool_record *record)
{
	size_t own = pool_record_find(record, &agent->self.peer);

	return own < record->hosts && record->host[own].state == POOL_HOST_JOINING;
}

/* The target of a move does not count, because the store had its replicas without it. */
static inline bool is_needed_here(const struct pool_agent *agent, const struct pool_record *record)
{
	return record->phase != POOL_FOUNDING && !is_move_target(agent, record);
}

/* The only founder of a store would bootstrap it again if its disk is older than the first history. */
static inline bool awaits_read_to_found(const struct pool_agent *agent, const struct pool_copy *copy)
{
	return copy->placement.is_founder && copy->placement.record.spec.replicas == 1 && agent->first_read_at == MSEC_NEVER;
}

static inline struct tombstone tombstone_of(const struct pool_record *record)
{
	/* The hosts of the history before a recovery may return with writes that nothing else has. */
	return (struct tombstone){record->generation, record->changed_at,
		id_is_zero(&record->heir) ? record->destruction : DESTRUCTION_OF_UNUSED};
}

/* ---- pool_agent_store.c ---- */

void pool_agent_step_store(struct agent_pass *pass, const struct pool_record *record, struct pool_copy *copy);

/* ---- pool_agent_copy.c ---- */

struct pool_copy *pool_agent_new_copy(struct pool_agent *agent, const struct pool_placement *placement, enum copy_phase phase);
bool pool_agent_start_task(struct agent_pass *pass, struct pool_disk_task *task, const struct pool_spec *spec);
void pool_agent_note_suspect(struct agent_pass *pass, struct pool_copy *copy, enum pool_fault fault, msec patience);
void pool_agent_note_unchecked(struct agent_pass *pass, const struct pool_copy *copy); /* it waits for the first read */
/* Ignores the status of a replica that is not open. */
void pool_agent_watch_log(const struct pool_agent *agent, msec now, struct pool_copy *copy,
	const struct replica_status *status);
void pool_agent_advance_copy(struct agent_pass *pass, struct pool_copy *copy);
/* A store that has had a history is live, whatever the registry says. */
void pool_agent_refresh_placement(struct pool_agent *agent, struct pool_copy *copy, const struct step_input *input);
void pool_agent_delete_copy(struct pool_agent *agent, struct pool_copy *copy, const struct step_input *input);

/* ---- pool_agent_tombstones.c ---- */

/* The generation of the result is 0 if there is none. */
struct tombstone pool_agent_find_tombstone(const struct pool_agent *agent, uint64_t generation);
/* Returns what the registry can record. One that was bootstrapped again may lack the end of the upgrade. */
enum pool_destruction pool_agent_destruction_to_record(const struct agent_pass *pass, enum pool_destruction destruction);
/* The daemon and the registry each get the tombstones of the other. pool_step handles those that still have a record. */
void pool_agent_exchange_tombstones(struct agent_pass *pass);

#endif
