/*
 * crews.c - readers that share a name share the work: each record goes to one of them.
 *
 *      backlog ---> ready ---> held by a worker ---> done
 *                     ^               |
 *                     |               | not started, or its link is gone
 *                     +--- resting <--+ failed: after a pause that grows
 *
 * A worker holds as many records at a time as it has room for. They are its own until it says what became of them, or its link
 * ends. A record that failed too often, or took too many workers with it, is given up, and the owner is told.
 *
 * A crew keeps its place while nobody works: the next worker goes on there. Others wait for it as for a reader that is away
 * (readers.c). After that it is let go: its place is still known, but what it lacks may be gone when it comes back, and then it is
 * told how much that is. Workers get the end when nothing is left to do.
 */
#include "streams/streams_internal.h"

#include "base/check.h"
#include "base/checksum.h"
#include "base/memory.h"
#include "wire/limits.h"

#include <string.h>

#define AHEAD_BYTES (1u * MIB) /* kept for a crew before the owner is held up: the rest stays in his pipe */
#define GIVE_BYTES (64u * KIB) /* in one message, unless a record is larger */
#define PAUSE_MIN 1000         /* msec after the first failure; twice as long after each further one */
#define PAUSE_MAX 60000

static struct task *task_of(struct list *node)
{
	return LIST_OF(node, struct task, place);
}

static struct crew *crew_of(struct list *node)
{
	return LIST_OF(node, struct crew, place);
}

/* ---- what is to be done ---- */

static bool is_done(const struct crew *crew)
{
	return crew->fresh == crew->producer->next && crew->held == 0 && list_is_empty(&crew->ready) &&
		list_is_empty(&crew->resting);
}

uint64_t crews_behind(const struct producer *producer)
{
	uint64_t slowest = UINT64_MAX;

	LIST_EACH (node, &producer->crews)
		slowest = crew_of(node)->fresh < slowest ? crew_of(node)->fresh : slowest;
	return slowest;
}

bool crews_are_full(const struct producer *producer)
{
	const struct backlog *backlog = &producer->backlog;
	uint64_t slowest = crews_behind(producer);

	if (slowest >= backlog->end || producer->options.keep > 0)
		return false;
	return (backlog->end - slowest) * backlog->bytes / (backlog->end - backlog->from) >= AHEAD_BYTES;
}

/* Where the crew was is no longer kept. */
static void skip_to(struct crew *crew, uint64_t first)
{
	if (crew->fresh >= first)
		return;
	crew->missed += first - crew->fresh;
	crew->fresh = first;
}

void crew_refill(struct crew *crew, struct backlog *source)
{
	struct backlog_batch batch;
	struct bytes message, rest, record;
	const uint8_t *from;

	if (queue_is_empty(&source->blocks)) {
		skip_to(crew, source->end);
		return;
	}
	batch = backlog_read(source, crew->fresh);
	message = blob_bytes(batch.message);
	rest = bytes_of(message.data + message.size - batch.size, batch.size);
	for (from = rest.data; records_next(&rest, &record); from = rest.data, crew->fresh++) {
		size_t size = (size_t)(rest.data - from);
		struct task *task;

		if ((crew->criteria != NULL && !criteria_match(crew->criteria, record)) || crew_has_done(crew, crew->fresh))
			continue;
		task = memory_new(sizeof *task + size);
		task->sequence = crew->fresh;
		task->size = size;
		memcpy(task->record, from, size);
		list_append(&crew->ready, &task->place);
	}
	blob_drop(batch.message);
	readers_trim(crew->producer);
}

/* Makes tasks of the next block. Returns false if there is nothing new, or not yet. */
static bool refill(struct crew *crew)
{
	struct producer *producer = crew->producer;

	skip_to(crew, producer_first(producer));
	if (crew->fresh == producer->next || crew->asks)
		return false;
	if (crew->fresh < backlog_first(&producer->backlog, producer->next)) {
		crew->asks = true;
		producer_want(producer, crew->fresh);
		return false;
	}
	crew_refill(crew, &producer->backlog);
	return true;
}

static struct task *next_task(struct crew *crew)
{
	while (list_is_empty(&crew->ready))
		if (!refill(crew))
			return NULL;
	return task_of(crew->ready.next);
}

/* ---- giving ---- */

/* Others had it in their hands, and perhaps did it. */
static uint64_t tries_before(const struct task *task, const struct crew *crew)
{
	return task->tries + (task->sequence < crew->seen);
}

/* A run of records that follow each other goes in one message. */
static void give(struct subscription *worker, msec now, struct outbox *out)
{
	struct crew *crew = worker->crew;
	struct task *first = next_task(crew), *task = first;
	struct buffer records = {0};
	struct offer offer = {.is_late = true};

	ASSERT(first != NULL && worker->held_count < worker->room);
	do {
		buffer_append(&records, bytes_of(task->record, task->size));
		list_remove(&task->place);
		list_append(&worker->held, &task->place);
		task->given = worker->given++;
		worker->held_count++;
		crew->held++;
		offer.records++;
		task = list_is_empty(&crew->ready) ? NULL : task_of(crew->ready.next);
	} while (task != NULL && worker->held_count < worker->room && records.size + task->size <= GIVE_BYTES &&
		task->sequence == first->sequence + offer.records && tries_before(task, crew) == tries_before(first, crew));
	worker->turn = ++crew->turns;
	worker->reached = first->sequence + offer.records;
	offer.bytes = records.size;
	offer.digest = checksum_of(buffer_bytes(&records));
	offer.message = stream_wire_given(first->sequence, offer.records, tries_before(first, crew), buffer_bytes(&records));
	(void)subscription_offer(worker, now, &offer, out);
	blob_drop(offer.message);
	buffer_fini(&records);
}

/* Nobody waits while another has a pile; of those who hold as much, the one that was given something longest ago is next. */
static bool comes_before(const struct subscription *worker, const struct subscription *other)
{
	return worker->held_count != other->held_count ? worker->held_count < other->held_count : worker->turn < other->turn;
}

static struct subscription *next_worker(const struct crew *crew)
{
	const struct number_table *table = &crew->producer->subscriptions;
	struct subscription *best = NULL;

	for (size_t i = 0; i < table->count; i++) {
		struct subscription *worker = table->slot[i].value;

		if (worker->crew == crew && !worker->ended && !worker->is_busy && worker->held_count < worker->room &&
			(best == NULL || comes_before(worker, best)))
			best = worker;
	}
	return best;
}

/* The numbers that each gets say nothing about what is missing, so one of them is told. */
static void tell_missed(struct crew *crew, msec now, struct outbox *out)
{
	const struct number_table *table = &crew->producer->subscriptions;

	for (size_t i = 0; crew->missed > 0 && i < table->count; i++) {
		struct subscription *worker = table->slot[i].value;

		if (worker->crew != crew || worker->ended)
			continue;
		worker->reached += crew->missed;
		crew->missed = 0;
		subscription_send(worker, now, stream_wire_next(worker->reached, 0), out);
	}
}

static void end_if_done(struct crew *crew, msec now, struct outbox *out)
{
	const struct number_table *table = &crew->producer->subscriptions;

	if (!crew->producer->ended || !is_done(crew))
		return;
	for (size_t i = 0; i < table->count; i++) {
		struct subscription *worker = table->slot[i].value;

		if (worker->crew == crew && !worker->ended)
			subscription_end(worker, now, out);
	}
}

static void arm(struct crew *crew, msec now)
{
	msec due = MSEC_NEVER;

	if (crew->workers == 0)
		due = stream_timer_after(now, readers_patience(crew->producer));
	else if (!list_is_empty(&crew->resting))
		due = task_of(crew->resting.next)->due;
	stream_timer_set(crew->producer->streams, &crew->timer, due);
}

void crew_feed(struct crew *crew, msec now, struct outbox *out)
{
	struct subscription *worker;

	while (!list_is_empty(&crew->resting) && task_of(crew->resting.next)->due <= now) {
		struct task *task = task_of(crew->resting.next);

		list_remove(&task->place);
		list_append(&crew->ready, &task->place);
	}
	while ((worker = next_worker(crew)) != NULL && next_task(crew) != NULL)
		give(worker, now, out);
	tell_missed(crew, now, out);
	end_if_done(crew, now, out);
	if (crew->workers > 0)
		arm(crew, now);
}

void crews_feed(struct producer *producer, msec now, struct outbox *out)
{
	LIST_EACH (node, &producer->crews)
		if (crew_of(node)->workers > 0)
			crew_feed(crew_of(node), now, out);
}

/* ---- what became of it ---- */

static void take_from(struct subscription *worker, struct task *task)
{
	list_remove(&task->place);
	worker->held_count--;
	worker->crew->held--;
}

/* The owner gets the record back. */
static void hand_over(struct crew *crew, struct task *task, enum streams_fact_kind kind)
{
	struct streams_fact *fact = facts_put(&crew->producer->streams->facts, kind);

	fact->producer = crew->producer;
	fact->sequence = task->sequence;
	fact->count = 1;
	fact->missed = task->tries;
	fact->status = task->status;
	fact->message = blob_copy(bytes_of(task->record, task->size));
	fact->records = blob_bytes(fact->message);
	memory_free(task);
}

/* Not started: the next worker gets it at once. It goes where it was, in front of what is newer. */
static void put_back(struct crew *crew, struct task *task)
{
	struct list *before = crew->ready.next;

	while (before != &crew->ready && task_of(before)->sequence < task->sequence)
		before = before->next;
	list_append(before, &task->place);
}

static void let_rest(struct crew *crew, msec now, struct task *task)
{
	struct list *before = crew->resting.next;
	msec pause = PAUSE_MIN;

	if (++task->tries == crew->producer->options.tries_max) {
		hand_over(crew, task, PRODUCER_GAVE_UP);
		return;
	}
	for (uint64_t n = 1; n < task->tries && pause < PAUSE_MAX; n++)
		pause *= 2;
	task->due = now + msec_min(pause, PAUSE_MAX);
	while (before != &crew->resting && task_of(before)->due <= task->due)
		before = before->next;
	list_append(before, &task->place);
}

static struct streams_fact *put_answer(const struct subscription *worker, enum streams_fact_kind kind, uint64_t sequence)
{
	struct streams_fact *fact = facts_put(&worker->producer->streams->facts, kind);

	fact->producer = worker->producer;
	fact->sequence = sequence;
	return fact;
}

bool crew_answer(const struct subscription *worker, const struct stream_message *answer)
{
	struct streams_fact *fact;

	LIST_EACH (node, &worker->held) {
		if (task_of(node)->sequence != answer->sequence)
			continue;
		fact = put_answer(worker, PRODUCER_ANSWER, answer->sequence);
		fact->count = answer->offset;
		fact->message = blob_copy(answer->records);
		fact->records = blob_bytes(fact->message);
		return true;
	}
	return false;
}

void crew_note_status(struct subscription *worker, const struct stream_message *status)
{
	LIST_EACH (node, &worker->held)
		if (task_of(node)->sequence == status->sequence)
			task_of(node)->status = status->status;
}

bool crew_hear(struct subscription *worker, msec now, const struct stream_message *done)
{
	LIST_EACH (node, &worker->held) {
		struct task *task = task_of(node);

		if (task->sequence != done->sequence)
			continue;
		take_from(worker, task);
		if (done->outcome == TASK_DONE && worker->producer->options.wants_answers)
			put_answer(worker, PRODUCER_ANSWERED, done->sequence);
		if (done->outcome == TASK_DONE)
			memory_free(task);
		else if (done->outcome == TASK_FAILED)
			let_rest(worker->crew, now, task);
		else
			put_back(worker->crew, task);
		worker->is_busy = done->outcome == TASK_NOT_STARTED;
		return true;
	}
	return false;
}

void crew_take(struct subscription *worker, struct given_count given)
{
	while (!list_is_empty(&worker->held) && task_of(worker->held.next)->given < given.records) {
		struct task *task = task_of(worker->held.next);

		take_from(worker, task);
		memory_free(task);
	}
}

/* ---- coming and going ---- */

static struct crew *find(const struct list *crews, const struct id *name)
{
	LIST_EACH (node, crews)
		if (id_equal(&crew_of(node)->name, name))
			return crew_of(node);
	return NULL;
}

bool crew_is_known(const struct producer *producer, const struct id *name)
{
	return find(&producer->crews, name) != NULL || find(&producer->absent, name) != NULL;
}

bool crew_accepts(const struct producer *producer, const struct wish *wish)
{
	const struct crew *crew = find(&producer->crews, &wish->name);

	if (wish->answers != producer->options.wants_answers)
		return false;
	return wish->room == 0 || crew == NULL || crew->workers == 0 || criteria_equal(crew->criteria, wish->criteria);
}

static void drop(struct crew *crew)
{
	struct list *const lists[] = {&crew->ready, &crew->resting};

	ASSERT(crew->workers == 0 && crew->held == 0);
	for (size_t i = 0; i < 2; i++)
		LIST_EACH_SAFE (node, after, lists[i])
			memory_free(task_of(node));
	stream_timer_set(crew->producer->streams, &crew->timer, MSEC_NEVER);
	list_remove(&crew->place);
	criteria_free(crew->criteria);
	buffer_fini(&crew->done);
	memory_free(crew);
}

/* After the end, a crew that is done has no reason to come back. */
static void drop_if_done(struct crew *crew)
{
	struct producer *producer = crew->producer;

	if (!producer->ended || crew->workers > 0 || !is_done(crew))
		return;
	if (producer->past != NULL) {
		crew_let_go(crew);   /* the next start goes on behind what it has done */
		return;
	}
	if (crew->from <= producer->settled && crew->fresh > producer->settled)
		producer->settled = crew->fresh;
	drop(crew);
	readers_trim(producer);
}

struct crew *crew_new(struct producer *producer, const struct id *name, struct beginning begin)
{
	struct crew *crew = memory_new(sizeof *crew);

	crew->producer = producer;
	crew->name = *name;
	crew->from = crew->fresh = begin.next;
	crew->missed = begin.missed;
	crew->timer.kind = TIMER_CREW;
	list_init(&crew->ready);
	list_init(&crew->resting);
	list_append(&producer->crews, &crew->place);
	return crew;
}

/* Where nothing is kept, what was written meanwhile was never there for it. */
static void come_back(struct crew *crew, uint64_t present)
{
	struct producer *producer = crew->producer;

	list_remove(&crew->place);
	list_append(&producer->crews, &crew->place);
	producer->absent_count--;
	if (producer->options.keep == 0)
		skip_to(crew, present);
}

struct crew *crew_join(struct subscription *worker, const struct wish *wish, struct beginning begin)
{
	struct producer *producer = worker->producer;
	struct crew *crew = find(&producer->crews, &wish->name);

	if (crew == NULL && (crew = find(&producer->absent, &wish->name)) != NULL)
		come_back(crew, begin.next);
	else if (crew == NULL)
		crew = crew_new(producer, &wish->name, begin);
	if (crew->workers++ == 0) {
		criteria_free(crew->criteria);
		crew->criteria = worker->criteria;
	} else {
		criteria_free(worker->criteria);
	}
	worker->criteria = NULL;
	worker->crew = crew;
	worker->room = wish->room;
	worker->key = wish->reader.key;
	return crew;
}

void crew_let_go(struct crew *crew)
{
	struct producer *producer = crew->producer;

	stream_timer_set(producer->streams, &crew->timer, MSEC_NEVER);
	crew->asks = false;   /* the answer finds it no more */
	list_remove(&crew->place);
	list_append(&producer->absent, &crew->place);
	if (++producer->absent_count > STREAM_NAMES_MAX) {
		drop(crew_of(producer->absent.next));
		producer->absent_count--;
	}
	readers_trim(producer);
}

void crew_forget(struct crew *crew)
{
	struct producer *producer = crew->producer;
	struct streams_fact *fact;
	uint64_t lost = 0;

	if (producer->options.keep > 0 && (!producer->ended || producer->past != NULL)) {
		crew_let_go(crew);
		return;
	}
	while (!list_is_empty(&crew->resting)) {
		struct list *node = crew->resting.next;

		list_remove(node);
		list_append(&crew->ready, node);
	}
	for (struct task *task; (task = next_task(crew)) != NULL; lost++) {
		list_remove(&task->place);
		if (producer->options.tell_undelivered)
			hand_over(crew, task, PRODUCER_UNDELIVERED);
		else
			memory_free(task);
	}
	crew->missed += lost;
	fact = facts_put(&producer->streams->facts, PRODUCER_FORGOT);
	fact->producer = producer;
	fact->lost = lost;
	crew_let_go(crew);
}

uint64_t crew_leave(struct subscription *worker, msec now, const struct departure *how)
{
	struct crew *crew = worker->crew;
	uint64_t left = worker->held_count;

	if (how->acknowledged)
		crew_take(worker, (struct given_count){UINT64_MAX});
	else if (how->has_parted)
		crew_take(worker, how->given);
	while (!list_is_empty(&worker->held)) {
		struct task *task = task_of(worker->held.next);

		take_from(worker, task);
		/* A record may be what kills its workers. */
		if (how->has_parted)
			put_back(crew, task);
		else
			let_rest(crew, now, task);
	}
	worker->crew = NULL;
	crew->workers--;
	arm(crew, now);
	drop_if_done(crew);
	return left;
}

void crew_abandon(struct subscription *worker)
{
	crew_take(worker, (struct given_count){UINT64_MAX});
	worker->crew->workers--;
	worker->crew = NULL;
}

void crew_tick(struct crew *crew, msec now, struct outbox *out)
{
	if (crew->workers == 0)
		crew_forget(crew);
	else
		crew_feed(crew, now, out);
}

void crews_arm(struct producer *producer, msec now)
{
	LIST_EACH_SAFE (node, after, &producer->crews) {
		struct crew *crew = crew_of(node);

		arm(crew, now);
		drop_if_done(crew);
	}
}

size_t crews_away(const struct producer *producer)
{
	size_t away = 0;

	LIST_EACH (node, &producer->crews)
		away += crew_of(node)->workers == 0 && !is_done(crew_of(node));
	return away;
}

void crews_fini(struct producer *producer)
{
	while (!list_is_empty(&producer->crews))
		drop(crew_of(producer->crews.next));
	while (!list_is_empty(&producer->absent))
		drop(crew_of(producer->absent.next));
}

void crews_check(const struct producer *producer)
{
	LIST_EACH (node, &producer->crews) {
		const struct crew *crew = crew_of(node);
		size_t workers = 0, held = 0;

		for (size_t i = 0; i < producer->subscriptions.count; i++) {
			const struct subscription *worker = producer->subscriptions.slot[i].value;

			workers += worker->crew == crew;
			held += worker->crew == crew ? worker->held_count : 0;
		}
		ASSERT(workers == crew->workers && held == crew->held && crew->fresh <= producer->next);
		ASSERT(crew->fresh == producer->next || producer->options.keep > 0 ||
			backlog_first(&producer->backlog, producer->next) <= crew->fresh);
	}
	LIST_EACH (node, &producer->absent)
		ASSERT(crew_of(node)->workers == 0 && crew_of(node)->held == 0 && !stream_timer_is_set(&crew_of(node)->timer));
}
