/* streams.h - saves and restores a replicated stream (backup/backup_stream.h). The functions return the exit status. */
#ifndef BACKUP_STREAMS_H
#define BACKUP_STREAMS_H

#include "client/backup/backup_order.h"
#include "client/backup/backup_stream.h"
#include "cmd/mosaik-backup/output.h"
#include "cmd/mosaik-backup/stores.h"
#include "program/stdio/progress.h"

/* Adds the stages that read the open stream, which is order->store[source]. */
int streams_find_stages(const struct common *common, struct remote *remote, struct backup_order *order, size_t source,
	bool is_work_queue);
/* A failure of the output ends it early, and sets only *output_status. */
int streams_save(const struct common *common, struct remote *remote, struct backup_save *section, struct backup_output *output,
	int *output_status);

struct restore_plan {
	struct saved_stream stream; /* borrows from the backup */
	struct restore_forecast forecast;
	struct progress *progress; /* set by the caller; counts bytes of the saved content */
};

/* Finds out what the target would store, and leaves it unchanged. saved: from backup_input_open. */
int streams_plan(const struct backup_settings *settings, const struct backup_store *saved, const struct backup_target *target,
	struct restore_plan *plan);
/* Sets *version on success. EXIT_DEADLINE: the restore may have begun. After other failures, the stream is unchanged. */
int streams_restore(const struct backup_settings *settings, const struct backup_store *saved,
	const struct backup_target *target, const struct restore_plan *plan, uint64_t *version);

#endif
