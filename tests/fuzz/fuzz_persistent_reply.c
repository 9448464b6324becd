/* fuzz_persistent_reply.c - the reply of a persistent command: it is accepted only for its own job. */
#include <string.h>

#include "program/lease/worker_protocol.h"
#include "core/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static enum worker_reply parse(enum worker_protocol protocol, struct bytes line, uint64_t id)
{
	struct worker_failure parts;
	enum worker_reply reply = worker_protocol_parse(protocol, line, id, &parts);
	struct work_failure failure = worker_failure_of(&parts, 1);

	ASSERT(failure.error.size <= WORK_ERROR_MAX);
	ASSERT(failure.delay == MSEC_NEVER || (failure.delay >= 0 && failure.delay <= RETRY_DELAY_MAX));
	ASSERT(reply == WORKER_REPLY_FAILED ||
		(failure.error.size == 0 && !failure.is_rejected && failure.delay == MSEC_NEVER));
	if (reply == WORKER_REPLY_OK) {
		struct buffer result = {0};

		worker_protocol_result(protocol, line, &result);
		ASSERT(result.size < line.size);
		buffer_fini(&result);
	}
	return reply;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes line = bytes_of(data, size);
	enum worker_reply text = parse(WORKER_TEXT, line, 17);
	enum worker_reply json = parse(WORKER_JSON, line, 17);

	if (text != WORKER_REPLY_WRONG) {
		const char *verb = text == WORKER_REPLY_OK ? "ok" : "err";

		ASSERT(memcmp(data, verb, strlen(verb)) == 0 && memcmp(data + strlen(verb) + 1, "17", 2) == 0);
		ASSERT(parse(WORKER_TEXT, line, 1) == WORKER_REPLY_WRONG && json == WORKER_REPLY_WRONG);
	}
	if (json != WORKER_REPLY_WRONG) {
		const char *literal = json == WORKER_REPLY_OK ? "true" : "false";

		ASSERT(memmem(data, size, literal, strlen(literal)) != NULL);
		ASSERT(parse(WORKER_JSON, line, 1) == WORKER_REPLY_WRONG);
	}
	return 0;
}
