/* stream_readers.h - connects a stream's replica to the delivery to its consumers (delivery.h). */
#ifndef NODE_STREAM_READERS_H
#define NODE_STREAM_READERS_H

#include "node/delivery.h"
#include "streams/replica/stream_replica.h"

#define STREAM_READERS_TICKETS 3 /* the group's tickets from this one on are used here */

/* It must not be moved. */
struct stream_readers {
	struct group *group;
	struct stream_replica *replica;
	struct stream_delivery *delivery; /* NULL: closed */
	struct peer_condition ticket[POLICY_RULES_MAX];
	struct memory_claim state_claim; /* see stream_state_memory */
	uint64_t term; /* in which the replica serves; 0: it does not */
	msec now; /* of the current call */
};

/*
 * The caller has set the first two fields, which are borrowed. options: only `node`, `name` and `retry`. policy: for the
 * tickets of consumers; borrowed; may be NULL. false: this node already has a stream of that name.
 */
bool stream_readers_open(struct stream_readers *readers, msec now, struct delivery_options options,
	const struct ticket_policy *policy);
void stream_readers_close(struct stream_readers *readers, msec now); /* may be repeated */

bool stream_readers_on_fact(struct stream_readers *readers, msec now,
	const struct streams_fact *fact); /* see delivery_on_fact */
/* Both pass on the replica's events first, so call them only after a turn of the replica. */
void stream_readers_on_answer(struct stream_readers *readers, msec now, const struct group_fact *answer);
void stream_readers_turn(struct stream_readers *readers, msec now);
void stream_readers_check(const struct stream_readers *readers); /* asserts the invariants after a turn */

#endif
