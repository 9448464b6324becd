/* compressor.c - see compressor.h. */
#include "streams/records/compressor.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "streams/records/compression.h"

static size_t size_of(const struct compression_result *result)
{
	return result->message != NULL ? result->message->capacity : 0;
}

static bool drop_oldest(struct compressor *compressor)
{
	struct compression_result oldest;

	if (!queue_take(&compressor->results, &oldest, sizeof oldest))
		return false;
	compressor->bytes -= size_of(&oldest);
	blob_drop(oldest.message);
	return true;
}

void compressor_fini(struct compressor *compressor)
{
	if (compressor->state == COMPRESSOR_REQUESTED)
		blob_drop(compressor->requested.message);
	while (drop_oldest(compressor))
		continue;
	queue_fini(&compressor->results);
}

const struct compression_result *compressor_find(const struct compressor *compressor, const struct batch_message *batch)
{
	const struct compression_result *result = compressor->results.item;

	for (size_t i = compressor->results.count; i > compressor->results.first; i--)
		if (result[i - 1].first == batch->first && result[i - 1].count == batch->count)
			return &result[i - 1];
	return NULL;
}

void compressor_request(struct compressor *compressor, const struct batch_message *batch)
{
	if (compressor->state != COMPRESSOR_IDLE)
		return;
	compressor->state = COMPRESSOR_REQUESTED;
	compressor->requested = *batch;
	blob_keep(batch->message);
}

struct compression_job *compressor_take_job(struct compressor *compressor)
{
	if (compressor->state != COMPRESSOR_REQUESTED)
		return NULL;
	struct compression_job *job = memory_new(sizeof *job);

	compressor->state = COMPRESSOR_RUNNING;
	job->plain = compressor->requested;
	compression_prepare(job->plain.records.size, &job->compressed);
	return job;
}

static bool has_room(const struct compressor *compressor, size_t size)
{
	return compressor->results.count - compressor->results.first < COMPRESSOR_RESULTS_MAX &&
		compressor->bytes + size <= COMPRESSOR_BYTES_MAX;
}

void compressor_finish(struct compressor *compressor, struct compression_result result)
{
	ASSERT(compressor->state == COMPRESSOR_RUNNING);
	compressor->state = COMPRESSOR_IDLE;
	while (!has_room(compressor, size_of(&result)) && drop_oldest(compressor))
		continue;
	*(struct compression_result *)queue_put(&compressor->results, sizeof result) = result;
	compressor->bytes += size_of(&result);
}

void compression_job_run(struct compression_job *job)
{
	(void)compression_encode_for_link(job->plain.records, job->plain.count, &job->compressed);
}

void compression_job_free(struct compression_job *job)
{
	blob_drop(job->plain.message);
	buffer_fini(&job->compressed);
	memory_free(job);
}
