/*
 * policy_store.c - reads and replaces the policy files.
 */
#include "io/runtime/policy_store.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "io/keys/key.h"
#include "io/os/directory.h"
#include "io/os/file.h"

#define NAME_SIZE 64
#define PROBLEM_SIZE 128
#define FILE_MODE 0644     /* a policy is no secret, and a file that root wrote must not stop the directory's owner */
#define OTHER_CAS_MAX 14   /* policies that are kept for CAs that we do not trust */
#define TEXT_MAX ((size_t)256 << 10) /* bytes; more than twice what the largest policies of all CAs need */
#define LOCK_RETRY 20      /* msec */
#define LOCK_WAIT_MAX 2000 /* msec until a held lock is a fault */

struct policy_place {
	char *directory, *path;
	bool is_state, is_created;
	struct stat stamp;          /* of the file that was read; zero: it must be read again */
	struct host_file held;      /* its content */
	char problem[PROBLEM_SIZE]; /* empty: none */
	bool is_hidden;             /* the problem is in a directory on its path */
	bool is_unsynced;           /* our last write failed, possibly after the rename */
	msec locked_since;          /* MSEC_NEVER: no other process held the lock at our last attempt */
};

struct policy_store {
	struct id network;
	char name[NAME_SIZE];
	bool has_host_file;
	const struct host_file *host; /* only during policy_store_open; otherwise NULL */
	struct policy_place place[POLICY_STORE_PLACES_MAX];
	size_t place_count;
	uint64_t host_version[ACCESS_CAS_MAX]; /* of the newest usable policy in the host file */
	uint64_t version[ACCESS_CAS_MAX];
	char fault[PATH_MAX + 3 * PROBLEM_SIZE];
};

static struct access_policy decoded(const struct buffer *encoded)
{
	struct access_policy policy;
	enum error error = access_policy_decode(buffer_bytes(encoded), &policy);

	ASSERT(error == OK);
	return policy;
}

/* ---- reading ---- */

/* Whoever can write a data directory must not be able to forge a policy. A copy of one in the host file needs no check. */
static bool is_authentic(const struct policy_store *store, const struct id *ca, struct bytes encoded)
{
	for (size_t i = 0; store->host && i < store->host->policy_count; i++)
		if (bytes_equal(buffer_bytes(&store->host->policy[i]), encoded))
			return true;
	return access_policy_verify(&crypto_ed25519, ca, encoded);
}

static void parse(const struct policy_store *store, struct policy_place *place, struct bytes text)
{
	struct host_file_problem problem;

	if (host_file_parse(NULL, text, &place->held, &problem) != OK)
		snprintf(place->problem, PROBLEM_SIZE, "line %zu: %s", problem.line, problem.text);
	else if (place->held.part_count > 0 || place->held.policy_count == 0)
		snprintf(place->problem, PROBLEM_SIZE, "it is not a policy file");
	for (size_t i = 0; !place->problem[0] && i < place->held.policy_count; i++) {
		const struct access_policy policy = decoded(&place->held.policy[i]);

		if (!id_equal(&policy.network, &store->network))
			snprintf(place->problem, PROBLEM_SIZE, "it is for another network");
		else if (!is_authentic(store, &policy.ca, buffer_bytes(&place->held.policy[i])))
			snprintf(place->problem, PROBLEM_SIZE, "its signature is wrong");
	}
	if (place->problem[0])
		host_file_fini(&place->held);
}

static bool is_same_file(const struct stat *a, const struct stat *b)
{
	return a->st_ino == b->st_ino && a->st_dev == b->st_dev && a->st_size == b->st_size &&
		a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

static bool means_missing(int error)
{
	return error == ENOENT || error == ENOTDIR || error == ENAMETOOLONG;
}

static void read_place(const struct policy_store *store, struct policy_place *place)
{
	struct buffer text = {0};
	struct stat stamp;
	int failure = stat(place->path, &stamp) == 0 ? 0 : errno;

	if (failure == 0 && is_same_file(&stamp, &place->stamp))
		return;
	host_file_fini(&place->held);
	place->problem[0] = '\0';
	place->stamp = (struct stat){0};
	place->is_hidden = failure == EACCES || failure == ELOOP;
	if (means_missing(failure) || (place->is_hidden && !store->has_host_file))
		return;
	enum error error = key_read_file(place->path, false, TEXT_MAX, &text);
	if (error == OK)
		parse(store, place, buffer_bytes(&text));
	else
		snprintf(place->problem, PROBLEM_SIZE, "%s", strerror(error == ERROR_FULL ? EFBIG : errno));
	if (error == OK && failure == 0)
		place->stamp = stamp;
	buffer_fini(&text);
}

static void add_place(struct policy_store *store, const char *directory, bool is_state)
{
	if (!directory)
		return;
	struct policy_place *place = &store->place[store->place_count++];
	size_t size = strlen(directory) + 1 + NAME_SIZE;

	*place = (struct policy_place){.directory = memory_copy_text(directory),
		.is_state = is_state,
		.is_created = is_state || access(directory, F_OK) != 0,
		.locked_since = MSEC_NEVER};
	place->path = memory_new(size);
	snprintf(place->path, size, "%s/%s", directory, store->name);
	read_place(store, place);
}

struct policy_store *policy_store_open(const struct policy_store_options *options)
{
	struct policy_store *store = memory_new(sizeof *store);
	char network[ID_SHORT_SIZE];

	store->network = options->network;
	store->has_host_file = options->host != NULL;
	store->host = options->host;
	id_format_short(&options->network, network);
	snprintf(store->name, sizeof store->name, "access-%s.policy", network);
	add_place(store, options->state, true);
	add_place(store, options->data, false);
	store->host = NULL;
	return store;
}

void policy_store_close(struct policy_store *store)
{
	for (size_t i = 0; store && i < store->place_count; i++) {
		host_file_fini(&store->place[i].held);
		memory_free(store->place[i].directory);
		memory_free(store->place[i].path);
	}
	memory_free(store);
}

static const char *remedy_for(const struct policy_place *place)
{
	if (!place->is_hidden)
		return "replace it with the CA's current policy, or delete it";
	return place->is_state ? "give this user access to its directory, or set XDG_STATE_HOME to a directory of this user"
			       : "give this user access to its directory";
}

bool policy_store_file(const struct policy_store *store, size_t index, struct policy_file *out)
{
	if (index >= store->place_count)
		return false;
	const struct policy_place *place = &store->place[index];

	*out = (struct policy_file){.path = place->path, .problem = place->problem[0] ? place->problem : NULL};
	out->remedy = remedy_for(place);
	for (size_t i = 0; i < place->held.policy_count; i++)
		out->is_enforcing |= decoded(&place->held.policy[i]).is_enforcing;
	return true;
}

/* The highest version in the file that is `current` or precedes it; 0: none. */
static uint64_t version_in(const struct host_file *file, const struct access_policy *current)
{
	uint64_t version = 0;

	for (size_t i = 0; i < file->policy_count; i++) {
		const struct access_policy policy = decoded(&file->policy[i]);

		if (id_equal(&policy.ca, &current->ca) && id_equal(&policy.network, &current->network) &&
			access_policy_order(&policy, current) != ACCESS_CONFLICTING)
			version = u64_max(version, u64_min(policy.version, current->version));
	}
	return version;
}

static void note_versions(struct policy_store *store, const struct access *access)
{
	for (size_t ca = 0; ca < access_ca_count(access); ca++) {
		const struct access_policy *current = access_current_policy(access, ca);

		store->version[ca] = store->host_version[ca];
		for (size_t i = 0; i < store->place_count; i++)
			if (!store->place[i].is_unsynced)
				store->version[ca] = u64_max(store->version[ca], version_in(&store->place[i].held, current));
	}
}

enum error policy_store_new_access(struct policy_store *store, const struct host_file *host, struct access **out)
{
	struct host_file stored = {0}; /* borrows the policies */

	for (size_t i = 0; i < store->place_count; i++) {
		const struct host_file *held = &store->place[i].held;

		for (size_t p = 0; p < held->policy_count; p++) {
			stored.policy = memory_grow(stored.policy, &stored.policy_capacity, stored.policy_count + 1,
				sizeof *stored.policy);
			stored.policy[stored.policy_count++] = held->policy[p];
		}
	}
	enum error error = access_new(
		&(struct access_options){.crypto = &crypto_ed25519, .network = store->network, .host = host, .stored = &stored},
		out);
	memory_free(stored.policy);
	if (error != OK)
		return error;
	for (size_t ca = 0; ca < access_ca_count(*out); ca++)
		store->host_version[ca] = version_in(host, access_current_policy(*out, ca));
	note_versions(store, *out);
	return OK;
}

void policy_store_reread(struct policy_store *store, struct access *access)
{
	for (size_t i = 0; i < store->place_count; i++) {
		struct policy_place *place = &store->place[i];

		read_place(store, place);
		for (size_t p = 0; p < place->held.policy_count; p++)
			(void)access_adopt(access, buffer_bytes(&place->held.policy[p]));
	}
}

/* ---- writing ---- */

/* How our policy relates to those that the file has of its CA. */
static enum access_order order_in(const struct host_file *held, const struct access_policy *ours)
{
	for (size_t i = 0; i < held->policy_count; i++) {
		const struct access_policy policy = decoded(&held->policy[i]);

		if (id_equal(&policy.ca, &ours->ca) && access_policy_order(ours, &policy) != ACCESS_NEWER)
			return access_policy_order(ours, &policy);
	}
	return ACCESS_NEWER;
}

static bool has_order(const struct policy_place *place, const struct access *access, enum access_order order)
{
	for (size_t ca = 0; ca < access_ca_count(access); ca++)
		if (order_in(&place->held, access_current_policy(access, ca)) == order)
			return true;
	return false;
}

static bool needs_write(const struct policy_place *place, const struct access *access)
{
	return !place->problem[0] && (place->is_unsynced || has_order(place, access, ACCESS_NEWER));
}

/* Our CAs come first, so the policies that exceed the limit are those that were written longest ago. */
static void merge(const struct host_file *held, const struct access *access, struct buffer *out)
{
	bool is_replaced[ACCESS_CAS_MAX] = {false};
	size_t others = 0, count = access_ca_count(access);

	for (size_t ca = 0; ca < count; ca++) {
		is_replaced[ca] = order_in(held, access_current_policy(access, ca)) == ACCESS_NEWER;
		if (is_replaced[ca])
			host_file_put_policy(out, access_encoded_policy(access, ca));
	}
	for (size_t i = 0; i < held->policy_count; i++) {
		const struct access_policy policy = decoded(&held->policy[i]);
		size_t ca = 0;

		while (ca < count && !id_equal(&policy.ca, &access_current_policy(access, ca)->ca))
			ca++;
		if (ca < count ? !is_replaced[ca] : others++ < OTHER_CAS_MAX)
			host_file_put_policy(out, buffer_bytes(&held->policy[i]));
	}
}

/* Some file systems have no modes. */
static int set_mode(int fd, const void *context)
{
	(void)context;
	(void)fchmod(fd, FILE_MODE);
	return 0;
}

/* Returns 0 or errno. Without a lock, the temporary name is our own, so that two writers cannot mix their contents. */
static int replace(const struct policy_store *store, struct policy_place *place, const struct access *access, bool is_locked)
{
	char temporary[2 * NAME_SIZE];
	struct buffer text = {0};

	place->stamp = (struct stat){0};
	read_place(store, place);
	if (!needs_write(place, access))
		return 0;
	snprintf(temporary, sizeof temporary, "%s.new%.0d", store->name, is_locked ? 0 : (int)getpid());
	merge(&place->held, access, &text);
	int error = file_replace(place->directory,
		&(struct file_replacement){.name = store->name,
			.temporary = temporary,
			.mode = FILE_MODE,
			.is_synced = true,
			.content = buffer_bytes(&text),
			.prepare = set_mode});
	buffer_fini(&text);
	const struct stat before = place->stamp;
	read_place(store, place);
	place->is_unsynced = error != 0 && (place->is_unsynced || !is_same_file(&before, &place->stamp));
	return error;
}

/* NFS locks need write access. A file that root has created can only be read. */
static int open_lock(const char *path)
{
	const int flags = O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
	int fd = open(path, O_RDWR | flags, FILE_MODE);

	if (fd >= 0)
		(void)set_mode(fd, NULL);
	return fd < 0 && errno == EACCES ? open(path, O_RDONLY | flags, FILE_MODE) : fd;
}

/* Returns 0 or errno. EWOULDBLOCK: another process holds the lock. */
static int write_place(const struct policy_store *store, struct policy_place *place, const struct access *access)
{
	char path[PATH_MAX];
	int error = 0;

	if (place->is_created)
		error = place->is_state ? directory_make_in_home(place->directory) : directory_make_all(place->directory);
	if (error != 0)
		return error;
	if (snprintf(path, sizeof path, "%s.lock", place->path) >= (int)sizeof path)
		return ENAMETOOLONG;
	int lock = open_lock(path);
	if (lock < 0)
		return errno;
	error = flock(lock, LOCK_EX | LOCK_NB) == 0 ? 0 : errno;
	if (error != EWOULDBLOCK)
		error = replace(store, place, access, error == 0);
	close(lock);
	return error;
}

/* Returns why the file lacks a policy, or NULL. */
static const char *update_place(const struct policy_store *store, struct policy_place *place, msec now,
	const struct access *access)
{
	int error = needs_write(place, access) ? write_place(store, place, access) : 0;

	place->locked_since = error == EWOULDBLOCK ? msec_min(place->locked_since, now) : MSEC_NEVER;
	if (error == EWOULDBLOCK)
		return now - place->locked_since < LOCK_WAIT_MAX ? NULL : "another process holds its lock file";
	if (error != 0)
		return strerror(error);
	return has_order(place, access, ACCESS_CONFLICTING) ? "it has a conflicting policy; run mosaik access hosts" : NULL;
}

static bool is_in_host_file(const struct policy_store *store, const struct access *access)
{
	for (size_t ca = 0; ca < access_ca_count(access); ca++)
		if (store->host_version[ca] < access_current_policy(access, ca)->version)
			return false;
	return true;
}

msec policy_store_write(struct policy_store *store, msec now, const struct access *access)
{
	bool is_needed = !is_in_host_file(store, access);
	msec due = now + POLICY_STORE_REREAD;

	store->fault[0] = '\0';
	if (store->place_count == 0 && is_needed)
		snprintf(store->fault, sizeof store->fault, "cannot store the access policy: set HOME or XDG_STATE_HOME");
	for (size_t i = 0; i < store->place_count; i++) {
		struct policy_place *place = &store->place[i];
		const char *reason = update_place(store, place, now, access);

		if (place->problem[0])
			snprintf(store->fault, sizeof store->fault, "the stored policy is unusable (%s) in '%s'; %s",
				place->problem, place->path, remedy_for(place));
		else if (reason && is_needed)
			snprintf(store->fault, sizeof store->fault, "cannot store the access policy (%s) in '%s'", reason,
				place->path);
		if (place->locked_since != MSEC_NEVER && !reason)
			due = now + LOCK_RETRY;
	}
	note_versions(store, access);
	return due;
}

uint64_t policy_store_version(const struct policy_store *store, size_t ca)
{
	ASSERT(ca < ACCESS_CAS_MAX);
	return store->version[ca];
}

const char *policy_store_fault(const struct policy_store *store)
{
	return store->fault[0] ? store->fault : NULL;
}
