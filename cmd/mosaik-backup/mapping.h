/* mapping.h - maps a backup, of which only a few MiB are resident at a time. */
#ifndef BACKUP_MAPPING_H
#define BACKUP_MAPPING_H

#include "client/backup/backup_pager.h"

/* Returns false and sets errno if that fails. out->file is the content. */
bool mapping_open(int fd, size_t size, struct backup_pager *out);
void mapping_close(struct backup_pager *pager); /* accepts one that is all zero */

#endif
