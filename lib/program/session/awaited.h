/*
 * awaited.h - warns after a few seconds what a program waits for, and why: no other node is known, the known ones do not
 * answer, there are too few, or no node has that name.
 *
 *     mosaik-consume: warning: still waiting for a producer of stream 'logs': no other node of network 'net' is known;
 *     on other hosts type -p 0b1f...@192.0.2.10:6677
 */
#ifndef CMD_AWAITED_H
#define CMD_AWAITED_H

#include "core/base/id.h"
#include "core/base/time.h"

#define AWAITED_FOR 6000      /* msec; a peer of -p that does not answer is told a second before */

#define AWAITED_HINT_SIZE 384

struct catalog;
struct session;

struct awaited {
	enum {
		AWAITED_CONSUMER,            /* any node may be one: nobody lists what it reads */
		AWAITED_PRODUCER,
		AWAITED_MEMBER
	} kind;
	const char *thing;               /* "stream", "group", "map", ... */
	const char *name;
	const struct id *group;          /* borrowed; NULL unless members are awaited */
	unsigned expect;                 /* how many members there have to be with us; 0: it is not known */
	const char *note;                /* follows the name; NULL: none */
	msec since;                      /* when this wait began; 0: at the start */
	bool has_formed;                 /* the group exists already, so it lacks a quorum and --expect no longer applies */
};

/* To be called in every turn in which the program waits. Warns at most once, and once more of a missing quorum. */
void awaited_turn(struct session *session, msec now, const struct awaited *awaited);
/* When the next call is due; MSEC_NEVER: nothing is waited for, or nothing more will be said. */
msec awaited_deadline(msec now);
/* For a stream that no node lists: writes "; " and a similar name or a store of that name. Otherwise writes "". */
void awaited_hint(const struct catalog *catalog, const char *stream, char out[AWAITED_HINT_SIZE]);
void awaited_workers(const char *of, msec span); /* warns, and sleeps until their leases have expired */

#endif
