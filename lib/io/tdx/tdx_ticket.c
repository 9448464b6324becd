/*
 * tdx_ticket.c - see tdx_ticket.h.
 */
#include "io/tdx/tdx_ticket.h"

#include "core/wire/cbor.h"

#define PREFIX "mosaik tdx ticket 1"

void tdx_ticket_encode(const struct tdx_ticket *ticket, struct buffer *out)
{
	cbor_put_array(out, 3);
	cbor_put_bytes(out, ticket->quote);
	cbor_put_uint(out, (uint64_t)ticket->issued);
	cbor_put_uint(out, (uint64_t)ticket->expires);
}

bool tdx_ticket_decode(struct bytes input, struct tdx_ticket *out)
{
	struct cbor in;
	struct bytes quote;
	uint64_t issued, expires;

	cbor_init_array(&in, input, 3);
	quote = cbor_bytes(&in);
	issued = cbor_uint(&in);
	expires = cbor_uint_up_to(&in, TDX_TIME_MAX);
	if (cbor_end(&in) != OK || issued > expires)
		return false;
	*out = (struct tdx_ticket){quote, (int64_t)issued, (int64_t)expires};
	return true;
}

void tdx_ticket_report_data(const struct tdx_ticket *ticket, const struct tdx_subject *subject,
	uint8_t out[TDX_REPORT_DATA_SIZE])
{
	struct buffer text = {0};
	struct id hash;

	buffer_append(&text, bytes_of_text(PREFIX));
	buffer_append(&text, bytes_of(subject->network.byte, ID_SIZE));
	buffer_append(&text, bytes_of(subject->peer.byte, ID_SIZE));
	bytes_put_be64(buffer_extend(&text, 8), (uint64_t)ticket->issued);
	bytes_put_be64(buffer_extend(&text, 8), (uint64_t)ticket->expires);
	hash = id_hash(buffer_bytes(&text));
	buffer_fini(&text);
	memset(out, 0, TDX_REPORT_DATA_SIZE);
	memcpy(out, hash.byte, ID_SIZE);
}
