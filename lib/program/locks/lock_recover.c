/*
 * lock_recover.c - see lock_recover.h.
 */
#include "program/locks/lock_recover.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "core/base/memory.h"
#include "program/locks/lock_service.h"
#include "program/locks/lock_directory.h"
#include "program/host/participant_data.h"
#include "program/options/key_file.h"
#include "stores/locks/lock_clock.h"
#include "stores/locks/lock_recovery.h"
#include "io/os/bare_loop.h"

/* ---- finding the server's directory ---- */

static bool has_record(const char *directory)
{
	struct lock_record record = {0};
	int error = lock_directory_read(directory, &record);

	lock_record_fini(&record);
	return error != ENOENT && error != ENOTDIR;
}

/* Returns how many server directories are below `above`. out: the last one. */
static size_t find_below(const char *above, char out[STATE_PATH_SIZE])
{
	DIR *directory = opendir(above);
	char path[STATE_PATH_SIZE];
	const struct dirent *entry;
	size_t count = 0;

	if (!directory)
		return 0;
	while ((entry = readdir(directory)) != NULL) {
		if (strncmp(entry->d_name, LOCK_DIRECTORY_PREFIX, strlen(LOCK_DIRECTORY_PREFIX)) != 0 ||
			snprintf(path, sizeof path, "%s/%s", above, entry->d_name) >= (int)sizeof path || !has_record(path))
			continue;
		memcpy(out, path, sizeof path);
		count++;
	}
	closedir(directory);
	return count;
}

/* Finds the server below `above` that belongs to the key of -i, or else to the daemon's key in that directory. */
static bool find_current(const struct common *common, const char *above, char out[STATE_PATH_SIZE])
{
	char path[STATE_PATH_SIZE];
	struct keypair pair;
	bool is_found;

	if (common->identity_path)
		key_file_load(common->identity_path, &pair);
	else if (snprintf(path, sizeof path, "%s/bootstrap.key", above) >= (int)sizeof path || key_file_read(path, &pair) != OK)
		return false;
	is_found = lock_directory_path(above, &pair.public_key, out) && has_record(out);
	memory_wipe(&pair, sizeof pair);
	return is_found;
}

/* The directory of a lost key stays behind, and no server would start the history that is recovered in it. */
static void refuse_former(const struct common *common, const char *directory)
{
	char above[STATE_PATH_SIZE + sizeof "/.."], current[STATE_PATH_SIZE];
	struct stat ours, theirs;

	snprintf(above, sizeof above, "%s/..", directory);
	if (find_current(common, above, current) && stat(directory, &ours) == 0 && stat(current, &theirs) == 0 &&
		ours.st_ino != theirs.st_ino)
		fail(EXIT_CONFIG, "identity", NULL,
			"'%s' belongs to another node key, and the current lock server is '%s' beside it: choose that one, "
			"or give the server's key with -i. Nothing was changed",
			directory, strrchr(current, '/') + 1);
}

static void find_directory(const struct lock_recover_options *settings, char out[STATE_PATH_SIZE])
{
	static const char *const hints[] = {"--data DIR names the data directory of the lock server",
		"if an older version wrote it, start and stop the server once with this version", NULL};
	char home[STATE_PATH_SIZE], current[STATE_PATH_SIZE];
	const char *above = settings->data ? settings->data : home;
	size_t count;

	if (!settings->data && !state_path(&settings->common->network, NULL, home))
		usage_error("recover --locks: there is no home directory; use --data DIR");
	if (snprintf(out, STATE_PATH_SIZE, "%s", above) < STATE_PATH_SIZE && has_record(out)) {
		refuse_former(settings->common, out);
		return;
	}
	count = find_below(above, out);
	if (count == 0)
		fail(EXIT_CONFIG, "no-data", hints, "'%s' contains no lock state", above);
	if (count == 1)
		return;
	if (!find_current(settings->common, above, current))
		usage_error("'%s' contains %zu lock servers; give the server's key with -i, or choose one, such as --data '%s'",
			above, count, out);
	memcpy(out, current, sizeof current);
	warn("'%s' contains %zu lock servers: using the one that belongs to %s", above, count,
		settings->common->identity_path ? "the key of -i" : "its bootstrap.key");
}

/* ---- recover ---- */

struct lock_store {
	struct participant_options about;   /* for messages */
	struct bare_loop *loop;
	struct store *store;
	bool is_written;
	int error;
};

static void on_written(void *self, uint64_t token, enum error status)
{
	struct lock_store *store = self;

	(void)token;
	store->is_written = true;
	store->error = status == OK ? 0 : errno;
}

static void on_signal(void *self, int number)
{
	(void)self;
	runtime_die_of(number);   /* every step is atomic */
}

static void open_store(struct lock_store *store, const struct common *common, const struct id *peer, struct image *image)
{
	static const char *const hints[] = {"the network (-n) must be the one that the lock server used", NULL};
	struct store_options options = {.directory = store->about.data,
		.group = lock_service_group(common),
		.peer = *peer,
		.done = on_written,
		.self = store};
	struct store_found found;
	enum store_trouble trouble;

	if (!participant_has_data(&store->about, &options.group))
		fail(EXIT_CONFIG, "no-data", hints, "'%s' contains no lock state of this network", store->about.data);
	trouble = store_open(&options, &store->store, image, &found);
	if (trouble != STORE_NO_TROUBLE)
		participant_trouble(&store->about, trouble);
}

static int write_store(struct lock_store *store, struct persist *request)
{
	store->loop = bare_loop_open(on_signal, NULL);
	store_attach(store->store, bare_loop_of(store->loop));
	store_put(store->store, request);
	while (!store->is_written && !store_is_full(store->store))
		bare_loop_wait(store->loop);
	store_close(store->store);
	bare_loop_close(store->loop);
	return store->is_written ? store->error : ENOSPC;
}

static int confirm(const char *directory, msec pause)
{
	static const char *const hints[] = {"use it only if most voters of the lock group will never come back",
		"use it on one lock server only", NULL};

	report("survivors", hints,
		"--from-survivors starts an empty lock history in '%s', which grants no lock for about %" PRId64 " s",
		directory, pause / 1000);
	return EXIT_USAGE;
}

static int announce(const char *directory, const struct lock_record *record)
{
	warn("'%s' has a new lock history; after its start, the server grants no lock for about %" PRId64 " s", directory,
		lock_clock_pause(record->owed.grace) / 1000);
	warn("a holder that cannot reach the server and has a --grace above %" PRIu64
	     " s can still overlap with the next holder",
		record->owed.grace / 1000);
	return EXIT_YES;
}

bool lock_recover_finds_server(const char *above)
{
	char directory[STATE_PATH_SIZE];

	return find_below(above, directory) > 0;
}

int lock_recover(const struct lock_recover_options *settings)
{
	char directory[STATE_PATH_SIZE];
	struct lock_store store = {.about = {.kind = "lock server", .name = LOCK_GROUP_NAME, .data = directory}};
	struct lock_record record = {0};
	struct image image = {0};
	struct persist *request;
	int error, status;

	if (settings->grace && (uint64_t)*settings->grace >= LOCK_ENDLESS)
		usage_error("recover --locks: --grace must be finite");
	find_directory(settings, directory);
	error = lock_directory_read(directory, &record);
	if (error != 0)
		fail(error == EBADMSG ? EXIT_DATA : EXIT_IO, "storage", NULL, "cannot read '%s/" LOCK_DIRECTORY_RECORD "': %s",
			directory,
			error == EBADMSG ? "it is damaged; start and stop the server to rebuild it" : strerror(error));
	open_store(&store, settings->common, &record.peer, &image);
	request = lock_recovery_plan(&image, participant_random(), &record);
	image_fini(&image);
	if (settings->grace)
		record.owed.grace = (uint64_t)*settings->grace;
	error = settings->from_survivors ? lock_directory_write(directory, &record) : 0;
	if (settings->from_survivors && error == 0) {
		error = write_store(&store, request);
	} else {
		persist_free(request);
		store_close(store.store);
	}
	if (error != 0)
		fail(EXIT_IO, "storage", NULL, "cannot write to '%s': %s; run the command again", directory, strerror(error));
	status = settings->from_survivors ? announce(directory, &record)
					  : confirm(directory, lock_clock_pause(record.owed.grace));
	lock_record_fini(&record);
	return status;
}
