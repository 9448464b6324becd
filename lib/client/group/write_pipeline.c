/*
 * write_pipeline.c - see write_pipeline.h.
 */
#include "client/group/write_pipeline.h"

#include "consensus/service/unit.h"

static struct pipeline_write *write_of(struct list *link)
{
	return LIST_OF(link, struct pipeline_write, link);
}

/* Frees the stored writes at the front. */
static void settle(struct write_pipeline *pipeline)
{
	LIST_EACH_SAFE (link, after, &pipeline->writes) {
		if (write_of(link)->range.outcome != WRITE_STORED)
			return;
		pipeline->settled = write_of(link)->range.last;
		list_remove(link);
		memory_free(write_of(link));
	}
}

void write_pipeline_init(struct write_pipeline *pipeline, enum pipeline_mode mode)
{
	*pipeline = (struct write_pipeline){.mode = mode, .unsent = &pipeline->writes};
	list_init(&pipeline->writes);
}

void write_pipeline_fini(struct write_pipeline *pipeline)
{
	LIST_EACH_SAFE (link, after, &pipeline->writes)
		memory_free(write_of(link));
	write_pipeline_init(pipeline, pipeline->mode);
}

void write_pipeline_add(struct write_pipeline *pipeline, uint64_t first, uint64_t last, uint64_t entries, struct bytes command)
{
	struct pipeline_write *write = memory_resize(NULL, sizeof *write + command.size);

	*write = (struct pipeline_write){.range = {first, last, WRITE_REFUSED}, .entries = entries, .size = command.size};
	if (command.size > 0)
		memcpy(write->command, command.data, command.size);
	list_append(&pipeline->writes, &write->link);
	if (pipeline->unsent == &pipeline->writes)
		pipeline->unsent = &write->link;
}

bool write_pipeline_wants_input(const struct write_pipeline *pipeline)
{
	return pipeline->reason == OK && pipeline->unsent == &pipeline->writes;
}

bool write_pipeline_is_empty(const struct write_pipeline *pipeline)
{
	return list_is_empty(&pipeline->writes);
}

const struct pipeline_write *write_pipeline_next(const struct write_pipeline *pipeline, struct client_request *request)
{
	const struct pipeline_write *write;

	if (pipeline->reason != OK || pipeline->unsent == &pipeline->writes)
		return NULL;
	write = write_of(pipeline->unsent);
	*request = (struct client_request){.kind = REQUEST_PROPOSE,
		.is_chained = pipeline->mode == PIPELINE_CHAIN,
		.is_resendable = true,
		.bytes = bytes_of(write->command, write->size)};
	if (pipeline->mode == PIPELINE_UNIT)
		request->unit = unit_position(write->range.last, write_of(pipeline->writes.prev)->range.last);
	return write;
}

void write_pipeline_sent(struct write_pipeline *pipeline, uint64_t ticket)
{
	ASSERT(ticket != 0 && pipeline->unsent != &pipeline->writes);
	write_of(pipeline->unsent)->ticket = ticket;
	write_of(pipeline->unsent)->range.outcome = WRITE_UNKNOWN;
	pipeline->unsent = pipeline->unsent->next;
	pipeline->in_flight++;
}

/* The search is short, because results arrive almost in order. */
struct pipeline_write *write_pipeline_find(const struct write_pipeline *pipeline, uint64_t ticket)
{
	struct list *link = pipeline->writes.next;

	while (link != pipeline->unsent && write_of(link)->ticket != ticket)
		link = link->next;
	ASSERT(link != pipeline->unsent);
	return write_of(link);
}

void write_pipeline_on_result(struct write_pipeline *pipeline, uint64_t ticket, enum error reason)
{
	struct pipeline_write *write = write_pipeline_find(pipeline, ticket);
	bool is_unknown = reason == ERROR_INDETERMINATE || reason == ERROR_TIMEOUT;

	ASSERT(pipeline->in_flight > 0);
	pipeline->in_flight--;
	write->range.outcome = reason == OK ? WRITE_STORED : is_unknown ? WRITE_UNKNOWN : WRITE_REFUSED;
	pipeline->is_rejected |= reason == ERROR_BAD_TEXT;
	if (pipeline->reason == OK || is_unknown ||
		(pipeline->reason == ERROR_GRACEFUL && (reason == ERROR_OLDER_MEMBER || reason == ERROR_NO_CAPACITY)))
		pipeline->reason = reason;
	settle(pipeline);
}

bool write_pipeline_is_stopped(const struct write_pipeline *pipeline)
{
	return pipeline->reason != OK && pipeline->in_flight == 0;
}

bool write_pipeline_can_retry(const struct write_pipeline *pipeline)
{
	LIST_EACH (link, &pipeline->writes)
		if (write_of(link)->range.outcome != WRITE_REFUSED)
			return false;
	return !pipeline->is_rejected && (pipeline->mode != PIPELINE_UNIT || pipeline->settled == 0);
}

void write_pipeline_rewind(struct write_pipeline *pipeline)
{
	ASSERT(write_pipeline_is_stopped(pipeline) && write_pipeline_can_retry(pipeline));
	pipeline->reason = OK;
	pipeline->unsent = pipeline->writes.next;
}

void write_pipeline_ranges(const struct write_pipeline *pipeline, struct queue *out)
{
	struct write_range *range = NULL;

	if (pipeline->settled > 0)
		*(struct write_range *)queue_put(out, sizeof *range) = (struct write_range){1, pipeline->settled, WRITE_STORED};
	LIST_EACH (link, &pipeline->writes) {
		if (!range || range->outcome != write_of(link)->range.outcome) {
			range = queue_put(out, sizeof *range);
			*range = write_of(link)->range;
		}
		range->last = write_of(link)->range.last;
	}
}

uint64_t write_pipeline_last(const struct write_pipeline *pipeline, enum write_outcome outcome)
{
	for (struct list *link = pipeline->writes.prev; link != &pipeline->writes; link = link->prev)
		if (write_of(link)->range.outcome == outcome)
			return write_of(link)->range.last;
	return outcome == WRITE_STORED ? pipeline->settled : 0;
}
