/*
 * fuzz_label.c - the label of a store: a decoded label survives encoding and decoding.
 */
#include <string.h>

#include "core/base/check.h"
#include "disk/raftlog/store_label.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct store_label label, again;
	struct buffer text = {0};

	if (!store_label_decode(bytes_of(data, size), &label))
		return 0;
	store_label_encode(&label, &text);
	ASSERT(store_label_decode(buffer_bytes(&text), &again));
	ASSERT(memcmp(&label, &again, sizeof label) == 0);
	buffer_fini(&text);
	return 0;
}
