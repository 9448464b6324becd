/*
 * roll_call.h - lets a new producer wait for the consumers that were already running.
 *
 * A consumer announces its streams with notes in its catalog entry. A new producer has no full catalog yet, and fetching one
 * takes longer than sending a message. So each consumer that subscribes lists the other consumers in its own catalog (OTHERS).
 * A sole consumer therefore causes no wait. One member answers for its whole group.
 */
#ifndef STREAMS_ROLL_CALL_H
#define STREAMS_ROLL_CALL_H

#include "core/base/table.h"
#include "mesh/discovery/catalog.h"
#include "streams/protocol/consumer.h"

#define ROLL_CALL_WAIT 2000 /* msec after the first consumer was admitted */
#define ROLL_CALL_WAIT_SELECTIVE 250 /* the same for a consumer that selects its producers, and so may never connect */
#define ROLL_CALL_ITEM_SIZE (ID_SIZE + 8) /* bytes in a list: peer id and role */
#define ROLL_CALL_LIST_MAX 64 /* items */
#define ROLL_CALL_NOTE_SIZE 17

/* Zero-initialised is valid. */
struct roll_call {
	enum { ROLL_CALL_UNANSWERED, ROLL_CALL_OPEN, ROLL_CALL_OVER } phase;
	struct id_table expected; /* peer -> uint64_t, its role */
	struct id_table seen; /* the peers that have answered; values are unused */
	struct number_table groups; /* the roles of the groups that have answered; values are unused */
	uint64_t revision; /* of the catalog, when it was last searched */
	msec opened_at;
	msec until; /* the end of the wait, as of the last roll_call_update; 0: there is no wait */
};

/* For consumers: the id and the text of the note, and the list for OTHERS, which is appended to *out. */
struct id roll_call_note_id(const struct id *stream);
void roll_call_note_text(const struct consumer_options *options, char out[ROLL_CALL_NOTE_SIZE]);
void roll_call_list(const struct catalog *catalog, const struct consumer_options *options, struct buffer *out);

void roll_call_fini(struct roll_call *call);
void roll_call_expect(struct roll_call *call, struct bytes list); /* borrowed; whole items */
/* The peer was admitted, queued or refused. group: the one that it has joined, or NULL. */
void roll_call_answer(struct roll_call *call, const struct id *peer, const struct id *group);
void roll_call_open(struct roll_call *call, msec now); /* a consumer was admitted; only the first call counts */
bool roll_call_has_seen(const struct roll_call *call, const struct id *peer); /* true for all, after thousands of peers */
/* Sets `until`, to `latest` at most. When the wait ends, returns the number of consumers that should have answered; else 0. */
size_t roll_call_update(struct roll_call *call, msec now, const struct catalog *catalog, const struct id *stream, msec latest);

#endif
