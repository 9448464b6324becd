/*
 * disk_budget.h - how much data a store may hold, so that its disk always has room to delete that data again.
 *
 * Deleting appends to the log, and only a snapshot frees the log. Beyond a margin, a store's space has three equal parts:
 *
 *      | the stored snapshot | the next snapshot | the log, and the gaps in the file |
 *
 * The space is the store's own files and the free bytes, without those that the other stores of the process need for their
 * three parts. The store's own writes do not change that sum, so it need not be measured often.
 *
 * All sizes are in bytes. `snapshot` is an upper bound for a snapshot of the present state.
 */
#ifndef STATE_DISK_BUDGET_H
#define STATE_DISK_BUDGET_H

#include <stdint.h>

uint64_t disk_budget_need(uint64_t snapshot); /* the least space for that much data */
uint64_t disk_budget_snapshot_max(uint64_t space);
/* For the log since the stored snapshot. The lower bound keeps a store without space from writing snapshots all the time. */
uint64_t disk_budget_log_max(uint64_t space, uint64_t snapshot);

/* One store. `need` is from disk_budget_need. */
struct disk_claim {
	uint64_t files, need;
};

/* The stores of a process, which share a file system. All zero at first. */
struct disk_budget {
	uint64_t free; /* the owner sets it after each measurement */
	uint64_t promised; /* what the stores need beyond their files */
};

/* Replaces *claim, which starts as zero and must end as zero. Returns the space of that store. */
uint64_t disk_budget_claim(struct disk_budget *budget, struct disk_claim *claim, struct disk_claim wanted);
/* Whether not even an empty store has room. was_full: the previous result, which stays true until twice that room is free. */
bool disk_budget_is_full(const struct disk_budget *budget, bool was_full);

#endif
