/*
 * job_report.c - see job_report.h.
 */
#include "cmd/mosaik-collections/job_report.h"

#include <inttypes.h>

#include "cmd/shared/verbs/verbs.h"
#include "cmd/shared/options/options.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/sequence.h"

/* A key that the report has truncated may not be valid for its type. */
static void warn_of_job(const char *fate, enum type type, struct bytes key)
{
	char shown[VALUES_SHOWN_SIZE];
	struct buffer text = {0};

	type_print(type_holds(type, key) ? type : TYPE_BYTES, key, &text);
	values_quote(buffer_bytes(&text), shown);
	warn("the queue is full: %s job '%s'", fate, shown);
	buffer_fini(&text);
}

bool job_report_evictions(const struct collection_shape *shape, const struct result *result)
{
	struct pqueue_report report;
	struct bytes key;

	if (shape->capacity == 0 || result->outcome != OUTCOME_DONE || result->count == 0)
		return true;
	if (result->values == PARTS) {   /* the plain result of pqueue_push */
		warn_of_job("evicted", shape->type[PART_KEY], result->value[PART_KEY]);
		return true;
	}
	if (!pqueue_report_read(result, &report))
		return false;
	for (; report.evicted > 0 && sequence_next(&report.names, &key); report.evicted--)
		warn_of_job("evicted", shape->type[PART_KEY], key);
	if (report.evicted > 0)
		warn("the queue is full: evicted %" PRIu64 " more jobs", report.evicted);
	return true;
}

void job_report_refusals(const struct collection_shape *shape, const struct result *result)
{
	struct pqueue_report report = {0};
	struct bytes key;

	(void)pqueue_report_read(result, &report);
	for (uint64_t i = 0; sequence_next(&report.names, &key); i++)
		if (i >= report.evicted)
			warn_of_job("refused", shape->type[PART_KEY], key);
}

void job_report_unknown_evictions(void)
{
	warn("a replica runs an older version, or is down and its version is unknown: "
	     "if the queue was full, jobs were evicted that cannot be named");
}

void job_report_answer(const struct verb_call *call, struct bytes answer)
{
	struct result result;

	if (!verb_is_push(call->verb) || result_decode(answer, &result) != OK || job_report_evictions(call->shape, &result))
		return;
	/* Without a delay, even a plain result has the evicted job, unless that is too large. */
	if (result.left_out || call->options->delay > 0)
		job_report_unknown_evictions();
}
