/* verbs_operations.c - the subcommands that create, change and delete a consumer group. */
#include "cmd/mosaik-stream/verbs.h"

#include <inttypes.h>
#include <string.h>

#include "cmd/mosaik-stream/offset_list.h"
#include "program/consumers/group_options.h"
#include "program/options/printed.h"
#include "program/options/setting_options.h"
#include "program/options/setting_text.h"
#include "core/wire/skill.h"
#include "io/os/host.h"

static bool open_and_run(struct stream_client *client, const struct stream_invocation *invocation, struct admin_order order,
	struct given_position position)
{
	verbs_open(client, invocation, ACCESS_WORK);
	return verbs_admin_run(client, order, position);
}

static struct admin_order operation_on(const char *group, enum group_operation_kind kind)
{
	struct admin_order order = verbs_admin_order(ADMIN_OPERATE, group);

	order.operation.kind = kind;
	return order;
}

static struct retry_policy policy_of(const struct store_settings *settings)
{
	const struct retry_policy retry = store_settings_retry_policy(settings);

	if (!group_operation_takes_policy(retry))
		usage_error("--attempts must be below %" PRIu32 ", or inf", UINT32_MAX);
	return retry;
}

static struct bytes target_of(const struct stream_settings *settings)
{
	struct bytes target = bytes_of_text(settings->into ? settings->into : "");

	if (settings->into && !stage_target_is_valid(target))
		usage_error("--into needs the name of a stream");
	return target;
}

int verbs_create_group(const struct stream_invocation *invocation)
{
	const struct stream_settings *settings = invocation->settings;
	const struct store_settings given = setting_options_read(&settings->common.store);
	struct admin_order order = verbs_admin_order(ADMIN_CREATE, invocation->operand[0]);
	struct given_position from = stream_offset_parse("--from", settings->from ? settings->from : "begin", POSITION_START,
		host_wall());
	struct buffer criteria = {0};
	struct stream_client client;

	order.mode = group_options_order(settings->ordered || settings->into, settings->order_by);
	order.mode.retry = policy_of(&given);
	group_options_criteria(settings->prefix, &settings->where, &criteria);
	order.criteria = buffer_bytes(&criteria);
	order.hides_name = settings->common.no_names;
	order.accepts_policy = settings->if_absent;
	order.target = target_of(settings);
	verbs_open(&client, invocation, ACCESS_WORK);
	order.is_upgraded = settings->into && client.status == EXIT_YES && remote_has_capabilities(client.remote, SKILL_V0_9);
	(void)verbs_admin_run(&client, order, from);
	buffer_fini(&criteria);
	return verbs_close(&client, NULL);
}

int verbs_delete_group(const struct stream_invocation *invocation)
{
	struct stream_client client;

	if (!open_and_run(&client, invocation, verbs_admin_order(ADMIN_DELETE, invocation->operand[0]), NO_POSITION))
		return verbs_close(&client, NULL);
	const struct consumer_admin *admin = &client.admin;
	const struct checkpoint_summary had = checkpoint_summarize(&admin->group, admin->info.first, admin->info.next);

	if (had.lost + had.failed + had.backlog > 0)
		warn("the deleted consumer group had %" PRIu64 " lost, %" PRIu64 " failed and %" PRIu64 " unfinished records",
			had.lost, had.failed, had.backlog);
	return verbs_close(&client, NULL);
}

/* Returns `flag` if the option's last value is "none", and then removes the option. */
static unsigned take_none(struct texts *given, enum group_operation_flag flag)
{
	if (given->count == 0 || strcmp(given->text[given->count - 1], SETTING_NONE) != 0)
		return 0;
	given->count = 0;
	return flag;
}

int verbs_edit_group(const struct stream_invocation *invocation)
{
	struct setting_words words = invocation->settings->common.store;
	struct admin_order order = operation_on(invocation->settings->group, OPERATION_EDIT);
	struct stream_client client;

	order.operation.flags = take_none(&words.texts[SETTING_ATTEMPTS], OPERATION_CLEARS_ATTEMPTS) |
		take_none(&words.texts[SETTING_BACKOFF], OPERATION_CLEARS_BACKOFF);
	const struct store_settings given = setting_options_read(&words);

	order.operation.target = target_of(invocation->settings);
	if ((given.named | order.operation.flags | order.operation.target.size) == 0 ||
		(given.named & ~(SETTING_BIT(SETTING_ATTEMPTS) | SETTING_BIT(SETTING_BACKOFF))) != 0)
		usage_error("edit --as needs --attempts, --backoff or --into, and takes no other setting");
	order.operation.retry = policy_of(&given);
	(void)open_and_run(&client, invocation, order, NO_POSITION);
	return verbs_close(&client, NULL);
}

int verbs_pause(const struct stream_invocation *invocation)
{
	const struct common *common = &invocation->settings->common;
	struct admin_order order = operation_on(invocation->operand[0], OPERATION_PAUSE);
	struct stream_client client;

	verbs_open(&client, invocation, ACCESS_WORK);
	order.operation.flags = invocation->settings->assume_dead ? OPERATION_ASSUMES_DEAD : 0;
	order.idle_until = common->has_wait ? msec_max(1, msec_after(remote_started(client.remote), common->wait)) : 0;
	order.is_upgraded = common->has_wait && client.status == EXIT_YES && remote_has_capabilities(client.remote, SKILL_V0_9);
	(void)verbs_admin_run(&client, order, NO_POSITION);
	return verbs_close(&client, NULL);
}

int verbs_resume(const struct stream_invocation *invocation)
{
	struct stream_client client;

	(void)open_and_run(&client, invocation, operation_on(invocation->operand[0], OPERATION_RESUME), NO_POSITION);
	return verbs_close(&client, NULL);
}

int verbs_rewind(const struct stream_invocation *invocation)
{
	struct given_position to = stream_offset_parse("rewind", invocation->operand[1], POSITION_START, host_wall());
	struct stream_client client;

	if (!open_and_run(&client, invocation, operation_on(invocation->operand[0], OPERATION_REWIND), to))
		return verbs_close(&client, NULL);
	if (client.admin.result.lost > 0)
		warn("records were deleted during the rewind: the group continues at offset %" PRIu64, client.admin.offset);
	if (client.admin.result.records > 0)
		warn("consumer group '%s' skips %" PRIu64 " unfinished records", invocation->operand[0],
			client.admin.result.records);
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

static void warn_spared(const struct consumer_admin *admin, const char *group)
{
	uint64_t failed = checkpoint_summarize(&admin->group, admin->info.first, admin->info.next).failed;

	if (failed > 0)
		warn("consumer group '%s' keeps %" PRIu64
		     " failed records; 'retry' delivers them again, and --all discards them",
			group, failed);
}

/* For the operands GROUP [N|-]. One operation changes all the records. */
static int operate_on_records(const struct stream_invocation *invocation, enum group_operation_kind kind,
	struct group_result *out)
{
	bool is_listed = invocation->count > 1 && strcmp(invocation->operand[1], "-") == 0;
	struct admin_order order = operation_on(invocation->operand[0], kind);
	struct buffer offsets = {0};
	struct stream_client client;

	if (invocation->settings->records.all && invocation->count > 1)
		usage_error("%s takes either --all or offsets", invocation->verb);
	if (is_listed)
		offset_list_read(&offsets);
	else if (invocation->count > 1)
		read_offset(invocation, &offsets);
	size_t count = offsets.size / sizeof(uint64_t);

	order.operation.is_for_all = invocation->count == 1;
	order.operation.offsets = buffer_bytes(&offsets);
	verbs_open(&client, invocation, ACCESS_WORK);
	if (kind == OPERATION_DISMISS && order.operation.is_for_all && !invocation->settings->records.all)
		order.operation.flags = OPERATION_SPARES_FAILED;
	if (order.operation.flags != 0 || kind == OPERATION_END_LEASES)
		order.is_upgraded = client.status == EXIT_YES && remote_has_capabilities(client.remote, SKILL_V0_9);
	if (verbs_admin_run(&client, order, NO_POSITION) && group_operation_spares_failed(&order.operation))
		warn_spared(&client.admin, invocation->operand[0]);
	*out = client.admin.result;
	if (client.status == EXIT_YES && !invocation->settings->records.all &&
		out->records + out->lost < (is_listed ? count : 1)) {
		if (is_listed)
			report("not-found", NULL,
				"%s %" PRIu64 " of %zu records: the other offsets are not those of %s records",
				kind == OPERATION_DISMISS ? "dismissed" : "retrying", out->records, count,
				kind == OPERATION_RETRY_NOW            ? "delayed"
					: kind == OPERATION_END_LEASES ? "leased"
								       : "failed");
		client.status = EXIT_NO;
	}
	buffer_fini(&offsets);
	return verbs_close(&client, NULL);
}

int verbs_retry(const struct stream_invocation *invocation)
{
	const struct stream_settings *settings = invocation->settings;
	struct group_result result;

	if (!settings->assume_dead)
		return operate_on_records(invocation, settings->records.now ? OPERATION_RETRY_NOW : OPERATION_RETRY, &result);
	if (invocation->count == 1 && !settings->records.all)
		usage_error("retry --assume-dead takes offsets or --all");
	return operate_on_records(invocation, OPERATION_END_LEASES, &result);
}

int verbs_dismiss(const struct stream_invocation *invocation)
{
	struct group_result result;
	int status = operate_on_records(invocation, OPERATION_DISMISS, &result);

	if (status != EXIT_YES)
		return status;
	printf("dismissed %" PRIu64 " lost and %" PRIu64 " failed records\n", result.lost, result.records);
	return printed(EXIT_YES);
}
