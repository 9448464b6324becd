/* fuzz_group_operation.c - a request to a stream's leader, the operation in it, its result, and a group's receipts. */
#include "streams/ledger/group_operation.h"
#include "streams/replica/stream_request.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct stream_request request = {.body = bytes_of(data, size)};
	struct buffer encoded = {0}, receipts = {0};
	struct group_operation operation;
	struct group_result result;

	if (stream_request_decode(request.body, &request) == OK)
		ASSERT(request.body.size < size);
	if (group_operation_decode(request.body, &operation) == OK) {
		(void)group_operation_selects(&operation, operation.offset);
		group_operation_encode(&operation, &encoded);
	} else if (group_result_decode(request.body, &result) == OK) {
		group_result_encode(&result, &encoded);
	}
	ASSERT(encoded.size == 0 || bytes_equal(buffer_bytes(&encoded), request.body));
	buffer_append(&receipts, request.body);
	group_receipts_add(&receipts, 1, &(struct group_result){.records = 2});
	ASSERT(receipts.size <= CHECKPOINT_RECEIPTS_MAX);
	bool is_known = group_receipts_find(buffer_bytes(&receipts), 1, 0, &result);

	ASSERT(is_known || group_receipts_count(request.body) == INT64_MAX);
	buffer_fini(&encoded);
	buffer_fini(&receipts);
	return 0;
}
