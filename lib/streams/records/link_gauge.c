/* link_gauge.c - see link_gauge.h. */
#include "streams/records/link_gauge.h"

#include "core/base/minmax.h"
#include "core/wire/limits.h"

#define QUEUE_TIME 4 /* msec of the link's rate; about twice the time to compress a large batch */
#define QUEUE_MIN ((uint64_t)32 * KIB) /* bytes */
#define BURST_BYTES ((uint64_t)512 * KIB) /* more than a typical traffic shaper lets through at once */
#define START_BYTES ((uint64_t)320 * KIB) /* just past a burst of 256 KiB; a fast link loses the time to compress them */
#define BURST_RESULTS 12 /* limits that start for batches that shrink to almost nothing */
#define SAMPLE_TIME 2 /* msec; the least for a sample */
#define SUSTAINED_BYTES (8 * BURST_BYTES)
#define TRIAL_BYTES (2 * SUSTAINED_BYTES)
/* Msec. If busy hosts slow a fast link down, compression would slow it further, and so keep itself going. */
#define FAST_MEMORY 2000
#define RATE_MEMORY 250 /* msec of lower samples in which the rate falls to about a third */
#define FAILURES_PER_SKIP 8 /* so after incompressible batches, at most an eighth as many compressible ones stay plain */
#define SKIPS_MAX 31

void link_gauge_send(struct link_gauge *gauge, size_t size, enum link_message_form form)
{
	gauge->sent += size;
	if (gauge->phase == LINK_AWAITS_BATCH)
		gauge->phase = LINK_BETWEEN_BATCHES;
	/* A link that has run dry during the compression must not look busy because of the result. */
	if (form != LINK_COMPRESSED || gauge->waiting > 0)
		gauge->waiting += size;
	if (form == LINK_PLAIN) {
		gauge->skips = u64_less(gauge->skips, 1);
		return;
	}
	gauge->results += form == LINK_COMPRESSED;
	gauge->failures = form == LINK_COMPRESSED ? 0 : gauge->failures + 1;
	gauge->skips = u64_min(gauge->failures / FAILURES_PER_SKIP, SKIPS_MAX);
}

/* Returns the sample and starts a new one, if it now has `size` bytes. Otherwise returns zero. */
static struct link_sample extend(struct link_sample *sample, struct link_sample more, uint64_t size)
{
	struct link_sample sum = {sample->bytes + more.bytes, sample->time + more.time}, none = {};
	bool is_complete = sum.bytes >= size && sum.time >= SAMPLE_TIME;

	*sample = is_complete ? none : sum;
	return is_complete ? sum : none;
}

static void add_sample(struct link_gauge *gauge, msec time, size_t bytes)
{
	struct link_sample recent = extend(&gauge->recent, (struct link_sample){bytes, time}, BURST_BYTES);
	struct link_sample sustained = extend(&gauge->sustained, (struct link_sample){bytes, time}, SUSTAINED_BYTES);
	uint64_t elapsed = (uint64_t)recent.time;

	if (elapsed > 0)
		gauge->rate = u64_max(recent.bytes / elapsed, u64_less(gauge->rate, gauge->rate * elapsed / RATE_MEMORY));
	gauge->fast_for = msec_max(gauge->fast_for - time, 0);
	if (sustained.time > 0 && sustained.bytes / (uint64_t)sustained.time >= LINK_GAUGE_FAST)
		gauge->fast_for = FAST_MEMORY;
}

void link_gauge_report(struct link_gauge *gauge, msec now, const struct link_load *load)
{
	if (gauge->busy_at != 0)
		add_sample(gauge, now - gauge->busy_at, load->acknowledged);
	gauge->acknowledged = u64_min(gauge->acknowledged + load->acknowledged, gauge->sent);
	gauge->busy_at = gauge->acknowledged < gauge->sent ? now : 0;
	gauge->waiting = load->waiting;
	if (load->awaits_receiver)
		gauge->paused_until = gauge->acknowledged + WINDOW_LINK;
}

/* A new link must be clearly slow, or its first samples are of plain batches. Later, `rate` may err upwards by a sixth. */
static bool may_be_fast(const struct link_gauge *gauge)
{
	uint64_t rate_max = gauge->acknowledged < TRIAL_BYTES ? LINK_GAUGE_FAST / 3 : LINK_GAUGE_FAST / 6 * 7;

	return gauge->fast_for > 0 || gauge->rate >= rate_max;
}

static bool has_queue(const struct link_gauge *gauge)
{
	/* At the start, an empty queue may only be the effect of a shaper's burst. */
	if (gauge->phase != LINK_UNHELD && gauge->sent < START_BYTES && gauge->results < BURST_RESULTS)
		return true;
	return gauge->waiting >= (gauge->phase == LINK_AWAITS_BATCH ? 1 : u64_max(QUEUE_MIN, gauge->rate * QUEUE_TIME));
}

bool link_gauge_awaits_compression(struct link_gauge *gauge)
{
	if (may_be_fast(gauge) || gauge->acknowledged < gauge->paused_until || gauge->skips > 0 || !has_queue(gauge))
		return false;
	gauge->phase = LINK_AWAITS_BATCH;
	return true;
}

void link_gauge_note_empty(struct link_gauge *gauge)
{
	gauge->phase = LINK_UNHELD;
}
