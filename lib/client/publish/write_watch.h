/* write_watch.h - detects a background write that does not finish. */
#ifndef PUBLISHER_WRITE_WATCH_H
#define PUBLISHER_WRITE_WATCH_H

#include "client/publish/spool_journal.h"

#define WRITE_WATCH_INTERVAL 1000 /* msec between updates, at most, while a write is running */

/* Zero-initialised: no write has started. */
struct write_watch {
	struct spool_writes writes; /* at the last update */
	msec updated_at;
	msec unchanged_for; /* for which updates have seen those counts */
};

void write_watch_update(struct write_watch *watch, msec now, struct spool_writes writes);
bool write_watch_is_stalled(const struct write_watch *watch); /* for HEALTH_PATIENCE, at the last update */
msec write_watch_deadline(const struct write_watch *watch, struct spool_writes writes); /* of the next update */

#endif
