/*
 * job_report.c - see job_report.h.
 */
#include "cmd/mosaik-collections/job_report.h"

#include <inttypes.h>
#include <stdio.h>

#include "program/client/remote_settings.h"
#include "program/options/options.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/sequence.h"

#define ADVISED_KEEP_DONE (UINT64_C(7) * 86400000) /* msec */

/* A key that the report has truncated may not be valid for its type. */
static void warn_of_job(const char *fate, enum type type, struct bytes key)
{
	char shown[VALUES_SHOWN_SIZE];
	struct buffer text = {0};

	type_print(type_holds(type, key) ? type : TYPE_BYTES, key, &text);
	values_quote(buffer_bytes(&text), shown);
	warn("%s job '%s'", fate, shown);
	buffer_fini(&text);
}

void job_report_evictions(const struct collection_shape *shape, const struct result *result)
{
	struct pqueue_report report = {0};
	struct bytes key;

	(void)pqueue_report_read(result, &report);
	for (; report.evicted > 0 && sequence_next(&report.names, &key); report.evicted--)
		warn_of_job("the queue is full: evicted", shape->type[PART_KEY], key);
	if (report.evicted > 0)
		warn("the queue is full: evicted %" PRIu64 " more jobs", report.evicted);
}

void job_report_refusals(const struct collection_shape *shape, const struct result *result)
{
	struct pqueue_report report = {0};
	struct bytes key;

	(void)pqueue_report_read(result, &report);
	for (uint64_t i = 0; sequence_next(&report.names, &key); i++)
		if (i >= report.evicted)
			warn_of_job("the queue is full: refused", shape->type[PART_KEY], key);
}

void job_report_answer(const struct verb_call *call, struct bytes answer)
{
	struct result result;

	if (verb_is_push(call->verb) && result_decode(answer, &result) == OK)
		job_report_evictions(call->shape, &result);
}

int job_report_keeps_none(const struct remote *remote, const char *consequence)
{
	struct store_settings edit = {0};
	char advice[ADVICE_SIZE];

	store_settings_set_number(&edit, SETTING_KEEP_DONE, ADVISED_KEEP_DONE);
	report("not-kept", NULL, "the queue keeps no done jobs, so %s; run %s", consequence,
		remote_settings_advise(remote, &edit, advice));
	return EXIT_CONFIG;
}

const char *job_report_refusal(const struct verb_call *call, char text[VALUES_PROBLEM_SIZE])
{
	if (call->outcome == OUTCOME_FULL) {
		snprintf(text, VALUES_PROBLEM_SIZE, "the queue is full, so the job was not stored");
		return "full";
	}
	if (call->options->every == 0 && (call->options->at != 0 || call->options->delay > 0))
		snprintf(text, VALUES_PROBLEM_SIZE,
			"a job with this key has another value or repeats, so the job was not stored; "
			"use 'add' for a unique key, or --replace if it does not repeat");
	else
		snprintf(text, VALUES_PROBLEM_SIZE,
			"a job with this key has another value, so the job was not stored; "
			"use --replace to overwrite it, or 'add' for a unique key");
	return "exists";
}
