/*
 * http_server.h - serves GET /metrics over HTTP for Prometheus scrapes.
 */
#ifndef RUNTIME_SCRAPE_H
#define RUNTIME_SCRAPE_H

#include "base/address.h"
#include "base/bytes.h"
#include "base/error.h"

struct uv_loop_s;
struct scrape;

struct scrape_options {
	struct uv_loop_s *loop;
	struct address at;                       /* listen address; port 0: the system picks one */
	void (*tell)(void *self, struct buffer *out); /* appends the response body in Prometheus text format */
	void *self;
};

/* ERROR_SYSTEM (errno): cannot listen on the address. */
MUST_CHECK enum error scrape_open(const struct scrape_options *options, struct scrape **out);
struct address scrape_address(const struct scrape *scrape);
void scrape_close(struct scrape *scrape);        /* the loop must run once more; accepts NULL */

#endif
