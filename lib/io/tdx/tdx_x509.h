/*
 * tdx_x509.h - the certificates and revocation lists of Intel's attestation PKI, read with GnuTLS. No function reads the
 * clock; times are Unix times in seconds.
 */
#ifndef TDX_TDX_X509_H
#define TDX_TDX_X509_H

#include "io/tdx/tdx_quote.h"

#define TDX_FMSPC_SIZE 6
#define TDX_PCE_ID_SIZE 2

struct tdx_certificate;
struct tdx_crl;

/* Valid while from <= time < until. */
struct tdx_validity {
	int64_t from, until;
};

/* Intel's extension in a platform's certificate. The FMSPC identifies the processor model and platform type. */
struct tdx_platform {
	uint8_t svn[TDX_SVN_COUNT];
	uint32_t pce_svn;
	uint8_t pce_id[TDX_PCE_ID_SIZE];
	uint8_t fmspc[TDX_FMSPC_SIZE];
};

enum tdx_chain_index { TDX_LEAF, TDX_CA, TDX_ROOT, TDX_CHAIN_LENGTH };

struct tdx_chain {
	struct tdx_certificate *certificate[TDX_CHAIN_LENGTH];
	struct tdx_platform platform; /* of the leaf */
};

struct id tdx_sha256(struct bytes data);

/* Parses exactly three PEM certificates, and verifies nothing. Call tdx_chain_fini after a failure too. */
bool tdx_chain_init(struct tdx_chain *chain, struct bytes pem);
void tdx_chain_fini(struct tdx_chain *chain);
bool tdx_platform_parse(struct bytes extension, struct tdx_platform *out);

/* Parses the first PEM certificate in *text, and moves *text past it. NULL: there is none, or it is invalid. */
struct tdx_certificate *tdx_certificate_next(struct bytes *text);
struct tdx_certificate *tdx_certificate_from_der(struct bytes der); /* NULL: invalid */
void tdx_certificate_free(struct tdx_certificate *certificate);     /* NULL is fine */
struct id tdx_certificate_fingerprint(const struct tdx_certificate *certificate); /* SHA-256 of its DER */
struct tdx_validity tdx_certificate_validity(const struct tdx_certificate *certificate);
bool tdx_certificate_is_named(const struct tdx_certificate *certificate, const char *common_name);
/* Checks the names, the signature and that the issuer is a CA, but no times. */
bool tdx_certificate_is_issued_by(const struct tdx_certificate *certificate, const struct tdx_certificate *issuer);
bool tdx_certificate_signed(const struct tdx_certificate *signer, struct bytes message, const struct signature *signature);

struct tdx_crl *tdx_crl_new(struct bytes der_or_pem); /* NULL: invalid */
void tdx_crl_free(struct tdx_crl *crl);               /* NULL is fine */
struct tdx_validity tdx_crl_validity(const struct tdx_crl *crl);
bool tdx_crl_names_issuer(const struct tdx_crl *crl, const struct tdx_certificate *issuer);
bool tdx_crl_is_signed_by(const struct tdx_crl *crl, const struct tdx_certificate *issuer);
bool tdx_crl_revokes(const struct tdx_crl *crl, const struct tdx_certificate *certificate); /* true on any error */

#endif
