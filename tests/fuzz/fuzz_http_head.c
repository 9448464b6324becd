/*
 * fuzz_http_head.c - the head of an HTTP request. The first line is the target, and the others have the form NAME:VALUE.
 */
#include <stdint.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/wire/http_head.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = memory_new(size + 1), *rest = text;
	struct http_head head = {0};

	if (size > 0)
		memcpy(text, data, size);
	const char *target = strsep(&rest, "\n");

	while (rest) {
		char *value = strsep(&rest, "\n");
		const char *name = strsep(&value, ":");

		if (value)
			http_head_add_field(&head, name, value);
	}
	http_head_finish(&head, target, false);
	ASSERT(head.fault || (head.host_field && !(head.length && head.coding) && !strpbrk(head.host, " /@")));
	memory_free(text);
	return 0;
}
