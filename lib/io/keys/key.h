/*
 * key.h - secret keys: random, derived from a seed text, or kept in a file; and the public keys of others.
 *
 * A key file is 64 hex digits (the Ed25519 seed) and a newline, mode 0600, owned by the user. One that an editor saved
 * with a byte-order mark or other white space is as good.
 */
#ifndef RUNTIME_KEY_H
#define RUNTIME_KEY_H

#include "core/base/crypto.h"
#include "io/keys/public_key.h"

void key_random(struct keypair *out);                            /* from the system's generator; aborts if there is none */
void key_from_seed_text(const char *text, struct keypair *out);  /* 64 hex digits literally, else BLAKE3 of the text */
void key_entropy(void *out, size_t size);                        /* at most 256 bytes from the system's generator */

/*
 * Loads a key file. ERROR_SYSTEM: errno says why, ENOENT if there is no such file. ERROR_NOT_ALLOWED: accessible to
 * group or others, or not our own. ERROR_BAD_TEXT: not a key file.
 */
MUST_CHECK enum error key_load(const char *path, struct keypair *out);
/*
 * Writes a new file with mode 0600 and fsyncs it. Never overwrites a file (ERROR_SYSTEM, errno EEXIST). Creates missing
 * parent folders with mode 0700.
 */
MUST_CHECK enum error key_save(const char *path, const struct keypair *pair);
/*
 * Loads somebody else's public key, with which to check tickets. ERROR_SYSTEM (errno), ERROR_BAD_TEXT, and the errors
 * of public_key_parse.
 */
MUST_CHECK enum error key_load_public(const char *path, struct public_key *out);
/*
 * Reads a file that only its owner may read into *out, which is empty. If it is one line of ASCII, its end and a
 * byte-order mark are dropped, because people do not see them, and UTF-16 becomes ASCII. *out is secret: call
 * memory_wipe when done. Errors as key_load; ERROR_FULL: the file is larger than `most` bytes.
 */
MUST_CHECK enum error key_load_secret(const char *path, size_t most, struct buffer *out);
/*
 * Appends a whole file to *out. only_ours: checks it as key_load does (ERROR_NOT_ALLOWED, or ERROR_BAD_TEXT for
 * anything but a regular file). ERROR_SYSTEM; ERROR_FULL: the file is larger than `most` bytes.
 */
MUST_CHECK enum error key_read_file(const char *path, bool only_ours, size_t most, struct buffer *out);

#endif
