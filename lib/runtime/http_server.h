/*
 * http_server.h - answers those who collect metrics: GET /metrics, over HTTP.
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
	struct address at;                       /* to listen on; port 0: the system picks one */
	void (*tell)(void *self, struct buffer *out); /* appends the answer, in the text format of Prometheus */
	void *self;
};

/* ERROR_SYSTEM: errno says why the address cannot be had. */
MUST_CHECK enum error scrape_open(const struct scrape_options *options, struct scrape **out);
struct address scrape_address(const struct scrape *scrape);
void scrape_close(struct scrape *scrape);        /* the loop must run once more; NULL is fine */

#endif
