/*
 * resolve.c - see resolve.h.
 *
 * The discard request is repeated until the history is gone, because it expires and the history's leader may change.
 */
#include "program/client/resolve.h"

#include <stdio.h>

#include "program/options/history_text.h"
#include "program/session/awaited.h"

#define TIMEOUT 30000      /* msec, unless -W is given: a history without a leader first waits for an election */
#define POLL_EVERY 200     /* msec */
#define IN_PROGRESS (-1)   /* not an exit status */

struct resolution {
	struct remote *remote;
	const struct remote_wanted *wanted;
	const char *discard;
	struct client_histories histories;
	struct profile target; /* as it was last seen */
	bool is_ordered;
};

/* Returns the history to discard, or NULL if the member does not list it. */
static const struct profile *find_target(const struct resolution *resolution)
{
	for (size_t i = 0; i < resolution->histories.count; i++)
		if (history_text_matches(resolution->discard, &resolution->histories.history[i].lineage))
			return &resolution->histories.history[i];
	return NULL;
}

/* Only a member of another history sees when the last member has left the discarded one. Returns the exit status. */
static int choose_member(struct resolution *resolution)
{
	int status;

	do
		status = remote_histories(resolution->remote, &resolution->histories);
	while (status == EXIT_YES &&
		(resolution->histories.count == 1 || find_target(resolution) == resolution->histories.history) &&
		remote_move(resolution->remote));
	return status;
}

static int refuse_unknown(const struct resolution *resolution)
{
	const struct remote_wanted *wanted = resolution->wanted;

	if (resolution->histories.count == 1)
		report("no-conflict", NULL, "%s '%s' has no conflicting histories; nothing was changed", wanted->kind,
			wanted->name);
	else
		report("no-conflict", NULL, "%s '%s' has no history '%s'; status lists its histories; nothing was changed",
			wanted->kind, wanted->name, resolution->discard);
	return EXIT_TEMPORARY;
}

static int refuse_order(const struct resolution *resolution, enum error error)
{
	const struct remote_wanted *wanted = resolution->wanted;

	if (error == ERROR_STREAM_NOT_FOUND || error == ERROR_STALE)
		return refuse_unknown(resolution);
	if (error != ERROR_NOT_LEADER)
		return remote_outcome(resolution->remote, error);
	report("no-leader", NULL,
		"the history of %s '%s' that would remain has no leader; start its voters, or run recover on one of them; "
		"nothing was changed",
		wanted->kind, wanted->name);
	return EXIT_TEMPORARY;
}

static int report_unarchived(const struct resolution *resolution)
{
	const struct remote_wanted *wanted = resolution->wanted;

	report("archive", NULL,
		"a member of history %s of %s '%s' cannot write its archive; status names the member and the cause; "
		"it keeps its data, and joins the other history once the archive is written; repeat the command if it restarts",
		resolution->discard, wanted->kind, wanted->name);
	return EXIT_IO;
}

static enum error send_order(struct resolution *resolution)
{
	struct client_fact answer;

	return remote_ask(resolution->remote,
		&(struct client_request){.kind = REQUEST_ADMIN, .verb = VERB_DISCARD, .peer = resolution->target.lineage},
		&answer);
}

/* A history also disappears from the list if its members stop. Returns the exit status, or IN_PROGRESS. */
static int report_done(struct resolution *resolution)
{
	enum error error = send_order(resolution);

	if (error == OK || error == ERROR_NOT_LEADER)
		return IN_PROGRESS; /* it is listed again */
	if (error != ERROR_STALE && error != ERROR_STREAM_NOT_FOUND)
		return remote_outcome(resolution->remote, error);
	if (error == ERROR_STALE) {
		report("no-conflict", NULL,
			"the members of history %s of %s '%s' stopped answering, and may still have it; "
			"repeat the command when they are running",
			resolution->discard, resolution->wanted->kind, resolution->wanted->name);
		return EXIT_TEMPORARY;
	}
	warn("history %s of %s '%s' was discarded; %s", resolution->discard, resolution->wanted->kind, resolution->wanted->name,
		!resolution->target.on_disk                ? "it was in memory, so there is no archive"
			: resolution->target.position == 0 ? "it was empty"
							   : "status lists its archives");
	return EXIT_YES;
}

/* Acts on the latest list of histories. Returns the exit status, or IN_PROGRESS. */
static int step(struct resolution *resolution)
{
	const struct profile *target = find_target(resolution);
	enum error error;

	if (target == NULL)
		return resolution->is_ordered ? report_done(resolution) : refuse_unknown(resolution);
	if (target->ending)
		return report_unarchived(resolution);
	resolution->target = *target;
	error = send_order(resolution);
	/* Once a request was accepted, a refusal no longer means that nothing was changed. */
	if (error != OK && (!resolution->is_ordered || error == ERROR_CANCELLED))
		return refuse_order(resolution, error);
	resolution->is_ordered = true;
	return IN_PROGRESS;
}

static int run(struct resolution *resolution)
{
	struct remote *remote = resolution->remote;
	int status = choose_member(resolution);
	struct client_fact ignored;

	while (status == EXIT_YES) {
		status = step(resolution);
		if (status != IN_PROGRESS)
			break;
		(void)remote_next(remote, remote_now(remote) + POLL_EVERY, &ignored);
		status = remote_histories(remote, &resolution->histories);
	}
	return status;
}

int resolve_discard(struct remote_wanted wanted, const char *discard, msec linger)
{
	struct resolution resolution = {.wanted = &wanted, .discard = discard};
	struct common common = *wanted.common;
	int status;

	if (discard == NULL)
		usage_error("resolve needs --discard HISTORY; status lists the histories");
	(void)history_text_parse("--discard", discard);
	if (!common.has_timeout)
		common.timeout = TIMEOUT;
	wanted.common = &common;
	wanted.target = TARGET_LOCAL;
	wanted.permission = ACCESS_SERVE;
	wanted.is_brief = true;
	wanted.access = REMOTE_ANY_HISTORY;
	resolution.remote = remote_find(&wanted);
	status = run(&resolution);
	if (common.has_timeout)
		linger = msec_min(linger, common.timeout - (remote_now(resolution.remote) - remote_started(resolution.remote)));
	status = remote_free(resolution.remote, status);
	if (status == EXIT_YES && resolution.target.position > 0 && linger > 0)
		awaited_workers("discarded history", linger); /* only spares the next command a refusal */
	return status;
}
