/*
 * http_head.h - checks the host and the framing of an HTTP request (RFC 9112, sections 3.2, 5.1 and 6).
 *
 * libmicrohttpd uses the first of several fields. A proxy may use another, and then disagrees about where a request ends.
 */
#ifndef WIRE_HTTP_HEAD_H
#define WIRE_HTTP_HEAD_H

#include <stddef.h>

#define HTTP_HOST_SIZE 512
#define HTTP_ARGUMENTS_MAX 2

struct http_query {
	size_t count; /* of its arguments */
	struct http_argument {
		const char *name, *value; /* not percent-decoded */
	} argument[HTTP_ARGUMENTS_MAX]; /* the first ones */
};

/* Zero-initialise it. All strings that its functions receive are untrusted, and are borrowed for as long as it is used. */
struct http_head {
	const char *fault; /* why the request must be refused, and its connection closed; NULL: it is valid */
	unsigned status; /* for that response */
	const char *path; /* the target without its scheme and host */
	char host[HTTP_HOST_SIZE]; /* from the target, or else from the Host field; may be empty */
	const char *host_field, *length, *coding; /* the last values of Host, Content-Length and Transfer-Encoding, or NULL */
	bool is_gzip; /* by Content-Encoding; any other coding of the content is a fault */
};

void http_head_add_field(struct http_head *head, const char *name, const char *value);
void http_head_refuse_fold(struct http_head *head); /* a field continues on a second line */
void http_head_finish(struct http_head *head, const char *target, bool is_version_1_0); /* after the last field */

#endif
