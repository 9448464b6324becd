/*
 * tdx_x509.c - see tdx_x509.h.
 */
#include "io/tdx/tdx_x509.h"

#include <gnutls/crypto.h>
#include <gnutls/x509.h>
#include <libtasn1.h>

#include "core/base/memory.h"

#define PEM_BEGIN "-----BEGIN CERTIFICATE-----"
#define PEM_END "-----END CERTIFICATE-----"
#define PLATFORM_OID "1.2.840.113741.1.13.1"
#define PLATFORM_OID_DER "\x2a\x86\x48\x86\xf8\x4d\x01\x0d\x01"
#define DER_SEQUENCE 0x30
#define COORDINATE_SIZE (P256_POINT_SIZE / 2)
#define IGNORE_TIMES (GNUTLS_VERIFY_DISABLE_TIME_CHECKS | GNUTLS_VERIFY_DISABLE_TRUSTED_TIME_CHECKS)

enum { ARC_TCB = 2, ARC_PCE_ID = 3, ARC_FMSPC = 4, ARC_TCB_PCE_SVN = 17 };

struct tdx_certificate {
	gnutls_x509_crt_t x509;
	struct id fingerprint;
};

struct tdx_crl {
	gnutls_x509_crl_t x509;
};

/* GnuTLS does not write to its input, but the type has no const. */
static gnutls_datum_t datum_of(struct bytes data)
{
	union {
		const uint8_t *in;
		uint8_t *out;
	} pointer = {data.data};

	ASSERT(data.size <= INT32_MAX);
	return (gnutls_datum_t){pointer.out, (unsigned)data.size};
}

struct id tdx_sha256(struct bytes data)
{
	struct id digest;
	int result = gnutls_hash_fast(GNUTLS_DIG_SHA256, data.data, data.size, digest.byte);

	ASSERT(result == 0);
	return digest;
}

/* ---- the platform extension: nested sequences of (OID, value) ---- */

/* Reads one DER element with a one-byte tag. */
static bool take_element(struct bytes *in, uint8_t tag, struct bytes *content)
{
	int length_size;
	long length;

	if (in->size < 2 || in->size > TDX_QUOTE_MAX || in->data[0] != tag)
		return false;
	length = asn1_get_length_der(in->data + 1, (int)in->size - 1, &length_size);
	if (length < 0 || 1 + (size_t)length_size + (size_t)length > in->size)
		return false;
	*content = bytes_of(in->data + 1 + length_size, (size_t)length);
	*in = bytes_of(content->data + length, in->size - 1 - (size_t)length_size - (size_t)length);
	return true;
}

/* Finds the value whose OID is PLATFORM_OID followed by `arcs`. */
static bool find_value(struct bytes list, struct bytes arcs, uint8_t tag, struct bytes *value)
{
	struct bytes base = bytes_of_text(PLATFORM_OID_DER), pair, oid;

	while (take_element(&list, DER_SEQUENCE, &pair) && take_element(&pair, ASN1_TAG_OBJECT_ID, &oid))
		if (oid.size == base.size + arcs.size && memcmp(oid.data, base.data, base.size) == 0 &&
			memcmp(oid.data + base.size, arcs.data, arcs.size) == 0)
			return take_element(&pair, tag, value);
	return false;
}

static bool find_octets(struct bytes list, uint8_t arc, uint8_t *out, size_t size)
{
	struct bytes value;

	if (!find_value(list, bytes_of(&arc, 1), ASN1_TAG_OCTET_STRING, &value) || value.size != size)
		return false;
	memcpy(out, value.data, size);
	return true;
}

static bool find_svn(struct bytes tcb, uint8_t arc, uint32_t max, uint32_t *out)
{
	const uint8_t arcs[] = {ARC_TCB, arc};
	struct bytes value;

	if (!find_value(tcb, bytes_of(arcs, sizeof arcs), ASN1_TAG_INTEGER, &value) || value.size == 0 || value.size > 3 ||
		value.data[0] >= 0x80)
		return false;
	*out = 0;
	for (size_t i = 0; i < value.size; i++)
		*out = *out << 8 | value.data[i];
	return *out <= max;
}

bool tdx_platform_parse(struct bytes extension, struct tdx_platform *out)
{
	const uint8_t tcb_arc = ARC_TCB;
	struct bytes list, tcb;

	if (!take_element(&extension, DER_SEQUENCE, &list) || !find_value(list, bytes_of(&tcb_arc, 1), DER_SEQUENCE, &tcb))
		return false;
	for (uint8_t i = 0; i < TDX_SVN_COUNT; i++) {
		uint32_t svn;

		if (!find_svn(tcb, (uint8_t)(i + 1), UINT8_MAX, &svn))
			return false;
		out->svn[i] = (uint8_t)svn;
	}
	return find_svn(tcb, ARC_TCB_PCE_SVN, UINT16_MAX, &out->pce_svn) &&
		find_octets(list, ARC_PCE_ID, out->pce_id, sizeof out->pce_id) &&
		find_octets(list, ARC_FMSPC, out->fmspc, sizeof out->fmspc);
}

/* ---- certificates ---- */

bool tdx_chain_init(struct tdx_chain *chain, struct bytes pem)
{
	gnutls_datum_t extension = {0};
	unsigned is_critical;
	bool is_valid;

	*chain = (struct tdx_chain){0};
	for (size_t i = 0; i < TDX_CHAIN_LENGTH; i++) {
		chain->certificate[i] = tdx_certificate_next(&pem);
		if (!chain->certificate[i])
			return false;
	}
	if (memmem(pem.data, pem.size, PEM_BEGIN, strlen(PEM_BEGIN)))
		return false;
	if (gnutls_x509_crt_get_extension_by_oid2(chain->certificate[TDX_LEAF]->x509, PLATFORM_OID, 0, &extension,
		    &is_critical) < 0)
		return false;
	is_valid = tdx_platform_parse(bytes_of(extension.data, extension.size), &chain->platform);
	gnutls_free(extension.data);
	return is_valid;
}

void tdx_chain_fini(struct tdx_chain *chain)
{
	for (size_t i = 0; i < TDX_CHAIN_LENGTH; i++)
		tdx_certificate_free(chain->certificate[i]);
	*chain = (struct tdx_chain){0};
}

struct tdx_certificate *tdx_certificate_next(struct bytes *text)
{
	const uint8_t *begin = text->size > 0 ? memmem(text->data, text->size, PEM_BEGIN, strlen(PEM_BEGIN)) : NULL, *end;
	struct tdx_certificate *certificate;
	gnutls_datum_t pem, der = {0};

	if (!begin)
		return NULL;
	end = memmem(begin, text->size - (size_t)(begin - text->data), PEM_END, strlen(PEM_END));
	if (!end)
		return NULL;
	end += strlen(PEM_END);
	*text = bytes_of(end, text->size - (size_t)(end - text->data));
	pem = datum_of(bytes_of(begin, (size_t)(end - begin)));
	if (gnutls_pem_base64_decode2("CERTIFICATE", &pem, &der) < 0)
		return NULL;
	certificate = tdx_certificate_from_der(bytes_of(der.data, der.size));
	gnutls_free(der.data);
	return certificate;
}

struct tdx_certificate *tdx_certificate_from_der(struct bytes der)
{
	struct tdx_certificate *certificate = memory_new(sizeof *certificate);
	gnutls_datum_t datum = datum_of(der);

	if (der.size == 0 || gnutls_x509_crt_init(&certificate->x509) < 0 ||
		gnutls_x509_crt_import(certificate->x509, &datum, GNUTLS_X509_FMT_DER) < 0) {
		tdx_certificate_free(certificate);
		return NULL;
	}
	certificate->fingerprint = tdx_sha256(der);
	return certificate;
}

void tdx_certificate_free(struct tdx_certificate *certificate)
{
	if (certificate && certificate->x509)
		gnutls_x509_crt_deinit(certificate->x509);
	memory_free(certificate);
}

struct id tdx_certificate_fingerprint(const struct tdx_certificate *certificate)
{
	return certificate->fingerprint;
}

/* GnuTLS returns -1 for a time that is missing or invalid. The period is then empty. */
static struct tdx_validity validity_of(time_t from, time_t until)
{
	return from < 0 || until < 0 ? (struct tdx_validity){0, 0} : (struct tdx_validity){from, until};
}

struct tdx_validity tdx_certificate_validity(const struct tdx_certificate *certificate)
{
	return validity_of(gnutls_x509_crt_get_activation_time(certificate->x509),
		gnutls_x509_crt_get_expiration_time(certificate->x509));
}

bool tdx_certificate_is_named(const struct tdx_certificate *certificate, const char *common_name)
{
	char name[128];
	size_t size = sizeof name;

	return gnutls_x509_crt_get_dn_by_oid(certificate->x509, GNUTLS_OID_X520_COMMON_NAME, 0, 0, name, &size) == 0 &&
		bytes_equal(bytes_of(name, size), bytes_of_text(common_name));
}

bool tdx_certificate_is_issued_by(const struct tdx_certificate *certificate, const struct tdx_certificate *issuer)
{
	unsigned flags = IGNORE_TIMES | GNUTLS_VERIFY_DO_NOT_ALLOW_SAME | GNUTLS_VERIFY_DO_NOT_ALLOW_X509_V1_CA_CRT, status;

	return gnutls_x509_crt_get_ca_status(issuer->x509, NULL) == 1 &&
		gnutls_x509_crt_verify(certificate->x509, &issuer->x509, 1, flags, &status) == 0 && status == 0;
}

/* GnuTLS drops leading zeros, and adds one before a high bit. */
static bool copy_coordinate(gnutls_datum_t number, uint8_t out[COORDINATE_SIZE])
{
	size_t skipped = number.size > COORDINATE_SIZE && number.data[0] == 0 ? 1 : 0, size = number.size - skipped;

	if (size > COORDINATE_SIZE)
		return false;
	memcpy(out + COORDINATE_SIZE - size, number.data + skipped, size);
	return true;
}

bool tdx_certificate_signed(const struct tdx_certificate *signer, struct bytes message, const struct signature *signature)
{
	struct p256_point key = {{0}};
	gnutls_ecc_curve_t curve;
	gnutls_datum_t x, y;
	bool is_p256;

	if (gnutls_x509_crt_get_pk_algorithm(signer->x509, NULL) != GNUTLS_PK_ECDSA ||
		gnutls_x509_crt_get_pk_ecc_raw(signer->x509, &curve, &x, &y) < 0)
		return false;
	is_p256 = curve == GNUTLS_ECC_CURVE_SECP256R1 && copy_coordinate(x, key.byte) &&
		copy_coordinate(y, key.byte + COORDINATE_SIZE);
	gnutls_free(x.data);
	gnutls_free(y.data);
	return is_p256 && p256_verify(&key, message, signature);
}

/* ---- revocation lists ---- */

struct tdx_crl *tdx_crl_new(struct bytes der_or_pem)
{
	struct tdx_crl *crl = memory_new(sizeof *crl);
	gnutls_datum_t datum = datum_of(der_or_pem);

	if (datum.size == 0 || gnutls_x509_crl_init(&crl->x509) < 0 ||
		gnutls_x509_crl_import(crl->x509, &datum,
			datum.data[0] == DER_SEQUENCE ? GNUTLS_X509_FMT_DER : GNUTLS_X509_FMT_PEM) < 0) {
		tdx_crl_free(crl);
		return NULL;
	}
	return crl;
}

void tdx_crl_free(struct tdx_crl *crl)
{
	if (crl && crl->x509)
		gnutls_x509_crl_deinit(crl->x509);
	memory_free(crl);
}

struct tdx_validity tdx_crl_validity(const struct tdx_crl *crl)
{
	return validity_of(gnutls_x509_crl_get_this_update(crl->x509), gnutls_x509_crl_get_next_update(crl->x509));
}

bool tdx_crl_names_issuer(const struct tdx_crl *crl, const struct tdx_certificate *issuer)
{
	return gnutls_x509_crl_check_issuer(crl->x509, issuer->x509) == 1;
}

bool tdx_crl_is_signed_by(const struct tdx_crl *crl, const struct tdx_certificate *issuer)
{
	/* GnuTLS compares the list with the system clock whatever the flags are. */
	const unsigned of_clock = GNUTLS_CERT_REVOCATION_DATA_SUPERSEDED | GNUTLS_CERT_REVOCATION_DATA_ISSUED_IN_FUTURE;
	unsigned status;

	if (gnutls_x509_crl_verify(crl->x509, &issuer->x509, 1, IGNORE_TIMES, &status) < 0)
		return false;
	return status == 0 || ((status & of_clock) != 0 && (status & ~(of_clock | GNUTLS_CERT_INVALID)) == 0);
}

bool tdx_crl_revokes(const struct tdx_crl *crl, const struct tdx_certificate *certificate)
{
	return gnutls_x509_crt_check_revocation(certificate->x509, &crl->x509, 1) != 0;
}
