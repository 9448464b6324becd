/*
 * stores.h - the collections that a network's catalog lists, and connections to them.
 */
#ifndef BACKUP_STORES_H
#define BACKUP_STORES_H

#include "client/backup/backup_match.h"
#include "program/client/remote.h"
#include "cmd/mosaik-backup/settings.h"

struct listed_stores {
	struct backup_target *store;   /* sorted by name, then kind; the caller frees it */
	size_t count;
	bool has_registry;             /* the catalog also lists that of a pool */
	bool is_isolated;              /* see program/client/isolation.h */
};

/* Reads the listed name of a group. false: it is neither a collection nor a replicated stream. */
bool stores_read_listed(struct bytes listed, struct collection_shape *shape, struct bytes *name);
/*
 * Fetches the catalog, and returns all collections. With -w, waits until each of these operands is listed, or any collection if
 * there are none. If no node answers, prints an error and exits.
 */
struct listed_stores stores_find(const struct backup_settings *settings, const struct texts *names);
bool stores_have(const struct listed_stores *stores, const char *operand);
/*
 * Prints an error for each node that cannot serve a collection which is not among `stores`, or if the search fails.
 * Also prints the warnings of absent.h. Collections that have appeared in the meantime are first added to `stores`.
 * Returns the exit status.
 */
int stores_report_unserved(const struct backup_settings *settings, struct listed_stores *stores);
/* Asks the nodes, and sets is_rolled_back in each saved store. Prints an error if that fails, and returns the exit status. */
int stores_mark_rolled_back(const struct backup_settings *settings, struct backup *saved);

/* Returns the fingerprint of a key file, or zero for NULL. If the file is unusable, prints an error and exits. */
struct id store_key_fingerprint(const struct backup_settings *settings, const char *path);

struct store_link {
	struct remote_wanted wanted;   /* the caller sets the flags; afterwards, key_path is the key that was accepted */
	char id[ID_TEXT_SIZE];
};

/*
 * Connects to a replica, trying each -k. *link and *store must outlive the result. On failure, prints an error, sets *status
 * and returns NULL. Only one store can be open at a time.
 */
struct remote *store_open(const struct backup_settings *settings, const struct backup_target *store, struct store_link *link,
	int *status);

/* Combines the exit statuses of two stores. A store that is down outranks one whose key is missing. */
int stores_worse(int a, int b);

#endif
