/*
 * channel_error.c - see channel_error.h. No text names the network, because its name may be its secret.
 */
#include "cmd/mosaik-gateway/channel_error.h"

#include <stdio.h>

#define SUBJECT_SIZE (API_NAME_MAX + 16)

static void name_subject(const struct channel *channel, char out[SUBJECT_SIZE])
{
	if (channel->kind == API_LOCK)
		snprintf(out, SUBJECT_SIZE, "the lock group");
	else
		snprintf(out, SUBJECT_SIZE, "%s '%s'", api_kind_name(channel->kind), channel->name);
}

static void explain_search(const struct channel *channel, const char *subject, struct api_error *out)
{
	const struct find_result *found = &channel->client.found;

	if (channel->fetch.answers == 0)
		api_fail(out, 503, "no-peer", "the gateway has found no node of its network");
	else if (found->outcome == FIND_AMBIGUOUS)
		api_fail(out, 503, "ambiguous",
			"%s exists twice, with types '%s' and '%s'; stop the replicas of one (see mosaik-catalog groups)",
			subject, found->group.types, found->other.types);
	else if (found->group.members > 0 && channel->client.is_redirected)
		api_fail(out, 503, "conflict", "%s has conflicting histories, and the one that serves clients did not answer",
			subject);
	else if (found->group.members > 0)
		api_fail(out, 503, "no-answer", "no member of %s with a leader answered", subject);
	else if (channel->kind == API_LOCK)
		api_fail(out, 503, "no-keeper", "no lock server can be reached: run mosaik-bootstrap on a fixed port");
	else if (found->near[0] != '\0')
		api_fail(out, 503, "no-replica", "no live replica of %s; did you mean '%s'?", subject, found->near);
	else
		api_fail(out, 503, "no-replica", "no live replica of %s", subject);
}

void channel_error_of_action(const struct channel *channel, enum group_client_action action, struct api_error *out)
{
	const struct group_client *client = &channel->client;
	char subject[SUBJECT_SIZE];

	name_subject(channel, subject);
	if (action == GROUP_CLIENT_WRONG_KEY)
		api_fail(out, 403, "wrong-key", "the members of %s use another key or none; check the gateway's -k", subject);
	else if (action == GROUP_CLIENT_REFUSED)
		api_fail(out, 403, "ticket-refused", "%s: %s", subject, client->refusal.words);
	else if (action == GROUP_CLIENT_DENIED)
		api_fail(out, 403, "not-allowed", "%s: the host certificate of %s was refused: %s", subject,
			client->denial != OK ? "the gateway" : "its member",
			error_name(client->denial != OK ? client->denial : client->bar));
	else if (action == GROUP_CLIENT_FULL)
		api_fail(out, 503, "full", "each member of %s has reached its limit of %d watchers or %d clients", subject,
			GROUP_WATCHERS_MAX, GROUP_CLIENTS_MAX);
	else
		explain_search(channel, subject, out);
}

void channel_error_of_reason(const struct channel *channel, enum error reason, struct api_error *out)
{
	const struct group_client *client = &channel->client;
	bool is_late = reason == ERROR_CANCELLED || reason == ERROR_TIMEOUT;
	char subject[SUBJECT_SIZE];

	name_subject(channel, subject);
	if (reason == ERROR_INDETERMINATE)
		api_fail(out, 504, "indeterminate", "%s: the write may or may not have been applied%s", subject,
			client->stalled_at != 0 ? "; the leader cannot commit, so check the disks with mosaik status" : "");
	else if (channel->failure.status != 0)
		*out = channel->failure;
	else if (reason == ERROR_NOT_LEADER || (is_late && client->leaderless_since != 0))
		api_fail(out, 503, "no-leader", "%s has no leader now: a quorum of its voters must be up", subject);
	else if (is_late && client->state != MEMBER_CONNECTED)
		explain_search(channel, subject, out);
	else if (is_late)
		api_fail(out, 504, "deadline", "%s did not answer within the gateway's timeout (-W)", subject);
	else if (reason == ERROR_MALFORMED)
		api_fail(out, 500, "malformed", "a member of %s sent a malformed response, or rejected the request", subject);
	else if (reason == ERROR_NOT_ALLOWED)
		api_fail(out, 403, "not-allowed", "%s: only read-only members can be reached", subject);
	else if (reason == ERROR_BOND_NOT_ALLOWED)
		api_fail(out, 403, "ticket-refused", "%s: a ticket of the gateway or of its member is no longer valid",
			subject);
	else if (reason == ERROR_OLDER_MEMBER)
		api_fail(out, 500, "older-member",
			"a member of %s runs an older version, or is down and its version is unknown, "
			"or the upgrade has not been ended with 'mosaik node end-upgrade'",
			subject);
	else
		api_fail(out, 503, error_name(reason), "%s: the contacted member %s", subject, error_text(reason));
}
