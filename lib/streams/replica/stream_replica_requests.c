/*
 * stream_replica_requests.c - carries the requests of stream_request.h to the leader's owner, and the replies back.
 *
 * Only the client resends. A replica remembers where each reply must go, and ends the wait when the leader changes.
 */
#include "consensus/member/group_memory.h"
#include "consensus/member/group_role.h"
#include "core/base/memory.h"
#include "streams/ledger/stream_lease.h"
#include "streams/replica/stream_replica_internal.h"

static_assert(STREAM_REQUESTS_MAX >= 2 * STREAM_CLAIMS_MAX, "the leader must refuse a claim before a replica does");

struct open_request {
	struct list link; /* in replica.requests, the oldest first */
	uint64_t id;
	uint64_t ticket; /* of our own client's query; 0: `peer` has forwarded it */
	struct id peer;
	uint64_t term; /* whose leader has received it; 0: there was none */
	msec expires_at;
	struct memory_claim claim;
};

/* The term of the leader that can take a request from this replica; 0: there is none. */
static uint64_t reachable_term(const struct stream_replica *replica)
{
	struct annex_view view = group_annex_view(replica->options.group);

	if (id_is_zero(&view.leader) || id_equal(&view.leader, &view.self.peer))
		return replica->served_term;
	return raft_term(group_raft(replica->options.group));
}

static void forget(struct stream_replica *replica, struct open_request *open)
{
	list_remove(&open->link);
	replica->request_count--;
	memory_claim_fini(&open->claim);
	memory_free(open);
}

/* A peer gets an empty reply in place of ERROR_INDETERMINATE. */
static void finish(struct stream_replica *replica, struct open_request *open, struct bytes reply)
{
	if (open->ticket != 0)
		group_answer(replica->options.group, replica->now, open->ticket, reply.size > 0 ? OK : ERROR_INDETERMINATE,
			reply);
	else
		stream_replica_send(replica, &open->peer,
			&(struct stream_peer_message){STREAM_PEER_REPLY, .number = open->id, .page = reply});
	forget(replica, open);
}

/* A peer's request goes no further, so that two replicas cannot pass it back and forth. */
static void open_request(struct stream_replica *replica, const struct stream_request *request, uint64_t ticket,
	const struct id *peer)
{
	struct open_request *open = memory_new(sizeof *open);
	struct id leader = group_annex_view(replica->options.group).leader;

	*open = (struct open_request){.id = request->id,
		.ticket = ticket,
		.peer = *peer,
		.term = reachable_term(replica),
		.expires_at = replica->now + STREAM_REQUEST_TIMEOUT};
	memory_claim_init(&open->claim, group_memory_account(replica->options.group), CLAIM_FIXED, NULL);
	memory_claim_set(&open->claim, sizeof *open);
	list_append(&replica->requests, &open->link);
	if (++replica->request_count > STREAM_REQUESTS_MAX)
		finish(replica, open, bytes_of(NULL, 0));
	else if (replica->served_term != 0)
		stream_replica_emit(replica,
			(struct stream_event){STREAM_EVENT_REQUEST, .request = request->id, .bytes = blob_copy(request->body)});
	else if (ticket != 0 && open->term != 0)
		stream_replica_send(replica, &leader,
			&(struct stream_peer_message){STREAM_PEER_REQUEST, .number = request->id, .page = request->body});
}

void stream_requests_on_query(struct stream_replica *replica, msec now, uint64_t ticket, const struct stream_request *request)
{
	struct group *group = replica->options.group;

	replica->now = now;
	if (group_role(group).preference == PREFER_OBSERVER)
		group_answer(group, replica->now, ticket, ERROR_NOT_ALLOWED, bytes_of(NULL, 0));
	else
		open_request(replica, request, ticket, &(struct id){{0}});
}

void stream_replica_reply(struct stream_replica *replica, msec now, uint64_t request, struct bytes reply)
{
	replica->now = now;
	LIST_EACH_OF_SAFE (struct open_request, open, link, &replica->requests)
		if (open->id == request)
			finish(replica, open, reply);
}

void stream_requests_on_message(struct stream_replica *replica, msec now, const struct id *from,
	const struct stream_peer_message *message)
{
	replica->now = now;
	if (message->kind == STREAM_PEER_REQUEST) {
		open_request(replica, &(struct stream_request){message->number, message->page}, 0, from);
		return;
	}
	LIST_EACH_OF_SAFE (struct open_request, open, link, &replica->requests)
		if (open->id == message->number && open->ticket != 0)
			finish(replica, open, message->page);
}

void stream_requests_turn(struct stream_replica *replica)
{
	uint64_t term = replica->request_count > 0 ? reachable_term(replica) : 0;

	LIST_EACH_OF_SAFE (struct open_request, open, link, &replica->requests)
		if (open->term != term || replica->now >= open->expires_at)
			finish(replica, open, bytes_of(NULL, 0));
}

msec stream_requests_deadline(const struct stream_replica *replica)
{
	return replica->request_count > 0 ? LIST_OF(replica->requests.next, struct open_request, link)->expires_at : MSEC_NEVER;
}

void stream_requests_fini(struct stream_replica *replica)
{
	LIST_EACH_OF_SAFE (struct open_request, open, link, &replica->requests)
		forget(replica, open);
}
