/*
 * group_outcome.c - see group_outcome.h.
 */
#include "client/group/group_outcome.h"

static enum outcome_cause cause_of_search(const struct group_client *client)
{
	const struct find_result *found = &client->found;
	bool wants_history = client->options.access != 0 && client->options.access != CLIENT_ANY_HISTORY;

	if (client->fetch && client->fetch->answers == 0)
		return CAUSE_NO_PEER;
	if (found->outcome == FIND_AMBIGUOUS)
		return CAUSE_AMBIGUOUS;
	if (group_client_is_superseded(client))
		return CAUSE_SUPERSEDED;
	if (found->has_other && found->group.members == 0)
		return CAUSE_OTHER_GROUP;
	if (found->group.members > 0 && (client->is_redirected || (wants_history && client->failure == OK)))
		return CAUSE_OTHER_HISTORY;
	if (client->is_turned_away)
		return CAUSE_TURNED_AWAY;
	return found->group.members > 0 ? CAUSE_NO_ANSWER : CAUSE_UNLISTED;
}

static enum outcome_cause cause_of_denial(const struct group_client *client)
{
	return client->denial != OK ? CAUSE_DENIED : CAUSE_BARRED;
}

/* A refusal that the client is waiting out explains more than the missing answer. */
static enum outcome_cause cause_of_delay(const struct group_client *client)
{
	bool is_connected = client->state == MEMBER_CONNECTED, is_new = client->connections == 0;

	if (client->is_refused)
		return CAUSE_TICKET;
	if (!is_connected && (client->denial != OK || (client->bar != OK && is_new)))
		return cause_of_denial(client);
	if (client->is_key_wrong && client->options.awaits_key && is_new)
		return CAUSE_WRONG_KEY;
	if (client->leaderless_since != 0)
		return CAUSE_NO_LEADER;
	return is_connected ? CAUSE_TIMEOUT : cause_of_search(client);
}

static enum outcome_cause cause_of_end(const struct group_client *client)
{
	switch (client->ending) {
	case GROUP_CLIENT_FULL:
		return CAUSE_FULL;
	case GROUP_CLIENT_NO_MEMBER:
		return cause_of_search(client);
	case GROUP_CLIENT_WRONG_KEY:
		return CAUSE_WRONG_KEY;
	case GROUP_CLIENT_REFUSED:
		return CAUSE_TICKET;
	case GROUP_CLIENT_DENIED:
		return cause_of_denial(client);
	case GROUP_CLIENT_NO_LEADER:
		return CAUSE_NO_LEADER;
	case GROUP_CLIENT_WAIT:
	case GROUP_CLIENT_WARN:
	case GROUP_CLIENT_WARN_FULL:
	case GROUP_CLIENT_WARN_KEY:
		break;
	}
	return cause_of_delay(client);
}

static enum outcome_cause cause_of_result(const struct group_client *client, enum error reason, bool is_write)
{
	switch ((int)reason) {
	case OK:
		return CAUSE_NONE;
	case ERROR_NOT_LEADER:
		return CAUSE_NO_LEADER;
	case ERROR_TIMEOUT: /* a member without a leader holds a read until then */
		return !is_write && client->leaderless_since != 0 ? CAUSE_NO_LEADER : CAUSE_TIMEOUT;
	case ERROR_INDETERMINATE:
		return CAUSE_INDETERMINATE;
	case ERROR_MALFORMED:
		return CAUSE_MALFORMED;
	case ERROR_NOT_ALLOWED:
		return CAUSE_READ_ONLY;
	case ERROR_BOND_NOT_ALLOWED:
		return CAUSE_TICKET_EXPIRED;
	case ERROR_NO_CAPACITY:
		return group_client_lacks_memory(client, reason) ? CAUSE_NO_MEMORY : CAUSE_MEMBER_FAILED;
	case ERROR_OLDER_MEMBER:
		return CAUSE_OLDER_MEMBER;
	default:
		return CAUSE_MEMBER_FAILED;
	}
}

struct group_outcome group_outcome_of_request(const struct group_client *client, enum error reason, bool is_write)
{
	struct group_outcome outcome = {cause_of_result(client, reason, is_write), OUTCOME_NOT_APPLIED, reason,
		client->is_redirected};

	if (is_write && reason == OK)
		outcome.effect = OUTCOME_APPLIED;
	else if (is_write && (reason == ERROR_INDETERMINATE || reason == ERROR_TIMEOUT || reason == ERROR_MALFORMED))
		outcome.effect = OUTCOME_UNKNOWN;
	return outcome;
}

struct group_outcome group_outcome_of_client(const struct group_client *client)
{
	struct group_outcome outcome = {cause_of_end(client), OUTCOME_NOT_APPLIED, client->failure, client->is_redirected};
	bool is_stranded = client->session.pending > 0 && client->moves > 0; /* its member is lost, and no other has answered */
	bool is_in_flight = client->kind == REQUEST_PROPOSE && client->in_flight > 0 && client->delivery != DELIVERY_NONE &&
		client->denial != ERROR_NO_PERMISSION;

	if (client->lost_member != OK)
		outcome = group_outcome_of_request(client, client->lost_member, false);
	if (outcome.cause == CAUSE_DENIED || outcome.cause == CAUSE_BARRED)
		outcome.reason = outcome.cause == CAUSE_DENIED ? client->denial : client->bar;
	if (client->has_unknown_write || is_stranded || is_in_flight)
		outcome.effect = OUTCOME_UNKNOWN;
	return outcome;
}

bool group_outcome_is_indeterminate(enum outcome_effect effect, enum outcome_cause cause, unsigned traits)
{
	bool is_denied = cause == CAUSE_DENIED || cause == CAUSE_BARRED;

	if (effect != OUTCOME_UNKNOWN || (is_denied && (traits & WRITES_EXPIRE)))
		return false;
	/* A refused client cannot repeat its writes. */
	return is_denied || cause == CAUSE_WRONG_KEY || cause == CAUSE_TICKET || !(traits & WRITES_IDEMPOTENT);
}
