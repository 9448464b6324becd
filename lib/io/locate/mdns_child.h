/*
 * mdns_child.h - the process that runs libavahi-core for mdns.h, and the messages on its stdin and stdout.
 *
 * The child is a new execution of the parent's own file. It therefore has none of the parent's memory, and the messages can be
 * plain structs. Each is smaller than PIPE_BUF, so a pipe transfers it whole.
 */
#ifndef LOCATE_MDNS_CHILD_H
#define LOCATE_MDNS_CHILD_H

#include "core/base/address.h"
#include "core/wire/beacon.h"

#define MDNS_CHILD_ARGUMENT "--mdns-child"
#define MDNS_TEXT_SIZE 200
#define MDNS_BROWSE_FOR 3000 /* msec for which a node's addresses are collected */

/* The parent sends this every second, and when its addresses change. The child has no timer of its own. */
struct mdns_request {
	struct address bound;
	char beacon[BEACON_TEXT_SIZE]; /* to publish; empty in every request: only browse */
	bool is_alone;
};

enum mdns_event_kind {
	MDNS_FOUND, /* text: the unverified beacon of the node at `address` */
	MDNS_DEBUG,
	MDNS_WARNING,
	MDNS_FAILED /* the child exits */
};

struct mdns_event {
	enum mdns_event_kind kind;
	struct address address;
	char text[MDNS_TEXT_SIZE];
};

/* Call it first if the only argument is MDNS_CHILD_ARGUMENT. Returns the exit status at SIGTERM or the end of stdin. */
int mdns_child_main(void);

#endif
