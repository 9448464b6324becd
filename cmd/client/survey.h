/*
 * survey.h - requests reports (node/report.h) from several nodes concurrently.
 *
 *      struct survey *survey = survey_new(&client, REPORT_OF_GROUPS, &ops, self);
 *
 *      survey_want(survey, &peer);                   for each node to query
 *      survey_ask(survey, 1000);                     calls ops.on_item for each item received
 *      survey_free(survey);
 *
 * The catalog client must have fetched the catalog, which provides the addresses and capabilities of the peers.
 */
#ifndef CMD_CLIENT_SURVEY_H
#define CMD_CLIENT_SURVEY_H

#include "cmd/client/catalog_client.h"

struct survey;

struct survey_ops {
	void (*on_item)(void *self, const struct id *peer, const struct report_item *item);
	void (*on_end)(void *self, const struct id *peer, bool is_complete);     /* a report has ended; may be NULL */
	void (*on_failure)(void *self, const struct id *peer, enum error reason);   /* its link has failed; may be NULL */
	msec (*deadline_for)(void *self, const struct id *peer);   /* ends the wait for this peer early; may be NULL */
};

/* parts: enum report_part. ops are borrowed. */
struct survey *survey_new(struct catalog_client *guest, uint64_t parts, const struct survey_ops *ops, void *self);
void survey_free(struct survey *survey);

/* Adds the peer to the next survey_ask; its link is reused between rounds. Returns false if it lacks SKILL_REPORTING. */
bool survey_want(struct survey *survey, const struct id *peer);
void survey_want_all(struct survey *survey);
/* Queries the wanted peers, and waits at most `timeout` msec until each has responded or failed. Clears the wanted set. */
void survey_ask(struct survey *survey, msec timeout);
/* For on_end: the certificate that the peer proved on its connection (see struct link); NULL: none. */
const struct host_certificate *survey_certificate(const struct survey *survey, const struct id *peer);

#endif
