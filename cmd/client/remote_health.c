/*
 * remote_health.c - see remote_internal.h.
 *
 * A member that hears no leader keeps a strong question until it hears one, although another member may be where the
 * majority is. So when an answer is late, the member is asked whether it hears a leader. If it does not, other
 * members are asked the same, one after the other over links of their own, and the question moves to the first that
 * does. Until then it also stays where it is. A member that is followed is asked when it has been silent for a while:
 * if it was killed, stopped or cut off from us, it cannot say so.
 *
 * An election takes one to three seconds, so no question fails for want of a leader before its deadline. But by then
 * the user can be told why there was no answer. A question without a deadline ends after LEADERLESS_MAX and -w.
 */
#include "base/check.h"
#include "cmd/client/remote_internal.h"

#define DIAL_WITHIN 1000      /* msec until another member is dialled */
#define DOUBT_AFTER 500       /* msec until a member that has not answered is doubted, and between two doubts */
#define SILENCE_MAX 3000      /* msec without an event until a member that is followed is doubted, */
#define ANSWER_WITHIN 3000    /* and msec until it is given up if it does not answer that */
#define LEADERLESS_MAX 5000   /* msec; as long as a one-shot has */

bool remote_hears_leader(const struct client_fact *fact)
{
	struct client_status status;
	bool hears;

	if (fact->reason != OK || client_status_decode(fact->bytes, &status) != OK)
		return false;
	hears = status.status.online;
	client_status_fini(&status);
	return hears;
}

/* Something is open or followed that another member can take over. */
static bool can_move(const struct remote *remote)
{
	return remote->is_up && !remote->wanted.is_local && (remote->open > 0 ? remote->may_move : remote->followed != 0);
}

bool remote_is_leaderless(const struct remote *remote)
{
	return remote->leaderless_since != 0 && remote->open > 0 && !remote->writes;
}

void remote_ask_for_leader(const struct remote *remote, struct client *client)
{
	enum error error = node_client_ask(remote->guest.node, client,
		&(struct client_request){.kind = REQUEST_STATUS, .ticket = TICKET_DOUBT});

	ASSERT(error == OK);   /* a status needs no room */
}

/* ---- other members ---- */

void remote_send_scout(struct remote *remote)
{
	if (!remote->scout)
		remote->scout = remote_dial(remote, &remote->scouted);
}

/* If all members have been tried, the catalog may have new ones by now, and the old ones may hear a leader again. */
static void look_elsewhere(struct remote *remote)
{
	if (!can_move(remote) || remote->scout)
		return;
	id_table_put(&remote->tried, &remote->member, remote);
	remote_send_scout(remote);
	if (remote->scout)
		return;
	id_table_fini(&remote->tried);
	id_table_put(&remote->tried, &remote->member, remote);
	remote->guest.retries = true;   /* the question remains, whatever becomes of the catalog */
	catalog_client_fetch_at(&remote->guest, runtime_now(remote->guest.runtime));
}

bool remote_hear_scout(struct remote *remote, const struct client *client, struct client_fact *fact)
{
	struct client *scout = remote->scout;

	if (!scout || client != scout)
		return false;
	if (fact->kind == CLIENT_UP) {
		remote_ask_for_leader(remote, scout);
	} else if (fact->kind == CLIENT_RESULT && remote_hears_leader(fact) && can_move(remote)) {
		remote->scout = NULL;
		remote_hang_up(remote);
		remote->client = scout;
		remote->member = remote->scouted;
		remote->leaderless_since = 0;
		remote_up(remote);
		fact->kind = CLIENT_UP;
		return true;
	} else if (fact->kind == CLIENT_RESULT || fact->kind == CLIENT_DOWN) {
		id_table_put(&remote->tried, &remote->scouted, remote);
		node_client_free(remote->guest.node, scout);
		remote->scout = NULL;
	}
	return false;
}

/* ---- the member ---- */

void remote_believe(struct remote *remote)
{
	remote->is_doubted = false;
	remote->doubt_at = runtime_now(remote->guest.runtime) + (remote->followed != 0 ? SILENCE_MAX : DOUBT_AFTER);
}

void remote_hear_doubt(struct remote *remote, const struct client_fact *fact)
{
	const struct common *common = &remote->guest.common;
	msec wait = common->has_wait ? common->wait : 0, now = runtime_now(remote->guest.runtime);

	remote->is_doubt_open = false;
	remote_believe(remote);
	if (fact->reason != OK || remote_hears_leader(fact)) {
		remote->leaderless_since = 0;
		return;
	}
	if (remote->leaderless_since == 0)
		remote->leaderless_since = now;
	if (remote_is_leaderless(remote) && remote->followed == 0 && common->timeout == MSEC_NEVER && !common->has_timeout &&
		wait != MSEC_NEVER && now - remote->leaderless_since >= LEADERLESS_MAX + wait)
		catalog_client_cancel(&remote->guest, EXIT_DEADLINE);
	else
		look_elsewhere(remote);
}

void remote_hope(struct remote *remote)
{
	remote->is_dialling = remote->client != NULL;
	remote->doubt_at = runtime_now(remote->guest.runtime) + DIAL_WITHIN;
}

/* A member whose host has just moved is not where the catalog says. The last one that is left keeps its time. */
static msec doubt_dial(struct remote *remote)
{
	struct client *other;
	struct id peer;

	if (runtime_now(remote->guest.runtime) < remote->doubt_at)
		return remote->doubt_at;
	id_table_put(&remote->tried, &remote->member, remote);
	other = remote_dial(remote, &peer);
	if (other) {
		node_client_free(remote->guest.node, remote->client);
		remote->client = other;
		remote->member = peer;
	}
	remote_hope(remote);
	remote->is_dialling = other != NULL;
	return other ? remote->doubt_at : MSEC_NEVER;
}

msec remote_doubt(struct remote *remote)
{
	bool follows = remote->is_up && remote->followed != 0 && remote->open == 0 && remote->wanted.is_persistent;
	msec now = runtime_now(remote->guest.runtime);

	if (remote->is_dialling)
		return doubt_dial(remote);
	if (!follows && !can_move(remote))
		return MSEC_NEVER;
	if (now < remote->doubt_at)
		return remote->doubt_at;
	if (remote->is_doubted && follows) {
		remote_down(remote, ERROR_NO_ANSWER);
		return MSEC_NEVER;
	}
	if (remote->is_doubted)
		look_elsewhere(remote);
	else if (!remote->is_doubt_open)      /* after a suspend, what was sent before may answer first */
		remote_ask_for_leader(remote, remote->client);
	remote->is_doubted = remote->is_doubt_open = true;
	remote->doubt_at = now + (follows ? ANSWER_WITHIN : DOUBT_AFTER);
	return remote->doubt_at;
}
