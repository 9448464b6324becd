/*
 * bencode.h - the encoding of BitTorrent messages (BEP 3): integers, strings, lists and dictionaries.
 *
 * Decoding copies nothing: a value is a byte range borrowed from the packet. Input is untrusted. Each function reads only that
 * range, once, and returns false if the value is truncated, malformed or of another type.
 */
#ifndef DHT_BENCODE_H
#define DHT_BENCODE_H

#include "core/base/bytes.h"

#define BENCODE_DEPTH_MAX 8

bool bencode_is_whole(struct bytes text);   /* exactly one value, with no trailing bytes */
bool bencode_integer(struct bytes value, int64_t *out);
bool bencode_string(struct bytes value, struct bytes *out);
/* Finds the value of a key. If the key is duplicated, the first one wins. */
bool bencode_find(struct bytes dictionary, const char *key, struct bytes *out);

/* Each appends one value. For a list or dictionary, write "l" or "d", the contents and "e"; keys must be in byte order. */
void bencode_put_integer(struct buffer *out, int64_t value);
void bencode_put_string(struct buffer *out, struct bytes value);
void bencode_put_text(struct buffer *out, const char *value);
void bencode_put_raw(struct buffer *out, const char *text); /* verbatim */

#endif
