/*
 * local.c - see local.h.
 *
 * A file is written and locked under a temporary name and then renamed. So under its real name it is always complete,
 * and locked for as long as its owner lives. The lock ends with the process, however that ends.
 */
#include "io/local/local_internal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/keys/key.h"

/* Links to the file of the node that is asked first. */
static const char *const leader_link[] = {[LOCAL_MEMBER] = ".member", [LOCAL_FIRST] = "first", [LOCAL_LOCKS] = ".locks"};

struct local {
	int fd;
	struct id network;
	struct dial self;
	char path[LOCAL_PATH_SIZE + ID_TEXT_SIZE + 1];
};

void local_format_token(const struct dial *dial, char out[LOCAL_TOKEN_SIZE])
{
	char address[ADDRESS_TEXT_SIZE];
	size_t at = 0;

	if (!id_is_zero(&dial->peer)) {
		id_format(&dial->peer, out);
		out[ID_TEXT_SIZE - 1] = '@';
		at = ID_TEXT_SIZE;
	}
	out[at] = '\0';
	for (size_t i = 0; i < dial->count; i++) {
		address_format(&dial->address[i], address);
		at += (size_t)snprintf(out + at, LOCAL_TOKEN_SIZE - at, "%s%s", i > 0 ? "," : "", address);
		ASSERT(at < LOCAL_TOKEN_SIZE);
	}
}

enum error local_parse_token(const char *token, struct dial *out)
{
	struct dial dial = {0};
	const char *at = strchr(token, '@');
	char text[ID_TEXT_SIZE];

	if (at) {
		if (at - token != ID_TEXT_SIZE - 1)
			return ERROR_BAD_TEXT;
		memcpy(text, token, ID_TEXT_SIZE - 1);
		text[ID_TEXT_SIZE - 1] = '\0';
		if (id_from_hex(text, &dial.peer) != OK || !crypto_key_is_usable(&dial.peer))
			return ERROR_BAD_TEXT;
		token = at + 1;
	}
	while (dial.count < DIAL_ADDRESSES_MAX) {
		char one[ADDRESS_TEXT_SIZE];
		size_t size = strcspn(token, ",");

		if (size >= sizeof one)
			return ERROR_BAD_TEXT;
		memcpy(one, token, size);
		one[size] = '\0';
		if (address_parse(one, &dial.address[dial.count]) != OK)
			return ERROR_BAD_TEXT;
		dial.count++;
		if (token[size] == '\0') {
			*out = dial;
			return OK;
		}
		token += size + 1;
	}
	return ERROR_BAD_TEXT;
}

/* The directory depends on no session: cron and system services have no XDG_RUNTIME_DIR, and a logout empties it. */
static void base_path(char out[LOCAL_PATH_SIZE])
{
	const char *own = getenv("MOSAIK_RUNTIME_DIR");

	if (own && *own)
		snprintf(out, LOCAL_PATH_SIZE, "%s", own);
	else
		snprintf(out, LOCAL_PATH_SIZE, "/tmp/mosaik-%u", (unsigned)geteuid());
}

static void folder_path(const char *base, const struct id *name, char out[LOCAL_PATH_SIZE])
{
	char hex[ID_TEXT_SIZE];

	id_format(name, hex);
	snprintf(out, LOCAL_PATH_SIZE, "%.*s/%s", LOCAL_PATH_SIZE - ID_TEXT_SIZE - 1, base, hex);   /* is_short() refuses what is cut */
}

/* Paths stand in messages, logs and backups, and whoever knows a network's id is a member. */
void local_path(const struct id *network, char out[LOCAL_PATH_SIZE])
{
	struct id name = id_derive(network, bytes_of_text("rendezvous"));
	char base[LOCAL_PATH_SIZE];

	base_path(base);
	folder_path(base, &name, out);
}

/* Is this a directory that we own and nobody else can put files into? In /tmp, somebody else may have created it first. */
static enum error check_private(const char *path)
{
	struct stat about;

	if (lstat(path, &about) != 0)
		return ERROR_SYSTEM;
	return S_ISDIR(about.st_mode) && about.st_uid == geteuid() && (about.st_mode & 022) == 0 ? OK : ERROR_NOT_ALLOWED;
}

static bool is_safe(const char *path)
{
	return check_private(path) == OK;
}

static enum error make_private(const char *path)
{
	return mkdir(path, 0700) == 0 || errno == EEXIST ? check_private(path) : ERROR_SYSTEM;
}

/* If the base were so long that the paths below it are cut off, two networks could share one folder. */
static bool is_short(const char *base)
{
	return strlen(base) + 1 + ID_TEXT_SIZE <= LOCAL_PATH_SIZE;
}

enum error local_make_directory(const struct id *network, char path[LOCAL_PATH_SIZE])
{
	char base[LOCAL_PATH_SIZE];
	enum error error;

	base_path(base);
	if (!is_short(base)) {
		errno = ENAMETOOLONG;
		return ERROR_SYSTEM;
	}
	local_path(network, path);
	error = make_private(base);
	return error == OK ? make_private(path) : error;
}

struct dial local_near(const struct dial *self)
{
	struct dial token = {.peer = self->peer};

	for (int loopback = 1; loopback >= 0; loopback--)
		for (size_t i = 0; i < self->count; i++)
			if (address_is_loopback(&self->address[i]) == (loopback == 1))
				token.address[token.count++] = self->address[i];
	return token;
}

/* Writes our file and locks it. */
static enum error put_file(struct local *local)
{
	char folder[LOCAL_PATH_SIZE], hex[ID_TEXT_SIZE], temporary[LOCAL_PATH_SIZE + ID_TEXT_SIZE + 8];
	char token[LOCAL_TOKEN_SIZE + 1];
	struct dial first = local_near(&local->self);
	enum error error = local_make_directory(&local->network, folder);
	size_t size;
	int fd;

	if (error != OK)
		return error;
	id_format(&local->self.peer, hex);
	snprintf(local->path, sizeof local->path, "%s/%s", folder, hex);
	snprintf(temporary, sizeof temporary, "%s/.%s", folder, hex);
	local_format_token(&first, token);
	size = strlen(token);
	token[size++] = '\n';
	fd = open(temporary, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) != 0 || write(fd, token, size) != (ssize_t)size ||
			rename(temporary, local->path) != 0) {
		int saved = errno;

		if (fd >= 0)
			close(fd);
		errno = saved;
		return ERROR_SYSTEM;
	}
	local->fd = fd;
	return OK;
}

enum error local_publish(const struct id *network, const struct dial *self, struct local **out)
{
	struct local *local = memory_new(sizeof *local);
	enum error error;

	*local = (struct local){.fd = -1, .network = *network, .self = *self};
	error = put_file(local);
	if (error == OK) {
		*out = local;
	} else {
		int saved = errno;

		memory_free(local);
		errno = saved;
	}
	return error;
}

void local_renew(struct local *local)
{
	int before = local ? local->fd : -1;

	if (before >= 0 && access(local->path, F_OK) != 0 && errno == ENOENT && put_file(local) == OK)
		close(before);
}

/* Can we read the folder and a file in it? On false, errno says why not. */
static bool is_readable(const char *path)
{
	DIR *folder = opendir(path);
	int file = folder ? openat(dirfd(folder), ".", O_RDONLY | O_CLOEXEC) : -1, reason = errno;

	if (file >= 0)
		close(file);
	if (folder)
		closedir(folder);
	errno = reason;
	return file >= 0 || reason == ENOENT;
}

/* Returns NULL if nothing is wrong with the path, or if it does not exist. */
static const char *fault_of(const char *path)
{
	struct stat about;

	if (lstat(path, &about) != 0)
		return NULL;
	if (!S_ISDIR(about.st_mode))
		return "is not a directory";
	if (about.st_uid != geteuid())
		return "belongs to another user";
	return (about.st_mode & 022) != 0 ? "is writable by other users" : NULL;
}

const char *local_fault(const struct id *network, char path[LOCAL_PATH_SIZE])
{
	const char *fault;

	base_path(path);
	fault = fault_of(path);
	if (fault)
		return fault;
	local_path(network, path);
	return fault_of(path);
}

void local_complain(const struct id *network, enum error error, warner *warn)
{
	char path[LOCAL_PATH_SIZE], base[LOCAL_PATH_SIZE];
	int reason = errno;
	const char *fault;

	if (error == ERROR_SYSTEM) {
		base_path(base);
		warn("other nodes on this host cannot find this node: cannot create a file in '%s': %s (set MOSAIK_RUNTIME_DIR to another directory)", base,
			strerror(reason));
		return;
	}
	fault = local_fault(network, path);
	if (fault)
		warn("nodes on this host cannot find each other: '%s' %s (run chmod 700 on it, or set MOSAIK_RUNTIME_DIR to another directory)",
			path, fault);
	else if (!is_readable(path))
		warn("cannot find nodes on this host: cannot read '%s': %s", path, strerror(errno));
}

bool local_is_same_file(int fd, int folder, const char *name)
{
	struct stat opened, named;

	return fstat(fd, &opened) == 0 && fstatat(folder, name, &named, AT_SYMLINK_NOFOLLOW) == 0 &&
		opened.st_dev == named.st_dev && opened.st_ino == named.st_ino;
}

/*
 * Moves the file away before checking it a second time: such a new process may replace the file between a check and
 * the removal.
 */
static void remove_file(int fd, int folder, const char *name)
{
	char aside[LOCAL_PATH_SIZE + ID_TEXT_SIZE + 16];

	snprintf(aside, sizeof aside, "%s.%ld", name, (long)getpid());
	if (!local_is_same_file(fd, folder, name) || renameat(folder, name, folder, aside) != 0)
		return;
	if (!local_is_same_file(fd, folder, aside))
		(void)!linkat(folder, aside, folder, name, 0);   /* it did: put the file back, unless there is a newer one already */
	(void)unlinkat(folder, aside, 0);
}

void local_withdraw(struct local *local)
{
	if (!local)
		return;
	remove_file(local->fd, AT_FDCWD, local->path);
	close(local->fd);
	memory_free(local);
}

int local_folder(const struct id *network)
{
	char path[LOCAL_PATH_SIZE];

	return local_make_directory(network, path) == OK ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW) : -1;
}

/* Reads one file; removes it if its owner is dead. */
static bool read_live(int folder, const char *name, struct dial *out)
{
	char token[LOCAL_TOKEN_SIZE + 1];
	int fd = openat(folder, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	ssize_t size;

	if (fd < 0)
		return false;
	if (flock(fd, LOCK_SH | LOCK_NB) == 0) {
		remove_file(fd, folder, name);
		close(fd);
		return false;
	}
	size = read(fd, token, sizeof token - 1);
	close(fd);
	if (size <= 0)
		return false;
	token[size] = '\0';
	token[strcspn(token, "\n")] = '\0';
	return local_parse_token(token, out) == OK && !id_is_zero(&out->peer);
}

/* As for a node's file, the new name takes the place of the old one at once. */
void local_lead(const struct local *local, enum local_rank rank)
{
	const char *name = local ? strrchr(local->path, '/') + 1 : NULL;
	char temporary[LOCAL_PATH_SIZE + ID_TEXT_SIZE + 16], path[LOCAL_PATH_SIZE + ID_TEXT_SIZE + 16];

	if (!local)
		return;
	snprintf(path, sizeof path, "%.*s%s", (int)(name - local->path), local->path, leader_link[rank]);
	snprintf(temporary, sizeof temporary, "%.*s.%s.%s", (int)(name - local->path), local->path, name, leader_link[rank]);
	if (symlink(name, temporary) == 0 && rename(temporary, path) != 0)
		(void)unlink(temporary);
}

/* Returns -1 if the network's directory is missing or unsafe. */
static int open_existing(const struct id *network)
{
	char path[LOCAL_PATH_SIZE];

	local_path(network, path);
	return is_safe(path) ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW) : -1;
}

bool local_has_node(const struct id *network, const struct id *peer)
{
	int folder = open_existing(network);
	char name[ID_TEXT_SIZE];
	struct dial dial;
	bool is_there;

	if (folder < 0)
		return false;
	id_format(peer, name);
	is_there = read_live(folder, name, &dial);
	close(folder);
	return is_there;
}

bool local_leader(const struct id *network, enum local_rank rank, struct dial *out)
{
	int folder = open_existing(network);
	char name[ID_TEXT_SIZE + 1];
	ssize_t size = -1;
	bool is_there;

	if (folder < 0)
		return false;
	size = readlinkat(folder, leader_link[rank], name, sizeof name - 1);
	name[size > 0 ? size : 0] = '\0';
	is_there = strlen(name) == ID_TEXT_SIZE - 1 && !strchr(name, '/') && read_live(folder, name, out);
	close(folder);
	return is_there;
}

bool local_has_had_server(const struct id *network)
{
	int directory = open_existing(network);
	bool is_found = false;
	char name[1];

	if (directory < 0)
		return false;
	for (size_t rank = 0; rank < sizeof leader_link / sizeof leader_link[0]; rank++)
		is_found |= readlinkat(directory, leader_link[rank], name, sizeof name) > 0;
	close(directory);
	return is_found;
}

static bool is_other(const char *name, const char *own)
{
	/* The rest is ".", "..", files that are still being written, and our own. */
	return strlen(name) == ID_TEXT_SIZE - 1 && strcmp(name, own) != 0;
}

/* Picks one of the other files at random: a folder is always read in the same order, and others should get their turn. */
static size_t random_place(DIR *folder, const char *own)
{
	struct dirent *entry;
	size_t count = 0;
	uint32_t random;

	while ((entry = readdir(folder)) != NULL)
		count += is_other(entry->d_name, own);
	rewinddir(folder);
	key_entropy(&random, sizeof random);
	return count > 0 ? random % count : 0;
}

/* local_find in one folder. */
static size_t find_in(const char *path, const char *own, struct dial *out, size_t most)
{
	DIR *folder = is_safe(path) ? opendir(path) : NULL;
	struct dirent *entry;
	size_t count = 0;

	if (!folder)
		return 0;
	/* From the random place to the end, then from the start up to that place. */
	size_t first = random_place(folder, own);
	for (int round = 0; round < 2; round++, rewinddir(folder)) {
		for (size_t at = 0; count < most && (entry = readdir(folder)) != NULL;) {
			if (!is_other(entry->d_name, own) || (at++ >= first) != (round == 0))
				continue;
			if (read_live(dirfd(folder), entry->d_name, &out[count]))
				count++;
		}
	}
	closedir(folder);
	return count;
}

size_t local_find(const struct id *network, const struct id *self, struct dial *out, size_t most)
{
	char path[LOCAL_PATH_SIZE], base[LOCAL_PATH_SIZE], own[ID_TEXT_SIZE] = "";

	base_path(base);
	if (self)
		id_format(self, own);
	local_path(network, path);
	return is_short(base) && is_safe(base) ? find_in(path, own, out, most) : 0;
}

void local_inspect(const struct id *network, struct local_state *out)
{
	char path[LOCAL_PATH_SIZE], base[LOCAL_PATH_SIZE];
	struct dirent *entry;
	DIR *folder;

	base_path(base);
	local_path(network, path);
	*out = (struct local_state){.exists = access(base, F_OK) == 0, .is_safe = is_safe(base)};
	if (!out->is_safe || access(path, F_OK) != 0)
		return;
	out->is_safe = is_safe(path);
	folder = opendir(path);
	while (folder && (entry = readdir(folder)) != NULL) {
		int fd = strlen(entry->d_name) == ID_TEXT_SIZE - 1 ? openat(dirfd(folder), entry->d_name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW) : -1;

		if (fd < 0)
			continue;
		if (flock(fd, LOCK_SH | LOCK_NB) == 0) {
			out->stale++;
			memcpy(out->stale_name, entry->d_name, ID_TEXT_SIZE);
		} else {
			out->live++;
		}
		close(fd);
	}
	if (folder)
		closedir(folder);
}
