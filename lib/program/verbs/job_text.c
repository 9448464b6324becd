/*
 * job_text.c - see job_text.h.
 */
#include "program/verbs/job_text.h"

#include "program/formats/json_put.h"
#include "program/values/values.h"
#include "stores/collections/lease.h"

static void put_failure(struct lease_failure failure, struct bytes error, struct buffer *output)
{
	if (failure.status != LEASE_NO_STATUS)
		json_put_number(output, "status", (uint64_t)failure.status);
	else
		json_put_null(output, "status");
	if (failure.wall != 0)
		json_put_number(output, "failed_at", (uint64_t)failure.wall);
	else
		json_put_null(output, "failed_at");
	if (error.size > 0) {
		json_put_name(output, NULL);
		values_member("last_error", TYPE_BYTES, error, output);
	} else {
		json_put_null(output, "last_error");
	}
}

static void put_ready_at(uint64_t ready_at, struct buffer *output)
{
	if (ready_at != 0)
		json_put_number(output, "ready_at", ready_at);
	else
		json_put_null(output, "ready_at");
}

void job_text_put(const struct collection_pages *pages, const struct bytes part[PARTS], struct buffer *output)
{
	values_entry_open(pages->shape, part, output);
	json_put_name(output, NULL);
	values_member("host", TYPE_BYTES, pages->host, output);
	json_put_name(output, NULL);
	values_member("try", TYPE_U64, pages->tries, output);
	if (pages->list == PAGES_FAILED || pages->selection == PQUEUE_DELAYED_JOBS)
		put_failure(lease_failure_unpack(pages->failure), pages->error, output);
	if (pages->selection == PQUEUE_DELAYED_JOBS)
		put_ready_at(pages->ready_at, output);
	json_put_close(output, "}\n");
}

void job_text_put_status(const struct collection_shape *shape, const struct bytes part[PARTS],
	const struct pqueue_status *status, struct buffer *output)
{
	static const char *const names[PQUEUE_PHASES] = {[PQUEUE_IS_READY] = "ready",
		[PQUEUE_IS_RUNNING] = "running",
		[PQUEUE_IS_DELAYED] = "delayed",
		[PQUEUE_HAS_FAILED] = "failed"};

	values_entry_open(shape, part, output);
	json_put_text(output, "state", names[status->phase]);
	put_ready_at((uint64_t)status->ready_at, output);
	json_put_close(output, "}\n");
}
