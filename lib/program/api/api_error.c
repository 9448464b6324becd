/*
 * api_error.c - see api_error.h.
 */
#include "program/api/api_error.h"

#include <stdarg.h>
#include <stdio.h>

#include "program/formats/json_put.h"
#include "program/options/exit.h"

bool api_fail(struct api_error *error, unsigned status, const char *word, const char *format, ...)
{
	va_list arguments;

	error->status = status;
	error->reason = NULL;
	snprintf(error->word, sizeof error->word, "%s", word);
	va_start(arguments, format);
	vsnprintf(error->detail, sizeof error->detail, format, arguments);
	va_end(arguments);
	return false;
}

unsigned api_status_of_exit(int status)
{
	switch (status) {
	case EXIT_USAGE:
	case EXIT_DATA:
		return 400;
	case EXIT_REFUSED:
		return 403;
	case EXIT_UNAVAILABLE:
	case EXIT_TEMPORARY:
		return 503;
	case EXIT_DEADLINE:
		return 504;
	default:
		return 500;
	}
}

void api_fail_idle(struct api_error *error, const char *item, enum idle_reason reason)
{
	(void)api_fail(error, 404, "not-found", "no %s is ready: %s", item, idle_reason_text(reason));
	error->reason = idle_reason_name(reason);
}

void api_error_put(const struct api_error *error, enum api_effect effect, struct bytes found, struct buffer *out)
{
	json_put_open(out, NULL, '{');
	json_put_number(out, "status", error->status);
	json_put_text(out, "error", error->word);
	json_put_text(out, "detail", error->detail);
	if (error->reason != NULL)
		json_put_text(out, "reason", error->reason);
	if (effect != API_READS_ONLY)
		json_put_text(out, "applied", effect == API_NOT_APPLIED ? "no" : "unknown");
	if (found.size > 0) {
		json_put_open(out, "found", '[');
		uint8_t *elements = buffer_extend(out, found.size - 1);

		for (size_t i = 0; i < found.size - 1; i++)
			elements[i] = found.data[i] == '\n' ? ',' : found.data[i];
		json_put_close(out, "]");
	}
	json_put_close(out, "}\n");
}
