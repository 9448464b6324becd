/*
 * fuzz_ledger.c - the stored ledger of a producer. Any input decodes to a valid ledger, whose encoding round-trips.
 */
#include "core/base/check.h"
#include "streams/ledger/ledger.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define NEXT 5000

static bool store_again(struct bytes stored, struct buffer *out)
{
	struct ledger ledger;
	bool is_valid;

	ledger_init(&ledger, 0, NEXT);
	is_valid = ledger_decode(&ledger, stored);
	ledger_check(&ledger);
	ASSERT(ledger_first_unfinished(&ledger) <= NEXT);
	ledger_encode(&ledger, out);
	ledger_fini(&ledger);
	return is_valid;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buffer first = {0}, second = {0};
	bool is_valid;

	(void)store_again(bytes_of(data, size), &first);
	is_valid = store_again(buffer_bytes(&first), &second);
	ASSERT(is_valid && bytes_equal(buffer_bytes(&first), buffer_bytes(&second)));
	buffer_fini(&first);
	buffer_fini(&second);
	return 0;
}
