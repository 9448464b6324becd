/*
 * permission.h - what a host may do, as text: `all`, or VERB:KIND/NAME.
 *
 * KIND may be `*`, and NAME may end in `*`. There are no deny rules. An unknown permission grants nothing.
 *
 *     streams:            work includes read, which includes peek; write and serve include nothing
 *     stores and groups:  serve includes write, which includes read
 */
#ifndef ACCESS_PERMISSION_H
#define ACCESS_PERMISSION_H

#include "core/base/bytes.h"

#define PERMISSION_MAX 255                        /* bytes */
#define PERMISSION_TEXT_SIZE (PERMISSION_MAX + 1)

enum access_verb { ACCESS_READ, ACCESS_WRITE, ACCESS_WORK, ACCESS_SERVE, ACCESS_PEEK };

/* A stream, store or group. The strings are borrowed, and must come from this process's configuration, never from a peer. */
struct access_target {
	const char *kind;   /* "stream", "group", "locks", "pool", or a collection, such as "map" */
	const char *name; /* as the user gave it; no prefix matches a stream's id. Locks and the pool have the name "all" */
};

/* Returns NULL if the text is a valid permission, and otherwise a static sentence that says what is wrong. */
const char *permission_problem(struct bytes text);
bool permission_is_known(struct bytes text); /* for an issued certificate, in which a name may end in a comma */
bool permission_grants(struct bytes text, enum access_verb verb, const struct access_target *target);
bool permission_allows_serving(struct bytes text);   /* of any store or group */
/* Writes the permission that grants exactly this, for messages. A long name is cut off. */
void permission_format(enum access_verb verb, const struct access_target *target, char out[PERMISSION_TEXT_SIZE]);

#endif
