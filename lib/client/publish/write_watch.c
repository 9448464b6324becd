/* write_watch.c - see write_watch.h. */
#include "client/publish/write_watch.h"

#include "consensus/member/health.h"
#include "core/base/check.h"

/* A pause of the whole process is no fault of the disk, so it counts as one interval. */
void write_watch_update(struct write_watch *watch, msec now, struct spool_writes writes)
{
	ASSERT(writes.finished <= writes.started);
	if (writes.started == watch->writes.started && writes.finished == watch->writes.finished)
		watch->unchanged_for += msec_min(now - watch->updated_at, WRITE_WATCH_INTERVAL);
	else
		watch->unchanged_for = 0;
	watch->writes = writes;
	watch->updated_at = now;
}

bool write_watch_is_stalled(const struct write_watch *watch)
{
	return watch->writes.started > watch->writes.finished && watch->unchanged_for >= HEALTH_PATIENCE;
}

msec write_watch_deadline(const struct write_watch *watch, struct spool_writes writes)
{
	return writes.started > writes.finished ? watch->updated_at + WRITE_WATCH_INTERVAL : MSEC_NEVER;
}
