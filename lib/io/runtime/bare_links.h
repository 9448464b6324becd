/*
 * bare_links.h - links without a node, behind a blocking interface. An invitation uses them, so that its secret gives access
 * to no other protocol.
 */
#ifndef RUNTIME_BARE_LINKS_H
#define RUNTIME_BARE_LINKS_H

#include "core/base/crypto.h"
#include "core/base/machine.h"

struct bare_links;

enum bare_event_kind { BARE_TIMEOUT, BARE_LINKED, BARE_MESSAGE, BARE_UNLINKED };

struct bare_event {
	enum bare_event_kind kind;
	link_id link;
	struct id peer;         /* LINKED, MESSAGE */
	struct address from;    /* the same */
	struct blob *message;   /* MESSAGE; the caller drops it */
	enum error reason;      /* UNLINKED */
};

/* The identity is borrowed until bare_links_close. ERROR_SYSTEM (errno): the address cannot be bound. */
MUST_CHECK enum error bare_links_open(const struct id *network, const struct keypair *identity, const struct address *bind,
	struct bare_links **out);
/* Waits up to `within` msec for sent messages to be acknowledged. */
void bare_links_close(struct bare_links *links, msec within);

struct address bare_links_address(const struct bare_links *links);
msec bare_links_now(struct bare_links *links);
link_id bare_links_connect(struct bare_links *links, const struct dial *dial);
void bare_links_send(struct bare_links *links, link_id link, struct blob *message);   /* taken */
void bare_links_end(struct bare_links *links, link_id link, enum error reason);       /* like links_close */
/* Blocks until the next event, or until `deadline` on the clock of bare_links_now. */
struct bare_event bare_links_wait(struct bare_links *links, msec deadline);

#endif
