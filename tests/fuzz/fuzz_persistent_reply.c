/* fuzz_persistent_reply.c - the reply of a persistent command: it is accepted only for its own job. */
#include <string.h>

#include "cmd/shared/lease/persistent_command.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	enum persistent_reply reply = persistent_command_parse(bytes_of(data, size), bytes_of_text("17"));
	const char *verb = reply == PERSISTENT_OK ? "ok" : "err";

	if (reply == PERSISTENT_WRONG)
		return 0;
	ASSERT(memcmp(data, verb, strlen(verb)) == 0 && memcmp(data + strlen(verb) + 1, "17", 2) == 0);
	ASSERT(persistent_command_parse(bytes_of(data, size), bytes_of_text("1")) == PERSISTENT_WRONG);
	return 0;
}
