/*
 * entries.c - see entries.h.
 */
#include "cmd/mosaik-group/entries.h"

#include <stdio.h>

#include "program/formats/json_put.h"
#include "program/values/values.h"
#include "io/os/stdio.h"

#define ORIGIN_TEXT_SIZE 64

static void put_origin(const struct log_origin *origin, bool is_json, struct buffer *out)
{
	char proposer[2 * LOG_PROPOSER_SIZE + 1] = "-", session[24] = "", text[ORIGIN_TEXT_SIZE];

	if (origin->has_proposer)
		bytes_put_hex(proposer, bytes_of(origin->proposer, LOG_PROPOSER_SIZE));
	if (origin->session != 0)
		snprintf(session, sizeof session, "%llu", (unsigned long long)origin->session);
	if (is_json) {
		json_put_text(out, "proposer", origin->has_proposer ? proposer : NULL);
		json_put_raw(out, "session", bytes_of_text(session));
		return;
	}
	snprintf(text, sizeof text, "%s\t%s\t", proposer, session[0] ? session : "-");
	buffer_append(out, bytes_of_text(text));
}

void entries_json(const struct log_place *place, const char *name, struct bytes data, struct buffer *out)
{
	json_put_open(out, NULL, '{');
	json_put_number(out, "index", place->index);
	json_put_number(out, "term", place->term);
	if (place->origin)
		put_origin(place->origin, true, out);
	json_put_name(out, NULL);
	values_member(name, TYPE_BYTES, data, out);
	json_put_close(out, "}\n");
}

enum error entries_put(struct output *output, enum framing framing, const struct log_place *place, struct bytes data)
{
	struct buffer record = {0};
	enum error error;

	if (framing == FRAMING_JSON) {
		entries_json(place, "data", data, &record);
		output_put(output, buffer_bytes(&record));
		buffer_fini(&record);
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
