/*
 * wildcard.h - matches a whole text against a shell pattern. Unlike fnmatch(3), it takes NUL bytes and ignores the locale.
 *
 *      *        any text             [a-z]    one of these characters
 *      ?        one character        [!a-z]   one other character; also [^a-z]
 *      \c       the character c
 *
 * Characters are UTF-8. A [ without a ], and a \ at the end, are literal.
 */
#ifndef STREAMS_WILDCARD_H
#define STREAMS_WILDCARD_H

#include "core/base/bytes.h"

#define WILDCARD_SIZE_MAX 256 /* bytes of a pattern */

struct wildcard;

struct wildcard *wildcard_new(struct bytes pattern); /* borrowed until wildcard_free; at most WILDCARD_SIZE_MAX bytes */
void wildcard_free(struct wildcard *wildcard); /* accepts NULL */
size_t wildcard_memory(const struct wildcard *wildcard); /* bytes; NULL gives 0 */
bool wildcard_match(const struct wildcard *wildcard, struct bytes text); /* the time is linear in the text, for any pattern */
bool wildcard_may_be_in(const struct wildcard *wildcard,
	struct bytes text); /* a quick test; false: no part of the text matches */

#endif
