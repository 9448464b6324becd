/*
 * fuzz_ticket_wire.c - TICKETS and REFUSED on a client's link. Tickets must encode to the same bytes, and a refusal must be
 * safe to print.
 */
#include "core/base/check.h"
#include "consensus/service/ticket_wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes message = bytes_of(data, size);
	struct client_refusal refusal;
	struct ticket_set set = {0};

	if (ticket_wire_decode_tickets(message, &set) == OK) {
		struct blob *again = ticket_wire_tickets(&set);

		ASSERT(ticket_wire_kind(message) == TICKET_WIRE_TICKETS && bytes_equal(blob_bytes(again), message));
		blob_drop(again);
		ticket_set_fini(&set);
	}
	if (ticket_wire_decode_refused(message, &refusal) == OK) {
		ASSERT(ticket_wire_kind(message) == TICKET_WIRE_REFUSED);
		for (const uint8_t *at = (const uint8_t *)refusal.words; *at; at++)
			ASSERT(*at >= 0x20 && *at != 0x7f && (*at != 0xc2 || at[1] >= 0xa0));
	}
	return 0;
}
