/*
 * key_watch.h - keeps the node key on disk while the daemon runs. Without it, the next start could not use the stores.
 *
 * The daemon's own key file is written again if it is deleted. A file of -i, or a file with other content, is never written:
 * the node reports a fault instead.
 */
#ifndef BOOTSTRAP_KEY_WATCH_H
#define BOOTSTRAP_KEY_WATCH_H

#include "program/session/session.h"

struct key_watch { /* zero-initialised: no file is watched */
	struct session *session;
	const char *path; /* borrowed */
	int *lock;        /* the descriptor that locks the daemon's own file; NULL: the file was given with -i */
	msec check_at;
	bool was_missing; /* at the last check */
	bool has_fault;
};

/* Checks the file now, and writes it again if necessary. */
void key_watch_check(struct key_watch *watch);
void key_watch_turn(struct key_watch *watch, msec now);
msec key_watch_deadline(const struct key_watch *watch);

#endif
