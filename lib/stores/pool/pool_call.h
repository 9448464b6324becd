/*
 * pool_call.h - a client's request to the registry, from its first query to its verdict. It does no I/O.
 *
 *      while (call.step != POOL_CALL_IS_OVER)
 *              at call.resume_at, send the request as call.step says, and pass the response to pool_call_on_*
 *
 * `create` is done if the store exists, even with other editable settings: the record is only a copy of those.
 * The client then reads the store's own settings if pool_call_needs_settings, and compares with pool_call_present.
 */
#ifndef POOL_POOL_CALL_H
#define POOL_POOL_CALL_H

#include "consensus/state/settings_wire.h"
#include "stores/pool/pool_request.h"

#define POOL_CALL_PAUSE_MAX 250 /* msec between two queries */

/* The caller sets progress.request, progress.compared and `until`, and zeroes the rest. */
struct pool_call {
	struct pool_progress progress;
	msec until; /* the first answer from then on ends the call, even if its verdict is not final */
	enum {
		POOL_CALL_QUERIES,
		POOL_CALL_PROPOSES,
		POOL_CALL_MOVES, /* it queries another member */
		POOL_CALL_IS_OVER
	} step;
	msec resume_at;
	enum pool_verdict verdict; /* of the last answer */
	msec pause; /* the last one */
};

/* For `create`: returns those of the given settings that an existing store must have. */
struct store_settings pool_call_compared(const struct store_settings *given, bool if_absent);
void pool_call_on_answer(struct pool_call *call, msec now, const struct pool_answer *answer);
void pool_call_on_result(struct pool_call *call, msec now, enum error reason, struct bytes result);

/* After POOL_DONE for `create`: whether the store existed before, and an editable setting must be compared. */
bool pool_call_needs_settings(const struct pool_call *call);
/*
 * Returns the settings of a placed store. info: NULL if they were not read.
 * The record has the placement if the store names none, or if the store cannot be edited yet.
 */
struct store_settings pool_call_present(const struct pool_record *record, const struct store_info *info);

#endif
