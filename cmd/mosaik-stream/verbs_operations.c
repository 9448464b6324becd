/* verbs_operations.c - changes consumer groups. The leader performs each operation (group_operation.h). */
#include "cmd/mosaik-stream/verbs.h"

#include <inttypes.h>
#include <string.h>

#include "cmd/mosaik-stream/offset_list.h"
#include "cmd/shared/options/printed.h"
#include "cmd/shared/options/setting_options.h"
#include "core/wire/skill.h"
#include "io/keys/key.h"
#include "io/os/host.h"
#include "streams/ledger/group_operation.h"
#include "streams/replica/stream_request.h"

/* Over a slow link, a busy group changes faster than a swap. The last attempt overwrites it, which only repeats records. */
#define SWAP_ATTEMPTS 5
#define IDLE_POLL 100 /* msec between the requests of `pause -w` */

static uint64_t random_number(void)
{
	uint64_t number;

	key_entropy(&number, sizeof number);
	return number;
}

/* ---- swapping the stored checkpoint ---- */

/* Changes the checkpoint and returns true, or returns false to leave it. It may set the client's status. */
typedef bool checkpoint_editor(struct stream_client *client, void *self, struct group_checkpoint *checkpoint);

static void swap(struct stream_client *client, checkpoint_editor *edit, void *self, bool deletes)
{
	struct stream_result result = {.kind = STREAM_REJECTED};
	struct read_group group;
	bool has_change = true;

	for (int n = 1; n <= SWAP_ATTEMPTS && has_change && result.kind != STREAM_APPLIED && verbs_read_group(client, &group);
		n++) {
		struct stream_command put = {STREAM_PUT_GROUP, group.stored.name, .expected = group.stored.version};
		struct buffer encoded = {0};

		has_change = edit(client, self, &group.checkpoint);
		if (n == SWAP_ATTEMPTS) {
			put.expected = STREAM_ANY_VERSION;
			group.checkpoint.exposed = UINT64_MAX;
			group.checkpoint.lessees = group_lessees_unknown();
		}
		if (!deletes) {
			checkpoint_encode(&group.checkpoint, &encoded);
			put.version = random_number() >> 1 | 1;
		}
		put.bytes = buffer_bytes(&encoded);
		if (has_change)
			(void)verbs_propose(client, &put, &result);
		checkpoint_records_fini(&group.checkpoint.records);
		buffer_fini(&encoded);
	}
	if (client->status == EXIT_YES && has_change && result.kind != STREAM_APPLIED)
		verbs_report_rejected(client);
}

static bool check_deletion(struct stream_client *client, void *summary, struct group_checkpoint *checkpoint)
{
	*(struct checkpoint_summary *)summary = checkpoint_summarize(checkpoint, client->info.first, client->info.next);
	if (checkpoint->members == 0)
		return true;
	report("in-use", NULL, "consumer group '%s' has %" PRIu64 " members, which would create it again; stop them first",
		client->group, checkpoint->members);
	client->status = EXIT_TEMPORARY;
	return false;
}

int verbs_delete_group(const struct stream_invocation *invocation)
{
	struct checkpoint_summary had = {0};
	struct stream_client client;

	if (verbs_connect_group(&client, invocation, invocation->operand[0], ACCESS_WORK))
		swap(&client, check_deletion, &had, true);
	if (client.status == EXIT_YES && had.lost + had.failed + had.backlog > 0)
		warn("the deleted consumer group had %" PRIu64 " lost, %" PRIu64 " failed and %" PRIu64 " unfinished records",
			had.lost, had.failed, had.backlog);
	return verbs_close(&client, NULL);
}

/* ---- operations ---- */

struct operation_call {
	struct group_operation operation;
	struct group_result result;
};

/* Until the end of the upgrade. */
static bool edit_stored(struct stream_client *client, void *self, struct group_checkpoint *checkpoint)
{
	struct operation_call *call = self;

	if (!group_operation_edit_stored(&call->operation, (struct range){client->info.first, client->info.next},
		    random_number(), checkpoint, &call->result)) {
		client->status = remote_outcome(client->remote, ERROR_OLDER_MEMBER);
		return false;
	}
	return call->operation.kind == OPERATION_REWIND || call->result.records + call->result.lost > 0;
}

/* Sets the verdict or the client's status, or returns ERROR_OLDER_MEMBER. */
static enum error ask_leader(struct stream_client *client, struct operation_call *call)
{
	struct buffer body = {0}, query = {0};
	struct client_fact answer;

	group_operation_encode(&call->operation, &body);
	stream_request_encode(&(struct stream_request){random_number(), buffer_bytes(&body)}, &query);
	const struct client_request request = {REQUEST_QUERY, .level = QUERY_STRONG, .is_idempotent = true,
		.has_effect = call->operation.kind != OPERATION_INSPECT, .bytes = buffer_bytes(&query)};
	enum error error = remote_ask(client->remote, &request, &answer);

	buffer_fini(&body);
	buffer_fini(&query);
	if (error == OK && verbs_check(client, group_result_decode(answer.bytes, &call->result)))
		error = group_result_error(&call->result, remote_was_repeated(client->remote));
	if (error != OK && error != ERROR_OLDER_MEMBER)
		client->status = remote_outcome(client->remote, error);
	return error;
}

/* A verdict other than OPERATION_DONE had no effect, so the group is read again. */
static bool operate(struct stream_client *client, struct operation_call *call)
{
	struct read_group group;

	if (client->status == EXIT_YES && client->info.intake == STREAM_IS_RESTORING)
		verbs_report_rejected(client);
	while (verbs_read_group(client, &group)) {
		call->operation.group = group.stored.name;
		call->operation.after = group_receipts_count(group.checkpoint.receipts);
		checkpoint_records_fini(&group.checkpoint.records);
		if (!remote_member_has(client->remote, SKILL_V0_8) || ask_leader(client, call) == ERROR_OLDER_MEMBER) {
			swap(client, edit_stored, call, false);
			break;
		}
		if (call->result.verdict == OPERATION_DONE)
			break;
	}
	return client->status == EXIT_YES;
}

static int operate_and_close(const struct stream_invocation *invocation, const char *group, struct group_operation operation)
{
	struct stream_client client;

	if (verbs_connect_group(&client, invocation, group, ACCESS_WORK))
		(void)operate(&client, &(struct operation_call){.operation = operation});
	return verbs_close(&client, NULL);
}

int verbs_resume(const struct stream_invocation *invocation)
{
	return operate_and_close(invocation, invocation->operand[0], (struct group_operation){.kind = OPERATION_RESUME});
}

int verbs_edit_group(const struct stream_invocation *invocation)
{
	const struct store_settings settings = setting_options_read(&invocation->settings->common.store);
	const struct retry_policy retry = store_settings_retry_policy(&settings);

	if (settings.named == 0 || (settings.named & ~(SETTING_BIT(SETTING_ATTEMPTS) | SETTING_BIT(SETTING_BACKOFF))) != 0)
		usage_error("edit --as needs --attempts or --backoff, and takes no other setting");
	if (retry.attempts >= UINT32_MAX && retry.attempts != RETRY_UNLIMITED)
		usage_error("--attempts: a consumer group has at most %" PRIu32 " attempts, or inf", UINT32_MAX - 1);
	return operate_and_close(invocation, invocation->settings->group,
		(struct group_operation){.kind = OPERATION_EDIT, .retry = retry});
}

int verbs_pause(const struct stream_invocation *invocation)
{
	const struct common *common = &invocation->settings->common;
	struct operation_call call = {.operation.kind = OPERATION_PAUSE};
	struct stream_client client;

	(void)verbs_connect_group(&client, invocation, invocation->operand[0], ACCESS_WORK);
	while (operate(&client, &call) && common->has_wait && call.result.is_on_hold && call.result.running > 0) {
		msec now = remote_now(client.remote);

		if (now >= msec_after(remote_started(client.remote), common->wait)) {
			report("deadline", NULL, "consumer group '%s' is on hold, but %" PRIu64 " of its records still run",
				client.group, call.result.running);
			client.status = EXIT_DEADLINE;
			break;
		}
		remote_pause_until(client.remote, now + IDLE_POLL);
		call.operation.kind = OPERATION_INSPECT;
	}
	if (client.status == EXIT_YES && common->has_wait && !call.result.is_on_hold) {
		report("busy", NULL, "consumer group '%s' was resumed while this command waited", client.group);
		client.status = EXIT_TEMPORARY;
	}
	return verbs_close(&client, NULL);
}

int verbs_rewind(const struct stream_invocation *invocation)
{
	struct given_position position = stream_offset_parse("rewind", invocation->operand[1], POSITION_START, host_wall());
	struct operation_call call = {.operation.kind = OPERATION_REWIND};
	const struct origin where = position.origin;
	struct stream_client client;

	if (!verbs_connect_group(&client, invocation, invocation->operand[0], ACCESS_WORK) ||
		!verbs_find_offset(&client, position, &call.operation.offset) || !operate(&client, &call))
		return verbs_close(&client, NULL);
	if (where.kind == ORIGIN_RECORD && where.value < call.operation.offset)
		warn("offset %" PRIu64 " is no longer retained: the group continues at %" PRIu64, where.value,
			call.operation.offset);
	if (call.result.records > 0)
		warn("consumer group '%s' skips %" PRIu64 " unfinished records", client.group, call.result.records);
	return verbs_close(&client, NULL);
}

static void read_offset(const struct stream_invocation *invocation, struct buffer *out)
{
	const char *text = invocation->operand[1];
	uint64_t offset;

	if (text[strspn(text, "0123456789")] != '\0' || options_size(text, &offset) != OK)
		usage_error("%s: '%s' is not an offset", invocation->verb, text);
	bytes_put_be64(buffer_extend(out, sizeof offset), offset);
}

/* For the operands GROUP [N|-]. One operation changes all the records. */
static int operate_on_records(const struct stream_invocation *invocation, struct operation_call *call)
{
	bool is_listed = invocation->count > 1 && strcmp(invocation->operand[1], "-") == 0;
	enum group_operation_kind kind = call->operation.kind;
	struct buffer offsets = {0};
	struct stream_client client;

	if (is_listed)
		offset_list_read(&offsets);
	else if (invocation->count > 1)
		read_offset(invocation, &offsets);
	size_t count = offsets.size / sizeof(uint64_t);

	call->operation.is_for_all = invocation->count == 1;
	call->operation.offsets = buffer_bytes(&offsets);
	if (verbs_connect_group(&client, invocation, invocation->operand[0], ACCESS_WORK) && operate(&client, call) &&
		call->result.records + call->result.lost < (is_listed ? count : 1)) {
		if (is_listed)
			report("not-found", NULL,
				"%s %" PRIu64 " of %zu records: the other offsets are not those of %s records",
				kind == OPERATION_DISMISS ? "dismissed" : "retrying", call->result.records, count,
				kind == OPERATION_RETRY_NOW ? "delayed" : "failed");
		client.status = EXIT_NO;
	}
	call->operation.offsets = bytes_of(NULL, 0);
	buffer_fini(&offsets);
	return verbs_close(&client, NULL);
}

int verbs_retry(const struct stream_invocation *invocation)
{
	return operate_on_records(invocation,
		&(struct operation_call){.operation.kind = invocation->settings->now ? OPERATION_RETRY_NOW : OPERATION_RETRY});
}

int verbs_dismiss(const struct stream_invocation *invocation)
{
	struct operation_call call = {.operation.kind = OPERATION_DISMISS};
	int status = operate_on_records(invocation, &call);

	if (status != EXIT_YES)
		return status;
	printf("dismissed %" PRIu64 " lost and %" PRIu64 " failed records\n", call.result.lost, call.result.records);
	return printed(EXIT_YES);
}
