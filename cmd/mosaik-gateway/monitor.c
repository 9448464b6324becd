/*
 * monitor.c - see monitor.h.
 */
#include "cmd/mosaik-gateway/monitor.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "core/base/check.h"
#include "program/options/notice.h"

#define STATUS_CLIENT_LEFT 499 /* as in nginx */
#define LINE_SIZE 512

static const msec bounds[MONITOR_BUCKETS] = {1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000};

static unsigned status_of(const struct http_outcome *outcome)
{
	return outcome->status != 0 ? outcome->status : STATUS_CLIENT_LEFT;
}

void monitor_add_response(struct monitor *monitor, const struct http_outcome *outcome)
{
	ASSERT(outcome->status < MONITOR_STATUSES);
	monitor->responses[status_of(outcome)]++;
}

void monitor_add_duration(struct monitor *monitor, msec duration)
{
	size_t at = 0;

	while (at < MONITOR_BUCKETS && duration > bounds[at])
		at++;
	monitor->durations[at]++;
	monitor->duration_sum += duration;
}

__attribute__((format(printf, 2, 3))) static void put(struct buffer *out, const char *format, ...)
{
	char text[LINE_SIZE];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	buffer_append(out, bytes_of_text(text));
}

static void put_head(struct buffer *out, const char *name, const char *type, const char *help)
{
	put(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void put_gauge(struct buffer *out, const char *name, size_t value, const char *help)
{
	put_head(out, name, "gauge", help);
	put(out, "%s %zu\n", name, value);
}

static void put_durations(const struct monitor *monitor, struct buffer *out)
{
	const char *name = "mosaik_gateway_request_seconds";
	uint64_t count = 0;

	put_head(out, name, "histogram", "Duration of verbs, except watches and waits.");
	for (size_t i = 0; i < MONITOR_BUCKETS; i++) {
		count += monitor->durations[i];
		put(out, "%s_bucket{le=\"%g\"} %" PRIu64 "\n", name, (double)bounds[i] / 1000, count);
	}
	count += monitor->durations[MONITOR_BUCKETS];
	put(out, "%s_bucket{le=\"+Inf\"} %" PRIu64 "\n", name, count);
	put(out, "%s_sum %.3f\n%s_count %" PRIu64 "\n", name, (double)monitor->duration_sum / 1000, name, count);
}

void monitor_put(const struct monitor *monitor, struct monitor_gauges gauges, struct buffer *out)
{
	const char *name = "mosaik_gateway_requests_total";

	put_gauge(out, "mosaik_gateway_connected", gauges.is_connected, "1 if the gateway reaches its network.");
	put_gauge(out, "mosaik_gateway_token_fault", gauges.has_token_fault, "1 if the last reload of the tokens has failed.");
	put_gauge(out, "mosaik_gateway_open_requests", gauges.requests, "Requests in progress.");
	put_gauge(out, "mosaik_gateway_max_requests", gauges.requests_max, "The limit of open requests.");
	put_head(out, name, "counter", "Completed requests by HTTP status.");
	/* rate() misses the first increase of a series, so those for alerts start at 0. */
	for (unsigned status = 0; status < MONITOR_STATUSES; status++)
		if (monitor->responses[status] > 0 || status == 200 || status == 500 || status == 503 || status == 504)
			put(out, "%s{code=\"%u\"} %" PRIu64 "\n", name, status, monitor->responses[status]);
	put_durations(monitor, out);
}

static void log_line(const struct http_request *request, const char *state, const struct http_outcome *outcome,
	const char *token, struct bytes keys)
{
	char text[LINE_SIZE], client[ADDRESS_TEXT_SIZE] = "local";

	snprintf(text, sizeof text, "%s %s", request->method, request->path);
	if (outcome->client.port != 0)
		address_format(&outcome->client, client);
	notice("%s %s from=%s%s%s%.*s%s", text, state, client, *token != '\0' ? " token=" : "", token, (int)keys.size,
		keys.size > 0 ? (const char *)keys.data : "", outcome->is_aborted ? " aborted" : "");
}

void monitor_log(const struct http_request *request, const struct http_outcome *outcome, const char *token, struct bytes keys)
{
	char state[80];

	snprintf(state, sizeof state, "status=%u bytes=%" PRIu64 " ms=%" PRIu64, status_of(outcome), outcome->bytes,
		outcome->elapsed);
	log_line(request, state, outcome, token, keys);
}

void monitor_log_start(const struct http_request *request, struct address client, const char *token, struct bytes keys)
{
	log_line(request, "started", &(struct http_outcome){.client = client}, token, keys);
}
