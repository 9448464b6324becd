/* store_schedule.c - see store_schedule.h. */
#include "node/store_schedule.h"

#include "node/node_internal.h"

void store_schedule_init(struct store_schedule *schedule)
{
	*schedule = (struct store_schedule){0};
	list_init(&schedule->awake);
}

void store_schedule_fini(struct store_schedule *schedule)
{
	ASSERT(list_is_empty(&schedule->awake) && schedule->asleep.count == 0);
	heap_fini(&schedule->asleep);
	id_table_fini(&schedule->by_group);
}

void store_schedule_add(struct store_schedule *schedule, struct scheduled_store *store)
{
	*store = (struct scheduled_store){0};
	list_append(&schedule->awake, &store->place);
}

void store_schedule_remove(struct store_schedule *schedule, struct scheduled_store *store)
{
	store_schedule_set_group(schedule, store, NULL);
	heap_remove(&schedule->asleep, &store->timer);
	list_remove(&store->place);
}

void store_schedule_set_group(struct store_schedule *schedule, struct scheduled_store *store, const struct id *group)
{
	if (store_schedule_find(schedule, &store->group) == store)
		id_table_remove(&schedule->by_group, &store->group);
	store->group = group ? *group : (struct id){{0}};
	if (group)
		id_table_put(&schedule->by_group, group, store);
}

struct scheduled_store *store_schedule_find(const struct store_schedule *schedule, const struct id *group)
{
	return id_table_get(&schedule->by_group, group);
}

void store_schedule_wake(struct store_schedule *schedule, struct scheduled_store *store)
{
	if (list_is_linked(&store->place))
		return;
	heap_remove(&schedule->asleep, &store->timer);
	list_append(&schedule->awake, &store->place);
}

void store_schedule_sleep(struct store_schedule *schedule, msec now, struct scheduled_store *store, msec deadline)
{
	if (deadline <= now)
		return;
	list_remove(&store->place);
	heap_set(&schedule->asleep, &store->timer, (uint64_t)msec_min(deadline, store_schedule_next_poll(now)));
}

void store_schedule_begin_turn(struct store_schedule *schedule, msec now, struct node *node)
{
	struct id group;

	while (groups_next_stirred(node->groups, &group)) {
		struct scheduled_store *store = store_schedule_find(schedule, &group);

		if (store)
			store_schedule_wake(schedule, store);
	}
	for (size_t n = 0; n < STORE_WAKES_MAX && store_schedule_deadline(schedule) <= now; n++)
		store_schedule_wake(schedule, LIST_OF(heap_first(&schedule->asleep), struct scheduled_store, timer));
}

msec store_schedule_deadline(const struct store_schedule *schedule)
{
	const struct heap_node *first = heap_first(&schedule->asleep);

	return first ? (msec)first->key : MSEC_NEVER;
}
