/*
 * tdx_quote.h - the layout of a TDX quote of version 4 or 5. Numbers are little-endian.
 *
 *     header | body | signature, attestation key | QE report, its signature, authentication data | PEM chain
 *
 * The quoting enclave (QE) signs header and body with its attestation key. Its own report covers that key, and is signed by
 * the platform's key, which is in the first certificate of the chain.
 */
#ifndef TDX_TDX_QUOTE_H
#define TDX_TDX_QUOTE_H

#include "core/base/p256.h"
#include "io/tdx/tdx_fault.h"

#define TDX_QUOTE_MAX (64u << 10) /* including any padding */
#define TDX_REPORT_DATA_SIZE 64
#define TDX_MEASUREMENT_SIZE 48
#define TDX_SVN_COUNT 16
#define TDX_ATTRIBUTES_SIZE 8
#define TDX_QE_REPORT_SIZE 384

enum tdx_body_offset {
	TDX_BODY_SVNS = 0,
	TDX_BODY_MODULE_SIGNER = 64,
	TDX_BODY_MODULE_ATTRIBUTES = 112,
	TDX_BODY_ATTRIBUTES = 120,
	TDX_BODY_REPORT_DATA = 520,
	TDX_BODY_SERVICE_TD = 600 /* only in the body of TDX 1.5 */
};

enum tdx_qe_offset {
	TDX_QE_MISCSELECT = 16,
	TDX_QE_ATTRIBUTES = 48,
	TDX_QE_SIGNER = 128,
	TDX_QE_PRODUCT = 256,
	TDX_QE_SVN = 258,
	TDX_QE_REPORT_DATA = 320
};

/* The measurement registers of the body. A policy must give the first TDX_REGISTERS_REQUIRED. */
#define TDX_REGISTER_COUNT 8
#define TDX_REGISTERS_REQUIRED 4
struct tdx_register {
	const char *name;
	size_t offset;
};
const struct tdx_register *tdx_quote_register(size_t index);

/* All pointers borrow from the parsed bytes. */
struct tdx_quote {
	unsigned version;
	struct bytes whole;       /* without the bytes after the declared length */
	struct bytes signed_part; /* header and body */
	const uint8_t *body;
	uint64_t attributes;
	uint8_t service_td[TDX_MEASUREMENT_SIZE]; /* MRSERVICETD; zero if the body has none */
	struct signature signature;
	struct p256_point attestation_key;
	const uint8_t *qe_report;
	struct signature qe_signature;
	struct bytes authentication;
	struct bytes chain;
};

/* Verifies nothing. Returns TDX_OK, TDX_TRUNCATED, TDX_NOT_TDX or TDX_MALFORMED. */
enum tdx_fault tdx_quote_parse(struct bytes input, struct tdx_quote *out);

/* Reads a little-endian number of up to 4 bytes. */
uint32_t tdx_quote_number(const uint8_t *at, size_t size);

#endif
