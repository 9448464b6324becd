/*
 * fuzz_tdx_collateral.c - one file of collateral. The input is also rated as a document, which otherwise needs a signature.
 */
#include "io/tdx/tdx_collateral.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct tdx_collateral *collateral = tdx_collateral_new();
	uint8_t body[TDX_BODY_REPORT_DATA] = {5, (uint8_t)(size % 2), 5}, report[TDX_QE_REPORT_SIZE] = {0};
	struct tdx_quote quote = {.body = body, .qe_report = report};
	struct tdx_platform platform = {.svn = {5, 5}, .pce_svn = 300};
	struct bytes input = bytes_of(data, size);
	unsigned statuses = 0;

	(void)tdx_collateral_add(collateral, input);
	tdx_collateral_free(collateral);
	if (tdx_tcb_rate_platform(input, &quote, &platform, &statuses) == TDX_OK)
		ASSERT(statuses != 0);
	if (tdx_tcb_rate_qe(input, &quote, &statuses) == TDX_OK)
		ASSERT(statuses != 0);
	return 0;
}
