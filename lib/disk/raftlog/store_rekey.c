/*
 * store_rekey.c - see store_rekey.h.
 */
#include "disk/raftlog/store_rekey.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <unistd.h>

#include "io/os/directory.h"
#include "io/os/lock_probe.h"
#include "disk/raftlog/store_judge.h"
#include "disk/raftlog/store_recover.h"

#define ANY_ID "[0-9a-f]???????????????????????????????????????????????????????????????"

static int write_group(const char *path, const struct id *group, const struct id *peer)
{
	struct store_file file;
	int error = store_file_open(path, &file);

	if (error != 0)
		return error;
	error = store_file_change_group(&file, group, peer);
	store_file_close(&file);
	return error;
}

int store_rekey(const char *path, const struct id *from, const struct id *to)
{
	struct store_summary summary = {0};
	enum store_read read = STORE_READ_DAMAGED;

	if (!store_judge_summary(path, &summary))
		summary = (struct store_summary){0};
	int error = store_judge(path, to, &summary.peer, &read);
	bool is_due = error == 0 && read == STORE_READ_FOREIGN;

	if (is_due)
		error = store_judge(path, from, &summary.peer, &read);
	if (error == 0 && (read == STORE_READ_FOREIGN || read == STORE_READ_DAMAGED))
		return EBADMSG;
	if (error == MDB_VERSION_MISMATCH || (error == 0 && read == STORE_READ_NEWER))
		return ENOTSUP;
	if (error == 0 && is_due)
		error = write_group(path, to, &summary.peer);
	return error < 0 ? EIO : error;
}

bool store_rekey_has_writes(const char *directory, const struct id *group, struct state state)
{
	struct store_recovery trial = {.directory = directory, .group = *group, .seed = 1, .state = state, .is_trial = true};
	struct store_recovery_result result;
	struct store_summary summary;

	if (!store_survey_summary(directory, group, &summary))
		return true;
	if (id_is_zero(&summary.lineage))
		return false;
	trial.peer = summary.peer;
	enum store_recovered outcome = store_recover(&trial, &result);

	if (outcome != STORE_RECOVERED)
		return outcome == STORE_RECOVER_DAMAGED || outcome == STORE_RECOVER_TROUBLE;
	return (result.found.next_offset != STATE_FIGURE_NONE ? result.found.next_offset : result.found.position) > 0;
}

/* A store with a key file has the same id in every network, so only a change of directory leaves it behind. */
static bool is_same_store(const struct store_options *ours, const char *directory, const struct id *group, const char *path)
{
	bool is_other_id = !id_equal(group, &ours->group);
	struct store_label label;
	char data[PATH_MAX];

	if (!store_label_read(path, &label))
		return is_other_id && !ours->label.value[STORE_LABEL_KIND][0] && directory_join(path, "data.mdb", data) == 0 &&
			access(data, F_OK) == 0;
	if (strcmp(directory, ours->directory) != 0)
		return store_label_same_name(&label, &ours->label);
	return is_other_id && !label.value[STORE_LABEL_KEY][0] && memcmp(&label, &ours->label, sizeof label) == 0;
}

/* pattern: one for each level of directories, and then NULL. */
/* NOLINTNEXTLINE(misc-no-recursion): the patterns limit the depth */
static bool search(const struct store_options *ours, const char *directory, const char *const *pattern,
	char out[STORE_PATH_MAX])
{
	DIR *listing = opendir(directory);
	const struct dirent *entry;
	bool is_found = false;
	char path[PATH_MAX];
	struct id group;

	while (listing && !is_found && (entry = readdir(listing)) != NULL) {
		if (fnmatch(*pattern, entry->d_name, 0) != 0 || directory_join(directory, entry->d_name, path) != 0)
			continue;
		if (pattern[1]) {
			is_found = search(ours, path, pattern + 1, out);
		} else if (id_from_hex(entry->d_name, &group) == OK && is_same_store(ours, directory, &group, path) &&
			!lock_probe_is_held(path, "lock") && store_rekey_has_writes(directory, &group, (struct state){0})) {
			memcpy(out, path, strlen(path) + 1);
			is_found = true;
		}
	}
	if (listing)
		closedir(listing);
	return is_found;
}

bool store_rekey_find_other(const struct store_options *options, enum store_rekey_scope scope, char out[STORE_PATH_MAX])
{
	const char *const pattern[] = {ANY_ID, options->label.value[STORE_LABEL_KIND][0] ? "stores" : "locks-*", ANY_ID, NULL};
	char state[PATH_MAX];

	if (scope == STORE_REKEY_DIRECTORY)
		return !options->is_clear && search(options, options->directory, pattern + 2, out);
	snprintf(state, sizeof state, "%s", options->directory);
	for (int level = 0; level < 2; level++) {
		char *slash = strrchr(state, '/');

		if (!slash)
			return false;
		*slash = '\0';
	}
	return search(options, state, pattern, out);
}
