/*
 * tdx_fake.h - a TDX platform under a test root, which makes quotes and collateral in Intel's formats. The offsets are written
 * out here, so that the tests do not share them with the parser.
 */
#ifndef TESTS_TDX_FAKE_H
#define TESTS_TDX_FAKE_H

#include <gnutls/abstract.h>
#include <gnutls/crypto.h>
#include <gnutls/x509.h>
#include <stdio.h>
#include <time.h>

#include "io/tdx/tdx_verify.h"

#define FAKE_DAY INT64_C(86400)
#define FAKE_QE_SIGNER "DC9E2A7C6F948F17474E34A7FC43ED030F7C1563F1BABDDF6340C82E0E54A8C5"
#define FAKE_ZEROS "000000000000000000000000000000000000000000000000"
#define FAKE_MODULE \
	"\"mrsigner\":\"" FAKE_ZEROS FAKE_ZEROS "\",\"attributes\":\"0000000000000000\",\"attributesMask\":\"FFFFFFFFFFFFFFFF\""
#define FAKE_SVN_LEVELS \
	"\"tcbLevels\":[{\"tcb\":{\"isvsvn\":4},\"tcbStatus\":\"UpToDate\"}," \
	"{\"tcb\":{\"isvsvn\":2},\"tcbStatus\":\"OutOfDate\"}]"

struct fake_party {
	gnutls_x509_privkey_t key;
	gnutls_x509_crt_t certificate;
};

struct fake_platform {
	struct fake_party root, ca, leaf, signer, attestation;
	int64_t at;
};

/* The parts of a quote before they are signed. */
struct fake_quote {
	unsigned version;
	uint8_t body[648], qe_report[384];
};

static inline void fake_ok(int result)
{
	ASSERT(result >= 0);
}

static inline void fake_text(struct buffer *out, const char *text)
{
	buffer_append(out, bytes_of_text(text));
}

/* Moves the data of `datum` to the end of `out`. */
static inline void fake_take(struct buffer *out, gnutls_datum_t datum)
{
	buffer_append(out, bytes_of(datum.data, datum.size));
	gnutls_free(datum.data);
}

static inline void fake_take_number(uint8_t out[32], gnutls_datum_t number)
{
	size_t size = number.size > 32 ? 32 : number.size;

	memset(out, 0, 32);
	memcpy(out + 32 - size, number.data + number.size - size, size);
	gnutls_free(number.data);
}

static inline void fake_little(struct buffer *out, size_t number, size_t size)
{
	for (size_t i = 0; i < size; i++)
		*buffer_extend(out, 1) = (uint8_t)(number >> 8 * i);
}

static inline void fake_der(struct buffer *out, uint8_t tag, struct bytes content)
{
	*buffer_extend(out, 1) = tag;
	if (content.size < 128) {
		*buffer_extend(out, 1) = (uint8_t)content.size;
	} else {
		*buffer_extend(out, 1) = 0x82;
		bytes_put_be16(buffer_extend(out, 2), (uint16_t)content.size);
	}
	buffer_append(out, content);
}

static inline void fake_pair(struct buffer *out, struct bytes arcs, uint8_t tag, struct bytes value)
{
	struct buffer oid = {0}, pair = {0};

	fake_text(&oid, "\x2a\x86\x48\x86\xf8\x4d\x01\x0d\x01");
	buffer_append(&oid, arcs);
	fake_der(&pair, 6, buffer_bytes(&oid));
	fake_der(&pair, tag, value);
	fake_der(out, 0x30, buffer_bytes(&pair));
	buffer_fini(&oid);
	buffer_fini(&pair);
}

/* Every SVN is 5, the PCESVN is 300, and the FMSPC is 00806f050000. */
static inline void fake_set_extension(gnutls_x509_crt_t certificate)
{
	struct buffer tcb = {0}, list = {0}, whole = {0};

	for (uint8_t i = 1; i <= 17; i++)
		fake_pair(&tcb, bytes_of((uint8_t[]){2, i}, 2), 2, bytes_of_text(i <= 16 ? "\x05" : "\x01\x2c"));
	fake_pair(&list, bytes_of("\2", 1), 0x30, buffer_bytes(&tcb));
	fake_pair(&list, bytes_of("\3", 1), 4, bytes_of("\0\0", 2));
	fake_pair(&list, bytes_of("\4", 1), 4, bytes_of("\x00\x80\x6f\x05\x00\x00", 6));
	fake_der(&whole, 0x30, buffer_bytes(&list));
	fake_ok(gnutls_x509_crt_set_extension_by_oid(certificate, "1.2.840.113741.1.13.1", whole.data, whole.size, 0));
	buffer_fini(&tcb);
	buffer_fini(&list);
	buffer_fini(&whole);
}

/* A name that ends in "CA" makes a CA. The certificate is valid for a year on either side of `at`. */
static inline void fake_party_init(struct fake_party *party, const char *name, const struct fake_party *issuer, int64_t at)
{
	bool is_ca = strcmp(name + strlen(name) - 2, "CA") == 0;
	gnutls_x509_crt_t certificate;

	fake_ok(gnutls_x509_privkey_init(&party->key));
	fake_ok(gnutls_x509_privkey_generate(party->key, GNUTLS_PK_ECDSA, 256, 0));
	fake_ok(gnutls_x509_crt_init(&certificate));
	party->certificate = certificate;
	fake_ok(gnutls_x509_crt_set_version(certificate, 3));
	fake_ok(gnutls_x509_crt_set_serial(certificate, name + strlen(name) - 8, 8));
	fake_ok(gnutls_x509_crt_set_dn_by_oid(certificate, GNUTLS_OID_X520_COMMON_NAME, 0, name, (unsigned)strlen(name)));
	fake_ok(gnutls_x509_crt_set_activation_time(certificate, at - 365 * FAKE_DAY));
	fake_ok(gnutls_x509_crt_set_expiration_time(certificate, at + 365 * FAKE_DAY));
	fake_ok(gnutls_x509_crt_set_key(certificate, party->key));
	fake_ok(gnutls_x509_crt_set_basic_constraints(certificate, is_ca, -1));
	if (strstr(name, "Certificate"))
		fake_set_extension(certificate);
	fake_ok(gnutls_x509_crt_sign2(certificate, issuer->certificate, issuer->key, GNUTLS_DIG_SHA256, 0));
}

static inline void fake_party_fini(struct fake_party *party)
{
	gnutls_x509_crt_deinit(party->certificate);
	gnutls_x509_privkey_deinit(party->key);
}

static inline void fake_platform_init(struct fake_platform *platform, int64_t at)
{
	platform->at = at;
	fake_party_init(&platform->root, "Test Root CA", &platform->root, at);
	fake_party_init(&platform->ca, "Test PCK Platform CA", &platform->root, at);
	fake_party_init(&platform->leaf, "Test PCK Certificate", &platform->ca, at);
	fake_party_init(&platform->signer, "Intel SGX TCB Signing", &platform->root, at);
	fake_party_init(&platform->attestation, "Attestation key", &platform->attestation, at);
}

static inline void fake_platform_fini(struct fake_platform *platform)
{
	fake_party_fini(&platform->root);
	fake_party_fini(&platform->ca);
	fake_party_fini(&platform->leaf);
	fake_party_fini(&platform->signer);
	fake_party_fini(&platform->attestation);
}

static inline void fake_pem(const struct fake_party *party, struct buffer *out)
{
	gnutls_datum_t pem;

	fake_ok(gnutls_x509_crt_export2(party->certificate, GNUTLS_X509_FMT_PEM, &pem));
	fake_take(out, pem);
}

static inline struct signature fake_sign(const struct fake_party *party, struct bytes message)
{
	struct id hash = tdx_sha256(message);
	struct signature signature;
	gnutls_datum_t der, r, s;
	gnutls_privkey_t key;

	fake_ok(gnutls_privkey_init(&key));
	fake_ok(gnutls_privkey_import_x509(key, party->key, 0));
	fake_ok(gnutls_privkey_sign_hash(key, GNUTLS_DIG_SHA256, 0, &(gnutls_datum_t){hash.byte, ID_SIZE}, &der));
	fake_ok(gnutls_decode_rs_value(&der, &r, &s));
	fake_take_number(signature.byte, r);
	fake_take_number(signature.byte + 32, s);
	gnutls_free(der.data);
	gnutls_privkey_deinit(key);
	return signature;
}

/* The bytes of MRTD are 0x11, and those of RTMR0 to RTMR3 are 0x20 to 0x23. */
static inline struct fake_quote fake_quote_of(unsigned version, const uint8_t report_data[64])
{
	struct fake_quote quote = {.version = version};

	memset(quote.body, 5, 16);
	quote.body[1] = 1;
	quote.body[123] = 0x10; /* SEPT_VE_DISABLE */
	memset(quote.body + 136, 0x11, 48);
	for (size_t i = 0; i < 4; i++)
		memset(quote.body + 328 + 48 * i, 0x20 + (int)i, 48);
	memcpy(quote.body + 520, report_data, 64);
	quote.qe_report[48] = 0x15;
	(void)bytes_get_hex(bytes_of_text(FAKE_QE_SIGNER), quote.qe_report + 128);
	quote.qe_report[256] = 2;
	quote.qe_report[258] = 4;
	return quote;
}

/* Replaces the content of `out`. */
static inline void fake_quote_sign(const struct fake_platform *platform, struct fake_quote *quote, struct buffer *out)
{
	uint8_t bound[64 + 32] = {[64] = 7};
	struct buffer chain = {0};
	struct signature signature;
	gnutls_datum_t x, y;
	struct id hash;

	fake_ok(gnutls_x509_privkey_export_ecc_raw(platform->attestation.key, NULL, &x, &y, NULL));
	fake_take_number(bound, x);
	fake_take_number(bound + 32, y);
	hash = tdx_sha256(bytes_of(bound, sizeof bound));
	memcpy(quote->qe_report + 320, hash.byte, ID_SIZE);
	fake_pem(&platform->leaf, &chain);
	fake_pem(&platform->ca, &chain);
	fake_pem(&platform->root, &chain);
	buffer_clear(out);
	buffer_append(out, bytes_of((uint8_t[48]){(uint8_t)quote->version, 0, 2, 0, 0x81}, 48));
	if (quote->version == 5) {
		fake_little(out, 3, 2);
		fake_little(out, 648, 4);
	}
	buffer_append(out, bytes_of(quote->body, quote->version == 5 ? 648 : 584));
	signature = fake_sign(&platform->attestation, buffer_bytes(out));
	fake_little(out, 64 + 64 + 6 + 384 + 64 + 34 + 6 + chain.size, 4);
	buffer_append(out, bytes_of(signature.byte, 64));
	buffer_append(out, bytes_of(bound, 64));
	fake_little(out, 6, 2);
	fake_little(out, 384 + 64 + 34 + 6 + chain.size, 4);
	buffer_append(out, bytes_of(quote->qe_report, 384));
	signature = fake_sign(&platform->leaf, bytes_of(quote->qe_report, 384));
	buffer_append(out, bytes_of(signature.byte, 64));
	fake_little(out, 32, 2);
	buffer_append(out, bytes_of(bound + 64, 32));
	fake_little(out, 5, 2);
	fake_little(out, chain.size, 4);
	buffer_append(out, buffer_bytes(&chain));
	buffer_fini(&chain);
}

/* Collateral is valid for 30 days from `from`. These functions replace the content of `out`. */
static inline void fake_crl(const struct fake_party *issuer, int64_t from, const struct fake_party *revoked, struct buffer *out)
{
	gnutls_x509_crl_t crl;
	gnutls_datum_t der;

	fake_ok(gnutls_x509_crl_init(&crl));
	fake_ok(gnutls_x509_crl_set_version(crl, 2));
	fake_ok(gnutls_x509_crl_set_this_update(crl, from));
	fake_ok(gnutls_x509_crl_set_next_update(crl, from + 30 * FAKE_DAY));
	fake_ok(gnutls_x509_crl_set_crt_serial(crl, "other", 5, from));
	if (revoked)
		fake_ok(gnutls_x509_crl_set_crt(crl, revoked->certificate, from));
	fake_ok(gnutls_x509_crl_sign2(crl, issuer->certificate, issuer->key, GNUTLS_DIG_SHA256, 0));
	fake_ok(gnutls_x509_crl_export2(crl, GNUTLS_X509_FMT_DER, &der));
	buffer_clear(out);
	fake_take(out, der);
	gnutls_x509_crl_deinit(crl);
}

static inline void fake_date(struct buffer *out, const char *name, time_t at)
{
	char text[64];
	struct tm parts;

	fake_text(out, name);
	buffer_append(out, bytes_of(text, strftime(text, sizeof text, ":\"%Y-%m-%dT%H:%M:%SZ\",", gmtime_r(&at, &parts))));
}

static inline void fake_level(struct buffer *out, const char *sgx_svn, const char *tdx_svn, const char *status)
{
	for (size_t i = 0; i < 32; i++) {
		fake_text(out, i == 0 ? "{\"tcb\":{\"sgxtcbcomponents\":[" : i == 16 ? "],\"tdxtcbcomponents\":[" : ",");
		fake_text(out, "{\"svn\":");
		fake_text(out, i < 16 ? sgx_svn : tdx_svn);
		fake_text(out, "}");
	}
	fake_text(out, "],\"pcesvn\":300},\"tcbStatus\":\"");
	fake_text(out, status);
	fake_text(out, "\"}");
}

static inline void fake_document_json(enum tdx_document_kind kind, int64_t from, struct buffer *out)
{
	fake_date(out, "{\"issueDate\"", from);
	fake_date(out, "\"nextUpdate\"", from + 30 * FAKE_DAY);
	if (kind == TDX_QE_IDENTITY) {
		fake_text(out,
			"\"id\":\"TD_QE\",\"version\":2,\"miscselect\":\"00000000\",\"miscselectMask\":\"FFFFFFFF\","
			"\"attributes\":\"11000000000000000000000000000000\","
			"\"attributesMask\":\"FBFFFFFFFFFFFFFF0000000000000000\","
			"\"mrsigner\":\"" FAKE_QE_SIGNER "\",\"isvprodid\":2," FAKE_SVN_LEVELS "}");
		return;
	}
	fake_text(out,
		"\"id\":\"TDX\",\"version\":3,\"fmspc\":\"00806F050000\",\"pceId\":\"0000\",\"tdxModule\":{" FAKE_MODULE "},"
		"\"tdxModuleIdentities\":[{\"id\":\"TDX_01\"," FAKE_MODULE "," FAKE_SVN_LEVELS "}],\"tcbLevels\":[");
	fake_level(out, "6", "0", "Revoked");
	fake_text(out, ",");
	fake_level(out, "5", "5", "UpToDate");
	fake_text(out, ",");
	fake_level(out, "5", "3", "SWHardeningNeeded");
	fake_text(out, "]}");
}

/* A response of Intel's service as `curl -i` saves it. */
static inline void fake_document(const struct fake_party *signer, int64_t from, enum tdx_document_kind kind, struct buffer *out)
{
	struct buffer json = {0}, pem = {0};
	struct signature signature;

	fake_document_json(kind, from, &json);
	signature = fake_sign(signer, buffer_bytes(&json));
	fake_pem(signer, &pem);
	buffer_clear(out);
	fake_text(out, "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nTCB-Info-Issuer-Chain: ");
	for (size_t i = 0; i < pem.size; i++) {
		bool is_reserved = strchr(" \n+/=", pem.data[i]) != NULL;

		buffer_append(out, is_reserved ? bytes_of_text("%") : bytes_of(pem.data + i, 1));
		if (is_reserved)
			bytes_put_hex((char *)buffer_extend(out, 2), bytes_of(pem.data + i, 1));
	}
	fake_text(out, kind == TDX_QE_IDENTITY ? "\r\n\r\n{\"enclaveIdentity\":" : "\r\n\r\n{\"tcbInfo\":");
	buffer_append(out, buffer_bytes(&json));
	fake_text(out, ",\"signature\":\"");
	bytes_put_hex((char *)buffer_extend(out, 128), bytes_of(signature.byte, 64));
	fake_text(out, "\"}");
	buffer_fini(&json);
	buffer_fini(&pem);
}

#endif
