/*
 * api_keys.h - the keys of a request, for the request log.
 */
#ifndef CMD_API_KEYS_H
#define CMD_API_KEYS_H

#include "program/api/api_request.h"

#define API_KEYS_TEXT_MAX 2048 /* bytes, after which further keys are only counted */
#define API_KEY_TEXT_MAX 256 /* bytes of one key; a longer one is cut off, and ends with ... */

/* Appends ` key=JSON` for each key, or each that a transaction changes, then ` more_keys=N` and ` prefix=JSON`. */
void api_keys_describe(const struct api_request *request, struct buffer *out);

#endif
