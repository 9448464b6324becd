/*
 * resolve.h - turns a peer as a user writes it, PEERID@HOST:PORT[,HOST:PORT...] or HOST:PORT, into addresses to dial.
 *
 * Numeric addresses are ready at once. Names are looked up outside the loop; while that fails, the lookup is repeated
 * with back-off.
 */
#ifndef RUNTIME_RESOLVE_H
#define RUNTIME_RESOLVE_H

#include "base/address.h"
#include "base/time.h"

struct uv_loop_s;
struct resolver;

struct resolve_ops {
	/* Called once for each lookup: from within resolve_peer if the addresses are numeric, otherwise from the loop. */
	void (*resolved)(void *self, const struct dial *dial);
	/* A lookup failed and will be repeated. reason is libuv's text. */
	void (*failed)(void *self, const char *peer, const char *reason);
};

/* Returns whether resolve_peer accepts the text. Looks nothing up. */
bool resolve_accepts(const char *text);
/* ERROR_BAD_TEXT: the text has another form, and nothing was started. text is borrowed for the life of the resolver. */
MUST_CHECK enum error resolve_peer(struct uv_loop_s *loop, const char *text, const struct resolve_ops *ops, void *self,
	struct resolver **out);   /* *out: NULL if resolved() was called at once */
void resolve_again(struct resolver *resolver);   /* looks the names up once more, unless that is being done already */
void resolve_every(struct resolver *resolver, msec interval);   /* again so long after each answer: who has it may move unnoticed */
/* The loop must run until the resolver's handles are closed; a lookup under way does not delay that. NULL is fine. */
void resolve_cancel(struct resolver *resolver);

#endif
