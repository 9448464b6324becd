/* verbs_groups.c - lists and edits the checkpoints of consumer groups. An edit is a compare-and-swap of a checkpoint. */
#include "cmd/mosaik-stream/verbs.h"

#include <inttypes.h>
#include <string.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "cmd/mosaik-stream/offset_list.h"
#include "cmd/mosaik-stream/record_lookup.h"
#include "cmd/shared/options/printed.h"
#include "cmd/shared/options/stream_offset.h"
#include "io/os/host.h"
#include "io/keys/key.h"
#include "streams/ledger/checkpoint.h"
#include "streams/records/criteria.h"
#include "streams/records/json_field.h"

/* Over a slow link, a busy group changes faster than a swap. The last attempt overwrites it, which only repeats records. */
#define SWAP_ATTEMPTS 5
#define FAILED_KEY_COLUMN 4

struct read_group {
	struct stream_checkpoint stored;
	struct group_checkpoint checkpoint; /* the caller frees its records */
};

/* Returns false if there is no such group, or after an error. *out borrows from the answer. */
static bool read_group(struct stream_client *client, enum stream_query_kind kind, struct id name, struct read_group *out)
{
	struct bytes answer;

	return verbs_query(client, (struct stream_query){.kind = kind, .id = name}, &answer) && answer.size > 0 &&
		verbs_check(client, stream_checkpoint_decode(answer, &out->stored)) &&
		verbs_check(client, checkpoint_decode(out->stored.bytes, &out->checkpoint));
}

static bool read_named_group(struct stream_client *client, struct id name, struct read_group *out)
{
	if (read_group(client, STREAM_QUERY_GROUP, name, out))
		return true;
	/* The group of a collector is listed under a label that does not hash to its id. */
	for (name = (struct id){{0}}; client->status == EXIT_YES && read_group(client, STREAM_QUERY_NEXT_GROUP, name, out);
		name = out->stored.name) {
		if (bytes_equal(out->checkpoint.label, bytes_of_text(client->invocation->operand[0])))
			return true;
		checkpoint_records_fini(&out->checkpoint.records);
	}
	if (client->status == EXIT_YES) {
		report("no-group", NULL, "stream '%s' has no consumer group '%s'; 'mosaik-stream groups' lists them",
			client->invocation->name, client->invocation->operand[0]);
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
	struct id name = invocation->count > 0 ? options_id("group", invocation->operand[0]) : (struct id){{0}};
	struct stream_client client;
	struct read_group group;

	(void)verbs_connect(&client, invocation, ACCESS_READ);
	while (invocation->count > 0 ? read_named_group(&client, name, &group)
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
	listing_end_row(listing);
}

int verbs_groups(const struct stream_invocation *invocation)
{
	static const struct column columns[] = {{"group", COLUMN_NAME}, {"offset", COLUMN_NUMBER}, {"backlog", COLUMN_NUMBER},
		{"failed", COLUMN_NUMBER}, {"members", COLUMN_NUMBER}, {"lost", COLUMN_EXTRA_NUMBER},
		{"blocked", COLUMN_EXTRA_NUMBER}, {"order", COLUMN_EXTRA_TEXT}, {"field", COLUMN_EXTRA_TEXT},
		{"attempts", COLUMN_EXTRA_NUMBER}, {.name = NULL}};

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
	struct blob *label = blob_copy(group->checkpoint.label); /* a lookup replaces the answer that holds it */
	struct read_group named = {.stored.name = group->stored.name, .checkpoint.label = blob_bytes(label)};

	for (size_t i = 0; i < group->checkpoint.records.count; i++) {
		const struct checkpoint_record *record = &group->checkpoint.records.record[i];

		if (record->state != CHECKPOINT_FAILED || record->offset < client->info.first)
			continue;
		print_row(listing, &named, (uint64_t[]){record->offset, record->attempts, record->status},
			record->status != 0 ? 3 : 2);
		print_key(listing, &lookup, &group->checkpoint.mode, record->offset);
		listing_end_row(listing);
	}
	blob_drop(label);
	record_lookup_fini(&lookup);
}

int verbs_failed(const struct stream_invocation *invocation)
{
	static const struct column columns[] = {{"group", COLUMN_NAME}, {"offset", COLUMN_NUMBER}, {"attempts", COLUMN_NUMBER},
		{"status", COLUMN_NUMBER}, {"key", COLUMN_EXTRA_TEXT}, {.name = NULL}};

	return list_groups(invocation, columns, print_failed);
}

/* ---- edits ---- */

struct group_edit {
	enum { EDIT_REWIND, EDIT_RETRY, EDIT_DISMISS, EDIT_DELETE } kind;
	struct id name;
	struct range offsets; /* REWIND uses only `first` */
	const struct offset_list *listed; /* RETRY and DISMISS: replaces `offsets`; NULL: none */
	uint64_t skipped; /* set by REWIND and DELETE: unfinished records that it passes */
	uint64_t lost, failed; /* set by DISMISS, DELETE and a listed RETRY: the records that it clears */
};

static void edit_listed(struct group_edit *edit, struct group_checkpoint *checkpoint, uint64_t first)
{
	edit->failed = 0;
	for (size_t i = 0; i < edit->listed->count; i++) {
		uint64_t offset = edit->listed->offset[i];

		if (edit->kind == EDIT_DISMISS)
			edit->failed += checkpoint_dismiss(checkpoint, offset, offset + 1);
		else if (offset >= first)
			edit->failed += checkpoint_retry(checkpoint, offset, offset + 1);
	}
}

/* Changes the checkpoint, or sets the client's status. */
static void apply_edit(struct stream_client *client, struct group_edit *edit, uint64_t random,
	struct group_checkpoint *checkpoint)
{
	const struct stream_info *info = &client->info;

	checkpoint_expire(checkpoint, info->first);
	if (edit->kind == EDIT_REWIND) {
		edit->skipped = checkpoint_summarize(checkpoint, info->first, info->next).backlog -
			checkpoint_summarize(checkpoint, edit->offsets.first, info->next).backlog;
		checkpoint_rewind(checkpoint, edit->offsets.first, random);
	} else if (edit->listed) {
		edit_listed(edit, checkpoint, info->first);
	} else if (edit->kind == EDIT_RETRY) {
		if (checkpoint_retry(checkpoint, u64_max(edit->offsets.first, info->first), edit->offsets.end) == 0)
			client->status = EXIT_NO;
	} else if (edit->kind == EDIT_DISMISS) {
		edit->failed = checkpoint_dismiss(checkpoint, edit->offsets.first, edit->offsets.end);
		edit->lost = edit->offsets.end == UINT64_MAX ? checkpoint->lost : 0;
		checkpoint->lost -= edit->lost;
		if (edit->failed + edit->lost == 0)
			client->status = EXIT_NO;
	} else if (checkpoint->members > 0) {
		report("in-use", NULL,
			"consumer group '%s' has %" PRIu64 " members, which would create it again; stop them first",
			client->invocation->operand[0], checkpoint->members);
		client->status = EXIT_TEMPORARY;
	} else {
		struct checkpoint_summary summary = checkpoint_summarize(checkpoint, info->first, info->next);

		edit->skipped = summary.backlog;
		edit->lost = summary.lost;
		edit->failed = summary.failed;
	}
}

static void edit_group(struct stream_client *client, struct group_edit *edit)
{
	struct stream_result result = {.kind = STREAM_REJECTED};
	struct read_group group;

	for (int n = 1; n <= SWAP_ATTEMPTS && result.kind != STREAM_APPLIED && read_named_group(client, edit->name, &group);
		n++) {
		struct stream_command put = {.kind = STREAM_PUT_GROUP,
			.id = group.stored.name,
			.expected = group.stored.version};
		struct buffer encoded = {0};
		uint64_t random;

		key_entropy(&random, sizeof random);
		apply_edit(client, edit, random, &group.checkpoint);
		if (n == SWAP_ATTEMPTS) {
			put.expected = STREAM_ANY_VERSION;
			group.checkpoint.exposed = UINT64_MAX;
			group.checkpoint.lessees = group_lessees_unknown();
		}
		if (edit->kind != EDIT_DELETE) {
			checkpoint_encode(&group.checkpoint, &encoded);
			put.version = random >> 1 | 1;
		}
		put.bytes = buffer_bytes(&encoded);
		(void)verbs_propose(client, &put, &result);
		checkpoint_records_fini(&group.checkpoint.records);
		buffer_fini(&encoded);
	}
	if (client->status == EXIT_YES && result.kind != STREAM_APPLIED)
		verbs_report_rejected(client);
}

int verbs_rewind(const struct stream_invocation *invocation)
{
	struct group_edit edit = {.kind = EDIT_REWIND, .name = options_id("group", invocation->operand[0])};
	struct given_position position = stream_offset_parse("rewind", invocation->operand[1], POSITION_START, host_wall());
	const struct origin where = position.origin;
	struct stream_client client;

	if (verbs_connect(&client, invocation, ACCESS_WORK) && verbs_find_offset(&client, position, &edit.offsets.first))
		edit_group(&client, &edit);
	if (client.status == EXIT_YES && where.kind == ORIGIN_RECORD && where.value < edit.offsets.first)
		warn("offset %" PRIu64 " is no longer retained: the group continues at %" PRIu64, where.value,
			edit.offsets.first);
	if (client.status == EXIT_YES && edit.skipped > 0)
		warn("consumer group '%s' skips %" PRIu64 " unfinished records", invocation->operand[0], edit.skipped);
	return verbs_close(&client, NULL);
}

/* For the operands GROUP -. One swap changes all the records. */
static int edit_from_input(const struct stream_invocation *invocation, struct group_edit *edit)
{
	struct offset_list listed = offset_list_read();
	struct stream_client client;

	edit->listed = &listed;
	if (verbs_connect(&client, invocation, ACCESS_WORK))
		edit_group(&client, edit);
	if (client.status == EXIT_YES && edit->failed < listed.count) {
		report("not-found", NULL, "%s %" PRIu64 " of %zu records: the other offsets are not those of failed records",
			edit->kind == EDIT_RETRY ? "retrying" : "dismissed", edit->failed, listed.count);
		client.status = EXIT_NO;
	}
	edit->listed = NULL;
	memory_free(listed.offset);
	return verbs_close(&client, NULL);
}

/* For the operands GROUP [N|-]. */
static int edit_failed(const struct stream_invocation *invocation, struct group_edit *edit)
{
	struct stream_client client;

	edit->name = options_id("group", invocation->operand[0]);
	edit->offsets.end = UINT64_MAX;
	if (invocation->count > 1 && strcmp(invocation->operand[1], "-") == 0)
		return edit_from_input(invocation, edit);
	if (invocation->count > 1) {
		const char *text = invocation->operand[1];

		if (text[strspn(text, "0123456789")] != '\0' || options_size(text, &edit->offsets.first) != OK)
			usage_error("%s: '%s' is not an offset", invocation->verb, text);
		edit->offsets.end = edit->offsets.first + 1;
	}
	if (verbs_connect(&client, invocation, ACCESS_WORK))
		edit_group(&client, edit);
	return verbs_close(&client, NULL);
}

int verbs_retry(const struct stream_invocation *invocation)
{
	return edit_failed(invocation, &(struct group_edit){.kind = EDIT_RETRY});
}

int verbs_dismiss(const struct stream_invocation *invocation)
{
	struct group_edit edit = {.kind = EDIT_DISMISS};
	int status = edit_failed(invocation, &edit);

	if (status != EXIT_YES)
		return status;
	printf("dismissed %" PRIu64 " lost and %" PRIu64 " failed records\n", edit.lost, edit.failed);
	return printed(EXIT_YES);
}

int verbs_delete_group(const struct stream_invocation *invocation)
{
	struct group_edit edit = {.kind = EDIT_DELETE, .name = options_id("group", invocation->operand[0])};
	struct stream_client client;

	if (verbs_connect(&client, invocation, ACCESS_WORK))
		edit_group(&client, &edit);
	if (client.status == EXIT_YES && edit.lost + edit.failed + edit.skipped > 0)
		warn("the deleted consumer group had %" PRIu64 " lost, %" PRIu64 " failed and %" PRIu64 " unfinished records",
			edit.lost, edit.failed, edit.skipped);
	return verbs_close(&client, NULL);
}
