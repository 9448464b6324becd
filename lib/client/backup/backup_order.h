/*
 * backup_order.h - the order in which a backup saves streams that stages connect.
 *
 * Stages keep running between the saves of two streams. A target is saved before its source, so that the restored stage goes
 * back to its mark, and finds all later records. A work queue would have deleted those, so it is saved before its targets.
 * Those targets still precede the work queue's own sources, which can then refill it up to their marks.
 * The rules conflict only if stages form a loop, and the earlier store of the list then comes last.
 */
#ifndef BACKUP_BACKUP_ORDER_H
#define BACKUP_BACKUP_ORDER_H

#include "client/backup/backup_match.h"
#include "core/base/queue.h"

struct backup_order {
	const struct backup_target *store; /* borrowed; the caller sets these two, and the rest starts as zero */
	size_t count;
	struct queue stages;
};

/* source: an index of `store`. target: a stream's name, which need not be listed. */
void backup_order_add_stage(struct backup_order *order, size_t source, bool is_work_queue, struct bytes target);
/* Returns each index of `store` once, in ascending order where no rule applies. The caller frees it. Frees the stages. */
size_t *backup_order_finish(struct backup_order *order);

#endif
