/*
 * arbiter.c - see arbiter.h.
 */
#include "io/local/arbiter.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "io/local/local.h"

#define BOOT_ID "/proc/sys/kernel/random/boot_id"   /* changes with every start of the kernel */
#define CLAIMS_FILE ".pairs" /* hidden: all other files of the folder are of nodes, see local.c */
#define FILES_MAX 16         /* a pair as old as so many removals has nobody to decide */
#define LOCK_TRIES 1000      /* a claim takes some microseconds, unless its process was stopped in the middle */
#define CLAIMS_AT_ONCE 64

struct claim {
	struct id pair;
	struct member survivor;
};

struct claims {
	int fd;
	uint64_t place;
};

struct host_arbiter {
	struct arbiter arbiter;      /* first, so that claim() finds the rest */
	struct claims file[FILES_MAX];   /* the one that nodes find now is the last */
	size_t count;
};

/* An inode number may come up again after a restart or on another host, so the boot id is part of the place. */
static uint64_t place_of(int fd)
{
	struct {
		char boot[64];
		uint64_t device, inode;
	} where = {0};
	FILE *file = fopen(BOOT_ID, "re");
	struct stat about;
	uint64_t place = 0;

	if (file && fgets(where.boot, sizeof where.boot, file) && fstat(fd, &about) == 0) {
		where.device = about.st_dev;
		where.inode = about.st_ino;
		struct id digest = id_hash(bytes_of(&where, sizeof where));

		place = bytes_get_be64(digest.byte) | 1;
	}
	if (file)
		fclose(file);
	return place;
}

/* Not every file system has locks. */
static bool can_lock(int fd)
{
	return flock(fd, LOCK_SH | LOCK_NB) == 0 ? flock(fd, LOCK_UN) == 0 : errno == EWOULDBLOCK;
}

static bool open_claims(int folder, struct claims *out)
{
	struct claims claims = {.fd = -1};

	if (folder >= 0) {
		claims.fd = openat(folder, CLAIMS_FILE, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
		close(folder);
	}
	if (claims.fd < 0)
		return false;
	claims.place = can_lock(claims.fd) ? place_of(claims.fd) : 0;
	if (claims.place == 0) {
		close(claims.fd);
		return false;
	}
	*out = claims;
	return true;
}

static const struct claims *find_claims(const struct host_arbiter *host, const struct id *pair)
{
	for (size_t i = 0; i < host->count; i++)
		if (pair_is_of(pair, host->file[i].place))
			return &host->file[i];
	return NULL;
}

static bool lock(int fd)
{
	for (int tries = 0; tries < LOCK_TRIES; tries++) {
		if (flock(fd, LOCK_EX | LOCK_NB) == 0)
			return true;
		sched_yield();
	}
	return false;
}

/* Finds the claim of a pair. *end: where the next claim belongs, if there is none. */
static bool find_claim(int fd, const struct id *pair, struct member *survivor, off_t *end)
{
	struct claim claim[CLAIMS_AT_ONCE];
	ssize_t size;

	*end = 0;
	while ((size = pread(fd, claim, sizeof claim, *end)) >= (ssize_t)sizeof claim[0]) {
		size_t count = (size_t)size / sizeof claim[0];

		for (size_t i = 0; i < count; i++) {
			if (id_equal(&claim[i].pair, pair)) {
				*survivor = claim[i].survivor;
				return true;
			}
		}
		*end += (off_t)(count * sizeof claim[0]);
	}
	if (size < 0)
		*end = -1;
	return false;
}

/* With the file locked: what is left of a claim that could not be written whole is overwritten by the next. */
static bool decide(int fd, const struct claim *ours, struct member *survivor)
{
	off_t end;

	if (find_claim(fd, &ours->pair, survivor, &end))
		return true;
	if (end < 0 || pwrite(fd, ours, sizeof *ours, end) != (ssize_t)sizeof *ours)
		return false;
	*survivor = ours->survivor;
	return true;
}

static bool claim(const struct arbiter *arbiter, const struct id *pair, const struct member *claimant, struct member *survivor)
{
	const struct claims *claims = find_claims((const struct host_arbiter *)arbiter, pair);
	struct claim ours = {*pair, *claimant};
	bool is_decided;

	if (!claims || !lock(claims->fd))
		return false;
	is_decided = decide(claims->fd, &ours, survivor);
	(void)flock(claims->fd, LOCK_UN);
	return is_decided;
}

struct arbiter *arbiter_open(int folder)
{
	struct host_arbiter *host;
	struct claims claims;

	if (!open_claims(folder, &claims))
		return NULL;
	host = memory_new(sizeof *host);
	*host = (struct host_arbiter){.arbiter = {claims.place, claim}, .file = {claims}, .count = 1};
	return &host->arbiter;
}

bool arbiter_is_removed(const struct arbiter *arbiter)
{
	const struct host_arbiter *host = (const struct host_arbiter *)arbiter;
	struct stat about;

	return fstat(host->file[host->count - 1].fd, &about) != 0 || about.st_nlink == 0;
}

void arbiter_renew(struct arbiter *arbiter, int folder)
{
	struct host_arbiter *host = (struct host_arbiter *)arbiter;
	struct claims claims;

	if (!open_claims(folder, &claims))
		return;
	for (size_t i = 0; i < host->count; i++) {
		if ((host->file[i].place & PAIR_PLACE) == (claims.place & PAIR_PLACE)) {
			close(claims.fd);   /* nobody could tell the pairs of the two files apart */
			return;
		}
	}
	if (host->count == FILES_MAX) {
		close(host->file[0].fd);
		host->count--;
		memmove(host->file, host->file + 1, host->count * sizeof host->file[0]);
	}
	host->file[host->count++] = claims;
	host->arbiter.place = claims.place;
}

void arbiter_refresh(struct arbiter *arbiter, const struct id *network)
{
	if (arbiter && arbiter_is_removed(arbiter))
		arbiter_renew(arbiter, local_folder(network));
}

void arbiter_close(struct arbiter *arbiter)
{
	struct host_arbiter *host = (struct host_arbiter *)arbiter;

	if (!host)
		return;
	for (size_t i = 0; i < host->count; i++)
		close(host->file[i].fd);
	memory_free(host);
}
