/*
 * fuzz_document.c - any bytes as a JSON value: what is read reads back as the same, in both forms of numbers, and its
 * members are found.
 */
#include "core/base/check.h"
#include "stores/values/document.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_again(struct bytes stored, enum document_numbers numbers)
{
	struct document_fault fault;
	struct buffer again = {0};

	ASSERT(document_read(stored, numbers, &again, &fault));
	ASSERT(bytes_equal(buffer_bytes(&again), stored));
	buffer_fini(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buffer given = {0}, common = {0}, printed = {0}, text = {0};
	struct document_fault fault = {0};
	struct bytes value;

	if (!document_read(bytes_of(data, size), DOCUMENT_AS_GIVEN, &given, &fault)) {
		ASSERT(fault.what && fault.at <= size && given.size == 0);
		ASSERT(!document_read(bytes_of(data, size), DOCUMENT_ONE_FORM, &common, &fault));
		buffer_fini(&given);
		buffer_fini(&common);
		return 0;
	}
	ASSERT(document_read(bytes_of(data, size), DOCUMENT_ONE_FORM, &common, &fault));
	read_again(buffer_bytes(&given), DOCUMENT_AS_GIVEN);
	read_again(buffer_bytes(&common), DOCUMENT_ONE_FORM);
	ASSERT(document_same(buffer_bytes(&given), buffer_bytes(&common)));
	ASSERT(document_equivalent(buffer_bytes(&given), buffer_bytes(&common)));
	document_print(buffer_bytes(&common), &printed);
	ASSERT(document_same(buffer_bytes(&printed), buffer_bytes(&common)));
	if (document_member(buffer_bytes(&given), "key", &value))
		read_again(value, DOCUMENT_AS_GIVEN);
	ASSERT(document_text(buffer_bytes(&given), &text) == (given.data[0] == '"'));
	buffer_fini(&given);
	buffer_fini(&common);
	buffer_fini(&printed);
	buffer_fini(&text);
	return 0;
}
