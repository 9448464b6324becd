/*
 * store_census.c - see store_census.h.
 */
#include "disk/raftlog/store_census.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/file.h>

#include "core/base/memory.h"
#include "io/os/directory.h"

struct census_label {
	struct id group;
	struct id name; /* hash of the kind and the name */
};

struct store_census {
	struct census_label *label;
	size_t count, capacity;
	struct buffer others; /* the names of all entries that are not ids, each with its NUL */
	bool is_complete;
	DIR *listing; /* holds the lock; NULL: none */
};

static struct id name_of(const struct store_label *label)
{
	const struct id kind = id_hash(bytes_of_text(label->value[STORE_LABEL_KIND]));

	return id_derive(&kind, bytes_of_text(label->value[STORE_LABEL_NAME]));
}

static void add_entry(struct store_census *census, const char *directory, const char *name)
{
	struct store_label label;
	char path[PATH_MAX];
	struct id group;

	if (id_from_hex(name, &group) != OK) {
		buffer_append(&census->others, bytes_of(name, strlen(name) + 1));
	} else if (directory_join(directory, name, path) == 0 && store_label_read(path, &label)) {
		census->label = memory_grow(census->label, &census->capacity, census->count + 1, sizeof *census->label);
		census->label[census->count++] = (struct census_label){group, name_of(&label)};
	}
}

struct store_census *store_census_new(const char *directory)
{
	struct store_census *census = memory_new(sizeof *census);
	DIR *listing = opendir(directory);
	const struct dirent *entry;

	if (!listing) {
		census->is_complete = errno == ENOENT;
		return census;
	}
	census->listing = listing;
	(void)flock(dirfd(listing), LOCK_EX | LOCK_NB);
	for (errno = 0; (entry = readdir(listing)) != NULL; errno = 0)
		add_entry(census, directory, entry->d_name);
	census->is_complete = errno == 0;
	return census;
}

void store_census_free(struct store_census *census)
{
	if (!census)
		return;
	if (census->listing) {
		(void)flock(dirfd(census->listing), LOCK_UN); /* child processes share the descriptor */
		closedir(census->listing);
	}
	memory_free(census->label);
	buffer_fini(&census->others);
	memory_free(census);
}

bool store_census_is_in_use(const char *directory)
{
	DIR *listing = opendir(directory);
	bool is_locked = listing && flock(dirfd(listing), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;

	if (listing)
		closedir(listing);
	return is_locked;
}

bool store_census_is_clear(const struct store_census *census, const struct id *group, const struct store_label *label)
{
	const struct id name = name_of(label);
	char infix[1 + ID_SHORT_SIZE] = "-"; /* as in "archive-ID-..." and "damaged-ID-N" */

	if (!census || !census->is_complete)
		return false;
	for (size_t i = 0; i < census->count; i++)
		if (id_equal(&census->label[i].group, group) != id_equal(&census->label[i].name, &name))
			return false;
	id_format_short(group, infix + 1);
	return census->others.size == 0 || !memmem(census->others.data, census->others.size, infix, strlen(infix));
}
