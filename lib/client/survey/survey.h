/*
 * survey.h - requests reports (node/report.h) from many nodes, and keeps the latest one of each. It never blocks.
 *
 *      IDLE --survey_want--> WANTED --survey_send--> ASKED --survey_on_fact, survey_expire--> IDLE
 *
 * A link stays open for the next request. overview.h arranges the reports by node, store and consumer group.
 */
#ifndef CLIENT_SURVEY_H
#define CLIENT_SURVEY_H

#include "node/node.h"

enum survey_answer { SURVEY_SILENT, SURVEY_TRUNCATED, SURVEY_COMPLETE };

/* The outcome of the last request to a peer. It stays readable while the next request is pending. */
struct survey_report {
	struct id peer;
	enum { SURVEY_IDLE, SURVEY_WANTED, SURVEY_ASKED } phase;
	enum survey_answer answer;
	enum error failure; /* why the link has ended, before or after the answer; OK: it is open */
	msec answered_at;
	const struct host_certificate *certificate; /* see struct link; NULL: none */
	struct bytes items; /* for report_take_item; empty if the peer is silent */
};

struct survey;

/* parts: bit mask of enum report_part. The node must outlive the survey; its catalog provides addresses and capabilities. */
struct survey *survey_new(struct node *node, uint64_t parts);
void survey_free(struct survey *survey); /* closes the links */

/* Queues a request, unless one is pending. Returns false if the catalog does not list the peer as a node. */
bool survey_want(struct survey *survey, const struct id *peer);
/* The same for the replicas of a group, and for the other nodes with streams that have this host name. */
void survey_want_replicas(struct survey *survey, const struct id *group);
void survey_want_producers(struct survey *survey, const char *host);
/* Sends the dismissal if the peer has answered and supports it. Its next report shows the effect. */
void survey_dismiss(struct survey *survey, const struct id *peer, const struct report_dismissal *dismissal);
/* Forgets the peers without a pending request, and closes their links. */
void survey_drop_idle(struct survey *survey);

/* Sends queued requests while fewer than in_flight_max are unanswered. Returns the number of unanswered requests. */
size_t survey_send(struct survey *survey, size_t in_flight_max);
/*
 * Returns NULL if the fact is not for this survey. Otherwise takes its message, and returns the peer's report. If that is idle,
 * it has a new failure or else a new answer. An unrequested or oversized report fails with ERROR_MALFORMED.
 */
const struct survey_report *survey_on_fact(struct survey *survey, msec now, const struct node_fact *fact);
/* Fails all pending requests with ERROR_NO_ANSWER. The survey has no timer of its own. */
void survey_expire(struct survey *survey);

/* Reports and items are borrowed until the survey changes. */
const struct survey_report *survey_find(const struct survey *survey, const struct id *peer); /* NULL: not wanted */
const struct survey_report *survey_at(const struct survey *survey, size_t n);                /* by peer id; NULL: no more */
bool survey_has_answer(const struct survey *survey, const struct id *peer);
size_t survey_count(const struct survey *survey, enum survey_answer answer);

struct survey_cursor {
	enum report_kind kind; /* the only field that the caller sets; 0: all kinds */
	struct report_item item;
	const struct survey_report *from;
	struct bytes rest;
	size_t next_report;
};

/* Moves to the next item of all reports. Returns false at the end. */
bool survey_next(const struct survey *survey, struct survey_cursor *at);

#endif
