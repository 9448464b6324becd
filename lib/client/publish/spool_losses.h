/*
 * spool_losses.h - stores the losses of a spool and of its follower until they are dismissed.
 *
 * A dismissal is a total within one epoch, and servers may repeat it at any time (node/holders.h). Therefore:
 *
 * - The stored count never falls while the stored epoch stays. A crash may revive a dismissed loss, but hides no other.
 * - An epoch is never reused, even if its file was damaged or not written. So epochs come from the wall clock.
 * - A damaged counter file counts as one loss, because it may have hidden any number.
 *   Only a damaged count or epoch starts a new epoch, because that voids the dismissals which servers still hold.
 */
#ifndef PUBLISHER_SPOOL_LOSSES_H
#define PUBLISHER_SPOOL_LOSSES_H

#include "client/publish/spool.h"
#include "client/publish/spool_counter.h"

struct loss_tally {
	enum counter_file file, epoch_file;
	uint64_t count; /* not dismissed */
	uint64_t added; /* the owner may raise it; it moves to `count` once a write has been attempted */
	uint64_t epoch, stored_epoch;
	uint64_t dismissed; /* since `stored_epoch` began */
	struct spool_counter stored;
};

/* The owner sets the first two fields, which are borrowed. */
struct spool_losses {
	const struct spool_counter_ops *ops;
	void *files; /* first argument of `ops` */
	/* Optional. It replaces every write, and has to arrange a struct losses_update. */
	void (*defer)(void *owner);
	void *owner;

	struct loss_tally records; /* that no consumer group counts, and damaged files */
	struct loss_tally gaps; /* in followed files */
	uint64_t damaged_files; /* the part of records.count and records.added */
	struct counted_damage counted; /* a copy of spool.counted */
	uint64_t of_groups; /* the stored sum of their lost and failed records, in case their offsets are lost */
	uint64_t of_groups_now;
};

/* Writes a copy of the losses, which may change meanwhile. There is at most one at a time. */
struct losses_update {
	struct spool_losses before, after;
};

/* Checks all counter files, and replaces or removes the damaged ones. Returns those, as bits by enum counter_file. */
unsigned spool_losses_open(struct spool_losses *losses, msec wall);
/* Creates the tally's file, so that a full disk cannot prevent the count of a loss. Adds a missing checksum. */
void spool_losses_reserve(struct spool_losses *losses, struct loss_tally *tally);
/* Subtracts up to `count`, and starts a new epoch. Returns the rest of `count`. */
uint64_t spool_losses_dismiss(struct spool_losses *losses, msec wall, struct loss_tally *tally, uint64_t count);
/* Writes what has changed, or defers that. Returns whether the count and the epoch are stored. */
bool spool_losses_store(struct spool_losses *losses, struct loss_tally *tally);
void spool_losses_store_groups(struct spool_losses *losses, struct group_totals totals);
void spool_losses_adopt_groups(struct spool_losses *losses); /* their offsets are lost, so the spool takes their counts */
/* Call it before the positions are stored, after which no start would find the gap again. is_line: a skipped or cut one. */
void spool_losses_add_gap(struct spool_losses *losses, bool is_line);
void spool_losses_add_damage(struct spool_losses *losses); /* of one counter file */
/* The same in the content of COUNTER_LOST, while no producer runs. false: that is damaged too, and must stay as it is. */
bool spool_losses_add_stored_damage(struct spool_counter *lost);

void spool_losses_begin_update(const struct spool_losses *losses, struct losses_update *out);
void spool_losses_run_update(struct losses_update *update); /* blocks; for any thread */
void spool_losses_end_update(struct spool_losses *losses, const struct losses_update *update);

#endif
