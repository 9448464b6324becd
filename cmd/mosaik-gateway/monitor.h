/*
 * monitor.h - the gateway's metrics and its request log.
 */
#ifndef GATEWAY_MONITOR_H
#define GATEWAY_MONITOR_H

#include "core/base/time.h"
#include "io/runtime/http_server.h"

#define MONITOR_TYPE "text/plain; version=0.0.4; charset=utf-8"
#define MONITOR_STATUSES 600
#define MONITOR_BUCKETS 12

struct monitor { /* zero-initialised: empty */
	uint64_t responses[MONITOR_STATUSES]; /* by status */
	uint64_t durations[MONITOR_BUCKETS + 1]; /* not cumulative */
	msec duration_sum;
};

struct monitor_gauges {
	size_t requests, requests_max;
	bool is_connected, has_token_fault;
};

void monitor_add_response(struct monitor *monitor, const struct http_outcome *outcome);
void monitor_add_duration(struct monitor *monitor, msec duration);
void monitor_put(const struct monitor *monitor, struct monitor_gauges gauges, struct buffer *out); /* for Prometheus */
/* As a notice. token: its name; empty: none. keys: from api_keys_describe. */
void monitor_log(const struct http_request *request, const struct http_outcome *outcome, const char *token, struct bytes keys);
/* The same before a write is sent, because it may commit although the gateway dies before its response. */
void monitor_log_start(const struct http_request *request, struct address client, const char *token, struct bytes keys);

#endif
