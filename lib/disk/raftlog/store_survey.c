/*
 * store_survey.c - see store_survey.h.
 */
#include "disk/raftlog/store_survey.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/os/directory.h"
#include "io/os/directory_move.h"
#include "disk/raftlog/store_directory.h"
#include "disk/raftlog/store_file_internal.h"
#include "disk/raftlog/store_judge.h"
#include "disk/raftlog/store_wal.h"

#define DROPPED "dropped" /* prefix of a store that is being deleted */

static bool path_of(const char *directory, const struct id *group, const char *file, char out[STORE_PATH_MAX])
{
	char hex[ID_TEXT_SIZE];

	id_format(group, hex);
	return snprintf(out, STORE_PATH_MAX, "%s/%s%s", directory, hex, file) < STORE_PATH_MAX;
}

static bool read_label(const char *directory, const struct id *group, struct store_label *out)
{
	char path[STORE_PATH_MAX];

	return path_of(directory, group, "", path) && store_label_read(path, out);
}

/* Returns the next subdirectory that is named by an id, which may also be a stream's journal. `listing` may be NULL. */
static bool next_id(DIR *listing, struct id *out)
{
	const struct dirent *entry;

	while (listing && (entry = readdir(listing)) != NULL)
		if (id_from_hex(entry->d_name, out) == OK)
			return true;
	return false;
}

bool store_survey_summary(const char *directory, const struct id *group, struct store_summary *out)
{
	char path[STORE_PATH_MAX];
	bool is_read;
	int lock, error = path_of(directory, group, "", path) ? store_directory_lock(path, &lock) : ENAMETOOLONG;

	*out = (struct store_summary){0};
	if (error != 0)
		return error == ENOENT;
	is_read = store_judge_summary(path, out);
	store_directory_unlock(lock);
	return is_read;
}

msec store_survey_written_at(const char *path)
{
	static const char *const names[] = {STORE_DATA, STORE_WAL_FILE};
	char file[PATH_MAX];
	struct stat status;
	msec latest = 0;

	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if (directory_join(path, names[i], file) == 0 && stat(file, &status) == 0)
			latest = msec_max(latest, (msec)status.st_mtim.tv_sec * 1000 + status.st_mtim.tv_nsec / 1000000);
	return latest;
}

bool store_survey_may_have_history(const char *directory, const struct id *group)
{
	struct store_summary summary;

	return !store_survey_summary(directory, group, &summary) || !id_is_zero(&summary.lineage);
}

/* If the labels are equal and no key file is used, the ids can differ only because of the network. */
static bool is_of_other_network(const struct store_label *ours, const struct store_label *theirs)
{
	return ours->value[STORE_LABEL_KEY][0] == '\0' && memcmp(ours, theirs, sizeof *ours) == 0;
}

/* The options of a placed store come from the pool, so a served one cannot be its data under a mistyped option. */
static bool may_be_mistaken(const struct store_label *ours, const struct store_label *theirs)
{
	return store_label_same_name(theirs, ours) &&
		(store_label_generation(ours) == 0 || store_label_generation(theirs) != 0);
}

/* Looks for other stores of the same kind and name that may have a history. */
static void find_conflict(const char *directory, const struct id *group, const struct store_label *label,
	struct store_rival *out)
{
	DIR *listing = opendir(directory);
	struct store_rival other;

	while (out->kind != STORE_OTHER_OPTIONS && next_id(listing, &other.group)) {
		if (id_equal(&other.group, group) || !read_label(directory, &other.group, &other.label) ||
			!may_be_mistaken(label, &other.label) || !store_survey_may_have_history(directory, &other.group))
			continue;
		other.kind = is_of_other_network(label, &other.label) ? STORE_OTHER_NETWORK : STORE_OTHER_OPTIONS;
		*out = other;
	}
	if (listing)
		closedir(listing);
}

bool store_survey_check(const char *directory, const struct id *group, const struct store_label *label,
	struct store_rival *rival)
{
	*rival = (struct store_rival){.kind = STORE_NO_RIVAL, .group = *group};
	if (label->value[STORE_LABEL_KIND][0] == '\0')
		return true;
	/* Without a key file, the name determines the id. Another name then means a damaged label, which the open replaces. */
	if (!store_survey_may_have_history(directory, group))
		find_conflict(directory, group, label, rival);
	else if (label->value[STORE_LABEL_KEY][0] != '\0' && read_label(directory, group, &rival->label) &&
		!store_label_same_name(&rival->label, label))
		rival->kind = STORE_OTHER_NAME;
	return rival->kind == STORE_NO_RIVAL || rival->kind == STORE_OTHER_NETWORK;
}

int store_survey_list(const char *directory, void (*each)(void *self, const struct id *group, const struct store_label *label),
	void *self)
{
	DIR *listing = opendir(directory);
	struct id group;

	if (!listing)
		return errno;
	while (next_id(listing, &group)) {
		char data[STORE_PATH_MAX];
		struct store_label label;

		if (read_label(directory, &group, &label))
			each(self, &group, &label);
		else if (path_of(directory, &group, "/data.mdb", data) && (access(data, F_OK) == 0 || errno == EACCES))
			each(self, &group, &(struct store_label){0});
	}
	closedir(listing);
	return 0;
}

size_t store_survey_unlabelled(const char *directory, struct id *example)
{
	DIR *listing = opendir(directory);
	struct id group;
	size_t count = 0;

	while (next_id(listing, &group)) {
		char data[STORE_PATH_MAX];
		struct store_label label;

		if (!path_of(directory, &group, "/data.mdb", data) || access(data, F_OK) != 0 ||
			read_label(directory, &group, &label))
			continue;
		*example = group;
		count++;
	}
	if (listing)
		closedir(listing);
	return count;
}

int store_survey_find(const char *directory, const struct store_label *name,
	void (*each)(void *self, const struct id *group, const struct store_label *label), void *self)
{
	DIR *listing = opendir(directory);
	struct store_label label;
	struct id group;

	if (!listing)
		return errno;
	while (next_id(listing, &group))
		if (read_label(directory, &group, &label) && store_label_same_name(&label, name))
			each(self, &group, &label);
	closedir(listing);
	return 0;
}

static int set_aside(const char *directory, const struct id *group, const char *stem, char out[STORE_PATH_MAX])
{
	char path[STORE_PATH_MAX];
	int lock, error = path_of(directory, group, "", path) ? store_directory_lock(path, &lock) : ENAMETOOLONG;

	if (error != 0)
		return error;
	error = store_directory_set_aside(directory, path, stem, out);
	store_directory_unlock(lock);
	return error;
}

int store_survey_quarantine(const char *directory, const struct id *group, char out[STORE_PATH_MAX])
{
	char stem[ID_TEXT_SIZE];

	store_directory_stem("replaced", group, stem);
	return set_aside(directory, group, stem, out);
}

int store_survey_keep_aside(const char *directory, const struct id *group, char out[STORE_PATH_MAX])
{
	char stem[sizeof STORE_KEPT_PREFIX + ID_TEXT_SIZE] = STORE_KEPT_PREFIX;

	id_format(group, stem + strlen(stem));
	return set_aside(directory, group, stem, out);
}

static int remove_renamed(const char *directory, const char *stem)
{
	char path[STORE_PATH_MAX];

	while (store_directory_find_aside(directory, stem, path)) {
		directory_remove(path);
		if (access(path, F_OK) == 0)
			return rmdir(path) == 0 ? 0 : errno;
	}
	return 0;
}

int store_survey_drop(const char *directory, const struct id *group)
{
	char stem[ID_TEXT_SIZE], renamed[STORE_PATH_MAX];
	int error;

	store_directory_stem(DROPPED, group, stem);
	error = remove_renamed(directory, stem);
	if (error == 0)
		error = set_aside(directory, group, stem, renamed);
	return error != 0 ? error : remove_renamed(directory, stem);
}
