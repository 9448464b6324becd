/*
 * card.h - what a node says about itself, in memory: the content of an entry before it is signed and after it was
 * read. Sets, tickets and names are sorted by id, without repeats.
 */
#ifndef DISCOVERY_CARD_H
#define DISCOVERY_CARD_H

#include "core/base/address.h"
#include "core/base/blob.h"
#include "mesh/discovery/id_set.h"
#include "core/wire/skill.h"

/*
 * With four tickets, three full sets and all addresses an entry is still below ENTRY_SIZE_MAX; names get the
 * room that is left.
 */
#define CARD_TICKETS_MAX 4
#define CARD_NAMES_MAX 3072   /* in an entry; a card may have more before it is signed */

/* Lexicographic and strictly increasing for one peer. Wall-clock milliseconds, but only the order counts. */
struct version {
	uint64_t start;    /* when the node started */
	uint64_t update;   /* when the entry changed; the next one is max(previous + 1, wall clock) */
};

static inline int version_compare(const struct version *a, const struct version *b)
{
	if (a->start != b->start)
		return a->start < b->start ? -1 : 1;
	return a->update < b->update ? -1 : a->update > b->update;
}

/* A full entry leaves out the names of the highest rank first. The rank is not sent. */
enum card_rank {
	RANK_OF_NODE,                  /* tags, locks, and whatever has no other rank */
	RANK_OF_STORE,                 /* clients need it to find a store */
	RANK_OF_ORIGIN,                /* other nodes need it to notice that a store was replaced */
	RANK_OF_FAULT,                 /* the node's report has it too */
	RANK_OF_COPY,                  /* another name of the entry contains it */
	CARD_RANKS
};

struct card_name {
	struct id id;
	enum card_rank rank;
	char *text;                    /* UTF-8, at most ENTRY_NAME_MAX bytes */
};

struct card_ticket {
	struct id id;
	struct blob *data;             /* at most ENTRY_TICKET_MAX bytes */
};

/* Zero-initialised is empty and valid. */
struct card {
	struct id network;
	struct id peer;
	struct version version;
	struct address *address;       /* in the order in which the owner prefers them */
	size_t address_count;
	struct id_set tags;
	struct id_set streams;
	struct id_set groups;
	struct id_set machines;        /* those of the groups whose state machine the peer runs, where members may do without */
	struct card_ticket *ticket;
	size_t ticket_count;
	struct card_name *name;
	size_t name_count;
	uint64_t skills;               /* wire/skill.h, added up; and others, of newer releases */
	char *host;                    /* what people call the host, of which several may have one name; NULL: not said */
};

void card_fini(struct card *card);                         /* frees what it points to; leaves it empty and valid */
void card_copy(struct card *to, const struct card *from);  /* deep; `to` is not initialised */
bool card_equal(const struct card *a, const struct card *b);   /* all but the version */

void card_set_addresses(struct card *card, const struct address *address, size_t count);   /* copied */

/*
 * Sets the text of an id, with RANK_OF_NODE. NULL, or a text that is no name (card_is_name), removes it.
 */
void card_set_name(struct card *card, const struct id *id, const char *text);
void card_set_rank(struct card *card, const struct id *id, enum card_rank rank);   /* does nothing if the id has no name */
const char *card_name(const struct card *card, const struct id *id);            /* NULL: unknown; borrowed */
/* Copied. NULL, or what is no name of at most ENTRY_HOST_MAX bytes: nothing is said. */
void card_set_host(struct card *card, const char *host);
/* 1 to ENTRY_NAME_MAX bytes of UTF-8 without control characters: text that is safe on a terminal. */
bool card_is_name(struct bytes text);

/* Adds or replaces a ticket. data: kept; NULL removes the ticket. false: too large, or CARD_TICKETS_MAX are there. */
bool card_set_ticket(struct card *card, const struct id *id, struct blob *data);

void card_check(const struct card *card);

#endif
