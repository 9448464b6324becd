/*
 * tdx_tcb.h - Intel's two signed JSON documents about the trusted computing base (TCB). The TCB info (version 3) rates the
 * security version numbers (SVNs) of one platform type. The QE identity (version 2) rates those of the quoting enclave.
 */
#ifndef TDX_TDX_TCB_H
#define TDX_TDX_TCB_H

#include "io/tdx/tdx_x509.h"

#define TDX_TIME_FORMAT "%Y-%m-%dT%H:%M:%SZ"

/* From best to worst. */
enum tdx_status {
	TDX_UP_TO_DATE,
	TDX_SW_HARDENING_NEEDED,
	TDX_CONFIGURATION_NEEDED,
	TDX_CONFIGURATION_AND_SW_HARDENING_NEEDED,
	TDX_OUT_OF_DATE,
	TDX_OUT_OF_DATE_CONFIGURATION_NEEDED,
	TDX_STATUS_REVOKED,
	TDX_STATUS_UNKNOWN
};

const char *tdx_status_name(enum tdx_status status); /* as Intel spells it */
enum tdx_status tdx_status_of(struct bytes name);

enum tdx_document_kind { TDX_TCB_INFO, TDX_QE_IDENTITY, TDX_OTHER_DOCUMENT /* one about SGX, for example */ };

struct tdx_document {
	enum tdx_document_kind kind;
	struct tdx_validity validity;
	uint8_t fmspc[TDX_FMSPC_SIZE], pce_id[TDX_PCE_ID_SIZE]; /* TDX_TCB_INFO */
};

/* Reads the description of a document. `json` is the signed object. */
bool tdx_document_parse(struct bytes json, struct tdx_document *out);

/*
 * These rate a quote by a document, and set the bit 1 << status in *statuses for each part that they rate. A level that cannot
 * be parsed ends the search, so it never lets a quote reach a later one.
 */
enum tdx_fault tdx_tcb_rate_platform(struct bytes tcb_info, const struct tdx_quote *quote, const struct tdx_platform *platform,
	unsigned *statuses);
enum tdx_fault tdx_tcb_rate_qe(struct bytes qe_identity, const struct tdx_quote *quote, unsigned *statuses);

/* Parses 2025-07-01 or 2025-07-01T12:00:00Z into Unix time in seconds. */
bool tdx_time_parse(struct bytes text, int64_t *out);

#endif
