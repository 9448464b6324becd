/*
 * find.h - selects a member of a named group from the catalog.
 *
 * Several groups may have one name and differ in types, capacity, key, timing (--lan) or state machine (--sm-id). If two of
 * them match, the result is ambiguous: the caller must probe which one has a leader, or the user must choose.
 *
 * A store that the nearest node announces as destroyed counts as unlisted. Any node can publish such a note, so those of the
 * others do not count; the daemons act on them (stores/pool/pool_gossip.h).
 */
#ifndef CLIENT_FIND_H
#define CLIENT_FIND_H

#include "core/base/table.h"
#include "mesh/discovery/catalog.h"

#define FIND_TYPES_MAX 64

/* Everything is borrowed. */
struct find_query {
	const char *kind;               /* "group", "map", ...: see group_name.h */
	const char *name;
	const char *types;              /* NULL: any */
	const char *id;                 /* prefix of the group id, in hexadecimal; NULL: any */
	const struct id *present;       /* the group in use, which is selected as long as it is listed; NULL: none */
	const struct id_table *tried;   /* peers to exclude */
	const struct id_table *ignored; /* by find_listing: treated as if they were not in the catalog; NULL: none */
	const struct id_table *barred;  /* by peer: the same, for all its groups; NULL: none */
	const struct id *nearest;       /* preferred, because it is already connected */
	uint64_t skills;                /* skill.h: members that lack one of these are not picked */
	bool needs_machine;             /* if any member runs the state machine, select only such a member */
	/* A member on this host is preferred next, because no network failure can strand a write there. NULL: no preference. */
	bool (*is_on_this_host)(const struct id *network, const struct id *peer);
	const struct id *network;
};

struct found_group {
	struct id id;
	char types[FIND_TYPES_MAX]; /* "": a plain group */
	size_t members; /* including those already tried */
	size_t machines; /* members that run the state machine */
	uint64_t skills; /* skill.h: capabilities that all members have */
	struct id peer; /* the best member */
	unsigned rank; /* 0: all members were tried, and `peer` is not valid */
};

struct find_result {
	enum { FIND_NONE, FIND_MEMBER, FIND_AMBIGUOUS } outcome;
	struct found_group group; /* FIND_NONE: a group whose members were all tried, or one without members */
	struct found_group other; /* FIND_AMBIGUOUS: the second group */
	bool has_other; /* a group has this name, but other types or another id */
	char other_types[FIND_TYPES_MAX]; /* its types */
	char near[ENTRY_NAME_MAX]; /* if no group matches: a similar name, or a store of another kind; "": none */
};

/* Identifies one peer's listing of one group. */
struct id find_listing(const struct id *peer, const struct id *group);
void find_member(const struct catalog *catalog, const struct find_query *query, struct find_result *out);

#define FIND_OLDER_SIZE 256
/* Names the listed members of a group that run an older version, as "HOST (ID), ...". Returns their number. */
size_t find_older_members(const struct catalog *catalog, const struct id *group, char out[FIND_OLDER_SIZE]);

#endif
