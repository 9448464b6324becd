/* verbs_groups.c - reads and lists the checkpoints of consumer groups. */
#include "cmd/mosaik-stream/verbs.h"

#include <inttypes.h>

#include "core/base/minmax.h"
#include "cmd/mosaik-stream/record_lookup.h"
#include "cmd/shared/options/setting_text.h"
#include "streams/ledger/failure_texts.h"
#include "streams/records/criteria.h"
#include "streams/records/json_field.h"

enum { FAILED_KEY_COLUMN = 4, FAILED_ERROR_COLUMN, FAILED_READY_COLUMN };

/* Returns false if there is no such group, or after an error. *out borrows from the answer. */
static bool read_group(struct stream_client *client, enum stream_query_kind kind, struct id name, struct read_group *out)
{
	struct bytes answer;

	return verbs_query(client, (struct stream_query){.kind = kind, .id = name}, &answer) && answer.size > 0 &&
		verbs_check(client, stream_checkpoint_decode(answer, &out->stored)) &&
		verbs_check(client, checkpoint_decode(out->stored.bytes, &out->checkpoint));
}

bool verbs_connect_group(struct stream_client *client, const struct stream_invocation *invocation, const char *group,
	enum access_verb permission)
{
	struct id name = group != NULL ? options_id("group", group) : (struct id){{0}};
	bool is_connected = verbs_connect(client, invocation, permission);

	client->group = group;
	client->group_id = name;
	return is_connected;
}

bool verbs_read_group(struct stream_client *client, struct read_group *out)
{
	struct id name = client->group_id;

	if (read_group(client, STREAM_QUERY_GROUP, name, out))
		return true;
	/* The group of a collector is listed under a label that does not hash to its id. */
	for (name = (struct id){{0}}; client->status == EXIT_YES && read_group(client, STREAM_QUERY_NEXT_GROUP, name, out);
		name = out->stored.name) {
		if (bytes_equal(out->checkpoint.label, bytes_of_text(client->group)))
			return true;
		checkpoint_records_fini(&out->checkpoint.records);
	}
	if (client->status == EXIT_YES) {
		report("no-group", NULL, "stream '%s' has no consumer group '%s'; 'mosaik-stream groups' lists them",
			client->invocation->name, client->group);
		client->status = EXIT_DATA;
	}
	return false;
}

bool verbs_warn_unfinished(struct stream_client *client, uint64_t end)
{
	struct read_group group = {0};

	while (read_group(client, STREAM_QUERY_NEXT_GROUP, group.stored.name, &group)) {
		struct checkpoint_summary all = checkpoint_summarize(&group.checkpoint, client->info.first, client->info.next);
		struct checkpoint_summary kept = checkpoint_summarize(&group.checkpoint, end, client->info.next);

		if (kept.backlog < all.backlog || kept.failed < all.failed)
			warn("consumer group '%.*s' loses %" PRIu64 " unfinished and %" PRIu64 " failed records",
				(int)group.checkpoint.label.size, (const char *)group.checkpoint.label.data,
				all.backlog - kept.backlog, all.failed - kept.failed);
		checkpoint_records_fini(&group.checkpoint.records);
	}
	return client->status == EXIT_YES;
}

/* ---- listings ---- */

typedef void group_printer(struct listing *listing, struct stream_client *client, const struct read_group *group);

static int list_groups(const struct stream_invocation *invocation, const struct column *columns, group_printer *print)
{
	struct listing *listing = listing_open(&invocation->settings->common, columns);
	struct id name = {{0}};
	struct stream_client client;
	struct read_group group;

	(void)verbs_connect_group(&client, invocation, invocation->count > 0 ? invocation->operand[0] : NULL, ACCESS_READ);
	while (invocation->count > 0 ? verbs_read_group(&client, &group)
				     : read_group(&client, STREAM_QUERY_NEXT_GROUP, name, &group)) {
		print(listing, &client, &group);
		checkpoint_records_fini(&group.checkpoint.records);
		if (invocation->count > 0)
			break;
		name = group.stored.name;
	}
	return verbs_close(&client, listing);
}

static void print_row(struct listing *listing, const struct read_group *group, const uint64_t *number, size_t count)
{
	listing_name(listing, 0, &group->stored.name, group->checkpoint.label);
	for (size_t i = 0; i < count; i++)
		listing_number(listing, 1 + i, number[i]);
}

static void print_group(struct listing *listing, struct stream_client *client, const struct read_group *group)
{
	struct checkpoint_summary summary = checkpoint_summarize(&group->checkpoint, client->info.first, client->info.next);
	const struct group_mode *mode = &group->checkpoint.mode;
	static const char *const orders[] = {[ORDER_NONE] = "none", [ORDER_TOTAL] = "total", [ORDER_BY_KEY] = "key"};
	uint64_t blocked = mode->order != ORDER_NONE ? summary.failed : 0;
	struct bytes label = group->checkpoint.label;
	char backoff[SETTING_TEXT_SIZE];

	if (mode->order != ORDER_NONE && summary.lost > 0)
		warn("consumer group '%.*s' has lost records, and is paused: use dismiss", (int)label.size,
			(const char *)label.data);
	if (blocked > 0)
		warn("consumer group '%.*s' has %" PRIu64 " blocked keys: use retry or dismiss", (int)label.size,
			(const char *)label.data, blocked);
	if (summary.failed == CHECKPOINT_RECORDS_MAX)
		warn("a consumer group with %d failed records is paused: use retry or dismiss", CHECKPOINT_RECORDS_MAX);
	print_row(listing, group,
		(uint64_t[]){summary.offset, summary.backlog, summary.failed, group->checkpoint.members, summary.lost, blocked},
		6);
	listing_text(listing, 7, bytes_of_text(orders[mode->order]));
	if (mode->order == ORDER_BY_KEY)
		listing_text(listing, 8, bytes_of_text(mode->field));
	if (mode->retry.attempts > 0)
		listing_number(listing, 9, u64_min(mode->retry.attempts, UINT32_MAX));
	if (mode->retry.backoff.first > 0)
		listing_text(listing, 10, bytes_of_text(setting_text_format_backoff(mode->retry.backoff, backoff)));
	listing_number(listing, 11, summary.waiting);
	listing_yes_no(listing, 12, group->checkpoint.is_on_hold);
	listing_end_row(listing);
}

int verbs_groups(const struct stream_invocation *invocation)
{
	static const struct column columns[] = {{"group", COLUMN_NAME}, {"offset", COLUMN_NUMBER}, {"backlog", COLUMN_NUMBER},
		{"failed", COLUMN_NUMBER}, {"members", COLUMN_NUMBER}, {"lost", COLUMN_EXTRA_NUMBER},
		{"blocked", COLUMN_EXTRA_NUMBER}, {"order", COLUMN_EXTRA_TEXT}, {"field", COLUMN_EXTRA_TEXT},
		{"attempts", COLUMN_EXTRA_NUMBER}, {"backoff", COLUMN_EXTRA_TEXT}, {"delayed", COLUMN_EXTRA_NUMBER},
		{"on_hold", COLUMN_EXTRA_YES_NO}, {.name = NULL}};

	return list_groups(invocation, columns, print_group);
}

static void print_key(struct listing *listing, struct record_lookup *lookup, const struct group_mode *mode, uint64_t offset)
{
	struct buffer key = {0};
	struct bytes record;

	if (mode->order != ORDER_BY_KEY || !listing_shows(listing, FAILED_KEY_COLUMN) ||
		!record_lookup_find(lookup, offset, &record))
		return;
	json_field_decode(criteria_skip_bom(record), bytes_of_text(mode->field), &key);
	listing_text(listing, FAILED_KEY_COLUMN, buffer_bytes(&key));
	buffer_fini(&key);
}

static void print_failed(struct listing *listing, struct stream_client *client, const struct read_group *group)
{
	struct record_lookup lookup = {.client = client};
	/* A lookup replaces the answer that holds these two. */
	struct blob *label = blob_copy(group->checkpoint.label), *errors = blob_copy(group->checkpoint.errors);
	uint8_t wanted = client->invocation->settings->delayed ? CHECKPOINT_WAITING : CHECKPOINT_FAILED;
	struct read_group named = {.stored.name = group->stored.name, .checkpoint.label = blob_bytes(label)};

	for (size_t i = 0; i < group->checkpoint.records.count; i++) {
		const struct checkpoint_record *record = &group->checkpoint.records.record[i];
		struct bytes error = failure_texts_get(blob_bytes(errors), record->offset);

		if (record->state != wanted || record->offset < client->info.first)
			continue;
		print_row(listing, &named, (uint64_t[]){record->offset, record->attempts, record->status},
			record->status != 0 ? 3 : 2);
		print_key(listing, &lookup, &group->checkpoint.mode, record->offset);
		if (error.size > 0)
			listing_text(listing, FAILED_ERROR_COLUMN, error);
		if (record->state == CHECKPOINT_WAITING)
			listing_number(listing, FAILED_READY_COLUMN, record->due);
		listing_end_row(listing);
	}
	blob_drop(label);
	blob_drop(errors);
	record_lookup_fini(&lookup);
}

int verbs_failed(const struct stream_invocation *invocation)
{
	const struct column columns[] = {{"group", COLUMN_NAME}, {"offset", COLUMN_NUMBER}, {"attempts", COLUMN_NUMBER},
		{"status", COLUMN_NUMBER}, {"key", COLUMN_EXTRA_TEXT}, {"last_error", COLUMN_DETAIL_TEXT},
		{"ready_at", invocation->settings->delayed ? COLUMN_EXTRA_NUMBER : COLUMN_DETAIL_NUMBER}, {.name = NULL}};

	return list_groups(invocation, columns, print_failed);
}
