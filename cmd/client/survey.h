/*
 * survey.h - how the nodes of a network are: several are asked at once, each about itself (node/report.h).
 *
 *     struct survey *survey = survey_new(&guest, REPORT_OF_GROUPS, &ops, self);
 *
 *     survey_want(survey, &peer);                   for each that is to be asked
 *     survey_ask(survey, 1000);                     ops.told gets what they say
 *     survey_free(survey);
 *
 * The guest has an answer already: its catalog says how the peers are reached, and which of them understand the question.
 */
#ifndef CMD_CLIENT_SURVEY_H
#define CMD_CLIENT_SURVEY_H

#include "cmd/client/catalog_client.h"

struct survey;

struct survey_ops {
	void (*told)(void *self, const struct id *peer, const struct report_item *item);
	void (*ended)(void *self, const struct id *peer, bool is_whole);     /* its answer; NULL: nobody minds */
};

/* parts: enum report_part. ops are borrowed. */
struct survey *survey_new(struct guest *guest, uint64_t parts, const struct survey_ops *ops, void *self);
void survey_free(struct survey *survey);

/* The peer is asked next time. One that is asked again and again keeps its link. false: it does not know the question. */
bool survey_want(struct survey *survey, const struct id *peer);
void survey_want_all(struct survey *survey);
/* Asks all that are wanted, and waits until each has answered or failed, for `within` msec at most. They are wanted no more. */
void survey_ask(struct survey *survey, msec within);

#endif
