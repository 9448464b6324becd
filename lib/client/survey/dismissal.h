/*
 * dismissal.h - selects the reported losses, failures and absences that `mosaik node dismiss` clears, and the groups
 * of `mosaik node retry`, and judges the receipts.
 */
#ifndef CLIENT_DISMISSAL_H
#define CLIENT_DISMISSAL_H

#include "client/survey/overview.h"

struct dismissal_request { /* the strings are borrowed */
	const char *name; /* of a stream, store or host, or a prefix of a node's id */
	const char *group; /* only this consumer group of the stream; NULL: everything */
	bool retries; /* see struct report_dismissal */
	bool discards; /* also the failed records that could be retried; otherwise only counts are cleared */
};

enum dismissal_choice {
	DISMISSAL_SKIP,
	DISMISSAL_SEND,
	DISMISSAL_SPARED, /* it has only failed records, which the request does not discard */
	DISMISSAL_REPLICATED /* the counts are in the stream, where `mosaik stream dismiss` clears them */
};

uint64_t dismissal_retriable(const struct backlog_row *row); /* the failed records that are kept, or block a key */

/* The overview must not be judged. Both set *out only if it is to be sent. */
enum dismissal_choice dismissal_of_backlog(const struct overview *overview, struct dismissal_request request,
	const struct backlog_row *row, struct report_dismissal *out);
/* item: of any node's report. One node may still lack a dismissal that the others have. */
enum dismissal_choice dismissal_of_absent(const struct overview *overview, struct dismissal_request request,
	const struct report_absent *item, struct report_dismissal *out);

/* From best to worst. */
enum dismissal_outcome { DISMISSAL_DONE, DISMISSAL_UNSTORED, DISMISSAL_UNKNOWN, DISMISSAL_REFUSED };

/* report: was requested after the dismissal was sent. skills: of its node. */
enum dismissal_outcome dismissal_judge(const struct survey_report *report, const struct report_dismissal *dismissal);

#endif
