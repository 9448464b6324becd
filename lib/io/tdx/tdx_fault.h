/*
 * tdx_fault.h - the reasons for which a TDX quote is not accepted, in the order of the checks.
 */
#ifndef TDX_TDX_FAULT_H
#define TDX_TDX_FAULT_H

enum tdx_fault {
	TDX_OK,
	TDX_NOT_TICKET,
	TDX_TRUNCATED,
	TDX_NOT_TDX,
	TDX_MALFORMED,
	TDX_FOREIGN_ROOT,
	TDX_BAD_CHAIN,
	TDX_CERTIFICATE_TIME,
	TDX_BAD_QE_SIGNATURE,
	TDX_UNBOUND_KEY,
	TDX_BAD_SIGNATURE,
	TDX_FOREIGN_QE,
	TDX_DEBUG,
	TDX_ATTRIBUTES,
	TDX_SERVICE_TD,
	TDX_OTHER_REPORT_DATA,
	TDX_LIFETIME,
	TDX_EARLY,
	TDX_EXPIRED,
	TDX_OTHER_MEASUREMENTS,
	TDX_NO_CRL,
	TDX_NO_QE_IDENTITY,
	TDX_NO_TCB_INFO,
	TDX_COLLATERAL_SIGNATURE,
	TDX_COLLATERAL_EARLY,
	TDX_COLLATERAL_EXPIRED,
	TDX_REVOKED,
	TDX_FOREIGN_MODULE,
	TDX_NO_TCB_LEVEL,
	TDX_TCB_STATUS,
	TDX_FAULT_COUNT
};

const char *tdx_fault_word(enum tdx_fault fault); /* stable, for scripts */
const char *tdx_fault_text(enum tdx_fault fault);

/* Whether the verifier's collateral is at fault, and not the quote. */
bool tdx_fault_is_of_collateral(enum tdx_fault fault);

#endif
