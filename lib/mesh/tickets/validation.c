/*
 * validation.c - see validation.h.
 */
#include "mesh/tickets/validation.h"

#include "core/base/backoff.h"
#include "core/base/memory.h"
#include "core/base/text.h"

#define SECONDS_MAX INT64_C(253402300799) /* the end of the year 9999, so that a time in milliseconds is an error */

struct validation_result {
	bool is_pending; /* queued or running */
	enum validation_outcome outcome;
	msec until; /* wall clock; ACCEPTED: the expiry; FAILED: the next attempt */
	msec delay; /* FAILED: the last backoff */
};

static struct id key_of(const struct validation_request *request)
{
	struct id ticket = id_derive(&request->peer, blob_bytes(request->ticket));

	return id_derive(&ticket, bytes_of(&request->rule, sizeof request->rule));
}

static void evict(struct validation *validation, msec wall, bool spares_valid)
{
	for (size_t i = validation->results.count; i-- > 0;) {
		const struct validation_result *result = validation->results.slot[i].value;
		struct id key = validation->results.slot[i].key;

		if (!result->is_pending && !(spares_valid && result->outcome == VALIDATION_ACCEPTED && wall < result->until))
			memory_free(id_table_remove(&validation->results, &key));
	}
}

/* Valid acceptances go last, so that a flood of bad tickets does not make the admitted peers wait for the validator again. */
static struct validation_result *add_result(struct validation *validation, const struct id *key, msec wall)
{
	struct validation_result *result = memory_new(sizeof *result);

	if (validation->results.count >= TICKETS_REMEMBERED)
		evict(validation, wall, true);
	if (validation->results.count >= TICKETS_REMEMBERED)
		evict(validation, wall, false);
	id_table_put(&validation->results, key, result);
	return result;
}

static bool parse_expiry(struct bytes output, msec *out)
{
	struct bytes rest = text_trim(output, TEXT_SPACE);
	uint64_t seconds = 0;
	bool is_number = text_number(text_take(&rest, "."), SECONDS_MAX, &seconds);

	text_span(&rest, TEXT_DIGITS);
	*out = (msec)seconds * 1000;
	return is_number && rest.size == 0;
}

void validation_fini(struct validation *validation)
{
	while (validation->queued > 0)
		blob_drop(validation->queue[--validation->queued].ticket);
	id_table_free_all(&validation->results);
}

struct ticket_verdict validation_judge(struct validation *validation, const struct validation_request *request, msec wall)
{
	const struct ticket_verdict pending = {.fault = JWT_UNVALIDATED, .until = MSEC_NEVER, .is_pending = true};
	struct id key = key_of(request);
	struct validation_result *result = id_table_get(&validation->results, &key);

	if (result && result->is_pending)
		return pending;
	if (result && result->outcome == VALIDATION_REJECTED)
		return (struct ticket_verdict){.fault = JWT_REJECTED, .until = MSEC_NEVER};
	if (result && wall < result->until)
		return (struct ticket_verdict){.fault = result->outcome == VALIDATION_ACCEPTED ? JWT_FINE : JWT_UNVALIDATED,
			.until = result->until};
	if (result && result->outcome == VALIDATION_ACCEPTED)
		return (struct ticket_verdict){.fault = JWT_EXPIRED, .until = MSEC_NEVER};
	if (validation->queued == VALIDATION_QUEUE_MAX)
		return pending;
	if (!result)
		result = add_result(validation, &key, wall);
	result->is_pending = true;
	validation->queue[validation->queued++] = (struct validation_request){request->rule, request->peer,
		blob_keep(request->ticket)};
	return pending;
}

bool validation_take(struct validation *validation, struct validation_request *out)
{
	if (validation->queued == 0)
		return false;
	*out = validation->queue[0];
	memmove(validation->queue, validation->queue + 1, --validation->queued * sizeof *out);
	return true;
}

enum validation_outcome validation_finish(struct validation *validation, msec wall, const struct validation_request *request,
	int status, struct bytes output)
{
	static const struct backoff retries = {VALIDATION_RETRY_MIN, VALIDATION_RETRY_MAX, 100};
	struct id key = key_of(request);
	struct validation_result *result = id_table_get(&validation->results, &key);

	ASSERT(result && result->is_pending);
	blob_drop(request->ticket);
	result->is_pending = false;
	if (status == 0 && parse_expiry(output, &result->until))
		return result->outcome = VALIDATION_ACCEPTED;
	if (status == 1)
		return result->outcome = VALIDATION_REJECTED;
	result->delay = backoff_next(&retries, result->delay);
	result->until = wall + result->delay;
	return result->outcome = VALIDATION_FAILED;
}
