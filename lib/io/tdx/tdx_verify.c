/*
 * tdx_verify.c - see tdx_verify.h. Trust passes from the pinned root down the chain to the QE's report, from there to the
 * attestation key, and then to the body. No field is used before its signature has been verified.
 */
#include "io/tdx/tdx_verify.h"

#define INTEL_ROOT "44a0196b2b99f889b8e149e95b807a350e7424964399e885a7cbb8ccfab674d3"
#define INTEL_QE_SIGNER "dc9e2a7c6f948f17474e34a7fc43ed030f7c1563f1babddf6340c82e0e54a8c5"
#define INTEL_QE_PRODUCT 2
#define QE_ATTRIBUTE_DEBUG 0x02
#define DEBUG_ATTRIBUTES 0xff /* bit 0, and the bits for other features that expose the trust domain */

struct quote_claim {
	const uint8_t *report_data;
	const struct tdx_ticket *ticket; /* NULL: a bare quote */
};

static struct id constant(const char *hex)
{
	struct id id;
	enum error error = id_from_hex(hex, &id);

	ASSERT(error == OK);
	return id;
}

static enum tdx_fault check_chain(const struct tdx_verifier *verifier, const struct tdx_chain *chain)
{
	struct id root = tdx_certificate_fingerprint(chain->certificate[TDX_ROOT]);

	if (!id_equal(&root, &verifier->root))
		return TDX_FOREIGN_ROOT;
	if (!tdx_certificate_is_issued_by(chain->certificate[TDX_CA], chain->certificate[TDX_ROOT]) ||
		!tdx_certificate_is_issued_by(chain->certificate[TDX_LEAF], chain->certificate[TDX_CA]))
		return TDX_BAD_CHAIN;
	for (size_t i = 0; i < TDX_CHAIN_LENGTH; i++) {
		struct tdx_validity validity = tdx_certificate_validity(chain->certificate[i]);

		if (verifier->at < validity.from || verifier->at >= validity.until)
			return TDX_CERTIFICATE_TIME;
	}
	return TDX_OK;
}

static enum tdx_fault check_signatures(const struct tdx_quote *quote, const struct tdx_certificate *leaf)
{
	struct buffer bound = {0};
	struct id hash;

	if (!tdx_certificate_signed(leaf, bytes_of(quote->qe_report, TDX_QE_REPORT_SIZE), &quote->qe_signature))
		return TDX_BAD_QE_SIGNATURE;
	buffer_append(&bound, bytes_of(quote->attestation_key.byte, sizeof quote->attestation_key.byte));
	buffer_append(&bound, quote->authentication);
	hash = tdx_sha256(buffer_bytes(&bound));
	buffer_fini(&bound);
	if (memcmp(hash.byte, quote->qe_report + TDX_QE_REPORT_DATA, ID_SIZE) != 0)
		return TDX_UNBOUND_KEY;
	return p256_verify(&quote->attestation_key, quote->signed_part, &quote->signature) ? TDX_OK : TDX_BAD_SIGNATURE;
}

static enum tdx_fault check_attributes(const struct tdx_policy *policy, const struct tdx_quote *quote, uint64_t *wrong)
{
	struct id signer = constant(INTEL_QE_SIGNER);

	if (memcmp(quote->qe_report + TDX_QE_SIGNER, signer.byte, ID_SIZE) != 0 ||
		tdx_quote_number(quote->qe_report + TDX_QE_PRODUCT, 2) != INTEL_QE_PRODUCT ||
		(quote->qe_report[TDX_QE_ATTRIBUTES] & QE_ATTRIBUTE_DEBUG) != 0)
		return TDX_FOREIGN_QE;
	*wrong = tdx_policy_wrong_attributes(policy, quote);
	if (*wrong != 0)
		return (*wrong & quote->attributes & DEBUG_ATTRIBUTES) != 0 ? TDX_DEBUG : TDX_ATTRIBUTES;
	return tdx_policy_allows_service_td(policy, quote) ? TDX_OK : TDX_SERVICE_TD;
}

static enum tdx_fault check_claim(const struct tdx_verifier *verifier, const struct tdx_quote *quote,
	const struct quote_claim *claim)
{
	const struct tdx_ticket *ticket = claim->ticket;

	if (memcmp(quote->body + TDX_BODY_REPORT_DATA, claim->report_data, TDX_REPORT_DATA_SIZE) != 0)
		return TDX_OTHER_REPORT_DATA;
	if (ticket && ticket->expires - ticket->issued > verifier->policy->lifetime)
		return TDX_LIFETIME;
	if (ticket && ticket->issued - TDX_CLOCK_SKEW > verifier->at)
		return TDX_EARLY;
	if (ticket && ticket->expires <= verifier->at)
		return TDX_EXPIRED;
	return tdx_policy_matches(verifier->policy, quote) ? TDX_OK : TDX_OTHER_MEASUREMENTS;
}

static enum tdx_fault check_tcb(const struct tdx_verifier *verifier, const struct tdx_quote *quote,
	const struct tdx_chain *chain, struct tdx_result *result)
{
	struct tdx_rating rating;
	enum tdx_fault fault = tdx_collateral_check(verifier->collateral, verifier->at, quote, chain, &rating);
	unsigned forbidden = rating.statuses & ~verifier->policy->statuses;

	if (fault != TDX_OK)
		return fault;
	ASSERT(rating.statuses != 0);
	result->collateral_expires = rating.until;
	for (enum tdx_status status = TDX_UP_TO_DATE; status <= TDX_STATUS_UNKNOWN; status++)
		if ((forbidden != 0 ? forbidden : rating.statuses) & 1u << status)
			result->status = status;
	return forbidden == 0 ? TDX_OK : TDX_TCB_STATUS;
}

static struct tdx_result verify(const struct tdx_verifier *verifier, struct bytes input, const struct quote_claim *claim)
{
	struct tdx_result result = {0};
	struct tdx_quote quote;
	struct tdx_chain chain;
	enum tdx_fault fault = tdx_quote_parse(input, &quote);

	if (fault != TDX_OK)
		return (struct tdx_result){.fault = fault};
	fault = tdx_chain_init(&chain, quote.chain) ? check_chain(verifier, &chain) : TDX_MALFORMED;
	if (fault == TDX_OK)
		fault = check_signatures(&quote, chain.certificate[TDX_LEAF]);
	if (fault == TDX_OK)
		fault = check_attributes(verifier->policy, &quote, &result.wrong_attributes);
	if (fault == TDX_OK)
		fault = check_claim(verifier, &quote, claim);
	if (fault == TDX_OK && verifier->collateral)
		fault = check_tcb(verifier, &quote, &chain, &result);
	result.fault = fault;
	result.platform = chain.platform;
	result.expires = claim->ticket ? claim->ticket->expires : 0;
	tdx_chain_fini(&chain);
	return result;
}

struct id tdx_verify_intel_root(void)
{
	return constant(INTEL_ROOT);
}

struct tdx_result tdx_verify_ticket(const struct tdx_verifier *verifier, struct bytes ticket, const struct tdx_subject *subject)
{
	uint8_t report_data[TDX_REPORT_DATA_SIZE];
	struct tdx_ticket decoded;

	if (!tdx_ticket_decode(ticket, &decoded))
		return (struct tdx_result){.fault = TDX_NOT_TICKET};
	tdx_ticket_report_data(&decoded, subject, report_data);
	return verify(verifier, decoded.quote, &(struct quote_claim){report_data, &decoded});
}

struct tdx_result tdx_verify_quote(const struct tdx_verifier *verifier, struct bytes quote,
	const uint8_t report_data[TDX_REPORT_DATA_SIZE])
{
	return verify(verifier, quote, &(struct quote_claim){report_data, NULL});
}
