/*
 * serve_memory.c - keeps the clients of all groups within their shares of the buffer pool; see memory_shares.h.
 *
 * Every client has an equal share of the buffers. It bounds the client's unanswered commands (its window), the pages that it
 * reads, and the answers and events on their way to it. One command or event always passes, whatever its size.
 * Answers that exceed a share take turns in an allowance that all clients have in common. Smaller ones never wait for it.
 * If memory is short, a client that holds more than its share and has stopped reading is disconnected.
 */
#include "consensus/service/groups_internal.h"

#include "consensus/service/client_growth.h"
#include "consensus/service/client_limits.h"
#include "consensus/service/memory_budget.h"
#include "core/base/memory_shares.h"
#include "core/base/minmax.h"

#define COMMANDS_MIN (2 * (uint64_t)SERVED_WAITING_MAX) /* bytes of unanswered commands that pass under any limit */
#define CLIENT_ANSWERS_SHARE 2 /* queries wait while answers take this fraction of a client's share */
#define OVERDRAFT 2 /* clients without an answer in transit may fill this multiple of the allowance */
#define STALL_MAX 3000 /* msec without an acknowledgement */
#define STALL_CHECK 500 /* msec */
#define REQUEST_OVERHEAD 16 /* bytes; a window counts whole messages */
#define SHARED_MIN (16u << 10) /* bytes of a message that is worth a comparison */

static_assert(CLIENT_OPEN_MOST + GROUP_COMMAND_MAX <= SERVED_WAITING_MAX);

/* A power of two, so that a window rarely changes. */
size_t served_memory_share(const struct groups *groups)
{
	uint64_t buffers = memory_budget_buffers(groups);
	size_t share = CLIENT_SHARE_MAX;

	while (share > CLIENT_SHARE_MIN && share * groups->client_count > buffers)
		share /= 2;
	return share;
}

/* Older clients have no window, and a single command can exceed a share. */
bool served_memory_admits(const struct served *served, size_t size)
{
	const struct groups *groups = served->hosted->groups;

	return served->command_bytes + size <= CLIENT_SHARE_MIN ||
		groups->command_bytes + size <= u64_max(groups->memory_pool / MEMORY_COMMANDS_SHARE, COMMANDS_MIN);
}

static void send_window(struct served *served, struct outbox *out)
{
	served_reply(served, &(struct client_reply){.kind = REPLY_EVENT, .event = EVENT_STATUS, .position = served->window},
		out);
}

void memory_budget_remind(struct groups *groups, link_id link, struct outbox *out)
{
	const struct groups_link *found = number_table_get(&groups->links, link);

	if (found != NULL && found->served != NULL && found->served->window > 0)
		send_window(found->served, out);
}

void served_memory_update_window(struct served *served, struct outbox *out)
{
	if (served->window == 0 || served->command_bytes + served->request_count * REQUEST_OVERHEAD < CLIENT_SHARE_MIN / 2)
		return;
	size_t share = served_memory_share(served->hosted->groups);

	if (share == served->window)
		return;
	served->window = share;
	send_window(served, out);
}

struct blob *served_memory_deduplicate(struct groups *groups, struct blob *message)
{
	if (blob_size(message) < SHARED_MIN)
		return message;
	if (groups->last_event && bytes_equal(blob_bytes(groups->last_event), blob_bytes(message))) {
		blob_drop(message);
	} else {
		blob_drop(groups->last_event);
		groups->last_event = message;
	}
	return blob_keep(groups->last_event);
}

/* ---- answers ---- */

static bool share_has_room(const struct served *served)
{
	return served->answers.reserved + served->answers.in_flight <
		served_memory_share(served->hosted->groups) / CLIENT_ANSWERS_SHARE;
}

static uint64_t allowance_size(const struct groups *groups)
{
	return u64_max(groups->memory_pool / MEMORY_ANSWERS_SHARE, CLIENT_SHARE_MAX);
}

static bool allowance_has_room(const struct groups *groups)
{
	return groups->answer_bytes < allowance_size(groups);
}

static void set_reserved(struct request *request, size_t size)
{
	struct groups *groups = request->hosted->groups;

	groups->answer_bytes = groups->answer_bytes - request->answer_bytes + size;
	request->served->answers.reserved = request->served->answers.reserved - request->answer_bytes + size;
	request->answer_bytes = size;
}

static void resume(struct hosted *hosted)
{
	group_pacing_resume(hosted->group);
	groups_timer_set(hosted->groups, &hosted->timer, 0);
}

static bool has_same_peer(const struct served *a, const struct served *b)
{
	return a->hosted == b->hosted && id_equal(&a->link->link.peer, &b->link->link.peer);
}

/* A stalled client can fill the allowance. So each peer may have one answer of a group in transit, on any of its links. */
static bool may_overdraw(const struct served *served)
{
	if (served->hosted->groups->answer_bytes / OVERDRAFT >= allowance_size(served->hosted->groups))
		return false;
	LIST_EACH_OF (const struct served, other, place, &served->hosted->clients)
		if (other->answers.reserved + other->answers.in_flight > 0 && has_same_peer(served, other))
			return false;
	return true;
}

static void grant(struct request *request)
{
	list_remove(&request->room_place);
	set_reserved(request, request->wanted_bytes);
	if (request->node.ticket == 0)
		list_append(&request->hosted->due_pages, &request->room_place);
	resume(request->hosted);
}

static struct request *oldest_of_peer(const struct served *served)
{
	LIST_EACH_OF (struct request, request, room_place, &served->hosted->groups->oversized)
		if (has_same_peer(served, request->served))
			return request;
	return NULL;
}

/* Passes on the room that this client has freed. The allowance goes to the oldest requests, so none starves. */
static void offer_room(struct served *served)
{
	struct groups *groups = served->hosted->groups;

	while (!list_is_empty(&groups->oversized) && allowance_has_room(groups))
		grant(LIST_OF(groups->oversized.next, struct request, room_place));
	struct request *own = oldest_of_peer(served);

	if (own != NULL && may_overdraw(served))
		grant(own);
	if (served->answers.first_delayed != 0 && share_has_room(served))
		resume(served->hosted);
}

bool served_memory_reserve(struct request *request, size_t size)
{
	struct groups *groups = request->hosted->groups;

	if (request->answer_bytes > 0 || allowance_has_room(groups) || size <= served_memory_share(groups) ||
		may_overdraw(request->served)) {
		set_reserved(request, size);
		return true;
	}
	request->wanted_bytes = size;
	list_append(&groups->oversized, &request->room_place);
	return false;
}

void served_memory_unreserve(struct request *request)
{
	struct served *served = request->served;

	list_remove(&request->room_place);
	if (request->node.ticket != 0 && served->answers.first_delayed == request->node.ticket) {
		served->answers.first_delayed = 0;
		resume(served->hosted);
	}
	if (request->answer_bytes == 0 && request->wanted_bytes == 0)
		return;
	set_reserved(request, 0);
	offer_room(served);
}

/* Acknowledged events make room too, so a busy follow cannot starve the queries on its link. Events have their own bound. */
void served_memory_release(struct served *served, size_t size)
{
	served->stalled_since = MSEC_NEVER;
	size = u64_min(size, served->answers.in_flight);
	served->answers.in_flight -= size;
	served->hosted->groups->answer_bytes -= size;
	offer_room(served);
}

/* Returns NULL for a query of this process. */
static struct request *request_of(struct groups *groups, uint64_t ticket)
{
	struct request_node *node = ticket >= GROUPS_TICKET ? request_table_get(&groups->requests, ticket) : NULL;

	return node ? LIST_OF(node, struct request, node) : NULL;
}

/* A delay keeps the order of a client's queries. A query that has reserved room never waits, because others need that room. */
static enum error admit_answer(void *groups, uint64_t ticket)
{
	const struct request *request = request_of(groups, ticket);

	if (request == NULL)
		return OK;
	if (request->served == NULL)
		return ERROR_CANCELLED;
	uint64_t *first = &request->served->answers.first_delayed;

	if (*first == ticket)
		*first = 0;
	if (request->answer_bytes > 0)
		return OK;
	if (*first != 0 && *first < ticket)
		return ERROR_FULL;
	if (!list_is_linked(&request->room_place) && share_has_room(request->served))
		return OK;
	*first = ticket;
	return ERROR_FULL;
}

static bool charge_answer(void *groups, uint64_t ticket, size_t size)
{
	struct request *request = request_of(groups, ticket);

	if (request == NULL || served_memory_reserve(request, size))
		return true;
	request->served->answers.first_delayed = ticket;
	return false;
}

void served_memory_pace(struct hosted *hosted)
{
	static const struct group_pacing pacing = {.admit = admit_answer, .charge = charge_answer};

	group_pacing_set(hosted->group, &pacing, hosted->groups);
}

/* ---- clients that have stopped reading ---- */

/* Returns the bytes that wait for such clients. */
static uint64_t note_stalls(struct groups *groups, msec now)
{
	size_t share = served_memory_share(groups);
	uint64_t held = 0;

	TABLE_EACH (struct hosted, hosted, &groups->hosted) {
		LIST_EACH_OF (struct served, served, place, &hosted->clients) {
			served->stalled_since = served->link->outstanding > share ? msec_min(served->stalled_since, now)
										  : MSEC_NEVER;
			held += served->stalled_since <= now - STALL_MAX ? served->link->outstanding : 0;
		}
	}
	return held;
}

void served_memory_drop_stalled(struct groups *groups, msec now)
{
	bool is_short = !list_is_empty(&groups->oversized) || memory_account_room(groups->account) == 0;

	if (!is_short || now < groups->stall_check_at)
		return;
	groups->stall_check_at = now + STALL_CHECK;
	uint64_t held = note_stalls(groups, now);

	TABLE_EACH (struct hosted, hosted, &groups->hosted) {
		LIST_EACH_OF (struct served, served, place, &hosted->clients) {
			if (held <= allowance_size(groups) / 2 || served->stalled_since > now - STALL_MAX)
				continue;
			held -= served->link->outstanding;
			served->drowned = hosted->has_drowned = true;
			groups_touch(hosted);
		}
	}
}

/* ---- snapshots of readers ---- */

void served_memory_note_view(struct served *served)
{
	list_move(&served->hosted->readers, &served->reader.place);
	served->reader.state_size = group_memory_use(served->hosted->group).state;
	served->reader.replaced = served->hosted->replaced;
}

/* A snapshot retains at most what was replaced until the next one was taken, and at most its own size. */
static uint64_t retained_by_views(struct hosted *hosted)
{
	uint64_t sum = 0, until = hosted->replaced;

	for (struct list *place = hosted->readers.prev, *before; place != &hosted->readers; place = before) {
		const struct served *served = LIST_OF(place, struct served, reader.place);

		before = place->prev;
		if (served->view.self == NULL) {
			list_remove(place);
			continue;
		}
		sum += u64_min(until - served->reader.replaced, served->reader.state_size);
		until = served->reader.replaced;
	}
	return sum;
}

void served_memory_limit_views(struct groups *groups, uint64_t most)
{
	for (;;) {
		struct hosted *largest = NULL;
		uint64_t sum = 0, of_largest = 0;

		TABLE_EACH (struct hosted, hosted, &groups->hosted) {
			uint64_t retained = retained_by_views(hosted);

			sum += retained;
			largest = retained > of_largest ? hosted : largest;
			of_largest = u64_max(of_largest, retained);
		}
		memory_claim_set(&groups->views_claim, sum);
		if (largest == NULL || sum <= most)
			return;
		group_view_fini(&LIST_OF(largest->readers.next, struct served, reader.place)->view);
		/* The group frees the entries in its turns. Until then, they count as overhead of its state. */
		memory_claim_set(&largest->state_claim, state_memory(group_state(largest->group)));
		groups_timer_set(groups, &largest->timer, 0);
	}
}
