/*
 * tdx_collateral_check.c - selects and verifies the collateral for one quote; see tdx_collateral.h.
 */
#include "tdx/tdx_collateral_internal.h"

#define SIGNER_NAME "Intel SGX TCB Signing"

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
