/*
 * replies.h - request-reply (--replies): a reorder buffer that prints the consumers' replies in request order.
 */
#ifndef PRODUCE_REPLIES_H
#define PRODUCE_REPLIES_H

#include "core/base/table.h"
#include "program/formats/framing.h"
#include "node/node.h"

struct replies {
	struct number_table buffered;   /* request number -> struct reply: not printed yet */
	uint64_t next;                  /* number of the request whose reply is printed next */
	size_t bytes;                   /* of the buffered replies */
	uint64_t unwritable;            /* replies that the framing could not hold */
};

void replies_free(struct replies *replies);

/* Returns how many more requests may be sent; 0: wait for the oldest reply. sent: all requests so far. */
uint64_t replies_allow(const struct replies *replies, uint64_t sent);

void replies_append(struct replies *replies, const struct streams_fact *answer);   /* adds a fragment of a reply */
void replies_close(struct replies *replies, uint64_t request);                     /* marks the reply as complete */
void replies_fail(struct replies *replies, uint64_t request, uint64_t status);     /* empty reply, unless it is complete */
/* Before the exit: gives an empty reply to each open request that keeps a complete reply from being printed. */
void replies_fail_gaps(struct replies *replies, uint64_t status);

/* Writes the replies that are next in order. ERROR_BAD_TEXT: the framing cannot hold one, which is written as empty. */
MUST_CHECK enum error replies_write(struct replies *replies, enum framing framing, struct output *output,
	const struct record_origin *origin);

#endif
