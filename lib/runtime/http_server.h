/*
 * http_server.h - serves GET /metrics for Prometheus, and GET /health for load balancers.
 */
#ifndef RUNTIME_HTTP_SERVER_H
#define RUNTIME_HTTP_SERVER_H

#include "base/address.h"
#include "base/bytes.h"
#include "base/error.h"

struct uv_loop_s;
struct http_server;

struct http_server_options {
	struct uv_loop_s *loop;
	struct address at;    /* listen address; port 0: the system picks one */
	void (*render)(void *self, struct buffer *out);   /* appends the response body in Prometheus text format */
	bool (*check)(void *self, struct buffer *out);    /* appends the body of /health; true: status 200, false: 503 */
	void *self;
};

/* ERROR_SYSTEM (errno): cannot listen on the address. */
MUST_CHECK enum error http_server_open(const struct http_server_options *options, struct http_server **out);
void http_server_close(struct http_server *http_server);        /* the loop must run once more; accepts NULL */

#endif
