/*
 * write_session.c - see write_session.h.
 */
#include "client/group/write_session.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "consensus/lineage/lineage_id.h"
#include "consensus/service/client.h"
#include "consensus/service/unit.h"

#define ENTRY_SIZE (64u << 10) /* bytes at which an entry is full */
/*
 * Entries in flight at which the next one waits until it is full. Writes that are not chained may have large results, and a
 * replica always retains those of a session's last entry.
 */
#define FLIGHT_CHAINED 8
#define FLIGHT_OTHER 1

struct session_write {
	uint64_t ticket;
	size_t offset, size; /* in the commands of its entry */
	bool is_answered;
};

struct session_entry {
	struct list place;
	enum { FILL_OPEN, FILL_UNIT, FILL_CLOSED } fill;           /* UNIT: it needs the rest of a unit */
	enum { ATTEMPT_FIRST, ATTEMPT_REPEAT, ATTEMPT_REFUSED } attempt; /* REFUSED: it will never be applied */
	uint64_t sequence;      /* 0: it was never sealed */
	size_t flight_max;
	struct buffer commands;
	struct session_write *write;
	size_t count, capacity, answered;
	size_t staged, returned;       /* commands and results on this link */
	bool is_sealed;         /* on this link */
};

static struct session_entry *entry_at(struct list *place)
{
	return LIST_OF(place, struct session_entry, place);
}

static void entry_free(struct session_entry *entry)
{
	list_remove(&entry->place);
	buffer_fini(&entry->commands);
	memory_free(entry->write);
	memory_free(entry);
}

void write_session_init(struct write_session *session, struct node *node)
{
	*session = (struct write_session){.node = node};
	list_init(&session->entries);
}

void write_session_fini(struct write_session *session)
{
	struct write_trail trail = session->trail;

	LIST_EACH_SAFE (place, after, &session->entries)
		entry_free(entry_at(place));
	write_session_init(session, session->node);
	session->trail = trail;
}

void write_session_attach(struct write_session *session, struct client *link)
{
	if (session->pending == 0)
		write_session_fini(session);
	session->link = link;
	LIST_EACH_OF (struct session_entry, entry, place, &session->entries) {
		if (entry->sequence != 0 && entry->attempt == ATTEMPT_FIRST)
			entry->attempt = ATTEMPT_REPEAT;
		entry->staged = entry->returned = 0;
		entry->is_sealed = false;
	}
	write_session_flush(session);
}

/* ---- sending ---- */

static void note_restore(struct write_session *session)
{
	if (session->link && session->trail.position > 0 && client_restored_at(session->link) > session->trail.position)
		session->trail.erased_at = client_restored_at(session->link);
}

static bool is_linked(const struct write_session *session)
{
	return session->link && client_link(session->link) != 0;
}

static bool stage(struct write_session *session, uint64_t ticket, struct bytes command)
{
	struct client_request request = {.kind = REQUEST_PROPOSE, .ticket = ticket, .is_staged = true, .bytes = command};

	return node_client_ask(session->node, session->link, &request) == OK;
}

static bool stage_rest(struct write_session *session, struct session_entry *entry)
{
	/* Abandoned writes must all end with the next link. */
	if (entry->staged == 0 && session->state != WRITE_SESSION_ABANDONED && !client_check_window(session->link))
		return false;
	for (; entry->staged < entry->count; entry->staged++) {
		const struct session_write *write = &entry->write[entry->staged];

		if (!stage(session, write->ticket,
			    bytes_of(write->size > 0 ? entry->commands.data + write->offset : NULL, write->size)))
			return false;
	}
	return true;
}

/* Returns false if the entry has to wait. flight: the number of entries before it. */
static bool seal(struct write_session *session, struct session_entry *entry, size_t flight)
{
	struct client_request request = {.kind = REQUEST_SEAL, .ticket = entry->write[entry->count - 1].ticket};
	enum error error;

	if (entry->attempt != ATTEMPT_REFUSED) {
		if (session->grant.session == 0 || entry->fill == FILL_UNIT ||
			(entry->fill == FILL_OPEN && flight >= entry->flight_max))
			return false;
		if (entry->sequence == 0)
			entry->sequence = ++session->sequence;
		request.seal = (struct session_seal){session->grant, entry->sequence,
			session->floor < entry->sequence ? session->floor : entry->sequence - 1,
			entry->attempt == ATTEMPT_REPEAT};
	}
	error = node_client_ask(session->node, session->link, &request);
	ASSERT(error == OK); /* a SEAL needs no room */
	entry->fill = FILL_CLOSED;
	entry->is_sealed = true;
	return true;
}

void write_session_flush(struct write_session *session)
{
	bool may_seal = true;
	size_t flight = 0;

	note_restore(session);
	session->is_due = false;
	if (!is_linked(session))
		return;
	if (session->sequence == 0)
		session->grant = client_grant(session->link);
	LIST_EACH (place, &session->entries) {
		if (!stage_rest(session, entry_at(place)))
			return;
		may_seal = may_seal && (entry_at(place)->is_sealed || seal(session, entry_at(place), flight));
		flight++;
	}
}

static bool takes(const struct session_entry *entry, const struct client_request *request)
{
	if (request->unit != 0)
		return entry->fill == FILL_UNIT;
	return entry->fill == FILL_OPEN && entry->commands.size + request->bytes.size <= GROUP_COMMAND_MAX;
}

bool write_session_is_busy(const struct write_session *session)
{
	return !list_is_empty(&session->entries) && entry_at(session->entries.next)->is_sealed;
}

bool write_session_add(struct write_session *session, const struct client_request *request)
{
	struct session_entry *entry = list_is_empty(&session->entries) ? NULL : entry_at(session->entries.prev);
	bool begins_entry = !entry || !takes(entry, request);

	if (session->state != WRITE_SESSION_OPEN || !is_linked(session) || (entry && entry->staged < entry->count) ||
		(begins_entry && !client_check_window(session->link)) || !stage(session, request->ticket, request->bytes))
		return false;
	if (begins_entry) {
		ASSERT(!entry || entry->fill != FILL_UNIT);
		if (entry)
			entry->fill = FILL_CLOSED;
		entry = memory_new(sizeof *entry);
		entry->flight_max = request->is_chained ? FLIGHT_CHAINED : FLIGHT_OTHER;
		list_append(&session->entries, &entry->place);
	}
	entry->write = memory_grow(entry->write, &entry->capacity, entry->count + 1, sizeof *entry->write);
	entry->write[entry->count++] = (struct session_write){request->ticket, entry->commands.size, request->bytes.size,
		false};
	buffer_append(&entry->commands, request->bytes);
	entry->staged++;
	session->pending++;
	session->is_due = true;
	if (unit_number(request->unit) < unit_count(request->unit)) {
		entry->fill = FILL_UNIT;
	} else if (request->unit != 0 || entry->count == UNIT_COMMANDS_MAX || entry->commands.size >= ENTRY_SIZE) {
		entry->fill = FILL_CLOSED;
		write_session_flush(session);
	}
	return true;
}

/* ---- results ---- */

/* Marks the entries from this sequence number on, and those that have none. */
static void refuse_from(struct write_session *session, uint64_t sequence)
{
	if (session->state == WRITE_SESSION_OPEN)
		session->state = WRITE_SESSION_FAILED;
	LIST_EACH (place, &session->entries)
		if (entry_at(place)->sequence == 0 || entry_at(place)->sequence >= sequence)
			entry_at(place)->attempt = ATTEMPT_REFUSED;
	session->is_due = true;
}

void write_session_abandon(struct write_session *session)
{
	refuse_from(session, UINT64_MAX);
	session->state = WRITE_SESSION_ABANDONED;
}

static struct session_write *find(const struct write_session *session, uint64_t ticket, struct session_entry **out)
{
	LIST_EACH_OF (struct session_entry, entry, place, &session->entries) {
		if (ticket < entry->write[0].ticket || ticket > entry->write[entry->count - 1].ticket)
			continue;
		*out = entry;
		if (entry->returned < entry->count && entry->write[entry->returned].ticket == ticket)
			return &entry->write[entry->returned]; /* the usual case */
		for (size_t i = 0; i < entry->count; i++)
			if (entry->write[i].ticket == ticket)
				return &entry->write[i];
	}
	return NULL;
}

bool write_session_has(const struct write_session *session, uint64_t ticket)
{
	struct session_entry *entry;

	return find(session, ticket, &entry) != NULL;
}

static bool is_applied(enum error reason)
{
	return reason == OK || reason == ERROR_BAD_TEXT;
}

/* A result without a message means that the link has ended. */
static enum write_verdict judge(struct write_session *session, const struct session_entry *entry, struct client_fact *fact)
{
	bool is_refusal = !is_applied(fact->reason) && fact->reason != ERROR_INDETERMINATE;

	if (entry->attempt == ATTEMPT_REFUSED) {
		fact->reason = is_refusal ? fact->reason : ERROR_NOT_LEADER;
		return VERDICT_DELIVER;
	}
	if (!fact->message || (is_refusal && entry->attempt == ATTEMPT_REPEAT)) {
		if (session->state != WRITE_SESSION_ABANDONED)
			return fact->message ? VERDICT_MOVE : VERDICT_DROP;
		fact->reason = ERROR_INDETERMINATE;
	} else if (is_refusal && entry->sequence != 0) {
		refuse_from(session, entry->sequence);
	} else if (!is_applied(fact->reason)) {
		refuse_from(session, UINT64_MAX);
	}
	return VERDICT_DELIVER;
}

/* The report of a restore may overtake the results of earlier writes, and precedes those of later ones. */
static void extend_trail(struct write_session *session, uint64_t position)
{
	const struct id *history = &session->grant.history;
	struct write_trail *trail = &session->trail;

	note_restore(session);
	if ((trail->erased_at > 0 && position > trail->erased_at) ||
		(trail->position > 0 && !lineage_id_includes(history, &trail->history, trail->position))) {
		trail->breaks++;
		trail->erased_at = 0;
	}
	trail->history = *history;
	trail->position = position;
	trail->is_missing = false;
	note_restore(session);
}

bool write_session_is_undone(const struct write_session *session)
{
	return session->trail.is_missing || session->trail.erased_at > session->trail.position;
}

void write_session_note_history(struct write_session *session, const struct id *history)
{
	struct write_trail *trail = &session->trail;

	if (trail->position > 0 && !id_is_zero(history))
		trail->is_missing = !lineage_id_includes(history, &trail->history, trail->position);
}

enum write_verdict write_session_on_result(struct write_session *session, struct client_fact *fact)
{
	struct session_entry *entry = NULL;
	struct session_write *write = find(session, fact->ticket, &entry);
	enum write_verdict verdict;

	if (!write)
		return VERDICT_DELIVER;
	entry->returned++;
	verdict = write->is_answered ? VERDICT_DROP : judge(session, entry, fact);
	if (verdict == VERDICT_DELIVER) {
		write->is_answered = true;
		entry->answered++;
		session->pending--;
		if (is_applied(fact->reason))
			extend_trail(session, fact->position);
	}
	if (entry->answered == entry->count && entry->returned == entry->count) {
		if (is_applied(fact->reason) && &entry->place == session->entries.next)
			session->floor = entry->sequence;
		entry_free(entry);
		session->is_due = !list_is_empty(&session->entries);
	}
	return verdict;
}
