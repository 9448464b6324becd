/*
 * entries.c - see entries.h.
 */
#include "cmd/mosaik-group/entries.h"

#include <stdio.h>

#include "cmd/values/values.h"
#include "os/stdio.h"

#define ORIGIN_TEXT_SIZE 64

static void put_origin(const struct log_origin *origin, bool is_json, struct buffer *out)
{
	const char *unknown = is_json ? "null" : "-", *quote = is_json ? "\"" : "";
	char proposer[16], session[24], text[ORIGIN_TEXT_SIZE];

	_Static_assert(LOG_PROPOSER_SIZE == 3, "the format below");
	snprintf(proposer, sizeof proposer, "%s%02x%02x%02x%s", quote, origin->proposer[0], origin->proposer[1],
		origin->proposer[2], quote);
	snprintf(session, sizeof session, "%llu", (unsigned long long)origin->session);
	snprintf(text, sizeof text, is_json ? "\"proposer\":%s,\"session\":%s," : "%s\t%s\t",
		origin->has_proposer ? proposer : unknown, origin->session != 0 ? session : unknown);
	buffer_append(out, bytes_of_text(text));
}

static void put_json(struct output *output, const struct log_place *place, struct bytes data)
{
	struct buffer line = {0};
	char head[80];

	snprintf(head, sizeof head, "{\"index\":%llu,\"term\":%llu,", (unsigned long long)place->index, (unsigned long long)place->term);
	buffer_append(&line, bytes_of_text(head));
	if (place->origin)
		put_origin(place->origin, true, &line);
	values_member("data", TYPE_BYTES, data, &line);
	buffer_append(&line, bytes_of_text("}\n"));
	output_put(output, buffer_bytes(&line));
	buffer_fini(&line);
}

enum error entries_put(struct output *output, enum framing framing, const struct log_place *place, struct bytes data)
{
	struct buffer record = {0};
	enum error error;

	if (framing == FRAMING_JSON) {
		put_json(output, place, data);
		return OK;
	}
	if (place->origin) {
		put_origin(place->origin, false, &record);
		buffer_append(&record, data);
		data = buffer_bytes(&record);
	}
	error = record_write_one(framing, output, data, &(struct record_origin){.stream = ""});
	buffer_fini(&record);
	return error;
}
