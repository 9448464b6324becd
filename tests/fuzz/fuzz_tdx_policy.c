/*
 * fuzz_tdx_policy.c - the policy file of mosaik-tdx. An accepted policy always pins the required registers.
 */
#include "io/tdx/tdx_policy.h"
#include "io/tdx/tdx_tcb.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const unsigned required = (1u << TDX_REGISTERS_REQUIRED) - 1;
	struct tdx_policy_problem problem;
	struct tdx_policy policy;

	if (tdx_policy_parse(bytes_of(data, size), &policy, &problem)) {
		ASSERT(policy.set_count > 0 && policy.lifetime > 0 && policy.statuses < 1u << TDX_STATUS_REVOKED);
		for (size_t i = 0; i < policy.set_count; i++)
			ASSERT((policy.set[i].given & required) == required);
	} else {
		ASSERT(problem.text[0] != '\0' && problem.line <= size + 1);
	}
	tdx_policy_fini(&policy);
	return 0;
}
