/*
 * shared_key.c - see shared_key.h.
 */
#include "program/options/shared_key.h"

#include "program/options/exit.h"
#include "program/options/group_name.h"
#include "program/options/options.h"
#include "node/group_names.h"

/* The arguments for "%.*s". */
#define TEXT(bytes) (int)(bytes).size, (const char *)(bytes).data

void shared_key_warn(const struct shared_key *store)
{
	const char *other = group_names_in(store->catalog, store->group, store->listed).other;
	struct group_name ours = group_name_read(store->listed), theirs;

	if (!other)
		return;
	theirs = group_name_read(other);
	warn("%.*s '%.*s' and '%.*s' both use the key in '%s' and may be one store, so a write to one can change the other. "
	     "Give each store its own key file (-k)",
		TEXT(ours.kind), TEXT(ours.name), TEXT(theirs.name), store->key_path);
}

int shared_key_refuse(const struct shared_key *store)
{
	const char *other = group_names_in(store->catalog, store->group, store->listed).other;
	struct group_name ours = group_name_read(store->listed), theirs = group_name_read(other ? other : "?");

	report("shared-key", NULL,
		"%.*s '%.*s' would be the same store as '%.*s', because both use the key in '%s'. Give each store its own key "
		"file (-k)",
		TEXT(ours.kind), TEXT(ours.name), TEXT(theirs.name), store->key_path);
	return EXIT_CONFIG;
}
