/*
 * api_error.h - why the gateway refuses or fails a request, and its form as problem details (RFC 9457).
 */
#ifndef CMD_API_ERROR_H
#define CMD_API_ERROR_H

#include "core/base/bytes.h"
#include "core/work/idle_reason.h"

#define API_ERROR_TYPE "application/problem+json"

struct api_error {
	unsigned status; /* of HTTP; 0: there is no error */
	char word[32]; /* stable, as in error[...] of the commands */
	char detail[512];
	const char *reason; /* of a claim that got nothing: a static word; NULL: none */
};

enum api_effect { API_READS_ONLY, API_NOT_APPLIED, API_MAYBE_APPLIED };

/* Fills in *error. Returns false, for the caller to pass on. */
__attribute__((format(printf, 4, 5))) bool api_fail(struct api_error *error, unsigned status, const char *word,
	const char *format, ...);
/* For a claim that got nothing. item: "job" or "record". */
void api_fail_idle(struct api_error *error, const char *item, enum idle_reason reason);
/* Returns the HTTP status for an exit status (program/options/exit.h) other than 0 and 1. */
unsigned api_status_of_exit(int status);
/* Appends one line. found: JSON lines for the member "found", which is left out if there are none. */
void api_error_put(const struct api_error *error, enum api_effect effect, struct bytes found, struct buffer *out);

#endif
