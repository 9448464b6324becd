/*
 * handle.c - see handle.h.
 *
 * A batch is the payload of its entry from the start. Commands are written after some headroom, and the head is put in
 * front of them when the entry gets its sequence number. From then on the payload changes only in handle_void, so an entry that is
 * sent twice is the same both times, or lacks what has no meaning any more. Whichever comes first is carried out.
 */
#include "consensus/member/handle.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "consensus/state/log_origins.h"
#include "core/wire/cbor.h"

#include <string.h>

/* Each entry costs every member a message and often a sync, so a batch that can still grow waits for this many bytes. */
#define GROWING_SIZE_MIN (HANDLE_BATCH_SIZE / 2)

struct command_batch {
	struct list node;
	uint64_t sequence;       /* 0: still being filled */
	bool is_sent;            /* to the present leader */
	struct blob *payload;
	struct blob *first;      /* as it was sent before some commands were voided; NULL: it is the same */
	size_t size;             /* of its commands */
	uint64_t *ticket;        /* [count] */
	size_t count;
	size_t capacity;
	struct buffer withheld;  /* a byte for each command, not 0 if handle_withhold voided it; may be shorter than count */
	msec since;              /* when its first command came */
};

static struct command_batch *batch_of(struct list *node)
{
	return LIST_OF(node, struct command_batch, node);
}

static struct command_batch *batch_new(msec now, size_t size)
{
	struct command_batch *batch = memory_new(sizeof *batch);

	batch->payload = blob_new(SESSION_COMMAND_HEAD_MAX, size);
	batch->since = now;
	return batch;
}

static void batch_free(struct command_batch *batch)
{
	list_remove(&batch->node);
	blob_drop(batch->payload);
	blob_drop(batch->first);
	memory_free(batch->ticket);
	buffer_fini(&batch->withheld);
	memory_free(batch);
}

void handle_init(struct handle *handle, uint64_t nonce, msec retry)
{
	*handle = (struct handle){.nonce = nonce, .retry = retry, .again_at = MSEC_NEVER};
	list_init(&handle->batches);
}

void handle_fini(struct handle *handle)
{
	struct handle_outcome outcome;

	LIST_EACH_SAFE(node, after, &handle->batches)
		batch_free(batch_of(node));
	while (handle_next_outcome(handle, &outcome))
		blob_drop(outcome.result);
	queue_fini(&handle->outcomes);
}

bool handle_has_room(const struct handle *handle)
{
	return handle->commands < HANDLE_COMMANDS_MAX && handle->size < HANDLE_SIZE_MAX;
}

bool handle_begin_unit(struct handle *handle, size_t count, size_t size)
{
	ASSERT(count <= HANDLE_BATCH_COMMANDS && size <= HANDLE_BATCH_SIZE);
	handle->starts_batch = handle->commands + count <= HANDLE_COMMANDS_MAX && handle->size + size <= HANDLE_SIZE_MAX;
	return handle->starts_batch;
}

/* The batch that takes a command of so many bytes, head included. */
static struct command_batch *batch_for(struct handle *handle, msec now, size_t size)
{
	struct command_batch *last = list_is_empty(&handle->batches) ? NULL : batch_of(handle->batches.prev);

	if (last != NULL && !handle->starts_batch && last->sequence == 0 && last->count < HANDLE_BATCH_COMMANDS
		&& last->size + size <= HANDLE_BATCH_SIZE)
		return last;
	handle->starts_batch = false;
	last = batch_new(now, size < 256 ? 256 : size);
	list_append(&handle->batches, &last->node);
	return last;
}

static void write(struct command_batch *batch, struct bytes data)
{
	struct blob *payload = batch->payload;
	size_t wanted = blob_size(payload) + data.size;

	if (payload->start + wanted > payload->capacity)
		payload = batch->payload = blob_grow(payload, u64_max(wanted, u64_min(2 * wanted, HANDLE_BATCH_SIZE)));
	if (data.size > 0)
		memcpy(payload->data + payload->end, data.data, data.size);
	payload->end += data.size;
}

void handle_propose(struct handle *handle, msec now, uint64_t ticket, struct bytes command)
{
	uint8_t head[CBOR_HEAD_MAX];
	size_t head_size = cbor_bytes_head(head, command.size);
	struct command_batch *batch = batch_for(handle, now, head_size + command.size);

	ASSERT(ticket != 0);
	ASSERT(handle_has_room(handle));
	write(batch, bytes_of(head, head_size));
	write(batch, command);
	batch->ticket = memory_grow(batch->ticket, &batch->capacity, batch->count + 1, sizeof *batch->ticket);
	batch->ticket[batch->count++] = ticket;
	batch->size += head_size + command.size;
	handle->commands++;
	handle->size += head_size + command.size;
	handle->was_full = handle->was_full || !handle_has_room(handle);
}

static struct bytes commands_of(const struct command_batch *batch, const struct blob *payload)
{
	return bytes_of(payload->data + payload->end - batch->size, batch->size);
}

/* The commands to void: those with a ticket, or those that match a predicate. */
struct selection {
	uint64_t ticket;
	bool (*matches)(const void *context, struct bytes command);
	const void *context;
};

static bool is_selected(const struct selection *selection, uint64_t ticket, struct bytes command)
{
	return selection->matches != NULL ? selection->matches(selection->context, command) : ticket == selection->ticket;
}

static bool has_selected(const struct command_batch *batch, const struct selection *selection)
{
	struct bytes rest = commands_of(batch, batch->payload), command;

	for (size_t i = 0; i < batch->count && session_command_next(&rest, &command); i++)
		if (is_selected(selection, batch->ticket[i], command))
			return true;
	return false;
}

static void mark_withheld(struct command_batch *batch, size_t number)
{
	while (batch->withheld.size <= number)
		buffer_append(&batch->withheld, bytes_of("", 1));
	batch->withheld.data[number] = 1;
}

static bool is_marked_withheld(const struct command_batch *batch, size_t number)
{
	return number < batch->withheld.size && batch->withheld.data[number] != 0;
}

/* A copy that was sent earlier may have reached the log, so the command as it was applied decides. */
static bool was_withheld(const struct command_batch *batch, size_t number, struct bytes applied)
{
	if (!is_marked_withheld(batch, number))
		return false;
	for (size_t i = 0; i < applied.size; i++)
		if (applied.data[i] != 0)
			return false;
	return true;
}

/* What was sent may be in somebody's log: it stays as it is, and a copy changes. */
static void void_commands(struct command_batch *batch, const struct selection *selection)
{
	struct bytes rest, command;

	if (!has_selected(batch, selection))
		return;
	if (batch->sequence != 0) {
		struct blob *copy = blob_copy(blob_bytes(batch->payload));

		if (batch->first != NULL)
			blob_drop(batch->payload);
		else
			batch->first = batch->payload;
		batch->payload = copy;
	}
	rest = commands_of(batch, batch->payload);
	for (size_t i = 0; i < batch->count && session_command_next(&rest, &command); i++) {
		if (!is_selected(selection, batch->ticket[i], command))
			continue;
		memset(batch->payload->data + (command.data - batch->payload->data), 0, command.size);
		if (selection->matches != NULL)
			mark_withheld(batch, i);
	}
}

void handle_void(struct handle *handle, uint64_t ticket)
{
	LIST_EACH(node, &handle->batches)
		void_commands(batch_of(node), &(struct selection){.ticket = ticket});
}

void handle_withhold(struct handle *handle, bool (*matches)(const void *context, struct bytes command), const void *context)
{
	LIST_EACH(node, &handle->batches)
		void_commands(batch_of(node), &(struct selection){.matches = matches, .context = context});
}

/* Gives a batch its sequence number. */
static void seal(struct handle *handle, struct command_batch *batch)
{
	struct session_command command = {.session = handle->session, .count = (uint32_t)batch->count};
	struct blob *payload = batch->payload;
	struct buffer head = {0};

	ASSERT(batch->count > 0 && batch->size == blob_size(payload));
	command.sequence = batch->sequence = ++handle->sequence;
	command.floor = command.sequence - 1 - handle->flight;
	session_command_encode_head(&command, batch->size, &head);
	ASSERT(head.size <= payload->start);
	payload->start -= (uint32_t)head.size;
	memcpy(payload->data + payload->start, head.data, head.size);
	buffer_fini(&head);
	handle->flight++;
}

/* The session that the batch was sealed for is gone: it may be filled further, and is sealed anew. */
static void unseal(struct handle *handle, struct command_batch *batch)
{
	struct blob *old = batch->payload;

	ASSERT(batch->sequence != 0 && handle->flight > 0);
	batch->payload = blob_new(SESSION_COMMAND_HEAD_MAX, batch->size);
	write(batch, commands_of(batch, old));
	blob_drop(old);
	blob_drop(batch->first);
	batch->first = NULL;
	batch->sequence = 0;
	batch->is_sent = false;
	handle->flight--;
}

static bool may_go(const struct handle *handle, const struct command_batch *batch)
{
	size_t size_min = &batch->node == handle->batches.prev ? GROWING_SIZE_MIN : HANDLE_LARGE_SIZE;

	if (handle->flight < HANDLE_FLIGHT_SMALL)
		return true;
	return handle->flight < HANDLE_FLIGHT_MAX && (batch->count >= HANDLE_LARGE_COMMANDS || batch->size >= size_min);
}

/* The batch to send next, sealed; NULL: none. Batches that were never sent come after all that were. */
static struct command_batch *next_batch(struct handle *handle)
{
	LIST_EACH_OF (struct command_batch, batch, node, &handle->batches) {
		if (batch->is_sent)
			continue;
		if (batch->sequence == 0 && !may_go(handle, batch))
			return NULL;
		if (batch->sequence == 0)
			seal(handle, batch);
		return batch;
	}
	return NULL;
}

size_t handle_sent_size(const struct handle *handle)
{
	size_t size = 0;

	LIST_EACH_OF (const struct command_batch, batch, node, &handle->batches) {
		if (!batch->is_sent)
			break;
		size += batch->size;
	}
	return size;
}

size_t handle_next_size(const struct handle *handle)
{
	LIST_EACH_OF (const struct command_batch, batch, node, &handle->batches)
		if (!batch->is_sent)
			return handle->session != 0 && (batch->sequence != 0 || may_go(handle, batch)) ? batch->size : 0;
	return 0;
}

static struct blob *opening(const struct handle *handle)
{
	struct buffer buffer = {0};

	log_origins_encode_nonce(handle->nonce, &buffer);
	return blob_from_buffer(&buffer);
}

bool handle_next(struct handle *handle, msec now, struct sending *out)
{
	struct command_batch *batch;

	if (list_is_empty(&handle->batches) || handle->opening)
		return false;
	if (handle->session == 0) {
		*out = (struct sending){ENTRY_SESSION_OPEN, 0, opening(handle)};
		handle->opening = true;
		handle->again_at = now + handle->retry;
		return true;
	}
	batch = next_batch(handle);
	if (batch == NULL)
		return false;
	batch->is_sent = true;
	*out = (struct sending){ENTRY_COMMANDS, (uint32_t)batch->count, blob_keep(batch->payload)};
	if (handle->again_at == MSEC_NEVER)
		handle->again_at = now + handle->retry;
	return true;
}

void handle_again(struct handle *handle)
{
	handle->again_at = MSEC_NEVER;
	handle->opening = false;
	LIST_EACH_OF (struct command_batch, batch, node, &handle->batches) {
		if (batch->sequence == 0)
			break;
		batch->is_sent = false;
	}
}

void handle_again_at(struct handle *handle, msec at)
{
	handle->again_at = msec_min(handle->again_at, at);
}

void handle_tick(struct handle *handle, msec now)
{
	if (now >= handle->again_at)
		handle_again(handle);
}

msec handle_deadline(const struct handle *handle)
{
	return handle->again_at;
}

/* ---- outcomes ---- */

static void tell(struct handle *handle, const struct handle_outcome *outcome)
{
	*(struct handle_outcome *)queue_put(&handle->outcomes, sizeof *outcome) = *outcome;
}

bool handle_next_outcome(struct handle *handle, struct handle_outcome *out)
{
	return queue_take(&handle->outcomes, out, sizeof *out);
}

static void forget(struct handle *handle, struct command_batch *batch)
{
	ASSERT(handle->commands >= batch->count && handle->size >= batch->size);
	if (batch->sequence != 0)
		handle->flight--;
	handle->commands -= batch->count;
	handle->size -= batch->size;
	batch_free(batch);
}

static void fail(struct handle *handle, struct command_batch *batch, enum error reason)
{
	for (size_t i = 0; i < batch->count; i++)
		tell(handle, &(struct handle_outcome){.ticket = batch->ticket[i], .reason = reason});
	forget(handle, batch);
}

/* commands: as they were applied; empty if it is not known which copy of the batch was. */
static void succeed(struct handle *handle, struct command_batch *batch, struct bytes commands, struct session_results known)
{
	for (size_t i = 0; i < batch->count; i++) {
		struct handle_outcome outcome = {.ticket = batch->ticket[i], .position = known.position + 1 + i};
		struct bytes command = {0}, result = {0};
		bool has_command = session_command_next(&commands, &command);
		bool has_result = session_command_next(&known.results, &result) && result.size > 0;

		if (was_withheld(batch, i, command))
			outcome = (struct handle_outcome){.ticket = batch->ticket[i],
				.reason = has_command ? ERROR_OLDER_MEMBER : ERROR_INDETERMINATE};
		else if (has_result)
			outcome.result = blob_copy(result);
		tell(handle, &outcome);
	}
	forget(handle, batch);
}

/* ---- applied entries ---- */

static struct command_batch *oldest(const struct handle *handle)
{
	return list_is_empty(&handle->batches) ? NULL : batch_of(handle->batches.next);
}

/* The replica does not know our session, so nothing that is in flight can be carried out any more. */
static void lose_session(struct handle *handle)
{
	LIST_EACH(node, &handle->batches) {
		if (batch_of(node)->sequence != 0)
			unseal(handle, batch_of(node));
	}
	handle->session = handle->sequence = 0;
	handle->opening = false;
	handle->again_at = MSEC_NEVER;
	/* An earlier SESSION_OPEN may still be applied. It must not be taken for one that we send from now on. */
	handle->nonce++;
}

void handle_opened(struct handle *handle, uint64_t index, struct bytes payload)
{
	struct blob *ours;

	if (handle->session != 0)
		return;
	ours = opening(handle);
	if (bytes_equal(blob_bytes(ours), payload)) {
		handle->session = index;
		handle->opening = false;
		handle->again_at = MSEC_NEVER;
	}
	blob_drop(ours);
}

static bool is_ours(const struct handle *handle, const struct applied *applied)
{
	return applied->has_commands && handle->session != 0 && applied->command.session == handle->session;
}

/*
 * The batch that this entry carries out, if its sequence is applied here for the first time. NULL: it is an old one. A
 * member that begins anew in its lineage sees entries again that it answered long ago.
 */
static struct command_batch *batch_applied(const struct handle *handle, const struct applied *applied)
{
	struct command_batch *batch = oldest(handle);

	if (!is_ours(handle, applied) || applied->refused || applied->verdict != SESSION_NEW)
		return NULL;
	if (batch == NULL || batch->sequence == 0 || applied->command.sequence != batch->sequence)
		return NULL;   /* a later one: after a rollback, a snapshot has given the id of our session to another member */
	return batch;
}

/* Every member sees our session in the log, and could propose something else under our next sequence. */
static bool carries(const struct applied *applied, const struct command_batch *batch)
{
	return bytes_equal(applied->command.commands, commands_of(batch, batch->payload)) ||
		(batch->first != NULL && bytes_equal(applied->command.commands, commands_of(batch, batch->first)));
}

const uint64_t *handle_tickets(const struct handle *handle, const struct applied *applied)
{
	const struct command_batch *batch = batch_applied(handle, applied);

	return batch != NULL && carries(applied, batch) ? batch->ticket : NULL;
}

bool handle_was_withheld(const struct handle *handle, size_t number, struct bytes command)
{
	const struct command_batch *batch = oldest(handle);

	return batch != NULL && was_withheld(batch, number, command);
}

void handle_applied(struct handle *handle, msec now, const struct applied *applied, uint64_t position)
{
	struct command_batch *batch = batch_applied(handle, applied);

	if (!is_ours(handle, applied))
		return;
	if (applied->refused) {
		handle_again_at(handle, now + handle->retry);
	} else if (batch != NULL) {
		if (carries(applied, batch))
			succeed(handle, batch, applied->command.commands,
				(struct session_results){.results = applied->results, .position = position});
		else
			fail(handle, batch, ERROR_INDETERMINATE);   /* its sequence is used up: it is never carried out */
		handle->again_at = handle->flight > 0 ? now + handle->retry : MSEC_NEVER;
	} else if (applied->verdict == SESSION_NEW && applied->command.sequence > handle->sequence - handle->flight) {
		lose_session(handle);   /* somebody else used our session: our next entry would count as done already */
	} else if (applied->verdict == SESSION_GAP) {
		handle_again_at(handle, now + handle->retry / 8);
	} else if (applied->verdict == SESSION_EXPIRED) {
		lose_session(handle);
	}
}

void handle_sessions_changed(struct handle *handle, const struct sessions *sessions)
{
	if (handle->session != 0 && sessions_used(sessions, handle->session) == 0)
		lose_session(handle);
}

void handle_restored(struct handle *handle, const struct sessions *sessions)
{
	uint64_t last = sessions_last(sessions, handle->session);

	if (handle->session == 0)
		return;
	/* After a rollback, the snapshot can lack entries of our session, or have another member's session under its id. */
	if (sessions_used(sessions, handle->session) != 0 && (last < handle->sequence - handle->flight || last > handle->sequence)) {
		handle_reborn(handle, false);
		return;
	}
	LIST_EACH_SAFE(node, after, &handle->batches) {
		struct command_batch *batch = batch_of(node);
		struct session_results known;
		enum session_verdict verdict;

		if (batch->sequence == 0)
			break;
		verdict = sessions_look(sessions, handle->session, batch->sequence, &known);
		if (verdict == SESSION_REPEATED)
			succeed(handle, batch, batch->first == NULL ? commands_of(batch, batch->payload) : (struct bytes){0}, known);
		else if (verdict != SESSION_NEW)
			fail(handle, batch, ERROR_INDETERMINATE);
	}
	if (sessions_used(sessions, handle->session) == 0)
		lose_session(handle);
	else
		handle_again(handle);
}

void handle_reborn(struct handle *handle, bool is_complete)
{
	LIST_EACH_SAFE(node, after, &handle->batches) {
		if (!is_complete && batch_of(node)->sequence != 0)
			fail(handle, batch_of(node), ERROR_INDETERMINATE);
	}
	lose_session(handle);
}

void handle_refuse(struct handle *handle, msec before, enum error reason)
{
	if (handle_waiting_since(handle) >= before)
		return;
	LIST_EACH_SAFE(node, after, &handle->batches) {
		if (batch_of(node)->sequence == 0)
			fail(handle, batch_of(node), reason);
	}
}

msec handle_waiting_since(const struct handle *handle)
{
	LIST_EACH(node, &handle->batches) {
		if (batch_of(node)->sequence == 0)
			return batch_of(node)->since;
	}
	return MSEC_NEVER;
}

bool handle_told_room(struct handle *handle)
{
	bool tells = handle->was_full && handle_has_room(handle);

	if (tells)
		handle->was_full = false;
	return tells;
}

void handle_check(const struct handle *handle)
{
	size_t flight = 0, commands = 0, size = 0;
	bool is_filling = false;

	LIST_EACH_OF (const struct command_batch, batch, node, &handle->batches) {
		ASSERT(batch->count > 0 && batch->payload != NULL);
		ASSERT(!(is_filling && batch->sequence != 0));   /* those in flight come first */
		is_filling = batch->sequence == 0;
		if (!is_filling) {
			ASSERT(handle->session != 0);
			flight++;
			ASSERT(batch->sequence == handle->sequence - handle->flight + flight);
		}
		commands += batch->count;
		size += batch->size;
	}
	ASSERT(flight == handle->flight && flight <= HANDLE_FLIGHT_MAX);
	ASSERT(commands == handle->commands && size == handle->size);
}
