/*
 * client.c - see client.h.
 *
 *      OFF --- client_dial ---> DIALLING --- linked: our proof ---> PROVING --- theirs holds ---> UP
 *       ^                          |                                   |                          |
 *       +--------------------------+------- the link ends, or time is up ----------------------+
 *
 * Every request has a struct client_ask from the call until its fact. Its message waits there until may_send allows it. When
 * the link ends, every request is answered with what can be known: a command that was sent may have been carried out.
 */
#include "consensus/service/client.h"

#include "mesh/access/host_certificate.h"
#include "core/base/check.h"
#include "core/base/list.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/base/queue.h"
#include "core/base/table.h"
#include "consensus/service/bond_wire.h"
#include "consensus/service/client_growth.h"
#include "consensus/service/client_limits.h"
#include "consensus/service/client_wire.h"
#include "consensus/service/groups.h"
#include "consensus/service/ticket_wire.h"
#include "core/wire/protocol.h"
#include "core/wire/skill.h"

#define ASKS_MAX 4095   /* one below SERVED_REQUESTS_MAX, or the member would answer a health check with BUSY */
#define SHORT_MAX 1024  /* bytes of a command that needs no window */

enum client_state { CLIENT_OFF, CLIENT_DIALLING, CLIENT_PROVING, CLIENT_IS_UP };

struct client_ask {
	uint64_t ticket;
	enum client_request_kind kind;
	msec deadline;
	size_t size;
	struct blob *message;            /* waits for the link */
	struct list place;               /* in client->waiting until then */
};

struct client {
	struct client_options options;
	struct id proof_key;
	enum client_state state;
	struct link link;
	msec due;                        /* of the handshake */
	uint64_t number;                 /* of links so far */
	struct number_table asks;        /* struct client_ask, by ticket */
	struct list waiting;             /* asks that wait for the link, in the order of the calls */
	size_t timed;                    /* asks with a deadline */
	size_t open;                     /* bytes of all asks */
	size_t growth;                   /* of the link's send window, in bytes */
	size_t proposed;                 /* bytes of the asks that are commands */
	uint64_t window;                 /* bounds `proposed`; 0: the member sets none */
	bool choked;                     /* ERROR_FULL was returned, and CLIENT_ROOM not told yet */
	struct queue facts;              /* struct client_fact */
	bool holds_facts;
	void (*wake)(void *owner);       /* NULL: none */
	void *owner;
	size_t owed;                     /* bytes of messages that the owner took and did not credit */
	bool is_proven;                  /* the member's proof holds */
	struct ticket_set tickets;       /* ours */
	bool must_present;               /* the member does not have them yet */
	struct admission member;         /* under options.policy */
	bool is_protected;               /* the member has sent TICKETS, so its group has rules */
	bool must_review;
	msec wall_ahead;                 /* the wall clock minus `now` */
	struct client_refusal refusal;
	bool has_session;                /* the handshake of the last link has requested one */
	uint64_t restored_at;
	struct session_grant grant;
};

/* ---- facts ---- */

void client_set_wake(struct client *client, void (*wake)(void *owner), void *owner)
{
	client->wake = wake;
	client->owner = owner;
}

static void wake_owner(const struct client *client)
{
	if (client->wake)
		client->wake(client->owner);
}

static struct client_fact *put_fact(struct client *client, unsigned kind)
{
	struct client_fact *fact = queue_put(&client->facts, sizeof *fact);

	*fact = (struct client_fact){.peer = client->link.peer};
	fact->kind = kind;
	wake_owner(client);
	return fact;
}

bool client_next_fact(struct client *client, struct client_fact *out)
{
	if (client->holds_facts || !queue_take(&client->facts, out, sizeof *out))
		return false;
	if (out->message)
		client->owed += blob_size(out->message);
	return true;
}

void client_credit(struct client *client, struct outbox *out)
{
	if (client->state != CLIENT_OFF)
		outbox_consumed(out, client->link.id, client->owed);
	client->owed = 0;
}

bool client_has_fact(const struct client *client)
{
	return !client->holds_facts && !queue_is_empty(&client->facts);
}

void client_hold_facts(struct client *client, bool holds)
{
	client->holds_facts = holds;
	wake_owner(client);
}

/* ---- asks ---- */

static bool has_room(const struct client *client)
{
	return client->asks.count < ASKS_MAX && client->open < u64_min(CLIENT_OPEN_USUAL + client->growth, CLIENT_OPEN_MOST);
}

static bool is_window_full(const struct client *client)
{
	return client->window > 0 && client->proposed >= client->window;
}

/* A renewal or a release must not wait for the result of a bulk write. */
static bool needs_window(const struct client_request *request)
{
	return request->kind == REQUEST_PROPOSE && !request->is_staged && request->unit == 0 &&
		(request->is_chained || request->bytes.size > SHORT_MAX);
}

bool client_check_window(struct client *client)
{
	client->choked |= is_window_full(client);
	return !is_window_full(client);
}

static void ask_free(struct client *client, struct client_ask *ask)
{
	number_table_remove(&client->asks, ask->ticket);
	client->timed -= ask->deadline != MSEC_NEVER;
	client->open -= ask->size;
	client->proposed -= ask->kind == REQUEST_PROPOSE ? ask->size : 0;
	list_remove(&ask->place);
	blob_drop(ask->message);
	memory_free(ask);
}

static void tell_room(struct client *client)
{
	if (!client->choked || !has_room(client) || is_window_full(client))
		return;
	client->choked = false;
	put_fact(client, CLIENT_ROOM);
}

static void send_now(struct client *client, struct blob *message, struct outbox *out)
{
	outbox_send(out, client->link.id, message);
}

bool client_is_read(enum client_request_kind kind)
{
	return kind == REQUEST_QUERY || kind == REQUEST_STATUS || kind == REQUEST_HEALTH || kind == REQUEST_HISTORIES;
}

static bool exchanges_tickets(const struct client *client)
{
	return client->state >= CLIENT_PROVING && (client->link.skills & SKILL_TICKETS) != 0;
}

/* Whether requests wait for the member's handshake: either it must be checked first, or it may still be validating our tickets. */
static bool must_check_member(const struct client *client)
{
	return !client->options.is_key_public || client->options.policy || exchanges_tickets(client);
}

bool client_sends_reads_early(const struct client *client)
{
	return !must_check_member(client);
}

static bool may_send(const struct client *client, enum client_request_kind kind)
{
	return client->state == CLIENT_IS_UP ||
		(client->state == CLIENT_PROVING && client_is_read(kind) && !must_check_member(client));
}

/* Requests keep their order, so a read does not overtake a write that waits. */
static void send_waiting(struct client *client, struct outbox *out)
{
	LIST_EACH_SAFE(place, after, &client->waiting) {
		struct client_ask *ask = LIST_OF(place, struct client_ask, place);

		if (!may_send(client, ask->kind))
			return;
		send_now(client, ask->message, out);
		ask->message = NULL;
		list_remove(place);
	}
}

static struct blob *encode_follow(struct client_request request)
{
	request.is_detailed = request.what == FOLLOW_CHANGES || request.what == FOLLOW_ALL_CHANGES;
	return client_wire_request(&request);
}

enum error client_ask(struct client *client, msec now, const struct client_request *request, struct outbox *out)
{
	bool needs_room = request->kind == REQUEST_PROPOSE || request->kind == REQUEST_QUERY;
	bool has_limit = request->kind == REQUEST_QUERY && request->wait > 0;
	struct blob *message;
	struct client_ask *ask;

	if (request->kind == REQUEST_SEAL) {
		ASSERT(client->state == CLIENT_IS_UP);
		send_now(client, client_wire_request(request), out);
		return OK;
	}
	ASSERT(request->ticket != 0 && !number_table_get(&client->asks, request->ticket));
	ASSERT(request->bytes.size <= GROUP_COMMAND_MAX);
	if (needs_room && !has_room(client)) {
		client->choked = true;
		return ERROR_FULL;
	}
	if (needs_window(request) && !client_check_window(client))
		return ERROR_FULL;
	message = request->kind == REQUEST_FOLLOW ? encode_follow(*request) : client_wire_request(request);
	ask = memory_new(sizeof *ask);
	*ask = (struct client_ask){.ticket = request->ticket, .kind = request->kind, .size = blob_size(message),
		.deadline = has_limit ? now + (msec)request->wait : MSEC_NEVER};
	number_table_put(&client->asks, ask->ticket, ask);
	client->timed += has_limit;
	wake_owner(client);
	client->open += ask->size;
	client->proposed += ask->kind == REQUEST_PROPOSE ? ask->size : 0;
	ask->message = message;
	list_append(&client->waiting, &ask->place);
	send_waiting(client, out);
	return OK;
}

static enum error outcome_of(const struct client_ask *ask, enum error reason)
{
	if (ask->kind != REQUEST_PROPOSE && ask->kind != REQUEST_ADMIN)
		return reason;
	return ask->message ? ERROR_NOT_LEADER : ERROR_INDETERMINATE;
}

static void over(struct client *client, enum error reason)
{
	/* A member that ends the link in good order is leaving. */
	reason = reason == OK ? ERROR_GRACEFUL : reason;
	client->state = CLIENT_OFF;
	client->due = MSEC_NEVER;
	client->owed = client->growth = 0;
	client->is_proven = client->is_protected = false;
	admission_fini(&client->member);
	while (client->asks.count > 0) {
		struct client_ask *ask = client->asks.slot[0].value;
		struct client_fact *fact = put_fact(client, CLIENT_RESULT);

		fact->ticket = ask->ticket;
		fact->reason = outcome_of(ask, reason);
		ask_free(client, ask);
	}
	tell_room(client);
	put_fact(client, CLIENT_DOWN)->reason = reason;
	client->link = (struct link){0};
}

/* ---- the link ---- */

static void hang_up(struct client *client, enum error reason, struct outbox *out)
{
	outbox_close(out, client->link.id, reason);
	over(client, reason);
}

void client_dial(struct client *client, msec now, const struct dial *dial, struct outbox *out)
{
	ASSERT(client->state == CLIENT_OFF);
	client->state = CLIENT_DIALLING;
	client->link = (struct link){.id = outbox_connect(out, dial), .peer = dial->peer};
	client->due = now + 2 * BOND_HANDSHAKE_MAX;
	wake_owner(client);
	client->number++;
	client->refusal = (struct client_refusal){.is_of_client = true, .words = "a ticket is required"};
}

void client_hang_up(struct client *client, struct outbox *out)
{
	if (client->state != CLIENT_OFF)
		hang_up(client, ERROR_CANCELLED, out);
}

link_id client_link(const struct client *client)
{
	return client->link.id;
}

uint64_t client_restored_at(const struct client *client)
{
	return client->restored_at;
}

bool client_has_session(const struct client *client)
{
	return client->has_session;
}

struct session_grant client_grant(const struct client *client)
{
	return client->grant;
}

/* false: a link that was given up, whose last event is still to come. */
static bool is_ours(const struct client *client, link_id link)
{
	return client->state != CLIENT_OFF && client->link.id == link;
}

void client_set_growth(struct client *client, link_id link, size_t bytes)
{
	if (!is_ours(client, link))
		return;
	client->growth = bytes;
	tell_room(client);
}

static struct id proof_of(const struct client *client, const struct prover *prover, struct handshake *handshake)
{
	handshake->group = client->options.group;
	handshake->role = BOND_CLIENT;
	handshake->number = client->options.access != 0 ? client->options.access : client->number;
	handshake->number |= client->has_session ? CLIENT_WANTS_SESSION : 0;
	handshake->number |= client->window > 0 ? CLIENT_WANTS_WINDOW : 0;
	return bond_wire_proof(&client->proof_key, prover, handshake);
}

static void present(struct client *client, struct outbox *out)
{
	if (exchanges_tickets(client))
		send_now(client, ticket_wire_tickets(&client->tickets), out);
	client->must_present = false;
}

static void linked(void *self, msec now, const struct link *link, struct outbox *out)
{
	struct client *client = self;
	struct handshake handshake = {0};
	struct prover prover = {.binding = link->binding, .side = BOND_OPENER, .peer = client->options.self};

	if (!is_ours(client, link->id))
		return;   /* it was given up meanwhile */
	if (!host_may(link->certificate, ACCESS_SERVE, &client->options.target)) {
		client->refusal = (struct client_refusal){.is_of_client = false};
		hang_up(client, ERROR_NO_PERMISSION, out);
		return;
	}
	client->link = *link;
	client->restored_at = 0;
	client->has_session = client->options.wants_session && client->options.access == 0;
	client->window = client->options.access == 0 ? CLIENT_SHARE_MIN : 0;
	client->grant.session = 0;
	client->state = CLIENT_PROVING;
	client->due = now + BOND_HANDSHAKE_MAX;
	wake_owner(client);
	handshake.proof = proof_of(client, &prover, &handshake);
	present(client, out);
	send_now(client, bond_wire_handshake(&handshake), out);
	send_waiting(client, out);
}

static void unlinked(void *self, msec now, link_id link, enum error reason, struct outbox *out)
{
	struct client *client = self;

	(void)now;
	(void)out;
	if (is_ours(client, link))
		over(client, reason);
}

static enum error judge(const struct client *client, struct bytes message)
{
	struct handshake answer, right = {0};
	struct prover prover = {.binding = client->link.binding, .side = BOND_ACCEPTOR, .peer = client->link.peer};
	struct id proof = proof_of(client, &prover, &right);

	if (bond_wire_decode_handshake(message, &answer) != OK || answer.role != BOND_CLIENT || answer.has_hello ||
		answer.number != right.number || !id_equal(&answer.group, &right.group))
		return ERROR_BOND_HANDSHAKE;
	return id_equal_secret(&proof, &answer.proof) ? OK : ERROR_BOND_PROOF;
}

static void come_up(struct client *client, struct outbox *out)
{
	client->state = CLIENT_IS_UP;
	client->due = MSEC_NEVER;
	put_fact(client, CLIENT_UP);
	send_waiting(client, out);
}

/* Decides on a member whose proof holds. While a result is pending, the timer of the handshake keeps running. */
static void review(struct client *client, msec now, struct outbox *out)
{
	const struct ticket_policy *policy = client->options.policy;
	enum admission_state state = ADMISSION_GRANTED;

	client->must_review = false;
	if (!client->is_proven)
		return;
	if (policy && !client->is_protected) {
		client->refusal = ticket_refusal_unprotected();
		hang_up(client, ERROR_BOND_NOT_ALLOWED, out);
		return;
	}
	if (policy)
		state = admission_review(&client->member, policy, &client->link.peer, now + client->wall_ahead);
	if (state == ADMISSION_GRANTED && client->state == CLIENT_PROVING) {
		come_up(client, out);
	} else if (state == ADMISSION_REFUSED || (state == ADMISSION_PENDING && client->state == CLIENT_IS_UP)) {
		client->refusal.is_of_client = false;
		admission_words(&client->member, policy, "the member's", client->refusal.words);
		hang_up(client, ERROR_BOND_NOT_ALLOWED, out);
	}
}

static msec review_due(const struct client *client)
{
	if (client->must_review || client->must_present)
		return 0;
	if (!client->options.policy || !client->is_proven || client->member.until == MSEC_NEVER)
		return MSEC_NEVER;
	return client->member.until - client->wall_ahead;
}

static enum error hear_of_tickets(struct client *client, msec now, struct bytes message, struct outbox *out)
{
	if (ticket_wire_kind(message) == TICKET_WIRE_REFUSED) {
		if (ticket_wire_decode_refused(message, &client->refusal) != OK)
			return ERROR_MALFORMED;
		hang_up(client, ERROR_BOND_NOT_ALLOWED, out);
		return OK;
	}
	if (ticket_wire_decode_tickets(message, &client->member.tickets) != OK)
		return ERROR_MALFORMED;
	client->is_protected = true;
	review(client, now, out);
	return OK;
}

static void hear(struct client *client, const struct client_reply *reply, struct blob *message, struct outbox *out)
{
	struct client_ask *ask = number_table_get(&client->asks, reply->ticket);
	struct client_fact *fact;

	if (reply->ticket == 0 && client->has_session && reply->bytes.size == ID_SIZE) {
		client->grant.session = reply->position;
		memcpy(client->grant.history.byte, reply->bytes.data, ID_SIZE);
		if (client->state == CLIENT_IS_UP)
			put_fact(client, CLIENT_ROOM);
	}
	if (reply->ticket == 0 && client->has_session && reply->kind == REPLY_EVENT && reply->event == EVENT_RESET) {
		client->restored_at = reply->position;
		if (client->state == CLIENT_IS_UP)
			put_fact(client, CLIENT_ROOM);
	}
	if (reply->ticket == 0 && client->state == CLIENT_IS_UP && reply->kind == REPLY_EVENT && reply->event == EVENT_STATUS) {
		if (client->window == reply->position)
			put_fact(client, CLIENT_ROOM);   /* the member is alive, but our request waits for its memory */
		client->window = reply->position;
		tell_room(client);
	}
	if (!ask) {
		outbox_consumed(out, client->link.id, blob_size(message));   /* the answer to a query whose time was up */
		return;
	}
	fact = put_fact(client, reply->kind == REPLY_RESULT ? CLIENT_RESULT : CLIENT_EVENT);
	fact->ticket = reply->ticket;
	fact->reason = reply->outcome;
	fact->event = reply->event;
	fact->position = reply->position;
	fact->term = reply->term;
	fact->ends = reply->ends;
	fact->bytes = reply->bytes;
	fact->message = blob_keep(message);
	if (reply->kind == REPLY_RESULT)
		ask_free(client, ask);
	tell_room(client);
}

static enum error receive(void *self, msec now, link_id link, struct blob *message, struct outbox *out)
{
	struct client *client = self;
	struct client_reply reply;
	enum error error;

	wake_owner(client);
	if (!is_ours(client, link))
		return OK;
	if (exchanges_tickets(client) && ticket_wire_kind(blob_bytes(message)) != TICKET_WIRE_OTHER) {
		outbox_consumed(out, link, blob_size(message));
		return hear_of_tickets(client, now, blob_bytes(message), out);
	}
	if (!client->is_proven) {
		outbox_consumed(out, link, blob_size(message));
		error = judge(client, blob_bytes(message));
		client->is_proven = error == OK;
		if (error == OK)
			review(client, now, out);
		else
			hang_up(client, error, out);
		return OK;
	}
	if (client_wire_decode_reply(blob_bytes(message), &reply) != OK || (client->state != CLIENT_IS_UP && reply.ticket != 0))
		return ERROR_MALFORMED;
	hear(client, &reply, message, out);
	return OK;
}

/* ---- time ---- */

static void tick(void *self, msec now, struct outbox *out)
{
	struct client *client = self;

	if (client->must_present)
		present(client, out);
	if (review_due(client) <= now)
		review(client, now, out);
	if (client->due <= now) {
		hang_up(client, ERROR_BOND_TIMEOUT, out);
		return;
	}
	for (size_t i = client->asks.count; i-- > 0;) {
		struct client_ask *ask = client->asks.slot[i].value;

		if (ask->deadline > now)
			continue;
		struct client_fact *fact = put_fact(client, CLIENT_RESULT);
		fact->ticket = ask->ticket;
		fact->reason = ERROR_TIMEOUT;
		ask_free(client, ask);
	}
	tell_room(client);
}

static msec deadline(const void *self)
{
	const struct client *client = self;
	msec due = msec_min(client->due, review_due(client));

	for (size_t i = 0; client->timed > 0 && i < client->asks.count; i++)
		due = msec_min(due, ((const struct client_ask *)client->asks.slot[i].value)->deadline);
	return due;
}

static void check(const void *self)
{
	const struct client *client = self;

	ASSERT((client->state == CLIENT_DIALLING || client->state == CLIENT_PROVING) == (client->due != MSEC_NEVER));
	ASSERT((client->state == CLIENT_OFF) == (client->link.id == 0));
	ASSERT(client->asks.count > 0 || client->open == 0);
	for (size_t i = 0; i < client->asks.count; i++) {
		const struct client_ask *ask = client->asks.slot[i].value;

		ASSERT(ask->ticket == client->asks.slot[i].key);
		ASSERT(ask->message ? client->state != CLIENT_IS_UP : may_send(client, ask->kind));
	}
}

const struct machine_ops client_ops = {
	.protocol = PROTOCOL_GROUPS,
	.credit_at_once = false,
	.linked = linked,
	.unlinked = unlinked,
	.receive = receive,
	.tick = tick,
	.deadline = deadline,
	.check = check,
};

struct client *client_new(const struct client_options *options)
{
	struct client *client = memory_new(sizeof *client);

	*client = (struct client){.options = *options, .proof_key = bond_wire_key(&options->key), .due = MSEC_NEVER};
	if (!options->target.kind)
		client->options.target = (struct access_target){"", ""};
	list_init(&client->waiting);
	return client;
}

void client_set_tickets(struct client *client, const struct card *own)
{
	ticket_set_assign(&client->tickets, own->ticket, own->ticket_count);
	client->must_present = exchanges_tickets(client);
	wake_owner(client);
}

void client_set_wall(struct client *client, msec now, msec wall)
{
	client->wall_ahead = wall - now;
	client->must_review = client->options.policy && client->is_proven;
	if (review_due(client) != MSEC_NEVER)
		wake_owner(client);
}

const struct client_refusal *client_refusal(const struct client *client)
{
	return &client->refusal;
}

void client_free(struct client *client)
{
	struct client_fact fact;

	if (!client)
		return;
	while (client->asks.count > 0)
		ask_free(client, client->asks.slot[0].value);
	number_table_fini(&client->asks);
	while (queue_take(&client->facts, &fact, sizeof fact))
		blob_drop(fact.message);
	queue_fini(&client->facts);
	ticket_set_fini(&client->tickets);
	admission_fini(&client->member);
	memory_wipe(client, sizeof *client);
	memory_free(client);
}
