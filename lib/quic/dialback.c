/*
 * dialback.c - see dialback.h.
 */
#include "quic/dialback.h"

#include "quic/quic_internal.h"

#include <string.h>

#define ASK_PACE (200 * NSEC_PER_MSEC)
#define AGAIN_AFTER (300 * NSEC_PER_SEC)    /* firewall rules can change */
#define AGAIN_SOON (30 * NSEC_PER_SEC)      /* after DIALBACK_UNKNOWN */
#define KNOCKS_PERIOD (60 * NSEC_PER_SEC)
#define SURE 2         /* for DIALBACK_BLOCKED; a single loss proves nothing */

/* ---- requester ---- */

static void conclude(struct knocking *knocking, enum knock_verdict verdict)
{
	knocking->is_asking = false;
	knocking->verdict = verdict;
	knocking->again_at = knocking->quic->now + (verdict == KNOCK_UNKNOWN ? AGAIN_SOON : AGAIN_AFTER);
	timers_cancel(knocking->quic->timers, &knocking->alarm);
}

static void on_pace(struct alarm *alarm, nsec now)
{
	struct knocking *knocking = ALARM_OF(alarm, struct knocking, alarm);
	struct quic *quic = knocking->quic;

	quic_tick(quic);
	if (knocking->asked == KNOCKS_MAX) {
		conclude(knocking, knocking->told >= SURE ? KNOCK_CLOSED : KNOCK_UNKNOWN);
		return;
	}
	knocking->asked++;
	relay_send(quic, knocking->peer.byte, RELAY_ASK, bytes_of(knocking->code, sizeof knocking->code));
	timers_set(quic->timers, alarm, now + ASK_PACE);
}

void knock_begin(struct quic *quic, const struct id *peer)
{
	struct knocking *knocking = &quic->knocking;

	if (knocking->is_asking || quic_tick(quic) < knocking->again_at)
		return;
	knocking->is_asking = true;
	knocking->asked = knocking->told = 0;
	knocking->peer = *peer;
	quic_random(knocking->code, sizeof knocking->code);
	timers_set(quic->timers, &knocking->alarm, quic->now);
}

enum knock_verdict knock_verdict(const struct quic *quic)
{
	return quic->knocking.verdict;
}

void knock_forget(struct quic *quic)
{
	conclude(&quic->knocking, KNOCK_UNKNOWN);
	quic->knocking.again_at = 0;
	quic->knocking.seen.port = 0;
	quic->knocking.asked = 0;
}

bool knock_seen(const struct quic *quic, const struct id *peer, struct address *out)
{
	const struct knocking *knocking = &quic->knocking;

	if (knocking->seen.port == 0 || !id_equal(&knocking->peer, peer))
		return false;
	*out = knocking->seen;
	return true;
}

static bool is_ours(const struct knocking *knocking, struct bytes said, size_t size)
{
	return knocking->asked > 0 && said.size == size && memcmp(said.data, knocking->code, KNOCK_CODE_SIZE) == 0;
}

void knock_heard(struct quic *quic, struct bytes said)
{
	if (is_ours(&quic->knocking, said, KNOCK_CODE_SIZE))
		conclude(&quic->knocking, KNOCK_OPEN);
}

void knock_told(struct quic *quic, struct bytes said)
{
	struct knocking *knocking = &quic->knocking;

	if (!is_ours(knocking, said, KNOCK_CODE_SIZE + RELAY_ADDRESS_SIZE))
		return;
	knocking->told++;
	knocking->seen = relay_get_address(said.data + KNOCK_CODE_SIZE);
}

/* ---- responder ---- */

void knock_for(struct quic *quic, struct relay_seat *who, struct bytes code)
{
	uint8_t packet[RELAY_HEAD_SIZE + KNOCK_CODE_SIZE], told[KNOCK_CODE_SIZE + RELAY_ADDRESS_SIZE];

	if (code.size != KNOCK_CODE_SIZE)
		return;
	if (quic->now >= who->knocked_at + KNOCKS_PERIOD) {
		who->knocked_at = quic->now;
		who->knocks = 0;
	}
	if (who->knocks == KNOCKS_MAX)
		return;
	who->knocks++;
	relay_put_head(packet, RELAY_KNOCK, quic->options.identity->public_key.byte);
	memcpy(packet + RELAY_HEAD_SIZE, code.data, code.size);
	memcpy(told, code.data, code.size);
	relay_put_address(told + KNOCK_CODE_SIZE, &who->address);
	if (udp_send_apart(quic->udp, &who->address, bytes_of(packet, sizeof packet)))
		relay_answer(quic, who, RELAY_KNOCKED, bytes_of(told, sizeof told));
}

void knock_init(struct quic *quic)
{
	quic->knocking.quic = quic;
	quic->knocking.alarm.fire = on_pace;
}

void knock_stop(struct quic *quic)
{
	timers_cancel(quic->timers, &quic->knocking.alarm);
}
