/* verbs_admin.c - drives a consumer_admin.h for a subcommand, and reports its verdict. */
#include "cmd/mosaik-stream/verbs.h"

#include <inttypes.h>

#include "core/wire/advice.h"
#include "io/keys/key.h"
#include "io/os/host.h"

void verbs_admin_start(struct stream_client *client, struct admin_order order, struct given_position position)
{
	uint64_t seed;

	key_entropy(&seed, sizeof seed);
	order.is_local = client->invocation->settings->local;
	order.position = stream_offset_at(position, host_wall());
	order.date = position.date;
	consumer_admin_fini(&client->admin);
	consumer_admin_init(&client->admin, remote_now(client->remote), &order, seed);
}

static void refuse_first_group(const char *stream, const struct consumer_admin *admin)
{
	char number[sizeof "18446744073709551615"];

	snprintf(number, sizeof number, "%" PRIu64, admin->offset);
	report("offset", NULL,
		"stream '%s' has --keep unfinished, so its first group would delete the %" PRIu64
		" records before offset %s; omit --from, or delete them first with %s",
		stream, admin->offset - admin->info.first, number, ADVICE("mosaik stream trim %s %s", stream, number));
}

static void refuse_rewind(const char *stream, const char *group, const struct consumer_admin *admin)
{
	char target[STAGE_TARGET_MAX + 1], mark[STREAM_MARK_NAME_MAX + 1], number[24];

	snprintf(target, sizeof target, "%.*s", (int)admin->group.stage.target.size,
		(const char *)admin->group.stage.target.data);
	mark[stream_mark_name_of_stage(bytes_of_text(stream), bytes_of_text(group), mark).size] = '\0';
	snprintf(number, sizeof number, "%" PRIu64, admin->offset);
	report("offset", NULL,
		"consumer group '%s' belongs to a stage, and stream '%s' has the output of those records. "
		"To append it again, run %s in that stream's network",
		group, target, ADVICE("mosaik stream reset-mark %s %s %s", target, mark, number));
}

/* These verdicts give EXIT_DATA. */
static void report_refusal(const char *stream, const char *group, const struct consumer_admin *admin)
{
	if (admin->verdict == ADMIN_NO_GROUP)
		report("no-group", NULL, "stream '%s' has no consumer group '%s'; 'mosaik-stream groups' lists them", stream,
			group);
	else if (admin->verdict == ADMIN_PAST_END)
		report("offset", NULL, "stream '%s' ends at offset %" PRIu64 "; nothing was changed", stream, admin->info.next);
	else if (admin->verdict == ADMIN_MISSED)
		report("missed", NULL,
			"the records of stream '%s' before offset %" PRIu64 " were deleted, so nothing was changed; "
			"'begin' accepts that",
			stream, admin->offset);
	else if (admin->verdict == ADMIN_OTHER_SHAPE)
		report("exists", NULL,
			"consumer group '%s' exists with another filter, order or --into; "
			"create a group with another name",
			group);
	else if (admin->verdict == ADMIN_OTHER_POLICY)
		report("exists", NULL,
			"consumer group '%s' exists with other --attempts or --backoff. To accept that, add --if-absent; "
			"to change it, give them to %s",
			group, ADVICE("mosaik stream edit %s --as %s", stream, group));
	else if (admin->verdict == ADMIN_NO_STAGE)
		report("exists", NULL, "consumer group '%s' is not a stage, so it has no --into", group);
	else if (admin->verdict == ADMIN_FOLLOWS_MARK)
		refuse_rewind(stream, group, admin);
	else if (admin->verdict == ADMIN_NOT_OLDEST)
		refuse_first_group(stream, admin);
	else
		report("full", NULL, "stream '%s' has no room for another consumer group; delete one", stream);
}

static void report_running(const char *group, const struct group_result *result)
{
	const char *check = result->hosts[0] != '\0' ? "; check " : "";

	if (result->lost_members > 0)
		report("deadline", NULL,
			"consumer group '%s' is on hold, but has lost the link to %" PRIu64
			" member%s that may run commands%s%s; "
			"if you know that those have ended, add --assume-dead",
			group, result->lost_members, result->lost_members == 1 ? "" : "s", check, result->hosts);
	else
		report("deadline", NULL, "consumer group '%s' is on hold, but %" PRIu64 " of its records still run%s%s", group,
			result->running, check, result->hosts);
}

static int report_verdict(struct stream_client *client)
{
	const struct consumer_admin *admin = &client->admin;
	const char *group = (const char *)admin->order.name.data; /* an operand, so it ends with a NUL */

	switch ((int)admin->verdict) {
	case ADMIN_DONE:
		return EXIT_YES;
	case ADMIN_FAILED:
		return remote_outcome(client->remote, admin->error);
	case ADMIN_MALFORMED:
		return remote_malformed();
	case ADMIN_REJECTED:
		verbs_report_rejected(client);
		return client->status;
	case ADMIN_IN_USE:
		report("in-use", NULL, "consumer group '%s' has %" PRIu64 " members; stop them first", group,
			admin->group.members);
		return EXIT_TEMPORARY;
	case ADMIN_STILL_RUNNING:
		report_running(group, &admin->result);
		return EXIT_DEADLINE;
	case ADMIN_RESUMED:
		report("mismatch", NULL, "consumer group '%s' was resumed during the wait, so records may run", group);
		return EXIT_NO;
	default:
		report_refusal(client->invocation->name, group, admin);
		return EXIT_DATA;
	}
}

bool verbs_admin_next(struct stream_client *client)
{
	struct consumer_admin *admin = &client->admin;
	struct remote *remote = client->remote;

	while (client->status == EXIT_YES) {
		struct client_request request;
		struct client_fact answer;
		struct buffer bytes = {0};
		enum admin_step step = consumer_admin_next(admin, remote_now(remote), &bytes, &request);

		if (step == ADMIN_LISTS)
			return true;
		if (step == ADMIN_HAS_ENDED) {
			client->status = report_verdict(client);
			break;
		}
		if (step == ADMIN_SENDS) {
			answer.reason = remote_ask(remote, &request, &answer);
			consumer_admin_on_answer(admin, remote_now(remote), &answer, remote_was_repeated(remote));
		} else {
			remote_pause_until(remote, admin->resume_at);
			client->status = remote_outcome(remote, remote_is_cancelled(remote) ? ERROR_CANCELLED : OK);
		}
		buffer_fini(&bytes);
	}
	return false;
}

bool verbs_admin_run(struct stream_client *client, struct admin_order order, struct given_position position)
{
	verbs_admin_start(client, order, position);
	(void)verbs_admin_next(client);
	return client->status == EXIT_YES;
}

struct admin_order verbs_admin_order(enum admin_action action, const char *group)
{
	return (struct admin_order){action, bytes_of_text(group), .id = options_id("group", group)};
}
