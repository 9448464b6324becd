/*
 * jwks.h - parses a JSON Web Key Set (RFC 7517), the form in which identity providers publish their keys.
 *
 * Invalid keys, keys for encryption, and those of an unsupported type, size or algorithm, are skipped (section 5).
 */
#ifndef KEYS_JWKS_H
#define KEYS_JWKS_H

#include "io/keys/key_list.h"

/*
 * Appends the signing keys to *out, which is undefined after a failure. Errors are those of key_list_parse; *line is 1 if the
 * text is not a key set.
 */
MUST_CHECK enum error jwks_parse(struct bytes text, struct key_list *out, size_t *line);

#endif
