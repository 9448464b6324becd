/* sync_set.c - see sync_set.h. */
#include "io/os/sync_set.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#define LIMIT_SHARE 32 /* a set uses at most this fraction of the process's descriptors, and one more for each device */

struct sync_entry {
	struct sync_file file;
	bool covers_device;
};

static bool is_full(const struct sync_set *set)
{
	size_t count = set->entries.count;
	struct rlimit limit;

	return count >= SYNC_SET_MAX ||
		(count > 1 && getrlimit(RLIMIT_NOFILE, &limit) == 0 && count >= limit.rlim_cur / LIMIT_SHARE);
}

/* Takes the descriptor. */
static void insert(struct sync_set *set, struct sync_entry added)
{
	struct sync_entry *entry = set->entries.item;

	for (size_t i = 0; i < set->entries.count; i++) {
		if (entry[i].file.device == added.file.device &&
			(entry[i].covers_device || entry[i].file.inode == added.file.inode)) {
			entry[i].covers_device |= added.covers_device;
			close(added.file.fd);
			return;
		}
	}
	added.covers_device |= is_full(set);
	*(struct sync_entry *)queue_put(&set->entries, sizeof added) = added;
}

void sync_set_add(struct sync_set *set, struct sync_file file)
{
	file.fd = fcntl(file.fd, F_DUPFD_CLOEXEC, 0);
	if (file.fd < 0)
		set->error = errno;
	else
		insert(set, (struct sync_entry){.file = file});
}

void sync_set_move(struct sync_set *set, struct sync_set *from)
{
	struct sync_entry entry;

	while (queue_take(&from->entries, &entry, sizeof entry))
		insert(set, entry);
	if (from->error != 0)
		set->error = from->error;
	sync_set_fini(from);
}

int sync_set_run(struct sync_set *set)
{
	const struct sync_entry *entry = set->entries.item;
	int error = set->error;

	/* With all writes under way, the files share the commits of their file system. */
	for (size_t i = 1; i < set->entries.count; i++)
		(void)sync_file_range(entry[i].file.fd, 0, 0, SYNC_FILE_RANGE_WRITE);
	for (size_t i = 0; i < set->entries.count; i++)
		if ((entry[i].covers_device ? syncfs : fsync)(entry[i].file.fd) != 0 && errno != EINVAL && errno != EROFS)
			error = errno;
	sync_set_fini(set);
	return error;
}

void sync_set_fini(struct sync_set *set)
{
	struct sync_entry entry;

	while (queue_take(&set->entries, &entry, sizeof entry))
		close(entry.file.fd);
	queue_fini(&set->entries);
	*set = (struct sync_set){.error = 0};
}
