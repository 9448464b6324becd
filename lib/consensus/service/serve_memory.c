/*
 * serve_memory.c - keeps the clients of all groups within the margin of the memory limit; see memory_budget.h.
 *
 * Every client has an equal share of the buffers. It bounds the client's unanswered commands (its window), the pages that it
 * reads and the events on their way to it. One command or entry always passes, so no client waits for another.
 */
#include "consensus/service/groups_internal.h"

#include "consensus/service/client_limits.h"
#include "consensus/service/memory_budget.h"
#include "core/base/minmax.h"

#define COMMANDS_SHARE 2 /* unanswered commands may take this fraction of the margin, */
#define COMMANDS_MIN (2 * (uint64_t)SERVED_WAITING_MAX) /* and at least this many bytes */
#define REQUEST_OVERHEAD 16 /* bytes; a window counts whole messages */
#define SHARED_MIN (16u << 10) /* bytes of a message that is worth a comparison */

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
		groups->command_bytes + size <= u64_max(groups->memory_margin / COMMANDS_SHARE, COMMANDS_MIN);
}

void served_memory_update_window(struct served *served, struct outbox *out)
{
	if (served->window == 0 || served->command_bytes + served->request_count * REQUEST_OVERHEAD < CLIENT_SHARE_MIN / 2)
		return;
	size_t share = served_memory_share(served->hosted->groups);

	if (share == served->window)
		return;
	served->window = share;
	served_reply(served, &(struct client_reply){.kind = REPLY_EVENT, .event = EVENT_STATUS, .position = share}, out);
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
		if (largest == NULL || sum <= most)
			return;
		group_view_fini(&LIST_OF(largest->readers.next, struct served, reader.place)->view);
		groups_timer_set(groups, &largest->timer, 0); /* the group frees the entries in its turns */
	}
}
