/*
 * consumer_group_delivery.c - assigns each record to one group member, and handles acknowledgements, retries and dead letters.
 *
 *      backlog ---> ready ---> held by a member ---> finished
 *                     ^             |      |
 *                     +-------------+      | failed
 *                     | returned           v
 *                     +--------------- resting (backoff), or dead (retry limit) ---> finished, once its dead letter is stored
 *
 * A member holds a record until it reports a result or its link ends. If a member that runs commands loses its link, any of
 * its records may have crashed it. They become suspects, and each is retried alone. A crash counts as an attempt only for a
 * record that ran alone. A member that reconnects gets its own records back first: it may still be processing them, or have
 * their results.
 *
 * In an ordered group, a record is ready only if ledger/key_queues.h allows it, and is blocked instead of dead. So is a
 * record of any group if the producer has a journal and stores no dead letters.
 */
#include "streams/protocol/streams_internal.h"

#include "core/base/check.h"
#include "core/base/checksum.h"
#include "core/base/minmax.h"
#include "core/wire/limits.h"
#include "core/work/attempt_rule.h"

#define MESSAGE_BYTES (64u * KIB)   /* limit for one message, unless a single record is larger */
#define HELD_BYTES_MAX (8u * MIB)   /* in flight to a member that runs no commands, plus the growth of its link */
#define HELD_BUDGET (48u * MIB)     /* memory for the records in flight to all members, first come, first served */
#define HELD_SHARES (32u * MIB)     /* beyond that budget, each subscriber still has an equal share of this */
#define MEMBER_RESERVE 1024         /* open records for each member that a grown window leaves unused */
#define REASSIGN_WITHIN 2000        /* msec for which a group waits while a member gets its own records back */
#define STATUS_OVERSIZED 65         /* reported for a record above a member's maximum size */
#define RETURN_DELAY 1000           /* msec for a record that returns without a failed attempt: after a crash, or oversized */
#define SUCCESSOR_WAIT_MAX 60000    /* msec; the successor of a sole member does not wait for a later retry */
#define RETRY_SEARCH_MAX 256        /* ready records that a retry passes on its way to its place */

/* ---- queues ---- */

static void dead_letter(struct crew *crew, struct open_record *record)
{
	struct producer *producer = crew->producer;
	struct streams_fact *fact = write_off_record(producer, record, PRODUCER_GAVE_UP);

	fact->group = crew->account->name;
	producer->counts.lost += !producer->options.tell_undelivered;
	/* On a disk, the record stays open until its dead letter is synced, so a crash or a full disk cannot lose it. */
	if (producer->options.tell_undelivered && producer->past != NULL) {
		record->turn = fact->ticket;
		record->holder = 0;
		list_append(&crew->dead, &record->queue);
		return;
	}
	crew->account->failed += !crew_is_ordered(crew); /* a blocking record was dismissed already */
	account_finish(crew->account, record);
}

/*
 * A journal shows a pending dead letter only by its attempts. A leader stores the verdict, so a limit that was lowered
 * leaves each record a last attempt.
 */
static bool is_exhausted(const struct crew *crew, const struct open_record *record)
{
	return record->block != BLOCK_NONE ||
		(!crew->producer->options.is_leader && record->attempts >= crew_run_limit(crew, record));
}

static void give_up(struct crew *crew, struct open_record *record)
{
	if (crew_keeps_failed(crew) || (crew_is_ordered(crew) && record->block != BLOCK_DISMISSED))
		crew_block(crew, record);
	else if (crew->producer->options.is_leader)
		crew_note_failed(crew, record);
	else
		dead_letter(crew, record);
}

/* Removes a loaded record from its list. Returns false, and frees it, if a leader has deleted it meanwhile. */
static bool unlist(struct crew *crew, struct open_record *record)
{
	if (record->size > 0)
		list_remove(&record->queue);
	if (crew->producer->options.is_leader && record->offset < producer_first(crew->producer)) {
		account_lose(crew->account, 1);
		account_finish(crew->account, record);
		return false;
	}
	return true;
}

/* Retries become due in any order, so sorting thousands of them would take quadratic time. */
static void insert_by_offset(struct list *queue, struct open_record *record)
{
	struct list *before = queue->prev;
	size_t left = record->attempts > 0 ? RETRY_SEARCH_MAX : SIZE_MAX;

	for (; left > 0 && before != queue && crew_record_of(before)->offset > record->offset; left--)
		before = before->prev;
	list_append(left > 0 ? before->next : queue, &record->queue);
}

void crew_make_ready(struct crew *crew, struct open_record *record)
{
	if (!unlist(crew, record))
		return;
	if (open_record_waits(record))
		list_append(&crew->resting, &record->queue);
	else if (is_exhausted(crew, record))
		give_up(crew, record);
	else if (!key_queues_park(&crew->account->keys, record))
		insert_by_offset(record->is_suspect ? &crew->suspects : &crew->ready, record);
}

msec crew_fail_record(struct crew *crew, msec now, struct open_record *record, const struct member_failure *failed,
	struct bytes host)
{
	struct retry_policy policy = crew_policy(crew);
	struct work_failure failure = failed->failure;

	if (!unlist(crew, record))
		return 0;
	record->is_marked = true;
	if (failure.status == WORK_POSTPONED) {
		crew_delay(crew, now, record, failure.delay);
		return 0;
	}
	record->attempts += record->attempts < UINT32_MAX - 1;
	if (failed->scope != FAILED_ALONE && record->shared < SHARED_RUNS_MAX)
		record->shared++;
	policy.attempts = crew_run_limit(crew, record);
	if (failed->scope != FAILED_ALONE) {
		/* Its last attempt runs alone, even if the limit was lowered while the batch ran. */
		record->attempts = (uint32_t)u64_min(record->attempts, policy.attempts - 1);
		failure.is_rejected = false;
	}
	struct retry_decision decision = retry_decide(&policy, record->attempts, &failure);

	crew_note_cause(crew, now, record->offset,
		(struct failure_cause){failure.error, .host = host, .is_retried = decision.verdict == RETRY_LATER});
	if (decision.verdict == RETRY_LATER) {
		/* The records of a batch return together, or they would not form its halves. */
		if (crew->producer->options.is_leader && failure.delay == MSEC_NEVER && failed->scope == FAILED_ALONE)
			decision.delay = attempt_jitter(decision.delay, record->offset, record->attempts);
		crew_delay(crew, now, record, decision.delay);
		return now + decision.delay;
	}
	give_up(crew, record);
	return 0;
}

static void fail(struct subscription *worker, msec now, struct open_record *record, const struct member_failure *failed)
{
	worker->retry_due = crew_fail_record(worker->crew, now, record, failed, crew_member_host(worker));
}

/* A failure about which the member has sent no details. */
static const struct member_failure plain_failure = {.failure = {.status = -1, .delay = MSEC_NEVER}};

/* ---- assignment ---- */

/* The field `tries` of GIVEN. Unless it is 0, the member marks the records as redelivered. */
static uint64_t tries_of(const struct subscription *worker, const struct open_record *record)
{
	uint64_t shared = worker->link->skills & SKILL_V0_9 ? (uint64_t)record->shared << STREAM_TRIES_SHARED_AT : 0;

	if (record->is_suspect)
		return shared | STREAM_TRIES_ALONE | record->attempts;
	if (record->attempts > 0 || !(record->is_marked || record->stamp.again))
		return shared | record->attempts;
	return worker->work != WORK_UNSAID ? STREAM_TRIES_MARKED : 1;
}

static bool is_oversized(const struct subscription *worker, const struct open_record *record)
{
	return record->size > worker->record_max && open_record_content_size(record) > worker->record_max;
}

/* Each record is copied twice: into its open record, and into a message. */
static size_t memory_of(size_t records, size_t bytes)
{
	return records * sizeof(struct open_record) + 2 * bytes;
}

size_t crew_member_memory(const struct subscription *worker)
{
	return memory_of(worker->held_count, worker->held_bytes);
}

/* A member that is refused here holds a record, so its own acknowledgement resumes delivery. */
static bool has_memory(const struct subscription *worker)
{
	const struct producer *producer = worker->producer;

	return worker->held_bytes < HELD_BYTES_MAX + worker->link->growth &&
		(producer->held_memory < HELD_BUDGET ||
			crew_member_memory(worker) <= HELD_SHARES / producer->subscriptions.count);
}

/* The reserve keeps a group going when a member with a grown window stalls. */
static bool has_credit(const struct subscription *worker)
{
	const struct crew *crew = worker->crew;

	return worker->held_count < worker->credit.min ||
		(worker->held_count < worker->credit.window && crew_headroom(crew) > crew->workers * MEMBER_RESERVE);
}

static bool has_room(const struct subscription *worker)
{
	if (worker->held_count == 1 && crew_record_of(worker->held.next)->is_suspect)
		return false;
	return has_credit(worker) && (worker->runs_commands || has_memory(worker)) &&
		(worker->held_count < CREW_RECORDS_MIN || crew_has_spare_memory(worker->crew));
}

/* A leader queues no records for a link. The next acknowledgement resumes delivery. */
static bool is_link_busy(const struct subscription *worker)
{
	return worker->producer->memory != NULL &&
		(subscription_is_full(worker) || worker->permit.state == PERMIT_USED ||
			worker->permit.state == PERMIT_DEFERRED);
}

/* Whether the record can begin a message now. Otherwise the group is fed again when it can. */
static bool prepare(struct subscription *worker, struct open_record *record)
{
	if (is_link_busy(worker))
		return false;
	/* A member reads a record at once if it has a slot for it, or already has the record. */
	bool may_send = worker->runs_commands || worker->reclaims ? permit_request(worker, record->size)
								  : permit_request_when_ready(worker, record->size);

	return may_send && crew_load_copy(worker->crew, record);
}

/* A GIVEN message under construction. Its records are consecutive. */
struct assignment {
	const struct open_record *first;
	uint64_t count;
	struct buffer records;
};

static bool fits(const struct subscription *worker, const struct assignment *assignment, const struct open_record *record)
{
	const struct open_record *first = assignment->first;

	return record != NULL && record->encoded.size > 0 && record->offset == first->offset + assignment->count &&
		record->offset < record_form_boundary(worker->producer->options.forms, first->offset) &&
		assignment->records.size + record->size <= u64_min(MESSAGE_BYTES, worker->window) &&
		tries_of(worker, record) == tries_of(worker, first) &&
		(!worker->wants_stamps || stamp_equal(&record->stamp, &first->stamp)) && !is_oversized(worker, record);
}

static void hold(struct subscription *worker, msec now, struct assignment *assignment, struct open_record *record)
{
	assignment->first = assignment->count++ == 0 ? record : assignment->first;
	buffer_append(&assignment->records, record->encoded);
	list_move(&worker->held, &record->queue);
	account_end_delay(worker->account, record);
	account_note_change(worker->account, record);
	record->is_held = true;
	record->assigned_at = now;
	record->member = worker->key;
	record->holder = 0;
	record->turn = worker->given++;
	worker->held_count++;
	worker->held_bytes += record->size;
	worker->crew->held++;
	worker->producer->held_memory += memory_of(1, record->size);
	if (record->loaded != NULL)
		crew_limit_copy(worker->crew, record);
}

static void report_fields(struct subscription *worker, msec now, struct outbox *out)
{
	struct blob *report = worker->ended ? NULL : subscription_report_fields(worker, worker->crew->survey);

	if (report != NULL)
		subscription_send(worker, now, report, out);
}

static void report_policy(struct subscription *worker, msec now, struct outbox *out)
{
	struct retry_policy policy = crew_policy(worker->crew);

	if (worker->work == WORK_UNSAID ||
		(policy.attempts == worker->terms.policy.attempts &&
			backoff_range_equal(policy.backoff, worker->terms.policy.backoff)))
		return;
	worker->terms.policy = policy;
	subscription_send(worker, now, stream_wire_policy(&policy), out);
}

static void send_given(struct subscription *worker, msec now, struct assignment *assignment, struct outbox *out)
{
	const struct open_record *first = assignment->first;
	struct bytes records = buffer_bytes(&assignment->records);
	struct offer offer = {.message = stream_wire_given(first->offset, assignment->count, tries_of(worker, first), records),
		.digest = checksum_of(records),
		.bytes = records.size,
		.records = assignment->count,
		.is_late = true,
		.stamp = &first->stamp};

	report_fields(worker, now, out); /* the member may exit after these records */
	report_policy(worker, now, out);
	worker->turn = ++worker->crew->turns;
	worker->reached = first->offset + assignment->count;
	(void)subscription_offer(worker, now, &offer, out);
	blob_drop(offer.message);
	buffer_fini(&assignment->records);
	*assignment = (struct assignment){.first = NULL};
}

/* An oversized record counts as a failed attempt, unless another member accepts its size. */
static void refuse_oversized(struct subscription *worker, msec now, struct open_record *record, struct outbox *out)
{
	struct crew *crew = worker->crew;

	worker->turn = ++crew->turns;
	LIST_EACH (node, &crew->members) {
		if (!is_oversized(crew_member_of(node), record)) {
			crew_delay(crew, now, record, RETURN_DELAY);
			return;
		}
	}
	subscription_send(worker, now, stream_wire_oversized(record->offset, open_record_content_size(record)), out);
	record->status = STATUS_OVERSIZED;
	fail(worker, now, record, &plain_failure);
}

/* Assigns up to `max` consecutive records, starting with `record`. Returns false if that record has to wait. */
static bool assign(struct subscription *worker, msec now, struct open_record *record, uint64_t max, struct outbox *out)
{
	struct crew *crew = worker->crew;
	struct assignment assignment = {.first = NULL};

	if (is_oversized(worker, record)) {
		refuse_oversized(worker, now, record, out);
		return true;
	}
	if (!prepare(worker, record))
		return false;
	do
		hold(worker, now, &assignment, record);
	while (assignment.count < max && has_room(worker) && fits(worker, &assignment, record = crew_next_record(crew, now)));
	pace_spend(&crew->pace, assignment.count);
	send_given(worker, now, &assignment, out);
	return true;
}

/* Redelivers the records that a member held on its previous link, ignoring its in-flight limit and the rate limit. */
static void reassign_held(struct subscription *worker, msec now, struct outbox *out)
{
	struct assignment assignment = {.first = NULL};

	LIST_EACH (node, &worker->account->open) {
		struct open_record *record = open_record_of(node);

		if (record->holder != worker->key || worker->key == 0 || record->is_held || is_oversized(worker, record))
			continue;
		if (record->encoded.size == 0 && record->offset < producer_first(worker->producer))
			continue; /* crew_make_ready counts it as lost */
		account_note_change(worker->account, record);
		record->is_suspect = false; /* the member has survived */
		if (assignment.count > 0 && !fits(worker, &assignment, record))
			send_given(worker, now, &assignment, out);
		if (assignment.count == 0 && !prepare(worker, record))
			return;
		hold(worker, now, &assignment, record);
	}
	worker->reclaims = false;
	if (assignment.count > 0)
		send_given(worker, now, &assignment, out);
}

static bool has_holder(const struct list *queue)
{
	LIST_EACH (node, queue)
		if (crew_record_of(node)->holder != 0)
			return true;
	return false;
}

/* After a restart, delivery waits for members that held records. Otherwise other members would get those records, or later ones
 * out of order. */
static bool awaits_holders(struct crew *crew, msec now)
{
	if (now < crew->reclaim_until && (has_holder(&crew->ready) || has_holder(&crew->suspects)))
		return true;
	crew->reclaim_until = 0;
	return false;
}

static bool is_available(const struct subscription *worker, msec now)
{
	if (is_link_busy(worker) && worker->account->mode.order != ORDER_TOTAL) /* a standby must not take over for that */
		return false;
	return !worker->ended && !worker->is_busy && !worker->reclaims && has_room(worker) && crew_lease_allows(worker, now);
}

/* Picks the healthy member with the fewest records in flight; ties are broken round-robin. except: may be NULL. */
static struct subscription *next_worker(const struct crew *crew, msec now, const struct subscription *except)
{
	struct subscription *best = NULL;

	LIST_EACH_OF (struct subscription, worker, member_place, &crew->members) {
		if (worker == except || !is_available(worker, now) || breaker_is_open(&worker->breaker))
			continue;
		if (crew->account->mode.order == ORDER_TOTAL && worker->retry_due == 0)
			return worker; /* the others stand by until it fails */
		if (best == NULL || worker->held_count < best->held_count ||
			(worker->held_count == best->held_count && worker->turn < best->turn))
			best = worker;
	}
	return best;
}

static struct open_record *first_ready(const struct crew *crew, bool is_retry)
{
	LIST_EACH (node, &crew->ready)
		if ((crew_record_of(node)->attempts > 0) == is_retry)
			return crew_record_of(node);
	return NULL;
}

static struct open_record *first_retry_before_last(const struct crew *crew)
{
	LIST_EACH_OF (struct open_record, record, queue, &crew->ready)
		if (record->attempts > 0 && record->attempts + UINT64_C(1) < crew_run_limit(crew, record))
			return record;
	return NULL;
}

/* A failing member gets one new record after each pause. Beside a healthy member, it gets a retry only as a probe. */
static struct open_record *next_for_failing(struct subscription *worker, msec now, bool has_healthy)
{
	struct crew *crew = worker->crew;

	if (!has_healthy && !list_is_empty(&crew->suspects))
		return worker->held_count == 0 ? crew_record_of(crew->suspects.next) : NULL;
	if (now >= breaker_resume_at(&worker->breaker, has_healthy)) {
		struct open_record *record = first_ready(crew, false);

		record = record != NULL ? record : crew_open_next(crew, now);
		if (record == NULL && has_healthy && now >= breaker_probe_at(&worker->breaker))
			record = first_retry_before_last(crew);
		if (record != NULL) {
			worker->breaker.failed_at = now;
			return record;
		}
	}
	return has_healthy ? NULL : first_ready(crew, true);
}

/* Whether the group knows which records may start. */
static bool is_open_for_delivery(struct crew *crew)
{
	return !crew->producer->is_paused && crew->number <= crew->producer->groups_stored && crew_load(crew) &&
		!crew_is_paused(crew) && crew_leases_are_known(crew);
}

/* Claims come before members, because a caller that claims is idle. */
static msec deliver_to_claims(struct crew *crew, msec now)
{
	if (crew->callers.waiting_count == 0 || crew->account->is_on_hold || crew->commit.rewound_from != 0 ||
		!is_open_for_delivery(crew))
		return MSEC_NEVER;
	if (awaits_holders(crew, now))
		return crew->reclaim_until;
	crew_serve_claims(crew, now);
	return now < crew->callers.woken_until ? crew->callers.woken_until : MSEC_NEVER;
}

/* These two return when delivery can continue without another event, or MSEC_NEVER. */
static msec deliver_to_failing(struct crew *crew, msec now, struct outbox *out)
{
	bool has_healthy = false;
	msec due = MSEC_NEVER;

	LIST_EACH (node, &crew->members)
		has_healthy |= !breaker_is_open(&crew_member_of(node)->breaker);
	LIST_EACH_OF (struct subscription, worker, member_place, &crew->members) {
		while (breaker_is_open(&worker->breaker) && is_available(worker, now)) {
			if (pace_allows(&crew->pace, now) == 0)
				return pace_due(&crew->pace);
			msec failed_at = worker->breaker.failed_at;
			struct open_record *record = next_for_failing(worker, now, has_healthy);
			if (record == NULL || !assign(worker, now, record, 1, out)) {
				worker->breaker.failed_at = failed_at;
				break;
			}
		}
		msec resume_at = breaker_resume_at(&worker->breaker, has_healthy);
		if (resume_at <= now && has_healthy)
			resume_at = breaker_probe_at(&worker->breaker);
		due = msec_min(due, resume_at > now ? resume_at : MSEC_NEVER);
	}
	return due;
}

static msec deliver(struct crew *crew, msec now, struct outbox *out)
{
	struct subscription *worker, *draining = NULL;

	if (crew->workers == 0 || !crew_is_committed(crew, now) || !is_open_for_delivery(crew))
		return MSEC_NEVER;
	LIST_EACH (node, &crew->members) {
		worker = crew_member_of(node);
		if (worker->reclaims && !worker->ended)
			reassign_held(worker, now, out);
		if (worker->reclaims && !worker->ended && now < worker->since + REASSIGN_WITHIN)
			return worker->since + REASSIGN_WITHIN;
	}
	if (crew->account->is_on_hold) /* a member has got its own records back, so that it can report their results */
		return MSEC_NEVER;
	if (awaits_holders(crew, now))
		return crew->reclaim_until;
	if (now < crew->callers.woken_until)
		return crew->callers.woken_until;
	msec delayed_until = crew_delay_successor(crew, now, out);
	if (delayed_until != 0)
		return delayed_until;
	while ((worker = next_worker(crew, now, draining)) != NULL) {
		bool is_suspect_next = draining == NULL && !list_is_empty(&crew->suspects);

		/* The least busy member gets nothing until it is idle, while the others continue with the backlog. */
		if (is_suspect_next && worker->held_count > 0) {
			draining = worker;
			continue;
		}
		struct open_record *record = is_suspect_next ? crew_record_of(crew->suspects.next)
							     : crew_next_record(crew, now);
		if (record == NULL)
			break;
		uint64_t max = pace_allows(&crew->pace, now);
		if (max == 0)
			return pace_due(&crew->pace);
		if (!assign(worker, now, record, max, out) && worker->permit.state != PERMIT_DEFERRED)
			return MSEC_NEVER;
	}
	return deliver_to_failing(crew, now, out);
}

/* Members cannot see a gap in the offsets that they get, so the producer reports it to one of them. */
static void send_gap_and_end(struct crew *crew, msec now, struct outbox *out)
{
	bool has_ended = crew->producer->ended && crew_is_done(crew);

	if (crew->account->missed == 0 && !has_ended)
		return;
	LIST_EACH_OF (struct subscription, worker, member_place, &crew->members) {
		if (worker->ended)
			continue;
		if (crew->account->missed > 0) {
			worker->reached += crew->account->missed;
			crew->account->missed = 0;
			subscription_send(worker, now, stream_wire_next(worker->reached, 0), out);
		}
		if (has_ended)
			subscription_end(worker, now, out);
	}
}

/* HOLD precedes the records that a member gets back after a reconnect, so it starts none of them. */
static void report_hold(struct crew *crew, msec now, struct outbox *out)
{
	LIST_EACH_OF (struct subscription, worker, member_place, &crew->members) {
		if (worker->terms.is_on_hold == crew->account->is_on_hold || worker->work == WORK_UNSAID || worker->ended)
			continue;
		worker->terms.is_on_hold = crew->account->is_on_hold;
		subscription_send(worker, now, stream_wire_hold(worker->terms.is_on_hold), out);
	}
}

void crew_feed(struct crew *crew, msec now, struct outbox *out)
{
	msec due, retry_due;

	ASSERT(crew_attendance(crew) > 0);
	crew->scanned = now == crew->scanned_at ? crew->scanned : 0;
	crew->scanned_at = now;
	report_hold(crew, now, out);
	crew_memory_begin(crew);
	crew_wake(crew, now);
	crew_leases_expire(crew, now);
	while (!list_is_empty(&crew->account->keys.released))
		crew_make_ready(crew, crew_record_of(crew->account->keys.released.next));
	due = crew_leases_grant(crew, now, out);
	due = msec_min(due, deliver_to_claims(crew, now));
	due = msec_min(due, deliver(crew, now, out));
	if (crew_has_scanned_enough(crew))
		due = msec_min(due, now + 1);
	if (crew->survey.records > 0)
		LIST_EACH_OF (struct subscription, worker, member_place, &crew->members)
			report_fields(worker, now, out);
	crew_memory_settle(crew);
	group_delay_update(&crew->account->delay, now,
		!crew->account->is_on_hold && (crew->held > 0 || !list_is_empty(&crew->resting)));
	crew_note_cursor(crew);
	window_update(crew->producer);
	send_gap_and_end(crew, now, out);
	(void)account_next_due(crew->account, &retry_due);
	stream_timer_set(crew->producer->streams, &crew->timer, msec_min(due, retry_due));
}

void crews_feed(struct producer *producer, msec now, struct outbox *out)
{
	LIST_EACH (node, &producer->crews)
		if (crew_attendance(crew_of(node)) > 0)
			crew_feed(crew_of(node), now, out);
}

/* ---- results ---- */

static struct open_record *find_held(const struct subscription *worker, uint64_t offset)
{
	LIST_EACH (node, &worker->held)
		if (crew_record_of(node)->offset == offset)
			return crew_record_of(node);
	return NULL;
}

static void release(struct subscription *worker, struct open_record *record)
{
	list_remove(&record->queue);
	account_note_change(worker->account, record);
	record->is_held = false;
	if (worker->permit.state == PERMIT_DEFERRED)
		permit_release(worker);
	worker->held_count--;
	worker->held_bytes -= record->size;
	worker->crew->held--;
	worker->producer->held_memory -= memory_of(1, record->size);
}

bool crew_answer(const struct subscription *worker, const struct stream_message *answer)
{
	struct streams_fact *fact;

	if (find_held(worker, answer->sequence) == NULL)
		return false;
	fact = producer_put_fact(worker->producer, PRODUCER_ANSWER);
	fact->sequence = answer->sequence;
	fact->answer_offset = answer->offset;
	fact->message = blob_copy(answer->records);
	fact->answer = blob_bytes(fact->message);
	return true;
}

void crew_note_status(struct subscription *worker, const struct stream_message *status)
{
	struct open_record *record = find_held(worker, status->sequence);

	if (record == NULL)
		return;
	account_note_change(worker->account, record);
	record->status = (uint8_t)status->status;
}

/* A rejection blames the record, not the member. */
static void take_failure(struct subscription *worker, msec now, struct open_record *record, const struct member_failure *failed)
{
	worker->is_busy = false;
	record->is_suspect = false;
	if (worker->runs_commands && failed->scope != FAILED_BATCH_REST && !failed->failure.is_rejected &&
		failed->failure.status != WORK_POSTPONED)
		(void)breaker_fail(&worker->breaker, now, record->offset);
	fail(worker, now, record, failed);
}

bool crew_hear_failure(struct subscription *worker, msec now, const struct stream_message *failed)
{
	struct open_record *record = find_held(worker, failed->sequence);

	if (record == NULL)
		return false;
	release(worker, record);
	if (failed->kind == STREAM_FAILED)
		record->status = (uint8_t)failed->failed.failure.status;
	take_failure(worker, now, record, &failed->failed);
	return true;
}

bool crew_hear(struct subscription *worker, msec now, const struct stream_message *done)
{
	struct open_record *record = find_held(worker, done->sequence);

	if (record == NULL)
		return false;
	release(worker, record);
	worker->is_busy = done->outcome == TASK_NOT_STARTED || done->outcome == TASK_INTERRUPTED;
	record->is_marked |= done->outcome == TASK_INTERRUPTED;
	if (done->outcome == TASK_DONE) {
		group_delay_acknowledge(&worker->account->delay, record->assigned_at);
		breaker_succeed(&worker->breaker);
		worker->crew->finished++;
		worker->retry_due = 0;
	}
	if (done->outcome == TASK_DONE && worker->producer->options.wants_answers)
		producer_put_fact(worker->producer, PRODUCER_ANSWERED)->sequence = done->sequence;
	if (done->outcome == TASK_DONE)
		account_finish(worker->account, record);
	else if (done->outcome == TASK_FAILED)
		take_failure(worker, now, record, &plain_failure);
	else
		crew_make_ready(worker->crew, record);
	return true;
}

/* Returns when the last of the records was assigned; 0 if there is none. */
static msec finish_given(struct subscription *worker, struct given_count given)
{
	msec assigned_at = 0;

	while (!list_is_empty(&worker->held) && crew_record_of(worker->held.next)->turn < given.records) {
		struct open_record *record = crew_record_of(worker->held.next);

		assigned_at = record->assigned_at;
		worker->crew->finished++;
		release(worker, record);
		group_delay_acknowledge(&worker->account->delay, record->assigned_at);
		account_finish(worker->account, record);
	}
	return assigned_at;
}

void crew_take(struct subscription *worker, msec now, struct given_count given)
{
	struct credit_sample sample = {.in_flight = worker->held_count};

	sample.delay = now - finish_given(worker, given);
	sample.acknowledged = sample.in_flight - worker->held_count;
	if (sample.acknowledged > 0)
		member_credit_update(&worker->credit, &sample);
}

/* Did the member disappear, as opposed to being stopped, reconnecting, or being disconnected by us? */
static bool has_crashed(const struct departure *how)
{
	return !how->has_parted && !how->returns && !how->is_ours && how->reason != ERROR_READER_STOPPED &&
		how->reason != ERROR_TOO_SLOW && how->reason != ERROR_NOT_ALLOWED;
}

/* Other producers may use the spare capacity of a member, except beside a suspect. A record that the transport has
 * not acknowledged may have been sent after the crash; that excuses it once. */
static bool runs_one_record(const struct subscription *worker)
{
	return worker->held_count == 1 &&
		((worker->credit.max == 1 && worker->outstanding == 0) || crew_record_of(worker->held.next)->is_suspect);
}

void crew_take_back(struct subscription *worker, msec now, const struct departure *how)
{
	bool is_crash = worker->runs_commands && has_crashed(how), is_attempt = is_crash && runs_one_record(worker);

	while (!list_is_empty(&worker->held)) {
		struct open_record *record = crew_record_of(worker->held.next);

		release(worker, record);
		record->is_marked |= !how->has_parted || record->turn < worker->exposed;
		if (worker->has_intro && !how->has_parted && how->reason != ERROR_REFUSED)
			record->holder = worker->key;
		record->is_suspect |= is_crash;
		if (is_crash)
			worker->retry_due = now + RETURN_DELAY;
		if (is_attempt)
			fail(worker, now, record, &plain_failure);
		else if (is_crash)
			crew_delay(worker->crew, now, record, RETURN_DELAY);
		else
			crew_make_ready(worker->crew, record);
	}
	if (worker->credit.max == 1 && (is_crash || how->reason == ERROR_READER_FAILED))
		worker->crew->successor_at = worker->retry_due <= now + SUCCESSOR_WAIT_MAX ? worker->retry_due : 0;
}

static void finish_dead(struct crew *crew, uint64_t ticket)
{
	while (!list_is_empty(&crew->dead) && crew_record_of(crew->dead.next)->turn <= ticket) {
		crew->account->failed += !crew_is_ordered(crew);
		account_finish(crew->account, crew_record_of(crew->dead.next));
	}
}

void producer_dead_letters_stored(struct streams *streams, msec now, struct producer *producer, uint64_t ticket,
	struct outbox *out)
{
	ASSERT(producer->streams == streams && ticket <= producer->counts.dead_letters);
	if (ticket <= producer->counts.dead_letters_stored)
		return;
	producer->counts.dead_letters_stored = ticket;
	for (struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew))
		finish_dead(crew, ticket);
	crews_feed(producer, now, out);
}
