/*
 * group_oracle.h - shared by the parts of the oracle: one history for each lineage, made of what all members know
 * together.
 */
#ifndef TESTS_SIM_GROUP_ORACLE_H
#define TESTS_SIM_GROUP_ORACLE_H

#include "tests/sim/group_sim.h"

#define ORACLE_LINEAGES_MAX 64

struct committed {                            /* a committed index, which never changes */
	uint64_t term;
	uint64_t by_term;                     /* term of the leader that first counted it as committed */
	struct chain chain;
	bool known;                           /* false: its leader compacted it in the same turn that committed it */
};

struct applied_position {                     /* an applied position */
	uint64_t name;                        /* of the operation; 0: the members agree that nothing was applied here */
	bool known;
	bool has_hash;
	uint64_t hash;                        /* of the state after it */
	struct linear_state before;           /* of its cell */
};

struct version {
	uint64_t position;
	struct linear_state state;
};

struct cell_versions {
	struct version *version;
	size_t count, capacity;
};

struct marks {                                /* a set of numbered facts, each with the first value that was reported */
	struct mark {
		uint64_t key[3];
		uint64_t value;
		bool used;
	} *slot;
	size_t slots, count;
};

struct history {
	struct id lineage;
	struct committed *log;                /* of index 1, ... */
	size_t committed, log_capacity;
	uint64_t position;                    /* how many commands of users were committed, carried out or not */
	struct applied_position *applied;     /* of position 1, ... */
	size_t positions, applied_capacity;
	struct cell_versions cell[64];
	struct marks written;                 /* (index, term) -> chain */
	struct marks leaders;                 /* (term) -> member */
	uint64_t acknowledged;
	bool gave_way;                        /* some member gave it up for another one */
	uint64_t archived;                    /* up to which position a member that gave it up has archived it */
	const struct history *dissolved_into; /* by its leader's decision; NULL: none */
	const struct history *parent;         /* from which `recover` forked it; NULL: none */
	uint64_t forked_at;                   /* position */
	bool is_discarded;                    /* an operator has ordered that */
	bool is_damaged;                      /* an operator has destroyed or replaced one of its disks */
	struct configuration configuration;   /* latest committed */
	uint64_t configuration_index;         /* 0: none yet */
	bool had_three;
	bool missed;                          /* a configuration was compacted in the same turn that committed it */
};

struct oracle {
	struct world *world;
	struct history history[ORACLE_LINEAGES_MAX];
	size_t histories;
	struct marks votes;                   /* (member, term) -> whom it voted for */
	bool may_shrink;
	bool is_damaged;                      /* an operator may have cost some history its quorum */
};

/* Returns the value remembered for key, or remembers and returns `value` if there was none. */
uint64_t marks_put(struct marks *marks, const uint64_t key[3], uint64_t value);
void marks_fini(struct marks *marks);
uint64_t oracle_short(const void *bytes);      /* eight bytes as a number */

size_t oracle_history_of(struct oracle *oracle, const struct id *lineage);   /* as oracle_history, but adds a new one */
void oracle_dissolved(struct oracle *oracle, size_t place, const struct group_fact *fact);
void oracle_check_heirs(struct oracle *oracle, size_t place);
void oracle_check_archives(struct oracle *oracle);
void oracle_committed(struct oracle *oracle, size_t place, uint64_t from, uint64_t to);   /* indices from+1 .. to */
/* Reads an entry of this member's log by its index. Returns false if the shadow does not have it, or no longer. */
bool oracle_shadow(const struct shadow *shadow, uint64_t index, struct shadow_entry *out);

#endif
