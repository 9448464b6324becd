/*
 * rekey_move.c - changes the items; see rekey.h.
 */
#include "disk/rekey/rekey.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "disk/journal/journal_rekey.h"
#include "io/os/directory.h"
#include "disk/raftlog/store_directory.h"
#include "disk/raftlog/store_rekey.h"

static bool is_absent(const char *path)
{
	struct stat about;

	return lstat(path, &about) != 0 && errno == ENOENT;
}

static int rename_synced(const char *directory, const char *from, const char *to)
{
	return rename(from, to) == 0 ? directory_sync(directory) : errno;
}

/* Moves DIRECTORY/ID to "replaced-ID-N", if it exists. */
static int make_room(const char *directory, const struct id *id, char out[STORE_PATH_MAX])
{
	char name[ID_TEXT_SIZE], path[PATH_MAX];

	id_format(id, name);
	if (directory_join(directory, name, path) != 0)
		return ENAMETOOLONG;
	store_directory_stem("replaced", id, name);
	return is_absent(path) ? 0 : store_directory_set_aside(directory, path, name, out);
}

/* ---- the content ---- */

/* A replicated stream has its records in STORE/journal/ID. */
static int rewrite_records(const struct rekey_item *item, const char *store)
{
	char journal[PATH_MAX], from[STORE_PATH_MAX], to[STORE_PATH_MAX];
	const struct rekey_item records = {.directory = journal};
	int error = directory_join(store, "journal", journal);

	if (error != 0)
		return error;
	rekey_path(&records, &item->from, from);
	rekey_path(&records, &item->to, to);
	if (is_absent(from))
		return 0;
	error = journal_rekey(from, &item->from, &item->to);
	return error != 0 ? error : rename_synced(journal, from, to);
}

static int rewrite(const struct rekey_item *item, const char *path)
{
	int error;

	if (item->kind == REKEY_SPOOL) {
		error = journal_rekey_keep_first_id(path, &item->from);
		return error != 0 ? error : journal_rekey(path, &item->from, &item->to);
	}
	error = store_rekey(path, &item->from, &item->to);
	return error != 0 ? error : rewrite_records(item, path);
}

/* ---- archives and quarantined copies: WORD-ID-REST, with the first digits of the id ---- */

static int move_companion(const struct rekey_item *item, const char *name, size_t word)
{
	char from[PATH_MAX], to[STORE_PATH_MAX], id[ID_SHORT_SIZE], stem[NAME_MAX + ID_SHORT_SIZE + 1];
	int error = directory_join(item->directory, name, from);

	if (error == 0 && strncmp(name, "damaged-", word + 1) == 0)
		error = rewrite(item, from); /* `recover` may still use it */
	if (error != 0 && error != EBADMSG)
		return error;
	id_format_short(&item->to, id);
	snprintf(stem, sizeof stem, "%.*s-%s", (int)word, name, id);
	if (snprintf(to, sizeof to, "%s/%s%s", item->directory, stem, name + strlen(stem)) >= (int)sizeof to)
		return ENAMETOOLONG;
	return is_absent(to) ? rename_synced(item->directory, from, to)
			     : store_directory_set_aside(item->directory, from, stem, to);
}

static int move_companions(const struct rekey_item *item)
{
	DIR *listing = opendir(item->directory);
	char infix[ID_SHORT_SIZE + 2], id[ID_SHORT_SIZE];
	const struct dirent *entry;
	int error = 0;

	if (!listing)
		return errno;
	id_format_short(&item->from, id);
	snprintf(infix, sizeof infix, "-%s-", id);
	for (errno = 0; error == 0 && (entry = readdir(listing)) != NULL; errno = 0) {
		const char *at = strstr(entry->d_name, infix);

		if (at)
			error = move_companion(item, entry->d_name, (size_t)(at - entry->d_name));
	}
	error = error != 0 ? error : errno;
	closedir(listing);
	return error;
}

/* ---- the node key, ID.key ---- */

static void key_path(const struct rekey_item *item, const struct id *id, char out[PATH_MAX])
{
	char name[ID_TEXT_SIZE];

	id_format(id, name);
	if (snprintf(out, PATH_MAX, "%s/%s.key", item->directory, name) >= PATH_MAX)
		out[0] = '\0';
}

/* The key that was made under the new secret may own other stores, which find it under any name of this form. */
static int displace_key(const struct rekey_item *item, const char *path)
{
	struct id name = item->to;
	char spare[PATH_MAX];
	struct stat about;

	do {
		name = id_derive(&name, bytes_of_text("replaced key"));
		key_path(item, &name, spare);
	} while (lstat(spare, &about) == 0);
	return rename_synced(item->directory, path, spare);
}

/* The key has both names until the directory is renamed, so that a start in between creates no other key. */
static int link_key(const struct rekey_item *item, const char *from, const char *to)
{
	struct stat old, new;
	bool has_old = stat(from, &old) == 0;
	int error = 0;

	if (!has_old && errno != ENOENT)
		return errno;
	if (stat(to, &new) == 0) {
		if (has_old && old.st_ino == new.st_ino)
			return 0;
		error = displace_key(item, to);
	}
	if (error != 0 || !has_old)
		return error;
	if (link(from, to) == 0)
		return directory_sync(item->directory);
	return errno == EPERM || errno == ENOTSUP ? rename_synced(item->directory, from, to) : errno; /* no hard links */
}

/* ---- one item ---- */

static int commit(const struct rekey_item *item, const char *path, bool is_damaged, struct rekey_result *out)
{
	char to[STORE_PATH_MAX], old_key[PATH_MAX], new_key[PATH_MAX], stem[ID_TEXT_SIZE];
	int error = move_companions(item);

	rekey_path(item, &item->to, to);
	key_path(item, &item->from, old_key);
	key_path(item, &item->to, new_key);
	store_directory_stem("damaged", &item->to, stem);
	if (error == 0)
		error = make_room(item->directory, &item->to, out->replaced);
	if (error == 0)
		error = link_key(item, old_key, new_key);
	if (error == 0)
		error = is_damaged ? store_directory_set_aside(item->directory, path, stem, out->damaged)
				   : rename_synced(item->directory, path, to);
	if (error == 0)
		(void)unlink(old_key);
	return error;
}

int rekey_move(const struct rekey_item *item, struct rekey_result *out)
{
	char path[STORE_PATH_MAX];
	int lock = -1;

	*out = (struct rekey_result){0};
	rekey_path(item, &item->from, path);
	int error = rekey_act_as_owner(path);

	if (error == 0)
		error = store_directory_lock(path, &lock);
	if (error == 0)
		error = rewrite(item, path);
	bool is_damaged = error == EBADMSG && item->kind != REKEY_SPOOL;

	if (error == 0 || is_damaged)
		error = rekey_act_as_owner(item->directory);
	if (error == 0)
		error = commit(item, path, is_damaged, out);
	if (lock >= 0)
		store_directory_unlock(lock);
	int restored = rekey_act_as_owner(NULL);

	return error != 0 ? error : restored;
}

/* ---- the state directory ---- */

/* A policy of the new network may already revoke hosts. */
static int link_policies(const char *from, const char *to)
{
	DIR *listing = opendir(from);
	const struct dirent *entry;
	char source[PATH_MAX], path[PATH_MAX];
	int error = 0;

	if (!listing)
		return errno == ENOENT ? 0 : errno;
	while (error == 0 && (entry = readdir(listing)) != NULL) {
		const char *suffix = strrchr(entry->d_name, '.');

		if (!suffix || strcmp(suffix, ".policy") != 0)
			continue;
		error = directory_join(from, entry->d_name, source);
		if (error == 0)
			error = directory_join(to, entry->d_name, path);
		if (error == 0 && ((unlink(path) != 0 && errno != ENOENT) || link(source, path) != 0))
			error = errno;
	}
	closedir(listing);
	return error != 0 ? error : directory_sync(to);
}

int rekey_move_state(const char *state, const struct id *from, const struct id *to, struct rekey_result *out)
{
	char directory[PATH_MAX], old[STORE_PATH_MAX], new[STORE_PATH_MAX];
	const struct rekey_item item = {.directory = directory};

	*out = (struct rekey_result){0};
	snprintf(directory, sizeof directory, "%s", state);
	rekey_path(&item, from, old);
	rekey_path(&item, to, new);
	int error = link_policies(new, old);

	if (error == 0)
		error = make_room(state, to, out->replaced);
	return error != 0 ? error : rename_synced(state, old, new);
}
