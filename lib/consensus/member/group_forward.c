/*
 * group_forward.c - forwards the entries of clients to the leader until their outcome is known; see client_sessions.h.
 *
 * An entry is in two lists: that of its session, and either `unsent` or `sent`. All are in order of arrival.
 */
#include "consensus/member/client_sessions.h"
#include "consensus/member/group_internal.h"

/* Which copies of an entry may reach the log. */
enum entry_copies {
	COPIES_NONE,
	COPIES_WATCHED, /* only ours, and we have applied every entry since we sent the first */
	COPIES_UNKNOWN
};

struct forwarded {
	struct list place, session_place;
	struct client_entry entry; /* its commands are in the payload */
	struct blob *payload;
	enum entry_copies copies;
	bool is_in_flight;         /* in `sent` */
	msec since;
	uint64_t growth; /* see group_memory.h */
};

static struct forwarded *at_place(struct list *place)
{
	return LIST_OF(place, struct forwarded, place);
}

/* Returns the session's entry after `previous`, or its first if that is NULL. NULL: there is none. */
static struct forwarded *next_of(const struct group *group, uint64_t session, const struct forwarded *previous)
{
	const struct list *head = number_table_get(&group->forwarding.by_session, session);
	struct list *next = !head ? NULL : previous ? previous->session_place.next : head->next;

	return next == head ? NULL : LIST_OF(next, struct forwarded, session_place);
}

static void forget(struct group *group, struct forwarded *one)
{
	struct forwarding *forwarding = &group->forwarding;
	uint64_t session = one->entry.seal.grant.session;

	if (one->is_in_flight)
		forwarding->sent_size -= blob_size(one->payload);
	group->memory.forwarded_growth -= one->growth;
	list_remove(&one->place);
	list_remove(&one->session_place);
	if (!next_of(group, session, NULL))
		memory_free(number_table_remove(&forwarding->by_session, session));
	blob_drop(one->payload);
	memory_free(one);
}

/* ---- outcomes ---- */

static struct group_fact *put_result(struct group *group, uint64_t ticket, enum error reason)
{
	struct group_fact *fact = group_tell(group, GROUP_RESULT);

	fact->ticket = ticket;
	fact->reason = reason;
	fact->lineage = *raft_lineage(group->raft);
	return fact;
}

/* Commands that only share the entry with an unsupported one can be retried. */
static void fail(struct group *group, struct forwarded *one, enum error reason)
{
	struct bytes rest = one->entry.commands, command;

	for (uint64_t ticket = one->entry.first_ticket; session_command_next(&rest, &command); ticket++)
		put_result(group, ticket,
			reason == ERROR_OLDER_MEMBER && group_can_send(group, command)
				? ERROR_GRACEFUL
				: group_memory_outcome(group, reason, command));
	forget(group, one);
}

/* Also ends the later entries of the link, which cannot be applied without this one. */
static void fail_from(struct group *group, struct forwarded *one, enum error reason)
{
	uint64_t owner = one->entry.owner;

	for (struct forwarded *next; one; one = next) {
		next = next_of(group, one->entry.seal.grant.session, one);
		if (one->entry.owner == owner)
			fail(group, one, reason);
	}
}

/* In an external group, the owner has the results. It already has the tickets that came with GROUP_APPLIED. */
static void succeed(struct group *group, struct forwarded *one, struct session_results known)
{
	for (uint32_t i = 0; i < one->entry.count; i++) {
		uint64_t ticket = one->entry.first_ticket + i;
		struct bytes result = {0};
		struct group_fact *fact;

		if (group->options.external && number_table_get(&group->asked, ticket))
			continue;
		fact = put_result(group, ticket, session_command_next(&known.results, &result) ? OK : ERROR_INDETERMINATE);
		fact->position = known.position + 1 + i;
		if (group->options.external && fact->reason == OK) {
			fact->kind = GROUP_REPEATED;
			group_ask(group, ticket, &(struct asked){.position = fact->position});
		} else if (result.size > 0) {
			fact->bytes = blob_copy(result);
			group_move_token(group, fact);
		}
	}
	forget(group, one);
}

/* Ends the entry if the replica shows its outcome, and returns whether it did. */
static bool resolve(struct group *group, struct forwarded *one)
{
	const struct session_seal *seal = &one->entry.seal;
	enum session_verdict verdict = SESSION_EXPIRED;
	struct session_results known = {0};

	if (id_equal(&seal->grant.history, raft_lineage(group->raft))) {
		if (group->restoring || group->ending.is_archiving || group->replica.index < seal->grant.session)
			return false;
		verdict = sessions_look(&group->replica.sessions, seal->grant.session, seal->sequence, &known);
	}
	if (verdict == SESSION_REPEATED && one->copies == COPIES_UNKNOWN)
		succeed(group, one, known);
	else if (verdict == SESSION_EXPIRED && one->copies != COPIES_UNKNOWN)
		fail(group, one, ERROR_GRACEFUL);
	else if (verdict != SESSION_NEW)
		fail(group, one, ERROR_INDETERMINATE);
	return verdict != SESSION_NEW;
}

/* Another member may have prepared an earlier copy differently. */
static bool is_copy(const struct group *group, const struct forwarded *one, const struct applied *applied)
{
	bool may_differ = one->entry.seal.is_repeat && group->replica.state.ops->prepare != NULL;

	return one->entry.seal.sequence == applied->command.sequence &&
		(may_differ ? one->entry.count == applied->command.count
			    : bytes_equal(one->entry.commands, applied->command.commands));
}

uint64_t group_forward_ticket(const struct group *group, const struct applied *applied)
{
	const struct forwarded *one = NULL;

	while ((one = next_of(group, applied->command.session, one)) != NULL)
		if (is_copy(group, one, applied))
			return one->entry.first_ticket;
	return 0;
}

void group_forward_applied(struct group *group, const struct applied *applied, uint64_t position)
{
	struct forwarding *forwarding = &group->forwarding;
	uint64_t session = applied->command.session;

	for (struct forwarded *one = next_of(group, session, NULL), *next; one; one = next) {
		next = next_of(group, session, one);
		if (one->entry.seal.sequence != applied->command.sequence)
			continue;
		if (&one->place == forwarding->sent.next)
			forwarding->timeout_at = group->now + group->handle.retry;
		if (is_copy(group, one, applied))
			succeed(group, one, (struct session_results){applied->results, position});
		else
			fail(group, one, ERROR_INDETERMINATE);
	}
}

/* ---- sending ---- */

static bool awaits_leader(const struct group *group)
{
	return !list_is_empty(&group->forwarding.sent) || group->spares.opening > 0;
}

void group_forward_again(struct group *group)
{
	struct forwarding *forwarding = &group->forwarding;

	while (!list_is_empty(&forwarding->sent)) {
		struct list *last = forwarding->sent.prev;

		at_place(last)->is_in_flight = false;
		list_remove(last);
		list_append(forwarding->unsent.next, last); /* inserts it at the front */
	}
	forwarding->sent_size = group->spares.opening = 0;
	forwarding->again_at = MSEC_NEVER;
}

void group_forward_skipped(struct group *group)
{
	group_forward_again(group);
	LIST_EACH_SAFE (place, after, &group->forwarding.unsent) {
		if (at_place(place)->copies == COPIES_WATCHED)
			at_place(place)->copies = COPIES_UNKNOWN;
		(void)resolve(group, at_place(place));
	}
}

static void send_one(struct group *group, struct forwarded *one)
{
	if (!group_can_send_entry(group, blob_bytes(one->payload))) {
		bool is_refusal = one->copies == COPIES_NONE || one->entry.seal.is_repeat;

		fail_from(group, one, is_refusal ? ERROR_OLDER_MEMBER : ERROR_INDETERMINATE);
		return;
	}
	if (one->copies == COPIES_NONE)
		one->copies = COPIES_WATCHED;
	one->is_in_flight = true;
	list_move(&group->forwarding.sent, &one->place);
	group->forwarding.sent_size += blob_size(one->payload);
	(void)group_submit(group, &(struct sending){ENTRY_COMMANDS, one->entry.count, blob_keep(one->payload)});
}

/*
 * The first unsent entry that need not wait for the snapshot or for memory. The entries of one session keep their order.
 * While one entry waits for memory, only small ones pass it.
 */
static struct forwarded *next_to_send(struct group *group)
{
	size_t size_max = SIZE_MAX;

	LIST_EACH_OF (struct forwarded, one, place, &group->forwarding.unsent) {
		size_t size = blob_size(one->payload);

		if (size > size_max || group_memory_delays(group, size) ||
			(&one->place != group->forwarding.unsent.next &&
				one != next_of(group, one->entry.seal.grant.session, NULL)))
			continue;
		if (size <= GROUP_UNPACED_MAX || group_flow_may_propose(group, size))
			return one;
		size_max = GROUP_UNPACED_MAX;
	}
	return NULL;
}

bool group_forward_send(struct group *group)
{
	struct forwarding *forwarding = &group->forwarding;
	bool moved = false;

	if (!group_may_propose(group))
		return false;
	if (!awaits_leader(group))
		forwarding->timeout_at = group->now + group->handle.retry;
	for (struct forwarded *one; forwarding->sent_size < HANDLE_SIZE_MAX && (one = next_to_send(group)) != NULL;) {
		if (!resolve(group, one))
			send_one(group, one);
		moved = true;
	}
	return group_spares_send(group, moved) || moved;
}

/* ---- time ---- */

static struct forwarded *oldest_refusable(const struct group *group)
{
	LIST_EACH (place, &group->forwarding.unsent)
		if (at_place(place)->copies == COPIES_NONE)
			return at_place(place);
	return NULL;
}

void group_forward_refuse(struct group *group, msec before, enum error reason)
{
	struct forwarded *one;

	while ((one = oldest_refusable(group)) != NULL && one->since < before)
		fail_from(group, one, reason);
}

msec group_forward_waiting_since(const struct group *group)
{
	const struct forwarded *one = oldest_refusable(group);

	return msec_min(one ? one->since : MSEC_NEVER, group->spares.demand_since);
}

msec group_forward_deadline(const struct group *group)
{
	return msec_min(group->forwarding.again_at, awaits_leader(group) ? group->forwarding.timeout_at : MSEC_NEVER);
}

void group_forward_init(struct group *group)
{
	list_init(&group->forwarding.unsent);
	list_init(&group->forwarding.sent);
	group->forwarding.again_at = group->spares.demand_since = MSEC_NEVER;
	group->spares.nonce = group->handle.nonce;
}

void group_forward_fini(struct group *group)
{
	group_forward_again(group);
	LIST_EACH_SAFE (place, after, &group->forwarding.unsent)
		forget(group, at_place(place));
	number_table_fini(&group->forwarding.by_session);
	group_spares_clear(group);
}

/* ---- requests ---- */

static bool has_predecessor(const struct group *group, const struct client_entry *entry)
{
	const struct session_seal *seal = &entry->seal;
	const struct forwarded *one = NULL;

	if (seal->floor + 1 == seal->sequence ||
		sessions_last(&group->replica.sessions, seal->grant.session) + 1 >= seal->sequence)
		return true;
	while ((one = next_of(group, seal->grant.session, one)) != NULL)
		if (one->entry.owner == entry->owner && one->entry.seal.sequence + 1 == seal->sequence)
			return true;
	return false;
}

static struct forwarded *add(struct group *group, const struct client_entry *entry)
{
	const struct session_seal *seal = &entry->seal;
	struct session_command head = {seal->grant.session, seal->sequence, seal->floor, .count = entry->count};
	struct list *of_session = number_table_get(&group->forwarding.by_session, head.session);
	struct forwarded *one = memory_new(sizeof *one);
	struct buffer payload = {0};

	if (!of_session) {
		of_session = memory_new(sizeof *of_session);
		list_init(of_session);
		number_table_put(&group->forwarding.by_session, head.session, of_session);
	}
	session_command_encode_head(&head, entry->commands.size, &payload);
	*one = (struct forwarded){.entry = *entry,
		.payload = blob_new(0, payload.size + entry->commands.size),
		.copies = seal->is_repeat ? COPIES_UNKNOWN : COPIES_NONE,
		.since = group->now};
	memcpy(one->payload->data, payload.data, payload.size);
	one->entry.commands.data = memcpy(one->payload->data + payload.size, entry->commands.data, entry->commands.size);
	one->payload->end += payload.size + entry->commands.size;
	buffer_fini(&payload);
	list_append(of_session, &one->session_place);
	list_append(&group->forwarding.unsent, &one->place);
	return one;
}

enum error client_sessions_refusal(const struct group *group, msec waited)
{
	if (group->options.observers_read && group->options.preference == PREFER_OBSERVER)
		return group->observes == OBSERVES_TO_READ ? ERROR_NOT_ALLOWED : ERROR_GRACEFUL;
	if (group->halted || group->left)
		return ERROR_GRACEFUL;
	return group_redirects(group) ? ERROR_FROZEN : group_late_refusal(group, waited);
}

void client_sessions_propose(struct group *group, msec now, const struct client_entry *entry)
{
	enum error refusal = group_has_lineage(group) ? client_sessions_refusal(group, 0) : ERROR_NOT_LEADER;
	struct forwarded *one;
	struct client_entry prepared = *entry;
	struct buffer room = {0};
	enum error objection;
	uint64_t growth = group_memory_growth_of_all(group, entry->commands);

	ASSERT(entry->count > 0 && entry->count <= HANDLE_BATCH_COMMANDS);
	ASSERT(entry->seal.grant.session != 0 && entry->seal.floor < entry->seal.sequence);
	group->now = now;
	group->dirty = true;
	objection = group_prepare_all(group, &prepared.commands, &room);
	if (objection == OK && !entry->seal.is_repeat && growth > group_memory_room(group) &&
		!group_shrink_admit(group, entry->count, entry->commands.size))
		objection = ERROR_NO_CAPACITY;
	one = add(group, &prepared);
	one->growth = growth;
	group->memory.forwarded_growth += growth;
	buffer_fini(&room);
	if (refusal != OK)
		fail(group, one, refusal);
	else if (!resolve(group, one) && (objection != OK || !has_predecessor(group, entry)))
		fail(group, one, objection != OK ? objection : ERROR_GRACEFUL);
}

void client_sessions_cancel(struct group *group, uint64_t session, uint64_t owner)
{
	struct forwarded *one = next_of(group, session, NULL);

	while (one && one->entry.owner != owner)
		one = next_of(group, session, one);
	if (!one)
		return;
	fail_from(group, one, ERROR_INDETERMINATE);
	group->dirty = true;
}
