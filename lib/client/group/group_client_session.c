/*
 * group_client_session.c - when the writes of the client's session (write_session.h) move to another member.
 */
#include "client/group/group_client_internal.h"

/* All times are in msec. */
#define MOVE_AFTER 1500     /* of silence. It doubles with each move, because a slow link also looks like that */
#define DOUBLINGS_MAX 10
#define REFUSALS_MAX 5000   /* plus `wait`: how long members may refuse a write that was resent */

/* Writers of streams have no session, and get this reason for a full disk. */
bool group_client_lacks_memory(const struct group_client *client, enum error reason)
{
	return reason == ERROR_NO_CAPACITY && client->options.has_session;
}

bool group_client_session_takes(const struct group_client *client, const struct client_request *request)
{
	return request->kind == REQUEST_PROPOSE && request->is_resendable && !request->feed && client->session.link &&
		(!request->is_idempotent || client->session.state == WRITE_SESSION_OPEN);
}

bool group_client_session_add(struct group_client *client, msec now, const struct client_request *request)
{
	if (client->session.state != WRITE_SESSION_OPEN && client->session.pending == 0)
		group_client_redial(client, now);
	return write_session_add(&client->session, request);
}

void group_client_session_on_connected(struct group_client *client)
{
	write_session_attach(&client->session, client_has_session(client->link) ? client->link : NULL);
	if (client->session.pending == 0)
		return;
	client->leaderless_since = 0;
	client->delivery = write_session_has(&client->session, client->movable_write) ? DELIVERY_MOVABLE : DELIVERY_PINNED;
}

void group_client_session_on_move(struct group_client *client, msec now)
{
	if (client->session.pending > 0 && client->moves++ == 0)
		group_client_restart_wait(client, now);
}

bool group_client_session_may_move(const struct group_client *client)
{
	unsigned doublings = client->moves < DOUBLINGS_MAX ? client->moves : DOUBLINGS_MAX;

	return client->state == MEMBER_CONNECTED && client->session.pending > 0 &&
		(client->leaderless_since != 0 ||
			(client->health == HEALTH_SUSPECT && client->silence >= (msec)MOVE_AFTER << doublings));
}

enum write_verdict group_client_session_on_fact(struct group_client *client, msec now, struct client_fact *fact)
{
	enum write_verdict verdict = VERDICT_DELIVER;

	if (fact->kind == CLIENT_ROOM)
		write_session_flush(&client->session);
	else if (fact->kind == CLIENT_RESULT)
		verdict = write_session_on_result(&client->session, fact);
	if (verdict == VERDICT_MOVE && now - client->waits_from - REFUSALS_MAX >= client->options.wait)
		write_session_abandon(&client->session);
	/* The session of an idle client expires, which is no failure. The caller repeats the request after CLIENT_UP. */
	if (verdict == VERDICT_DELIVER && fact->kind == CLIENT_RESULT && fact->ticket == client->movable_write &&
		fact->reason == ERROR_GRACEFUL && client->reroutes == 0) {
		client->reroutes++;
		group_client_redial(client, now);
		return VERDICT_DROP;
	}
	return verdict;
}
