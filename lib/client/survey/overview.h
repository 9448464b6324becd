/*
 * overview.h - the nodes, stores, voters and backlogs of a network, from its catalog and the reports of its nodes.
 *
 *      overview_reset          lists the nodes and stores of the catalog
 *      overview_add_report     for each report of a survey
 *      overview_add_record     optional: for each record of the pool's registry
 *      overview_judge          optional, once; fills in the summary of each store, and the problems
 */
#ifndef CLIENT_OVERVIEW_H
#define CLIENT_OVERVIEW_H

#include "client/survey/backlogs.h"
#include "client/survey/diagnosis.h"
#include "client/survey/fault.h"
#include "client/survey/policy_census.h"
#include "client/survey/survey.h"
#include "mesh/discovery/group_name.h"
#include "mesh/discovery/pool_remark.h"
#include "consensus/member/group_gate.h"
#include "node/known_stores.h"
#include "stores/pool/pool_record.h"

#define OVERVIEW_UNKNOWN UINT64_MAX
#define OVERVIEW_PARTS \
	(REPORT_OF_NODE | REPORT_OF_GROUPS | REPORT_OF_MEMBERS | REPORT_OF_BACKLOG | REPORT_OF_ABSENT) /* to judge */

struct overview_node {
	struct id peer;
	char host[ENTRY_HOST_MAX + 1];      /* empty: not published */
	char version[ENTRY_NAME_MAX + 1];   /* empty: not reported */
	struct address address; /* the first one of its card; zero: none */
	bool is_daemon, is_replica, is_lock_server, is_producer, has_pool;
	uint64_t skills; /* skill.h */
	uint64_t start; /* of the version of its card */
	uint64_t incoming; /* replicas that the pool is moving to it */
	struct pool_remark_note remark[POOL_REMARKS]; /* a count of 0: none */
	enum report_fate fate; /* FATE_LEFT: it has stopped since the catalog was fetched */
	enum survey_answer answer;
	struct fault **fault;
	size_t faults, fault_capacity;
	struct diagnosis_seed *seed; /* its peers of -p */
	size_t seeds, seed_capacity;
};

struct overview_voter {
	struct id peer;
	enum member_condition condition;
	char host[ENTRY_HOST_MAX + 1];   /* empty: unknown */
};

struct overview_replica {
	const struct overview_node *node;
	bool has_report;
	bool is_storing; /* see struct group_role */
	struct report_group report;
	enum member_condition condition; /* of its own entry among the members, voter or not */
	struct overview_voter *voter;   /* as this replica sees them */
	size_t voters, voter_capacity;
	uint64_t key_count; /* of the issuer keys that it accepts; 0: not reported */
	struct id key_digest;
	uint64_t expect; /* its --expect; 0: at most 1, or not reported */
	struct report_gate gate; /* zero: not reported */
};

struct overview_store {
	struct id id;
	char *listed;                /* see group_name.h; NULL: not published */
	struct id_table replicas;    /* struct overview_replica, by peer */
	size_t listed_replicas; /* those whose card lists the store */
	uint64_t generation; /* of a placed store; otherwise 0 */
	const struct pool_record *record; /* in overview.records; NULL: none */
	bool is_buried; /* set by the owner: the registry has its tombstone */
	/* The summary. */
	const struct overview_store *namesakes, *next_namesake; /* a list of the stores of this kind and name, by id */
	const struct overview_replica *source;   /* has the most authoritative report; NULL: no replica has answered */
	struct group_status status;         /* of that report, corrected by the others */
	uint64_t expect;             /* the largest --expect of its replicas; 0: at most 1, or not reported */
	uint64_t missing;            /* replicas that it lacks to reach `expect`, if all its voters are up; else 0 */
	bool is_split;
	bool is_hearsay;             /* the source follows a leader that has not answered */
	uint64_t lag;                /* commands that the slowest replica has not applied; or OVERVIEW_UNKNOWN */
	uint64_t disk_bytes;         /* of the largest replica; or OVERVIEW_UNKNOWN */
};

struct overview_stream {
	char name[ENTRY_NAME_MAX + 1]; /* empty: not published */
	bool is_replicated;
	struct id_table nodes; /* struct overview_node, borrowed: those that list it */
};

/* The most recent report of a store, daemon or producer that some node no longer finds; see node/known_stores.h. */
struct overview_absent {
	enum known_kind kind;
	enum report_fate fate;
	uint64_t cause; /* enum absence_cause */
	bool is_durable, is_placed;
	struct id peer;
	uint64_t seen;
	msec age; /* MSEC_NEVER: unknown */
	char listed[ENTRY_NAME_MAX + 1], host[ENTRY_HOST_MAX + 1];
};

enum overview_verdict { OVERVIEW_HEALTHY, OVERVIEW_DEGRADED, OVERVIEW_UNAVAILABLE };

struct overview_problem {
	enum overview_verdict verdict;
	const char *word;            /* stable; mosaik-status(1) lists them */
	char *text;                  /* what is wrong */
	char *advice; /* what to do */
	bool is_routine; /* the note of a row for which backlogs_is_routine holds */
};

struct overview {      /* zero-initialised: empty */
	struct id_table nodes;       /* struct overview_node */
	struct id_table stores;      /* struct overview_store, including the lock group */
	struct id_table streams;     /* struct overview_stream */
	struct id_table absent;      /* struct overview_absent; overview_judge adds dead voters */
	struct id_table records; /* struct pool_record, by group id */
	bool has_all_records; /* set by the owner that has added them */
	msec began_at; /* wall clock; set by the owner that adds records: before it fetched the catalog */
	struct backlogs backlogs; /* overview_judge sums them, and adds the queues and the streams without a report */
	struct policy_census census; /* of the nodes; the owner may add its own policies */
	const char *isolation;       /* set by the owner if the catalog covers only one host: the cause; borrowed */
	struct overview_problem *problem;   /* the most severe first */
	size_t problems, problem_capacity;
	struct overview_problem *note; /* these impair no store now, so their verdict is OVERVIEW_HEALTHY */
	size_t notes, note_capacity;
	const char *operand, *group_operand; /* see overview_add_problem; borrowed */
	enum overview_verdict verdict;
	uint64_t locks;              /* that are held; or OVERVIEW_UNKNOWN */
};

void overview_fini(struct overview *overview);

/* Arguments are borrowed. A report with a failure is ignored, and so is that of a peer that was not listed. */
void overview_reset(struct overview *overview, const struct catalog *catalog);
void overview_add_report(struct overview *overview, const struct survey_report *report);
/* The steps of these two functions. */
void overview_add_node(struct overview *overview, const struct card *card);
void overview_add_item(struct overview *overview, const struct id *peer, const struct report_item *item);
void overview_add_absent(struct id_table *table, const struct report_absent *item);
void overview_end_report(struct overview *overview, const struct id *peer, bool is_complete);

/* After all reports. The record is copied. */
void overview_add_record(struct overview *overview, const struct id *group, const struct pool_record *record);
/* After all records: the generation whose tombstone would explain why the store has no record, or 0. */
uint64_t overview_unrecorded_generation(const struct overview_store *store);

/* required: the stores that must exist, each as NAME, "KIND NAME" or at least 10 digits of its id. */
void overview_judge(struct overview *overview, char *const *required, size_t count);
/* After overview_judge, for a store with a source: a list of its voters and its leader's followers. The caller frees it. */
struct group_member *overview_members(const struct overview_store *store, size_t *count);
bool overview_has_faulty_standby(const struct overview_store *store); /* likewise: whether a standby cannot write */
/* After overview_judge: the reasons why a lock client on this host would get no lock. servers: those that the group lacks. */
void overview_add_no_majority(struct overview *overview, const struct overview_store *locks, const char *servers,
	bool are_remembered);
void overview_add_no_lock_server(struct overview *overview);
void overview_add_lock_grace(struct overview *overview, bool is_endless);
void overview_add_lock_pause(struct overview *overview);

/* Copies the store's most recent report; see health_is_fresher. Returns false if no replica has answered. */
bool overview_freshest(const struct overview_store *store, struct report_group *out);
/* Whether a REPORT_GROUP is of a group that requires tickets. Such a report has nothing that is computed from the content. */
bool overview_is_protected(const struct report_group *report);
/* Whether this entry of overview.absent is really missing from the catalog, and is worth mentioning. */
bool overview_is_absent(const struct overview *overview, const struct id *id);
/* Its kind is that of the store, "daemon", "producer", or "node" for another voter. The result is borrowed. */
struct group_name overview_absent_name(const struct overview_absent *absent);
const char *overview_verdict_word(enum overview_verdict verdict);
/* After overview_judge: whether a store lacks a leader, although a quorum of its voters has answered and is connected. */
bool overview_awaits_election(const struct overview *overview);
/* Whether the network's health depends on this node. Consumers and producers come and go, so their silence is no problem. */
bool overview_is_server(const struct overview_node *node);
/* Bytes on the fullest disk of the node's stores, or OVERVIEW_UNKNOWN. */
uint64_t overview_free_disk(const struct overview *overview, const struct overview_node *node);
/* If a producer with data on disk is silent, returns a server that has answered. Otherwise NULL. */
const struct overview_node *overview_witness(const struct overview *overview);
/* Marks the silent producers that have stopped or restarted, according to a later report and catalog of the witness. */
void overview_note_departures(struct overview *overview, const struct overview *later, const struct catalog *catalog);
/* The result is borrowed from the store. A store without a published name has an empty name. */
struct group_name overview_store_name(const struct overview_store *store);
bool overview_is_lock_group(const struct overview_store *store);

#endif
