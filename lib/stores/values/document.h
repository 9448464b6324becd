/*
 * document.h - JSON values (RFC 8259) in the form in which they are stored and compared.
 *
 *      { "b" : 1.50, "a" : "\u00e9" }   ->   {"a":"é","b":1.50}
 *
 * There are no blanks, members stand in the order of their names, and strings are escaped only where they must be.
 * Numbers stay as they were given, digit for digit. So 1.5 and 1.50 are different texts, but the same value
 * (document_same). Where equal values must be equal bytes, as in keys, numbers get one form.
 */
#ifndef COLLECTIONS_DOCUMENT_H
#define COLLECTIONS_DOCUMENT_H

#include "core/base/bytes.h"

#define DOCUMENT_DEPTH_MAX 2048 /* of arrays and objects inside each other */

enum document_numbers {
	DOCUMENT_AS_GIVEN,
	/*
	 * Fractions and exponents as printf writes them with 17 digits: 19.989999999999998 for 19.99, 1000.0 for 1e3.
	 * Every release has stored keys like that, so this form must not change.
	 */
	DOCUMENT_ONE_FORM
};

struct document_fault {
	const char *what; /* "an object has two members of one name" */
	size_t at;        /* in the text; its size: the text ends too early */
};

/* Appends the stored form of a text. Returns false if it is no JSON value, or more than one; *out is then unchanged. */
bool document_read(struct bytes text, enum document_numbers numbers, struct buffer *out, struct document_fault *fault);
/*
 * The same with DOCUMENT_AS_GIVEN, for a text that carries values, such as a line of `dump` or a request. It may be nested more
 * deeply, so that it can hold any value that a store accepts.
 */
bool document_read_envelope(struct bytes text, struct buffer *out, struct document_fault *fault);

/* ---- these take stored forms ---- */

bool document_same(struct bytes a, struct bytes b);
/* Like document_same, but a whole number also equals its other spellings, such as 1000, 1000.0 and 1e3. */
bool document_equivalent(struct bytes a, struct bytes b);
/* Appends the value as people write it: 19.99 where the one form of numbers has 19.989999999999998. */
void document_print(struct bytes stored, struct buffer *out);
/* Finds a member of an object; *value is part of it. Returns false if there is none, or if it is no object. */
bool document_member(struct bytes object, const char *name, struct bytes *value);
/* Takes the next member off an object; *rest is the whole object at first. *name lacks its quotes, but keeps its escapes. */
bool document_next_member(struct bytes *rest, struct bytes *name, struct bytes *value);
/* Takes the next element off an array; *rest is the whole array at first. Returns false after the last, or if it is
 * none. */
bool document_element(struct bytes *rest, struct bytes *element);
/* Appends what a string says. Returns false if the value is no string. */
bool document_text(struct bytes string, struct buffer *out);

#endif
