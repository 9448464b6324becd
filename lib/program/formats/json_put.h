/*
 * json_put.h - appends compact JSON to a buffer.
 *
 * `name` is that of an object's member, and must need no escapes. It is NULL for an array's element or a top-level value.
 * The buffer is the only state: a comma is added unless it is empty or ends with an opening bracket or a newline.
 */
#ifndef CMD_JSON_PUT_H
#define CMD_JSON_PUT_H

#include "core/base/bytes.h"

/* Starts a value that the caller appends. With a NULL name, the caller may also append a whole member. */
void json_put_name(struct buffer *out, const char *name);
void json_put_raw(struct buffer *out, const char *name, struct bytes json); /* json: already encoded; empty: null */
void json_put_null(struct buffer *out, const char *name);
void json_put_number(struct buffer *out, const char *name, uint64_t number);
void json_put_digits(struct buffer *out, const char *name, uint64_t number); /* as a string, which no reader rounds */
void json_put_text(struct buffer *out, const char *name, const char *text); /* see jsontext_quote; NULL: null */

void json_put_open(struct buffer *out, const char *name, char bracket);
void json_put_close(struct buffer *out, const char *brackets); /* one or more, and optionally a newline */

#endif
