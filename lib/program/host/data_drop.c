/*
 * data_drop.c - see data_drop.h.
 */
#include "program/host/data_drop.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "program/host/configured_stores.h"
#include "program/host/daemon_directory.h"
#include "program/host/drain_marker.h"
#include "program/options/exit.h"
#include "program/options/group_name.h"
#include "program/options/host_config.h"
#include "program/session/refusal.h"
#include "disk/journal/disk_reserve.h"
#include "disk/raftlog/store_census.h"
#include "disk/raftlog/store_survey.h"
#include "io/os/directory.h"
#include "streams/replica/stream_state.h"
#include "core/wire/advice.h"

struct drop_search {
	const struct data_drop *drop;
	struct id group[2]; /* the first matches */
	size_t count;
	bool is_placed; /* one of them */
};

/* A directory may hold stores of several networks or keys under one name. The label has neither, but the id depends on both. */
static bool is_wanted(const struct data_drop *drop, const struct id *group, const struct store_label *label)
{
	char text[ID_TEXT_SIZE];
	struct id expected;

	id_format(group, text);
	if (drop->types && !group_name_types_match(label->value[STORE_LABEL_TYPES], drop->types))
		return false;
	if (drop->id)
		return strncmp(text, drop->id, strlen(drop->id)) == 0;
	if ((label->value[STORE_LABEL_KEY][0] && !drop->key_path) || label->value[STORE_LABEL_RULES][0])
		return true;
	return drop->group_of(drop->self, label, &expected) && id_equal(&expected, group);
}

static void on_store(void *self, const struct id *group, const struct store_label *label)
{
	struct drop_search *search = self;

	if (!is_wanted(search->drop, group, label) || search->count == 2)
		return;
	search->group[search->count++] = *group;
	search->is_placed |= store_label_generation(label) != 0;
}

static bool is_same_file(const char *a, const char *b)
{
	struct stat first, second;

	return stat(a, &first) == 0 && stat(b, &second) == 0 && first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

static bool belongs_to_service(const struct common *common, const char *directory)
{
	char home[STATE_PATH_SIZE], stores[STATE_PATH_SIZE + sizeof "/stores"];

	if (!common->host_config)
		return false;
	if (common->host_config->data)
		return is_same_file(common->host_config->data, directory);
	state_directory_of_service(&common->network, home);
	snprintf(stores, sizeof stores, "%s/stores", home);
	return is_same_file(stores, directory);
}

_Noreturn static void refuse_served(const struct data_drop *drop)
{
	fail(EXIT_TEMPORARY, "in-use", NULL,
		"%s '%s' is being served: remove its serve line and reload the daemon. If this is the last replica "
		"and has data, restart the daemon. Nothing was changed",
		drop->kind, drop->name);
}

/* A drained daemon serves nothing, and the other hosts have all its data. */
static bool is_drained(const struct data_drop *drop)
{
	char path[STATE_PATH_SIZE];
	enum drain_marker marker = MARKER_NONE;

	daemon_directory_find(drop->common, drop->data, path);
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0)
		return false;
	bool is_done = drain_marker_read(fd, &marker) == 0 && marker == MARKER_DONE && !drain_marker_is_outdated(fd);

	close(fd);
	return is_done;
}

static void note_stream(void *has_stream, const struct id *group, const struct store_label *label)
{
	(void)group;
	*(bool *)has_stream |= strcmp(label->value[STORE_LABEL_KIND], STREAM_KIND) == 0;
}

int data_drop_files(const char *directory, const struct id *group)
{
	char reserve[PATH_MAX];
	bool has_stream = false;
	int error = store_survey_drop(directory, group);

	if (error == 0 && store_survey_list(directory, note_stream, &has_stream) == 0 && !has_stream &&
		directory_join(directory, DISK_RESERVE_NAME, reserve) == 0)
		(void)unlink(reserve);
	return error;
}

/* The daemon would serve the store again, and empty if this was the last copy. Returns 0 or errno. */
static int drop_unless_configured(const struct data_drop *drop, const char *directory, const struct id *group)
{
	const struct configured_store store = {*group, drop->kind, drop->name};
	char config[PATH_MAX], path[PATH_MAX], id[ID_TEXT_SIZE];

	id_format(group, id);
	if (snprintf(path, sizeof path, "%s/%s", directory, id) >= (int)sizeof path || access(path, F_OK) != 0)
		return data_drop_files(directory, group); /* removes the remains of an interrupted drop */
	if (is_drained(drop))
		return data_drop_files(directory, group);
	enum configured_by by = configured_stores_find(directory, &store, config);
	if (by == CONFIGURED_BY_DAEMON)
		refuse_served(drop);
	/* The previous version leaves no list. */
	if (by == CONFIGURED_UNKNOWN && belongs_to_service(drop->common, directory) &&
		configured_stores_has_line(drop->common->host_config->path, &store)) {
		snprintf(config, sizeof config, "%s", drop->common->host_config->path);
		by = CONFIGURED_BY_FILE;
	}
	if (by == CONFIGURED_BY_FILE)
		fail(EXIT_TEMPORARY, "in-use", NULL, "%s '%s' has a serve line in '%s'; remove it first. Nothing was changed",
			drop->kind, drop->name, config);
	if (by == CONFIGURED_BY_LOST_FILE)
		fail(EXIT_TEMPORARY, "in-use", NULL,
			"%s '%s' had a serve line in '%s', which cannot be read; restore that file without the line, or create "
			"an empty one. Nothing was changed",
			drop->kind, drop->name, config);
	return data_drop_files(directory, group);
}

/* Returns 0 or errno. */
static int drop_in(const struct data_drop *drop, const char *directory)
{
	struct drop_search search = {.drop = drop};
	struct store_label name = {0};
	char id[2][ID_SHORT_SIZE];
	int error;

	if (store_census_is_in_use(directory))
		fail(EXIT_TEMPORARY, "in-use", NULL, "a daemon is opening the stores in '%s'; try again. Nothing was changed",
			directory);
	store_label_set(&name, STORE_LABEL_KIND, bytes_of_text(drop->kind));
	store_label_set(&name, STORE_LABEL_NAME, bytes_of_text(drop->name));
	error = store_survey_find(directory, &name, on_store, &search);
	if (error != 0)
		return error;
	if (search.count > 1) {
		id_format_short(&search.group[0], id[0]);
		id_format_short(&search.group[1], id[1]);
		fail(EXIT_USAGE, "ambiguous", NULL,
			"'%s' has several stores named '%s', such as %s and %s: choose one with --id", directory, drop->name,
			id[0], id[1]);
	}
	if (search.count == 1 && search.is_placed) {
		error = data_drop_files(directory, &search.group[0]);
		if (error == EBUSY)
			fail(EXIT_TEMPORARY, "in-use", NULL,
				"%s '%s' is placed by the pool: use %s, or stop the daemon to drop only this copy. "
				"Nothing was changed",
				drop->kind, drop->name, ADVICE("mosaik %s destroy %s", drop->kind, drop->name));
		return error;
	}
	if (search.count == 1)
		return drop_unless_configured(drop, directory, &search.group[0]);
	/* A store of an earlier version has no label. With a key, the id does not depend on the name. */
	return drop->id || drop->key_path ? ENOENT : drop_unless_configured(drop, directory, &drop->unlabelled);
}

void data_drop(const struct data_drop *drop)
{
	const char *kind = drop->kind;
	char directory[STATE_PATH_SIZE], below[STATE_PATH_SIZE + sizeof "/stores"];
	int error;

	refusal_require(drop->common, ACCESS_SERVE, &(struct access_target){kind, drop->name});
	daemon_directory_find(drop->common, drop->data, directory);
	snprintf(below, sizeof below, "%s/stores", directory);
	error = drop_in(drop, directory);
	if (error == ENOENT)
		error = drop_in(drop, below);
	if (error == ENOENT)
		fail(EXIT_CONFIG, "no-data", NULL, "there is no data of %s '%s' of this network in '%s'", kind, drop->name,
			directory);
	if (error == EBUSY)
		refuse_served(drop);
	if (error != 0)
		fail(EXIT_IO, "storage", NULL, "cannot delete %s '%s' in '%s': %s", kind, drop->name, directory,
			strerror(error));
}
