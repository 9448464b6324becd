/*
 * fuzz_ca_records.c - the certificates file of a CA directory. Records must survive a round trip.
 */
#include "mesh/access/ca_records.h"
#include "core/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The input is the CA's key, followed by the text. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct ca_records records = {0}, again = {0};
	struct buffer text = {0};
	struct id ca;
	size_t line;

	if (size < ID_SIZE)
		return 0;
	memcpy(ca.byte, data, ID_SIZE);
	enum error error = ca_records_parse(bytes_of(data + ID_SIZE, size - ID_SIZE), &ca, &records, &line);
	ASSERT((error == OK || error == ERROR_BAD_TEXT) && line <= size);
	ca_records_put(&records, &text);
	error = ca_records_parse(buffer_bytes(&text), &ca, &again, &line);
	ASSERT(error == OK && again.count <= records.count);
	buffer_fini(&text);
	ca_records_fini(&records);
	ca_records_fini(&again);
	return 0;
}
