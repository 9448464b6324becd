/*
 * unused_members.h - names the members of JSON entries that `load` does not store.
 */
#ifndef CMD_VALUES_UNUSED_MEMBERS_H
#define CMD_VALUES_UNUSED_MEMBERS_H

#include "stores/collections/collection.h"

#define UNUSED_MEMBERS_MAX 16

/* The names that have been printed. Zero-initialised for each input. */
struct unused_members {
	struct buffer name[UNUSED_MEMBERS_MAX];
	size_t count;
};

struct json_entry {
	enum collection_kind kind;
	struct bytes object; /* in the form of values/document.h, or empty */
	uint64_t line;
	uint64_t index; /* of the entry in the input, from 0 */
};

/* Prints one warning for each new name, up to UNUSED_MEMBERS_MAX in all. */
void unused_members_warn(struct unused_members *warned, const struct json_entry *entry);
void unused_members_fini(struct unused_members *warned);

#endif
