/*
 * view.h - a command's view of the network: a blocking loop over survey/survey.h that fills a survey/overview.h.
 *
 * The catalog client must have fetched the catalog, and must outlive the view. Its other facts are dropped during a wait.
 */
#ifndef CMD_CLIENT_VIEW_H
#define CMD_CLIENT_VIEW_H

#include "client/survey/overview.h"
#include "program/client/catalog_client.h"

struct network_view {
	struct catalog_client *client;
	struct survey *survey;
	struct overview overview;
};

/* The overview starts with the nodes and stores that the catalog lists now. parts: bit mask of enum report_part. */
struct network_view view_open(struct catalog_client *client, uint64_t parts);
void view_close(struct network_view *view);

/* Adds the reports of the peers of survey_want. Waits at most `timeout` msec until each has answered or failed. */
void view_ask(struct network_view *view, msec timeout);
/* Replaces the view with the current catalog and the reports of all its nodes. */
void view_ask_all(struct network_view *view, msec timeout);
/* Asks enough replicas for overview_freshest of each listed group. The view has REPORT_OF_GROUPS. Takes at most 2 s. */
void view_ask_stores(struct network_view *view);

/* The two steps of view_ask, for a caller whose deadline depends on the answers. */
/* Returns the next report with a new answer or failure, or NULL. Does not block. */
const struct survey_report *view_poll(struct catalog_client *client, struct survey *survey);
/* Sends requests and waits for an event. Returns false once none is pending; they expire at `until` or on cancellation. */
bool view_wait(struct catalog_client *client, struct survey *survey, msec until);

#endif
