/*
 * consumer_group_reasons.c - why a consumer group delivers nothing, and which hosts its pause waits for.
 */
#include "streams/protocol/streams_internal.h"

/* At its limit, an ordered group has only records that others block. */
static bool has_ready_records(const struct crew *crew)
{
	if (!list_is_empty(&crew->ready) || !list_is_empty(&crew->suspects) || !list_is_empty(&crew->unloaded))
		return true;
	return crew->account->cursor < crew->producer->next && !(crew_is_ordered(crew) && crew_is_at_limit(crew));
}

static bool awaits_retry(const struct crew *crew)
{
	LIST_EACH_OF (const struct open_record, record, queue, &crew->resting)
		if (record->attempts > 0 || record->is_suspect)
			return true;
	return false;
}

static enum idle_reason reason_without_hold(const struct crew *crew)
{
	if (crew_is_paused(crew))
		return IDLE_FAILED;
	if (crew->producer->is_gathering || has_ready_records(crew))
		return IDLE_WITHHELD;
	if (awaits_retry(crew))
		return IDLE_BACKOFF;
	if (crew->held > 0 || !list_is_empty(&crew->dead))
		return IDLE_RUNNING;
	if (!list_is_empty(&crew->resting))
		return IDLE_DELAYED;
	if (crew->account->failed + crew->account->blocked > 0)
		return IDLE_FAILED;
	return crew_is_done(crew) ? IDLE_EMPTY : IDLE_RUNNING; /* the command of a lost link locks a key */
}

enum idle_reason crew_idle_reason(const struct crew *crew)
{
	enum idle_reason reason = reason_without_hold(crew);

	return crew->account->is_on_hold ? idle_reason_on_hold(reason) : reason;
}

void crew_report_reason(struct subscription *worker, msec now, struct outbox *out)
{
	enum idle_reason reason = crew_idle_reason(worker->crew);

	if (reason == worker->terms.reason || !(worker->link->skills & SKILL_V0_9))
		return;
	worker->terms.reason = reason;
	subscription_send(worker, now, stream_wire_idle(reason), out);
}

struct bytes crew_member_host(const struct subscription *worker)
{
	return bytes_of_text(worker->host);
}

void crew_list_running_hosts(const struct crew *crew, char list[HOST_LIST_SIZE])
{
	list[0] = '\0';
	crew_leases_list_hosts(crew, list);
	TABLE_EACH (const struct record_holder, holder, &crew->callers.leases.holders)
		host_list_add(list, bytes_of_text(holder->host));
	LIST_EACH_OF (const struct subscription, worker, member_place, &crew->members)
		if (worker->held_count > 0)
			host_list_add(list, crew_member_host(worker));
}
