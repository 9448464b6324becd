/*
 * serve_follow.c - clients that follow a group: each walks through the group's history at its own pace.
 *
 *      group --- APPLIED, CHANGED ---> history   [ . . . . . . . . . ]
 *                                                    ^ follow      ^ follow
 *
 * A follow is only a number in the history, so a slow one costs nothing. It is sent at most FOLLOW_AHEAD_MAX bytes
 * beyond what it has acknowledged. If the event that it needs next is gone, it is told to begin with the state
 * (RESET). A plain log is its own state: there, records that are gone from the history are read from the state, and
 * nothing is missed except what a base stands for (log_base.h).
 *
 * Clients get new events round-robin, FOLLOW_SLICE clients in a millisecond. So a write waits for one slice instead of the whole
 * fan-out, and the events of several writes share a packet. This changes only when events are sent: a client gets its turn at
 * once before any reply, before its link is closed, before the history is cleared, and if more than FOLLOW_DEFERRED_MAX bytes
 * would wait. That limit slows down writers that outrun the fan-out, and FOLLOW_AHEAD_MAX has room for it.
 * A slice must take well under its millisecond. Otherwise the slices run back to back, and writes wait for the processor.
 *
 * A follow of changes with a prefix is parked while it is up to date: it waits in an index of prefixes, and its number is not
 * advanced. The first change that may concern it wakes it. So a write costs nothing for the watchers of other keys.
 *
 * A follow of a plain log with a filter that is not empty requests origins. Each record is then sent as a change, in the form of
 * log_origin_encode.
 */
#include "consensus/service/groups_internal.h"

#include "consensus/state/log_origins.h"
#include "consensus/state/log_state.h"
#include "consensus/service/client_limits.h"
#include "core/base/minmax.h"
#include "core/wire/cbor.h"

#define STATUS_EVERY 100   /* msec */
#define KEPT_AT_ONCE 256   /* records read from a state */
#define EVENT_OVERHEAD 4   /* a queued short event takes about this many times its size */

/* ---- parked follows ---- */

static struct follow *follow_of(struct list *node)
{
	return LIST_OF(node, struct follow, entry.place);
}

/*
 * A change is an array whose second item is the key, as bytes or as text. Returns false for a change without a key, such as a
 * clear, which concerns every key.
 */
static bool key_of(struct bytes change, struct bytes *key)
{
	struct cbor in;

	cbor_init_list(&in, change, SIZE_MAX);
	cbor_skip(&in);
	if (cbor_peek(&in) == CBOR_BYTES)
		*key = cbor_bytes(&in);
	else if (cbor_peek(&in) == CBOR_TEXT)
		*key = cbor_text(&in);
	else
		return false;
	return true;
}

/* The changes of a command come after its record, so a record completes its position only for a follow of the log. */
static void pass_event(struct follow *follow, const struct history_event *event)
{
	follow->position = event->position + (follow->what == FOLLOW_LOG && event->kind == EVENT_RECORD);
}

static void park_if_idle(struct hosted *hosted, struct follow *follow)
{
	if (follow->what == FOLLOW_LOG || blob_size(follow->filter) == 0 || follow->lost || follow->next < hosted->history.next)
		return;
	follow->is_parked = true;
	list_remove(&follow->entry.place);
	prefix_index_add(&hosted->parked, &follow->entry, blob_bytes(follow->filter));
}

/* Wakes the follows that a change may concern, before it enters the history. change: NULL wakes all. */
static void wake(struct hosted *hosted, const struct blob *change)
{
	const struct history *history = &hosted->history;
	struct list *last = hosted->follows.prev;
	struct bytes key;

	if (hosted->parked.depth == 0)   /* no follow was ever parked */
		return;
	if (change && key_of(blob_bytes(change), &key))
		prefix_index_take(&hosted->parked, key, &hosted->follows);
	else
		prefix_index_take_all(&hosted->parked, &hosted->follows);
	for (struct list *node = last->next; node != &hosted->follows; node = node->next) {
		struct follow *follow = follow_of(node);

		if (follow->next < history->next && history->first < history->next)
			pass_event(follow, history_at(history, history->next - 1));
		else if (follow->next < history->next)
			follow->position = history->floor;
		follow->next = history->next;
		follow->pumped = hosted->fanout.settled;
		follow->is_parked = false;
	}
}

/* ---- turns ---- */

static void follow_pump(struct served *served, struct outbox *out);

static bool is_deferred(const struct follow *follow)
{
	return !follow->is_parked && follow->pumped < follow->served->hosted->fanout.settled;
}

/* Returns the follow that has waited longest for its turn, or NULL. */
static struct follow *first_deferred(const struct hosted *hosted)
{
	struct follow *first = list_is_empty(&hosted->follows) ? NULL : follow_of(hosted->follows.next);

	return first && is_deferred(first) ? first : NULL;
}

static void limit_deferred(struct hosted *hosted, uint64_t bytes_max, struct outbox *out)
{
	const struct follow *follow;

	while ((follow = first_deferred(hosted)) != NULL && hosted->fanout.added - follow->pumped > bytes_max)
		follow_pump(follow->served, out);
}

static void pump_slice(struct hosted *hosted, msec now, struct outbox *out)
{
	struct fanout *fanout = &hosted->fanout;
	const struct follow *follow;

	if (fanout->slice_at != now)
		fanout->slice_clients = 0;
	fanout->slice_at = now;
	for (; fanout->slice_clients < FOLLOW_SLICE && (follow = first_deferred(hosted)) != NULL; fanout->slice_clients++)
		follow_pump(follow->served, out);
}

void follow_flush(struct served *served, struct outbox *out)
{
	for (size_t i = 0; i < served->follow_count; i++)
		if (is_deferred(&served->follow[i]))
			follow_pump(served, out);
}

void follow_flush_all(struct hosted *hosted, struct outbox *out)
{
	limit_deferred(hosted, 0, out);
}

/* ---- the history ---- */

static void add(struct hosted *hosted, enum client_event kind, const struct group_fact *fact, struct outbox *out)
{
	struct history_event event = {.kind = kind, .position = fact->position, .term = fact->term,
		.bytes = fact->bytes ? blob_bytes(fact->bytes) : bytes_of(NULL, 0), .owner = fact->bytes};

	hosted->written += history_event_size(&event);
	hosted->fanout.added += history_event_size(&event);
	limit_deferred(hosted, FOLLOW_DEFERRED_MAX, out);
	if (kind == EVENT_CHANGE && fact->bytes)
		wake(hosted, fact->bytes);
	history_add(&hosted->history, &event);
}

/* The state was replaced by another, and nothing up to `floor` was told to anybody. */
static void begin_anew(struct hosted *hosted, uint64_t floor, struct outbox *out)
{
	follow_flush_all(hosted, out);
	wake(hosted, NULL);
	history_clear(&hosted->history, floor);
	hosted->written += group_memory_use(hosted->group).state;
	hosted->fanout.added++;
	LIST_EACH(node, &hosted->follows) {
		follow_of(node)->lost = true;
		follow_of(node)->is_anew = follow_of(node)->is_anew || floor == 0;
	}
}

void follow_note(struct hosted *hosted, const struct group_fact *fact, struct outbox *out)
{
	switch (fact->kind) {
	case GROUP_APPLIED:
		add(hosted, EVENT_RECORD, fact, out);
		break;
	case GROUP_CHANGED:
		if (fact->bytes && bytes_equal(blob_bytes(fact->bytes), STATE_CHANGE_RESET))
			begin_anew(hosted, fact->position, out);
		else
			add(hosted, EVENT_CHANGE, fact, out);
		break;
	case GROUP_RESTORED:
		begin_anew(hosted, fact->position, out);
		break;
	case GROUP_DISSOLVED:
	case GROUP_DIVERGED:
		begin_anew(hosted, 0, out);
		hosted->status_changed = true;
		break;
	case GROUP_LEADER:
	case GROUP_ONLINE:
	case GROUP_OFFLINE:
	case GROUP_VOTERS:
	case GROUP_BOOTSTRAPPED:
	case GROUP_SPLIT:
	case GROUP_CONFLICT:
	case GROUP_LEFT:
	case GROUP_EXCLUDED:
	case GROUP_GATE_OPENED:
	case GROUP_SETTINGS:
	case GROUP_HALTED:
		hosted->status_changed = true;
		break;
	case GROUP_RESULT:
	case GROUP_ANSWER:
	case GROUP_QUESTION:
	case GROUP_REPEATED:
	case GROUP_ROOM:
	case GROUP_MESSAGE:
	case GROUP_ARCHIVE:
		break;
	}
}

/*
 * A log that keeps only its end has nothing in place of what went. The history may still have some of that, for those who read on; but
 * who begins is told what the log is.
 */
static uint64_t cut_up_to(const struct hosted *hosted)
{
	const struct state *state = group_state(hosted->group);
	const struct log_base *base = log_state_is(state) ? log_state_base(state) : NULL;

	return base && log_base_size(base) == 0 ? base->position : 0;
}

/* ---- one follow ---- */

static bool add_watcher(struct hosted *hosted)
{
	if (hosted->watchers >= GROUP_WATCHERS_MAX || hosted->groups->watchers >= NODE_WATCHERS_MAX)
		return false;
	hosted->watchers++;
	hosted->groups->watchers++;
	return true;
}

bool follow_begin(struct served *served, const struct client_request *request, struct outbox *out)
{
	const struct history *history = &served->hosted->history;
	struct follow *follow;

	if (served->follow_count == FOLLOWS_MAX || (served->follow_count == 0 && !add_watcher(served->hosted)))
		return false;
	follow = &served->follow[served->follow_count++];
	*follow = (struct follow){.ticket = request->ticket, .what = request->what, .filter = blob_copy(request->bytes),
		.next = history->next, .changed = true, .served = served, .is_detailed = request->is_detailed};
	list_append(&served->hosted->follows, &follow->entry.place);
	served->hosted->status_followers += follow->what == FOLLOW_STATUS;
	if (request->position > 0) {
		follow->next = history_find(history, request->position);
		follow->lost = request->position <= history->floor ||
			(request->what == FOLLOW_LOG && request->position <= cut_up_to(served->hosted));
		follow->position = request->position;
	}
	follow_pump(served, out);
	return true;
}

static bool passes(const struct follow *follow, const struct history_event *event)
{
	struct bytes filter = blob_bytes(follow->filter), key;

	if (filter.size == 0 || !event->owner)
		return filter.size == 0;
	if (!key_of(event->bytes, &key))
		return true;
	return key.size >= filter.size && bytes_equal(bytes_of(key.data, filter.size), filter);
}

/* Without room, follow_sent continues. */
static bool check_room(struct served *served)
{
	size_t share = served_memory_share(served->hosted->groups);
	bool is_full = served->link->outstanding >= u64_min(FOLLOW_AHEAD_MAX, share / EVENT_OVERHEAD);

	served->is_stalled |= is_full;
	return !served->drowned && !is_full;
}

static void tell(struct served *served, const struct client_reply *event, struct outbox *out)
{
	groups_send(served->link, served_memory_deduplicate(served->hosted->groups, client_wire_reply(event)), out);
}

/* Tells the client that events up to `position` are missing. */
static void tell_gap(struct served *served, struct follow *follow, uint64_t position, struct outbox *out)
{
	follow->position = position + 1;
	tell(served, &(struct client_reply){.kind = REPLY_EVENT, .ticket = follow->ticket, .event = EVENT_RESET,
		.position = position}, out);
}

static void tell_reset(struct served *served, struct follow *follow, struct outbox *out)
{
	const struct history *history = &served->hosted->history;

	follow->lost = follow->is_anew = false;
	follow->next = history->first;
	/*
	 * Changes of one position are told together or not at all: the rest of those at `floor`
	 * would be taken for all of them.
	 */
	while (follow->next < history->next && history_at(history, follow->next)->position <= history->floor)
		follow->next++;
	tell_gap(served, follow, history->floor, out);
}

static bool is_optional(const struct history_event *change)
{
	struct cbor in;

	if (!change->owner)
		return false;
	cbor_init_list(&in, change->bytes, SIZE_MAX);
	return cbor_peek(&in) == CBOR_UINT && cbor_uint(&in) >= STATE_CHANGE_OPTIONAL;
}

static void tell_with_origin(struct served *served, uint64_t ticket, const struct history_event *event, struct outbox *out)
{
	struct log_origin origin = log_origins_find(log_state_origins(group_state(served->hosted->group)), event->position);
	struct buffer bytes = {0};

	log_origin_encode(&origin, event->bytes, &bytes);
	tell(served, &(struct client_reply){.kind = REPLY_EVENT, .ticket = ticket, .event = EVENT_CHANGE,
		.position = event->position, .term = event->term, .bytes = buffer_bytes(&bytes)}, out);
	buffer_fini(&bytes);
}

/* Returns the ways in which an event matches the filter of a follow of changes, as a set of enum change_end. */
static unsigned matches(const struct follow *follow, const struct history_event *event)
{
	struct bytes key;

	if (event->kind != EVENT_CHANGE || !passes(follow, event) || (follow->what == FOLLOW_CHANGES && is_optional(event)))
		return 0;
	return event->owner && key_of(event->bytes, &key) && key.size > blob_size(follow->filter) ? ENDS_PREFIX
		: ENDS_PREFIX | ENDS_KEY;
}

/* The event is the one before follow->next. All changes of its command are in the history, because it has been settled. */
static void tell_change(struct served *served, const struct follow *follow, const struct history_event *event, struct outbox *out)
{
	const struct state_ops *ops = group_state(served->hosted->group)->ops;
	const struct history *history = &served->hosted->history;
	struct bytes change = event->bytes;
	unsigned ends = matches(follow, event);
	struct buffer older = {0};

	if (ends == 0)
		return;
	for (uint64_t n = follow->next; ends != 0 && n < history->next && history_at(history, n)->position == event->position; n++)
		ends &= ~matches(follow, history_at(history, n));
	if (!follow->is_detailed && ops->older_change)
		ops->older_change(change, &older);
	tell(served, &(struct client_reply){.kind = REPLY_EVENT, .ticket = follow->ticket, .event = EVENT_CHANGE,
		.position = event->position, .term = event->term, .ends = follow->is_detailed ? ends : 0,
		.bytes = older.size > 0 ? buffer_bytes(&older) : change}, out);
	buffer_fini(&older);
}

static void tell_event(struct served *served, const struct follow *follow, const struct history_event *event, struct outbox *out)
{
	if (follow->what != FOLLOW_LOG) {
		tell_change(served, follow, event, out);
		return;
	}
	if (event->kind != EVENT_RECORD)
		return;
	if (blob_size(follow->filter) > 0 && log_state_is(group_state(served->hosted->group))) {
		tell_with_origin(served, follow->ticket, event, out);
		return;
	}
	tell(served, &(struct client_reply){.kind = REPLY_EVENT, .ticket = follow->ticket, .event = (enum client_event)event->kind,
		.position = event->position, .term = event->term,
		.bytes = event->bytes}, out);
}

/* The state of a plain log still has what the history has dropped. true: something was told from there. */
static bool tell_kept(struct served *served, struct follow *follow, struct outbox *out)
{
	const struct state *state = group_state(served->hosted->group);
	uint64_t floor = served->hosted->history.floor, base, cut;
	struct history_event event = {.kind = EVENT_RECORD};
	struct buffer query = {0}, records = {0};
	struct log_record record;
	struct bytes rest;
	bool kept = false;

	if (follow->what != FOLLOW_LOG || follow->is_anew || follow->position == 0 || !log_state_is(state))
		return false;
	cut = cut_up_to(served->hosted);
	if (follow->position <= cut) {
		tell_gap(served, follow, cut, out);
		return true;
	}
	if (follow->position > floor)
		return false;
	base = log_state_base(state)->position;
	if (follow->position <= base) {
		tell_gap(served, follow, base < floor ? base : floor, out);
		return true;
	}
	log_state_query(follow->position, KEPT_AT_ONCE, &query);
	if (state->ops->query(state->self, buffer_bytes(&query), &records) != OK)
		records.size = 0;
	rest = buffer_bytes(&records);
	while (check_room(served) && log_record_next(&rest, &record) && record.position <= floor) {
		event.position = record.position;
		event.term = record.term;
		event.bytes = record.command;
		tell_event(served, follow, &event, out);
		follow->position = record.position + 1;
		kept = true;
	}
	buffer_fini(&query);
	buffer_fini(&records);
	return kept;
}

/* When the state has told what the history lacks, the follow goes on in the history. */
static void tell_lost(struct served *served, struct follow *follow, struct outbox *out)
{
	const struct history *history = &served->hosted->history;

	if (tell_kept(served, follow, out))
		return;
	if (follow->is_anew || follow->position <= history->floor) {
		tell_reset(served, follow, out);
		return;
	}
	follow->lost = false;
	follow->next = history_find(history, follow->position);
}

static void pump_events(struct served *served, struct follow *follow, struct outbox *out)
{
	const struct history *history = &served->hosted->history;

	if (follow->next < history->first)
		follow->lost = true;
	while (check_room(served) && (follow->lost || follow->next < served->hosted->fanout.settled_next)) {
		if (follow->lost) {
			tell_lost(served, follow, out);
		} else {
			const struct history_event *event = history_at(history, follow->next++);

			tell_event(served, follow, event, out);
			pass_event(follow, event);
		}
	}
	park_if_idle(served->hosted, follow);
}

static void pump_status(struct served *served, struct follow *follow, struct outbox *out)
{
	struct buffer status = {0};

	if (!follow->changed || !check_room(served))
		return;
	follow->changed = false;
	client_wire_status(served->hosted->group, &served->hosted->groups->options.self,
		blob_size(follow->filter) > 0 ? STATUS_WITH_HEALTH : STATUS_HASHED, &status);
	tell(served, &(struct client_reply){.kind = REPLY_EVENT, .ticket = follow->ticket, .event = EVENT_STATUS,
		.bytes = buffer_bytes(&status)}, out);
	buffer_fini(&status);
}

/* One turn of a client. A follow that runs out of room continues in follow_sent. */
static void follow_pump(struct served *served, struct outbox *out)
{
	for (size_t i = 0; i < served->follow_count; i++) {
		struct follow *follow = &served->follow[i];

		if (follow->is_parked)
			continue;
		follow->pumped = served->hosted->fanout.settled;
		list_move(&served->hosted->follows, &follow->entry.place);
		if (follow->what == FOLLOW_STATUS)
			pump_status(served, follow, out);
		else
			pump_events(served, follow, out);
	}
}

void follow_sent(struct served *served, struct outbox *out)
{
	if (!served->is_stalled)
		return;
	served->is_stalled = false;
	follow_pump(served, out);
}

static uint64_t digest_conditions(const struct group *group)
{
	struct group_member member;
	uint64_t digest = 0;

	for (size_t n = 0; group_member_at(group, n, &member); n++)
		digest = digest * 31 + member.condition + 1;
	return digest;
}

/* A status is due even if only the position moved, or a member came or went, but at most once in STATUS_EVERY. */
static bool status_is_due(struct hosted *hosted, msec now)
{
	struct group_status status;
	uint64_t conditions;

	if (hosted->status_followers == 0)
		return false;
	group_status(hosted->group, &status);
	conditions = digest_conditions(hosted->group);
	if (status.position != hosted->status_position || conditions != hosted->status_conditions)
		hosted->status_changed = true;
	if (!hosted->status_changed || now < hosted->status_after)
		return false;
	hosted->status_changed = false;
	hosted->status_position = status.position;
	hosted->status_conditions = conditions;
	hosted->status_after = now + STATUS_EVERY;
	return true;
}

msec follow_deadline(const struct hosted *hosted)
{
	if (first_deferred(hosted))
		return hosted->fanout.slice_at + 1;
	return hosted->status_followers > 0 && hosted->status_changed ? hosted->status_after : MSEC_NEVER;
}

void follow_settle(struct hosted *hosted, msec now, struct outbox *out)
{
	if (status_is_due(hosted, now)) {
		hosted->fanout.added++;
		LIST_EACH(node, &hosted->follows)
			follow_of(node)->changed = true;
	}
	hosted->fanout.settled = hosted->fanout.added;
	hosted->fanout.settled_next = hosted->history.next;
	pump_slice(hosted, now, out);
	/* The records of a plain log cannot wait, because the next command may drop their origins. */
	limit_deferred(hosted, log_state_is(group_state(hosted->group)) ? 0 : FOLLOW_DEFERRED_MAX, out);
}

bool follow_needs_history(const struct hosted *hosted)
{
	LIST_EACH_OF (const struct follow, follow, entry.place, &hosted->follows)
		if (follow->next < hosted->history.next && follow->next >= hosted->history.first)
			return true;
	return false;
}
