/*
 * find.h - whom to ask: picks, from what the peers list, a member of the group that a user means.
 *
 * Several groups may have one name: they differ in types, capacity, key, timing (--lan) or state machine (--sm-id). If two of
 * them may be meant, neither is picked; whoever asks finds out which of them lives, or the user says which.
 */
#ifndef CMD_CLIENT_FIND_H
#define CMD_CLIENT_FIND_H

#include "base/table.h"
#include "discovery/catalog.h"

#define FIND_TYPES_MAX 64

/* What is looked for; everything is borrowed. */
struct find_wish {
	const char *kind;               /* "group", "map", ...: see group_name.h */
	const char *name;
	const char *types;              /* NULL: any */
	const char *id;                 /* how the id of the group begins, in hexadecimal digits; NULL: any */
	const struct id *present;       /* the group that was asked before, and stays the one while it is listed; NULL: none */
	const struct id_table *tried;   /* peers that are not to be picked */
	const struct id *nearest;       /* picked before others: there is a connection to it */
	uint64_t skills;                /* enum skill: members that lack one of these are not picked */
	bool needs_machine;             /* if some members run the group's machine, no other will do */
};

struct found_group {
	struct id id;
	char types[FIND_TYPES_MAX]; /* "": a plain group */
	size_t members;             /* that list it, tried or not */
	size_t machines;            /* those of them that run its machine */
	uint64_t skills;            /* what all of them understand: enum skill */
	struct id peer;             /* the best one to ask */
	unsigned rank;              /* 0: all were tried, and there is no such peer */
};

struct find_result {
	enum { FIND_NOBODY, FIND_MEMBER, FIND_TWO } outcome;
	struct found_group group;        /* MEMBER, TWO. NOBODY: one whose members were all tried, or without members */
	struct found_group other;        /* TWO */
	bool has_other;                  /* a group of this name has not the wanted types or id */
	char other_types[FIND_TYPES_MAX]; /* its types */
	char near[ENTRY_NAME_MAX];       /* a listed name similar to the wanted one, or a store of another kind; "": none */
};

void find_member(const struct catalog *catalog, const struct find_wish *wish, struct find_result *out);

#endif
