/* placement_text.h - the errors of `create` and `destroy`, for their programs and the gateway. */
#ifndef CMD_PLACEMENT_TEXT_H
#define CMD_PLACEMENT_TEXT_H

#include "program/options/options.h"
#include "stores/pool/pool_request.h"

#define PLACEMENT_TEXT_SIZE 2304

struct placement_error {
	int status;
	const char *word;
	char text[PLACEMENT_TEXT_SIZE];
};

/* For any verdict but POOL_DONE. One that is not final means that the time is up. */
void placement_describe(const struct common *common, const struct pool_progress *progress, enum pool_verdict verdict,
	const struct pool_answer *answer, struct placement_error *out);
/* For `create` on an existing store. Returns false, and the error, if a compared setting is not the present one. */
bool placement_compare(const struct pool_progress *progress, const struct store_settings *present, struct placement_error *out);
/* Prints the error of placement_describe, and returns its exit status. */
int placement_report(const struct common *common, const struct pool_progress *progress, enum pool_verdict verdict,
	const struct pool_answer *answer);

/* For POOL_FOUND: keeps only the records whose group id starts with `id`. Without any, the verdict becomes POOL_NOT_FOUND. */
void placement_select(const struct common *common, const char *id, struct pool_answer *answer);

#endif
