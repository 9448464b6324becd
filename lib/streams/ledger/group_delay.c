/* group_delay.c - see group_delay.h. */
#include "streams/ledger/group_delay.h"

#include "streams/ledger/ledger.h"

static bool has_waited(const struct group_delay_timer *timer, msec now, msec least)
{
	return timer->state == DELAY_TIMER_WAITING && now - timer->since >= msec_max(least, 2 * timer->slowest);
}

void group_delay_acknowledge(struct group_delay_timer *timer, msec assigned_at)
{
	timer->since = timer->state == DELAY_TIMER_ACKNOWLEDGED ? msec_min(timer->since, assigned_at) : assigned_at;
	timer->state = DELAY_TIMER_ACKNOWLEDGED;
}

void group_delay_update(struct group_delay_timer *timer, msec now, bool has_work)
{
	if (timer->state == DELAY_TIMER_ACKNOWLEDGED)
		timer->slowest = msec_max(timer->slowest, now - timer->since);
	if (timer->state != DELAY_TIMER_WAITING)
		timer->since = now;
	timer->state = has_work ? DELAY_TIMER_WAITING : DELAY_TIMER_IDLE;
}

struct group_delay group_delay_judge(const struct account *account, msec now, const struct group_load *load)
{
	const struct group_delay_timer *timer = &account->delay;
	const struct open_record *oldest = NULL;
	size_t runnable = account->mode.order == ORDER_NONE ? account->open_count : account->keys.queues.count;

	if (account->presence != PRESENCE_CONNECTED || account->is_on_hold)
		return (struct group_delay){.kind = DELAY_NONE};
	if (load->is_full && account->mode.order != ORDER_TOTAL && account->waiting.count > 0 &&
		account->waiting.count + account->blocked > runnable / 2)
		return (struct group_delay){DELAY_WAITING_LIMIT, account_offset(account), account->waiting.count};
	if (load->is_full && account_kept(account) > 0 && account_kept(account) == account->open_count)
		return (struct group_delay){DELAY_FAILED_LIMIT, account->cursor, account->open_count};
	if (load->is_full && account->mode.order == ORDER_BY_KEY && account->keys.queues.count == 1 &&
		(account->blocked > 0 || has_waited(timer, now, GROUP_DELAY_KEY_AFTER)))
		return (struct group_delay){DELAY_KEY_LIMIT, account_offset(account), account->open_count};
	LIST_EACH (node, &account->open) {
		const struct open_record *record = open_record_of(node);

		if (record->is_parked || record->block != BLOCK_NONE ||
			(load->attempts_max > 0 && record->attempts >= load->attempts_max))
			continue;
		if (record->attempts >= GROUP_DELAY_ATTEMPTS)
			return (struct group_delay){DELAY_RETRYING, record->offset, record->attempts};
		oldest = oldest != NULL ? oldest : record;
	}
	if (oldest != NULL && load->waiting > 0 && has_waited(timer, now, GROUP_DELAY_AFTER))
		return (struct group_delay){DELAY_NO_PROGRESS, oldest->offset, (uint64_t)(now - timer->since) / 1000};
	return (struct group_delay){.kind = DELAY_NONE};
}
