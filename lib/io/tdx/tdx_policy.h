/*
 * tdx_policy.h - the file that states which trust domains a verifier accepts. mosaik-tdx(1) has its syntax.
 */
#ifndef TDX_TDX_POLICY_H
#define TDX_TDX_POLICY_H

#include "io/tdx/tdx_quote.h"

#define TDX_POLICY_FILE_MAX (1u << 20)
#define TDX_POLICY_SETS_MAX 256
#define TDX_POLICY_PROBLEM_SIZE 160

struct tdx_measurements {
	uint8_t value[TDX_REGISTER_COUNT][TDX_MEASUREMENT_SIZE];
	unsigned given; /* bits 1 << index of the register */
	size_t line;
};

struct tdx_policy {
	struct tdx_measurements *set;
	size_t set_count;
	uint64_t required_attributes, allowed_attributes; /* bit masks; the second includes the first */
	struct buffer service_tds; /* the allowed values of MRSERVICETD besides zero, one after another */
	int64_t lifetime;  /* of a ticket, in seconds */
	unsigned statuses; /* the allowed ones, as bits 1 << enum tdx_status */
	char *collateral;  /* a path as written; NULL: none */
	char *root;        /* a path as written; NULL: Intel's root */
};

struct tdx_policy_problem {
	size_t line; /* 0: the file as a whole */
	char text[TDX_POLICY_PROBLEM_SIZE];
};

/* Call tdx_policy_fini after a failure too. */
bool tdx_policy_parse(struct bytes file, struct tdx_policy *out, struct tdx_policy_problem *problem);
void tdx_policy_fini(struct tdx_policy *policy);

bool tdx_policy_matches(const struct tdx_policy *policy, const struct tdx_quote *quote);
/* Returns the attribute bits that the quote has but must not have, or lacks but must have. */
uint64_t tdx_policy_wrong_attributes(const struct tdx_policy *policy, const struct tdx_quote *quote);
bool tdx_policy_allows_service_td(const struct tdx_policy *policy, const struct tdx_quote *quote);

#endif
