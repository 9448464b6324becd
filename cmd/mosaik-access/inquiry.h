/*
 * inquiry.h - a CA command's connection to the network. It fills a census (access/census.h), and delivers a policy.
 *
 * The command ignores this host's own host file and stored policy. Until inquiry_deliver it presents a policy of version 0,
 * which no node adopts: the CA's own policy may come from a backup, and must be merged first.
 */
#ifndef ACCESS_INQUIRY_H
#define ACCESS_INQUIRY_H

#include "mesh/access/access.h"
#include "mesh/access/census.h"
#include "program/client/view.h"
#include "cmd/mosaik-access/ca_directory.h"

#define INQUIRY_LABEL_SIZE (ENTRY_HOST_MAX + HOST_NAME_LENGTH_MAX + 48)

struct ca_inquiry {
	const char *path; /* of the CA directory, which is closed between the steps */
	const struct common *common;
	msec patience; /* for each wait on the nodes */
	struct keypair key;
	struct access *access;
	struct catalog_client client;
	struct survey *survey;
	struct census census;
	struct id_table asked; /* the nodes that have had their first full round */
	struct access_policy policy; /* the CA's, as of the last inquiry_decide */
	struct buffer encoded_policy;
	struct census_decision decision; /* the flags are those of all calls of inquiry_decide */
};

/* Checks the CA directory and asks all nodes. It returns even if none answers, but dies of a signal. Arguments are borrowed. */
void inquiry_open(struct ca_inquiry *inquiry, const char *path, const struct common *common, const struct census_goal *goal);
/* Returns the status, or dies of a signal that has arrived. */
int inquiry_close(struct ca_inquiry *inquiry, int status);

/* Applies census_decide to the CA directory, and stores the result. Exits on failure. */
void inquiry_decide(struct ca_inquiry *inquiry);
/* Sends the policy, and waits until it is stored everywhere or time is up. It merges policies that turn up meanwhile. */
void inquiry_deliver(struct ca_inquiry *inquiry);

/* Returns why no node has answered, or NULL if one has. */
const char *inquiry_failure(const struct ca_inquiry *inquiry);
/* Names a node for messages. */
void inquiry_label(const struct ca_inquiry *inquiry, const struct census_node *node, char out[INQUIRY_LABEL_SIZE]);
/* Writes the IP address of a sighting; empty if it has none. */
void inquiry_address(const struct census_sighting *sighting, char out[ADDRESS_TEXT_SIZE]);

#endif
