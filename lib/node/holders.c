/*
 * holders.c - see holders.h.
 */
#include "node/holders.h"

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "node/node_internal.h"

#define WALL_SIZE 8

struct holder {
	struct report_backlog figures; /* its texts are in `text` */
	msec posted_at;
	uint64_t dismissed; /* at most figures.lost */
	uint8_t text[];
};

struct holder_table *node_holders(struct node *node)
{
	return &node->holders;
}

void holders_fini(struct holder_table *holders)
{
	id_table_free_all(&holders->table);
}

static struct holder *holder_new(const struct report_backlog *figures)
{
	struct holder *holder = memory_new(sizeof *holder + figures->label.size + figures->name.size + figures->detail.size);
	struct bytes *const texts[] = {&holder->figures.label, &holder->figures.name, &holder->figures.detail};
	uint8_t *at = holder->text;

	holder->figures = *figures;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		at = bytes_move_to(texts[i], at);
	return holder;
}

static bool is_finished(const struct holder *holder)
{
	const struct report_backlog *figures = &holder->figures;

	return figures->fate == FATE_DISMISSED ||
		(figures->fate == FATE_LEFT && figures->lost == 0 && figures->stall == STALL_NONE);
}

/* Finished holders go first, and then the one that has been silent longest. */
static void evict(struct holder_table *holders)
{
	const struct holder *chosen = holders->table.slot[0].value;

	for (size_t i = 1; i < holders->table.count; i++) {
		const struct holder *holder = holders->table.slot[i].value;

		if (is_finished(holder) != is_finished(chosen) ? is_finished(holder) : holder->posted_at < chosen->posted_at)
			chosen = holder;
	}
	memory_free(id_table_remove(&holders->table, &chosen->figures.group));
}

void holders_put(struct holder_table *holders, msec posted_at, const struct report_backlog *figures)
{
	struct holder *old = id_table_remove(&holders->table, &figures->group);

	holders->changes += !old || old->figures.lost != figures->lost || old->figures.stall != figures->stall ||
		old->figures.fate != figures->fate;
	if (figures->fate != FATE_DISMISSED) {
		struct holder *holder = holder_new(figures);

		holder->posted_at = posted_at;
		holder->dismissed = old ? u64_min(old->dismissed, figures->lost) : 0;
		if (holders->table.count == HOLDERS_MAX)
			evict(holders);
		id_table_put(&holders->table, &figures->group, holder);
	}
	memory_free(old);
}

static bool describe(const struct holder *holder, msec now, struct report_backlog *out)
{
	if (!holder)
		return false;
	*out = holder->figures;
	out->lost -= holder->dismissed;
	out->age = holder->posted_at < now ? msec_min(now - holder->posted_at, REPORT_SPAN_MAX) : 0;
	if (out->fate == FATE_PRESENT && out->age > HOLDER_SILENCE_MAX)
		out->fate = FATE_VANISHED;
	if (out->fate != FATE_PRESENT)
		out->members = 0;
	if (out->records > 0 && out->records != REPORT_UNKNOWN)
		out->oldest_age = msec_min(out->oldest_age + out->age, REPORT_SPAN_MAX);
	return true;
}

bool holders_at(const struct holder_table *holders, msec now, size_t n, struct report_backlog *out)
{
	return describe(n < holders->table.count ? holders->table.slot[n].value : NULL, now, out);
}

bool holders_find(const struct holder_table *holders, msec now, const struct id *id, struct report_backlog *out)
{
	return describe(id_table_get(&holders->table, id), now, out);
}

void holders_dismiss(struct holder_table *holders, msec now, const struct id *id, uint64_t lost)
{
	struct holder *holder = id_table_get(&holders->table, id);
	struct report_backlog shown;

	if (!describe(holder, now, &shown))
		return;
	holder->dismissed += u64_min(lost, shown.lost);
	holders->changes++;
	if (shown.fate != FATE_PRESENT && lost >= shown.lost)
		holder->figures.fate = FATE_DISMISSED;
}

uint64_t holders_take_dismissed(struct holder_table *holders, const struct id *id)
{
	struct holder *holder = id_table_get(&holders->table, id);
	uint64_t count = holder ? holder->dismissed : 0;

	if (count > 0) {
		holder->figures.lost -= count;
		holder->dismissed = 0;
	}
	return count;
}

/* ---- the stored form ---- */

void holders_encode(const struct holder_table *holders, msec now, msec wall, struct buffer *out)
{
	struct report_item item = {.kind = REPORT_HOLDER};
	struct buffer items = {0};
	size_t count = 0;

	for (; holders_at(holders, now, count, &item.backlog); count++)
		report_put_item(&items, &item);
	struct blob *post = report_encode_post(count, buffer_bytes(&items));

	bytes_put_be64(buffer_extend(out, WALL_SIZE), (uint64_t)wall);
	buffer_append(out, blob_bytes(post));
	blob_drop(post);
	buffer_fini(&items);
}

enum error holders_decode(struct holder_table *holders, msec now, msec wall, struct bytes stored)
{
	struct report_message post;
	struct report_item item;

	if (stored.size < WALL_SIZE || report_decode(bytes_of(stored.data + WALL_SIZE, stored.size - WALL_SIZE), &post) != OK ||
		post.kind != REPORT_POST)
		return ERROR_MALFORMED;
	msec since = wall - (msec)u64_min(bytes_get_be64(stored.data), (uint64_t)wall);

	while (report_next_item(&post, &item)) {
		if (item.kind != REPORT_HOLDER)
			continue;
		item.backlog.oldest_age = msec_max(item.backlog.oldest_age - item.backlog.age, 0);
		holders_put(holders, now - since - item.backlog.age, &item.backlog);
	}
	return OK;
}
