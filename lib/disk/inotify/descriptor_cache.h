/*
 * descriptor_cache.h - handles for more files than the process may have open.
 *
 * At the limit, the file with the oldest content gives up its descriptor, and is opened again by its name when it is used.
 * Functions return 0 or errno. ESTALE: that name is now missing, or belongs to another file.
 */
#ifndef WATCH_DESCRIPTOR_CACHE_H
#define WATCH_DESCRIPTOR_CACHE_H

#include <stdatomic.h>

#include "client/logfiles/file_system.h"
#include "core/base/heap.h"
#include "io/os/sync_set.h"

struct descriptor_cache {
	struct cached_file **file; /* by handle; NULL: it is free */
	size_t files, capacity;
	struct queue free_handles; /* int */
	struct heap evictable; /* the files with a descriptor and a name, by their time */
	size_t open, open_max; /* descriptors */
	atomic_bool is_cancelled; /* any thread may set it; unpacking then fails with ECANCELED */
};

void descriptor_cache_init(struct descriptor_cache *cache); /* raises the limit of open files to the hard limit */
void descriptor_cache_fini(struct descriptor_cache *cache); /* all handles are closed */

/* *fd is borrowed until the next call. `path` is copied. */
int descriptor_cache_open(struct descriptor_cache *cache, const char *path, int *handle, int *fd);
int descriptor_cache_get(struct descriptor_cache *cache, int handle, int *fd);
int descriptor_cache_describe(struct descriptor_cache *cache, int handle, struct file_facts *out);
/* These two are `unpack` and `read` of struct file_system_ops. */
int descriptor_cache_unpack(struct descriptor_cache *cache, int handle);
int descriptor_cache_read(struct descriptor_cache *cache, int handle, uint64_t offset, size_t size, struct buffer *out);
void descriptor_cache_require_sync(struct descriptor_cache *cache, int handle, struct sync_set *set);
void descriptor_cache_close(struct descriptor_cache *cache, int handle);
/* Updates the names of the files without a descriptor. */
void descriptor_cache_find_renamed(struct descriptor_cache *cache, const struct listed_file *listed, size_t count);

/* As statx(2) with AT_EMPTY_PATH. EISDIR: it is not a regular file, but *out is set. */
int file_facts_at(int fd, const char *path, struct file_facts *out);

#endif
