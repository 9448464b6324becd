/*
 * group_name.h - the name under which the members of a group list it: "KIND NAME TYPES" for a collection ("map users
 * str:u64", "pqueue jobs u64:str:bytes 1000"), NAME for a plain group.
 */
#ifndef DISCOVERY_GROUP_NAME_H
#define DISCOVERY_GROUP_NAME_H

#include "core/base/id.h"
#include "core/wire/limits.h"

#define REGISTRY_KIND "pool" /* the group of the pool's registry is listed as "pool all" */
#define REGISTRY_NAME "all"

struct group_name {
	struct bytes kind;               /* "group" for a plain one */
	struct bytes name;
	const char *types;               /* "" for a plain one */
};

/* Borrowed from `listed`, which may be any text: other peers wrote it. */
struct group_name group_name_read(const char *listed);
/* Whether it is the lock group or the registry, which hold no data of users and can be created again. */
bool group_name_is_internal(const char *listed);

#define GROUP_LABEL_SIZE (ENTRY_NAME_MAX + 16)
/* For messages: "map 'users'", "the lock group" or "the pool registry". Returns `out`. */
const char *group_name_label(struct group_name name, char out[GROUP_LABEL_SIZE]);
/* The same for two strings. The text is valid until the end of the enclosing block. */
#define GROUP_LABEL(kind, name) \
	group_name_label((struct group_name){bytes_of_text(kind), bytes_of_text(name), ""}, (char[GROUP_LABEL_SIZE]){0})

/* A table key that is equal for groups of the same kind and name, whatever their types. */
struct id group_name_key(const char *listed);

/* Returns whether `listed` is a group of this kind and name; *types: what follows, or "". */
bool group_name_matches(const char *listed, const char *kind, const char *name, const char **types);
/*
 * Returns whether a store listed with `types` is one that -T `wanted` means. -T does not mention the capacity, which
 * may follow the types.
 */
bool group_name_types_match(const char *types, const char *wanted);

#endif
