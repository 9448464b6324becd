/*
 * recall.h - asks all daemons whether they remember a store. A daemon that started after the store had vanished does not.
 */
#ifndef CLIENT_RECALL_H
#define CLIENT_RECALL_H

#include "client/survey/survey.h"

#define RECALL_PARTS REPORT_OF_KNOWN_STORES /* for survey_new */
#define RECALL_TIMEOUT 500 /* msec; a dead daemon may still be listed */

void recall_want(struct survey *survey, const struct catalog *catalog); /* queues the requests */
/* Whether a daemon that has answered knows a store of this kind and name that was neither destroyed nor dismissed. */
bool recall_has_store(const struct survey *survey, const struct catalog *catalog, const char *kind, const char *name);

#endif
