/*
 * pool_moves.h - plans the moves of replicas between hosts, one at a time for each store.
 *
 * A plan only adds a host as JOINING, and marks another as LEAVING. The hosts themselves do the rest (pool_step.h).
 * The quorum and the size of a store, and the room of a host, come from the daemons' reports (pool_reports.h).
 */
#ifndef POOL_POOL_MOVES_H
#define POOL_POOL_MOVES_H

#include "mesh/discovery/id_set.h"
#include "mesh/discovery/pool_remark.h"
#include "core/base/table.h"
#include "stores/pool/pool_request.h"

#define POOL_INCOMING_MAX 2 /* copies that one host fetches at a time */

enum move_verdict {
	MOVE_NONE,
	MOVE_PLANNED, /* the record was changed */
	MOVE_WAITS, /* for another move, or for the report of a leader */
	MOVE_LACKS_QUORUM,
	MOVE_LACKS_HOST,
	MOVE_HOST_IS_DOWN, /* a store is balanced only while all its hosts are up */
	MOVE_AWAITS_LINES, /* while an adopted store has a serve line, only its dead hosts are replaced */
	MOVE_IS_PAUSED /* too many hosts are absent for a timed repair */
};

/* The hosts of the pool that are not up. It is kept between plans. Zero-initialised: empty. */
struct pool_absences {
	struct id_table since; /* msec on the monotonic clock, by peer */
};

/* The replicas that cannot be served, or are misplaced. It is kept between plans. Zero-initialised: empty. */
struct move_waits {
	struct id_table since, earlier; /* msec on the monotonic clock; those of this plan, and of the one before it */
};

struct move_planner {
	const struct registry *registry; /* borrowed; it must have a planner */
	struct id_table loads; /* by peer */
	struct id_set lost; /* absent for longer than the repair time */
	struct id_set replaced; /* they were lost, and no record lists them */
	bool is_paused;
	struct move_waits *waits; /* borrowed; NULL: such replicas are never due */
	msec now, wait;
	msec due; /* when the next wait of the stores that were planned so far ends */
};

void move_planner_init(struct move_planner *planner, const struct registry *registry);
void move_planner_fini(struct move_planner *planner);
/* Enables timed repair, and updates the absences. Returns when the next host is lost. repair_after: MSEC_NEVER is valid. */
msec move_planner_time(struct move_planner *planner, struct pool_absences *absences, msec now, msec repair_after);
void pool_absences_fini(struct pool_absences *absences); /* leaves them empty and valid */
/* Lets move_plan_repair move a replica that has been unserved or misplaced for `wait` msec, which may be MSEC_NEVER. */
void move_planner_watch(struct move_planner *planner, struct move_waits *waits, msec now, msec wait);
void move_waits_fini(struct move_waits *waits); /* leaves them empty and valid */

/* Gives a live store its number of replicas, on hosts that are neither lost nor drained. */
enum move_verdict move_plan_repair(struct move_planner *planner, struct pool_record *record);
/*
 * Moves a replica from a host that lacks the store's tag. Otherwise, moves one to a zone that has fewer of this store, or else
 * to a host that has at least two replicas fewer.
 */
enum move_verdict move_plan_balance(struct move_planner *planner, struct pool_record *record);
enum pool_remark move_find_remark(struct move_planner *planner, const struct pool_record *record); /* POOL_REMARKS: none */

/* Whether a leader reports a quorum. If the reports of a host are missing, a majority of the hosts is enough. */
bool move_is_led(const struct registry *registry, const struct pool_record *record);
bool move_has_quorum(const struct registry *registry,
	const struct pool_record *record); /* or has the hosts to elect a leader */
/* Returns why this daemon gets no copy. *admitted: the copies that it has been given so far; this one is added. */
enum pool_obstacle move_admit(const struct registry *registry, const struct pool_record *record, const struct id *peer,
	struct pool_size *admitted);
/* Returns how many more hosts could get a replica of this store, and fills in why the other daemons cannot. */
size_t move_count_targets(const struct registry *registry, const struct pool_record *record, struct pool_census *census);
/* Whether the store can keep its number of replicas without this host. */
bool move_can_spare(const struct registry *registry, const struct pool_record *record, const struct id *peer);

#endif
