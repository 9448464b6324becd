/*
 * rekey.c - finds and examines the items; see rekey.h.
 */
#include "disk/rekey/rekey.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "disk/journal/journal_rekey.h"
#include "io/os/directory.h"
#include "io/os/lock_probe.h"
#include "disk/raftlog/store_rekey.h"

#define MARKER_PREFIX "rekey-unfinished."

int rekey_act_as_owner(const char *path)
{
	struct stat about = {0};

	if (getuid() != 0)
		return 0;
	if (seteuid(0) != 0 || (path && stat(path, &about) != 0))
		return errno;
	if (about.st_uid == 0)
		return setegid(getgid()) == 0 ? 0 : errno;
	return setgroups(0, NULL) == 0 && setegid(about.st_gid) == 0 && seteuid(about.st_uid) == 0 ? 0 : errno;
}

void rekey_path(const struct rekey_item *item, const struct id *id, char out[STORE_PATH_MAX])
{
	char name[ID_TEXT_SIZE];

	id_format(id, name);
	if (directory_join(item->directory, name, out) != 0)
		out[0] = '\0';
}

/* The name has a hash of both networks, in their order. */
static int marker_path(const struct rekey *rekey, const char *root, char out[PATH_MAX])
{
	const struct id move = id_derive(&rekey->from, bytes_of(rekey->to.byte, ID_SIZE));
	char name[ID_SHORT_SIZE];

	id_format_short(&move, name);
	return snprintf(out, PATH_MAX, "%s/" MARKER_PREFIX "%s", root, name) < PATH_MAX ? 0 : ENAMETOOLONG;
}

int rekey_begin(const struct rekey *rekey, const char *root)
{
	char path[PATH_MAX];
	int error = marker_path(rekey, root, path);

	if (error != 0)
		return error;
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (fd >= 0)
		close(fd);
	return fd >= 0 || errno == EEXIST ? directory_sync(root) : errno;
}

int rekey_end(const struct rekey *rekey, const char *root)
{
	char path[PATH_MAX];
	int error = marker_path(rekey, root, path);

	return error != 0 ? error : unlink(path) == 0 ? directory_sync(root) : errno;
}

static int note_marker(struct rekey *rekey, const char *root, const char *name)
{
	char own[PATH_MAX];
	int error = marker_path(rekey, root, own);

	return error != 0 || strcmp(strrchr(own, '/') + 1, name) == 0 ? error : directory_join(root, name, rekey->unfinished);
}

static bool has_file(const char *directory, const char *name)
{
	char path[PATH_MAX];

	return directory_join(directory, name, path) == 0 && access(path, F_OK) == 0;
}

/* Returns false if the directory holds nothing that depends on the secret. */
static bool identify(const struct rekey *rekey, const char *path, struct rekey_item *item)
{
	if (journal_rekey_read_stream(path, &item->stream)) {
		item->kind = REKEY_SPOOL;
		item->from = journal_rekey_id(&rekey->from, &item->stream);
		item->to = journal_rekey_id(&rekey->to, &item->stream);
	} else {
		if (!store_label_read(path, &item->label))
			item->label = (struct store_label){0};
		bool has_key = item->label.value[STORE_LABEL_KEY][0] != '\0';

		item->kind = item->label.value[STORE_LABEL_KIND][0] ? REKEY_STORE : REKEY_LOCKS;
		item->from = has_key ? item->id : rekey->group_of(&rekey->from, &item->label);
		item->to = has_key ? item->id : rekey->group_of(&rekey->to, &item->label);
	}
	if (id_equal(&item->id, &item->to))
		item->state = REKEY_CURRENT;
	else if (id_equal(&item->id, &item->from))
		item->state = REKEY_DUE;
	else if (item->kind != REKEY_LOCKS || has_file(item->directory, "lock-server"))
		item->state = REKEY_FOREIGN;
	else
		item->state = REKEY_UNLABELLED;
	return item->state != REKEY_UNLABELLED || has_file(path, "data.mdb") || has_file(path, "places") ||
		has_file(path, "inbox");
}

static int add_item(struct rekey *rekey, const char *directory, const struct id *id, const char *path)
{
	if (access(path, R_OK | X_OK) != 0)
		return errno;
	struct rekey_item item = {.directory = memory_copy_text(directory), .id = *id};

	if (!identify(rekey, path, &item)) {
		memory_free(item.directory);
		return 0;
	}
	rekey->item = memory_grow(rekey->item, &rekey->capacity, rekey->count + 1, sizeof *rekey->item);
	rekey->item[rekey->count++] = item;
	return 0;
}

/* NOLINTNEXTLINE(misc-no-recursion): only the root has subdirectories */
static int scan(struct rekey *rekey, const char *directory, bool is_root)
{
	DIR *listing = opendir(directory);
	const struct dirent *entry;
	int error = 0;

	if (!listing)
		return errno == ENOTDIR && !is_root ? 0 : errno;
	for (errno = 0; error == 0 && (entry = readdir(listing)) != NULL; errno = 0) {
		const char *name = entry->d_name;
		char path[PATH_MAX];
		struct id id;

		error = directory_join(directory, name, path);
		if (error == 0 && id_from_hex(name, &id) == OK)
			error = add_item(rekey, directory, &id, path);
		else if (error == 0 && strncmp(name, MARKER_PREFIX, strlen(MARKER_PREFIX)) == 0)
			error = note_marker(rekey, directory, name);
		else if (error == 0 && is_root &&
			(strcmp(name, "stores") == 0 || strncmp(name, "locks-", strlen("locks-")) == 0))
			error = scan(rekey, path, false);
	}
	error = error != 0 ? error : errno;
	closedir(listing);
	return error;
}

int rekey_scan(struct rekey *rekey, const char *root)
{
	return scan(rekey, root, true);
}

void rekey_fini(struct rekey *rekey)
{
	for (size_t i = 0; i < rekey->count; i++)
		memory_free(rekey->item[i].directory);
	memory_free(rekey->item);
}

bool rekey_is_in_use(const struct rekey_item *item)
{
	char path[STORE_PATH_MAX];

	rekey_path(item, &item->id, path);
	return lock_probe_is_held(path, "lock") || (item->kind == REKEY_SPOOL && journal_rekey_is_enqueuing(path));
}

/* The lock group holds only leases, and a fencing token is never below the wall clock. */
bool rekey_has_writes(const struct rekey_item *item, struct state state)
{
	char path[STORE_PATH_MAX];

	if (item->kind != REKEY_STORE)
		return item->kind == REKEY_SPOOL && journal_rekey_has_writes(item->directory, &item->id);
	rekey_path(item, &item->id, path);
	bool has_writes = rekey_act_as_owner(path) != 0 || store_rekey_has_writes(item->directory, &item->id, state);

	return rekey_act_as_owner(NULL) != 0 || has_writes;
}
