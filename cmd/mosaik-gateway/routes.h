/*
 * routes.h - admits each HTTP request, and passes it to the page, an inspection or a task.
 */
#ifndef GATEWAY_ROUTES_H
#define GATEWAY_ROUTES_H

#include "cmd/mosaik-gateway/inspection.h"
#include "cmd/mosaik-gateway/settings.h"
#include "cmd/mosaik-gateway/task.h"
#include "mesh/access/token_list.h"

#define GATEWAY_HEAD_MAX ((size_t)16 << 10) /* bytes */
#define GATEWAY_BODY_MAX ((size_t)8 << 20) /* the largest command fits, even if JSON escapes each of its bytes */

struct gateway {
	struct gateway_settings settings;
	struct token_list tokens; /* empty: none is required */
	bool must_reload; /* after SIGHUP */
	bool has_token_fault; /* the last reload has failed */
	size_t unverified; /* requests whose signed body has not arrived */
	struct catalog_client catalog;
	struct task_runner runner;
	struct inspections *inspections;
	struct http_server *server;
	int signalled; /* the signal that stops the gateway; 0: none */
};

/* The callbacks of http_server_options, whose `self` is the gateway. */
void routes_on_head(void *self, struct http_exchange *exchange, const struct http_request *request);
void routes_on_body(void *self, struct http_exchange *exchange, const struct http_request *request);
void routes_on_done(void *self, const struct http_request *request, const struct http_outcome *outcome);

#endif
