/*
 * remote_follow.c - see remote_internal.h: every event once and in order, whichever member tells it.
 *
 *     up -> which history is it? -> ours      -> follow from our place
 *                                -> another   -> reset, and follow from its beginning
 *                                -> ours, but it ends before our place -> reset, and follow from its end
 *
 * A store in memory whose replicas were all restarted begins anew, and one that was restored from a copy is older than what was told.
 * Positions below ours would be taken for what was told before, and the follower would be deaf until they pass it. Whether a history
 * is too short only a leader knows: a member may lag.
 */
#include "base/check.h"
#include "cmd/client/remote_internal.h"

static uint64_t ask(struct remote *remote, const struct client_request *request)
{
	struct client_request sent = *request;
	enum error error;

	sent.ticket = ++remote->ticket;
	error = node_client_ask(remote->guest.node, remote->client, &sent);
	ASSERT(error == OK);   /* there is room for the first questions, and a follow needs none */
	return sent.ticket;
}

static void send_follow(struct remote *remote)
{
	remote->judged = 0;
	remote->followed = ask(remote,
		&(struct client_request){.kind = REQUEST_FOLLOW,
			.what = remote->what,
			.position = remote->is_exact ? resume_restart(&remote->resume) : 0,
			.bytes = buffer_bytes(&remote->filter)});
}

void remote_follow_on(struct remote *remote)
{
	if (remote->is_exact)
		remote->judged = ask(remote, &(struct client_request){.kind = REQUEST_STATUS});
	else
		send_follow(remote);
}

/* Goes on after this position of another history. The fact becomes the event that says so. */
static bool begin_anew(struct remote *remote, uint64_t position, struct client_fact *fact)
{
	remote->seen = position;
	resume_reset(&remote->resume, position);
	send_follow(remote);
	*fact = (struct client_fact){.kind = CLIENT_EVENT,
		.event = EVENT_RESET,
		.ticket = remote->followed,
		.position = position};
	return true;
}

bool remote_hear_history(struct remote *remote, struct client_fact *fact)
{
	struct client_status status;
	bool is_first = id_is_zero(&remote->lineage), is_other, is_short;

	if (remote->asks_end) {
		remote->asks_end = false;
		if (fact->reason == OK && fact->position < remote->seen)
			return begin_anew(remote, fact->position, fact);
		send_follow(remote);
		return false;
	}
	if (fact->reason != OK || client_status_decode(fact->bytes, &status) != OK)
		return false;      /* the link is gone, and the next fact says so */
	is_other = !is_first && !id_equal(&status.status.lineage, &remote->lineage);
	is_short = !is_first && !is_other && status.status.position < remote->seen;
	remote->lineage = status.status.lineage;
	client_status_fini(&status);
	if (is_other)
		return begin_anew(remote, 0, fact);
	if (is_short && !remote->wanted.is_local) {
		remote->asks_end = true;
		remote->judged = ask(remote, &(struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG});
	} else {
		send_follow(remote);
	}
	return false;
}

/*
 * Members forget the past at different times. So each one is asked once. If one of the others cannot be reached, the
 * first is asked again, and then its answer counts.
 */
static bool is_known_elsewhere(struct remote *remote)
{
	if (id_equal(&remote->reset_by, &remote->member))
		return false;
	if (id_is_zero(&remote->reset_by))
		remote->reset_by = remote->member;
	return remote_move(remote);
}

bool remote_is_news(struct remote *remote, const struct client_fact *fact)
{
	if (fact->ticket != remote->followed || !remote->is_exact)
		return fact->ticket == remote->followed;
	if (fact->event == EVENT_RESET && is_known_elsewhere(remote))
		return false;
	remote->reset_by = (struct id){{0}};
	if (fact->event != EVENT_RESET)
		return resume_accept(&remote->resume, fact->position);
	resume_reset(&remote->resume, fact->position);
	return true;
}

void remote_follow(struct remote *remote, enum follow_what what, uint64_t from, struct bytes filter)
{
	remote->follows = true;
	remote->what = what;
	remote->is_exact = from > 0;
	resume_init(&remote->resume, from);
	buffer_clear(&remote->filter);
	buffer_append(&remote->filter, filter);
	remote->reset_by = (struct id){{0}};
	if (remote->is_up)
		remote_follow_on(remote);
}

void remote_unfollow(struct remote *remote)
{
	remote->follows = false;
	remote->followed = 0;
	remote_hang_up(remote);
	catalog_client_fetch_at(&remote->guest, runtime_now(remote->guest.runtime));
}
