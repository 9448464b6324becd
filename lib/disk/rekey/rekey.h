/*
 * rekey.h - moves the stores and spools of a data directory to a new network secret.
 *
 * The files of an item are rewritten in place, each atomically. Renaming its directory to the new id commits the move, so an
 * interrupted run leaves an item that the next run finds under the old id and completes. Nothing is deleted: data that is in
 * the way becomes "replaced-ID-N". Root acts as the owner of each directory, so new files keep that owner.
 *
 * All functions block. Unless stated otherwise, they return 0 or errno.
 */
#ifndef REKEY_REKEY_H
#define REKEY_REKEY_H

#include <limits.h>

#include "consensus/member/recovery.h"
#include "disk/raftlog/store.h"

enum rekey_kind { REKEY_STORE, REKEY_LOCKS, REKEY_SPOOL };

enum rekey_state {
	REKEY_DUE,       /* it has the old id */
	REKEY_CURRENT,   /* it has the new id, or a key file */
	REKEY_FOREIGN,   /* it belongs to a third secret */
	REKEY_UNLABELLED /* an older version wrote it, so its new id is unknown */
};

struct rekey_item {
	char *directory; /* contains the item's own directory */
	enum rekey_kind kind;
	enum rekey_state state;
	struct store_label label; /* REKEY_STORE */
	struct id stream;         /* REKEY_SPOOL */
	struct id id;             /* when it was found */
	struct id from, to;       /* in the old and the new network */
};

struct rekey {
	struct id from, to; /* the networks */
	/* Returns the id of a store without a key file. An empty label means the lock group. */
	struct id (*group_of)(const struct id *network, const struct store_label *label);
	struct rekey_item *item;
	size_t count, capacity;
	char unfinished[PATH_MAX]; /* the marker of an unfinished move between other secrets, or the reverse; empty: none */
};

/* Adds the items of `root` and of its subdirectories "stores" and "locks-*". */
int rekey_scan(struct rekey *rekey, const char *root);
void rekey_fini(struct rekey *rekey);

/*
 * Create and remove the marker of this move in `root`. While it exists, an item may have files of both networks under its old
 * id, which only the same move completes.
 */
int rekey_begin(const struct rekey *rekey, const char *root);
int rekey_end(const struct rekey *rekey, const char *root);

void rekey_path(const struct rekey_item *item, const struct id *id, char out[STORE_PATH_MAX]); /* its directory under `id` */
bool rekey_is_in_use(const struct rekey_item *item);
/* Returns whether setting the item aside would hide writes. state: as for store_rekey_has_writes. */
bool rekey_has_writes(const struct rekey_item *item, struct state state);

struct rekey_result {
	char replaced[STORE_PATH_MAX]; /* where the data that had the new id is now; empty: there was none */
	char damaged[STORE_PATH_MAX];  /* the store is damaged, and was quarantined there; empty: it is not */
};

/* Moves an item in REKEY_DUE, with its node key, archives and quarantined copies. EBUSY: in use. ENOTSUP: newer format. */
int rekey_move(const struct rekey_item *item, struct rekey_result *out);

/* Renames STATE/FROM, the directory of a daemon without --data, to STATE/TO. It keeps the access policies of the latter. */
int rekey_move_state(const char *state, const struct id *from, const struct id *to, struct rekey_result *out);

/* If the real user is root, sets the effective user and group to the owner of `path`. NULL: back to root. */
int rekey_act_as_owner(const char *path);

#endif
