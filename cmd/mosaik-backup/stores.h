/*
 * stores.h - the collections that a network's catalog lists, and connections to them.
 */
#ifndef BACKUP_STORES_H
#define BACKUP_STORES_H

#include "backup/backup_file.h"
#include "cmd/client/remote.h"
#include "cmd/mosaik-backup/settings.h"

struct listed_store {
	struct collection_shape shape;
	char name[BACKUP_NAME_MAX + 1];
	char id[ID_TEXT_SIZE];   /* of its group */
};

struct listed_stores {
	struct listed_store *store;   /* sorted by name, then kind; the caller frees it */
	size_t count;
};

/*
 * Fetches the catalog, and returns the collections with one of these names, or all if there are no names. With -w, waits until
 * every name, or any collection, is listed. If no node answers, prints an error and exits.
 */
struct listed_stores stores_find(const struct backup_settings *settings, const struct texts *names);
bool stores_have(const struct listed_stores *stores, const char *name);

/*
 * Connects to a replica, trying each -k. *wanted has the caller's flags; this function fills in the rest. Both it and *store
 * must outlive the result. On failure, prints an error, sets *status and returns NULL. Only one store can be open at a time.
 */
struct remote *store_open(const struct backup_settings *settings, const struct listed_store *store,
	struct remote_wanted *wanted, int *status);

/* Combines the exit statuses of two stores. A store that is down outranks one whose key is missing. */
int stores_worse(int a, int b);

#endif
