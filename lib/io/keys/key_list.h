/*
 * key_list.h - parses a list of issuers' public keys.
 *
 * A key is a line of 64 hex digits (Ed25519) or 130 (an uncompressed point of P-256), or a PEM block. '#' starts a comment.
 * The whole text may instead be a key set (jwks.h). Blank lines, CRLF, a byte-order mark and UTF-16 are accepted.
 */
#ifndef KEYS_KEY_LIST_H
#define KEYS_KEY_LIST_H

#include "io/keys/public_key.h"

#define KEY_LIST_MAX 16

struct key_list {
	struct public_key key[KEY_LIST_MAX];
	size_t count;
};

/*
 * On failure *out is untouched. ERROR_BAD_TEXT: *line, counted from 1, starts no valid key, or is 0 if there is no key.
 * ERROR_FULL: *line starts one key too many.
 */
MUST_CHECK enum error key_list_parse(struct bytes text, struct key_list *out, size_t *line);

#endif
