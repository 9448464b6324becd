/* solo.c - see solo.h. */
#include "client/consume/solo.h"

#include "streams/protocol/stream_wire.h"
#include "streams/protocol/streams.h"

#define REQUEST_WITHIN 1000 /* msec */

bool solo_admit(struct solo *solo, const struct streams_fact *batch, bool is_idle)
{
	if ((batch->tries & STREAM_TRIES_ALONE) == 0) {
		if (solo->state == SOLO_REQUESTING && solo->link == batch->link)
			solo->state = SOLO_SHARING;
		return solo->state == SOLO_SHARING;
	}
	if (is_idle)
		solo->state = SOLO_RUNNING;
	else if (solo->state != SOLO_DRAINING)
		*solo = (struct solo){.state = SOLO_DRAINING, .link = batch->link};
	return is_idle;
}

void solo_turn(struct solo *solo, msec now, bool is_idle)
{
	if (solo->state == SOLO_DRAINING && is_idle) {
		solo->state = SOLO_REQUESTING;
		solo->until = now + REQUEST_WITHIN;
	} else if ((solo->state == SOLO_RUNNING && is_idle) || now >= solo_deadline(solo)) {
		solo->state = SOLO_SHARING;
	}
}

bool solo_may_request(const struct solo *solo, link_id link)
{
	return solo->state == SOLO_SHARING || (solo->state == SOLO_REQUESTING && solo->link == link);
}

msec solo_deadline(const struct solo *solo)
{
	return solo->state == SOLO_REQUESTING ? solo->until : MSEC_NEVER;
}
