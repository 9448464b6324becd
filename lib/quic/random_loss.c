/*
 * random_loss.c - see random_loss.h.
 */
#include "quic/random_loss.h"

#define LARGE_PACKET 1000 /* bytes; acknowledgements are smaller */
#define SAMPLE_PACKETS_MIN 200
#define SAMPLE_TIME_MIN 1000 /* msec */
#define SAMPLE_ROUND_TRIPS_MIN 20
#define LOSS_PERCENT_MIN 2
#define LOSS_PERCENT_MAX 20 /* more indicates an outage or overload */
#define JITTER 5            /* msec */

/* ngtcp2 1.11 does not report losses, but a large packet with little new data is almost always a retransmission. */
void random_loss_sent(struct random_loss *loss, msec now, size_t size, size_t fresh)
{
	if (size < LARGE_PACKET)
		return;
	if (loss->sent++ == 0)
		loss->since = now;
	loss->resent += fresh < size / 2;
}

bool random_loss_check(struct random_loss *loss, msec now, struct random_loss_rtt rtt)
{
	if (loss->sent < SAMPLE_PACKETS_MIN || now - loss->since < msec_max(SAMPLE_TIME_MIN, SAMPLE_ROUND_TRIPS_MIN * rtt.min))
		return false;
	bool is_lossy = 100 * loss->resent > LOSS_PERCENT_MIN * loss->sent &&
		100 * loss->resent <= LOSS_PERCENT_MAX * loss->sent;
	bool has_queue = rtt.smoothed > rtt.min + rtt.min / 2 + JITTER;
	bool restarts = loss->is_steady && is_lossy && !has_queue;

	*loss = (struct random_loss){.is_steady = !restarts};
	return restarts;
}
