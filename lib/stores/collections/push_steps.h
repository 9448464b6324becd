/*
 * push_steps.h - PQUEUE_ABSENT_OR_EQUAL for a queue that does not accept it yet, because its upgrade from 0.7 has not ended.
 *
 *      IF_ABSENT --- skipped ---> READ --- equal ---> OVERWRITE
 *          ^                        |                     |
 *          +-------- gone ----------+--- gone, and full --+
 *
 * The steps are not atomic: OVERWRITE replaces a job that another client has pushed or changed since READ.
 * A release that needs no peer of 0.7 can delete this module, and verb_fall_back with it.
 */
#ifndef COLLECTIONS_PUSH_STEPS_H
#define COLLECTIONS_PUSH_STEPS_H

#include "stores/collections/result.h"

enum push_step {
	PUSH_STEP_NONE, /* the steps have not begun, or have ended */
	PUSH_STEP_IF_ABSENT, /* the first; a command */
	PUSH_STEP_READ, /* a linearizable query */
	PUSH_STEP_OVERWRITE /* a command */
};

/* The push of one job; borrowed. */
struct stepped_push {
	unsigned conditions; /* enum pqueue_condition */
	enum type type; /* of the value */
	struct bytes key, value;
};

/* Appends the request of a step other than NONE. command: the push, as for pqueue_push_with. */
void push_steps_encode(enum push_step step, const struct stepped_push *push, struct bytes command, struct buffer *out);
/* Takes the result of a step, and returns the next one. After the last, *result has the outcome that the atomic push has. */
enum push_step push_steps_next(enum push_step step, const struct stepped_push *push, struct result *result);

#endif
