/*
 * entries.c - see entries.h.
 */
#include "cmd/mosaik-group/entries.h"

#include <stdio.h>

#include "cmd/values/values.h"
#include "os/stdio.h"

static void put_json(struct output *output, const struct log_place *place, struct bytes data)
{
	struct buffer line = {0};
	char head[80];

	snprintf(head, sizeof head, "{\"index\":%llu,\"term\":%llu,", (unsigned long long)place->index, (unsigned long long)place->term);
	buffer_append(&line, bytes_of_text(head));
	values_member("data", TYPE_BYTES, data, &line);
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
