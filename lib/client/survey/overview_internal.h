/*
 * overview_internal.h - what the parts of overview_judge share.
 *
 *      overview_summary.c    the status of each store
 *      overview_judge.c      the problems of stores and nodes
 *      overview_problem.c    the list of problems
 *      overview_backlogs.c   records that wait, have failed or are lost
 *      overview_pool.c       placed stores that could be placed better
 *      overview_placed.c     placed stores that are changing, down or short of replicas
 *      overview_absent.c     what the catalog no longer lists
 */
#ifndef CLIENT_OVERVIEW_INTERNAL_H
#define CLIENT_OVERVIEW_INTERNAL_H

#include "client/survey/overview.h"

#define OVERVIEW_TEXT_SIZE 1024
#define OVERVIEW_LABEL_SIZE (ENTRY_NAME_MAX + ID_SHORT_SIZE + 8)

struct problem_kind {
	const char *word;
	enum overview_verdict verdict; /* OVERVIEW_HEALTHY: it is a note */
	const char *advice;
};

/* In the advice, overview.operand replaces NAME, HOST, ID, STREAM and STORE, and overview.group_operand replaces GROUP. */
__attribute__((format(printf, 3, 4))) void overview_add_problem(struct overview *overview, const struct problem_kind *kind,
	const char *format, ...);
void overview_add_finding(struct overview *overview, const struct problem_kind *kind, const char *text); /* replaces nothing */
const char *overview_node_label(const struct id *peer, const char *host, char out[OVERVIEW_LABEL_SIZE]);

void overview_summarise(struct overview_store *store);
/* Returns the status that this replica has reported, or NULL if it has not answered. */
const struct group_status *overview_own_status(const struct overview_store *store, const struct id *peer);
/* Corrects the source's view of a voter by that voter's own report. */
enum member_condition overview_voter_condition(const struct overview_store *store, const struct overview_voter *voter);
/* Whether that replica's node reports such a fault about the store. */
bool overview_has_fault(const struct overview_store *store, const struct id *peer, enum fault_code code);
bool overview_lacks_ticket(const struct overview_store *store, const struct id *peer);
bool overview_is_own_voter(const struct overview_replica *replica);

void overview_judge_pool(struct overview *overview);
void overview_judge_backlogs(struct overview *overview); /* after the stores are summarised */
/* explained: its keys are the ids of nodes and stores that another problem already names. */
void overview_judge_absent(struct overview *overview, const struct id_table *explained);
/* Reports a network in which nothing could remember what is missing. Call it before overview_judge_absent. */
void overview_judge_servers(struct overview *overview, struct id_table *explained);
void overview_add_dead_voter(struct overview *overview, const struct overview_voter *voter);

/* Whether the pool is creating or destroying the store, so that its state is no problem. The store is summarised. */
bool overview_is_in_transition(const struct overview *overview, const struct overview_store *store);
void overview_judge_empty(struct overview *overview, const struct overview_store *store); /* it has a record, and no voters */
void overview_judge_placed(struct overview *overview, struct id_table *explained); /* the records that no node lists */
/* For a placed store with fewer replicas or voters than it should have. Replaces the advice of `kind`. */
void overview_add_shortage(struct overview *overview, const struct overview_store *store, struct problem_kind kind,
	const char *text);

#endif
