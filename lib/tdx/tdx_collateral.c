/*
 * tdx_collateral.c - reads collateral; see tdx_collateral.h.
 */
#include "tdx/tdx_collateral_internal.h"

#include "base/memory.h"
#include "base/one_line.h"
#include "tdx/tdx_json.h"
#include "wire/json.h"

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

static bool starts_with(struct bytes text, const char *prefix)
{
	return text.size >= strlen(prefix) && memcmp(text.data, prefix, strlen(prefix)) == 0;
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
	if (starts_with(text, "{"))
		is_valid = add_json(collateral, text);
	else
		is_valid = add_crl(collateral, text) || add_certificates(collateral, text);
	memory_free(copy);
	return is_valid;
}

/* Returns the size of the headers, including the empty line after them. */
static size_t headers_size(struct bytes response)
{
	for (size_t i = 0; i < response.size; i++) {
		struct bytes rest = bytes_of(response.data + i, response.size - i);

		if (starts_with(rest, "\n\n"))
			return i + 2;
		if (starts_with(rest, "\n\r\n"))
			return i + 3;
	}
	return response.size;
}

bool tdx_collateral_add(struct tdx_collateral *collateral, struct bytes file)
{
	bool has_certificates = false;

	if (file.size > TDX_COLLATERAL_FILE_MAX)
		return false;
	/* A proxy or a redirect adds a block of headers. */
	while (starts_with(file, "HTTP/")) {
		size_t size = headers_size(file);

		has_certificates |= add_certificates(collateral, bytes_of(file.data, size));
		file = bytes_of(file.data + size, file.size - size);
	}
	return file.size == 0 ? has_certificates : add_body(collateral, file);
}
