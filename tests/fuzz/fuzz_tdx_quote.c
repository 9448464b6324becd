/*
 * fuzz_tdx_quote.c - TDX tickets and quotes from any peer. The input is tried as a ticket, as a quote and as the extension of a
 * platform's certificate. A quote's own root is trusted, so that the later checks are reached.
 */
#include "io/tdx/tdx_verify.h"

#define AT 1800000000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void verify(const struct tdx_quote *quote)
{
	struct tdx_measurements any = {0};
	struct tdx_policy policy = {.set = &any, .set_count = 1};
	struct tdx_verifier verifier = {.policy = &policy, .at = AT};
	struct tdx_chain chain;

	if (tdx_chain_init(&chain, quote->chain)) {
		verifier.root = tdx_certificate_fingerprint(chain.certificate[TDX_ROOT]);
		(void)tdx_fault_text(tdx_verify_quote(&verifier, quote->whole, quote->body + TDX_BODY_REPORT_DATA).fault);
	}
	tdx_chain_fini(&chain);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes input = bytes_of(data, size);
	struct tdx_platform platform;
	struct tdx_quote quote, shorter;
	struct tdx_ticket ticket;

	(void)tdx_platform_parse(input, &platform);
	if (tdx_ticket_decode(input, &ticket)) {
		ASSERT(ticket.issued >= 0 && ticket.issued <= ticket.expires && ticket.expires <= TDX_TIME_MAX);
		input = ticket.quote;
	}
	if (tdx_quote_parse(input, &quote) != TDX_OK)
		return 0;
	ASSERT(quote.whole.size <= input.size && quote.signed_part.size < quote.whole.size);
	ASSERT(quote.chain.data + quote.chain.size == quote.whole.data + quote.whole.size);
	ASSERT(tdx_quote_parse(bytes_of(input.data, quote.whole.size - 1), &shorter) == TDX_TRUNCATED);
	verify(&quote);
	return 0;
}
