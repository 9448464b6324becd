/*
 * stream_peer_wire.h - messages between the replicas of a stream. Each is a CBOR array:
 *
 *      [1 STATUS, first, end, copied, wall, is_full, is_copying, retention]
 *      [2 FETCH, offset, number]       number: about the most bytes to send
 *      [3 PAGE, page]
 *      [4 MISSING, offset, number]     the sender lacks the records from the offset up to `number`
 *      [5 DECLINED, offset, number]    it cannot decide that now, or they were deleted. number: as `first` in STATUS
 *      [6 LOST, offset, number]        like MISSING, and every voter has told the sender the same
 *      [7 VERIFY, 0, number]           requests one scan of the whole journal for each new number
 *      [8 VERIFIED, 0, number]         that scan and its repairs are done
 *      [9 REQUEST, number, page]       to the leader: the id and the body of a request (stream_request.h)
 *      [10 REPLY, number, page]        its id and the reply; empty: the outcome is unknown
 */
#ifndef REPLICATED_STREAM_PEER_WIRE_H
#define REPLICATED_STREAM_PEER_WIRE_H

#include "streams/replica/stream_command.h"

enum stream_peer_kind {
	STREAM_PEER_STATUS = 1,
	STREAM_PEER_FETCH,
	STREAM_PEER_PAGE,
	STREAM_PEER_MISSING,
	STREAM_PEER_DECLINED,
	STREAM_PEER_LOST,
	STREAM_PEER_VERIFY,
	STREAM_PEER_VERIFIED,
	STREAM_PEER_REQUEST,
	STREAM_PEER_REPLY
};

struct stream_peer_status {
	uint64_t first; /* the deletion of all earlier records is committed */
	uint64_t end; /* all earlier records are committed */
	uint64_t copied; /* the number of records that it has copied since its start; 0 if it never votes */
	msec wall;
	bool is_full, is_copying;
	/*
	 * What the sender holds (stream_replica_set_hold), or STREAM_KEEP_LEAST. It is the configured retention if `end` is 0,
	 * or if the sender lacks SKILL_V0_9.
	 */
	struct stream_retention retention;
};

struct stream_peer_message {
	enum stream_peer_kind kind;
	struct stream_peer_status status;
	uint64_t offset, number;
	struct bytes page; /* borrowed */
};

void stream_peer_encode(const struct stream_peer_message *message, struct buffer *out); /* appends */
MUST_CHECK enum error stream_peer_decode(struct bytes encoded, struct stream_peer_message *out); /* also checks a page */

#endif
