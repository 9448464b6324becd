/*
 * retry_policy.h - what follows a failed attempt, for the jobs of a queue and the records of a consumer group.
 *
 * State machines apply these functions, so their results for a given input must never change.
 */
#ifndef WORK_RETRY_POLICY_H
#define WORK_RETRY_POLICY_H

#include "core/base/bytes.h"
#include "core/base/time.h"

#define RETRY_UNLIMITED UINT64_MAX /* attempts */
#define RETRY_DELAY_MAX ((msec)30 * 86400000) /* 30 days; it fits 32 bits */
#define WORK_ERROR_MAX 256 /* bytes */

/* The delay doubles from `first` to `last`. Both 0: unset. */
struct backoff_range {
	msec first, last;
};

struct retry_policy {
	uint64_t attempts; /* 0: unset */
	struct backoff_range backoff;
};

extern const struct retry_policy retry_policy_of_queues, retry_policy_of_groups; /* the defaults */

/* A worker's report of a failed attempt. */
struct work_failure {
	int status; /* the exit status, from 0 to 255; negative: none */
	bool is_rejected; /* it uses up all attempts */
	msec delay; /* until the next attempt; MSEC_NEVER: by the policy. More than RETRY_DELAY_MAX counts as that */
	struct bytes error; /* borrowed; may be empty */
};

/* A failure about which only the status is known. */
#define WORK_FAILURE(exit_status) ((struct work_failure){.status = (exit_status), .delay = MSEC_NEVER})

enum retry_verdict { RETRY_LATER, RETRY_GIVE_UP };

struct retry_decision {
	enum retry_verdict verdict;
	msec delay; /* with RETRY_LATER; from 0 to RETRY_DELAY_MAX */
};

bool backoff_range_is_valid(struct backoff_range range); /* 0 < first <= last <= RETRY_DELAY_MAX */
bool backoff_range_equal(struct backoff_range a, struct backoff_range b);

/* Returns `specific`, with its unset parts from `general`. */
struct retry_policy retry_policy_merge(struct retry_policy specific, struct retry_policy general);
/* policy: without unset parts. attempts_used: including the one that has failed. A requested delay adds no attempt. */
struct retry_decision retry_decide(const struct retry_policy *policy, uint64_t attempts_used,
	const struct work_failure *failure);

/* Returns the start of an error text that is stored: at most WORK_ERROR_MAX bytes, without splitting a UTF-8 character. */
struct bytes work_error_cut(struct bytes error);

#endif
