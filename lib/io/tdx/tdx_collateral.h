/*
 * tdx_collateral.h - the documents that tell whether a platform is still trusted: two revocation lists, the QE identity, the
 * TCB info, and the certificate that signs the last two. Nothing is trusted until tdx_collateral_check has verified it.
 */
#ifndef TDX_TDX_COLLATERAL_H
#define TDX_TDX_COLLATERAL_H

#include "io/tdx/tdx_tcb.h"

#define TDX_COLLATERAL_FILE_MAX (4u << 20)
#define TDX_COLLATERAL_ITEMS_MAX 1024 /* of each kind */

struct tdx_collateral;

struct tdx_collateral *tdx_collateral_new(void);
void tdx_collateral_free(struct tdx_collateral *collateral); /* NULL is fine */

/*
 * Adds a copy of one file, which is recognised by its content:
 *  - the JSON body of a response of Intel's Provisioning Certification Service;
 *  - a revocation list in DER, PEM or hex, or certificates in PEM;
 *  - HTTP response headers, which hold percent-encoded certificates, optionally followed by the body;
 *  - one JSON object with the members of Intel's sgx_ql_qve_collateral_t.
 * Returns false if it is none of these, or if there are too many items.
 */
bool tdx_collateral_add(struct tdx_collateral *collateral, struct bytes file);

struct tdx_rating {
	unsigned statuses; /* bits 1 << enum tdx_status, of the platform, the TDX module and the QE */
	int64_t until;     /* Unix time in seconds at which the first of the documents used expires */
};

/* The chain must have been verified. Of several versions of a document, the newest that is valid at `at` counts. */
enum tdx_fault tdx_collateral_check(const struct tdx_collateral *collateral, int64_t at, const struct tdx_quote *quote,
	const struct tdx_chain *chain, struct tdx_rating *out);

#endif
