/*
 * fuzz_key_list.c - the file of a `keys:` rule.
 */
#include "core/base/check.h"
#include "io/keys/key_list.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct key_list list = {.count = 0};
	size_t line;
	enum error error = key_list_parse(bytes_of(data, size), &list, &line);

	ASSERT((error == OK) == (list.count > 0) && list.count <= KEY_LIST_MAX && line <= size);
	return 0;
}
