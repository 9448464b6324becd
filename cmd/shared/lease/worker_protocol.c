/* worker_protocol.c - see worker_protocol.h. */
#include "cmd/shared/lease/worker_protocol.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/text.h"
#include "core/wire/json.h"
#include "cmd/shared/formats/json_put.h"
#include "cmd/shared/host/coprocess.h"

static enum worker_reply parse_text(struct bytes line, const char *id)
{
	line.size -= text_ends_with(line, "\r");
	struct bytes verdict = text_take(&line, " \t");
	bool is_ok = text_is(verdict, "ok");

	if ((!is_ok && !text_is(verdict, "err")) || !text_is(text_take(&line, " \t"), id))
		return WORKER_REPLY_WRONG;
	return is_ok ? WORKER_REPLY_OK : WORKER_REPLY_FAILED;
}

static enum worker_reply reply_of(const struct json_object *object, const char *id)
{
	const struct json_value *echoed = json_find(object, "id"), *ok = json_find(object, "ok");

	if (echoed == NULL || !text_is(echoed->text, id) || ok == NULL || ok->kind != JSON_LITERAL || text_is(ok->text, "null"))
		return WORKER_REPLY_WRONG;
	return text_is(ok->text, "true") ? WORKER_REPLY_OK : WORKER_REPLY_FAILED;
}

static enum worker_reply parse_json(struct bytes line, const char *id)
{
	enum worker_reply reply = WORKER_REPLY_WRONG;
	struct buffer copy = {0}; /* json_read decodes in place */
	struct json_object object;

	(void)text_skip(&line, TEXT_BOM);
	buffer_append(&copy, line);
	if (copy.size > 0 && json_read(copy.data, copy.size, &object))
		reply = reply_of(&object, id);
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

enum worker_reply worker_protocol_parse(enum worker_protocol protocol, struct bytes line, uint64_t id)
{
	char text[WORKER_ID_SIZE];

	(void)snprintf(text, sizeof text, "%" PRIu64, id);
	return protocol == WORKER_JSON ? parse_json(line, text) : parse_text(line, text);
}

void worker_protocol_example(enum worker_protocol protocol, uint64_t id, char out[WORKER_EXAMPLE_SIZE])
{
	if (protocol == WORKER_JSON)
		(void)snprintf(out, WORKER_EXAMPLE_SIZE, "{\"id\":\"%" PRIu64 "\",\"ok\":true}", id);
	else
		(void)snprintf(out, WORKER_EXAMPLE_SIZE, "ok %" PRIu64, id);
}
