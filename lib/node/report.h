/*
 * report.h - the /mosaik/report/1 protocol: on request, a node reports its groups, streams and counters. Reports are not
 * gossiped.
 *
 *      A -> B  ASK   [1, parts]            parts: bit mask of enum report_part
 *      B -> A  TELL  [2, rest, [item...]]  rest: 0 complete, 1 more messages follow, 2 truncated
 *      A -> B  POST  [3, [item...]]        holders, clients, replicas and absences; B answers with an empty TELL
 *      A -> B  DISMISS  [4, subject, group, lost, failed, seen, epoch, retries]   later reports on the link have a RECEIPT
 *
 * Any node or client of the network may request a report. A report never includes the content of a group or stream. The link
 * stays open for the next request. report_wire.h defines the items.
 * To keep the connection to its relay alive, a node periodically sends a request without parts.
 */
#ifndef NODE_REPORT_H
#define NODE_REPORT_H

#include "core/base/machine.h"
#include "node/report_wire.h"

#define REPORT_LINKS_MAX 4096        /* incoming links, most of which only hold a connection */
#define REPORT_READERS_MAX 256       /* incoming links that have requested parts */
#define REPORT_SIZE_MAX (1u << 20)   /* bytes; a longer report is truncated */
#define REPORT_IDLE 60000            /* msec without a request until a link is closed */
#define REPORT_KEEPALIVE 5000        /* msec between empty requests on a held link */

enum report_part {
	REPORT_OF_NODE = 1,
	REPORT_OF_GROUPS = 2,
	REPORT_OF_STREAMS = 4,
	REPORT_OF_LINKS = 8,
	REPORT_OF_BACKLOG = 16,
	REPORT_OF_MEMBERS = 32,            /* only with REPORT_OF_GROUPS */
	REPORT_OF_HOSTS = 64,              /* MEMBER items with only a host name, also of former members; ignored likewise */
	REPORT_OF_SEEDS = 128,
	REPORT_OF_ACCESS = 256,            /* ACCESS and REFUSALS; a version without access control ignores it */
	REPORT_OF_SIGHTINGS = 512,         /* CERTIFIED and UNCERTIFIED; ignored likewise */
	REPORT_OF_KNOWN_STORES = 1024,
	REPORT_OF_ABSENT = 2048,           /* likewise */
	REPORT_OF_CLIENTS = 4096,          /* see presence.h */
	REPORT_OF_GATEWAYS = 8192          /* only the clients with that role */
};

struct node;
struct reports;

/* Receives one item of a peer's report. */
typedef void report_sink(void *self, const struct id *peer, const struct report_item *item);

struct reports *reports_new(struct node *node);            /* node: borrowed; the source of the reports */
void reports_free(struct reports *reports);
extern const struct machine_ops reports_ops;

/* Opens a link and sends a request. There is no timeout; the caller must close the link to an unresponsive peer. */
link_id reports_ask(struct reports *reports, const struct dial *dial, uint64_t parts, struct outbox *out);
/* Sends another request on a link whose last report has ended. */
void reports_ask_again(struct reports *reports, link_id link, uint64_t parts, struct outbox *out);
/* Sends a dismissal on such a link. A later request shows its effect. */
void reports_dismiss(struct reports *reports, link_id link, const struct report_dismissal *dismissal, struct outbox *out);
bool reports_have_posted(const struct reports *reports);   /* see node_has_posted */
void reports_stop_confirming(struct reports *reports);
bool reports_have_reached_server(const struct reports *reports);
bool reports_have_lost_server(const struct reports *reports); /* one has earlier figures of our holders, but not the last */
/* Closes an outgoing link, if it still exists. No fact follows. */
void reports_close(struct reports *reports, link_id link, struct outbox *out);

/* Keeps a link to this peer alive, opening one if needed. If the link ends, the next call reopens it. Produces no facts. */
void reports_hold(struct reports *reports, const struct id *peer, struct outbox *out);
void reports_release(struct reports *reports, const struct id *peer, struct outbox *out);
/* Sends an empty request now, if the held link to this peer is open. */
void reports_ping(struct reports *reports, const struct id *peer, struct outbox *out);
/* Returns whether `link` is a held link, and sets its peer. */
bool reports_held_peer(const struct reports *reports, link_id link, struct id *out);

struct report_fact {
	link_id link;
	struct id peer;
	const struct host_certificate *certificate;   /* with a message: that of struct link */
	enum error reason;                 /* not OK: the link has closed, and there is no message */
	struct blob *message;              /* a TELL, owned by the caller; see report_decode */
};
bool reports_next_fact(struct reports *reports, struct report_fact *fact);
bool reports_has_fact(const struct reports *reports);

#endif
