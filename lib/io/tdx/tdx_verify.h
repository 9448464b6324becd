/*
 * tdx_verify.h - decides whether a quote comes from a genuine, current TDX platform that runs accepted software.
 */
#ifndef TDX_TDX_VERIFY_H
#define TDX_TDX_VERIFY_H

#include "io/tdx/tdx_collateral.h"
#include "io/tdx/tdx_policy.h"
#include "io/tdx/tdx_ticket.h"

#define TDX_CLOCK_SKEW 60 /* seconds by which a ticket may be issued in the future */

struct tdx_verifier {
	const struct tdx_policy *policy;
	const struct tdx_collateral *collateral; /* NULL: revocation and the TCB level are not checked */
	struct id root;			  /* the fingerprint of the trusted root */
	int64_t at;			      /* Unix time in seconds */
};

/* Members are zero unless the checks got as far as to find them. */
struct tdx_result {
	enum tdx_fault fault;
	uint64_t wrong_attributes; /* TDX_ATTRIBUTES: a bit mask */
	int64_t expires;              /* of the ticket */
	struct tdx_platform platform;
	enum tdx_status status;       /* the worst that the policy does not allow, or else the worst */
	int64_t collateral_expires;
};

struct id tdx_verify_intel_root(void);

struct tdx_result tdx_verify_ticket(const struct tdx_verifier *verifier, struct bytes ticket,
	const struct tdx_subject *subject);
struct tdx_result tdx_verify_quote(const struct tdx_verifier *verifier, struct bytes quote,
	const uint8_t report_data[TDX_REPORT_DATA_SIZE]);

#endif
