/*
 * holders.c - see holders.h.
 */
#include "node/holders.h"

#include "core/base/check.h"
#include "core/base/checksum.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "node/node_internal.h"

#define WALL_SIZE 8
#define UNCHECKED_HEAD 0x82 /* CBOR: an array of two fields */
#define CHECKSUM_FIELD_SIZE (1 + CHECKSUM_SIZE)

struct holder {
	struct report_backlog figures; /* its texts are in `text` */
	msec posted_at;
	uint64_t serial;
	enum holder_phase phase; /* of an own holder */
	uint8_t text[];
};

struct holder_table *node_holders(struct node *node)
{
	return &node->holders;
}

void node_stop_confirming(struct node *node)
{
	reports_stop_confirming(node->reports);
}

bool node_has_reached_server(const struct node *node)
{
	return reports_have_reached_server(node->reports);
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

static struct holder_counts larger(struct holder_counts a, struct holder_counts b)
{
	return (struct holder_counts){u64_max(a.lost, b.lost), u64_max(a.failed, b.failed)};
}

struct holder_counts holders_remaining(const struct report_backlog *figures)
{
	return (struct holder_counts){figures->lost - u64_min(figures->dismissed.lost, figures->lost),
		figures->failed - u64_min(figures->dismissed.failed, figures->failed)};
}

/* Finished holders go first, and then the one that has been silent longest. */
static bool is_less_important(const struct holder *a, const struct holder *b)
{
	return is_finished(a) != is_finished(b) ? is_finished(a) : a->posted_at < b->posted_at;
}

static const struct holder *least_important(const struct holder_table *holders)
{
	const struct holder *chosen = holders->table.slot[0].value;

	for (size_t i = 1; i < holders->table.count; i++) {
		const struct holder *holder = holders->table.slot[i].value;

		if (is_less_important(holder, chosen))
			chosen = holder;
	}
	return chosen;
}

static bool is_change(const struct report_backlog *old, const struct report_backlog *new)
{
	return old->lost != new->lost || old->failed != new->failed || old->stall != new->stall || old->fate != new->fate ||
		old->groups.lost != new->groups.lost || old->groups.failed != new->groups.failed || old->epoch != new->epoch ||
		old->dismissed.lost != new->dismissed.lost || old->dismissed.failed != new->dismissed.failed ||
		(new->fate == FATE_LEFT && old->version != new->version);
}

/* The figures may borrow their texts from the entry that they replace. */
static struct holder *replace(struct holder_table *holders, msec posted_at, const struct report_backlog *figures)
{
	struct holder *old = id_table_remove(&holders->table, &figures->group), *holder = holder_new(figures);

	holder->posted_at = posted_at;
	if (old) {
		holder->serial = old->serial;
		holder->phase = old->phase;
		if (old->figures.epoch == figures->epoch)
			holder->figures.dismissed = larger(old->figures.dismissed, figures->dismissed);
		else if (posted_at == HOLDER_OWN)
			holder->phase = HOLDER_STORING;
	}
	if (!old || is_change(&old->figures, &holder->figures)) {
		holders->changes++;
		holder->serial = ++holders->serial;
	}
	if (holders->table.count == HOLDERS_MAX)
		memory_free(id_table_remove(&holders->table, &least_important(holders)->figures.group));
	id_table_put(&holders->table, &figures->group, holder);
	memory_free(old);
	return holder;
}

void holders_put(struct holder_table *holders, const struct report_backlog *figures)
{
	const struct holder *old = id_table_get(&holders->table, &figures->group);
	struct report_backlog own = *figures;

	own.version = u64_max(own.version, old ? old->figures.version + 1 : 1);
	(void)replace(holders, HOLDER_OWN, &own);
}

static void note_rollback(struct holder_table *holders, msec then, const struct report_backlog *figures)
{
	const struct holder *old = id_table_get(&holders->table, &figures->group);
	uint8_t version[sizeof figures->version];

	if (!old || figures->age > 0 || figures->version <= old->figures.version || figures->offset >= old->figures.offset)
		return;
	bytes_put_be64(version, old->figures.version);
	const struct report_backlog loss = {figures->stream, id_derive(&figures->group, bytes_of(version, sizeof version)),
		figures->label, .records = old->figures.records, .bytes = REPORT_UNKNOWN, .stall = STALL_ROLLED_BACK,
		.kind = BACKLOG_SPOOL, .fate = FATE_LEFT, .name = figures->name, .version = old->figures.version};

	if (!id_table_get(&holders->table, &loss.group))
		(void)replace(holders, then, &loss);
}

void holders_merge(struct holder_table *holders, msec then, const struct report_backlog *figures)
{
	note_rollback(holders, then, figures);
	const struct holder *old = id_table_get(&holders->table, &figures->group);
	struct report_backlog merged = *figures;
	msec posted_at = then - figures->age;
	const struct holder newcomer = {*figures, .posted_at = posted_at - HOLDER_POST_EVERY};

	/* Otherwise full tables would pass evicted holders back and forth. */
	if (!old && holders->table.count == HOLDERS_MAX && !is_less_important(least_important(holders), &newcomer))
		return;
	merged.oldest_age = msec_max(figures->oldest_age - figures->age, 0);
	if (merged.fate == FATE_VANISHED)
		merged.fate = FATE_PRESENT; /* the age shows it */
	if (old && old->figures.version == figures->version) {
		merged.fate = u64_max(merged.fate, old->figures.fate);
		posted_at = msec_max(posted_at, old->posted_at);
	} else if (old && old->figures.version > figures->version) {
		merged = old->figures;
		posted_at = old->posted_at;
		if (merged.epoch == figures->epoch)
			merged.dismissed = figures->dismissed;
	}
	struct holder *holder = replace(holders, posted_at, &merged);

	if (figures->age == 0)
		holder->serial = ++holders->serial;
}

static bool describe(const struct holder *holder, msec now, struct report_backlog *out)
{
	if (!holder)
		return false;
	*out = holder->figures;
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

bool holders_has_running(const struct holder_table *holders, msec now)
{
	struct report_backlog figures;

	for (size_t n = 0; holders_at(holders, now, n, &figures); n++)
		if (figures.fate == FATE_PRESENT)
			return true;
	return false;
}

uint64_t holders_serial_at(const struct holder_table *holders, size_t n)
{
	return ((const struct holder *)holders->table.slot[n].value)->serial;
}

/* ---- dismissals ---- */

void holders_dismiss(struct holder_table *holders, const struct report_dismissal *dismissal)
{
	struct holder *holder = id_table_get(&holders->table, &dismissal->group);

	if (!holder)
		return;
	struct report_backlog figures = holder->figures;
	bool is_own = holder->posted_at == HOLDER_OWN && figures.stall != STALL_NO_OFFSETS;

	if (is_own && figures.kind == BACKLOG_INBOX && figures.fate == FATE_LEFT && figures.records > 0)
		return; /* a later count, or that of a producer, has arrived first */
	if (dismissal->epoch == figures.epoch && (dismissal->lost > 0 || dismissal->failed > 0)) {
		figures.dismissed = (struct holder_counts){dismissal->lost, dismissal->failed};
		holder->phase = is_own ? HOLDER_DISMISSED : HOLDER_SETTLED;
	}
	if (dismissal->seen >= figures.version && is_own) /* the clock was set back */
		figures.version = dismissal->seen + 1;
	else if (dismissal->seen >= figures.version)
		figures.fate = FATE_DISMISSED;
	(void)replace(holders, holder->posted_at, &figures);
}

void holders_end_epoch(struct holder_table *holders, const struct id *stream)
{
	for (size_t i = 0; holders_are_own(holders) && i < holders->table.count; i++) {
		struct holder *holder = holders->table.slot[i].value;

		if (holder->figures.kind == BACKLOG_SPOOL && holder->figures.stall != STALL_NO_OFFSETS &&
			id_equal(&holder->figures.stream, stream))
			holder->phase = HOLDER_DISMISSED;
	}
}

enum holder_phase holders_phase(const struct holder_table *holders, const struct id *id)
{
	const struct holder *holder = id_table_get(&holders->table, id);

	return holder ? holder->phase : HOLDER_SETTLED;
}

void holders_settle(struct holder_table *holders, const struct id *id)
{
	struct holder *holder = id_table_get(&holders->table, id);

	if (holder && holder->phase == HOLDER_STORING)
		holder->phase = HOLDER_SETTLED;
}

bool holders_are_settled(const struct holder_table *holders)
{
	for (size_t i = 0; i < holders->table.count; i++)
		if (((const struct holder *)holders->table.slot[i].value)->phase != HOLDER_SETTLED)
			return false;
	return true;
}

/* ---- the groups of a plain producer ---- */

/* Returns what is left of the sums. */
static struct holder_counts dismiss_each(struct producer *producer, msec now, struct holder_counts sums, bool discards)
{
	for (struct group_backlog group = {.crew = NULL}; producer_next_backlog(producer, now, &group);) {
		uint64_t failed = group.failed - (discards ? 0 : group.kept + group.blocked);
		struct holder_counts own = {u64_min(sums.lost, group.lost), u64_min(sums.failed, failed)};

		if (own.lost > 0 || own.failed > 0)
			producer_dismiss(producer, &group.name, own.lost, own.failed);
		sums = (struct holder_counts){sums.lost - own.lost, sums.failed - own.failed};
	}
	return sums;
}

/* The count of one group must not discard the records of another. */
void holders_dismiss_groups(struct producer *producer, msec now, struct holder_counts sums)
{
	(void)dismiss_each(producer, now, dismiss_each(producer, now, sums, false), true);
}

struct group_totals holders_group_totals(const struct producer *producer, msec now)
{
	struct group_totals totals = {0};

	for (struct group_backlog group = {.crew = NULL}; producer_next_backlog(producer, now, &group);) {
		totals.lost += group.lost;
		totals.failed += group.failed;
		totals.blocked += group.blocked;
		totals.kept += group.kept;
	}
	return totals;
}

void holders_adopt_totals(struct report_backlog *figures)
{
	figures->lost += figures->groups.lost;
	figures->failed += figures->groups.failed;
	figures->blocked += figures->groups.blocked;
	figures->groups = (struct group_totals){0};
}

static void sum_groups(const struct producer *producer, msec now, struct report_backlog *figures)
{
	figures->records = 0;
	figures->groups = holders_group_totals(producer, now);
	figures->kept = figures->groups.kept;
	holders_adopt_totals(figures);
	for (struct group_backlog group = {.crew = NULL}; producer_next_backlog(producer, now, &group);) {
		if (group.is_archive)
			continue;
		figures->records = u64_max(figures->records, group.records);
		figures->oldest_age = msec_max(figures->oldest_age, msec_min(group.oldest_age, REPORT_SPAN_MAX));
	}
}

bool holders_conclude(const struct holder_ending *ending, msec now, struct report_backlog *figures)
{
	if (ending->producer)
		sum_groups(ending->producer, now, figures);
	if (!ending->has_disk)
		figures->records = figures->blocked = 0;
	else if (figures->stall != STALL_DELETED &&
		(ending->cause == HOLDER_IO_ERROR || (ending->is_service && ending->cause == HOLDER_ERROR)))
		figures->stall = STALL_ENDED;
	if (figures->stall == STALL_ENDED)
		figures->detail = ending->reason;
	return ending->has_disk || figures->lost > 0 || figures->failed > 0;
}

/* ---- the stored form ---- */

/* leaver: the producer that adds its goodbye, or NULL. */
static void encode(const struct holder_table *holders, msec now, msec wall, const struct id *leaver, struct buffer *out)
{
	struct report_item item = {.kind = REPORT_HOLDER};
	struct buffer items = {0};
	size_t count = 0, start = out->size;

	for (size_t n = 0; holders_at(holders, now, n, &item.backlog); n++, count++) {
		item.backlog.sync_time = 0; /* it would be out of date */
		report_put_item(&items, &item);
		if (!leaver || item.backlog.kind != BACKLOG_SPOOL)
			continue;
		const struct report_absent goodbye = {known_producer_id(leaver, &item.backlog.stream), KNOWN_PRODUCER,
			bytes_of_text("-"), .fate = FATE_LEFT, .seen = (uint64_t)wall};

		report_put_item(&items, &(struct report_item){REPORT_ABSENT, .absent = goodbye});
		count++;
	}
	bytes_put_be64(buffer_extend(out, WALL_SIZE), (uint64_t)wall);
	cbor_put_array(out, 3);
	cbor_put_uint(out, REPORT_POST);
	cbor_put_array(out, count);
	buffer_append(out, buffer_bytes(&items));
	struct checksum sum = checksum_of(bytes_of(out->data + start, out->size - start));

	cbor_put_bytes(out, bytes_of(sum.byte, CHECKSUM_SIZE));
	buffer_fini(&items);
}

static bool passes_checksum(struct bytes stored)
{
	if (stored.size > WALL_SIZE && stored.data[WALL_SIZE] == UNCHECKED_HEAD)
		return true;
	if (stored.size <= WALL_SIZE + CHECKSUM_FIELD_SIZE)
		return false;
	struct checksum sum = checksum_of(bytes_of(stored.data, stored.size - CHECKSUM_FIELD_SIZE));

	return bytes_equal(bytes_of(sum.byte, CHECKSUM_SIZE),
		bytes_of(stored.data + stored.size - CHECKSUM_SIZE, CHECKSUM_SIZE));
}

static enum error decode(struct holder_table *holders, msec now, msec wall, struct bytes stored, struct known_stores *known)
{
	struct report_message post;
	struct report_item item;

	if (!passes_checksum(stored) ||
		report_decode(bytes_of(stored.data + WALL_SIZE, stored.size - WALL_SIZE), &post) != OK ||
		post.kind != REPORT_POST)
		return ERROR_MALFORMED;
	msec since = wall - (msec)u64_min(bytes_get_be64(stored.data), (uint64_t)wall);

	while (report_next_item(&post, &item))
		if (item.kind == REPORT_HOLDER)
			holders_merge(holders, now - since, &item.backlog);
		else if (item.kind == REPORT_ABSENT)
			known_stores_merge_ended(known, wall, &item.absent);
	return OK;
}

void holders_note_damage(struct holder_table *holders, msec now, msec wall, struct report_backlog damage)
{
	struct id place = id_hash(damage.label);
	uint8_t time[WALL_SIZE];

	ASSERT(damage.damaged_files > 0 && !holders_are_own(holders));
	bytes_put_be64(time, (uint64_t)wall);
	(void)replace(holders, now,
		&(struct report_backlog){id_hash(damage.name), id_derive(&place, bytes_of(time, sizeof time)), damage.label,
			.lost = damage.damaged_files, .kind = BACKLOG_NODE, .fate = FATE_LEFT, .name = damage.name,
			.version = (uint64_t)wall, .damaged_files = damage.damaged_files});
}

void holders_encode(const struct holder_table *holders, msec now, msec wall, struct buffer *out)
{
	encode(holders, now, wall, NULL, out);
}

enum error holders_decode(struct holder_table *holders, msec now, msec wall, struct bytes stored)
{
	return decode(holders, now, wall, stored, &(struct known_stores){0});
}

void node_encode_farewell(const struct node *node, msec now, msec wall, struct buffer *out)
{
	if (reports_have_lost_server(node->reports))
		encode(&node->holders, now, wall, &node->catalog.self, out);
}

enum error node_accept_farewell(struct node *node, msec now, msec wall, struct bytes stored)
{
	return decode(&node->holders, now, wall, stored, &node->known_stores);
}
