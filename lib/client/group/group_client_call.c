/*
 * group_client_call.c - requests with retries, each with its own deadline and outcome; see group_client.h.
 */
#include "client/group/group_client_internal.h"

#define SMALL_WRITE_MAX 1024 /* bytes */

static struct group_call *first_in(const struct group_client *client, enum group_call_state state)
{
	return list_is_empty(&client->calls[state]) ? NULL : LIST_OF(client->calls[state].next, struct group_call, place);
}

static void enter(struct group_client *client, struct group_call *call, enum group_call_state state)
{
	list_move(&client->calls[state], &call->place);
	call->state = state;
	if (state == CALL_DONE && call == client->check)
		client->check = NULL;
}

static void set_result(struct group_call *call, const struct client_fact *result)
{
	blob_drop(call->result.message);
	call->result = *result;
	if (result->message)
		blob_keep(result->message);
}

/* Ends a call that has no result from a member. */
static void abandon(struct group_client *client, struct group_call *call)
{
	const struct client_request *request = &call->request;
	bool is_unknown = call->state == CALL_PINNED ||
		(request->is_idempotent && !client_is_read(request->kind) && call->sends > 0);

	client->has_unknown_write |= is_unknown;
	set_result(call,
		&(struct client_fact){.kind = CLIENT_RESULT, .reason = is_unknown ? ERROR_INDETERMINATE : ERROR_CANCELLED});
	enter(client, call, CALL_DONE);
}

/* Small writes cannot be sealed before the entry in flight has its results. Sent together, they wake the member only once. */
static bool joins_next_batch(const struct group_client *client, const struct client_request *request)
{
	return request->bytes.size <= SMALL_WRITE_MAX && group_client_session_takes(client, request) &&
		write_session_is_busy(&client->session);
}

/* The link may have ended before its CLIENT_DOWN is read. A write that entered it would count as unknown for no reason. */
static void send_waiting(struct group_client *client, msec now)
{
	struct group_call *call;

	if (client->state != MEMBER_CONNECTED || client_link(client->link) == 0 || first_in(client, CALL_REFUSED))
		return;
	while ((call = first_in(client, CALL_WAITING)) != NULL && !joins_next_batch(client, &call->request)) {
		call->ticket = group_client_send(client, now, &call->request);
		if (call->ticket == 0)
			return;
		call->sends++;
		enter(client, call,
			client_is_read(call->request.kind) || call->request.is_idempotent ? CALL_SENT : CALL_PINNED);
	}
}

/* A retry replaces the link, so it waits for the results of all pinned writes. */
void group_client_advance_calls(struct group_client *client, msec now)
{
	struct group_call *call;

	while (!first_in(client, CALL_PINNED) && (call = first_in(client, CALL_REFUSED)) != NULL) {
		group_client_note_request(client, &call->request);
		enter(client, call, group_client_retry(client, now, call->result.reason) ? CALL_WAITING : CALL_DONE);
	}
	if (first_in(client, CALL_SENT))
		group_client_note_request(client, &first_in(client, CALL_SENT)->request);
	send_waiting(client, now);
}

void group_client_call(struct group_client *client, msec now, struct group_call *call)
{
	*call = (struct group_call){.request = call->request, .deadline = call->deadline};
	call->request.is_resendable = !call->request.is_idempotent;
	list_append(&client->calls[CALL_WAITING], &call->place);
	client->calls_due = msec_min(client->calls_due, call->deadline);
	send_waiting(client, now);
}

/* Most results arrive in the order of their requests, so the search is short. */
static struct group_call *find_call(const struct group_client *client, uint64_t ticket)
{
	for (size_t state = CALL_SENT; state <= CALL_PINNED; state++) {
		LIST_EACH_OF (struct group_call, call, place, &client->calls[state]) {
			if (call->ticket == ticket)
				return call;
			if (call->ticket > ticket)
				break;
		}
	}
	return NULL;
}

static bool is_refusal(enum error reason)
{
	return reason == ERROR_BUSY || reason == ERROR_NOT_LEADER || reason == ERROR_FROZEN || reason == ERROR_NOT_ALLOWED ||
		reason == ERROR_NO_PERMISSION || reason == ERROR_OLDER_MEMBER;
}

bool group_client_on_call_result(struct group_client *client, const struct client_fact *fact)
{
	struct group_call *call = find_call(client, fact->ticket);

	if (!call)
		return false;
	set_result(call, fact);
	call->refusals += is_refusal(fact->reason);
	if (group_client_lacks_memory(client, fact->reason))
		client->reroutes = 0; /* the calls behind it need a new session, although no member has failed */
	if (fact->reason == ERROR_INDETERMINATE && call->request.is_idempotent)
		enter(client, call, CALL_WAITING);
	else if (group_client_lacks_memory(client, fact->reason))
		enter(client, call, CALL_DONE);
	else
		enter(client, call, group_client_is_retryable(fact->reason) ? CALL_REFUSED : CALL_DONE);
	return true;
}

void group_client_recall(struct group_client *client)
{
	struct group_call *call;

	LIST_EACH_SAFE (place, after, &client->calls[CALL_PINNED]) {
		call = LIST_OF(place, struct group_call, place);
		if (write_session_has(&client->session, call->ticket))
			continue;
		abandon(client, call);
		client->delivery = DELIVERY_PINNED;
	}
	while ((call = first_in(client, CALL_REFUSED)) != NULL || (call = first_in(client, CALL_SENT)) != NULL)
		enter(client, call, CALL_WAITING);
}

void group_client_expire_calls(struct group_client *client, msec now)
{
	if (now < client->calls_due)
		return;
	client->calls_due = MSEC_NEVER;
	for (size_t state = 0; state < CALL_DONE; state++) {
		LIST_EACH_OF_SAFE (struct group_call, call, place, &client->calls[state]) {
			if (now >= call->deadline)
				abandon(client, call);
			else
				client->calls_due = msec_min(client->calls_due, call->deadline);
		}
	}
	group_client_advance_calls(client, now);
}

struct group_call *group_client_done_call(const struct group_client *client)
{
	return first_in(client, CALL_DONE);
}

struct client_fact group_client_end_call(struct group_client *client, struct group_call *call)
{
	if (call->state != CALL_DONE) {
		abandon(client, call);
		client->calls_due = 0; /* other calls may have waited for this one */
	}
	/* The refusal of one copy says nothing about an earlier one. No copy has an effect before the end of the upgrade. */
	if (call->request.has_effect && call->sends > call->refusals && call->result.reason != OK &&
		call->result.reason != ERROR_OLDER_MEMBER) {
		call->result.reason = ERROR_INDETERMINATE;
		client->has_unknown_write = true;
	}
	list_remove(&call->place);
	return call->result;
}

bool group_client_is_retryable(enum error reason)
{
	return reason != OK && reason != ERROR_TIMEOUT && reason != ERROR_INDETERMINATE && reason != ERROR_MALFORMED &&
		reason != ERROR_BAD_TEXT && reason != ERROR_STREAM_NOT_FOUND && reason != ERROR_OLDER_MEMBER &&
		reason != ERROR_STALE;
}
