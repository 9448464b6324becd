/* verbs_marks.c - the subcommands about the marks of named publishers; see verbs.h. */
#include <inttypes.h>

#include "cmd/mosaik-stream/verbs.h"
#include "program/session/host_access.h"
#include "core/base/text.h"
#include "mesh/access/access.h"
#include "streams/replica/stream_state.h"

static struct bytes publisher_of(const struct stream_invocation *invocation)
{
	struct bytes name = bytes_of_text(invocation->operand[0]);

	if (!stream_mark_is_name(name))
		usage_error("the name of a publisher must have 1 to %d bytes of printable UTF-8", STREAM_MARK_NAME_MAX);
	return name;
}

/* A publisher needs its mark, but `write` does not include `read`. */
static bool connect_to_read(struct stream_client *client, const struct stream_invocation *invocation)
{
	const struct access *access = host_access_peek(&invocation->settings->common);
	bool may_read = access_may(access, ACCESS_READ, &(struct access_target){STREAM_KIND, invocation->name});

	return verbs_connect(client, invocation, may_read ? ACCESS_READ : ACCESS_WRITE);
}

/* key: zero for all marks. *out is borrowed until the next request. */
static bool read_marks(struct stream_client *client, struct id key, struct stream_marks *out)
{
	struct bytes answer;

	if (client->info.intake == STREAM_IS_RESTORING)
		verbs_report_rejected(client);
	return verbs_query(client, (struct stream_query){STREAM_QUERY_MARKS, .id = key}, &answer) &&
		verbs_check(client, stream_marks_decode(answer, out));
}

int verbs_mark(const struct stream_invocation *invocation)
{
	struct id key = stream_mark_key(publisher_of(invocation));
	struct stream_client client;
	struct stream_marks marks;

	if (connect_to_read(&client, invocation) && read_marks(&client, key, &marks)) {
		uint64_t mark = stream_marks_take(&marks).number;

		if (invocation->settings->common.json)
			printf("{\"mark\":%" PRIu64 ",\"mark_str\":\"%" PRIu64 "\"}\n", mark, mark);
		else
			printf("%" PRIu64 "\n", mark);
	}
	return verbs_close(&client, NULL);
}

int verbs_marks(const struct stream_invocation *invocation)
{
	enum { PUBLISHER, MARK, MARK_STR };
	static const struct column columns[] = {{"publisher", COLUMN_TEXT}, {"mark", COLUMN_NUMBER},
		{"mark_str", COLUMN_DETAIL_TEXT}, {.name = NULL}};
	struct listing *listing = listing_open(&invocation->settings->common, columns);
	struct stream_client client;
	struct stream_marks marks;

	if (!connect_to_read(&client, invocation) || !read_marks(&client, (struct id){{0}}, &marks))
		return verbs_close(&client, listing);
	while (marks.rest.size > 0) {
		struct stream_mark mark = stream_marks_take(&marks);

		listing_text(listing, PUBLISHER, mark.name);
		listing_number(listing, MARK, mark.number);
		listing_digits(listing, MARK_STR, mark.number);
		listing_end_row(listing);
	}
	return verbs_close(&client, listing);
}

int verbs_reset_mark(const struct stream_invocation *invocation)
{
	struct stream_command set = {STREAM_SET_MARK, .mark.name = publisher_of(invocation)};
	struct stream_client client;
	struct stream_result result;
	struct stream_marks before;

	if (invocation->count > 1 && !text_number(bytes_of_text(invocation->operand[1]), NUMBERING_MAX, &set.mark.number))
		usage_error("'%s' is not a whole number from 0 to %" PRIu64, invocation->operand[1], NUMBERING_MAX);
	if (!verbs_connect(&client, invocation, ACCESS_SERVE) ||
		!read_marks(&client, stream_mark_key(set.mark.name), &before) || !verbs_propose(&client, &set, &result))
		return verbs_close(&client, NULL);
	if (result.kind == STREAM_OVER_LIMIT) {
		report("full", NULL, "stream '%s' " STREAM_MARKS_ARE_FULL, invocation->name, STREAM_MARKS_MAX);
		client.status = EXIT_DATA;
	} else if (result.kind != STREAM_APPLIED) {
		verbs_report_rejected(&client);
	} else if (invocation->count == 1 && before.rest.size == 0) {
		warn("stream '%s' has no mark of '%s'", invocation->name, invocation->operand[0]);
		client.status = EXIT_NO;
	}
	return verbs_close(&client, NULL);
}
