/*
 * output.h - the destination of a backup. A regular file gets its name only when it is complete and synced.
 */
#ifndef BACKUP_OUTPUT_H
#define BACKUP_OUTPUT_H

#include "client/backup/backup_file.h"
#include "program/client/remote.h"
#include "program/stdio/progress.h"

struct backup_output;

/* path: "-" is stdout; borrowed. If it cannot be used, or is a file but no backup, prints an error and exits. */
struct backup_output *backup_output_open(const char *path, struct progress progress);
bool backup_output_has_earlier(const struct backup_output *output); /* FILE or FILE.partial exists */
/*
 * Writes and clears *data, and shows the progress. remote: a link to keep alive meanwhile, or NULL.
 * This and the next two return the exit status.
 */
int backup_output_write(struct backup_output *output, struct remote *remote, struct buffer *data);
/* Compares the stores that were saved with the backup that would be replaced, and reports each one that would be lost. */
int backup_output_compare(const struct backup_output *output, const struct backup *saved);
/* A backup that lacks stores does not replace an existing one: it gets the suffix ".partial", which is reported. */
int backup_output_commit(struct backup_output *output, bool lacks_stores);
/* After a complete backup is committed, removes FILE.partial, unless that has data which `saved` lacks. */
void backup_output_remove_partial(const struct backup_output *output, const struct backup *saved);
/* Discards a file that was not committed. */
void backup_output_free(struct backup_output *output);

#endif
