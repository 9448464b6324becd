/*
 * code.h - a code: one word with a network secret and addresses, and no character that a shell interprets.
 *
 *      "mosaik-code-" base64url( use[1] size[2] secret[32] addresses[size] checksum[4] ) "_end-of-code"
 *
 * `size` is big-endian, and tells a cut code from a mistyped one. The checksum is the start of id_hash of all bytes before it.
 * A code is as confidential as its secret, so no message may quote one, not even a damaged one. Both ends are marked,
 * so that a code which has lost one of them is not taken for a name.
 */
#ifndef ACCESS_CODE_H
#define ACCESS_CODE_H

#include "core/base/bytes.h"
#include "core/base/id.h"

#define CODE_PREFIX "mosaik-code-"
#define CODE_SUFFIX "_end-of-code"
#define CODE_ADDRESSES_SIZE 1024 /* bytes, with the final NUL */

enum code_use {
	CODE_JOIN = 1, /* a lasting network, for `access join` */
	CODE_CONSUME, /* one transfer, from `produce --share` */
	CODE_PRODUCE /* one transfer, to `consume --share` */
};

struct code {
	enum code_use use;
	struct id secret;
	char addresses[CODE_ADDRESSES_SIZE]; /* HOST:PORT[,HOST:PORT...] */
};

/* Whether a code can hold these addresses: they fit, are not empty, and name neither a peer id nor a command. */
bool code_accepts_addresses(struct bytes addresses);
/* Appends the word, without a line end. The addresses must be acceptable. Free `out` with buffer_fini_secret. */
void code_format(const struct code *code, struct buffer *out);
/* Whether the text starts with CODE_PREFIX or contains CODE_SUFFIX, as code_parse reads it. The rest may be damaged. */
bool code_has_mark(struct bytes text);
/* Whether the text is the start of a code, so that more input could complete it. */
bool code_is_incomplete(struct bytes text);
/*
 * Ignores white space and a byte order mark. Returns NULL, or a static text that says what is wrong and quotes nothing.
 * A code for another use is refused with the command that takes it. *out is unchanged on failure.
 */
const char *code_parse(struct bytes text, enum code_use use, struct code *out);

#endif
