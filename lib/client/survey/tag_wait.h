/*
 * tag_wait.h - decides a wait for TAG=N, which can also be the whole name of a tag, such as "port=8080".
 *
 * An absence must hold under both readings. For a presence, the count takes precedence as soon as a node has the bare tag.
 */
#ifndef CLIENT_TAG_WAIT_H
#define CLIENT_TAG_WAIT_H

#include <stdint.h>

struct tag_wait {
	uint64_t wanted; /* N, at least 1 */
	uint64_t bare; /* nodes with the tag TAG */
	uint64_t whole; /* nodes with the tag TAG=N */
};

bool tag_wait_is_present(struct tag_wait count);
bool tag_wait_is_absent(struct tag_wait count);

#endif
