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
	struct holder_counts dismissed; /* but not yet taken by the holder */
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
		(figures->fate == FATE_LEFT && figures->lost == 0 && figures->failed == 0 && figures->stall == STALL_NONE);
}

static struct holder_counts at_most(struct holder_counts counts, const struct report_backlog *limit)
{
	return (struct holder_counts){u64_min(counts.lost, limit->lost), u64_min(counts.failed, limit->failed)};
}

static void subtract(struct report_backlog *figures, struct holder_counts counts)
{
	counts = at_most(counts, figures);
	figures->lost -= counts.lost;
	figures->failed -= counts.failed;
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

	holders->changes += !old || old->figures.lost != figures->lost || old->figures.failed != figures->failed ||
		old->figures.stall != figures->stall || old->figures.fate != figures->fate ||
		(figures->fate == FATE_LEFT && old->figures.records != figures->records);
	if (figures->fate != FATE_DISMISSED) {
		struct holder *holder = holder_new(figures);

		holder->posted_at = posted_at;
		if (old) /* the counts of a running plain producer are in its groups */
			holder->dismissed = figures->kind == BACKLOG_SPOOL && figures->fate == FATE_PRESENT
				? old->dismissed
				: at_most(old->dismissed, figures);
		if (holders->table.count == HOLDERS_MAX)
			evict(holders);
		id_table_put(&holders->table, &figures->group, holder);
	}
	memory_free(old);
}

void holders_merge(struct holder_table *holders, msec then, const struct report_backlog *figures)
{
	const struct holder *old = id_table_get(&holders->table, &figures->group);
	struct report_backlog posted = *figures;

	posted.oldest_age = msec_max(figures->oldest_age - figures->age, 0);
	if (!old || old->posted_at <= then - figures->age)
		holders_put(holders, then - figures->age, &posted);
}

void holders_forget_older(struct holder_table *holders, const struct id *id, msec than)
{
	const struct holder *old = id_table_get(&holders->table, id);

	if (!old || old->posted_at >= than)
		return;
	memory_free(id_table_remove(&holders->table, id));
	holders->changes++;
}

static bool describe(const struct holder *holder, msec now, struct report_backlog *out)
{
	if (!holder)
		return false;
	*out = holder->figures;
	subtract(out, holder->dismissed);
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

bool holders_are_own(const struct holder_table *holders)
{
	return holders->table.count > 0 && ((const struct holder *)holders->table.slot[0].value)->posted_at == HOLDER_OWN;
}

bool holders_has_vanished(const struct holder_table *holders, msec now)
{
	struct report_backlog figures;

	for (size_t n = 0; holders_at(holders, now, n, &figures); n++)
		if (figures.fate == FATE_VANISHED)
			return true;
	return false;
}

void holders_dismiss(struct holder_table *holders, msec now, const struct id *id, struct holder_counts counts)
{
	struct holder *holder = id_table_get(&holders->table, id);
	struct report_backlog shown;

	if (!describe(holder, now, &shown))
		return;
	counts = at_most(counts, &shown);
	holder->dismissed.lost += counts.lost;
	holder->dismissed.failed += counts.failed;
	holders->changes++;
	if (shown.fate != FATE_PRESENT && counts.lost == shown.lost && counts.failed == shown.failed) {
		holder->figures.fate = FATE_DISMISSED;
		holder->posted_at = msec_max(holder->posted_at,
			now); /* so that it outweighs the copy of a server that is down */
	}
}

struct holder_counts holders_take_dismissed(struct holder_table *holders, const struct id *id)
{
	struct holder *holder = id_table_get(&holders->table, id);
	struct holder_counts counts = {0};

	if (holder) {
		counts = holder->dismissed;
		subtract(&holder->figures, counts);
		holder->dismissed = (struct holder_counts){0};
	}
	return counts;
}

void holders_sum_groups(const struct producer *producer, msec now, struct report_backlog *figures)
{
	figures->records = 0;
	for (struct group_backlog group = {.crew = NULL}; producer_next_backlog(producer, now, &group);) {
		figures->failed += group.failed;
		figures->lost += group.lost;
		if (group.is_archive)
			continue;
		figures->records = u64_max(figures->records, group.records);
		figures->oldest_age = msec_max(figures->oldest_age, msec_min(group.oldest_age, REPORT_SPAN_MAX));
	}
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

	while (report_next_item(&post, &item))
		if (item.kind == REPORT_HOLDER)
			holders_merge(holders, now - since, &item.backlog);
	return OK;
}
