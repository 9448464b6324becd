/*
 * store_label.h - the file `label` in the directory of a store, which records its name and options as text:
 *
 *     kind pqueue
 *     name jobs
 *     types u64:str:bytes
 *     capacity 100
 *
 * The options are part of the group id, which names the directory. Without the label, a changed option would silently create
 * a second, empty store. The label is a file because earlier versions refuse unknown LMDB records. It contains no secret.
 */
#ifndef STORE_STORE_LABEL_H
#define STORE_STORE_LABEL_H

#include "core/base/bytes.h"

#define STORE_LABEL_FILE "label"
#define STORE_LABEL_VALUE_SIZE 160   /* bytes, with the terminating NUL */

enum store_label_field {
	STORE_LABEL_KIND,
	STORE_LABEL_NAME,
	STORE_LABEL_TYPES,
	STORE_LABEL_CAPACITY,
	STORE_LABEL_LAN,                 /* "yes" or empty */
	STORE_LABEL_SM_ID,
	STORE_LABEL_KEY,                 /* "yes" or empty */
	STORE_LABEL_RULES,               /* the digest of the ticket rules, or empty */
	STORE_LABEL_GENERATION,          /* of a placed store, in decimal; or empty */
	STORE_LABEL_FIELDS
};

struct store_label {
	char value[STORE_LABEL_FIELDS][STORE_LABEL_VALUE_SIZE];   /* empty: the option was not given */
};

/* The word that starts the field's line. For an option, it is also the long name of the option. */
const char *store_label_word(enum store_label_field field);

/* Truncates the value if it is too long, and replaces control characters with '?'. */
void store_label_set(struct store_label *label, enum store_label_field field, struct bytes value);

uint64_t store_label_generation(const struct store_label *label); /* 0: it has none */

/* Returns whether both labels have the same kind and name. */
bool store_label_same_name(const struct store_label *a, const struct store_label *b);

void store_label_encode(const struct store_label *label, struct buffer *out);

/* Ignores unknown lines. Returns false if the kind or the name is missing. */
bool store_label_decode(struct bytes text, struct store_label *out);

/* Reads the label in a store's directory. Blocks. Returns false if there is no valid label. */
bool store_label_read(const char *path, struct store_label *out);

/* Replaces the label atomically and durably, unless it is already equal. Blocks. Returns 0 or an errno value. */
int store_label_write(const char *path, const struct store_label *label);

#endif
