/*
 * acks.c - see acks.h.
 *
 * If a consumer is killed, its unacknowledged records are redelivered, so it acknowledges after 50 ms or 1 MiB. A pipe gives no
 * event when it is read. It is polled with backoff, because its reader may never continue.
 */
#include "client/consume/acks.h"

#include "core/base/backoff.h"

#define BACKOFF_MIN 50 /* msec; the first delay unless acknowledgements are urgent */
#define AMOUNT_MAX (UINT64_C(1) << 20)

static const struct backoff poll_backoff = {.min = 1, .max = 5000, .growth_percent = 100};

struct ack_mark {
	struct ack ack;
	uint64_t end; /* amount delivered, including this ack */
};

static uint64_t start_of(const struct ack_mark *mark)
{
	return mark->end - mark->ack.amount;
}

/* `left` can exceed the amount delivered if other processes write to the same pipe. */
static uint64_t all_but(const struct acks *acks, uint64_t left)
{
	return left < acks->delivered ? acks->delivered - left : 0;
}

/* amount: strictly inside the ack's range. The position before its first record is returned as 0 if it is unknown. */
static struct boundaries locate(const struct ack_mark *mark, uint64_t amount)
{
	if (mark->ack.batch == NULL)
		return (struct boundaries){.after = {.bytes = mark->ack.amount, .position = mark->ack.next}};
	return output_batch_locate(mark->ack.batch, amount - start_of(mark));
}

struct acks acks_new(bool is_urgent)
{
	msec backoff = is_urgent ? poll_backoff.min : BACKOFF_MIN;

	return (struct acks){.due = MSEC_NEVER, .backoff = backoff, .backoff_min = backoff};
}

void acks_free(struct acks *acks)
{
	struct ack_mark mark;

	while (queue_take(&acks->marks, &mark, sizeof mark))
		output_batch_free(mark.ack.batch);
	queue_fini(&acks->marks);
}

void acks_add(struct acks *acks, msec now, const struct ack *ack)
{
	struct ack_mark *mark = queue_put(&acks->marks, sizeof *mark);

	acks->delivered += ack->amount;
	acks->drained += ack->drained;
	*mark = (struct ack_mark){*ack, acks->delivered};
	if (acks->due == MSEC_NEVER)
		acks->due = now + acks->backoff_min;
}

void acks_move(struct acks *acks, link_id from, link_id to)
{
	struct ack_mark *mark = acks->marks.item;

	for (size_t i = acks->marks.first; i < acks->marks.count; i++)
		if (mark[i].ack.link == from)
			mark[i].ack.link = to;
}

bool acks_are_due(const struct acks *acks, msec now)
{
	return now >= acks->due || acks->delivered >= acks->processed + AMOUNT_MAX;
}

/* Returns whether anything was acknowledged. Consecutive acks of one link need only one message. */
static bool send_completed(struct acks *acks, const struct acks_target *to)
{
	const struct ack_mark *next;
	struct ack_mark mark = {.end = 0};

	while ((next = queue_first(&acks->marks, sizeof *next)) != NULL && next->end <= acks->processed) {
		if (mark.ack.link != 0 && mark.ack.link != next->ack.link)
			readings_reach(to->readings, to->node, mark.ack.link, mark.ack.next);
		(void)queue_take(&acks->marks, &mark, sizeof mark);
		output_batch_free(mark.ack.batch);
	}
	if (mark.ack.link != 0)
		readings_reach(to->readings, to->node, mark.ack.link, mark.ack.next);
	return mark.ack.link != 0;
}

/* A slow reader can need longer for one batch than the producer waits for progress. Group members have no such limit. */
static void send_partial(struct acks *acks, const struct acks_target *to)
{
	const struct ack_mark *mark = queue_first(&acks->marks, sizeof *mark);

	if (mark == NULL || to->readings->is_shared || acks->processed <= start_of(mark) || acks->processed == acks->checked)
		return;
	struct boundary reached = locate(mark, acks->processed).before;
	acks->checked = acks->processed;
	if (reached.bytes > 0)
		readings_reach(to->readings, to->node, mark->ack.link, reached.position);
}

void acks_send(struct acks *acks, msec now, const struct acks_target *to, uint64_t left)
{
	acks->processed = all_but(acks, left);
	if (send_completed(acks, to)) {
		acks->backoff = acks->backoff_min;
	} else if (now >= acks->due) {
		send_partial(acks, to);
		acks->backoff = backoff_next(&poll_backoff, acks->backoff);
	} else {
		return;
	}
	acks->due = queue_is_empty(&acks->marks) ? MSEC_NEVER : now + acks->backoff;
}

struct split_record acks_split(const struct acks *acks, uint64_t left)
{
	const struct ack_mark *mark = acks->marks.item;
	uint64_t amount = all_but(acks, left);

	for (size_t i = acks->marks.first; i < acks->marks.count && start_of(&mark[i]) < amount; i++) {
		uint64_t inside = amount - start_of(&mark[i]);
		struct boundaries around;

		if (mark[i].end <= amount)
			continue;
		around = locate(&mark[i], amount);
		return (struct split_record){inside - around.before.bytes, around.after.bytes - inside};
	}
	return (struct split_record){0, 0};
}

void acks_withdraw(struct acks *acks, uint64_t amount)
{
	ASSERT(amount <= acks->delivered);
	acks->delivered -= amount;
}

/* Returns the positions around an amount: the ack's end if it is complete, and 0 if it was not started. */
static struct boundaries positions_at(const struct ack_mark *mark, uint64_t amount)
{
	if (mark->end <= amount)
		return (struct boundaries){.before.position = mark->ack.next, .after.position = mark->ack.next};
	return start_of(mark) < amount ? locate(mark, amount) : (struct boundaries){.before.position = 0};
}

uint64_t acks_conclude(const struct acks *acks, struct readings *readings, uint64_t left, uint64_t unseen)
{
	const struct ack_mark *mark = acks->marks.item;
	uint64_t drained = acks->drained;

	for (size_t i = acks->marks.first; i < acks->marks.count; i++) {
		struct boundary processed = positions_at(&mark[i], all_but(acks, left)).before;
		struct parting reached = {.next = processed.position,
			.exposed = positions_at(&mark[i], all_but(acks, unseen)).after.position};

		readings_note(readings, mark[i].ack.link, &reached);
		if (mark[i].ack.drained > 0 && mark[i].end > all_but(acks, left))
			drained -= mark[i].ack.drained - processed.records;
	}
	return drained;
}
