/* stream_readers.h - connects a stream's replica to the delivery to its consumers (node/delivery.h). */
#ifndef CMD_REPLICATED_STREAM_READERS_H
#define CMD_REPLICATED_STREAM_READERS_H

#include "cmd/shared/host/participant.h"
#include "node/delivery.h"
#include "streams/replica/stream_replica.h"

#define STREAM_READERS_TICKETS 3 /* the group's tickets from this one on are used here */

/* It must not be moved. */
struct stream_readers {
	struct participant *participant;
	struct stream_replica *replica;
	struct stream_delivery *delivery; /* NULL: closed */
	struct peer_condition ticket[POLICY_RULES_MAX];
	uint64_t term; /* in which the replica serves */
};

/* The caller has set the first two fields. false: this node already has a stream of that name. */
bool stream_readers_open(struct stream_readers *readers, uint64_t attempts_max);
void stream_readers_close(struct stream_readers *readers); /* may be repeated */

/* Both pass on the replica's events first, so call them only after a turn of the replica. */
void stream_readers_on_answer(struct stream_readers *readers, msec now, const struct group_fact *answer);
void stream_readers_turn(struct stream_readers *readers, msec now);

#endif
