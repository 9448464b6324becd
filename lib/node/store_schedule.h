/*
 * store_schedule.h - selects the stores that get a turn, so that a turn of the loop does not visit idle stores.
 *
 * A store is awake, and gets every turn, or it sleeps until its group has an input or its deadline comes. No store sleeps past
 * the next multiple of STORE_POLL_EVERY, because some faults are found only by polling. The polls share one wakeup.
 */
#ifndef NODE_STORE_SCHEDULE_H
#define NODE_STORE_SCHEDULE_H

#include "core/base/heap.h"
#include "core/base/list.h"
#include "node/node.h"

#define STORE_POLL_EVERY 1000 /* msec */
#define STORE_WAKES_MAX 64 /* by their deadlines, in one turn; the others follow after the loop has polled */

/* Part of the owner's store. Neither struct may be moved. */
struct scheduled_store {
	struct list place; /* while it is awake */
	struct heap_node timer; /* while it sleeps */
	struct id group; /* zero: it is not open */
};

struct store_schedule {
	struct list awake; /* struct scheduled_store, in the order in which they woke */
	struct heap asleep;
	struct id_table by_group;
};

void store_schedule_init(struct store_schedule *schedule);
void store_schedule_fini(struct store_schedule *schedule); /* all stores must have been removed */

void store_schedule_add(struct store_schedule *schedule, struct scheduled_store *store); /* initialises it; it is awake */
void store_schedule_remove(struct store_schedule *schedule, struct scheduled_store *store);
/* group: copied; NULL when the store is closed. */
void store_schedule_set_group(struct store_schedule *schedule, struct scheduled_store *store, const struct id *group);
struct scheduled_store *store_schedule_find(const struct store_schedule *schedule, const struct id *group); /* NULL: none */

void store_schedule_wake(struct store_schedule *schedule, struct scheduled_store *store);
void store_schedule_sleep(struct store_schedule *schedule, msec now, struct scheduled_store *store, msec deadline);
/* Call it at the start of each turn. It wakes the stores that are due, and those whose groups in `node` have had an input. */
void store_schedule_begin_turn(struct store_schedule *schedule, msec now, struct node *node);
msec store_schedule_deadline(const struct store_schedule *schedule); /* of the stores that sleep */

/* The time of the next poll. Periodic work of a store that is due then needs no wakeup of its own. */
static inline msec store_schedule_next_poll(msec now)
{
	return now - now % STORE_POLL_EVERY + STORE_POLL_EVERY;
}

#endif
