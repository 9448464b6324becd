/*
 * leader_memory.c - keeps the data that the leaders of a process hold for their consumers within its memory pool.
 *
 * The cache and the pages of readers can be read again, so they are dropped as the pool fills. Data in flight cannot be
 * dropped. Each link therefore has a window, and all windows share a quarter of the pool. A record that is larger than the
 * window needs a permit. Permits are granted in order, and returned when the transport has acknowledged the record. A consumer
 * with a blocked output gets none, because its transport could not accept the record. A consumer that still stalls with a
 * permit while others wait is disconnected, and resumes when it connects again.
 */
#include "streams/protocol/leader.h"

#include "core/base/memory_shares.h"
#include "core/base/minmax.h"
#include "core/wire/limits.h"
#include "streams/protocol/streams_internal.h"

/* Fractions of the pool. */
#define CACHE_ROOM 2 /* with less room, caches shrink, and readers that do not advance lose their pages */
#define PAGES_ROOM 4 /* with less room, pages and copies of records are dropped */

#define WINDOW_MIN (16u * KIB)
#define RECEIVE_WINDOW_MIN (WINDOW_LINK / 2) /* a receiver extends its window only when half of it is used */
#define PICKING_MAX (64u * KIB) /* of the filter's buffer are kept between turns */

/* In msec. */
#define SWEEP_EVERY 100
#define STALL_MAX 2000
#define IDLE_AFTER 30000

void leader_set_account(struct producer *producer, struct memory_account *account)
{
	ASSERT(producer->options.is_leader && receiver_count(producer) == 0 && crew_after(producer, NULL) == NULL);
	producer->memory = account;
	memory_claim_init(&producer->fixed_claim, account, CLAIM_FIXED, NULL);
}

/* ---- data that can be read again ---- */

static bool has_room(const struct memory_account *account, unsigned fraction)
{
	return memory_account_room(account) > memory_account_pool(account) / fraction;
}

bool leader_memory_is_short(const struct memory_account *account)
{
	return account != NULL && !has_room(account, PAGES_ROOM);
}

void leader_memory_trim_cache(struct producer *producer)
{
	while (producer->backlog.bytes > 0 && !has_room(producer->memory, CACHE_ROOM))
		backlog_drop_oldest(&producer->backlog);
}

void leader_memory_drop_page(const struct producer *producer, struct record_cursor *page)
{
	if (page->message != NULL && leader_memory_is_short(producer->memory))
		record_cursor_fini(page);
}

/* ---- windows ---- */

uint64_t leader_memory_share(const struct producer *producer)
{
	uint64_t pool = memory_account_pool(producer->memory);

	return pool == UINT64_MAX ? pool : pool / MEMORY_CONSUMERS_SHARE / u64_max(producer->streams->links.count, 1);
}

/* Stalled links keep what they got while the shares were larger, so a window is also at most half of what the others leave. */
size_t leader_memory_window(const struct subscription *subscription)
{
	const struct producer *producer = subscription->producer;
	size_t most = LINK_OUTSTANDING_MAX + subscription->link->growth;

	if (producer->memory == NULL)
		return most;
	uint64_t others = producer->streams->in_flight - subscription->outstanding;
	uint64_t left = u64_less(memory_account_pool(producer->memory) / MEMORY_CONSUMERS_SHARE, others);
	uint64_t window = u64_min(leader_memory_share(producer), u64_min(left, memory_account_room(producer->memory)) / 2);

	return u64_min(u64_max(window, WINDOW_MIN), most);
}

/* ---- permits ---- */

static void wake_first(struct streams *streams)
{
	if (list_is_empty(&streams->permit_queue))
		return;
	struct subscription *first = LIST_OF(streams->permit_queue.next, struct subscription, permit.place);

	if (memory_claim_is_due(&first->permit.claim))
		stream_timer_set(streams, &first->pace_timer, 0);
}

/* The claim is never small, because hundreds of small claims would not wait for each other. */
static bool claim_permit(struct subscription *subscription, uint64_t size)
{
	struct send_permit *permit = &subscription->permit;
	struct streams *streams = subscription->producer->streams;
	uint64_t queue_max = memory_account_pool(subscription->producer->memory) / MEMORY_PERMITS_SHARE;

	if (!memory_claim_request(&permit->claim, u64_max(size, MEMORY_SMALL + 1), queue_max)) {
		if (permit->state != PERMIT_WANTED)
			list_append(&streams->permit_queue, &permit->place);
		permit->state = PERMIT_WANTED;
		return false;
	}
	if (permit->state == PERMIT_WANTED)
		list_remove(&permit->place);
	permit->state = PERMIT_GRANTED;
	permit->stalled_since = 0;
	wake_first(streams);
	return true;
}

bool permit_request(struct subscription *subscription, size_t size)
{
	struct send_permit *permit = &subscription->permit;

	ASSERT(permit->state != PERMIT_USED);
	if (subscription->producer->memory == NULL || size <= subscription->window)
		return true;
	if (permit->state != PERMIT_GRANTED)
		return claim_permit(subscription, size);
	memory_claim_set(&permit->claim, u64_max(permit->claim.bytes, size)); /* it may have waited for another record */
	return true;
}

bool permit_request_when_ready(struct subscription *subscription, size_t size)
{
	uint64_t unacknowledged = subscription->tally.bytes - subscription->permit.acknowledged_bytes;

	if (subscription->crew != NULL)
		unacknowledged = subscription->held_bytes;
	if (subscription->producer->memory == NULL || size <= subscription->window ||
		unacknowledged + size <= RECEIVE_WINDOW_MIN)
		return permit_request(subscription, size);
	permit_release(subscription);
	subscription->permit.state = PERMIT_DEFERRED;
	return false;
}

bool permit_is_pending(const struct subscription *subscription)
{
	return subscription->permit.state != PERMIT_NONE && subscription->permit.state != PERMIT_GRANTED;
}

void permit_release(struct subscription *subscription)
{
	struct send_permit *permit = &subscription->permit;

	if (permit->state == PERMIT_WANTED)
		list_remove(&permit->place);
	permit->state = PERMIT_NONE;
	memory_claim_cancel(&permit->claim);
	memory_claim_set(&permit->claim, 0);
	wake_first(subscription->producer->streams);
}

void permit_release_unused(struct subscription *subscription)
{
	if (subscription->permit.state == PERMIT_GRANTED &&
		!(subscription->crew != NULL ? subscription->crew->asks : subscription->asks))
		permit_release(subscription);
}

void permit_resume(struct subscription *subscription, msec now, struct outbox *out)
{
	if (subscription->permit.state != PERMIT_WANTED || !claim_permit(subscription, subscription->permit.claim.wanted))
		return;
	if (subscription->crew != NULL)
		crew_feed(subscription->crew, now, out);
}

/* Takes the permit from a consumer that stalls while others wait. Returns whether that has ended the subscription. */
static bool revoke_stalled(struct subscription *subscription, msec now, struct outbox *out)
{
	struct send_permit *permit = &subscription->permit;

	if (permit->state != PERMIT_GRANTED && permit->state != PERMIT_USED)
		return false;
	if (now - permit->stalled_since < STALL_MAX || list_is_empty(&subscription->producer->streams->permit_queue))
		return false;
	if (permit->state == PERMIT_GRANTED) { /* its record may be unreadable */
		permit_release(subscription);
		return false;
	}
	subscription_close(subscription, now, (struct departure){.reason = ERROR_CANCELLED, .is_ours = true}, out);
	return true;
}

/* ---- each turn ---- */

static uint64_t fixed_size(const struct producer *producer)
{
	uint64_t filters = 0;

	for (size_t i = 0; i < receiver_count(producer); i++)
		filters += criteria_memory(receiver_at(producer, i)->criteria);
	return filters + sizeof *producer + sizeof *producer->past + producer->write_times.capacity * 2 * sizeof(uint64_t) +
		producer->served.capacity * sizeof *producer->served.slot +
		receiver_count(producer) * (sizeof(struct subscription) + sizeof(struct stream_link));
}

static void sweep_page(const struct producer *producer, struct record_cursor *page, bool has_advanced)
{
	if (!has_room(producer->memory, has_advanced ? PAGES_ROOM : CACHE_ROOM))
		record_cursor_fini(page);
}

static void sweep(struct producer *producer, msec now, struct outbox *out)
{
	bool has_closed = false;

	if (now - producer->written_at >= IDLE_AFTER)
		backlog_fini(&producer->backlog);
	leader_memory_trim_cache(producer);
	for (size_t i = receiver_count(producer); i-- > 0;) {
		struct subscription *subscription = receiver_at(producer, i);

		sweep_page(producer, &subscription->excerpt, subscription->permit.stalled_since == 0);
		if (subscription->permit.stalled_since == 0)
			subscription->permit.stalled_since = now;
		has_closed |= revoke_stalled(subscription, now, out);
	}
	if (has_closed)
		producer_admit(producer, now, out);
	for (struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew)) {
		sweep_page(producer, &crew->fresh, crew->turns != crew->swept_turns);
		crew->swept_turns = crew->turns;
		crew_memory_settle(crew);
	}
	memory_claim_set(&producer->fixed_claim, fixed_size(producer));
	producer->swept_at = now;
}

msec leader_release_memory(struct producer *producer, msec now, struct outbox *out)
{
	if (producer->picking.records.capacity > PICKING_MAX)
		buffer_fini(&producer->picking.records);
	if (now - producer->swept_at >= SWEEP_EVERY)
		sweep(producer, now, out);
	wake_first(producer->streams);
	if (receiver_count(producer) == 0 || list_is_empty(&producer->streams->permit_queue))
		return MSEC_NEVER;
	return producer->swept_at + SWEEP_EVERY;
}
