/*
 * unserved_votes.h - finds this node's votes in stores that it does not serve, so that a drain does not overlook them.
 *
 * Such a vote remains if a serve line is removed while the daemon is stopped. The stores are those that the catalog lists or
 * the data directory holds. Their replicas name the voters in a report, which needs no store key.
 */
#ifndef BOOTSTRAP_UNSERVED_VOTES_H
#define BOOTSTRAP_UNSERVED_VOTES_H

#include "stores/hosting/drain_survey.h"
#include "node/node.h"

struct unserved_votes;

/* One search per drain. data: the directory of the stores, borrowed. */
struct unserved_votes *unserved_votes_new(struct node *node, const struct id *self, const char *data);
/* In the next two functions, votes may be NULL. Freeing also hangs up, so the node must still exist. */
void unserved_votes_free(struct unserved_votes *votes);

/* Returns true if the fact was taken. */
bool unserved_votes_on_fact(struct unserved_votes *votes, const struct node_fact *fact);
/* Adds each such store that has, or may have, this node's vote. Call it several times per second. */
void unserved_votes_survey(struct unserved_votes *votes, msec now, struct drain_survey *survey);

#endif
