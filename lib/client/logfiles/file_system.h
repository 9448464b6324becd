/* file_system.h - the files below a follower. Any file may change between two calls. Functions return 0 or errno. */
#ifndef FOLLOW_FILE_SYSTEM_H
#define FOLLOW_FILE_SYSTEM_H

#include "core/base/bytes.h"
#include "core/base/queue.h"

enum file_writers { WRITERS_NONE, WRITERS_SOME, WRITERS_UNKNOWN };
enum search_scope { SEARCH_DIRECTORY, SEARCH_CHILDREN /* only its subdirectories */, SEARCH_TREE };

struct file_facts {
	uint64_t device, inode;
	uint64_t born, modified; /* nanoseconds since 1970; born is 0 if the file system does not record it */
	uint64_t size; /* bytes */
	bool is_deleted;
	enum file_writers writers; /* of a deleted file: processes that have it open for writing */
	uint64_t changed; /* as `modified`, but a rename or deletion counts too */
	uint32_t owner; /* user id */
	bool is_damaged; /* after `unpack`: the content is only the lines before the damage */
};

static inline bool file_facts_match(const struct file_facts *known, const struct file_facts *found)
{
	return known->inode == found->inode && known->born == found->born &&
		(known->device == 0 || known->device == found->device);
}

struct listed_file {
	char *path; /* from memory_new; the receiver frees it */
	char *real_path; /* the same; NULL: `path`. Rotated forms of a link's target are listed as those of the link */
	struct file_facts facts;
	int error; /* not 0: the facts are unknown */
	bool is_directory; /* only with an error: the directory cannot be listed */
};

struct sought_file {
	uint64_t inode;
	const char *name; /* without a directory; borrowed */
};

struct file_system_ops {
	/* Appends a struct listed_file for every regular file in the directories that the patterns reach, whatever its name. */
	void (*list)(void *self, const char *const *pattern, size_t count, struct queue *out);
	int (*open)(void *self, const char *path, int *handle);
	void (*close)(void *self, int handle);
	int (*describe)(void *self, int handle, struct file_facts *out);
	/* Replaces the content of *out. It has fewer than `size` bytes only at the end of the file. */
	int (*read)(void *self, int handle, uint64_t offset, size_t size, struct buffer *out);
	uint64_t (*hole_end)(void *self, int handle, uint64_t offset); /* at least the bytes from `offset` to there are NUL */
	bool (*needs_polling)(void *self); /* some changes are not reported to the follower */
	/* These append the files that have a rotated name, and no log of that name beside them. They may skip directories. */
	void (*list_around)(void *self, int handle, struct queue *out); /* where it is, or was deleted; once for each `list` */
	/* This also appends the files with the inode or name of a struct sought_file; NULL: none. */
	void (*search)(void *self, const char *path, enum search_scope scope, const struct queue *sought, struct queue *out);
	/* From now on, `read` and `describe` show the content of this gzip file. EILSEQ: it is still being written. */
	int (*unpack)(void *self, int handle);
	/* The file must be synced before the next result of follower_take_changes is stored, even if it is closed by then. */
	void (*require_sync)(void *self, int handle);
};

#endif
