/*
 * other_secret.h - a member whose host has the same store under another network secret.
 *
 * That data is not served, so the member reports a fault until the data is gone or another process uses it.
 */
#ifndef CMD_MEMBER_OTHER_SECRET_H
#define CMD_MEMBER_OTHER_SECRET_H

#include "core/base/time.h"
#include "disk/raftlog/store_rekey.h"

struct async_open;
struct participant;

enum other_secret_rule {
	OTHER_SECRET_WARNS,
	OTHER_SECRET_REFUSES /* the member also does not bootstrap the store, but it joins an existing history */
};

struct other_secret {
	char *path; /* of that store; NULL: there is none. participant_close frees it */
	msec check_at;
	enum store_rekey_scope scope; /* of the search that found it */
};

/* Sets where async_open_run searches. */
void other_secret_prepare(const struct participant *participant, struct async_open *opening);
/* Warns if it has found something. The participant must have its group. */
void other_secret_open(struct participant *participant, msec now, const struct async_open *opening);
/* Whether that store is in the member's own data directory, and not in that of another network. */
bool other_secret_shares_directory(const struct participant *participant);
void other_secret_turn(struct participant *participant, msec now);
msec other_secret_deadline(const struct participant *participant);
void other_secret_close(const struct participant *participant); /* withdraws the fault */

#endif
