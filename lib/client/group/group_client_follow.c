/*
 * group_client_follow.c - follows a group's events across failovers; see group_client.h.
 */
#include "client/group/group_client_internal.h"
#include "core/base/minmax.h"

#define LEADER_WAIT 1000 /* msec at a member of another history, before the next member is tried */

void group_client_send_follow(struct group_client *client)
{
	client->follow.state = FOLLOW_ACTIVE;
	client->follow.ticket = group_client_ask(client, client->link,
		(struct client_request){.kind = REQUEST_FOLLOW,
			.what = client->follow.what,
			.position = client->follow.is_exact ? resume_restart(&client->follow.resume) : 0,
			.bytes = buffer_bytes(&client->follow.filter)});
	/* A member that lacks the first event sends its reset before it answers a later request. */
	if (client->follow.start == START_UNVERIFIED)
		client->follow.check_ticket = group_client_ask(client, client->link,
			(struct client_request){.kind = REQUEST_QUERY, .level = QUERY_LOCAL});
}

/* After a restart in memory or a restore, positions are reused. New events must not be mistaken for duplicates. */
void group_client_start_follow(struct group_client *client)
{
	if (!client->follow.is_exact) {
		group_client_send_follow(client);
		return;
	}
	client->follow.state = FOLLOW_CHECKING_HISTORY;
	client->follow.check_ticket = group_client_ask(client, client->link, (struct client_request){.kind = REQUEST_STATUS});
}

/* Continues after this position of another history, and turns the fact into an EVENT_RESET. */
static bool reset_follow(struct group_client *client, uint64_t position, struct client_fact *fact)
{
	client->follow.seen = position;
	resume_init(&client->follow.resume, position + 1);
	group_client_send_follow(client);
	*fact = (struct client_fact){.kind = CLIENT_EVENT,
		.event = EVENT_RESET,
		.ticket = client->follow.ticket,
		.position = position};
	return true;
}

/* A history without a leader may have been discarded while this member was down. The read ends once the member has a leader. */
static bool await_leader(struct group_client *client)
{
	client->follow.state = FOLLOW_AWAITING_LEADER;
	client->follow.check_ticket = group_client_ask(client, client->link,
		(struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG, .wait = LEADER_WAIT});
	return false;
}

/* Whether the member's position is too low for the follow to be sent without asking the leader. */
static bool needs_end(const struct group_client *client, const struct id *known, uint64_t position)
{
	if (position >= client->follow.seen)
		return false;
	return client->follow.start == START_UNVERIFIED || (!id_is_zero(known) && !group_client_is_local(client));
}

bool group_client_on_history(struct group_client *client, msec now, struct client_fact *fact)
{
	struct id known = client->follow.history;
	struct group_status status;

	if (client->follow.state == FOLLOW_ACTIVE) {
		if (fact->reason == OK)
			client->follow.start = START_TRUSTED;
		return false;
	}
	if (client->follow.state == FOLLOW_AWAITING_LEADER ||
		(client->follow.state == FOLLOW_CHECKING_END && fact->reason != OK)) {
		if (fact->reason == OK || !group_client_move(client, now))
			group_client_start_follow(client);
		return false;
	}
	if (client->follow.state == FOLLOW_CHECKING_END) {
		if (fact->position < client->follow.seen)
			return reset_follow(client, fact->position, fact);
		group_client_send_follow(client);
		return false;
	}
	if (!group_client_read_status(fact, &status))
		return false; /* CLIENT_DOWN follows */
	if (!id_is_zero(&known) && !id_equal(&status.lineage, &known) && !status.online && !group_client_is_local(client))
		return await_leader(client);
	client->follow.history = status.lineage;
	if (!id_is_zero(&known) && !id_equal(&status.lineage, &known))
		return reset_follow(client, 0, fact);
	if (!needs_end(client, &known, status.position)) {
		group_client_send_follow(client);
		return false;
	}
	/* Only a linearizable read distinguishes a lagging member from a shortened history. */
	client->follow.state = FOLLOW_CHECKING_END;
	client->follow.check_ticket = group_client_ask(client, client->link,
		(struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG, .wait = LEADER_WAIT});
	return false;
}

/* Members retain different events, so each one is tried. A second reset from the first member is final. */
static bool try_other_retention(struct group_client *client, msec now)
{
	if (id_equal(&client->follow.reset_by, &client->member))
		return false;
	if (id_is_zero(&client->follow.reset_by))
		client->follow.reset_by = client->member;
	return group_client_move(client, now);
}

bool group_client_on_event(struct group_client *client, msec now, const struct client_fact *fact)
{
	if (fact->ticket != client->follow.ticket || !client->follow.is_exact)
		return fact->ticket == client->follow.ticket;
	if (fact->event == EVENT_RESET && try_other_retention(client, now))
		return false;
	client->follow.reset_by = (struct id){{0}};
	if (fact->event != EVENT_RESET)
		return resume_accept(&client->follow.resume, fact->position);
	resume_init(&client->follow.resume, fact->position + 1);
	return true;
}

void group_client_follow(struct group_client *client, enum follow_what what, uint64_t from, struct bytes filter)
{
	client->follow.state = FOLLOW_PENDING;
	client->follow.what = what;
	client->follow.is_exact = from > 0;
	client->follow.start = START_TRUSTED;
	client->follow.reset_by = (struct id){{0}};
	resume_init(&client->follow.resume, from);
	buffer_assign(&client->follow.filter, filter);
	if (client->state == MEMBER_CONNECTED)
		group_client_start_follow(client);
}

/* The client checks the history before it sends the follow, so these take effect in time. */
void group_client_resume_follow(struct group_client *client, const struct id *history, uint64_t delivered)
{
	client->follow.history = *history;
	client->follow.resume.delivered = delivered;
	client->follow.seen = u64_max(client->follow.seen, client->follow.resume.at - (delivered == 0));
}

void group_client_verify_follow(struct group_client *client)
{
	client->follow.start = START_UNVERIFIED;
	client->follow.seen = u64_max(client->follow.seen, client->follow.resume.at - 1);
}

void group_client_unfollow(struct group_client *client, msec now)
{
	client->follow.state = FOLLOW_OFF;
	client->follow.ticket = 0;
	group_client_disconnect(client);
	client->fetch->ask_at = now;
}
