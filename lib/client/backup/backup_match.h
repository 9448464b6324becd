/*
 * backup_match.h - decides which stores of a backup are restored, and into which served stores.
 *
 * A saved store goes into the store with its id or, failing that, into the only other one with its kind, name, types and key
 * that the backup does not know as a different store. Only a request that gives both ids overrides the key.
 * With `into`, the target has that name instead. It may have another key, and may itself be in the backup.
 */
#ifndef BACKUP_BACKUP_MATCH_H
#define BACKUP_BACKUP_MATCH_H

#include "client/backup/backup_file.h"

struct backup_target {
	struct collection_shape shape;
	char name[BACKUP_NAME_MAX + 1];
	struct id id;
	bool is_key_known;
	struct id key;   /* as in struct backup_store */
};

/* Everything is borrowed. */
struct backup_request {
	const struct backup *backup;
	char *const *operand;   /* NAME or KIND:NAME; none: every store */
	size_t operands;
	const struct id *key;   /* fingerprints of the user's keys */
	size_t keys;
	const char *saved_id, *target_id;   /* prefixes in hex; NULL: any */
	const char *into;   /* the name of the target; NULL: the saved name */
	bool is_forced;
	const struct backup_target *target;
	size_t targets;
};

enum backup_match {
	MATCH_FOUND,
	MATCH_SKIPPED,         /* not requested, or the keys or target_id select another store of this kind and name */
	MATCH_NO_KEY,          /* the key that it was saved with was not given */
	MATCH_UNSERVED,
	MATCH_OTHER_STORE,     /* only a different store of this kind, name and types is served */
	MATCH_SEVERAL_TARGETS,
	MATCH_SEVERAL_SAVED
};

/* Whether an operand, NAME or KIND:NAME, names this store. */
bool backup_operand_names(const char *operand, enum collection_kind kind, const char *name);
/* Whether the operands and saved_id include this store. Does not use the targets. */
bool backup_is_requested(const struct backup_request *request, const struct backup_store *saved);
/* Whether a target that has entries may lose them: the request names its stores, or is forced. */
bool backup_may_erase(const struct backup_request *request);
const char *backup_target_name(const struct backup_request *request, const struct backup_store *saved);
/* saved: of request->backup. Sets *out for MATCH_FOUND, MATCH_OTHER_STORE and MATCH_SEVERAL_SAVED. */
enum backup_match backup_match(const struct backup_request *request, const struct backup_store *saved,
	const struct backup_target **out);

#endif
