/*
 * store_drop.h - finds and deletes the copy of a store in a data directory. Both functions block, and return 0 or errno.
 */
#ifndef STORE_STORE_DROP_H
#define STORE_STORE_DROP_H

#include "base/id.h"
#include "store/store_label.h"

/* Calls `each` for every store whose label has this kind and name. */
int store_drop_find(const char *directory, const struct store_label *name,
	void (*each)(void *self, const struct id *group, const struct store_label *label), void *self);

/*
 * Deletes the store. It is renamed first, so a crash never leaves half a store; the next call deletes what a crash left.
 * ENOENT: there is no such store. EBUSY: a process has it open.
 */
int store_drop(const char *directory, const struct id *group);

#endif
