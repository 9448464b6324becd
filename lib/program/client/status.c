/*
 * status.c - see status.h.
 *
 * `status` starts with a linearizable read, because a member that has just restarted may lag. If the read fails, as it does
 * without a quorum, status prints the member's local view and marks it as not confirmed. --local skips the read.
 */
#include "program/client/status.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "client/survey/peer_name.h"
#include "program/options/history_text.h"
#include "program/stdio/listing.h"
#include "program/options/printed.h"

#define BARRIER_TIMEOUT 1000   /* msec; a healthy group answers a linearizable read much faster */

struct status_view {
	const struct status_options *options;
	struct remote *remote;
	const struct catalog *catalog; /* for host names */
	bool wants_barrier;            /* first make sure that the member is up to date */
	bool confirmed;                /* it is up to date */
};

static const char *const role_names[] = {[RAFT_LEARNER] = "standby",
	[RAFT_FOLLOWER] = "follower",
	[RAFT_PRE_CANDIDATE] = "candidate",
	[RAFT_CANDIDATE] = "candidate",
	[RAFT_IS_LEADER] = "leader"};

static int finish(struct listing *listing)
{
	size_t rows;
	enum error error = listing_finish(listing, &rows);
	int reason = errno;

	listing_free(listing);
	return error == OK ? EXIT_YES : printed_not(reason);
}

/* ---- status: one object, or one line per field ---- */

enum { STATUS_TROUBLES = 16, STATUS_CONFLICTS, STATUS_LEADER_ID, STATUS_UP, STATUS_SURVIVES };

static const struct column status_columns[] = {
	{"member", COLUMN_ID},
	{"role", COLUMN_TEXT},
	{"leader", COLUMN_ID},
	{"term", COLUMN_NUMBER},
	{"committed", COLUMN_NUMBER},
	{"log_first", COLUMN_NUMBER},
	{"log_last", COLUMN_NUMBER},
	{"voters", COLUMN_NUMBER},
	{"voters_up", COLUMN_NUMBER},
	{"crashes_tolerated", COLUMN_NUMBER},
	{"online", COLUMN_YES_NO},
	{"confirmed", COLUMN_YES_NO},
	{"changing", COLUMN_YES_NO},
	{"split", COLUMN_YES_NO},
	{"lineage", COLUMN_ID},
	{"state_hash", COLUMN_ID},
	[STATUS_TROUBLES] = {"troubles", COLUMN_TEXTS},
	[STATUS_CONFLICTS] = {"conflicts", COLUMN_TEXTS},
	[STATUS_LEADER_ID] = {"leader_id", COLUMN_DETAIL_ID},
	[STATUS_UP] = {"up", COLUMN_DETAIL_NUMBER},
	[STATUS_SURVIVES] = {"survives", COLUMN_DETAIL_NUMBER},
	{.name = NULL},
};

/* Members that are down are queried too: their node may run without serving the store. Skipped when following, which needs the
 * link. */
static struct troubles find_troubles(const struct status_view *status_view, const struct client_status *answer)
{
	struct troubles troubles = {.count = 0};
	struct id *peer = memory_new((answer->member_count + 1) * sizeof *peer);

	for (size_t i = 0; i < answer->member_count; i++)
		peer[i] = answer->member[i].member.peer;
	if (!status_view->options->follows)
		remote_ask_troubles(status_view->remote, peer, answer->member_count, &troubles);
	memory_free(peer);
	return troubles;
}

/* One line for each history, if there is a conflict. To be called before find_troubles. */
struct conflicts {
	char line[GROUP_HISTORIES_MAX][HISTORY_TEXT_SIZE];
	size_t count;
};

static struct conflicts find_conflicts(const struct status_view *status_view, const struct group_status *status)
{
	struct conflicts conflicts = {.count = 0};
	struct client_histories histories;

	if (!status->frozen || remote_histories(status_view->remote, &histories) != EXIT_YES || histories.count == 1)
		return conflicts;
	for (; conflicts.count < histories.count; conflicts.count++)
		history_text(&histories.history[conflicts.count], conflicts.line[conflicts.count]);
	return conflicts;
}

static int print_object(const struct status_view *status_view, const struct client_status *answer)
{
	const struct group_status *status = &answer->status;
	struct listing *listing = listing_open(status_view->options->common, status_columns);
	struct conflicts conflicts = find_conflicts(status_view, status);
	struct troubles troubles = {.count = 0};
	size_t at = 0;

	listing_id(listing, at++, &answer->peer);
	listing_text(listing, at++, bytes_of_text(role_names[status->role]));
	if (!id_is_zero(&status->leader)) {
		listing_id(listing, at, &status->leader);
		listing_id(listing, STATUS_LEADER_ID, &status->leader);
	}
	at++;
	listing_number(listing, at++, status->term);
	listing_number(listing, at++, status->position);
	listing_number(listing, at++, status->log_first);
	listing_number(listing, at++, status->log_last);
	listing_number(listing, at++, status->voters);
	listing_number(listing, at++, status->voters_up);
	listing_number(listing, at++, status->health.survives);
	listing_yes_no(listing, at++, status->online);
	if (status_view->wants_barrier)
		listing_yes_no(listing, at, status_view->confirmed);
	at++;
	listing_yes_no(listing, at++, status->joint);
	listing_yes_no(listing, at++, status->frozen);
	listing_id(listing, at++, &status->lineage);
	listing_id(listing, at, &status->state_hash);
	listing_number(listing, STATUS_UP, status->voters_up);
	listing_number(listing, STATUS_SURVIVES, status->health.survives);
	if (listing_shows(listing, STATUS_TROUBLES))
		troubles = find_troubles(status_view, answer);
	for (size_t i = 0; i < troubles.count; i++)
		listing_text(listing, STATUS_TROUBLES, bytes_of_text(troubles.line[i]));
	troubles_clear(&troubles);
	for (size_t i = 0; i < conflicts.count; i++)
		listing_text(listing, STATUS_CONFLICTS, bytes_of_text(conflicts.line[i]));
	listing_end_row(listing);
	return finish(listing);
}

static void field(const char *name, const char *value)
{
	printf("%s\t%s\n", name, value);
}

static void number(const char *name, uint64_t value)
{
	printf("%s\t%llu\n", name, (unsigned long long)value);
}

static int print_fields(const struct status_view *status_view, const struct client_status *answer)
{
	const struct group_status *status = &answer->status;
	struct conflicts conflicts = find_conflicts(status_view, status);
	struct troubles troubles = find_troubles(status_view, answer);
	char id[ID_TEXT_SIZE];

	id_format(&answer->peer, id);
	field("member", id);
	field("role", role_names[status->role]);
	id_format(&status->leader, id);
	field("leader", id_is_zero(&status->leader) ? "-" : id);
	number("term", status->term);
	number("committed", status->position);
	printf("voters\t%u (%u up)\n", status->voters, status->voters_up);
	printf("survives\t%u crash%s\n", status->health.survives, status->health.survives == 1 ? "" : "es");
	field("online", status->online ? "yes" : "no");
	if (status_view->wants_barrier && !status_view->confirmed)
		field("confirmed", "no");
	if (status->joint)
		field("changing", "yes");
	if (status->frozen)
		field("split", "yes");
	id_format(&status->lineage, id);
	field("lineage", id);
	id_format(&status->state_hash, id);
	field("state_hash", id);
	for (size_t i = 0; i < conflicts.count; i++)
		field("conflict", conflicts.line[i]);
	for (size_t i = 0; i < troubles.count; i++)
		field("trouble", troubles.line[i]);
	troubles_clear(&troubles);
	return printed(EXIT_YES);
}

static int print_status(const struct status_view *status_view, const struct client_status *answer)
{
	bool plain = !status_view->options->common->json && !status_view->options->common->columns;
	int printed = plain ? print_fields(status_view, answer) : print_object(status_view, answer);

	if (printed != EXIT_YES)
		return printed;
	return answer->status.online && (status_view->confirmed || !status_view->wants_barrier) ? EXIT_YES : EXIT_NO;
}

/* ---- members ---- */

enum {
	MEMBER_ID,
	MEMBER_ROLE,
	MEMBER_UP,
	MEMBER_PREFERENCE,
	MEMBER_INCARNATION,
	MEMBER_MATCH,
	MEMBER_HOST,
	MEMBER_CONDITION,
	MEMBER_INCARNATION_STR
};

static const struct column member_columns[] = {
	{"id", COLUMN_ID},
	{"role", COLUMN_TEXT},
	{"up", COLUMN_YES_NO},
	{"preference", COLUMN_TEXT},
	{"incarnation", COLUMN_NUMBER},
	{"match", COLUMN_NUMBER},
	{"host", COLUMN_EXTRA_TEXT},
	{"condition", COLUMN_EXTRA_TEXT},
	{"incarnation_str", COLUMN_DETAIL_TEXT},
	{.name = NULL},
};

static int print_members(const struct status_view *status_view, const struct client_status *answer)
{
	static const char *const preference[] = {"normal", "reluctant", "observer"};
	struct listing *listing = listing_open(status_view->options->common, member_columns);

	for (size_t i = 0; i < answer->member_count; i++) {
		const struct group_member *member = &answer->member[i];
		const struct catalog_peer *peer = catalog_find(status_view->catalog, &member->member.peer);

		listing_id(listing, MEMBER_ID, &member->member.peer);
		listing_text(listing, MEMBER_ROLE,
			bytes_of_text(member->leader                            ? "leader"
					: member->voter                         ? "voter"
					: member->preference == PREFER_OBSERVER ? "observer"
										: "standby"));
		listing_yes_no(listing, MEMBER_UP, member->condition == CONDITION_OK);
		listing_text(listing, MEMBER_PREFERENCE, bytes_of_text(preference[member->preference]));
		listing_number(listing, MEMBER_INCARNATION, member->member.incarnation);
		listing_digits(listing, MEMBER_INCARNATION_STR, member->member.incarnation);
		if (member->match > 0)
			listing_number(listing, MEMBER_MATCH, member->match);
		if (peer && peer->entry->card.host)
			listing_text(listing, MEMBER_HOST, bytes_of_text(peer->entry->card.host));
		else if (card_is_name(bytes_of_text(member->host)))
			listing_text(listing, MEMBER_HOST, bytes_of_text(member->host));
		listing_text(listing, MEMBER_CONDITION, bytes_of_text(condition_word(member->condition)));
		listing_end_row(listing);
	}
	return finish(listing);
}

/* ---- leader ---- */

static int print_leader(const struct client_status *answer)
{
	char id[ID_TEXT_SIZE];

	if (id_is_zero(&answer->status.leader))
		return EXIT_NO;
	id_format(&answer->status.leader, id);
	printf("%s\n", id);
	return printed(EXIT_YES);
}

/* ---- requests ---- */

static int print(const struct status_view *status_view, const struct client_status *answer)
{
	if (status_view->options->shown == STATUS_MEMBERS)
		return print_members(status_view, answer);
	return status_view->options->shown == STATUS_LEADER ? print_leader(answer) : print_status(status_view, answer);
}

/* Returns the exit status. */
static int show_once(struct status_view *status_view, struct remote *remote)
{
	struct client_fact answer;
	struct client_status status = {0};
	enum error error;
	int result;

	if (status_view->wants_barrier) {
		error = remote_ask(remote,
			&(struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG, .wait = BARRIER_TIMEOUT},
			&answer);
		status_view->confirmed = error == OK;
	}
	error = remote_ask(remote, &(struct client_request){.kind = REQUEST_HEALTH}, &answer);
	if (error != OK)
		return remote_outcome(remote, error);
	if (remote_status(&answer, &status) != OK)
		return EXIT_PROTOCOL;
	result = print(status_view, &status);
	client_status_fini(&status);
	return result;
}

/* Waits for the next status event. Returns EXIT_YES, or the exit status if no more events will arrive. */
static int next_status(struct remote *remote, struct client_status *out)
{
	struct client_fact fact;

	while (remote_next(remote, MSEC_NEVER, &fact)) {
		if (fact.kind == CLIENT_RESULT)
			return remote_outcome(remote, fact.reason);
		if (fact.kind == CLIENT_EVENT)
			return remote_status(&fact, out) == OK ? EXIT_YES : EXIT_PROTOCOL;
	}
	return remote_outcome(remote, ERROR_CANCELLED);
}

/* Prints every change; `leader` prints only changes of the leader. Returns the exit status. */
static int show_changes(const struct status_view *status_view, struct remote *remote)
{
	struct id last_leader = {{0}};
	bool is_first = true;
	struct client_status status = {0};
	int result = EXIT_YES, outcome;

	remote_follow(remote, FOLLOW_STATUS, 0, bytes_of_text("health"));
	while ((outcome = next_status(remote, &status)) == EXIT_YES) {
		if (status_view->options->shown != STATUS_LEADER || is_first || !id_equal(&last_leader, &status.status.leader))
			result = print(status_view, &status);
		is_first = false;
		last_leader = status.status.leader;
		client_status_fini(&status);
		if (result != EXIT_YES && result != EXIT_NO)
			return result;
	}
	return outcome;
}

void status_check(const struct status_options *options)
{
	if (options->shown != STATUS_LEADER)
		listing_check(options->common, options->shown == STATUS_WHOLE ? status_columns : member_columns);
}

int status_show(const struct status_options *options, struct remote *remote)
{
	struct status_view status_view = {.options = options,
		.remote = remote,
		.catalog = remote_catalog(remote),
		.wants_barrier = options->shown == STATUS_WHOLE && !options->is_local && !options->follows};

	runtime_mind_reader(remote_runtime(remote));
	return options->follows ? show_changes(&status_view, remote) : show_once(&status_view, remote);
}

/* ---- waiting ---- */

static bool is_led_by(const struct client_status *status, const char *text)
{
	char id[ID_TEXT_SIZE];
	bool is_address = strcspn(text, "@") == ID_TEXT_SIZE - 1;
	struct peer_name name = {.text = is_address ? id : text};
	const char *host = NULL;

	snprintf(id, sizeof id, "%s", text);
	for (size_t i = 0; i < status->member_count; i++) {
		const struct group_member *member = &status->member[i];

		peer_name_offer(&name, member->host);
		if (id_equal(&member->member.peer, &status->status.leader))
			host = member->host;
	}
	return status->status.online && host && peer_name_matches(&name, &status->status.leader, host);
}

static bool is_met(const struct status_condition *condition, const struct client_status *status)
{
	size_t up = 0;

	for (size_t i = 0; i < status->member_count; i++)
		up += status->member[i].up;
	return (!condition->leader || (status->status.online && !id_is_zero(&status->status.leader))) &&
		(!condition->leader_is || is_led_by(status, condition->leader_is)) && up >= condition->members &&
		status->status.position >= condition->committed;
}

int status_await(const struct status_condition *condition, struct remote *remote)
{
	struct client_status status = {0};
	bool done = false;
	int outcome;

	remote_follow(remote, FOLLOW_STATUS, 0, bytes_of_text(condition->leader_is ? "health" : ""));
	while (!done && (outcome = next_status(remote, &status)) == EXIT_YES) {
		done = is_met(condition, &status);
		client_status_fini(&status);
	}
	return done ? EXIT_YES : outcome;
}
