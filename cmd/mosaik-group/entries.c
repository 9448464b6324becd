/*
 * entries.c - see entries.h.
 */
#include "cmd/mosaik-group/entries.h"

#include <stdio.h>

#include "cmd/formats/jsontext.h"
#include "os/stdio.h"

void entries_member(const char *name, struct bytes data, struct buffer *line)
{
	bool is_text = bytes_are_utf8(data);

	buffer_append(line, bytes_of_text("\""));
	buffer_append(line, bytes_of_text(name));
	buffer_append(line, bytes_of_text(is_text ? "\":" : "_b64\":\""));
	if (is_text) {
		jsontext_quote(line, data);
		return;
	}
	jsontext_base64(buffer_extend(line, jsontext_base64_size(data.size)), data);
	buffer_append(line, bytes_of_text("\""));
}

static void put_json(struct output *output, const struct log_place *place, struct bytes data)
{
	struct buffer line = {0};
	char head[80];

	snprintf(head, sizeof head, "{\"index\":%llu,\"term\":%llu,", (unsigned long long)place->index, (unsigned long long)place->term);
	buffer_append(&line, bytes_of_text(head));
	entries_member("data", data, &line);
	buffer_append(&line, bytes_of_text("}\n"));
	output_put(output, buffer_bytes(&line));
	buffer_fini(&line);
}

enum error entries_put(struct output *output, enum framing framing, const struct log_place *place, struct bytes data)
{
	if (framing != FRAMING_JSON)
		return record_write_one(framing, output, data, &(struct record_origin){.stream = ""});
	put_json(output, place, data);
	return OK;
}
