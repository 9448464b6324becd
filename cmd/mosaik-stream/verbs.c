/* verbs.c - see verbs.h. */
#include "cmd/mosaik-stream/verbs.h"

#include <errno.h>
#include <inttypes.h>

#include "cmd/mosaik-stream/replicas.h"
#include "program/client/remote_settings.h"
#include "program/client/store_report.h"
#include "program/kinds/store_edit.h"
#include "program/options/retention_text.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "program/options/printed.h"
#include "program/options/stream_offset.h"
#include "io/os/host.h"
#include "program/options/setting_options.h"
#include "streams/replica/stream_state.h"
#include "core/wire/cbor.h"

#define START_POLL 20 /* msec between requests to a stream that is starting */

static bool pause_briefly(struct stream_client *client)
{
	struct client_fact ignored;

	(void)remote_next(client->remote, remote_now(client->remote) + START_POLL, &ignored);
	return !remote_is_cancelled(client->remote);
}

static bool ask(struct stream_client *client, struct client_request request, struct client_fact *answer)
{
	enum error error;

	if (client->status != EXIT_YES)
		return false;
	do
		error = remote_ask(client->remote, &request, answer);
	while (error == ERROR_BUSY && client->info.intake != STREAM_IS_RESTORING && pause_briefly(client));
	client->status = remote_outcome(client->remote, error);
	return client->status == EXIT_YES;
}

bool verbs_check(struct stream_client *client, enum error decoded)
{
	if (decoded != OK)
		client->status = remote_malformed();
	return client->status == EXIT_YES;
}

bool verbs_query(struct stream_client *client, struct stream_query query, struct bytes *answer)
{
	enum query_level level = client->invocation->settings->local ? QUERY_LOCAL : QUERY_STRONG;
	struct client_fact fact = {.message = NULL};
	struct buffer encoded = {0};

	stream_query_encode(&query, &encoded);
	bool is_answered = ask(client,
		(struct client_request){.kind = REQUEST_QUERY, .level = level, .bytes = buffer_bytes(&encoded)}, &fact);
	buffer_fini(&encoded);
	*answer = fact.bytes;
	return is_answered;
}

bool verbs_propose(struct stream_client *client, const struct stream_command *proposal, struct stream_result *out)
{
	struct buffer encoded = {0};
	struct client_fact fact;

	stream_command_encode(proposal, &encoded);
	bool is_answered = ask(client, (struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&encoded)},
		&fact);
	buffer_fini(&encoded);
	return is_answered && verbs_check(client, stream_result_decode(fact.bytes, out));
}

static bool read_info(struct stream_client *client)
{
	struct bytes answer;

	return verbs_query(client, (struct stream_query){.kind = STREAM_QUERY_INFO}, &answer) &&
		verbs_check(client, stream_info_decode(answer, &client->info));
}

void verbs_open(struct stream_client *client, const struct stream_invocation *invocation, enum access_verb permission)
{
	const struct stream_settings *settings = invocation->settings;

	*client = (struct stream_client){.invocation = invocation};
	client->remote = remote_find(&(struct remote_wanted){.common = &settings->common,
		.kind = STREAM_KIND,
		.name = invocation->name,
		.id = settings->id,
		.target = settings->local ? TARGET_SEED : TARGET_ANY,
		.permission = permission,
		.is_brief = true});
}

bool verbs_connect(struct stream_client *client, const struct stream_invocation *invocation, enum access_verb permission)
{
	verbs_open(client, invocation, permission);
	while (read_info(client)) {
		if (client->info.runs > 0)
			return true;
		(void)pause_briefly(client);
	}
	return false;
}

void verbs_report_rejected(struct stream_client *client)
{
	report("busy", NULL, "stream '%s' is being restored or recovered; nothing was changed", client->invocation->name);
	client->status = EXIT_TEMPORARY;
}

int verbs_close(struct stream_client *client, struct listing *listing)
{
	size_t rows;

	if (listing != NULL && client->status == EXIT_YES && listing_finish(listing, &rows) != OK)
		client->status = printed_not(errno);
	if (listing != NULL)
		listing_free(listing);
	consumer_admin_fini(&client->admin);
	return remote_free(client->remote, client->status);
}

static bool read_settings(struct stream_client *client, struct store_settings *out)
{
	struct store_info info = {0};

	client->status = store_edit_read(client->remote, client->invocation->settings->local ? QUERY_LOCAL : QUERY_STRONG,
		&info);
	*out = info.settings;
	return client->status == EXIT_YES;
}

int verbs_info(const struct stream_invocation *invocation)
{
	enum { FIRST, NEXT, RECORDS, BYTES, KEEP, REPLICAS, GROUPS, STATE, RUN };
	static const struct column columns[] = {{"first", COLUMN_NUMBER}, {"next", COLUMN_NUMBER}, {"records", COLUMN_NUMBER},
		{"bytes", COLUMN_NUMBER}, {"keep", COLUMN_TEXT}, {"replicas", COLUMN_NUMBER}, {"groups", COLUMN_NUMBER},
		{"state", COLUMN_TEXT}, {"run", COLUMN_NUMBER}, {.name = NULL}};
	static const char *const states[] = {[STREAM_IS_STARTING] = "starting",
		[STREAM_IS_OPEN] = "open",
		[STREAM_IS_FULL] = "full",
		[STREAM_IS_RESTORING] = "restoring"};
	struct store_report report;

	store_report_init(&report, STREAM_KIND, columns);
	struct listing *listing = listing_open(&invocation->settings->common, report.column);
	struct store_settings settings;
	struct stream_client client;
	struct client_status status;
	struct client_fact answer;
	uint64_t replicas = 0;

	if (!verbs_connect(&client, invocation, ACCESS_READ) || !read_settings(&client, &settings) ||
		!ask(&client, (struct client_request){.kind = REQUEST_STATUS}, &answer) ||
		!verbs_check(&client, client_status_decode(answer.bytes, &status)))
		return verbs_close(&client, listing);
	for (size_t i = 0; i < status.member_count; i++)
		replicas += status.member[i].up;
	client_status_fini(&status);
	listing_number(listing, FIRST, client.info.first);
	listing_number(listing, NEXT, client.info.next);
	listing_number(listing, RECORDS, client.info.next - client.info.first);
	listing_number(listing, BYTES, client.info.bytes);
	store_report_fill(&report, &settings, listing);
	listing_number(listing, REPLICAS, replicas);
	listing_number(listing, GROUPS, client.info.groups);
	listing_text(listing, STATE, bytes_of_text(states[client.info.intake]));
	listing_number(listing, RUN, client.info.run[client.info.runs - 1].number);
	listing_end_row(listing);
	return verbs_close(&client, listing);
}

/* The first item of the state is its summary, which has the index that retention uses. */
static bool warn_of_retention(struct stream_client *client, struct stream_retention retention)
{
	struct client_fact answer;
	struct buffer query = {0};
	struct cbor in;

	stream_query_encode(&(struct stream_query){.kind = STREAM_QUERY_ITEMS}, &query);
	const struct client_request request = {.kind = REQUEST_QUERY,
		.level = QUERY_STRONG,
		.snapshot = SNAPSHOT_BEGIN,
		.bytes = buffer_bytes(&query)};
	bool is_answered = ask(client, request, &answer);

	buffer_fini(&query);
	if (!is_answered)
		return false;
	cbor_init(&in, answer.bytes);
	struct stream_summary *summary = stream_state_decode_summary(cbor_bytes(&in));

	if (!summary)
		return verbs_check(client, ERROR_MALFORMED);
	uint64_t first = stream_extents_retained(&summary->extents, retention, runtime_wall(remote_runtime(client->remote)));

	stream_state_free_summary(summary);
	return verbs_warn_unfinished(client, u64_min(first, client->info.next));
}

/* A group that started late or was moved forward has "finished" records that it never got, so their deletion needs --force. */
static bool spares_finished(struct stream_client *client)
{
	struct stream_checkpoint group = {.version = 0};
	uint64_t floor = client->info.next;
	struct bytes answer;

	while (verbs_query(client, (struct stream_query){.kind = STREAM_QUERY_NEXT_GROUP, .id = group.name}, &answer) &&
		answer.size > 0 && verbs_check(client, stream_checkpoint_decode(answer, &group)))
		floor = u64_min(floor, stream_state_floor_of(group.bytes, client->info.first));
	if (client->status == EXIT_YES && group.version != 0 && floor > client->info.first) {
		report("not-empty", NULL,
			"--keep unfinished would delete the %" PRIu64 " records of stream '%s' before offset %" PRIu64
			", which its consumer groups have finished or skipped; first create every group that needs them, "
			"or add --force",
			floor - client->info.first, client->invocation->name, floor);
		client->status = EXIT_DATA;
	}
	return client->status == EXIT_YES;
}

static bool keeps_other_limits(struct stream_client *client, struct store_settings edit, struct stream_retention present)
{
	char text[RETENTION_TEXT_SIZE], whole[ADVICE_SIZE];

	if (!stream_retention_drops_limit(edit.keep, present))
		return true;
	retention_text_format(present, text);
	edit.keep = stream_retention_complete(edit.keep, present);
	report("would-lose", NULL,
		"stream '%s' has the retention '%s', and the edit would remove a limit that it does not name; "
		"to keep that limit, run %s, or to remove it, add --force",
		client->invocation->name, text, remote_settings_advise(client->remote, &edit, whole));
	return false;
}

/* --force overrides both checks, so both print their error. */
static bool may_replace_retention(struct stream_client *client, const struct store_settings *edit)
{
	struct store_settings present;

	if (client->invocation->settings->force || !read_settings(client, &present))
		return client->status == EXIT_YES;
	bool keeps_limits = keeps_other_limits(client, *edit, present.keep);

	if ((!edit->keep.deletes_finished || present.keep.deletes_finished || spares_finished(client)) && !keeps_limits)
		client->status = EXIT_DATA;
	return client->status == EXIT_YES;
}

/* A new retention first warns of the records that it deletes. */
static int edit(const struct stream_invocation *invocation, const struct repair *repair)
{
	const struct store_settings *settings = &repair->store.settings;
	struct stream_client client;

	if (!store_settings_has(settings, SETTING_KEEP))
		return store_edit(*repair);
	if (verbs_connect(&client, invocation, ACCESS_SERVE) && client.info.intake == STREAM_IS_RESTORING)
		verbs_report_rejected(&client);
	if (client.status != EXIT_YES || !may_replace_retention(&client, settings) ||
		!warn_of_retention(&client, settings->keep))
		return verbs_close(&client, NULL);
	if (!(settings->named & store_settings_with(SETTING_IS_PLACED))) {
		client.status = remote_settings_edit(client.remote, settings);
		return verbs_close(&client, NULL);
	}
	int status = verbs_close(&client, NULL);

	return status == EXIT_YES ? store_edit(*repair) : status;
}

int verbs_edit(const struct stream_invocation *invocation)
{
	if (invocation->settings->group != NULL)
		return verbs_edit_group(invocation);
	const struct repair repair = replicas_repair(invocation);

	return edit(invocation, &repair);
}

int verbs_keep(const struct stream_invocation *invocation)
{
	struct setting_words words = {.texts[SETTING_KEEP] = {invocation->operand, (size_t)invocation->count}};
	struct repair repair = replicas_repair(invocation);

	repair.store.settings = setting_options_read(&words);
	return edit(invocation, &repair);
}

int verbs_trim(const struct stream_invocation *invocation)
{
	struct given_position where = stream_offset_parse("trim", invocation->operand[0], POSITION_START, host_wall());
	struct stream_command trim = {.kind = STREAM_TRIM};
	struct stream_client client;
	struct stream_result result;

	verbs_open(&client, invocation, ACCESS_SERVE);
	(void)verbs_admin_run(&client, (struct admin_order){.action = ADMIN_LOCATE}, where);
	trim.offset = client.admin.offset;
	if (!verbs_warn_unfinished(&client, trim.offset))
		return verbs_close(&client, NULL);
	if (verbs_propose(&client, &trim, &result) && result.kind != STREAM_APPLIED)
		verbs_report_rejected(&client);
	return verbs_close(&client, NULL);
}

/* Spools hold back only while the stream has a single run. The leader answers a run of another history with one of its own. */
int verbs_release(const struct stream_invocation *invocation)
{
	struct stream_command start = {.kind = STREAM_START_RUN,
		.id = id_hash(bytes_of_text("release")),
		.retention = STREAM_KEEP_ALL};
	struct stream_client client;
	struct stream_result result;

	if (!verbs_connect(&client, invocation, ACCESS_SERVE))
		return verbs_close(&client, NULL);
	if (client.info.intake == STREAM_IS_RESTORING)
		verbs_report_rejected(&client);
	else if (client.info.runs == 1)
		(void)verbs_propose(&client, &start, &result); /* only a duplicate is rejected */
	return verbs_close(&client, NULL);
}
