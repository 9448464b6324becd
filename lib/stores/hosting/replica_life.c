/* replica_life.c - opens, retries and closes replicas; see replica_life.h. */
#include "stores/hosting/replica_life_internal.h"

#include "core/base/backoff.h"
#include "core/base/memory_account.h"
#include "core/base/minmax.h"

static constexpr msec ROOM_CHECK_EVERY = 10000; /* for a replica that did not fit */

static const struct backoff open_backoff = {.min = LIFE_RETRY_MIN, .max = 300000, .growth_percent = 100};

static bool stays_closed(const struct replica_life *life)
{
	return life->is_drained || life->handover.is_done || life->host->drain == DRAIN_COMPLETE;
}

/* ---- retries ---- */

static void wait_for_memory(struct replica_life *life, msec now)
{
	const struct list *lives = &life->host->lives;
	bool retries = life->shortage.phase == SHORTAGE_LOAD && !life->opens_alone && lives->next != lives->prev;

	life->opens_alone = retries;
	life->must_join |= life->shortage.phase != SHORTAGE_NEW;
	life->phase = retries ? LIFE_CLOSED : LIFE_TOO_LARGE;
	life->backoff = open_backoff.min;
	life->retry_at = retries ? now : now + ROOM_CHECK_EVERY;
	life->host->ops->report(life, NEWS_CHANGED);
}

/* Each retry needs more room than the last attempt had, so there is no loop. */
static void check_room(struct replica_life *life, msec now)
{
	uint64_t lacked = u64_max(life->shortage.needed, life->shortage.room);

	if (life->host->ops->state_room(life) > lacked + lacked / 8)
		life->phase = LIFE_CLOSED;
	else
		life->retry_at = now + ROOM_CHECK_EVERY;
}

static void retry_later(struct replica_life *life, msec now)
{
	if (life->shortage.phase != SHORTAGE_NONE) {
		wait_for_memory(life, now);
		return;
	}
	life->phase = LIFE_CLOSED;
	life->backoff = backoff_next(&open_backoff, life->backoff);
	life->retry_at = now + life->backoff;
	life->host->ops->report(life, NEWS_RETRIES);
}

/* The old options may be the reason why the replica is not open. */
static void correct(struct replica_life *life, msec now)
{
	life->host->ops->correct(life);
	life->has_correction = false;
	life->phase = LIFE_CLOSED;
	life->retry_at = now;
	life->host->ops->report(life, NEWS_CHANGED);
}

/* ---- opening and closing ---- */

/* Each open needs a thread, buffers, and a child process while the data is verified. */
static bool may_open(const struct replica_life *life)
{
	const struct life_host *host = life->host;

	if (life->phase != LIFE_CLOSED || stays_closed(life) || host->opening >= host->opening_max)
		return false;
	return host->buffered == 0 || (!life->opens_alone && host->ops->buffer_room(life) >= LIFE_OPEN_SIZE);
}

static void begin_open(struct replica_life *life, msec now)
{
	struct life_host *host = life->host;

	life->shortage = (struct memory_shortage){};
	enum life_owner owner = host->ops->find_owner(life);

	if (owner == OWNER_IS_RUNNING) {
		retry_later(life, now);
		return;
	}
	if (owner == OWNER_IS_OTHER) {
		life->phase = LIFE_TAKEN_OVER;
		host->ops->report(life, NEWS_CHANGED);
		return;
	}
	life->phase = LIFE_OPENING;
	life->slow_at = now + HEALTH_PATIENCE;
	host->opening++;
	host->buffered++;
	if (life->backoff == 0)
		host->ops->report(life, NEWS_CHANGED);
	if (!host->ops->open(life))
		replica_life_on_open(life, now, false);
}

/* An open that hangs must not keep the other replicas closed. */
static void release_buffers(struct replica_life *life)
{
	life->host->buffered -= life->slow_at != MSEC_NEVER;
	life->slow_at = MSEC_NEVER;
}

static void advance_takeover(struct replica_life *life, msec now)
{
	enum life_takeover result = life->host->ops->advance_takeover(life, now);

	if (result == TAKEOVER_WAITS)
		return;
	life->must_join = result == TAKEOVER_FOUND_HISTORY;
	life->phase = LIFE_CLOSED;
}

/* Returns false if the replica is not configured, and was therefore removed. */
static bool close_replica(struct replica_life *life, msec now)
{
	bool has_failed = life->phase == LIFE_HALTED;

	life->host->ops->close(life);
	life->phase = LIFE_CLOSED;
	life->retry_at = now + open_backoff.min;
	if (!life->is_configured)
		list_remove(&life->place);
	else if (has_failed)
		retry_later(life, now);
	return life->is_configured;
}

/* ---- the host ---- */

void life_host_init(struct life_host *host, const struct life_ops *ops, size_t opening_max)
{
	ASSERT(opening_max > 0);
	*host = (struct life_host){.ops = ops, .opening_max = opening_max};
	list_init(&host->lives);
}

void life_host_set_drain(struct life_host *host, enum drain_mode mode)
{
	if (mode == host->drain)
		return;
	host->drain = mode;
	LIST_EACH_OF (struct replica_life, life, place, &host->lives) {
		if (mode == DRAIN_OFF)
			life->is_drained = false;
		if (replica_life_is_untried(life))
			host->ops->report(life, NEWS_CHANGED);
	}
}

bool life_host_has_tried(const struct life_host *host)
{
	LIST_EACH_OF (const struct replica_life, life, place, &host->lives)
		if (life->phase == LIFE_OPENING || (life->phase == LIFE_CLOSED && life->backoff == 0 && !stays_closed(life)))
			return false;
	return true;
}

/* ---- the configuration and the pool ---- */

void replica_life_init(struct replica_life *life, struct life_host *host, enum life_source source, void *driver)
{
	*life = (struct replica_life){.host = host, .driver = driver, .source = source, .is_configured = true};
	list_append(&host->lives, &life->place);
}

void replica_life_drop_line(struct replica_life *life)
{
	life->is_configured = life->source != SOURCE_LINE;
}

void replica_life_keep_line(struct replica_life *life, bool has_other_options)
{
	ASSERT(life->source == SOURCE_LINE);
	life->is_configured = true;
	life->has_correction = has_other_options && !replica_life_is_open(life);
}

void replica_life_on_reload(struct replica_life *life, msec now)
{
	life->removal = (struct group_removal){};
	if (life->phase != LIFE_TOO_LARGE || !life->is_configured)
		return;
	/* Data on disk always opens. So each retry of a store that grew could add to it, until it takes the whole limit. */
	if (life->shortage.phase == SHORTAGE_GROWTH &&
		life->shortage.needed > life->host->ops->state_room(life) + MEMORY_HEADROOM / 4)
		return;
	life->phase = LIFE_CLOSED;
	life->retry_at = now;
}

void replica_life_adopt(struct replica_life *life, msec now)
{
	ASSERT(life->source == SOURCE_LINE);
	life->source = SOURCE_PLACED;
	life->is_configured = true;
	life->has_correction = false;
	life->removal = (struct group_removal){};
	if (life->phase == LIFE_CLOSED)
		life->retry_at = msec_min(life->retry_at, now);
}

void replica_life_set_founded(struct replica_life *life, bool is_moving)
{
	life->source = is_moving ? SOURCE_MOVING : SOURCE_PLACED;
	life->must_join = true;
}

void replica_life_hand_over(struct replica_life *life, msec now, uint8_t voters)
{
	life->handover = (struct group_handover){.voters = voters, .began_at = now};
}

bool replica_life_discard(struct replica_life *life, msec now)
{
	if (life->phase == LIFE_OPENING)
		return false;
	life->is_configured = false;
	life->phase = LIFE_OVER;
	return !close_replica(life, now);
}

/* ---- events ---- */

void replica_life_on_open(struct replica_life *life, msec now, bool is_done)
{
	ASSERT(life->phase == LIFE_OPENING);
	life->host->opening--;
	release_buffers(life);
	if (!is_done) {
		retry_later(life, now);
		return;
	}
	life->phase = LIFE_SERVED;
	life->has_correction = life->opens_alone = false;
}

void replica_life_on_online(struct replica_life *life)
{
	life->backoff = 0;
}

void replica_life_on_end(struct replica_life *life, enum life_end end)
{
	life->must_join |= end == END_DISK_FAILED;
	life->phase = end == END_LEFT ? LIFE_OVER : LIFE_HALTED;
}

bool replica_life_turn(struct replica_life *life, msec now)
{
	if (!life->is_configured)
		replica_life_advance_removal(life, now);
	if ((life->phase == LIFE_OVER || life->phase == LIFE_HALTED) && !close_replica(life, now))
		return false;
	if (life->phase == LIFE_TOO_LARGE && life->has_correction)
		life->phase = LIFE_CLOSED;
	if (life->phase == LIFE_TOO_LARGE && now >= life->retry_at)
		check_room(life, now);
	if (life->has_correction && !replica_life_is_queued(life) &&
		(life->phase == LIFE_CLOSED || life->phase == LIFE_TAKEN_OVER))
		correct(life, now);
	if (now >= life->retry_at && may_open(life))
		begin_open(life, now);
	if (life->phase == LIFE_OPENING && now >= life->slow_at) {
		release_buffers(life);
		life->host->ops->report(life, NEWS_SLOW);
	}
	if (life->phase == LIFE_TAKEN_OVER)
		advance_takeover(life, now);
	if (life->is_configured && replica_life_is_served(life))
		replica_life_advance_drain(life, now);
	return true;
}

msec replica_life_deadline(const struct replica_life *life)
{
	if (life->phase == LIFE_TOO_LARGE || may_open(life))
		return life->retry_at;
	if (life->phase == LIFE_OPENING)
		return life->slow_at;
	if (!replica_life_is_served(life))
		return MSEC_NEVER;
	if (!life->is_configured)
		return life->removal.due;
	return replica_life_hands_over(life, life->host->drain == DRAIN_FORCED) ? life->handover.due : MSEC_NEVER;
}

/* ---- queries ---- */

bool replica_life_is_open(const struct replica_life *life)
{
	return life->phase >= LIFE_SERVED;
}

bool replica_life_is_served(const struct replica_life *life)
{
	return life->phase == LIFE_SERVED && life->host->ops->has_group(life);
}

bool replica_life_is_steady(const struct replica_life *life)
{
	return life->phase == LIFE_SERVED && life->is_configured && life->host->drain == DRAIN_OFF;
}

bool replica_life_is_untried(const struct replica_life *life)
{
	return life->phase == LIFE_CLOSED && life->retry_at == 0;
}

bool replica_life_is_queued(const struct replica_life *life)
{
	return replica_life_is_untried(life) && !stays_closed(life);
}

bool replica_life_is_placed(const struct replica_life *life)
{
	return life->source == SOURCE_PLACED || life->source == SOURCE_MOVING;
}

bool replica_life_lacks_vote(const struct replica_life *life)
{
	return life->phase == LIFE_TOO_LARGE && life->shortage.has_no_vote;
}

/* A replica that has failed stays so through its retries, until it is online again. */
enum replica_fitness replica_life_fitness(const struct replica_life *life)
{
	if (life->phase == LIFE_TOO_LARGE)
		return REPLICA_LACKS_ROOM;
	return life->phase == LIFE_TAKEN_OVER || life->backoff > 0 ? REPLICA_FAILS : REPLICA_IS_FIT;
}

enum pool_departure replica_life_departure(const struct replica_life *life)
{
	if (!life->handover.is_done)
		return life->is_drained ? DEPARTURE_RELEASED : DEPARTURE_NONE;
	return life->phase == LIFE_CLOSED ? DEPARTURE_DONE : DEPARTURE_UNDER_WAY;
}
