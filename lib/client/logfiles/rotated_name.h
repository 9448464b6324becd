/* rotated_name.h - the names that log rotation gives to files. All arguments are paths.
 * mosaik-logfiles(7) prints the lists of words, so they must not change. */
#ifndef FOLLOW_ROTATED_NAME_H
#define FOLLOW_ROTATED_NAME_H

#include <stddef.h>

#include "core/base/bytes.h"

/*
 * Returns the path before the rotation, which the caller frees, or NULL if the name is not that of a rotated file. Rotation
 * adds ".N" or a date, at the end or before the extension: app.log.1, app.log-20260131, app.1.log, app-2026-01-31.log. A
 * compression suffix, ".old" and ".bak" are ignored.
 * Removes the n-th shortest such part, from 0, because the original name may end in one too.
 */
char *rotated_name_origin(const char *path, size_t n);
/* Whether the file name is a rotated form of the origin's, or extends it as app.log.old does. Directories are ignored. */
bool rotated_name_derives(const char *path, const char *origin);
/* Appends file names, each with its NUL. Those from which `path` derives are among them. */
void rotated_name_list_sources(const char *path, struct buffer *out);
bool rotated_name_is_plain(const char *path, const char *origin); /* ORIGIN.N or ORIGIN-DATE, compressed or not */
bool rotated_name_is_backup(const char *path, const char *origin); /* as app.log~ or app-backup.log beside app.log */
bool rotated_name_has_backup_word(const char *path); /* false: it is no backup of any origin */
bool rotated_name_differs_in_digits(const char *a, const char *b); /* or not at all; a final .gz is ignored */
bool rotated_name_is_compressed(const char *path);
bool rotated_name_is_gzip(const char *path);
/* Whether a derived name has the form app.N.log, which another log may have too. */
bool rotated_name_is_ambiguous(const char *path, const char *origin);
bool rotated_name_has_port(const char *path, const char *origin); /* N is 80, 443 or above 999: likely another log */
unsigned rotated_name_number(const char *path, const char *origin); /* N of app.log.N or app.N.log, below 1000; 0: none */
unsigned rotated_name_day(const char *path, const char *origin); /* of YYYYMMDD or YYYY-MM-DD, as a count of days; 0: none */
bool rotated_name_is_in_archive(const char *path); /* its directory has a name such as old, log.archive or backups */
/* Negative if `a` is the older of two rotated forms of one name: it has the higher number or the earlier date. */
int rotated_name_compare(const char *a, const char *b);

/* The results point into the path. The extension has its dot, or is empty. */
const char *rotated_name_base(const char *path);
const char *rotated_name_extension(const char *path);
bool rotated_name_shares_directory(const char *a, const char *b);
bool rotated_name_shares_olddir(const char *a, const char *b); /* the same, or dated ones such as 2026-12 and 2027-01 */
struct bytes rotated_name_olddir_prefix(const char *path); /* equal for paths that share an olddir */

#endif
