/*
 * pool_request.h - what clients ask of the registry, and how a member decides it.
 *
 * A client sends a request as a linearizable query. If the verdict is POOL_NEEDS_CHANGE, it proposes the same bytes. It repeats
 * the query until the verdict is final, so a lost or repeated proposal does no harm.
 *
 *      request = [verb, spec, generation, peer]
 *      answer  = [verdict, replicas, [daemons for each obstacle...], [record...]]
 *
 * Each may end with optional fields (core/wire/fields.h).
 */
#ifndef POOL_POOL_REQUEST_H
#define POOL_POOL_REQUEST_H

#include "consensus/state/store_settings.h"
#include "stores/pool/pool_plan.h"

#define POOL_ANSWER_RECORDS 32

enum pool_verb {
	POOL_CREATE = 1, /* spec */
	POOL_DESTROY, /* the kind, name and any types of the spec; generation: 0 only finds the records of that name */
	POOL_DESTROY_FORCED, /* likewise */
	POOL_REMOVE_HOST, /* peer */
	POOL_LIST, /* generation: the lowest one to list */
	POOL_SCALE, /* like POOL_DESTROY, with the replicas of the spec; after the upgrade, see pool_edit.h */
	POOL_REBALANCE,
	POOL_ADOPT /* the kind, name and any types of the spec */
};

struct pool_request {
	enum pool_verb verb;
	struct pool_spec spec;
	uint64_t generation;
	struct id peer;
	/* Optional fields, of POOL_SCALE. */
	uint32_t edited; /* SETTING_BIT of all that the edit names; 0: only the replicas */
	uint64_t edit_index; /* in the store's log; 0: the store has not been edited yet */
};

enum pool_verdict {
	POOL_DONE,
	POOL_NEEDS_CHANGE,
	POOL_FOUND, /* the answer has the records that match, or the next ones of a list */
	POOL_AWAITS_FOUNDERS,
	POOL_AWAITS_CHECK,
	POOL_AWAITS_DELETION,
	POOL_AWAITS_MEMBERS, /* the record lists those hosts of a served store that are down, or not in the pool */
	POOL_AWAITS_ADOPTION, /* by the hosts with LINE_IN_FORCE */
	POOL_AWAITS_LINES, /* to be removed */
	POOL_AWAITS_MOVES,
	POOL_AWAITS_RECORD, /* the store runs, and its leader has yet to register it again */
	POOL_AWAITS_LEADER, /* of a served store */
	POOL_ASK_ANOTHER, /* only a member that serves the store knows its options */
	/* The rest are refusals. */
	POOL_IS_SPLIT, /* the registry has two histories */
	POOL_DIFFERS,
	POOL_IS_SERVED, /* a store that is not placed has the name */
	POOL_LACKS_HOSTS,
	POOL_NOT_FOUND,
	POOL_IS_AMBIGUOUS,
	POOL_HOST_IS_DOWN, /* all other stores are balanced */
	POOL_NOT_ADOPTABLE,
	POOL_IS_UNFOUNDED, /* no leader can tell whether the store is empty */
	POOL_NEEDS_EDIT, /* the store's log owns its settings */
	POOL_NOT_EMPTY, /* only pool_progress_on_answer returns this */
	POOL_IS_SUPERSEDED, /* a later edit has changed the replicas; only pool_call_on_answer returns this */
	POOL_VERDICTS
};

struct pool_answer {
	enum pool_verdict verdict;
	struct pool_census census; /* POOL_LACKS_HOSTS */
	size_t records;
	struct pool_record record[POOL_ANSWER_RECORDS]; /* those that the verdict is about */
};

enum pool_name_use { NAME_IS_FREE, NAME_IS_SERVED, NAME_IS_PLACED };

/* What a member knows about the network, for one store. */
struct pool_view {
	const struct pool_candidate *candidate; /* borrowed until the next look */
	size_t count;
	size_t expect; /* the --expect of the member; 0: none */
	enum pool_name_use name_use; /* apart from stores that have a tombstone */
	bool is_split;
	uint64_t random; /* never 0 */
	msec wall;
};

/* A move needs more room than a new store, and no pool_name_use. */
enum pool_purpose { FOR_REQUEST, FOR_MOVE };

/* What a member knows about a store of its own serve lines. */
struct pool_served {
	enum { SERVED_ELSEWHERE, SERVED_WITH_SECRET, SERVED_WITHOUT_LEADER, SERVED_SOUNDLY } state;
	struct pool_spec spec; /* without replicas */
	msec created; /* the time in the id of its history */
	size_t hosts; /* its members without readers; it may exceed POOL_HOSTS_MAX */
	struct pool_host host[POOL_HOSTS_MAX]; /* only their keys and names */
	const struct pool_record *unconfirmed; /* see pool_agent_find_unconfirmed */
};

struct pool_planner {
	/* A spec without a kind matches any store. */
	void (*look)(void *self, const struct pool_spec *spec, enum pool_purpose purpose, struct pool_view *out);
	void *self;
	/* Uses the kind and name of the spec. *out is zeroed. */
	void (*find_served)(void *self, const struct pool_spec *spec, struct pool_served *out);
};

void pool_request_encode(const struct pool_request *request, struct buffer *out); /* appends */
MUST_CHECK enum error pool_request_decode(struct bytes encoded, struct pool_request *out);
void pool_answer_encode(const struct pool_answer *answer, struct buffer *out); /* appends */
MUST_CHECK enum error pool_answer_decode(struct bytes encoded, struct pool_answer *out);

/* The registry must have a planner. Adds changes only with POOL_NEEDS_CHANGE. */
void pool_request_decide(const struct registry *registry, const struct pool_request *request, struct pool_answer *answer,
	struct registry_changes *changes);

/* The client's side of one request. The caller sets the request, and zeroes the rest. */
struct pool_progress {
	struct pool_request request;
	enum { PROGRESS_UNSENT, PROGRESS_UNKNOWN, PROGRESS_APPLIED } change; /* what its proposals have achieved */
	struct store_settings compared; /* POOL_CREATE: those that an existing store must have; see pool_call.h */
};

/* Returns the verdict that the client acts on. With POOL_FOUND, it has taken the generation, and must repeat the query. */
enum pool_verdict pool_progress_on_answer(struct pool_progress *progress, const struct pool_answer *answer);
void pool_progress_on_result(struct pool_progress *progress, enum error reason, struct bytes result);
bool pool_verdict_is_final(enum pool_verdict verdict);

#endif
