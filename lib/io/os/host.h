/*
 * host.h - this host's own addresses and time of day, and parsing the address that a user asks to bind to.
 */
#ifndef RUNTIME_HOST_H
#define RUNTIME_HOST_H

#include "core/base/address.h"
#include "core/base/time.h"

/* Parses "HOST:PORT" with a numeric host, "[v6]:PORT", or, for any host, ":PORT", "PORT" or "*:PORT". ERROR_BAD_TEXT. */
MUST_CHECK enum error host_parse_bind(const char *text, struct address *out);

/*
 * Fills in what others can dial when our socket is bound to `bound`: that address itself or, for a wildcard, every
 * address of an interface that is up, with the port. Link-local addresses are left out; loopback comes last. Returns
 * how many of `most` were filled in.
 */
size_t host_addresses(const struct address *bound, struct address *out, size_t most);
void host_list(const struct address *bound, struct dial *own);   /* adds them to `own`, as many as there is room for */

/* Addresses that neighbours on a link can dial: one of ours and the index of its interface. Without loopback and what has no multicast. */
struct host_link {
	unsigned index;
	struct address address;
};
size_t host_links(const struct address *bound, struct host_link *out, size_t most);   /* returns how many were filled in */
bool host_is_near(const struct address *address);   /* is it on one of our links, without a router in between? Not if it is link-local */

msec host_wall(void);   /* the time of day: msec since 1970 */

#endif
