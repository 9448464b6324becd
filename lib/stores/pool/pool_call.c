/* pool_call.c - see pool_call.h. */
#include "stores/pool/pool_call.h"

#include "stores/pool/pool_settings.h"

#define PAUSE_MIN 5 /* msec */

static void pause_call(struct pool_call *call, msec now)
{
	call->pause = call->pause == 0 ? PAUSE_MIN : msec_min(call->pause + call->pause / 4, POOL_CALL_PAUSE_MAX);
	call->resume_at = msec_min(now + call->pause, call->until);
}

/* The registry compares every field of the spec, including the defaults that the client has filled in. */
static enum pool_verdict judge_existing(const struct pool_call *call, const struct pool_record *record)
{
	const struct store_settings present = pool_settings_from_spec(&record->spec);

	if (store_settings_differences(&call->progress.compared, &present) & ~store_settings_with(SETTING_IS_EDITABLE))
		return POOL_DIFFERS;
	return record->phase == POOL_FOUNDING ? POOL_AWAITS_FOUNDERS : POOL_DONE;
}

struct store_settings pool_call_compared(const struct store_settings *given, bool if_absent)
{
	return store_settings_select(given, if_absent ? ~store_settings_with(SETTING_IS_EDITABLE) : UINT32_MAX);
}

static bool is_superseded(const struct pool_request *request, const struct pool_record *record)
{
	return request->edit_index != 0 && record->index >= request->edit_index && request->spec.replicas != 0 &&
		record->spec.replicas != request->spec.replicas;
}

void pool_call_on_answer(struct pool_call *call, msec now, const struct pool_answer *answer)
{
	call->verdict = pool_progress_on_answer(&call->progress, answer);
	if (call->verdict == POOL_DIFFERS && call->progress.request.verb == POOL_CREATE)
		call->verdict = judge_existing(call, &answer->record[0]);
	if ((call->verdict == POOL_AWAITS_MOVES || call->verdict == POOL_DONE) && answer->records > 0 &&
		is_superseded(&call->progress.request, &answer->record[0]))
		call->verdict = POOL_IS_SUPERSEDED;
	call->resume_at = now;
	call->step = POOL_CALL_QUERIES;
	if (pool_verdict_is_final(call->verdict) || now >= call->until)
		call->step = POOL_CALL_IS_OVER;
	else if (call->verdict == POOL_NEEDS_CHANGE)
		call->step = POOL_CALL_PROPOSES;
	else if (call->verdict == POOL_ASK_ANOTHER)
		call->step = POOL_CALL_MOVES;
	else if (call->verdict != POOL_FOUND)
		pause_call(call, now);
}

void pool_call_on_result(struct pool_call *call, msec now, enum error reason, struct bytes result)
{
	pool_progress_on_result(&call->progress, reason, result);
	call->step = POOL_CALL_QUERIES;
	pause_call(call, now);
}

bool pool_call_needs_settings(const struct pool_call *call)
{
	return call->progress.change != PROGRESS_APPLIED &&
		(call->progress.compared.named & store_settings_with(SETTING_IS_EDITABLE)) != 0;
}

struct store_settings pool_call_present(const struct pool_record *record, const struct store_info *info)
{
	struct store_settings present = pool_settings_from_spec(&record->spec);

	if (info) {
		const struct store_settings in_force = store_settings_select(&info->settings,
			info->is_editable ? UINT32_MAX : ~store_settings_with(SETTING_IS_PLACED));

		store_settings_apply(&present, &in_force);
	}
	return present;
}
