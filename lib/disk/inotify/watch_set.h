/* watch_set.h - watches of inotify(7), by slot and by id. The kernel gives all watches of one inode the same id. */
#ifndef WATCH_WATCH_SET_H
#define WATCH_WATCH_SET_H

#include "client/logfiles/slot_index.h"

struct file_watch {
	int id; /* -1: the slot is free, or inotify has refused the watch */
	char *names; /* a pattern for the names that matter in a directory, from memory_new; NULL: all */
	bool needs_polling;
};

/* Zero-initialised is empty. */
struct watch_set {
	struct file_watch *watch; /* by slot */
	size_t slots, capacity;
	struct slot_index by_id;
	size_t indexed; /* entries of by_id, including outdated ones */
};

void watch_set_put(struct watch_set *set, size_t slot, struct file_watch watch); /* into a free slot; takes watch.names */
int watch_set_remove(struct watch_set *set, size_t slot); /* returns its id */
size_t watch_set_next(const struct watch_set *set, int id, size_t from); /* a slot at or after `from`; SIZE_MAX: none */
bool watch_set_needs_polling(const struct watch_set *set);
void watch_set_fini(struct watch_set *set);

#endif
