/*
 * tdx_ticket.h - a quote as a ticket: the CBOR array [quote, issued, expires]. The quote's report data binds it to a network,
 * a peer and both times.
 */
#ifndef TDX_TDX_TICKET_H
#define TDX_TDX_TICKET_H

#include "io/tdx/tdx_quote.h"

#define TDX_TIME_MAX INT64_C(253402300799) /* the end of the year 9999 */

struct tdx_ticket {
	struct bytes quote;      /* borrowed */
	int64_t issued, expires; /* Unix time in seconds, 0 to TDX_TIME_MAX */
};

struct tdx_subject {
	struct id network; /* the public network id */
	struct id peer;
};

void tdx_ticket_encode(const struct tdx_ticket *ticket, struct buffer *out); /* appends */
bool tdx_ticket_decode(struct bytes input, struct tdx_ticket *out);

/* Reads only the times of the ticket. */
void tdx_ticket_report_data(const struct tdx_ticket *ticket, const struct tdx_subject *subject,
	uint8_t out[TDX_REPORT_DATA_SIZE]);

#endif
