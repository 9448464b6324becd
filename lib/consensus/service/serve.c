/*
 * serve.c - the member's side of clients: their requests go to the group under tickets of our own.
 *
 *      PROPOSE --- room? --- no ---> waits, in order, per client
 *         |                                |  GROUP_ROOM, or whatever else: served_feed, one of each client in turn
 *         +--> group_propose(our ticket) <-+
 *      result of the group --- our ticket ---> request ---> the client, if it is still there
 *
 * Everything is bounded: the requests and waiting bytes of one client (then it gets BUSY), the bytes that it has not
 * read (then its link is closed), and the number of clients. If a client is gone, its requests stay until the group
 * has answered, because their commands may still be applied. Those that acquire a lease are withdrawn.
 *
 * A client that pipelines a sequence learns of a refusal too late to hold back the next commands. So once a chained command is
 * refused, all later chained commands of that link are refused too, and the applied ones have no gap.
 */
#include "consensus/service/groups_internal.h"

#include "mesh/access/host_certificate.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "consensus/member/group_annex.h"
#include "consensus/member/group_gate.h"
#include "consensus/member/group_role.h"
#include "consensus/state/log_state.h"
#include "consensus/service/client_limits.h"
#include "core/wire/cbor.h"

#define QUERY_WAIT_MAX 600000    /* msec; also ends the queries of clients that are gone, for positions that never come */
#define TURN_AWAY_GRACE 3000     /* msec that open requests get to finish when our disk has a fault */
#define BLOCKED_GRACE 500        /* the same with group_role_is_blocked */
#define UNPACED_MAX (SERVED_OUTSTANDING_MAX / 4 * 3)   /* unread bytes beyond which the answers of an annex are omitted */

/* ---- answering ---- */

void served_reply(struct served *served, const struct client_reply *reply, struct outbox *out)
{
	served->hosted->groups->counters.failed_requests += reply->kind == REPLY_RESULT && reply->outcome != OK;
	if (served->drowned)
		return;
	follow_flush(served, out);
	struct blob *message = client_wire_reply(reply);

	served->answers.in_flight += blob_size(message);
	served->hosted->groups->answer_bytes += blob_size(message);
	groups_send(served->link, message, out);
	if (served->link->outstanding <= SERVED_OUTSTANDING_MAX)
		return;
	served->drowned = true;   /* dropped at the next settling: callers are in the middle of something */
	served->hosted->has_drowned = true;
	groups_touch(served->hosted);
}

static void answer(struct served *served, uint64_t ticket, enum error outcome, struct outbox *out)
{
	served_reply(served, &(struct client_reply){.kind = REPLY_RESULT, .ticket = ticket, .outcome = outcome}, out);
}

/* Takes the outcome of a chained command. Only an outcome after which the client may retry breaks the chain. */
static void track_chain(struct served *served, enum error outcome)
{
	bool is_refusal = outcome == ERROR_BUSY || outcome == ERROR_NOT_LEADER || outcome == ERROR_FROZEN ||
		outcome == ERROR_NOT_ALLOWED || outcome == ERROR_OLDER_MEMBER || outcome == ERROR_NO_PERMISSION;

	if (is_refusal && served->chain_refusal == OK)
		served->chain_refusal = outcome;
}

static void refuse(struct served *served, const struct client_request *asked, enum error reason, struct outbox *out)
{
	if (asked->is_staged)
		served_session_refuse(served, reason, out);
	if (asked->is_chained)
		track_chain(served, reason);
	answer(served, asked->ticket, reason, out);
}

/* ---- requests ---- */

struct request *served_request_new(struct served *served, const struct client_request *asked)
{
	struct request *request = memory_new(sizeof *request);

	*request = (struct request){.served = served, .hosted = served->hosted, .theirs = asked->ticket, .proposed_at = MSEC_NEVER};
	list_append(&served->requests, &request->place);
	list_init(&request->waiting_place);
	list_init(&request->room_place);
	served->request_count++;
	request->command_bytes = asked->kind == REQUEST_PROPOSE ? asked->bytes.size : 0;
	served->command_bytes += request->command_bytes;
	served->hosted->groups->command_bytes += request->command_bytes;
	return request;
}

uint64_t served_request_number(struct request *request)
{
	struct groups *groups = request->hosted->groups;

	request->node.ticket = groups->next_ticket++;
	request_table_put(&groups->requests, &request->node);
	return request->node.ticket;
}

void served_request_free(struct request *request)
{
	if (request->node.ticket != 0)
		request_table_remove(&request->hosted->groups->requests, &request->node);
	request->hosted->groups->command_bytes -= request->command_bytes;
	if (request->served) {
		served_memory_unreserve(request);
		request->served->request_count--;
		request->served->command_bytes -= request->command_bytes;
	}
	if (request->served && request->is_staged)
		request->served->session.size -= request->command.size;
	else if (list_is_linked(&request->waiting_place))
		request->served->waiting_bytes -= request->command.size;
	list_remove(&request->place);
	list_remove(&request->waiting_place);
	blob_drop(request->message);
	memory_free(request);
}

/* The group will answer the request, but no client is told. */
static void disown(struct request *request)
{
	served_memory_unreserve(request);
	request->served->request_count--;
	request->served->command_bytes -= request->command_bytes;
	request->served = NULL;
	list_remove(&request->place);
}

/* See group_permit.note_sender. A group without room gets no note. */
static void note_sender(struct served *served, msec now, struct bytes command)
{
	const struct host_certificate *certificate = served->link->link.certificate;
	struct hosted *hosted = served->hosted;
	struct buffer note = {0};

	if (!hosted->note_sender || !certificate || !group_has_room(hosted->group))
		return;
	hosted->note_sender(group_state(hosted->group), command, certificate->name, &note);
	if (note.size > 0) {
		struct request *request = served_request_new(served, &(struct client_request){.kind = REQUEST_PROPOSE});

		group_propose(hosted->group, now, served_request_number(request), buffer_bytes(&note));
		disown(request);
	}
	buffer_fini(&note);
}

static void propose(struct request *request, msec now, struct bytes command, struct outbox *out)
{
	const struct state_ops *ops = group_state(request->hosted->group)->ops;

	enum error refusal = request->is_chained ? request->served->chain_refusal : OK;

	/* The group's own refusal would come too late for a feed, and for the next command of a chain. */
	if (refusal == OK && (request->feed || request->is_chained) && !group_memory_fits(request->hosted->group, command))
		refusal = ERROR_NO_CAPACITY;
	if (refusal != OK) {
		if (request->is_chained)
			request->served->chain_refusal = refusal;
		answer(request->served, request->theirs, refusal, out);
		served_request_free(request);
		return;
	}
	request->acquires_lease = ops->acquires_lease && ops->acquires_lease(command);
	group_propose(request->hosted->group, now, served_request_number(request), command);
	note_sender(request->served, now, command);
	groups_touch(request->hosted);
	if (!request->feed)
		return;
	answer(request->served, request->theirs, OK, out);
	disown(request);
}

static void ask_to_propose(struct served *served, msec now, const struct client_request *asked, struct blob *message,
	struct outbox *out)
{
	struct request *request = served_request_new(served, asked);

	request->proposed_at = now;
	request->feed = asked->feed;
	request->is_chained = asked->is_chained;
	if (list_is_empty(&served->waiting) && group_has_room(served->hosted->group)) {
		propose(request, now, asked->bytes, out);
		return;
	}
	request->message = blob_keep(message);
	request->command = asked->bytes;
	if (list_is_empty(&served->waiting))
		list_append(&served->hosted->feeding, &served->feeding_place);
	list_append(&served->waiting, &request->waiting_place);
	served->waiting_bytes += asked->bytes.size;
}

static void ask_to_query(struct served *served, msec now, const struct client_request *asked)
{
	const struct state *state = group_state(served->hosted->group);
	bool has_limit = asked->wait > 0 && asked->wait < QUERY_WAIT_MAX;
	struct group_query query = {.level = asked->level, .position = asked->position, .query = asked->bytes,
		.any_history = served->access >= CLIENT_ANY_HISTORY, .takes_snapshot = asked->snapshot != SNAPSHOT_NONE,
		.deadline = now + (has_limit ? (msec)asked->wait : QUERY_WAIT_MAX)};

	if (query.takes_snapshot)
		group_view_fini(&served->view);
	if (state->ops->limit_pages)
		state->ops->limit_pages(state->self, served_memory_share(served->hosted->groups));
	query.ticket = served_request_number(served_request_new(served, asked));
	group_query(served->hosted->group, now, &query);
	groups_touch(served->hosted);
}

/* The first page has passed the barrier, so later ones need no leader. */
static void read_snapshot(struct served *served, const struct client_request *asked, struct outbox *out)
{
	struct client_reply page = {.kind = REPLY_RESULT, .ticket = asked->ticket, .position = served->view.position};
	struct buffer bytes = {0};

	page.outcome = group_view_read(&served->view, asked->bytes, &bytes);
	page.bytes = buffer_bytes(&bytes);
	served_reply(served, &page, out);
	buffer_fini(&bytes);
}

/* The last page ends the snapshot, so a page cannot be read twice. It reserves room for the largest one instead. */
static void ask_for_page(struct served *served, const struct client_request *asked, struct blob *message, struct outbox *out)
{
	struct request *request = served_request_new(served, asked);

	if (!served_memory_reserve(request, COLLECTION_ANSWER_MAX)) {
		request->message = blob_keep(message);
		return;
	}
	read_snapshot(served, asked, out);
	served_request_free(request);
}

static void resume_page(struct request *request, msec now, struct outbox *out)
{
	struct client_request asked;
	enum error error = client_wire_decode_request(blob_bytes(request->message), &asked);

	ASSERT(error == OK);   /* it was decoded when it arrived */
	if (request->served->view.self == NULL)
		ask_to_query(request->served, now, &asked);
	else
		read_snapshot(request->served, &asked, out);
	served_request_free(request);
}

static void tell_status(struct served *served, uint64_t ticket, bool with_health, struct outbox *out)
{
	/* A writer checks for a leader before each short command, which must not hash the previous writes. */
	enum status_detail detail = with_health ? STATUS_WITH_HEALTH : served_has_session(served) ? STATUS_UNHASHED : STATUS_HASHED;
	struct buffer status = {0};

	client_wire_status(served->hosted->group, &served->hosted->groups->options.self, detail, &status);
	served_reply(served, &(struct client_reply){.kind = REPLY_RESULT, .ticket = ticket, .bytes = buffer_bytes(&status)}, out);
	buffer_fini(&status);
}

static void tell_histories(struct served *served, uint64_t ticket, struct outbox *out)
{
	struct buffer list = {0};

	client_wire_histories(served->hosted->group, &list);
	served_reply(served, &(struct client_reply){.kind = REPLY_RESULT, .ticket = ticket, .bytes = buffer_bytes(&list)}, out);
	buffer_fini(&list);
}

static void obey(struct served *served, msec now, const struct client_request *asked, struct outbox *out)
{
	if (asked->verb == VERB_DISCARD) {
		answer(served, asked->ticket, group_discard(served->hosted->group, now, &asked->peer), out);
		groups_touch(served->hosted);
		return;
	}
	if (asked->verb >= VERB_OPEN_GATE) {
		answer(served, asked->ticket, group_gate_open(served->hosted->group, now, asked->verb - VERB_OPEN_LEVEL(0)), out);
		groups_touch(served->hosted);
		return;
	}
	if (asked->verb != VERB_DECLARE_DEAD) {
		answer(served, asked->ticket, ERROR_NOT_ALLOWED, out);
		return;
	}
	group_declare_dead(served->hosted->group, now, &asked->peer);
	groups_touch(served->hosted);
	answer(served, asked->ticket, OK, out);
}

/* A member that cannot write also stops applying entries. Operators who address one history are still served. */
static bool turns_away(const struct hosted *hosted, uint64_t access)
{
	return access < CLIENT_ANY_HISTORY && (group_refuses_clients(hosted->group) || group_role_is_blocked(hosted->group));
}

/* The later pages of a snapshot need no progress of the group, and no other member has them. */
static bool needs_group(const struct served *served, const struct client_request *asked)
{
	return asked->kind == REQUEST_PROPOSE ||
		(asked->kind == REQUEST_QUERY && (asked->snapshot != SNAPSHOT_CONTINUE || served->view.self == NULL));
}

/* Returns OK if the complete unit must be proposed now. Otherwise all its commands are refused for the same reason. */
static enum error begin_unit(struct served *served)
{
	const struct unit *unit = &served->unit;
	struct group *group = served->hosted->group;

	if (!log_state_is(group_state(group)))   /* other states may refuse single commands */
		return ERROR_NOT_ALLOWED;
	if (served->hosted->groups->refuses_clients || turns_away(served->hosted, served->access))
		return ERROR_NOT_LEADER;
	if (!list_is_empty(&served->waiting) || served->request_count + unit->count > SERVED_REQUESTS_MAX ||
		!served_memory_admits(served, unit->size))
		return ERROR_BUSY;
	if (unit->size + unit->count * group_memory_growth(group, bytes_of(NULL, 0)) > group_memory_room(group))
		return ERROR_NO_CAPACITY;
	return group_role_begin_unit(group, unit->count, unit->size + unit->count * CBOR_HEAD_MAX) ? OK : ERROR_BUSY;
}

static void propose_unit(struct served *served, msec now, struct outbox *out)
{
	enum error verdict = begin_unit(served);

	for (size_t i = 0; i < served->unit.count; i++) {
		struct client_request asked;
		enum error error = client_wire_decode_request(blob_bytes(served->unit.message[i]), &asked);

		ASSERT(error == OK);   /* it was decoded when it arrived */
		if (verdict == OK)
			ask_to_propose(served, now, &asked, served->unit.message[i], out);
		else
			answer(served, asked.ticket, verdict, out);
	}
	unit_fini(&served->unit);
}

enum error served_receive(struct served *served, msec now, struct blob *message, struct outbox *out)
{
	struct client_request asked;

	if (client_wire_decode_request(blob_bytes(message), &asked) != OK)
		return ERROR_MALFORMED;
	if (asked.kind == REQUEST_SEAL)   /* the permission was checked for each command */
		return served_session_seal(served, now, &asked, out);
	if (!permit_allows_request(served, &asked)) {
		refuse(served, &asked, ERROR_NO_PERMISSION, out);
		return OK;
	}
	if (asked.kind == REQUEST_PROPOSE && asked.unit != 0) {
		enum error error = unit_add(&served->unit, asked.unit, message, asked.bytes.size);

		if (error == OK && served->unit.received == served->unit.count)
			propose_unit(served, now, out);
		return error;
	}
	if (served->request_count >= SERVED_REQUESTS_MAX || served->waiting_bytes + asked.bytes.size > SERVED_WAITING_MAX ||
		(asked.kind == REQUEST_PROPOSE && !served_memory_admits(served, asked.bytes.size))) {
		refuse(served, &asked, ERROR_BUSY, out);
		return OK;
	}
	if ((served->hosted->groups->refuses_clients || turns_away(served->hosted, served->access)) && needs_group(served, &asked)) {
		refuse(served, &asked, served_has_session(served) ? ERROR_GRACEFUL : ERROR_NOT_LEADER, out);
		return OK;
	}
	switch (asked.kind) {
	case REQUEST_PROPOSE:
		if (asked.is_staged)
			served_session_stage(served, now, &asked, message, out);
		else
			ask_to_propose(served, now, &asked, message, out);
		served_memory_update_window(served, out);
		break;
	case REQUEST_QUERY:
		if (needs_group(served, &asked))
			ask_to_query(served, now, &asked);
		else
			ask_for_page(served, &asked, message, out);
		break;
	case REQUEST_STATUS:
	case REQUEST_HEALTH:
		tell_status(served, asked.ticket, asked.kind == REQUEST_HEALTH, out);
		break;
	case REQUEST_HISTORIES:
		tell_histories(served, asked.ticket, out);
		break;
	case REQUEST_FOLLOW:
		if (!follow_begin(served, &asked, out))
			answer(served, asked.ticket, ERROR_BUSY, out);
		break;
	case REQUEST_SEAL:
	case REQUEST_LEAVE:
		answer(served, asked.ticket, ERROR_NOT_ALLOWED, out);
		break;
	case REQUEST_ADMIN:
		obey(served, now, &asked, out);
		break;
	}
	return OK;
}

/*
 * An answer of an annex may have had an effect, such as a lease, so it cannot wait and be computed again. If it would overflow
 * the link, the client resends that one request. Closing the link would lose all its answers, and again after each resend.
 */
static bool must_omit(const struct request *request, const struct group_fact *fact)
{
	return fact->kind == GROUP_ANSWER && fact->bytes && group_annex_exists(request->hosted->group) &&
		request->served->link->outstanding + blob_size(fact->bytes) > UNPACED_MAX;
}

void served_answer(struct groups *groups, msec now, const struct group_fact *fact, struct outbox *out)
{
	struct request_node *node = request_table_get(&groups->requests, fact->ticket);
	struct group_view unwanted = {0};
	struct request *request;

	ASSERT(node);   /* each ticket is answered once */
	request = LIST_OF(node, struct request, node);
	group_view_take(request->served ? &request->served->view : &unwanted, request->hosted->group, fact);
	group_view_fini(&unwanted);
	if (request->served && fact->view)
		served_memory_note_view(request->served);
	if (fact->reason == OK && request->proposed_at <= now) {
		groups->counters.commits++;
		groups->counters.commit_time += (uint64_t)(now - request->proposed_at);
	}
	if (request->served && request->is_staged && fact->reason == ERROR_NO_CAPACITY)
		request->served->session.refusal = fact->reason;   /* the commands behind it get the true cause */
	if (request->served && request->is_chained)
		track_chain(request->served, fact->reason);
	if (request->served && must_omit(request, fact))
		answer(request->served, request->theirs, ERROR_INDETERMINATE, out);
	else if (request->served)
		served_reply(request->served, &(struct client_reply){.kind = REPLY_RESULT, .ticket = request->theirs,
			.outcome = fact->reason, .position = fact->position,
			.bytes = fact->bytes ? blob_bytes(fact->bytes) : bytes_of(NULL, 0)}, out);
	served_request_free(request);
}

/* Proposes the client's oldest waiting command. If it has more, it goes to the end of the line. */
static void feed_one(struct served *served, msec now, struct outbox *out)
{
	struct request *request = LIST_OF(served->waiting.next, struct request, waiting_place);
	struct blob *message = request->message;

	list_remove(&request->waiting_place);
	served->waiting_bytes -= request->command.size;
	list_remove(&served->feeding_place);
	if (!list_is_empty(&served->waiting))
		list_append(&served->hosted->feeding, &served->feeding_place);
	request->message = NULL;
	propose(request, now, request->command, out);
	blob_drop(message);
}

void served_feed(struct hosted *hosted, msec now, struct outbox *out)
{
	while (!list_is_empty(&hosted->due_pages))
		resume_page(LIST_OF(hosted->due_pages.next, struct request, room_place), now, out);
	while (!list_is_empty(&hosted->feeding) && group_has_room(hosted->group))
		feed_one(LIST_OF(hosted->feeding.next, struct served, feeding_place), now, out);
}

/* ---- coming and going ---- */

static bool admits(const struct hosted *hosted, uint64_t access)
{
	struct group_hello hello;

	if (access <= CLIENT_ANY_HISTORY)
		return access == CLIENT_ANY_HISTORY || !group_redirects(hosted->group);
	group_hello(hosted->group, &hello);
	return access == client_one_history(&hello.lineage);
}

void served_accept(struct hosted *hosted, struct groups_link *link, const struct handshake *handshake, struct outbox *out)
{
	struct handshake answered = {.role = BOND_CLIENT, .number = handshake->number};
	struct served *served;

	if (turns_away(hosted, handshake->number)) {
		groups_close_link(hosted->groups, link, ERROR_NOT_LEADER, out);
		return;
	}
	if (hosted->client_count >= GROUP_CLIENTS_MAX) {
		groups_close_link(hosted->groups, link, ERROR_NO_CAPACITY, out);
		return;
	}
	if (!admits(hosted, handshake->number)) {
		groups_close_link(hosted->groups, link, ERROR_CONFLICT, out);
		return;
	}
	served = memory_new(sizeof *served);
	*served = (struct served){.hosted = hosted, .link = link, .access = handshake->number, .stalled_since = MSEC_NEVER};
	served->may_write = permit_allows(hosted, link, ACCESS_WRITE);
	served->may_serve = permit_allows(hosted, link, ACCESS_SERVE);
	if (served->access < CLIENT_ANY_HISTORY && (served->access & CLIENT_WANTS_WINDOW) != 0)
		served->window = CLIENT_SHARE_MIN;
	list_init(&served->reader.place);
	list_init(&served->requests);
	list_init(&served->waiting);
	list_init(&served->feeding_place);
	list_append(&hosted->clients, &served->place);
	hosted->client_count++;
	hosted->groups->client_count++;
	hosted->pinned_count += served->access > CLIENT_ANY_HISTORY;
	groups_timer_set(hosted->groups, &link->timer, MSEC_NEVER);
	link->role = LINK_SERVED;
	link->served = served;
	bond_prove(hosted, link, &answered, BOND_ACCEPTOR);
	groups_send(link, bond_wire_handshake(&answered), out);
	served_session_begin(served, out);
}

void served_drop(struct served *served)
{
	LIST_EACH_OF_SAFE (struct request, request, place, &served->requests) {
		if (request->acquires_lease)
			group_role_withdraw(served->hosted->group, request->node.ticket);
		if (request->node.ticket == 0)
			served_request_free(request);
		else
			disown(request);
	}
	for (size_t i = 0; i < served->follow_count; i++) {
		served->hosted->status_followers -= served->follow[i].what == FOLLOW_STATUS;
		list_remove(&served->follow[i].entry.place);
		blob_drop(served->follow[i].filter);
	}
	group_view_fini(&served->view);
	list_remove(&served->reader.place);
	unit_fini(&served->unit);
	served_memory_release(served, served->answers.in_flight);
	served_session_end(served);
	served->hosted->watchers -= served->follow_count > 0;
	served->hosted->groups->watchers -= served->follow_count > 0;
	served->link->served = NULL;
	served->hosted->client_count--;
	served->hosted->groups->client_count--;
	served->hosted->pinned_count -= served->access > CLIENT_ANY_HISTORY;
	list_remove(&served->feeding_place);
	list_remove(&served->place);
	memory_free(served);
}

void served_sweep(struct hosted *hosted, msec now, struct outbox *out)
{
	bool refuses = turns_away(hosted, 0);
	msec grace = group_role_is_blocked(hosted->group) ? BLOCKED_GRACE : TURN_AWAY_GRACE;

	if (!refuses)
		hosted->served_at = now;
	if (!refuses && !hosted->has_drowned && hosted->pinned_count == 0 && !group_redirects(hosted->group))
		return;
	hosted->has_drowned = false;
	LIST_EACH_SAFE(place, after, &hosted->clients) {
		struct served *served = LIST_OF(place, struct served, place);
		struct groups_link *link = served->link;
		enum error reason = served->drowned ? ERROR_TOO_SLOW : OK;   /* OK: after the answers that it was sent */
		bool must_move = turns_away(hosted, served->access) &&
			(served->request_count == 0 ? served->view.self == NULL : now - hosted->served_at >= grace);

		if (!served->drowned && !must_move && (admits(hosted, served->access) || served->request_count > 0))
			continue;
		follow_flush(served, out);
		served_drop(served);
		groups_close_link(hosted->groups, link, reason, out);
	}
}

void served_forget(struct hosted *hosted)
{
	const struct request_table *requests = &hosted->groups->requests;

	for (size_t i = 0; i < requests->buckets; i++) {
		for (struct request_node *node = requests->bucket[i], *next; node; node = next) {
			struct request *request = LIST_OF(node, struct request, node);

			next = node->next;
			if (request->hosted == hosted)
				served_request_free(request);
		}
	}
}
