/*
 * tdx_fault.c - see tdx_fault.h.
 */
#include "io/tdx/tdx_fault.h"

#include "core/base/check.h"

static const struct {
	const char *word, *text;
} faults[TDX_FAULT_COUNT] = {
	[TDX_OK] = {"ok", "the quote is valid"},
	[TDX_NOT_TICKET] = {"not-ticket", "the input is not a TDX ticket"},
	[TDX_TRUNCATED] = {"truncated", "the quote is shorter than its declared length"},
	[TDX_NOT_TDX] = {"not-tdx", "the input is not a TDX quote of version 4 or 5 with a P-256 key"},
	[TDX_MALFORMED] = {"malformed", "the quote's structure or certificates cannot be parsed"},
	[TDX_FOREIGN_ROOT] = {"foreign-root", "the certificate chain does not end at the trusted root"},
	[TDX_BAD_CHAIN] = {"bad-chain", "a certificate is not signed by its issuer"},
	[TDX_CERTIFICATE_TIME] = {"certificate-time", "a certificate has expired or is not valid yet"},
	[TDX_BAD_QE_SIGNATURE] = {"bad-qe-signature", "the quoting enclave's report is not signed by the platform's key"},
	[TDX_UNBOUND_KEY] = {"unbound-key", "the quoting enclave's report does not cover the attestation key"},
	[TDX_BAD_SIGNATURE] = {"bad-signature", "the quote is not signed by its attestation key"},
	[TDX_FOREIGN_QE] = {"foreign-qe", "the quoting enclave is not Intel's"},
	[TDX_DEBUG] = {"debug", "the trust domain runs in debug mode, so its host can read its memory"},
	[TDX_ATTRIBUTES] = {"attributes", "the trust domain lacks a required attribute, or has one that is not allowed"},
	[TDX_SERVICE_TD] = {"service-td", "a service trust domain is bound, and no mrservicetd line of the policy allows it"},
	[TDX_OTHER_REPORT_DATA] = {"report-data", "the quote was made for another peer id, network or time"},
	[TDX_LIFETIME] = {"lifetime", "the ticket's lifetime is longer than the policy allows"},
	[TDX_EARLY] = {"early", "the ticket was issued in the future; check the clocks"},
	[TDX_EXPIRED] = {"expired", "the ticket has expired"},
	[TDX_OTHER_MEASUREMENTS] = {"measurements", "the measurements match no set in the policy"},
	[TDX_NO_CRL] = {"no-crl", "the revocation list of the root CA or of the platform's CA is missing"},
	[TDX_NO_QE_IDENTITY] = {"no-qe-identity", "the identity of the TDX quoting enclave is missing"},
	[TDX_NO_TCB_INFO] = {"no-tcb-info", "the TDX TCB info for the platform's FMSPC is missing"},
	[TDX_COLLATERAL_SIGNATURE] = {"collateral-signature", "a document was changed, or its signing certificate is missing"},
	[TDX_COLLATERAL_EARLY] = {"collateral-early", "a document is not valid yet"},
	[TDX_COLLATERAL_EXPIRED] = {"collateral-expired", "a document has expired"},
	[TDX_REVOKED] = {"revoked", "a certificate of the platform is revoked"},
	[TDX_FOREIGN_MODULE] = {"foreign-module", "the TDX module is not one that the TCB info lists"},
	[TDX_NO_TCB_LEVEL] = {"no-tcb-level", "no TCB level matches the platform's security versions"},
	[TDX_TCB_STATUS] = {"tcb-status", "the policy does not allow the platform's TCB status"},
};

const char *tdx_fault_word(enum tdx_fault fault)
{
	ASSERT(fault < TDX_FAULT_COUNT);
	return faults[fault].word;
}

const char *tdx_fault_text(enum tdx_fault fault)
{
	ASSERT(fault < TDX_FAULT_COUNT);
	return faults[fault].text;
}

bool tdx_fault_is_of_collateral(enum tdx_fault fault)
{
	return fault >= TDX_NO_CRL && fault <= TDX_COLLATERAL_EXPIRED;
}
