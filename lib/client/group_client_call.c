/*
 * group_client_call.c - one request with retries; see group_client.h.
 */
#include "client/group_client_internal.h"

static void send_call(struct group_client *client, msec now)
{
	client->call.was_repeated |= client->call.state != CALL_BLOCKED;
	client->call.ticket = group_client_send(client, now, client->call.request);
	client->call.state = client->call.ticket != 0 ? CALL_SENT : CALL_BLOCKED;
}

void group_client_call(struct group_client *client, msec now, const struct client_request *request)
{
	client->call.state = CALL_BLOCKED;
	client->call.request = request;
	client->call.was_repeated = false;
	send_call(client, now);
}

bool group_client_call_ends(struct group_client *client, msec now, struct client_fact *fact)
{
	if (fact->kind != CLIENT_RESULT) {
		if (fact->kind == CLIENT_UP || client->call.state == CALL_BLOCKED)
			send_call(client, now);
		return false;
	}
	if (fact->ticket != client->call.ticket)
		return false;
	if (fact->reason == ERROR_INDETERMINATE && client->options.is_idempotent)
		send_call(client, now);
	else
		client->call.state = group_client_retry(client, now, fact->reason) ? CALL_REFUSED : CALL_IDLE;
	return client->call.state == CALL_IDLE;
}

bool group_client_is_retryable(enum error reason)
{
	return reason != OK && reason != ERROR_TIMEOUT && reason != ERROR_INDETERMINATE && reason != ERROR_MALFORMED &&
		reason != ERROR_BAD_TEXT && reason != ERROR_STREAM_NOT_FOUND && reason != ERROR_OLDER_MEMBER;
}
