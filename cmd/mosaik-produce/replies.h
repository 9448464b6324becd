/*
 * replies.h - what consumers answer (--replies), in the order of the questions.
 */
#ifndef PRODUCE_REPLIES_H
#define PRODUCE_REPLIES_H

#include "base/table.h"
#include "cmd/formats/framing.h"
#include "node/node.h"

struct replies {
	struct number_table early;   /* number of the question -> struct reply: not printed yet */
	uint64_t next;               /* number of the question whose answer is printed next */
	size_t bytes;                /* of those that wait */
	uint64_t unwritable;         /* replies that the framing could not hold */
};

void replies_free(struct replies *replies);

/* How many questions more may be sent, `sent` being on their way or answered. 0: the first of them has to be answered before. */
uint64_t replies_allow(const struct replies *replies, uint64_t sent);

void replies_hear(struct replies *replies, const struct streams_fact *answer); /* a part of it */
void replies_close(struct replies *replies, uint64_t question); /* the answer is complete */
void replies_fail(struct replies *replies, uint64_t question, uint64_t status); /* its answer is empty, unless it has one */
/* Before the exit: gives an empty answer to each open question that keeps a complete answer from being printed. */
void replies_fail_gaps(struct replies *replies, uint64_t status);

/* Writes those whose turn has come. ERROR_BAD_TEXT: the framing cannot hold one, which is written as an empty reply. */
MUST_CHECK enum error replies_write(struct replies *replies, enum framing framing, struct output *output,
	const struct record_origin *origin);

#endif
