/*
 * dialback.c - see dialback.h.
 */
#include "io/quic/dialback.h"

#include "io/quic/quic_internal.h"

#include <string.h>

#define REQUEST_INTERVAL (200 * NSEC_PER_MSEC)
#define RESULT_LIFETIME (300 * NSEC_PER_SEC)   /* firewall rules can change */
#define RETRY_INTERVAL (30 * NSEC_PER_SEC)     /* after DIALBACK_UNKNOWN */
#define PROBE_PERIOD (60 * NSEC_PER_SEC)
#define LOST_PROBES_MIN 2                      /* for DIALBACK_BLOCKED; a single loss proves nothing */

/* ---- requester ---- */

static void finish(struct dialback *dialback, enum dialback_result result)
{
	dialback->is_pending = false;
	dialback->result = result;
	dialback->retry_at = dialback->quic->now + (result == DIALBACK_UNKNOWN ? RETRY_INTERVAL : RESULT_LIFETIME);
	timers_cancel(dialback->quic->timers, &dialback->alarm);
}

static void on_timer(struct alarm *alarm, nsec now)
{
	struct dialback *dialback = ALARM_OF(alarm, struct dialback, alarm);
	struct quic *quic = dialback->quic;

	quic_tick(quic);
	if (dialback->requests == DIALBACK_PROBES_MAX) {
		finish(dialback, dialback->replies >= LOST_PROBES_MIN ? DIALBACK_BLOCKED : DIALBACK_UNKNOWN);
		return;
	}
	dialback->requests++;
	relay_send(quic, dialback->peer.byte, RELAY_DIALBACK, bytes_of(dialback->nonce, sizeof dialback->nonce));
	timers_set(quic->timers, alarm, now + REQUEST_INTERVAL);
}

void dialback_start(struct quic *quic, const struct id *peer)
{
	struct dialback *dialback = &quic->knocking;

	if (dialback->is_pending || quic_tick(quic) < dialback->retry_at)
		return;
	dialback->is_pending = true;
	dialback->requests = dialback->replies = 0;
	dialback->peer = *peer;
	quic_random(dialback->nonce, sizeof dialback->nonce);
	timers_set(quic->timers, &dialback->alarm, quic->now);
}

enum dialback_result dialback_result(const struct quic *quic)
{
	return quic->knocking.result;
}

void dialback_reset(struct quic *quic)
{
	finish(&quic->knocking, DIALBACK_UNKNOWN);
	quic->knocking.retry_at = 0;
	quic->knocking.seen.port = 0;
	quic->knocking.requests = 0;
}

bool dialback_observed(const struct quic *quic, const struct id *peer, struct address *out)
{
	const struct dialback *dialback = &quic->knocking;

	if (dialback->seen.port == 0 || !id_equal(&dialback->peer, peer))
		return false;
	*out = dialback->seen;
	return true;
}

static bool matches_nonce(const struct dialback *dialback, struct bytes payload, size_t size)
{
	return dialback->requests > 0 && payload.size == size &&
		memcmp(payload.data, dialback->nonce, DIALBACK_NONCE_SIZE) == 0;
}

void dialback_on_probe(struct quic *quic, struct bytes payload)
{
	if (matches_nonce(&quic->knocking, payload, DIALBACK_NONCE_SIZE))
		finish(&quic->knocking, DIALBACK_OPEN);
}

void dialback_on_reply(struct quic *quic, struct bytes payload)
{
	struct dialback *dialback = &quic->knocking;

	if (!matches_nonce(dialback, payload, DIALBACK_NONCE_SIZE + ADDRESS_WIRE_SIZE))
		return;
	dialback->replies++;
	dialback->seen = address_wire_get(payload.data + DIALBACK_NONCE_SIZE);
}

/* ---- responder ---- */

void dialback_on_request(struct quic *quic, struct relay_peer *requester, struct bytes nonce)
{
	uint8_t packet[RELAY_HEAD_SIZE + DIALBACK_NONCE_SIZE], reply[DIALBACK_NONCE_SIZE + ADDRESS_WIRE_SIZE];

	if (nonce.size != DIALBACK_NONCE_SIZE)
		return;
	if (quic->now >= requester->probes_since + PROBE_PERIOD) {
		requester->probes_since = quic->now;
		requester->probes = 0;
	}
	if (requester->probes == DIALBACK_PROBES_MAX)
		return;
	requester->probes++;
	relay_put_head(packet, RELAY_PROBE, quic->options.identity->public_key.byte);
	memcpy(packet + RELAY_HEAD_SIZE, nonce.data, nonce.size);
	memcpy(reply, nonce.data, nonce.size);
	address_wire_put(reply + DIALBACK_NONCE_SIZE, &requester->address);
	if (udp_send_apart(quic->udp, &requester->address, bytes_of(packet, sizeof packet)))
		relay_send_to(quic, requester, RELAY_PROBE_SENT, bytes_of(reply, sizeof reply));
}

void dialback_init(struct quic *quic)
{
	quic->knocking.quic = quic;
	quic->knocking.alarm.fire = on_timer;
}
