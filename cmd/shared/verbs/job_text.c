/*
 * job_text.c - see job_text.h.
 */
#include "cmd/shared/verbs/job_text.h"

#include "cmd/shared/formats/json_put.h"
#include "cmd/shared/values/values.h"
#include "stores/collections/lease.h"

static void put_failure(struct lease_failure failure, struct buffer *output)
{
	if (failure.status != LEASE_NO_STATUS)
		json_put_number(output, "status", (uint64_t)failure.status);
	else
		json_put_null(output, "status");
	if (failure.wall != 0)
		json_put_number(output, "failed_at", (uint64_t)failure.wall);
	else
		json_put_null(output, "failed_at");
}

void job_text_put(const struct collection_pages *pages, const struct bytes part[PARTS], struct buffer *output)
{
	values_entry_open(pages->shape, part, output);
	json_put_name(output, NULL);
	values_member("host", TYPE_BYTES, pages->host, output);
	json_put_name(output, NULL);
	values_member("try", TYPE_U64, pages->tries, output);
	if (pages->list == PAGES_FAILED)
		put_failure(lease_failure_unpack(pages->failure), output);
	json_put_close(output, "}\n");
}
