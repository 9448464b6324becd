/* record_lookup.c - see record_lookup.h. */
#include "cmd/mosaik-stream/record_lookup.h"

#include "streams/replica/stream_batch.h"

static void read_page(struct record_lookup *lookup, uint64_t offset)
{
	const struct common *common = &lookup->client->invocation->settings->common;
	struct remote *remote = lookup->client->remote;
	struct buffer query = {0};
	struct client_fact answer;

	stream_query_encode(&(struct stream_query){.kind = STREAM_QUERY_RECORDS, .number = offset}, &query);
	struct client_request request = {.kind = REQUEST_QUERY, .level = QUERY_LOCAL, .bytes = buffer_bytes(&query)};

	if (remote_ask(remote, &request, &answer) == OK && stream_page_is_plain(answer.bytes)) {
		buffer_assign(&lookup->page, answer.bytes);
		if (!common->has_timeout)
			remote_deadline(remote, msec_after(remote_now(remote), common->timeout));
	}
	buffer_fini(&query);
}

bool record_lookup_find(struct record_lookup *lookup, uint64_t offset, struct bytes *out)
{
	if (stream_page_find_record(buffer_bytes(&lookup->page), offset, out))
		return true;
	if (!remote_is_cancelled(lookup->client->remote))
		read_page(lookup, offset);
	return stream_page_find_record(buffer_bytes(&lookup->page), offset, out);
}

void record_lookup_fini(struct record_lookup *lookup)
{
	buffer_fini(&lookup->page);
}
