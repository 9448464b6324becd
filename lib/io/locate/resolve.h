/*
 * resolve.h - turns a peer as a user writes it, PEERID@HOST:PORT[,HOST:PORT...] or HOST:PORT, into addresses to dial.
 *
 * Numeric addresses are ready at once. Names are looked up outside the loop; while that fails, the lookup is repeated
 * with back-off.
 */
#ifndef RUNTIME_RESOLVE_H
#define RUNTIME_RESOLVE_H

#include "core/base/address.h"
#include "core/base/time.h"

struct uv_loop_s;
struct resolver;

#define RESOLVE_ADDRESSES_MAX 4096   /* about as many as fit into a DNS message */

struct resolve_ops {
	/* Called once for each lookup: from within resolve_peer if the addresses are numeric, otherwise from the loop.
	 * If there are more addresses than a dial holds, each lookup picks them at random. */
	void (*resolved)(void *self, const struct dial *dial);
	/* A lookup failed and will be repeated. reason is libuv's text. */
	void (*failed)(void *self, const char *peer, const char *reason);
};

/* Takes an allocated peer, and returns it with the daemon's default port if it is [PEERID@]HOST. Other text is unchanged. */
char *resolve_add_port(char *text);
/* Returns whether resolve_peer accepts the text. Looks nothing up. */
bool resolve_accepts(const char *text);
/* ERROR_BAD_TEXT: the text has another form, and nothing was started. text is borrowed for the life of the resolver. */
MUST_CHECK enum error resolve_peer(struct uv_loop_s *loop, const char *text, const struct resolve_ops *ops, void *self,
	struct resolver **out);   /* *out: NULL if resolved() was called at once */
/* All addresses of the last successful lookup, without duplicates. Borrowed until the loop runs. */
const struct address *resolve_addresses(const struct resolver *resolver, size_t *count);
void resolve_again(struct resolver *resolver);   /* looks the names up once more, unless that is being done already */
void resolve_every(struct resolver *resolver, msec interval);   /* again so long after each answer: who has it may move unnoticed */
/* The loop must run until the resolver's handles are closed; a lookup under way does not delay that. NULL is fine. */
void resolve_cancel(struct resolver *resolver);

/* resolve_search looks a peer up once, on its own loop, and blocks for up to `timeout` msec. For diagnosis. */
struct resolve_search {
	struct id peer;            /* zero: the text has no peer id, so each address may be another node */
	struct address *address;   /* the caller releases it with memory_free */
	size_t count;
	const char *why;           /* static; set if count is 0 */
};
struct resolve_search resolve_search(const char *text, msec timeout);

#endif
