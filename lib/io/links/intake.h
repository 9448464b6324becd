/*
 * intake.h - lets clients send their large messages in turns, so that those messages fit the pool of the memory account.
 *
 * A link claims the size of a message as soon as it knows it, and reads no more until the claim is granted. The claim lasts
 * until the link has sent as many messages as it has received since, or begins its next large one. A link that stalls for a
 * second loses its claim, so a frozen client delays others only that long. Messages up to MEMORY_SMALL never wait.
 *
 * Links of members must not use it, because their messages may be needed for an answer.
 */
#ifndef LINKS_INTAKE_H
#define LINKS_INTAKE_H

#include "core/base/memory_account.h"
#include "core/base/time.h"
#include "core/wire/frame.h"

#define INTAKE_STALL_MAX 1000 /* msec in which a link must receive MEMORY_SMALL bytes, or send its answer */

struct client_intake {
	struct memory_account *account;
	struct list waiting; /* struct intake_turn, in the order of their claims */
	struct list holding; /* struct intake_turn, by `expires` */
};

/* The state of one link. If it is all zero, the link never waits. */
struct intake_turn {
	struct client_intake *intake;
	void (*resume)(void *link);
	void *link;
	struct memory_claim claim;
	size_t unanswered; /* messages since the claim was granted; 0 while the large one is unfinished */
	size_t progress; /* bytes of the large message when `expires` was set */
	msec expires;
	struct list in_waiting, in_holding;
};

void intake_init(struct client_intake *intake, struct memory_account *account); /* borrows the account */
/* Ends stalled turns, and resumes the links that are due. Returns whether one was. Call it at least once a second. */
bool intake_run(struct client_intake *intake, msec now);

/* intake: may be NULL. resume: must call intake_may_read, and read on if that allows it. The turn must not be moved. */
void intake_turn_init(struct intake_turn *turn, struct client_intake *intake, void (*resume)(void *link), void *link);
void intake_turn_fini(struct intake_turn *turn); /* may be repeated */
/* Call it after the reader has taken bytes. If the link must wait, the reader's buffer shrinks to its content. */
bool intake_may_read(struct intake_turn *turn, msec now, struct frame_reader *reader);
void intake_received(struct intake_turn *turn); /* a message is complete; call it before that message is handled */
void intake_answered(struct intake_turn *turn); /* the link sends a message */

#endif
