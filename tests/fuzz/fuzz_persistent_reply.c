/* fuzz_persistent_reply.c - the reply of a persistent command: it is accepted only for its own job. */
#include <string.h>

#include "cmd/shared/lease/worker_protocol.h"
#include "core/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes line = bytes_of(data, size);
	enum worker_reply text = worker_protocol_parse(WORKER_TEXT, line, 17);
	enum worker_reply json = worker_protocol_parse(WORKER_JSON, line, 17);

	if (text != WORKER_REPLY_WRONG) {
		const char *verb = text == WORKER_REPLY_OK ? "ok" : "err";

		ASSERT(memcmp(data, verb, strlen(verb)) == 0 && memcmp(data + strlen(verb) + 1, "17", 2) == 0);
		ASSERT(worker_protocol_parse(WORKER_TEXT, line, 1) == WORKER_REPLY_WRONG && json == WORKER_REPLY_WRONG);
	}
	if (json != WORKER_REPLY_WRONG) {
		const char *literal = json == WORKER_REPLY_OK ? "true" : "false";

		ASSERT(memmem(data, size, literal, strlen(literal)) != NULL);
		ASSERT(worker_protocol_parse(WORKER_JSON, line, 1) == WORKER_REPLY_WRONG);
	}
	return 0;
}
