/*
 * pool_record.h - the record of a placed store, which the registry (registry.h) and each of its replicas keep.
 *
 *      record = [generation, spec, phase, changed at, [host...]], and `true` if the store was adopted
 *      host   = [peer, host name, run, state, voters digest, voters count], and `line` if the store was adopted
 *      spec   = [kind, name, types, capacity, quota, timing, keep bytes, keep age, attempts, replicas, tag]
 *
 * Each of the three may end with optional fields (core/wire/fields.h).
 *
 *      FOUNDING --- its leader ---> LIVE <--- it has data --- CHECKING
 *          |                         |  \--- destroy ----------^  |
 *          |                         v                            | it is unused, and has refused later writes
 *          +--- destroy --force -> DESTROYING <-------------------+
 */
#ifndef POOL_POOL_RECORD_H
#define POOL_POOL_RECORD_H

#include "consensus/raft/member.h"
#include "consensus/state/store_settings.h"
#include "core/base/error.h"
#include "core/base/time.h"
#include "core/wire/limits.h"

#define POOL_REPLICAS_MAX 5
#define POOL_HOSTS_MAX 8 /* includes those that are leaving */
#define POOL_NAME_MAX 128 /* bytes in the name of a store, and in a tag */

struct cbor;

/* What `create` requests. */
struct pool_spec {
	char kind[8]; /* "stream", or the name of a collection */
	char name[POOL_NAME_MAX + 1];
	char types[24]; /* of a collection, with every part: "str:u64" */
	uint64_t capacity; /* entries of a queue; 0: no limit */
	uint64_t quota; /* bytes; 0: no limit */
	enum store_timing timing;
	uint64_t keep_bytes, attempts; /* of a stream; keep_bytes is UINT64_MAX without a limit */
	msec keep_age; /* likewise; MSEC_NEVER: no limit */
	bool deletes_finished; /* likewise; see struct stream_retention */
	struct retry_policy retry; /* the backoff, and the attempts of a queue; a default is unset, so that 0.7 accepts it */
	uint64_t keep_done; /* msec, of a queue; 0: none */
	uint64_t dedup; /* msec, of a stream; 0: the default */
	uint8_t replicas; /* 1, 3 or 5; in a request, 0 selects the default */
	char tag[POOL_NAME_MAX + 1]; /* that every host must have; empty: none */
};

enum pool_phase { POOL_FOUNDING, POOL_LIVE, POOL_CHECKING, POOL_DESTROYING };

/* Only a forced one deletes a copy with data. A record or tombstone without the field counts as forced. */
enum pool_destruction { DESTRUCTION_FORCED, DESTRUCTION_OF_UNUSED };

enum pool_host_state {
	POOL_HOST_LISTED,
	POOL_HOST_REMOVED, /* by `node remove`, or because its key has a successor */
	POOL_HOST_DELETED, /* it has deleted its copy of a destroyed store */
	POOL_HOST_JOINING, /* the target of a move, until its copy is complete */
	POOL_HOST_LEAVING /* the source of a move, until it has no vote */
};

/* The serve line that a host has for an adopted store. */
enum pool_line {
	LINE_NONE,
	LINE_IGNORED, /* the record owns the host's copy */
	LINE_IN_FORCE /* the host has yet to store the record */
};

/* The voters in the last configuration of one replica's log. All zero: that replica is no voter, or they are changing. */
struct pool_voters {
	uint64_t digest;
	uint8_t count;
};

struct pool_host {
	struct id peer;
	char name[ENTRY_HOST_MAX + 1];
	uint64_t run; /* the run of the daemon that may found the store; 0: none */
	enum pool_host_state state;
	struct pool_voters voters; /* POOL_HOST_DELETED: when it closed its copy */
	enum pool_line line;
	bool is_released; /* optional: a drain has closed its copy, which has no vote or no data */
};

struct pool_record {
	uint64_t generation; /* random, and never 0 */
	bool is_adopted; /* it was served before, so its group id does not contain the generation */
	struct pool_spec spec;
	enum pool_phase phase;
	msec changed_at; /* wall clock: when the phase began */
	size_t hosts;
	struct pool_host host[POOL_HOSTS_MAX];
	/* Optional fields. */
	enum pool_destruction destruction; /* with POOL_DESTROYING */
	struct id history; /* of the store's leader, when it last copied its settings; see pool_log.h */
	uint64_t index; /* which that history had committed then */
	uint64_t capacity; /* in force at that index; the spec has the founding one */
	bool has_default_replicas; /* no --replicas was given, so a single replica grows to three when they fit */
	struct id heir; /* equals `history` if that is recovered; see lineage/heir.h */
	struct id heir_leader; /* the peer that led the heir last; zero if version 0.8 wrote the record */
};

bool pool_spec_has_fields(const struct pool_spec *spec); /* optional ones */
void pool_spec_put(struct buffer *out, const struct pool_spec *spec);
void pool_spec_get(struct cbor *in, struct pool_spec *out); /* checks only the sizes; see pool_spec_is_valid */
bool pool_spec_is_valid(const struct pool_spec *spec); /* a daemon can open such a store */
struct id pool_spec_key(const struct pool_spec *spec); /* of its kind and name; the id of a stream is another spelling */
bool pool_spec_same_name(const struct pool_spec *a, const struct pool_spec *b); /* whether those keys are equal */
/* Returns the name of the first setting in which a request differs from a store, or NULL. */
const char *pool_spec_difference(const struct pool_spec *wanted, const struct pool_spec *present);

void pool_record_encode(const struct pool_record *record, struct buffer *out); /* appends */
MUST_CHECK enum error pool_record_decode(struct bytes encoded, struct pool_record *out); /* ERROR_MALFORMED */
bool pool_record_has_fields(const struct pool_record *record); /* optional ones, also in its spec or a host */
size_t pool_record_find(const struct pool_record *record, const struct id *peer); /* record->hosts: it is not listed */
bool pool_host_stays(const struct pool_host *host); /* it is LISTED or JOINING */
bool pool_host_is_awaited(const struct pool_host *host); /* by a destruction: it is not removed, deleted or released */
size_t pool_record_count(const struct pool_record *record, enum pool_host_state state);
size_t pool_record_count_staying(const struct pool_record *record);
bool pool_host_has_line(const struct pool_host *host, enum pool_line at_least); /* false if the host does not stay */
bool pool_record_has_line(const struct pool_record *record, enum pool_line at_least); /* any of its hosts */
bool pool_record_is_moving(const struct pool_record *record); /* it does not have exactly its replicas, all LISTED */
/* For POOL_DESTROYING: whether the remaining copies can never commit another write, so that the name may be used again. */
bool pool_record_is_destroyed(const struct pool_record *record);

struct pool_voters pool_voters_of(const struct configuration *latest, const struct member *self);
/* For a founder that has never had a history. The first voters of a store are all its founders. */
struct pool_voters pool_voters_unfounded(const struct pool_record *record);

#endif
