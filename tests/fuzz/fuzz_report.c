/*
 * fuzz_report.c - requests and responses for node reports. An accepted response can be read to its end, and has the same number
 * of items after encoding and decoding it again. The input is also read as a file of stored holders.
 */
#include "core/base/check.h"
#include "node/holders.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct report_message message, again;
	struct report_item item, same;
	struct buffer items = {0};
	struct blob *blob;
	size_t count = 0;
	struct holder_table holders = {0};

	ASSERT(holders_decode(&holders, 1, 1000, bytes_of(data, size)) == OK || holders.table.count == 0);
	holders_encode(&holders, 2, 1000, &items);
	holders_fini(&holders);
	buffer_fini(&items);
	if (size > FRAME_REPORT_MAX || report_decode(bytes_of(data, size), &message) != OK || message.kind == REPORT_ASK ||
		message.kind == REPORT_DISMISS)
		return 0;
	while (report_next_item(&message, &item)) {
		report_put_item(&items, &item);
		count++;
	}
	ASSERT(!message.items.failed);
	blob = report_encode_tell(message.rest, count, buffer_bytes(&items));
	ASSERT(report_decode(blob_bytes(blob), &again) == OK && again.count == count);
	while (report_next_item(&again, &same))
		count--;
	ASSERT(count == 0);
	blob_drop(blob);
	buffer_fini(&items);
	return 0;
}
