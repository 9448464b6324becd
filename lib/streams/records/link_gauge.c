/* link_gauge.c - see link_gauge.h. */
#include "streams/records/link_gauge.h"

#include "core/base/minmax.h"
#include "core/wire/limits.h"

#define QUEUE_TIME 4 /* msec of the link's rate; about twice the time to compress a large batch */
#define QUEUE_MIN ((uint64_t)32 * KIB) /* bytes */
#define BURST_BYTES ((uint64_t)512 * KIB) /* more than a typical traffic shaper lets through at once */
#define BURST_RESULTS 12 /* limits that start for batches that shrink to almost nothing */
#define SAMPLE_TIME 2 /* msec; a sample also has BURST_BYTES */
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

static void add_sample(struct link_gauge *gauge, msec time, size_t bytes)
{
	gauge->sample_time += time;
	gauge->sample_bytes += bytes;
	if (gauge->sample_bytes < BURST_BYTES || gauge->sample_time < SAMPLE_TIME)
		return;
	uint64_t elapsed = (uint64_t)gauge->sample_time;

	gauge->rate = u64_max(gauge->sample_bytes / elapsed, u64_less(gauge->rate, gauge->rate * elapsed / RATE_MEMORY));
	gauge->sample_bytes = 0;
	gauge->sample_time = 0;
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

static bool has_queue(const struct link_gauge *gauge)
{
	/* At the start, an empty queue may only be the effect of a shaper's burst. */
	if (gauge->phase != LINK_UNHELD && gauge->sent < BURST_BYTES && gauge->results < BURST_RESULTS)
		return true;
	return gauge->waiting >= (gauge->phase == LINK_AWAITS_BATCH ? 1 : u64_max(QUEUE_MIN, gauge->rate * QUEUE_TIME));
}

bool link_gauge_awaits_compression(struct link_gauge *gauge)
{
	if (gauge->rate >= LINK_GAUGE_FAST || gauge->acknowledged < gauge->paused_until || gauge->skips > 0 ||
		!has_queue(gauge))
		return false;
	gauge->phase = LINK_AWAITS_BATCH;
	return true;
}

void link_gauge_note_empty(struct link_gauge *gauge)
{
	gauge->phase = LINK_UNHELD;
}
