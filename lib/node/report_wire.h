/*
 * report_wire.h - the messages of report.h, and the items in them.
 *
 * An item is an array that begins with its kind. A later release adds kinds, and fields at the end; both are stepped over.
 *
 *     NODE        [1, msec since the start, neighbours, peers, sent, received, messages, news, refused]
 *     GROUP       [2, group, status, members, members up, entries or null]        status: as for clients, see client.h
 *     PRODUCER    [3, stream, records, subscribers, waiting]
 *     SUBSCRIBER  [4, stream, peer, records, bytes, queued, dropped, msec since]  of the producer before it
 *     CONSUMER    [5, stream]
 *     CHANNEL     [6, stream, peer, state, records, bytes, missed, msec since]    of the consumer before it; state: see consumer.h
 *     TROUBLE     [7, text]                                                   something that the node should do, and cannot
 *     COUNTS      [8, number...]                                              of the node since its start, see enum report_count
 *     LINK        [9, peer, way, rtt us]                                      a peer that the node is connected with; way: see base/address.h
 *     BACKLOG     [10, stream, group, label or null, members, offset, records, bytes, in flight, failed, msec of the oldest]
 *                                                                             one consumer group; see struct group_backlog
 */
#ifndef NODE_REPORT_WIRE_H
#define NODE_REPORT_WIRE_H

#include "groups/group.h"
#include "streams/consumer.h"
#include "wire/cbor.h"

#define REPORT_SPAN_MAX ((msec)1 << 53)      /* a longer time is malformed */

enum report_kind {
	REPORT_NODE = 1,
	REPORT_GROUP,
	REPORT_PRODUCER,
	REPORT_SUBSCRIBER,
	REPORT_CONSUMER,
	REPORT_CHANNEL,
	REPORT_TROUBLE,
	REPORT_COUNTS,
	REPORT_LINK,
	REPORT_BACKLOG,
	REPORT_KINDS
};

enum report_count {
	COUNT_CONNECTIONS,               /* opened, by either side */
	COUNT_DISCOVERED,                /* peers that came, */
	COUNT_UPDATED,                   /* that said something new about themselves, */
	COUNT_DEPARTED,                  /* that left or were lost */
	COUNT_COMPARISONS,               /* of catalogs that differed */
	COUNT_MEMBER_MESSAGES_SENT,      /* between members of groups */
	COUNT_MEMBER_MESSAGES_RECEIVED,
	COUNT_MEMBER_BYTES_SENT,
	COUNT_MEMBER_BYTES_RECEIVED,
	COUNTS
};

struct report_item {
	enum report_kind kind;
	msec span;         /* NODE: since its start. SUBSCRIBER, CHANNEL: since it runs; 0: it does not */
	/* NODE */
	uint64_t neighbours;
	uint64_t peers;                  /* that it lists, itself included */
	uint64_t sent, received;         /* bytes, of everything */
	uint64_t messages;               /* of discovery, sent */
	uint64_t news;                   /* announcements that it heard */
	uint64_t refused;                /* entries */
	/* GROUP */
	struct id group;
	struct group_status status;
	uint64_t members, members_up;
	uint64_t entries;                /* of its content; UINT64_MAX: nobody knows */
	/* the others */
	struct id stream;
	struct id peer;                  /* SUBSCRIBER, CHANNEL, LINK: at the other end */
	uint64_t records;                /* PRODUCER: written. Else sent, or received */
	uint64_t bytes;
	uint64_t subscribers, waiting;   /* PRODUCER: with a place, and in line for one */
	uint64_t queued;                 /* SUBSCRIBER: records that wait for it */
	uint64_t missed;                 /* records that the slow reader was not sent; CHANNEL: that are missing */
	enum channel_state state;        /* CHANNEL */
	struct bytes text;               /* TROUBLE: safe on a terminal (card_is_name); borrowed */
	uint64_t counted[COUNTS];        /* COUNTS */
	enum way way;                    /* LINK */
	uint64_t rtt_us;                 /* LINK */
	/* BACKLOG also uses stream, group, members, records, bytes, span (the oldest record's age) and text (the label, or empty). */
	uint64_t offset, in_flight, failed;
};

void report_put_item(struct buffer *out, const struct report_item *item);

enum report_message_kind { REPORT_ASK = 1, REPORT_TELL = 2 };
enum report_rest { REPORT_ENDS, REPORT_GOES_ON, REPORT_IS_CUT }; /* the last message; more follow; the last, and not all */

struct report_message {
	enum report_message_kind kind;
	uint64_t parts; /* ASK: enum report_part, added up; those of later releases are stepped over */
	enum report_rest rest; /* TELL */
	size_t count; /* TELL: items that were not taken yet, */
	struct cbor items; /* from here on; borrowed from the message */
};

struct blob *report_encode_ask(uint64_t parts);
struct blob *report_encode_tell(enum report_rest rest, size_t count, struct bytes items); /* as report_put_item wrote them */
MUST_CHECK enum error report_decode(struct bytes message, struct report_message *out); /* ERROR_MALFORMED */

/* Takes the next item whose kind we know. false: there is none left. */
bool report_next_item(struct report_message *message, struct report_item *out);

#endif
