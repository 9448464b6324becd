/*
 * http_gzip.h - inflates the body of a request in pieces, so that the caller can stop at its limit.
 */
#ifndef RUNTIME_HTTP_GZIP_H
#define RUNTIME_HTTP_GZIP_H

#include "core/base/bytes.h"

#define HTTP_GZIP_MEMORY ((size_t)64 << 10) /* bytes that one of these holds, at most */

struct http_gzip;

struct http_gzip *http_gzip_new(void);
void http_gzip_free(struct http_gzip *gzip); /* accepts NULL */
/*
 * Takes bytes from *input, and returns the next piece of the content, which is valid until the next call.
 * An empty piece means that the input is used up, or invalid.
 */
struct bytes http_gzip_next(struct http_gzip *gzip, struct bytes *input);
bool http_gzip_is_complete(const struct http_gzip *gzip); /* the input so far is one or more whole, valid members */

#endif
