/*
 * laggards.h - the readers that had a backlog when the producer stopped. The next run holds their records briefly.
 *
 * A zeroed struct is an empty set.
 */
#ifndef LEDGER_LAGGARDS_H
#define LEDGER_LAGGARDS_H

#include <stddef.h>
#include <stdint.h>

/* Keys that several readers share. Any other key identifies one plain consumer. */
#define LAGGARD_GROUPS 0           /* consumer groups, whose accounts are stored */
#define LAGGARD_STOPPED UINT64_MAX /* plain consumers that had stopped; a successor takes over at the offset */

#define LAGGARDS_MAX 1024 /* beyond this, a reader is entered as LAGGARD_STOPPED */

struct laggard {
	uint64_t offset; /* its first unfinished record */
	uint64_t key;
};

struct laggards {
	struct laggard *laggard; /* no two have the same key */
	size_t count;            /* at most LAGGARDS_MAX + 2 */
};

void laggards_fini(struct laggards *set); /* leaves an empty set */
/* If the key is present, the lower offset stays. */
void laggards_add(struct laggards *set, struct laggard laggard);
/* Removes the plain consumer with this key, which has reconnected. */
void laggards_remove(struct laggards *set, uint64_t key);
/* Removes the plain consumers whose whole backlog a new consumer receives when it starts at `offset`. */
void laggards_take_over(struct laggards *set, uint64_t offset);

/* Each returns the lowest offset of some of the readers, or UINT64_MAX if there is none. */
uint64_t laggards_lowest(const struct laggards *set);
uint64_t laggards_lowest_plain(const struct laggards *set);
uint64_t laggards_lowest_expected(const struct laggards *set); /* plain consumers that may reconnect */
uint64_t laggards_lowest_stopped(const struct laggards *set);

#endif
