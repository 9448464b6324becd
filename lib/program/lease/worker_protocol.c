/* worker_protocol.c - see worker_protocol.h. */
#include "program/lease/worker_protocol.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/text.h"
#include "core/wire/json.h"
#include "core/work/attempt_rule.h"
#include "program/formats/json_put.h"
#include "program/host/coprocess.h"

#define NUMBER_SIZE 40 /* bytes, with a NUL */

static void keep_error(struct bytes text, struct worker_failure *failure)
{
	text = work_error_cut(text);
	failure->error_size = text.size;
	if (text.size > 0)
		memcpy(failure->error, text.data, text.size);
}

static enum worker_reply parse_text(struct bytes line, const char *id, struct worker_failure *failure)
{
	line.size -= text_ends_with(line, "\r");
	struct bytes verdict = text_take(&line, " \t");
	bool is_ok = text_is(verdict, "ok");

	if ((!is_ok && !text_is(verdict, "err")) || !text_is(text_take(&line, " \t"), id))
		return WORKER_REPLY_WRONG;
	if (is_ok)
		return WORKER_REPLY_OK;
	keep_error(line, failure);
	return WORKER_REPLY_FAILED;
}

/* Returns NULL if the member is absent or null. */
static const struct json_value *find_given(const struct json_object *object, const char *name)
{
	const struct json_value *value = json_find(object, name);

	return value != NULL && value->kind == JSON_LITERAL && text_is(value->text, "null") ? NULL : value;
}

static bool read_delay(const struct json_value *seconds, msec *out)
{
	char text[NUMBER_SIZE] = "";

	if (seconds->kind != JSON_NUMBER || seconds->text.size >= sizeof text)
		return false;
	memcpy(text, seconds->text.data, seconds->text.size);
	double delay = strtod(text, NULL) * 1000;

	if (delay < 0)
		return false;
	*out = delay < (double)RETRY_DELAY_MAX ? (msec)(delay + 0.5) : RETRY_DELAY_MAX;
	return true;
}

static enum worker_reply read_failure(const struct json_object *object, struct worker_failure *failure)
{
	const struct json_value *reject = find_given(object, "reject"), *delay = find_given(object, "delay");
	const struct json_value *error = find_given(object, "error"), *release = find_given(object, "release");

	if ((reject != NULL && reject->kind != JSON_LITERAL) || (delay != NULL && !read_delay(delay, &failure->delay)))
		return WORKER_REPLY_WRONG;
	if (release != NULL && release->kind != JSON_LITERAL)
		return WORKER_REPLY_WRONG;
	failure->is_rejected = reject != NULL && text_is(reject->text, "true");
	failure->is_released = release != NULL && text_is(release->text, "true") && !failure->is_rejected;
	failure->has_delay = delay != NULL;
	if (error != NULL)
		keep_error(error->text, failure);
	return WORKER_REPLY_FAILED;
}

static enum worker_reply reply_of(const struct json_object *object, const char *id, struct worker_failure *failure)
{
	const struct json_value *echoed = json_find(object, "id"), *ok = find_given(object, "ok");

	if (echoed == NULL || !text_is(echoed->text, id) || ok == NULL || ok->kind != JSON_LITERAL)
		return WORKER_REPLY_WRONG;
	return text_is(ok->text, "true") ? WORKER_REPLY_OK : read_failure(object, failure);
}

static enum worker_reply parse_json(struct bytes line, const char *id, struct worker_failure *failure)
{
	enum worker_reply reply = WORKER_REPLY_WRONG;
	struct buffer copy = {0}; /* json_read decodes in place */
	struct json_object object;

	(void)text_skip(&line, TEXT_BOM);
	buffer_append(&copy, line);
	if (copy.size > 0 && json_read(copy.data, copy.size, &object))
		reply = reply_of(&object, id, failure);
	buffer_fini(&copy);
	return reply;
}

void worker_protocol_request(enum worker_protocol protocol, const struct worker_job *job, struct buffer *out)
{
	char id[WORKER_ID_SIZE];

	(void)snprintf(id, sizeof id, "%" PRIu64, job->id);
	buffer_clear(out);
	if (protocol == WORKER_JSON) {
		ASSERT(text_starts_with(job->data, "{\""));
		json_put_open(out, NULL, '{');
		json_put_text(out, "id", id);
		json_put_raw(out, "again", bytes_of_text(job->again ? "true" : "false"));
		json_put_name(out, NULL);
		buffer_append(out, bytes_of(job->data.data + 1, job->data.size - 1));
	} else {
		buffer_append(out, bytes_of_text("job\t"));
		buffer_append(out, bytes_of_text(id));
		buffer_append(out, bytes_of_text(job->again ? "\t1\t" : "\t0\t"));
		coprocess_escape(job->data, out);
	}
	buffer_append(out, bytes_of_text("\n"));
}

enum worker_reply worker_protocol_parse(enum worker_protocol protocol, struct bytes line, uint64_t id,
	struct worker_failure *failure)
{
	char text[WORKER_ID_SIZE];

	(void)snprintf(text, sizeof text, "%" PRIu64, id);
	*failure = (struct worker_failure){.error_size = 0};
	return protocol == WORKER_JSON ? parse_json(line, text, failure) : parse_text(line, text, failure);
}

void worker_protocol_result(enum worker_protocol protocol, struct bytes line, struct buffer *out)
{
	struct buffer copy = {0};
	struct json_object object;

	if (protocol == WORKER_TEXT) {
		line.size -= text_ends_with(line, "\r");
		(void)text_take(&line, " \t");
		(void)text_take(&line, " \t");
		buffer_append(out, line);
		return;
	}
	(void)text_skip(&line, TEXT_BOM);
	buffer_append(&copy, line);
	const struct json_value *result = json_read(copy.data, copy.size, &object) ? find_given(&object, "result") : NULL;

	if (result != NULL)
		buffer_append(out, result->text);
	buffer_fini(&copy);
}

struct work_failure worker_failure_of(const struct worker_failure *reply, int status)
{
	if (reply->is_released)
		return (struct work_failure){.status = WORK_POSTPONED, .delay = reply->has_delay ? reply->delay : 0};
	return (struct work_failure){.status = status,
		.is_rejected = reply->is_rejected,
		.delay = reply->has_delay ? reply->delay : MSEC_NEVER,
		.error = bytes_of(reply->error, reply->error_size)};
}

void worker_protocol_example(enum worker_protocol protocol, uint64_t id, char out[WORKER_EXAMPLE_SIZE])
{
	if (protocol == WORKER_JSON)
		(void)snprintf(out, WORKER_EXAMPLE_SIZE, "{\"id\":\"%" PRIu64 "\",\"ok\":true}", id);
	else
		(void)snprintf(out, WORKER_EXAMPLE_SIZE, "ok %" PRIu64, id);
}
