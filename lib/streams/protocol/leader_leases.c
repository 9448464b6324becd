/*
 * leader_leases.c - serves the requests of ledger/stream_lease.h; see leader.h.
 *
 *      claim --+-- records are ready ---> answered --- the commit ---> the answer is sent, and its leases start
 *              +-- none is ---> waiting --- records are ready ---> woken: its caller claims again
 *
 *      H1  An answer that grants, renews or ends a lease waits for a checkpoint that was taken after the request. So every
 *          later leader has that state, and starts after the time from which the caller counts its lease.
 *      H2  A restored lease starts again. Its record is open, so it holds its key and no other.
 *      H3  In an ordered group, members get no record before an expiry is committed; the next leader would revive the lease.
 *      H4  A dropped lease counts as running until it would have expired, or its holder reports a result. An ordered group
 *          delivers nothing until then.
 *      H5  A copy of a claim never takes records from its holder, whose caller may have them.
 *      H6  A claim that has waited gets no record, because its caller may have died unnoticed.
 *      H7  A lease survives a recovery of the stream, although that starts a new run.
 *      H8  A renewal never shortens a lease, because it may be a late copy.
 */
#include "streams/protocol/leader.h"

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/work/attempt_rule.h"
#include "core/work/batch_rule.h"
#include "streams/protocol/streams_internal.h"
#include "streams/records/records.h"

#define CALLS_MAX 4096 /* of one group */
#define ANSWERS_BYTES_MAX (4u * MIB) /* of one group, in answers that wait for a commit */
#define ANSWERS_SHARE 4 /* or this fraction of its allowance, */
#define ANSWERS_BYTES_MIN (16u * KIB) /* but at least this */
#define ITEM_OVERHEAD (32 + STAMP_ORIGIN_MAX) /* bytes beside an encoded record */
#define WAKE_AT_ONCE 2 /* claims; each that returns and leaves records wakes as many again */
#define WAKE_PATIENCE 100 /* msec after which all others are woken, if none has returned */
#define ACTIVE_FOR 5000 /* msec after its last lease or request in which a group keeps what it has read ahead */

/* A request that has not been answered. */
struct lease_call {
	struct list place; /* in callers.waiting or .answered */
	uint64_t request;
	uint64_t ticket; /* answered: it waits for this value of commit.requests; 0: for nothing */
	struct stream_lease_answer answer; /* without its items, */
	struct buffer items; /* which are here */
	struct buffer renewed; /* RENEW: its leases */
	/* CLAIM; otherwise 0. */
	uint64_t holder, count;
	char host[ENTRY_HOST_MAX + 1];
	msec received_at, wait;
	enum { CALL_IS_ANSWERED, CLAIM_IS_NEW, CLAIM_HAS_WAITED } phase; /* a claim stays new while its records are read */
};

size_t crew_member_count(const struct crew *crew)
{
	return crew->workers + crew->callers.leases.holders.count + crew->callers.waiting_count +
		(crew_stage_stored(crew).holder != 0);
}

size_t crew_callers_memory(const struct crew *crew)
{
	const struct crew_callers *callers = &crew->callers;

	return lease_table_memory(&callers->leases) + callers->calls * sizeof(struct lease_call) + callers->answer_bytes +
		callers->claims.capacity * sizeof *callers->claims.slot;
}

static void activate(struct crew *crew, msec now)
{
	crew->callers.active_until = now + ACTIVE_FOR;
	crew->callers.needs_feed = true;
	crew_connect(crew);
}

/* ---- leases ---- */

static struct record_lease *begin_lease(struct crew *crew, uint64_t holder, struct open_record *record)
{
	account_note_change(crew->account, record);
	record->is_held = record->is_leased = true;
	record->member = holder;
	record->holder = 0;
	crew->held++;
	return lease_table_add(&crew->callers.leases, holder, record);
}

/* The record is then in no list, unless it is unloaded. */
static struct open_record *end_lease(struct crew *crew, struct record_lease *lease)
{
	struct open_record *record = lease->record;

	account_note_change(crew->account, record);
	record->is_held = record->is_leased = false;
	crew->held--;
	lease_table_remove(&crew->callers.leases, lease);
	return record;
}

static void return_lease(struct crew *crew, struct record_lease *lease)
{
	struct open_record *record = end_lease(crew, lease);

	if (record->size > 0) /* otherwise that happens when it is loaded */
		crew_make_ready(crew, record);
}

/* count: of the leases that fail together. A record that was claimed alone is in no batch. */
static void fail_lease(struct crew *crew, msec now, struct record_lease *lease, const struct work_failure *failure,
	uint64_t count)
{
	count = u64_min(count, lease->holder->added);
	struct member_failure failed = {.failure = batch_failure(*failure, count),
		.scope = count > 1 ? FAILED_BATCH_REST : FAILED_ALONE};
	char host[sizeof lease->holder->host];

	memcpy(host, lease->holder->host, sizeof host); /* the holder ends with its last lease */
	struct open_record *record = end_lease(crew, lease);

	record->is_suspect = false;
	record->status = failure->status > 0 ? (uint8_t)failure->status : 0;
	(void)crew_fail_record(crew, now, record, &failed, bytes_of_text(host));
}

static void release_lease(struct crew *crew, msec now, struct record_lease *lease, msec delay)
{
	const struct member_failure postponed = {.failure = {.status = WORK_POSTPONED, .delay = delay}};

	if (delay == 0 || delay == MSEC_NEVER)
		return_lease(crew, lease);
	else
		(void)crew_fail_record(crew, now, end_lease(crew, lease), &postponed, bytes_of(NULL, 0));
}

/* H8. Holders of one identity differ only in their ttl, which is in the lowest bits. */
static void renew_lease(struct crew *crew, msec now, struct record_lease *lease, uint64_t holder)
{
	account_note_change(crew->account, lease->record);
	if (stream_holder_ttl(holder) > 0)
		lease->record->member = u64_max(lease->record->member, holder);
	lease_table_start(&crew->callers.leases, now, lease);
}

static void acknowledge(struct crew *crew, struct record_lease *lease)
{
	struct open_record *record = end_lease(crew, lease);

	group_delay_acknowledge(&crew->account->delay, record->assigned_at);
	crew->finished++;
	account_finish(crew->account, record);
}

static void expire_leases(struct crew *crew, msec now)
{
	struct work_failure failure = WORK_FAILURE(-1);
	struct record_lease *lease;
	msec due;

	failure.error = bytes_of_text("the lease expired");
	while ((lease = lease_table_next_due(&crew->callers.leases, &due)) != NULL && due <= now) {
		fail_lease(crew, now, lease, &failure, UINT64_MAX);
		if (crew_is_ordered(crew))
			(void)crew_note_edit(crew); /* H3 */
		crew->commit.requests++;
		crew->callers.needs_feed = true;
	}
}

/* H2 */
void crew_callers_restore(struct crew *crew, msec now)
{
	LIST_EACH_OF (struct open_record, record, place, &crew->account->open) {
		if (!record->is_leased)
			continue;
		record->assigned_at = now;
		lease_table_start(&crew->callers.leases, now, begin_lease(crew, record->holder, record));
	}
	if (crew->callers.leases.count > 0)
		activate(crew, now);
}

void crew_drop_lease(struct crew *crew, struct open_record *record)
{
	if (record->is_leased)
		(void)end_lease(crew, lease_table_find(&crew->callers.leases, record->member, record->offset));
}

void crew_drop_leases(struct crew *crew, msec now)
{
	struct lease_table *leases = &crew->callers.leases;

	crew_leases_wait_for_holders(crew, now); /* H4 */
	while (leases->count > 0)
		(void)end_lease(crew, lease_table_first_of(leases, leases->holders.slot[leases->holders.count - 1].key));
	crew->callers.needs_feed = true;
}

uint64_t crew_end_leases(struct crew *crew, const struct group_operation *operation)
{
	uint64_t count = 0;

	LIST_EACH_OF_SAFE (struct open_record, record, place, &crew->account->open) {
		if (!record->is_leased || !group_operation_selects(operation, record->offset))
			continue;
		record->is_marked = true;
		return_lease(crew, lease_table_find(&crew->callers.leases, record->member, record->offset));
		count++;
	}
	return count;
}

/* ---- calls ---- */

static struct lease_call *new_call(struct crew *crew, uint64_t request)
{
	struct lease_call *call = memory_new(sizeof *call);

	call->request = request;
	list_init(&call->place);
	crew->callers.calls++;
	return call;
}

static size_t size_of(const struct lease_call *call)
{
	return call->items.capacity + call->renewed.capacity;
}

static void free_call(struct crew *crew, struct lease_call *call)
{
	(void)number_table_remove(&crew->callers.claims, call->holder);
	crew->callers.answer_bytes -= size_of(call);
	crew->callers.calls--;
	list_remove(&call->place);
	buffer_fini(&call->items);
	buffer_fini(&call->renewed);
	memory_free(call);
}

/* H1 */
static void answer_after_commit(struct crew *crew, struct lease_call *call)
{
	call->ticket = ++crew->commit.requests;
	crew->callers.answer_bytes += size_of(call);
	list_move(&crew->callers.answered, &call->place);
}

/* A claim without records changes nothing, unless it has created its group. */
static void end_wait(struct crew *crew, struct lease_call *claim)
{
	claim->phase = CALL_IS_ANSWERED;
	crew->callers.waiting_count--;
	if (claim->answer.count > 0 || crew->commit.version == 0)
		answer_after_commit(crew, claim);
	else
		list_move(crew->callers.answered.next, &claim->place); /* to the front */
}

void crew_callers_fini(struct crew *crew)
{
	struct list *const lists[] = {&crew->callers.waiting, &crew->callers.answered};

	for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
		LIST_EACH_OF_SAFE (struct lease_call, call, place, lists[i])
			free_call(crew, call);
	number_table_fini(&crew->callers.claims);
	lease_table_fini(&crew->callers.leases);
}

/* ---- claims ---- */

static uint64_t answers_limit(const struct crew *crew)
{
	return u64_max(u64_min(crew->allowance / ANSWERS_SHARE, ANSWERS_BYTES_MAX), ANSWERS_BYTES_MIN);
}

/* A suspect runs alone. Claims need no reservation (leader_groups.c), because a checkpoint lists their records first. */
static struct open_record *next_record(struct crew *crew, msec now, const struct work_batch *batch)
{
	if (crew->callers.leases.count >= CREW_RECORDS_MIN && !crew_has_spare_memory(crew))
		return NULL;
	if (batch->count == 0 && !list_is_empty(&crew->suspects))
		return crew_record_of(crew->suspects.next);
	return list_is_empty(&crew->ready) ? crew_open_before(crew, now, UINT64_MAX) : crew_record_of(crew->ready.next);
}

static void grant(struct crew *crew, msec now, struct lease_call *claim, struct open_record *record)
{
	struct bytes encoded = record->encoded;
	struct claimed_record item = {.offset = record->offset,
		.attempts = record->attempts,
		.is_again = record->is_marked || record->stamp.again,
		.produced = record->stamp.produced,
		.origin = record->stamp.origin != NULL ? blob_bytes(record->stamp.origin) : bytes_of(NULL, 0)};

	(void)records_next(&encoded, &item.content);
	claimed_record_put(&claim->items, &item);
	claim->answer.count++;
	list_remove(&record->queue);
	record->assigned_at = now;
	memcpy(begin_lease(crew, claim->holder, record)->holder->host, claim->host, sizeof claim->host);
	crew_limit_copy(crew, record);
}

/* Returns false if no record is ready. The ready records of an ordered group have different keys. */
static bool fill(struct crew *crew, msec now, struct lease_call *claim)
{
	uint64_t bytes_max = u64_min(answers_limit(crew), STREAM_CLAIM_BYTES_MAX);
	struct work_batch batch = {.count = 0};
	struct open_record *record;

	while (!batch.is_full && (record = next_record(crew, now, &batch)) != NULL) {
		struct batch_record next = {.size = record->size,
			.limit = record->is_suspect
				? 1
				: batch_limit(claim->count, record->attempts, crew_run_limit(crew, record))};

		if (batch.count > 0 && claim->items.size + record->size + ITEM_OVERHEAD > bytes_max)
			break;
		if (!crew_load_copy(crew, record) || !batch_join(&batch, &next))
			break;
		grant(crew, now, claim, record);
	}
	batch_fini(&batch);
	return claim->answer.count > 0;
}

/* Returns false if a new claim is left without records. */
static bool fill_new_claims(struct crew *crew, msec now)
{
	LIST_EACH_OF_SAFE (struct lease_call, claim, place, &crew->callers.waiting) {
		if (claim->phase != CLAIM_IS_NEW)
			continue;
		if (crew->callers.answer_bytes >= answers_limit(crew) || !fill(crew, now, claim))
			return false;
		claim->answer.run = crew->producer->run;
		claim->answer.epoch = crew->account->epoch;
		claim->answer.waited = now - claim->received_at;
		crew->turns++;
		end_wait(crew, claim);
	}
	return true;
}

/* H6 */
static void wake_claims(struct crew *crew, msec now)
{
	struct crew_callers *callers = &crew->callers;
	size_t count = callers->woken_until != 0 ? SIZE_MAX : WAKE_AT_ONCE;

	if (callers->waiting_count == 0 || now < callers->woken_until || callers->answer_bytes >= answers_limit(crew) ||
		next_record(crew, now, &(struct work_batch){.count = 0}) == NULL)
		return;
	callers->woken_until = now + WAKE_PATIENCE;
	while (count-- > 0 && callers->waiting_count > 0) {
		struct lease_call *claim = LIST_OF(callers->waiting.next, struct lease_call, place);

		claim->answer.verdict = STREAM_LEASE_REPEATED;
		end_wait(crew, claim);
	}
}

void crew_serve_claims(struct crew *crew, msec now)
{
	if (fill_new_claims(crew, now))
		wake_claims(crew, now);
}

/* Whether the group has records that it would assign if it had more memory. */
static bool lacks_memory(const struct crew *crew)
{
	const struct account *account = crew->account;

	if (crew_has_spare_memory(crew) || account->is_on_hold || crew_is_paused(crew))
		return false;
	if (crew->callers.leases.count >= CREW_RECORDS_MIN && crew_idle_reason(crew) == IDLE_WITHHELD)
		return true;
	return account->cursor < crew->producer->next && account->open_count - crew->held >= CREW_RECORDS_MIN;
}

/* A claim with the longest wait is part of a series. */
static struct stream_lease_answer answer_without_records(const struct crew *crew, const struct lease_call *claim)
{
	if (!lacks_memory(crew))
		return (struct stream_lease_answer){.verdict = STREAM_LEASE_ANSWERED, .run = crew_idle_reason(crew)};
	return (struct stream_lease_answer){
		.verdict = claim->wait < STREAM_CLAIM_WAIT_MAX ? STREAM_LEASE_NO_ROOM : STREAM_LEASE_REPEATED};
}

/* A claim does not report an empty group while records may only be delayed. Returns when the next one ends. */
static msec end_waits(struct crew *crew, msec now)
{
	bool is_reading = crew->asks || crew_has_scanned_enough(crew);
	bool is_delayed = is_reading || now < crew->reclaim_until || crew->commit.rewound_from != 0 ||
		crew->callers.answer_bytes >= answers_limit(crew);
	msec due = MSEC_NEVER;

	is_delayed &= !crew->account->is_on_hold;
	LIST_EACH_OF_SAFE (struct lease_call, claim, place, &crew->callers.waiting) {
		msec until = claim->received_at + (is_delayed ? STREAM_CLAIM_WAIT_MAX : claim->wait);

		if (!is_reading)
			claim->phase = CLAIM_HAS_WAITED;
		if (now < until) {
			due = msec_min(due, until);
			continue;
		}
		claim->answer = is_delayed ? (struct stream_lease_answer){.verdict = STREAM_LEASE_REPEATED}
					   : answer_without_records(crew, claim);
		end_wait(crew, claim);
	}
	return due;
}

static void cancel(struct crew *crew, uint64_t holder)
{
	struct lease_call *claim = number_table_get(&crew->callers.claims, holder);
	struct record_lease *lease;

	if (claim != NULL && claim->phase != CALL_IS_ANSWERED)
		end_wait(crew, claim);
	while ((lease = lease_table_first_of(&crew->callers.leases, holder)) != NULL) {
		return_lease(crew, lease);
		crew->commit.requests++;
	}
}

static enum stream_lease_verdict create_group(struct producer *producer, msec now, const struct stream_claim *claim,
	struct criteria *criteria)
{
	struct wish wish = {.name = claim->group, .mode = claim->mode};
	uint64_t wanted = claim->start == CLAIM_FROM_OFFSET ? claim->start_value
		: claim->start == CLAIM_FROM_END            ? UINT64_MAX
							    : 0;

	if (producer->options.requires_groups)
		return STREAM_LEASE_NO_GROUP;
	if (!leader_has_room_for_group(producer))
		return STREAM_LEASE_NO_ROOM;
	if (claim->start >= CLAIM_FROM_AGE)
		return STREAM_LEASE_REPEATED;
	if (claim->start == CLAIM_FROM_OFFSET && wanted < producer_first(producer))
		return STREAM_LEASE_MISSED;
	if (claim->start == CLAIM_FROM_OFFSET && wanted > producer->next)
		return STREAM_LEASE_PAST_END;
	struct beginning begin = {.next = u64_max(u64_min(wanted, producer->next), producer_first(producer))};

	account_set_label(crew_create(producer, now, &wish, begin, criteria)->account, claim->label);
	return STREAM_LEASE_ANSWERED;
}

/* Creates the group, or compares it with the claim. */
static enum stream_lease_verdict admit(struct producer *producer, msec now, const struct stream_claim *claim)
{
	const struct crew *crew = crew_find(producer, &claim->group);
	enum stream_lease_verdict verdict = STREAM_LEASE_ANSWERED;
	struct criteria *criteria = NULL;

	if (claim->criteria.size > 0 && criteria_new(claim->criteria, &criteria) != OK)
		return STREAM_LEASE_MALFORMED;
	if (crew == NULL)
		verdict = create_group(producer, now, claim, criteria);
	else if ((criteria != NULL && !criteria_equal(criteria, crew->account->criteria)) ||
		(claim->mode.order != ORDER_NONE && !group_mode_has_same_order(&claim->mode, &crew->account->mode)))
		verdict = STREAM_LEASE_CONFLICT;
	criteria_free(criteria);
	return verdict;
}

static enum stream_lease_verdict take_claim(struct crew *crew, msec now, uint64_t request, const struct stream_claim *claim)
{
	struct crew_callers *callers = &crew->callers;

	if (number_table_get(&callers->claims, claim->holder) != NULL)
		return STREAM_LEASE_ANSWERED; /* together with its first copy */
	if (lease_table_first_of(&callers->leases, claim->holder) != NULL)
		return STREAM_LEASE_REPEATED; /* H5 */
	cancel(crew, claim->replaced);
	struct lease_call *call = new_call(crew, request);

	call->holder = claim->holder;
	call->count = claim->count;
	if (claim->host.size > 0)
		memcpy(call->host, claim->host.data, claim->host.size);
	call->received_at = now;
	call->wait = claim->wait;
	call->phase = CLAIM_IS_NEW;
	callers->woken_until = 0;
	number_table_put(&callers->claims, claim->holder, call);
	list_append(&callers->waiting, &call->place);
	callers->waiting_count++;
	return STREAM_LEASE_ANSWERED;
}

/* ---- results ---- */

/* H7 */
static bool belongs(const struct crew *crew, const struct stream_lease *lease)
{
	return lease->epoch == crew->account->epoch;
}

static struct record_lease *find_lease(const struct crew *crew, struct stream_lease lease)
{
	return belongs(crew, &lease) ? lease_table_find(&crew->callers.leases, lease.holder, lease.offset) : NULL;
}

/* Sets *out to the one group that has any of the leases. */
static enum stream_lease_verdict find_group(const struct producer *producer, struct bytes leases, struct crew **out)
{
	*out = NULL;
	for (size_t i = 0; i < leases.size / STREAM_LEASE_SIZE; i++) {
		struct stream_lease lease = stream_lease_at(leases, i);
		struct crew *crew = *out != NULL && belongs(*out, &lease) ? *out : crew_after(producer, NULL);

		while (crew != NULL && !belongs(crew, &lease))
			crew = crew_after(producer, crew);
		if (crew != NULL && *out != NULL && crew != *out)
			return STREAM_LEASE_MALFORMED;
		*out = crew != NULL ? crew : *out;
	}
	return *out != NULL ? STREAM_LEASE_ANSWERED : STREAM_LEASE_NO_GROUP;
}

/* Changes the outcome of each lost lease whose record is neither open nor failed. Another run may have reused its offset. */
static void find_finished(const struct crew *crew, struct bytes leases, uint8_t *outcome)
{
	struct checkpoint_records unfinished = {.record = NULL};
	size_t count = leases.size / STREAM_LEASE_SIZE;

	if (memchr(outcome, STREAM_LEASE_LOST, count) == NULL)
		return;
	crew_list_records(crew, &unfinished);
	for (size_t i = 0; i < count; i++) {
		struct stream_lease lease = stream_lease_at(leases, i);

		if (outcome[i] == STREAM_LEASE_LOST && belongs(crew, &lease) && lease.run == crew->producer->run &&
			lease.offset < crew->account->cursor && checkpoint_records_find(&unfinished, lease.offset) == NULL)
			outcome[i] = STREAM_LEASE_FINISHED;
	}
	checkpoint_records_fini(&unfinished);
}

static void take_results(struct crew *crew, msec now, struct lease_call *call, const struct stream_lease_request *request)
{
	size_t count = call->answer.count = request->leases.size / STREAM_LEASE_SIZE;
	uint8_t *outcome = buffer_extend(&call->items, count);

	for (size_t i = 0; i < count; i++) {
		struct record_lease *lease = find_lease(crew, stream_lease_at(request->leases, i));

		outcome[i] = lease != NULL ? STREAM_LEASE_APPLIED : STREAM_LEASE_LOST;
		if (lease == NULL)
			continue;
		lease->record->is_marked = true;
		if (request->kind == STREAM_LEASE_ACK)
			acknowledge(crew, lease);
		else if (request->kind == STREAM_LEASE_FAIL)
			fail_lease(crew, now, lease, &request->failure, count);
		else if (request->kind == STREAM_LEASE_RELEASE)
			release_lease(crew, now, lease, request->failure.delay);
		else
			renew_lease(crew, now, lease, stream_lease_at(request->leases, i).holder);
	}
	if (request->kind == STREAM_LEASE_ACK)
		find_finished(crew, request->leases, outcome);
	if (request->kind == STREAM_LEASE_RENEW)
		buffer_append(&call->renewed, request->leases);
}

/* Claims that wait leave room for the requests that end leases. */
static bool has_room(const struct crew *crew, enum stream_lease_kind kind)
{
	size_t waiting = 0;

	if (kind != STREAM_LEASE_CLAIM)
		return crew->callers.calls < CALLS_MAX;
	LIST_EACH_OF (const struct crew, any, place, &crew->producer->crews)
		waiting += any->callers.waiting_count;
	return crew->callers.calls < CALLS_MAX / 2 && waiting < STREAM_CLAIMS_MAX;
}

enum stream_lease_verdict leader_request_lease(struct producer *producer, msec now, uint64_t id,
	const struct stream_lease_request *request)
{
	enum stream_lease_verdict verdict = STREAM_LEASE_ANSWERED;
	struct crew *crew = NULL;

	if (request->kind == STREAM_LEASE_CLAIM)
		verdict = admit(producer, now, &request->claim);
	if (request->kind > STREAM_LEASE_RENEW)
		for (struct crew *any = crew_after(producer, NULL); any != NULL; any = crew_after(producer, any))
			crew_leases_note_results(any, now, request->leases); /* H4 */
	if (request->kind > STREAM_LEASE_CANCEL)
		verdict = find_group(producer, request->leases, &crew);
	else
		crew = crew_find(producer, &request->claim.group);
	if (verdict != STREAM_LEASE_ANSWERED || crew == NULL)
		return verdict != STREAM_LEASE_ANSWERED ? verdict : STREAM_LEASE_NO_GROUP;
	if (crew->stage != NULL)
		return request->kind == STREAM_LEASE_CLAIM ? STREAM_LEASE_CONFLICT : STREAM_LEASE_NO_GROUP;
	if (!has_room(crew, request->kind))
		return STREAM_LEASE_NO_ROOM;
	activate(crew, now);
	window_update(producer);
	if (request->kind == STREAM_LEASE_CLAIM)
		return take_claim(crew, now, id, &request->claim);
	struct lease_call *call = new_call(crew, id);

	if (request->kind == STREAM_LEASE_CANCEL)
		cancel(crew, request->claim.holder);
	else
		take_results(crew, now, call, request);
	answer_after_commit(crew, call);
	return STREAM_LEASE_ANSWERED;
}

/* ---- answers ---- */

/* If this process was stopped, the time of a request may be older than the request. The time of its answer cannot be. */
static void start_leases(struct crew *crew, msec now, struct lease_call *call)
{
	struct lease_table *leases = &crew->callers.leases;
	const struct record_lease *first = lease_table_first_of(leases, call->holder);

	if (first != NULL) {
		LIST_EACH_OF (struct record_lease, lease, place, &first->holder->leases)
			lease_table_start(leases, now, lease);
	} else if (call->holder != 0 && call->answer.count > 0) { /* it was cancelled, or its group was rewound */
		call->answer = (struct stream_lease_answer){.verdict = STREAM_LEASE_REPEATED};
		buffer_clear(&call->items);
	}
	for (size_t i = 0; i < call->renewed.size / STREAM_LEASE_SIZE; i++) {
		struct record_lease *lease = find_lease(crew, stream_lease_at(buffer_bytes(&call->renewed), i));

		if (lease != NULL)
			lease_table_start(leases, now, lease);
		else
			call->items.data[i] = STREAM_LEASE_LOST;
	}
}

static void send_answers(struct crew *crew, msec now, lease_sink *send, void *self)
{
	LIST_EACH_OF_SAFE (struct lease_call, call, place, &crew->callers.answered) {
		if (call->ticket > crew->commit.committed_requests)
			return;
		start_leases(crew, now, call);
		call->answer.items = buffer_bytes(&call->items);
		send(self, call->request, &call->answer);
		free_call(crew, call);
		crew->callers.needs_feed = true;
	}
}

msec leader_serve_leases(struct producer *producer, msec now, lease_sink *send, void *self, struct outbox *out)
{
	msec next = MSEC_NEVER, due;

	LIST_EACH_OF (struct crew, crew, place, &producer->crews) {
		struct crew_callers *callers = &crew->callers;

		if (!crew_has_callers(crew))
			continue;
		send_answers(crew, now, send, self);
		expire_leases(crew, now);
		if (callers->needs_feed)
			crew_feed(crew, now, out);
		next = msec_min(next, end_waits(crew, now));
		send_answers(crew, now, send, self);
		callers->needs_feed = false;
		(void)lease_table_next_due(&callers->leases, &due);
		if (callers->calls > 0 || callers->leases.count > 0)
			callers->active_until = now + ACTIVE_FOR;
		if (now < callers->active_until) {
			next = msec_min(next, msec_min(due, callers->active_until));
			continue;
		}
		callers->active_until = 0;
		crew_callers_fini(crew);
		crew_note_departure(crew, now);
		window_update(producer);
	}
	return next;
}
