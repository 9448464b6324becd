/*
 * fuzz_inbox.c - file names in an inbox. fuzz_segment.c covers the content of the files.
 */
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "disk/journal/inbox_name.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = memory_new(size + 1), again[INBOX_NAME_SIZE];
	struct inbox_name name;

	if (size > 0)
		memcpy(text, data, size);
	if (inbox_name_parse(text, &name)) {
		ASSERT(name.index <= name.count && name.offset + name.count >= name.offset);
		ASSERT(name.command.kind <= INBOX_DELETE_GROUP);
		inbox_name_format(&name, again);
		ASSERT(strcmp(text, again) == 0);
	}
	memory_free(text);
	return 0;
}
