/*
 * tdx_collateral_internal.h - shared by the reader and the checks of collateral.
 */
#ifndef TDX_TDX_COLLATERAL_INTERNAL_H
#define TDX_TDX_COLLATERAL_INTERNAL_H

#include "tdx/tdx_collateral.h"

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

#endif
