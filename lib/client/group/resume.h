/*
 * resume.h - a cursor in the changes of a group, which deduplicates changes after a failover.
 *
 * One command may cause many changes. They all have the same version, and every member sends them in the same order. The cursor
 * is therefore a version and the number of changes of that version that were delivered.
 *
 *       resume_init(&resume, first version wanted)   again after a reset
 *       follow from resume_restart(&resume)          for every new member
 *       resume_accept(&resume, version)              for each change received; false: it is a duplicate
 */
#ifndef CLIENT_RESUME_H
#define CLIENT_RESUME_H

#include <stdint.h>

struct resume {
	uint64_t at;          /* version of the last change delivered, or the first one wanted */
	uint64_t delivered;   /* changes of that version that were delivered */
	uint64_t skip;        /* duplicates still expected from the current member */
};

void resume_init(struct resume *resume, uint64_t first);
uint64_t resume_restart(struct resume *resume);
bool resume_accept(struct resume *resume, uint64_t version);

#endif
