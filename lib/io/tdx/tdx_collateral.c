/*
 * tdx_collateral.c - see tdx_collateral.h.
 */
#include "io/tdx/tdx_collateral.h"

#include "core/base/memory.h"
#include "core/base/one_line.h"
#include "core/base/text.h"
#include "io/tdx/tdx_json.h"
#include "core/wire/json.h"

#define SIGNER_NAME "Intel SGX TCB Signing"

struct tdx_signed_document {
	struct tdx_document about;
	struct buffer json;
	struct signature signature;
};

struct tdx_collateral {
	struct tdx_certificate *certificate[TDX_COLLATERAL_ITEMS_MAX];
	struct tdx_crl *crl[TDX_COLLATERAL_ITEMS_MAX];
	struct tdx_signed_document document[TDX_COLLATERAL_ITEMS_MAX];
	size_t certificate_count, crl_count, document_count;
};

struct tdx_collateral *tdx_collateral_new(void)
{
	return memory_new(sizeof(struct tdx_collateral));
}

void tdx_collateral_free(struct tdx_collateral *collateral)
{
	if (!collateral)
		return;
	for (size_t i = 0; i < collateral->certificate_count; i++)
		tdx_certificate_free(collateral->certificate[i]);
	for (size_t i = 0; i < collateral->crl_count; i++)
		tdx_crl_free(collateral->crl[i]);
	for (size_t i = 0; i < collateral->document_count; i++)
		buffer_fini(&collateral->document[i].json);
	memory_free(collateral);
}

static bool has_certificate(const struct tdx_collateral *collateral, const struct tdx_certificate *certificate)
{
	struct id wanted = tdx_certificate_fingerprint(certificate);

	for (size_t i = 0; i < collateral->certificate_count; i++) {
		struct id fingerprint = tdx_certificate_fingerprint(collateral->certificate[i]);

		if (id_equal(&fingerprint, &wanted))
			return true;
	}
	return false;
}

static void percent_decode(struct bytes text, struct buffer *out)
{
	for (size_t i = 0; i < text.size; i++) {
		uint8_t byte;

		if (text.data[i] == '%' && i + 2 < text.size && bytes_get_hex(bytes_of(text.data + i + 1, 2), &byte))
			i += 2;
		else
			byte = text.data[i];
		buffer_append(out, bytes_of(&byte, 1));
	}
}

/* Returns whether the text holds any. */
static bool add_certificates(struct tdx_collateral *collateral, struct bytes text)
{
	struct tdx_certificate *certificate;
	struct buffer pem = {0};
	bool has_any = false;

	percent_decode(text, &pem);
	text = buffer_bytes(&pem);
	while (collateral->certificate_count < TDX_COLLATERAL_ITEMS_MAX && (certificate = tdx_certificate_next(&text))) {
		has_any = true;
		if (has_certificate(collateral, certificate))
			tdx_certificate_free(certificate);
		else
			collateral->certificate[collateral->certificate_count++] = certificate;
	}
	buffer_fini(&pem);
	return has_any;
}

static bool add_crl(struct tdx_collateral *collateral, struct bytes text)
{
	struct buffer der = {0};
	struct tdx_crl *crl;

	if (text.size == 0 || collateral->crl_count == TDX_COLLATERAL_ITEMS_MAX)
		return false;
	if (text.size % 2 == 0 && bytes_get_hex(text, buffer_extend(&der, text.size / 2)))
		text = buffer_bytes(&der);
	crl = tdx_crl_new(text);
	buffer_fini(&der);
	if (crl)
		collateral->crl[collateral->crl_count++] = crl;
	return crl != NULL;
}

static struct bytes value_of(const struct json_object *object, const char *name)
{
	const struct json_value *value = json_find(object, name);

	return value ? value->text : (struct bytes){0};
}

static bool add_document(struct tdx_collateral *collateral, struct bytes json, struct bytes signature)
{
	struct tdx_signed_document document = {0};

	if (collateral->document_count == TDX_COLLATERAL_ITEMS_MAX || signature.size != 2 * sizeof document.signature.byte ||
		!bytes_get_hex(signature, document.signature.byte) || !tdx_document_parse(json, &document.about))
		return false;
	buffer_append(&document.json, json);
	collateral->document[collateral->document_count++] = document;
	return true;
}

static bool add_bundle(struct tdx_collateral *collateral, struct bytes text)
{
	uint8_t *copy = memory_copy(text.data, text.size);
	struct json_object object;
	bool is_valid = json_read(copy, text.size, &object) && add_crl(collateral, value_of(&object, "root_ca_crl")) &&
		add_crl(collateral, value_of(&object, "pck_crl")) &&
		add_certificates(collateral, value_of(&object, "tcb_info_issuer_chain")) &&
		add_certificates(collateral, value_of(&object, "qe_identity_issuer_chain")) &&
		add_document(collateral, value_of(&object, "tcb_info"), value_of(&object, "tcb_info_signature")) &&
		add_document(collateral, value_of(&object, "qe_identity"), value_of(&object, "qe_identity_signature"));

	memory_free(copy);
	return is_valid;
}

static bool add_json(struct tdx_collateral *collateral, struct bytes text)
{
	struct bytes json = tdx_json_member(text, "tcbInfo");

	if (json.size == 0)
		json = tdx_json_member(text, "enclaveIdentity");
	return json.size > 0 ? add_document(collateral, json, tdx_json_text(text, "signature")) : add_bundle(collateral, text);
}

static bool add_body(struct tdx_collateral *collateral, struct bytes body)
{
	uint8_t *copy;
	struct bytes text;
	bool is_valid;

	/* DER comes first, because its last byte may look like white space. */
	if (add_crl(collateral, body))
		return true;
	copy = memory_copy(body.data, body.size);
	text = one_line(copy, body.size);
	if (text_starts_with(text, "{"))
		is_valid = add_json(collateral, text);
	else
		is_valid = add_crl(collateral, text) || add_certificates(collateral, text);
	memory_free(copy);
	return is_valid;
}

/* Returns the size of the headers, including the empty line after them. */
static size_t headers_size(struct bytes response)
{
	struct bytes rest = response, line = text_take(&rest, "\n");

	while (line.size > 0 && !text_is(line, "\r"))
		line = text_take(&rest, "\n");
	return response.size - rest.size;
}

bool tdx_collateral_add(struct tdx_collateral *collateral, struct bytes file)
{
	bool has_certificates = false;

	if (file.size > TDX_COLLATERAL_FILE_MAX)
		return false;
	/* A proxy or a redirect adds a block of headers. */
	while (text_starts_with(file, "HTTP/")) {
		size_t size = headers_size(file);

		has_certificates |= add_certificates(collateral, bytes_of(file.data, size));
		file = bytes_of(file.data + size, file.size - size);
	}
	return file.size == 0 ? has_certificates : add_body(collateral, file);
}

/* ---- selecting and verifying the collateral for one quote ---- */

struct collateral_search {
	const struct tdx_collateral *collateral;
	const struct tdx_chain *chain;
	int64_t at;
	const struct tdx_crl *root_crl;
	int64_t until;
};

/* The best version of one document so far. Without a usable one, `fault` is that of the version that came closest. */
struct collateral_choice {
	enum tdx_fault fault;
	size_t index;
	struct tdx_validity validity;
};

static void offer(struct collateral_choice *best, int64_t at, size_t index, struct tdx_validity validity, bool is_authentic)
{
	enum tdx_fault fault = TDX_OK;

	if (!is_authentic)
		fault = TDX_COLLATERAL_SIGNATURE;
	else if (at < validity.from)
		fault = TDX_COLLATERAL_EARLY;
	else if (at >= validity.until)
		fault = TDX_COLLATERAL_EXPIRED;
	if (best->fault == TDX_OK ? fault == TDX_OK && validity.from > best->validity.from
				  : fault == TDX_OK || fault > best->fault)
		*best = (struct collateral_choice){fault, index, validity};
}

static enum tdx_fault conclude(struct collateral_search *search, const struct collateral_choice *best)
{
	if (best->fault == TDX_OK && best->validity.until < search->until)
		search->until = best->validity.until;
	return best->fault;
}

/* Checks one certificate of the chain against the list of its issuer. */
static enum tdx_fault check_revocation(struct collateral_search *search, enum tdx_chain_index subject)
{
	const struct tdx_certificate *issuer = search->chain->certificate[subject + 1];
	struct collateral_choice best = {.fault = TDX_NO_CRL};
	const struct tdx_crl *crl;

	for (size_t i = 0; i < search->collateral->crl_count; i++) {
		crl = search->collateral->crl[i];
		if (tdx_crl_names_issuer(crl, issuer))
			offer(&best, search->at, i, tdx_crl_validity(crl), tdx_crl_is_signed_by(crl, issuer));
	}
	if (conclude(search, &best) != TDX_OK)
		return best.fault;
	crl = search->collateral->crl[best.index];
	if (subject == TDX_CA)
		search->root_crl = crl;
	return tdx_crl_revokes(crl, search->chain->certificate[subject]) ? TDX_REVOKED : TDX_OK;
}

/* Only the root's TCB signing certificate counts. A platform's key is also under the root, but must not rate itself. */
static bool is_authentic(const struct collateral_search *search, const struct tdx_signed_document *document)
{
	for (size_t i = 0; i < search->collateral->certificate_count; i++) {
		const struct tdx_certificate *signer = search->collateral->certificate[i];
		struct tdx_validity validity = tdx_certificate_validity(signer);

		if (tdx_certificate_is_named(signer, SIGNER_NAME) && validity.from <= search->at &&
			search->at < validity.until && !tdx_crl_revokes(search->root_crl, signer) &&
			tdx_certificate_is_issued_by(signer, search->chain->certificate[TDX_ROOT]) &&
			tdx_certificate_signed(signer, buffer_bytes(&document->json), &document->signature))
			return true;
	}
	return false;
}

static bool applies(const struct tdx_document *about, enum tdx_document_kind kind, const struct tdx_platform *platform)
{
	return about->kind == kind &&
		(kind != TDX_TCB_INFO ||
			(memcmp(about->fmspc, platform->fmspc, TDX_FMSPC_SIZE) == 0 &&
				memcmp(about->pce_id, platform->pce_id, TDX_PCE_ID_SIZE) == 0));
}

static enum tdx_fault choose_document(struct collateral_search *search, enum tdx_document_kind kind, struct bytes *json)
{
	struct collateral_choice best = {.fault = kind == TDX_TCB_INFO ? TDX_NO_TCB_INFO : TDX_NO_QE_IDENTITY};

	for (size_t i = 0; i < search->collateral->document_count; i++) {
		const struct tdx_signed_document *document = &search->collateral->document[i];

		if (applies(&document->about, kind, &search->chain->platform))
			offer(&best, search->at, i, document->about.validity, is_authentic(search, document));
	}
	*json = buffer_bytes(&search->collateral->document[best.index].json);
	return conclude(search, &best);
}

/* Whether there is current TCB info for the platform, authentic or not, and none of it has a level for the quote. */
static bool is_below_every_level(const struct collateral_search *search, const struct tdx_quote *quote)
{
	bool has_any = false;

	for (size_t i = 0; i < search->collateral->document_count; i++) {
		const struct tdx_signed_document *document = &search->collateral->document[i];
		const struct tdx_platform *platform = &search->chain->platform;
		unsigned statuses = 0;

		if (!applies(&document->about, TDX_TCB_INFO, platform) || search->at < document->about.validity.from ||
			search->at >= document->about.validity.until)
			continue;
		if (tdx_tcb_rate_platform(buffer_bytes(&document->json), quote, platform, &statuses) != TDX_NO_TCB_LEVEL)
			return false;
		has_any = true;
	}
	return has_any;
}

enum tdx_fault tdx_collateral_check(const struct tdx_collateral *collateral, int64_t at, const struct tdx_quote *quote,
	const struct tdx_chain *chain, struct tdx_rating *out)
{
	struct collateral_search search = {collateral, chain, at, NULL, INT64_MAX};
	enum tdx_fault fault = check_revocation(&search, TDX_CA);
	struct bytes qe_identity = {0}, tcb_info = {0};

	*out = (struct tdx_rating){0};
	if (fault == TDX_OK)
		fault = check_revocation(&search, TDX_LEAF);
	if (fault == TDX_OK)
		fault = choose_document(&search, TDX_QE_IDENTITY, &qe_identity);
	/* Fetching the missing documents would not help such a platform, and a refusal needs no proof. */
	if ((fault == TDX_NO_CRL || fault == TDX_NO_QE_IDENTITY) && is_below_every_level(&search, quote))
		return TDX_NO_TCB_LEVEL;
	if (fault == TDX_OK)
		fault = choose_document(&search, TDX_TCB_INFO, &tcb_info);
	if (fault == TDX_OK)
		fault = tdx_tcb_rate_qe(qe_identity, quote, &out->statuses);
	if (fault == TDX_OK)
		fault = tdx_tcb_rate_platform(tcb_info, quote, &chain->platform, &out->statuses);
	out->until = search.until;
	return fault;
}
