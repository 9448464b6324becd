/* streams.h - saves and restores a replicated stream (backup/backup_stream.h). Both functions return the exit status. */
#ifndef BACKUP_STREAMS_H
#define BACKUP_STREAMS_H

#include "client/backup/backup_save.h"
#include "cmd/mosaik-backup/output.h"
#include "cmd/mosaik-backup/stores.h"

/* A failure of the output ends it early, and sets only *output_status. */
int streams_save(const struct common *common, struct remote *remote, struct backup_save *section, struct backup_output *output,
	int *output_status);
/*
 * saved: from backup_input_open. Sets *version on success. EXIT_DEADLINE: the restore may have begun. After other failures,
 * the stream is unchanged.
 */
int streams_restore(const struct backup_settings *settings, const struct backup_store *saved,
	const struct backup_target *target, uint64_t *version);

#endif
