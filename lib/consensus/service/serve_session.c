/*
 * serve_session.c - grants sessions to clients, and collects their staged commands until a SEAL makes them an entry.
 */
#include "consensus/member/handle.h"
#include "consensus/service/groups_internal.h"
#include "core/wire/cbor.h"

static struct request *first_staged(const struct served *served)
{
	return list_is_empty(&served->session.staged) ? NULL
						      : LIST_OF(served->session.staged.next, struct request, waiting_place);
}

void served_session_refuse(struct served *served, enum error reason, struct outbox *out)
{
	struct request *request;

	if (served->session.refusal == OK)
		served->session.refusal = reason;
	while ((request = first_staged(served)) != NULL) {
		served_reply(served,
			&(struct client_reply){.kind = REPLY_RESULT,
				.ticket = request->theirs,
				.outcome = group_memory_outcome(served->hosted->group, served->session.refusal,
					request->command)},
			out);
		served_request_free(request);
	}
}

void served_session_stage(struct served *served, msec now, const struct client_request *asked, struct blob *message,
	struct outbox *out)
{
	struct request *request = served_request_new(served, asked);

	request->is_staged = true;
	request->message = blob_keep(message);
	request->command = asked->bytes;
	list_append(&served->session.staged, &request->waiting_place);
	served->session.size += asked->bytes.size;
	served->session.since = msec_min(served->session.since, now);
	if (list_is_linked(&served->session.place))
		groups_touch(served->hosted);
	if (served->session.refusal != OK || served->session.size > SERVED_WAITING_MAX)
		served_session_refuse(served, ERROR_BUSY, out);
}

/* Returns the number of staged commands up to the one with this ticket, or 0 if they are not a valid entry. */
static uint32_t count_until(const struct served *served, uint64_t ticket)
{
	uint32_t count = 0;
	size_t size = 0;

	LIST_EACH_OF (const struct request, request, waiting_place, &served->session.staged) {
		size += request->command.size;
		if (++count > HANDLE_BATCH_COMMANDS || size > GROUP_COMMAND_MAX)
			break;
		if (request->theirs == ticket)
			return count;
	}
	return 0;
}

enum error served_session_seal(struct served *served, msec now, const struct client_request *asked, struct outbox *out)
{
	struct client_entry entry = {.seal = asked->seal,
		.owner = served->link->link.id,
		.first_ticket = served->hosted->groups->next_ticket,
		.count = count_until(served, asked->ticket)};
	struct buffer commands = {0};

	if (served->session.refusal != OK || entry.seal.grant.session == 0) {
		served_session_refuse(served, ERROR_NOT_LEADER, out);
		return OK;
	}
	if (entry.count == 0 || (served->session.id != 0 && served->session.id != entry.seal.grant.session))
		return ERROR_MALFORMED;
	served->session.id = entry.seal.grant.session;
	list_remove(&served->session.place);
	for (uint32_t i = 0; i < entry.count; i++) {
		struct request *request = first_staged(served);

		ASSERT(request != NULL);
		cbor_put_bytes(&commands, request->command);
		list_remove(&request->waiting_place);
		blob_drop(request->message);
		request->message = NULL;
		request->proposed_at = now;
		(void)served_request_number(request);
	}
	entry.commands = buffer_bytes(&commands);
	client_sessions_propose(served->hosted->group, now, &entry);
	groups_touch(served->hosted);
	buffer_fini(&commands);
	return OK;
}

void served_session_grant(struct hosted *hosted, msec now, struct outbox *out)
{
	struct session_grant grant;
	msec oldest = MSEC_NEVER;
	size_t demand = 0;

	LIST_EACH_SAFE (place, after, &hosted->ungranted) {
		struct served *served = LIST_OF(place, struct served, session.place);
		enum error refusal = client_sessions_refusal(hosted->group, now - msec_min(served->session.since, now));

		if (refusal != OK) {
			list_remove(place);
			served_session_refuse(served, refusal, out);
		} else if (client_sessions_take(hosted->group, &grant)) {
			list_remove(place);
			served_reply(served,
				&(struct client_reply){.kind = REPLY_RESULT,
					.position = grant.session,
					.bytes = bytes_of(grant.history.byte, ID_SIZE)},
				out);
		} else {
			demand++;
			oldest = msec_min(oldest, served->session.since);
		}
	}
	if (client_sessions_set_demand(hosted->group, now, demand, oldest))
		groups_touch(hosted);
}

bool served_has_session(const struct served *served)
{
	return served->access < CLIENT_ANY_HISTORY && (served->access & CLIENT_WANTS_SESSION) != 0;
}

static void report_restore(struct served *served, struct outbox *out)
{
	const struct client_reply reset = {.kind = REPLY_EVENT, .event = EVENT_RESET, .position = served->hosted->restored_at};

	if (reset.position > 0 && served_has_session(served))
		served_reply(served, &reset, out);
}

void served_session_note(struct hosted *hosted, const struct group_fact *fact, struct outbox *out)
{
	if (fact->kind == GROUP_DISSOLVED || fact->kind == GROUP_DIVERGED)
		hosted->restored_at = 0;
	if (fact->kind != GROUP_CHANGED || !fact->bytes || !bytes_equal(blob_bytes(fact->bytes), STATE_CHANGE_RESET))
		return;
	hosted->restored_at = fact->position;
	LIST_EACH (place, &hosted->clients)
		report_restore(LIST_OF(place, struct served, place), out);
}

void served_session_begin(struct served *served, struct outbox *out)
{
	report_restore(served, out);
	served->session.since = MSEC_NEVER;
	list_init(&served->session.staged);
	list_init(&served->session.place);
	/* A client could use up the sequence numbers of a member, and so suppress its privileged commands. */
	if (!served_has_session(served) || served->hosted->is_member_command) {
		served->session.refusal = ERROR_NOT_ALLOWED;
	} else if (served->may_write || served->may_serve) {
		list_append(&served->hosted->ungranted, &served->session.place);
		groups_touch(served->hosted);
	}
}

void served_session_end(struct served *served)
{
	list_remove(&served->session.place);
	client_sessions_cancel(served->hosted->group, served->session.id, served->link->link.id);
	if (served_has_session(served))
		groups_touch(served->hosted);
}
