/*
 * data_key.c - see data_key.h.
 */
#include "program/host/data_key.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "program/options/key_file.h"

static bool holds_key(const char *data, const char *name, const struct id *owner, char path[STORE_PATH_MAX])
{
	struct keypair pair;
	bool is_owner = snprintf(path, STORE_PATH_MAX, "%s/%s", data, name) < STORE_PATH_MAX &&
		key_file_read(path, &pair) == OK && id_equal(&pair.public_key, owner);

	memory_wipe(&pair, sizeof pair);
	return is_owner;
}

static bool is_key_name(const char *name)
{
	size_t digits = strspn(name, "0123456789abcdef");

	return digits == ID_TEXT_SIZE - 1 && strcmp(name + digits, ".key") == 0;
}

/* Finds a key of `serve` that is, or is not, the key of `owner`. */
static bool find(const char *data, const struct id *owner, bool is_equal, char path[STORE_PATH_MAX])
{
	DIR *listing = opendir(data);
	const struct dirent *entry;
	bool is_found = false;

	if (!listing)
		return false;
	while (!is_found && (entry = readdir(listing)) != NULL)
		is_found = is_key_name(entry->d_name) && holds_key(data, entry->d_name, owner, path) == is_equal;
	closedir(listing);
	return is_found;
}

bool data_key_of_serve(const char *data, const struct id *owner, char path[STORE_PATH_MAX])
{
	return find(data, owner, true, path);
}

bool data_key_of_daemon(const char *data, const struct id *owner, char path[STORE_PATH_MAX])
{
	return holds_key(data, DATA_KEY_DAEMON, owner, path) || holds_key(data, "../" DATA_KEY_DAEMON, owner, path);
}

bool data_key_has_other(const char *data, const struct id *ours)
{
	char path[STORE_PATH_MAX];

	return find(data, ours, false, path);
}
