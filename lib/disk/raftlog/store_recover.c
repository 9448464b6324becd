/*
 * store_recover.c - see store_recover.h.
 */
#include "disk/raftlog/store_recover.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/os/directory.h"
#include "disk/raftlog/store_directory.h"
#include "disk/raftlog/store_judge.h"

static bool is_usable(enum store_read read)
{
	return read == STORE_READ_WHOLE || read == STORE_READ_WAL_LOST;
}

/* This is the last step, so that an interrupted recovery can be repeated. The new history has none of the old owner's votes. */
static int change_owner(struct store_file *file, const struct store_recovery *recovery)
{
	int error = store_file_settle(file);

	return error == 0 ? store_file_put_owner(file, &recovery->group, &recovery->peer) : error;
}

static struct id owner_of(const char *path, const struct store_recovery *recovery)
{
	struct store_summary summary;

	if (recovery->changes_owner && store_judge_summary(path, &summary) && !id_is_zero(&summary.peer))
		return summary.peer;
	return recovery->peer;
}

static int change(struct store_file *file, const struct store_recovery *recovery, const struct id *owner, struct recovered *out,
	enum store_recovered *done)
{
	enum store_read read = STORE_READ_DAMAGED;
	struct persist *request = NULL;
	struct image image = {0};
	enum recovery outcome;
	int error = store_file_read(file, &recovery->group, owner, &image, &read);

	*done = STORE_RECOVER_DAMAGED;
	if (error != 0 || !is_usable(read))
		return error;
	outcome = recovery_fork(&(struct recovery_input){&image, recovery->peer, recovery->seed, recovery->state}, out, &request);
	image_fini(&image);
	*done = outcome == RECOVERY_POSSIBLE ? STORE_RECOVERED : outcome == RECOVERY_EMPTY ? STORE_RECOVER_EMPTY : STORE_RECOVER_DISSOLVED;
	if (outcome == RECOVERY_POSSIBLE && !recovery->is_trial) {
		error = store_file_write(file, &request, 1);
		if (error == 0 && !id_equal(owner, &recovery->peer))
			error = change_owner(file, recovery);
	}
	persist_free(request);
	return error;
}

static enum store_recovered recover_at(const char *path, const struct store_recovery *recovery, struct store_recovery_result *out)
{
	enum store_recovered done = STORE_RECOVER_TROUBLE;
	struct store_file file;
	enum store_read read = STORE_READ_EMPTY;
	struct id owner = owner_of(path, recovery);
	int error = store_judge(path, &recovery->group, &owner, &read);

	*out = (struct store_recovery_result){.trouble = store_trouble_of(error), .is_wal_lost = read == STORE_READ_WAL_LOST};
	if (error == 0 && (read == STORE_READ_FOREIGN || read == STORE_READ_NEWER))
		out->trouble = read == STORE_READ_NEWER ? STORE_NEWER : STORE_FOREIGN;
	if (out->trouble != STORE_NO_TROUBLE)
		return STORE_RECOVER_TROUBLE;
	if (!is_usable(read))
		return read == STORE_READ_EMPTY ? STORE_RECOVER_EMPTY : STORE_RECOVER_DAMAGED;
	error = store_file_open(path, &file);
	if (error == 0) {
		error = change(&file, recovery, &owner, &out->found, &done);
		store_file_close(&file);
	}
	out->trouble = store_trouble_of(error);
	return error == 0 ? done : STORE_RECOVER_TROUBLE;
}

/* Returns whether the quarantined store has commands and the one at `path` has none. */
static bool prefers_quarantined(const char *path, const char *quarantined, const struct store_recovery *recovery)
{
	struct store_recovery trial = *recovery;
	struct store_recovery_result result;
	enum store_recovered done;

	trial.is_trial = true;
	done = recover_at(path, &trial, &result);
	if (done != STORE_RECOVER_EMPTY && (done != STORE_RECOVERED || result.found.position > 0))
		return false;
	return recover_at(quarantined, &trial, &result) == STORE_RECOVERED && result.found.position > 0;
}

static int move_back(const char *path, const char *quarantined, const struct store_recovery *recovery)
{
	char stem[ID_TEXT_SIZE], replaced[STORE_PATH_MAX];
	int error;

	store_directory_stem("replaced", &recovery->group, stem);
	error = store_directory_set_aside(recovery->directory, path, stem, replaced);
	if (error == 0 && rename(quarantined, path) != 0)
		error = errno;
	return error == 0 ? directory_sync(recovery->directory) : error;
}

static enum store_recovered when_locked(const char *path, const struct store_recovery *recovery, struct store_recovery_result *out)
{
	char stem[ID_TEXT_SIZE], quarantined[STORE_PATH_MAX];
	enum store_recovered done;

	store_directory_stem("damaged", &recovery->group, stem);
	if (!store_directory_find_aside(recovery->directory, stem, quarantined))
		return recover_at(path, recovery, out);
	if (!prefers_quarantined(path, quarantined, recovery)) {
		done = recover_at(path, recovery, out);
		return done == STORE_RECOVER_EMPTY ? STORE_RECOVER_DAMAGED : done;
	}
	done = recover_at(quarantined, recovery, out);
	snprintf(out->quarantined, sizeof out->quarantined, "%s", quarantined);
	if (done != STORE_RECOVERED || recovery->is_trial)
		return done;
	out->trouble = store_trouble_of(move_back(path, quarantined, recovery));
	return out->trouble == STORE_NO_TROUBLE ? done : STORE_RECOVER_TROUBLE;
}

enum store_recovered store_recover(const struct store_recovery *recovery, struct store_recovery_result *out)
{
	char path[STORE_PATH_MAX], group[ID_TEXT_SIZE];
	enum store_recovered done;
	struct stat there;
	int lock, error = 0;

	id_format(&recovery->group, group);
	if (snprintf(path, sizeof path, "%s/%s", recovery->directory, group) >= STORE_PATH_MAX)
		error = ENAMETOOLONG;
	else if (stat(path, &there) != 0)
		error = errno;
	if (error == ENOENT)
		return STORE_RECOVER_ABSENT;
	if (error == 0)
		error = store_directory_lock(path, &lock);
	if (error != 0) {
		out->trouble = store_trouble_of(error);
		return STORE_RECOVER_TROUBLE;
	}
	done = when_locked(path, recovery, out);
	close(lock);
	return done;
}
