/*
 * lease_expiry.h - which holders have been silent for too long, as a leader sees it that looks at all of them a few times a second.
 *
 *      while (silence_looks(&silence, now) && (holder = the one at silence.at++))
 *              if (silence_is_over(&silence, now, &holder))
 *                      return holder;               the next call goes on behind it
 *      silence_end(&silence);
 *
 * A holder is silent since the look that first found it with these renewals. A zero-initialised one is empty and valid.
 */
#ifndef COLLECTIONS_SILENCE_H
#define COLLECTIONS_SILENCE_H

#include "base/table.h"
#include "base/time.h"

struct silence {
	struct id_table seen;        /* by the hash of the name of what is held */
	uint64_t at;                 /* how far a look has come: the owner's */
	uint64_t look;               /* its number */
	bool looks;                  /* it is under way */
	msec look_at;                /* when the next one begins: soon, or when somebody is due */
};

struct silence_holder {
	struct bytes name;           /* of what is held; borrowed */
	struct id holder;            /* any id that no other one has had under this name */
	uint64_t renewals;
	msec span;                   /* that it may be silent */
};

/* Begins a look if it is time. Returns whether one is under way. */
bool silence_looks(struct silence *silence, msec now);
/* To be called once a look for every holder. */
bool silence_is_over(struct silence *silence, msec now, const struct silence_holder *holder);
/* The look is over, and has found all: whom it did not find is forgotten. */
void silence_end(struct silence *silence);
void silence_forget(struct silence *silence);        /* all that was seen */

#endif
