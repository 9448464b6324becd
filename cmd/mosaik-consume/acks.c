/*
 * acks.c - see acks.h.
 *
 * If a consumer is killed, its unacknowledged records are redelivered, so it acknowledges after 50 ms or 1 MiB. A pipe gives no
 * event when it is read. It is polled with backoff, because its reader may never continue.
 */
#include "cmd/mosaik-consume/acks.h"

#define PAUSE_URGENT 1 /* msec */
#define PAUSE_MIN 50
#define PAUSE_MAX 5000
#define AMOUNT_MAX (UINT64_C(1) << 20)

struct receipt_mark {
	struct receipt receipt;
	uint64_t end; /* amount delivered, including this ack */
};

static uint64_t start_of(const struct receipt_mark *mark)
{
	return mark->end - mark->receipt.amount;
}

/* `left` can exceed the amount delivered if other processes write to the same pipe. */
static uint64_t all_but(const struct receipts *receipts, uint64_t left)
{
	return left < receipts->given ? receipts->given - left : 0;
}

/* amount: strictly inside the ack's range. The position before its first record is returned as 0 if it is unknown. */
static struct boundaries locate(const struct receipt_mark *mark, uint64_t amount)
{
	if (mark->receipt.batch == NULL)
		return (struct boundaries){.after = {mark->receipt.amount, mark->receipt.next}};
	return written_locate(mark->receipt.batch, amount - start_of(mark));
}

struct receipts receipts_new(bool is_urgent)
{
	msec pause = is_urgent ? PAUSE_URGENT : PAUSE_MIN;

	return (struct receipts){.due = MSEC_NEVER, .pause = pause, .pause_min = pause};
}

void receipts_free(struct receipts *receipts)
{
	struct receipt_mark mark;

	while (queue_take(&receipts->marks, &mark, sizeof mark))
		written_free(mark.receipt.batch);
	queue_fini(&receipts->marks);
}

void receipts_add(struct receipts *receipts, msec now, const struct receipt *receipt)
{
	struct receipt_mark *mark = queue_put(&receipts->marks, sizeof *mark);

	receipts->given += receipt->amount;
	*mark = (struct receipt_mark){*receipt, receipts->given};
	if (receipts->due == MSEC_NEVER)
		receipts->due = now + receipts->pause_min;
}

void receipts_move(struct receipts *receipts, link_id from, link_id to)
{
	struct receipt_mark *mark = receipts->marks.item;

	for (size_t i = receipts->marks.first; i < receipts->marks.count; i++)
		if (mark[i].receipt.link == from)
			mark[i].receipt.link = to;
}

bool receipts_are_due(const struct receipts *receipts, msec now)
{
	return now >= receipts->due || receipts->given >= receipts->told + AMOUNT_MAX;
}

/* Returns whether anything was acknowledged. Consecutive acks of one link need only one message. */
static bool tell(struct receipts *receipts, const struct receipts_to *to)
{
	const struct receipt_mark *next;
	struct receipt_mark mark = {.end = 0};

	while ((next = queue_first(&receipts->marks, sizeof *next)) != NULL && next->end <= receipts->told) {
		if (mark.receipt.link != 0 && mark.receipt.link != next->receipt.link)
			readings_reach(to->readings, to->node, mark.receipt.link, mark.receipt.next);
		(void)queue_take(&receipts->marks, &mark, sizeof mark);
		written_free(mark.receipt.batch);
	}
	if (mark.receipt.link != 0)
		readings_reach(to->readings, to->node, mark.receipt.link, mark.receipt.next);
	return mark.receipt.link != 0;
}

void receipts_tell(struct receipts *receipts, msec now, const struct receipts_to *to, uint64_t left)
{
	receipts->told = all_but(receipts, left);
	if (tell(receipts, to))
		receipts->pause = receipts->pause_min;
	else if (now >= receipts->due)
		receipts->pause = msec_min(2 * receipts->pause, PAUSE_MAX);
	else
		return;
	receipts->due = queue_is_empty(&receipts->marks) ? MSEC_NEVER : now + receipts->pause;
}

struct split_record receipts_split(const struct receipts *receipts, uint64_t left)
{
	const struct receipt_mark *mark = receipts->marks.item;
	uint64_t amount = all_but(receipts, left);

	for (size_t i = receipts->marks.first; i < receipts->marks.count && start_of(&mark[i]) < amount; i++) {
		uint64_t inside = amount - start_of(&mark[i]);
		struct boundaries around;

		if (mark[i].end <= amount)
			continue;
		around = locate(&mark[i], amount);
		return (struct split_record){inside - around.before.bytes, around.after.bytes - inside};
	}
	return (struct split_record){0, 0};
}

void receipts_withdraw(struct receipts *receipts, uint64_t amount)
{
	ASSERT(amount <= receipts->given);
	receipts->given -= amount;
}

/* Returns the positions around an amount: the ack's end if it is complete, and 0 if it was not started. */
static struct boundaries positions_at(const struct receipt_mark *mark, uint64_t amount)
{
	if (mark->end <= amount)
		return (struct boundaries){.before.position = mark->receipt.next, .after.position = mark->receipt.next};
	return start_of(mark) < amount ? locate(mark, amount) : (struct boundaries){.before.position = 0};
}

void receipts_conclude(const struct receipts *receipts, struct readings *readings, uint64_t left, uint64_t unseen)
{
	const struct receipt_mark *mark = receipts->marks.item;

	for (size_t i = receipts->marks.first; i < receipts->marks.count; i++) {
		struct parting reached = {.next = positions_at(&mark[i], all_but(receipts, left)).before.position,
			.exposed = positions_at(&mark[i], all_but(receipts, unseen)).after.position};

		readings_note(readings, mark[i].receipt.link, &reached);
	}
}
