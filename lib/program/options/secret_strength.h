/*
 * secret_strength.h - how hard a network secret is to guess, judged by its form.
 */
#ifndef CMD_SECRET_STRENGTH_H
#define CMD_SECRET_STRENGTH_H

#include <string.h>

#include "core/base/id.h"

#define SECRET_PHRASE_MIN 16 /* bytes */

enum secret_strength {
	SECRET_RANDOM, /* 64 hexadecimal digits, as mosaik-key creates them */
	SECRET_PHRASE, /* other text of at least SECRET_PHRASE_MIN bytes */
	SECRET_SHORT
};

static inline enum secret_strength secret_strength_of(const char *secret)
{
	struct id literal;

	if (id_from_hex(secret, &literal) == OK)
		return SECRET_RANDOM;
	return strlen(secret) < SECRET_PHRASE_MIN ? SECRET_SHORT : SECRET_PHRASE;
}

#endif
