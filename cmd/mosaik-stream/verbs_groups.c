/* verbs_groups.c - lists consumer groups and their records. */
#include "cmd/mosaik-stream/verbs.h"

#include <inttypes.h>

#include "cmd/mosaik-stream/record_lookup.h"
#include "program/consumers/group_rows.h"
#include "core/base/minmax.h"
#include "streams/records/criteria.h"
#include "streams/records/json_field.h"

bool verbs_warn_unfinished(struct stream_client *client, uint64_t end)
{
	const struct consumer_admin *admin = &client->admin;

	verbs_admin_start(client, (struct admin_order){.action = ADMIN_LIST}, NO_POSITION);
	while (verbs_admin_next(client)) {
		struct checkpoint_summary all = checkpoint_summarize(&admin->group, admin->info.first, admin->info.next);
		struct checkpoint_summary kept = checkpoint_summarize(&admin->group, end, admin->info.next);

		if (kept.backlog < all.backlog || kept.failed < all.failed)
			warn("consumer group '%.*s' loses %" PRIu64 " unfinished and %" PRIu64 " failed records",
				(int)admin->group.label.size, (const char *)admin->group.label.data,
				u64_less(all.backlog, kept.backlog), u64_less(all.failed, kept.failed));
	}
	return client->status == EXIT_YES;
}

typedef void group_printer(struct listing *listing, struct stream_client *client);

static int list_groups(const struct stream_invocation *invocation, const struct column *columns, group_printer *print)
{
	struct listing *listing = listing_open(&invocation->settings->common, columns);
	struct admin_order order = {.action = ADMIN_LIST};
	struct stream_client client;

	if (invocation->count > 0)
		order = verbs_admin_order(ADMIN_LIST, invocation->operand[0]);
	verbs_open(&client, invocation, ACCESS_READ);
	verbs_admin_start(&client, order, NO_POSITION);
	while (verbs_admin_next(&client))
		print(listing, &client);
	return verbs_close(&client, listing);
}

static void print_group(struct listing *listing, struct stream_client *client)
{
	const struct consumer_admin *admin = &client->admin;
	struct checkpoint_summary summary = checkpoint_summarize(&admin->group, admin->info.first, admin->info.next);
	bool is_ordered = admin->group.mode.order != ORDER_NONE;
	struct bytes label = admin->group.label;

	if (is_ordered && summary.lost > 0)
		warn("consumer group '%.*s' has lost records, and is paused: use dismiss", (int)label.size,
			(const char *)label.data);
	if (admin->group.stage.target.size > 0 && summary.failed > 0)
		warn("the stage '%.*s' is blocked by a failed record: use retry, or dismiss --all", (int)label.size,
			(const char *)label.data);
	else if (is_ordered && summary.failed > 0)
		warn("consumer group '%.*s' has %" PRIu64 " blocked keys: use retry, or dismiss --all", (int)label.size,
			(const char *)label.data, summary.failed);
	if (summary.failed == CHECKPOINT_RECORDS_MAX)
		warn("a consumer group with %d failed records is paused: use retry, or dismiss --all", CHECKPOINT_RECORDS_MAX);
	group_rows_put(admin, listing);
}

int verbs_groups(const struct stream_invocation *invocation)
{
	return list_groups(invocation, group_rows_columns, print_group);
}

static void print_key(struct listing *listing, struct record_lookup *lookup, const struct group_mode *mode, uint64_t offset)
{
	struct buffer key = {0};
	struct bytes record;

	if (mode->order != ORDER_BY_KEY || !listing_shows(listing, RECORD_ROW_KEY) ||
		!record_lookup_find(lookup, offset, &record))
		return;
	json_field_decode(criteria_skip_bom(record), bytes_of_text(mode->field), &key);
	listing_text(listing, RECORD_ROW_KEY, buffer_bytes(&key));
	buffer_fini(&key);
}

static void print_content(struct listing *listing, struct record_lookup *lookup, uint64_t offset)
{
	struct bytes record;

	if (record_lookup_find(lookup, offset, &record))
		listing_text(listing, RECORD_ROW_DATA, record);
	else
		warn("the record at offset %" PRIu64 " is deleted or unreadable", offset);
}

static void print_records(struct listing *listing, struct stream_client *client)
{
	const struct group_checkpoint *group = &client->admin.group;
	struct record_lookup lookup = {.client = client};

	for (size_t i = 0; i < group->records.count; i++) {
		const struct checkpoint_record *record = &group->records.record[i];

		if (!group_rows_fill_record(&client->admin, record, client->invocation->settings->records.delayed, listing))
			continue;
		print_key(listing, &lookup, &group->mode, record->offset);
		if (client->invocation->settings->records.content)
			print_content(listing, &lookup, record->offset);
		listing_end_row(listing);
	}
	record_lookup_fini(&lookup);
}

int verbs_failed(const struct stream_invocation *invocation)
{
	const struct record_choice *choice = &invocation->settings->records;
	struct column columns[RECORD_ROW_COLUMNS];

	group_rows_record_columns(choice->delayed, choice->content ? ROW_ENDS_WITH_DATA : ROW_ENDS_WITH_KEY, columns);
	return list_groups(invocation, columns, print_records);
}
