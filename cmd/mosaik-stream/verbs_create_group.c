/* verbs_create_group.c - creates a consumer group before its first member, by writing its first checkpoint. */
#include "cmd/mosaik-stream/verbs.h"

#include <inttypes.h>

#include "cmd/shared/consumers/group_options.h"
#include "cmd/shared/options/setting_options.h"
#include "cmd/shared/options/setting_text.h"
#include "core/wire/advice.h"
#include "core/wire/skill.h"
#include "io/keys/key.h"
#include "io/os/host.h"
#include "streams/ledger/checkpoint.h"
#include "streams/records/criteria.h"

#define CREATE_ATTEMPTS 20 /* a deletion can pass the offset before the group is stored */

struct wanted_group {
	const char *name;
	struct id id;
	struct given_position from;
	struct group_mode mode;
	struct buffer criteria;
};

static struct wanted_group read_options(const struct stream_invocation *invocation)
{
	const struct stream_settings *settings = invocation->settings;
	const struct store_settings given = setting_options_read(&settings->common.store);
	struct wanted_group wanted = {.name = invocation->operand[0],
		.id = options_id("group", invocation->operand[0]),
		.from = stream_offset_parse("--from", settings->from ? settings->from : "begin", POSITION_START, host_wall()),
		.mode = group_options_order(settings->ordered, settings->order_by)};

	wanted.mode.retry = store_settings_retry_policy(&given);
	if (wanted.mode.retry.attempts >= UINT32_MAX && wanted.mode.retry.attempts != RETRY_UNLIMITED)
		usage_error("--attempts must be below %" PRIu32 ", or inf", UINT32_MAX);
	group_options_criteria(settings->prefix, &settings->where, &wanted.criteria);
	return wanted;
}

/* ---- a group that exists ---- */

static bool is_same_filter(struct bytes a, struct bytes b)
{
	struct criteria *first = NULL, *second = NULL;
	bool is_same = (a.size == 0 || criteria_new(a, &first) == OK) && (b.size == 0 || criteria_new(b, &second) == OK) &&
		criteria_equal(first, second);

	criteria_free(first);
	criteria_free(second);
	return is_same;
}

static void compare_policy(struct stream_client *client, const struct wanted_group *wanted, struct retry_policy present)
{
	const struct retry_policy merged = retry_policy_merge(wanted->mode.retry, present);

	if (merged.attempts == present.attempts && backoff_range_equal(merged.backoff, present.backoff))
		return;
	report("exists", NULL,
		"consumer group '%s' exists with other --attempts or --backoff. To accept that, add --if-absent; "
		"to change it, give them to %s",
		wanted->name, ADVICE("mosaik stream edit %s --as %s", client->invocation->name, wanted->name));
	client->status = EXIT_DATA;
}

/* The offset has moved on, so --from is not compared. */
static void compare(struct stream_client *client, const struct wanted_group *wanted, struct bytes answer)
{
	struct stream_checkpoint stored;
	struct group_checkpoint present;

	if (!verbs_check(client, stream_checkpoint_decode(answer, &stored)) ||
		!verbs_check(client, checkpoint_decode(stored.bytes, &present)))
		return;
	checkpoint_records_fini(&present.records);
	if (!group_mode_has_same_order(&wanted->mode, &present.mode) ||
		!is_same_filter(buffer_bytes(&wanted->criteria), present.criteria)) {
		report("exists", NULL,
			"consumer group '%s' exists with another filter or order, which cannot be changed; "
			"create a group with another name",
			wanted->name);
		client->status = EXIT_DATA;
	} else if (!client->invocation->settings->if_absent) {
		compare_policy(client, wanted, present.mode.retry);
	}
}

/* ---- a new group ---- */

static bool propose(struct stream_client *client, const struct wanted_group *wanted, uint64_t offset, struct stream_result *out)
{
	struct group_checkpoint checkpoint = {.criteria = buffer_bytes(&wanted->criteria),
		.mode = wanted->mode,
		.cursor = offset};
	struct stream_command put = {.kind = STREAM_PUT_GROUP, .id = wanted->id, .expected = 0};
	struct buffer encoded = {0};
	uint64_t random;

	key_entropy(&random, sizeof random);
	checkpoint.epoch = random | 1;
	if (!client->invocation->settings->common.no_names && card_is_name(bytes_of_text(wanted->name)))
		checkpoint.label = bytes_of_text(wanted->name);
	checkpoint_encode(&checkpoint, &encoded);
	put.version = random >> 1 | 1;
	put.bytes = buffer_bytes(&encoded);
	/* A replica of 0.7 would store a checkpoint that it cannot read. */
	if ((checkpoint_needs(put.bytes) & SKILL_V0_8) && !remote_has_capabilities(client->remote, SKILL_V0_8))
		client->status = remote_outcome(client->remote, ERROR_OLDER_MEMBER);
	bool is_answered = verbs_propose(client, &put, out);

	buffer_fini(&encoded);
	return is_answered;
}

static void refuse_first_group(struct stream_client *client, uint64_t offset)
{
	const char *stream = client->invocation->name;
	char number[sizeof "18446744073709551615"];

	snprintf(number, sizeof number, "%" PRIu64, offset);
	report("offset", NULL,
		"stream '%s' has --keep unfinished, so its first group would delete the %" PRIu64
		" records before offset %s; omit --from, or delete them first with %s",
		stream, offset - client->info.first, number, ADVICE("mosaik stream trim %s %s", stream, number));
	client->status = EXIT_DATA;
}

/* Returns false if the stream has changed meanwhile, so that another attempt may succeed. */
static bool try_to_create(struct stream_client *client, const struct wanted_group *wanted)
{
	const struct stream_info *info = &client->info;
	struct stream_result result;
	struct bytes answer;
	uint64_t offset;

	if (verbs_query(client, (struct stream_query){.kind = STREAM_QUERY_GROUP, .id = wanted->id}, &answer) &&
		answer.size > 0) {
		compare(client, wanted, answer);
		return true;
	}
	if (!verbs_read_info(client) || !verbs_find_offset(client, wanted->from, &offset) ||
		!propose(client, wanted, offset, &result))
		return true;
	if (result.kind == STREAM_OVER_LIMIT) {
		report("full", NULL, "stream '%s' has no room for another consumer group; delete one",
			client->invocation->name);
		client->status = EXIT_DATA;
	} else if (result.kind != STREAM_APPLIED) {
		struct store_settings settings;

		if (info->groups > 0 || offset <= result.first || !verbs_read_settings(client, &settings) ||
			!settings.keep.deletes_finished || info->intake == STREAM_IS_RESTORING)
			return client->status != EXIT_YES;
		refuse_first_group(client, offset);
	} else if (wanted->from.origin.kind == ORIGIN_RECORD && wanted->from.origin.value < offset) {
		warn("offset %" PRIu64 " is no longer retained: the group starts at %" PRIu64, wanted->from.origin.value,
			offset);
	}
	return true;
}

int verbs_create_group(const struct stream_invocation *invocation)
{
	struct wanted_group wanted = read_options(invocation);
	struct stream_client client;
	bool is_decided = !verbs_connect(&client, invocation, ACCESS_WORK);

	for (int n = 0; n < CREATE_ATTEMPTS && !is_decided; n++)
		is_decided = try_to_create(&client, &wanted);
	if (!is_decided)
		verbs_report_rejected(&client);
	buffer_fini(&wanted.criteria);
	return verbs_close(&client, NULL);
}
