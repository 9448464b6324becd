/*
 * leader_stages.c - the consumer group of a stage, and the answers to its reports (ledger/stage_wire.h); see leader.h.
 *
 * The group is totally ordered and has no members, so the leader reads none of its records. Its only open record is one that
 * has failed. The records that it has lost directly precede its offset, and the stage's *position* is the first of them.
 *
 *      G1  The position is the greater of the mark and the group's own, which an operator may have moved forward.
 *      G2  A mark below the confirmed one, a first one below the group's start, or one that an operator has set, replaces
 *          the position.
 *      G3  A report changes the position or the attempts only with the present revision. So its mark was read after the
 *          confirmed one was stored, and a failure counts once.
 *      G4  A mark is accepted only if the source still has the history in which it was made.
 *      G5  An answer waits for the commit of every change before it.
 *      G6  A standby must write into the holder's network. A second mirror with the same names would otherwise wait forever.
 *      G7  A mark of the present run proves a rollback of all hosts if it is beyond the end, or comes with a revision that the
 *          group has not reached. New records would hide that, so the group then accepts only a mark that an operator has set.
 *      G8  A mark that was not checked in this leader's tenure does not advance the position while the record before it is
 *          retained. A work queue would delete the records that show a rollback.
 *      G9  The refusal of a mark names an offset that skips no record which the source has stored since the fork: the end of
 *          the mark's run, or else the position, which was restored or rolled back with the records. The position counts only
 *          in runs that the mark's can descend from, because the target may have lost what the stage has read in others.
 *      G10 A start at or beyond the target's mark is void, because that output is an earlier group's. It must not apply when
 *          an operator resets the mark to 0, which deletes it.
 *      G11 If one stream was restored from the other's backup, a stage must not repeat the records that they share. It stops,
 *          because the target may have deleted them. An operator decides, by naming a start or by setting the mark. That does
 *          not cover a shared run that came after the mark's. The offset of G9 is at least the end of the shared records.
 *          A new group also stops if the source has deleted the records that follow them.
 */
#include "streams/protocol/leader.h"

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/wire/cbor.h"
#include "streams/protocol/streams_internal.h"

#define CALLS_MAX 256 /* of one group, that wait for a commit */
#define RUN_ROLLED_BACK UINT64_MAX /* in the confirmed mark, for G7; no replicated stream has this run */

struct stage_call {
	uint64_t request;
	uint64_t ticket; /* of crew_note_edit */
	struct stage_answer answer; /* without its bytes */
};

struct crew_stage {
	struct checkpoint_stage stored; /* its target is the one below */
	uint64_t tenure; /* see struct stage_answer */
	uint64_t network; /* of the holder's last report; 0: this leader has had none */
	msec lease_until;
	msec stalled_since; /* the holder has had records, and has not moved the mark */
	bool is_running; /* the holder may have a batch in flight */
	struct queue calls; /* struct stage_call */
	uint8_t target[STAGE_TARGET_MAX];
};

/* ---- the group ---- */

void crew_stage_restore(struct crew *crew, msec now, const struct checkpoint_stage *stored)
{
	struct crew_stage *stage = crew->stage = memory_new(sizeof *stage);

	ASSERT(stage_target_is_valid(stored->target));
	memcpy(stage->target, stored->target.data, stored->target.size);
	stage->stored = *stored;
	stage->stored.target.data = stage->target;
	stage->tenure = rng_next(&crew->producer->streams->keys) | 1;
	stage->lease_until = now + STAGE_LEASE;
	stage->stalled_since = now;
	stage->is_running = stored->holder != 0;
}

void crew_stage_free(struct crew *crew)
{
	if (crew->stage != NULL)
		queue_fini(&crew->stage->calls);
	memory_free(crew->stage);
}

struct checkpoint_stage crew_stage_stored(const struct crew *crew)
{
	return crew->stage != NULL ? crew->stage->stored : (struct checkpoint_stage){.holder = 0};
}

bool crew_stage_is_running(const struct crew *crew)
{
	return crew->stage != NULL && crew->stage->is_running;
}

size_t crew_stage_memory(const struct crew *crew)
{
	return crew->stage != NULL ? sizeof *crew->stage + crew->stage->calls.capacity * sizeof(struct stage_call) : 0;
}

static uint64_t position_of(const struct crew *crew)
{
	return u64_less(account_offset(crew->account), crew->account->lost);
}

static struct open_record *failing_record(const struct crew *crew)
{
	return crew->account->open_count > 0 ? open_record_of(crew->account->open.next) : NULL;
}

struct group_delay crew_stage_delay(const struct crew *crew, msec now)
{
	const struct crew_stage *stage = crew->stage;
	const struct open_record *record = failing_record(crew);

	if (stage->stored.holder == 0 || crew->account->is_on_hold || crew->account->blocked > 0)
		return (struct group_delay){.kind = DELAY_NONE};
	if (record != NULL && record->attempts >= GROUP_DELAY_ATTEMPTS)
		return (struct group_delay){DELAY_RETRYING, record->offset, record->attempts};
	if (now - stage->stalled_since >= GROUP_DELAY_AFTER)
		return (struct group_delay){DELAY_NO_PROGRESS, position_of(crew),
			(uint64_t)(now - stage->stalled_since) / 1000};
	return (struct group_delay){.kind = DELAY_NONE};
}

uint64_t crew_stage_move(struct crew *crew, uint64_t position)
{
	struct producer *producer = crew->producer;
	uint64_t first = producer_first(producer), passed;

	position = u64_min(position, producer->next);
	if (position == position_of(crew))
		return 0;
	passed = u64_less(position, position_of(crew));
	ledger_rewind(&producer->ledger, crew->account, u64_max(position, first));
	crew->account->lost = u64_less(first, position);
	return passed;
}

/* ---- reports ---- */

/* The run that has followed this one in the source's history, or NULL. */
static const struct stream_run *run_after(const struct producer *producer, uint64_t run)
{
	const struct known_past *past = producer->past;

	for (size_t i = 0; i + 1 < past->runs; i++)
		if (past->run[i].number == run)
			return &past->run[i + 1];
	return NULL;
}

/* G4 */
static bool has_history_of(const struct producer *producer, struct stage_mark mark)
{
	if (mark.run == 0 || mark.run == producer->run)
		return mark.offset <= producer->next;
	const struct stream_run *successor = run_after(producer, mark.run);

	return successor != NULL && mark.offset <= successor->first;
}

/* G11: what the source and the target have in common. */
struct shared_history {
	size_t runs; /* the first ones of both */
	uint64_t end; /* they have the same records before this offset */
};

static struct shared_history shared_with_target(const struct producer *producer, const struct stage_report *report)
{
	const struct known_past *past = producer->past;
	struct stream_run run[STREAM_RUNS_MAX];
	struct cbor in;
	size_t common = 0;

	cbor_init(&in, report->target_runs);
	size_t runs = stream_runs_get(&in, run);

	if (cbor_end(&in) != OK)
		return (struct shared_history){};
	while (common < runs && common < past->runs && run[common].number == past->run[common].number)
		common++;
	if (common == 0)
		return (struct shared_history){};
	uint64_t source_end = common < past->runs ? past->run[common].first : producer->next;

	return (struct shared_history){common, u64_min(source_end, common < runs ? run[common].first : UINT64_MAX)};
}

/* G11. The group may not exist yet. */
static bool misses_shared_end(const struct producer *producer, const struct crew *crew, const struct stage_report *report)
{
	const struct stream_run *successor = run_after(producer, report->mark.run);
	struct shared_history shared = shared_with_target(producer, report);
	enum claim_start start = report->claim.start;
	uint64_t first = producer_first(producer), origin = first, offset = first;

	if (report->mark.offset > 0)
		return successor != NULL && successor < producer->past->run + shared.runs && report->mark.offset < shared.end;
	if (start == CLAIM_FROM_OFFSET || (crew == NULL && start != CLAIM_FROM_OLDEST))
		return false;
	if (crew != NULL) {
		origin = crew->stage->stored.origin;
		offset = crew->stage->stored.confirmed.offset > 0 ? origin : position_of(crew);
	}
	if (start == CLAIM_FROM_OLDEST && origin == first && offset == first) /* an older group has counted its losses */
		return shared.end > 0 && shared.end != first;
	return u64_max(offset, first) < shared.end;
}

/* G9, for a mark whose run the source lacks. That run's ancestors have the same first run, and lower counts. */
static uint64_t ancestors_end(const struct producer *producer, const struct stage_report *report)
{
	const struct stream_run *run = producer->past->run, *present = run + producer->past->runs - 1;

	if (report->mark_first_run == run->number)
		while (run < present && stream_run_count(run->number) < stream_run_count(report->mark.run))
			run++;
	return u64_min(u64_max(run->first, producer_first(producer)), present->first);
}

/* G9 */
static uint64_t fork_offset(const struct crew *crew, const struct stage_report *report)
{
	struct stage_mark mark = report->mark;
	const struct stream_run *successor = run_after(crew->producer, mark.run);
	uint64_t fork = position_of(crew);

	if (successor != NULL && successor->first < mark.offset)
		fork = successor->first;
	else if (successor == NULL && mark.run != 0 && mark.run != crew->producer->run)
		fork = u64_min(fork, ancestors_end(crew->producer, report));
	return u64_max(u64_min(fork, mark.offset), shared_with_target(crew->producer, report).end);
}

/* A target that has a mark was filled by an earlier group of this name, which the start options were meant for. */
static enum stage_verdict create_group(struct producer *producer, msec now, const struct stage_report *report,
	const struct criteria *criteria)
{
	const struct stream_claim *claim = &report->claim;
	const struct wish wish = {.name = claim->group, .mode.order = ORDER_TOTAL};
	uint64_t first = producer_first(producer);
	uint64_t start = claim->start == CLAIM_FROM_OFFSET ? claim->start_value
		: claim->start == CLAIM_FROM_END           ? producer->next
							   : first;

	if (report->activity == STAGE_LEAVES)
		return STAGE_STANDBY;
	if (producer->options.requires_groups)
		return STAGE_NO_GROUP;
	if (!leader_has_room_for_group(producer))
		return STAGE_NO_ROOM;
	if (claim->start >= CLAIM_FROM_AGE)
		return STAGE_REPEAT;
	bool is_forked = !has_history_of(producer, report->mark); /* the new group then refuses the mark */

	if (report->mark.offset > 0) /* G10 */
		start = claim->start == CLAIM_FROM_OLDEST || is_forked || start >= report->mark.offset ? 0 : start;
	else if (start < first || start > producer->next)
		return STAGE_BAD_START;
	struct crew *crew = crew_create(producer, now, &wish, (struct beginning){.next = first}, criteria);

	account_set_label(crew->account, claim->label);
	crew->account->mode.retry = claim->mode.retry;
	bool is_unchecked = is_forked || (report->mark.run != 0 && report->mark.offset > first); /* G8 */
	struct stage_mark confirmed = {};

	if (!is_unchecked)
		confirmed = report->mark;
	crew_stage_restore(crew, now,
		&(struct checkpoint_stage){report->target, confirmed, .origin = start, .revision = report->revision + 1});
	(void)crew_stage_move(crew, is_unchecked ? first : u64_max(start, report->mark.offset));
	crew_note_departure(crew, now);
	(void)crew_note_edit(crew);
	return STAGE_PROCEED;
}

/* G6 */
static bool is_of_other_network(const struct crew_stage *stage, const struct stage_report *report)
{
	return stage->stored.holder != 0 && stage->network != 0 && stage->network != report->network;
}

/* Creates the group, or compares it with the report. Returns STAGE_PROCEED if the group takes the report. */
static enum stage_verdict admit(struct producer *producer, msec now, const struct stage_report *report)
{
	const struct crew *crew = crew_find(producer, &report->claim.group);
	enum stage_verdict verdict = STAGE_PROCEED;
	struct criteria *criteria = NULL;

	if (!(producer->storable & SKILL_V0_9))
		return producer->storable != 0 ? STAGE_GATED : STAGE_REPEAT; /* a new leader has no capabilities yet */
	if (report->run != producer->run)
		return STAGE_REPEAT;
	if (report->claim.criteria.size > 0 && criteria_new(report->claim.criteria, &criteria) != OK)
		return STAGE_MALFORMED;
	bool may_omit_filter = criteria == NULL && producer->options.requires_groups;

	if (crew == NULL)
		verdict = misses_shared_end(producer, NULL, report) ? STAGE_SHARED
								    : create_group(producer, now, report, criteria);
	else if (crew->stage == NULL || !bytes_equal(crew->stage->stored.target, report->target) ||
		!(may_omit_filter || criteria_equal(criteria, crew->account->criteria)))
		verdict = STAGE_OTHER_GROUP;
	else if (is_of_other_network(crew->stage, report))
		verdict = STAGE_OTHER_NETWORK;
	else if (misses_shared_end(producer, crew, report))
		verdict = STAGE_SHARED;
	criteria_free(criteria);
	return verdict;
}

/* Only the first report of a process sets the policy, so that a later one undoes no edit. */
static void adopt_policy(struct crew *crew, const struct stage_report *report)
{
	struct retry_policy *own = &crew->account->mode.retry, merged = retry_policy_merge(report->claim.mode.retry, *own);

	if (report->revision != 0 || (merged.attempts == own->attempts && backoff_range_equal(merged.backoff, own->backoff)))
		return;
	*own = merged;
	(void)crew_note_edit(crew);
}

static void set_holder(struct crew *crew, msec now, uint64_t holder)
{
	struct crew_stage *stage = crew->stage;

	stage->lease_until = now + STAGE_LEASE;
	if (stage->stored.holder == holder)
		return;
	stage->stored.holder = holder;
	stage->is_running = false;
	stage->stalled_since = now;
	(void)crew_note_edit(crew);
}

static void confirm_mark(struct crew *crew, msec now, struct stage_mark mark)
{
	struct checkpoint_stage *stored = &crew->stage->stored;
	uint64_t reached = stored->confirmed.offset > 0 ? stored->confirmed.offset : stored->origin;

	if (mark.offset == 0) /* G2 */
		(void)crew_stage_move(crew, stored->origin);
	else if (mark.run == 0 || mark.offset < reached) /* G2 */
		(void)crew_stage_move(crew, mark.offset);
	else /* G1 */
		crew->finished += crew_stage_move(crew, u64_max(mark.offset, position_of(crew)));
	stored->confirmed = mark;
	stored->revision++;
	crew->stage->stalled_since = now;
	(void)crew_note_edit(crew);
}

void crew_stage_set_target(struct crew *crew, msec now, struct bytes target)
{
	struct checkpoint_stage *stored = &crew->stage->stored;
	bool is_rolled_back = stored->confirmed.run == RUN_ROLLED_BACK;

	ASSERT(stage_target_is_valid(target));
	if (bytes_equal(target, stored->target))
		return;
	memcpy(crew->stage->target, target.data, target.size);
	stored->target.size = target.size;
	confirm_mark(crew, now, (struct stage_mark){.run = is_rolled_back ? RUN_ROLLED_BACK : 0}); /* G7 */
}

/* G10, for a group that an operator has created. */
static void drop_void_start(struct crew *crew, struct stage_mark mark)
{
	struct checkpoint_stage *stored = &crew->stage->stored;

	if (stored->confirmed.offset > 0 || mark.run == 0 || mark.offset > stored->origin)
		return;
	stored->origin = 0;
	(void)crew_stage_move(crew, u64_min(producer_first(crew->producer), mark.offset));
	(void)crew_note_edit(crew);
}

static enum stage_verdict standing_of(const struct crew *crew)
{
	const struct open_record *record = failing_record(crew);

	if (crew->account->lost > 0)
		return STAGE_MISSED;
	if (record != NULL && record->block != BLOCK_NONE)
		return STAGE_BLOCKED;
	return record != NULL && open_record_waits(record) ? STAGE_DELAYED : STAGE_PROCEED;
}

static void count_failure(struct crew *crew, msec now, const struct stage_report *report)
{
	struct account *account = crew->account;

	if (standing_of(crew) != STAGE_PROCEED || report->failed_offset != position_of(crew) || crew_is_done(crew))
		return;
	if (failing_record(crew) == NULL)
		list_append(&crew->unloaded, &account_open(account, account->cursor++, bytes_of(NULL, 0))->queue);
	struct open_record *record = failing_record(crew);

	ASSERT(record != NULL);
	record->status = report->failure.status > 0 ? (uint8_t)report->failure.status : 0;
	(void)crew_fail_record(crew, now, record, &(struct member_failure){.failure = report->failure, .scope = FAILED_ALONE},
		bytes_of(NULL, 0));
	crew->stage->stored.revision++;
	(void)crew_note_edit(crew);
}

/* G7. A group without a confirmed mark may have replaced a deleted one, whose revisions were higher. */
static bool proves_rollback(const struct crew *crew, const struct stage_report *report)
{
	const struct checkpoint_stage *stored = &crew->stage->stored;
	bool has_lost_reports = report->revision > stored->revision && stored->confirmed.run != 0 &&
		report->mark.offset > stored->confirmed.offset;

	return report->mark.run == crew->producer->run && (report->mark.offset > crew->producer->next || has_lost_reports);
}

static bool accepts_mark(const struct crew *crew, struct stage_mark mark)
{
	if (crew->stage->stored.confirmed.run == RUN_ROLLED_BACK && mark.run != 0) /* G7 */
		return false;
	return has_history_of(crew->producer, mark);
}

/* G8 */
static bool awaits_check(const struct crew *crew, const struct stage_report *report)
{
	const struct crew_stage *stage = crew->stage;
	struct stage_mark mark = report->mark;

	return report->checked_in != stage->tenure && mark.run != 0 && mark.offset > stage->stored.confirmed.offset &&
		mark.offset > u64_max(position_of(crew), producer_first(crew->producer));
}

/* The report is the holder's. */
static enum stage_verdict take_report(struct crew *crew, msec now, const struct stage_report *report)
{
	const struct checkpoint_stage *stored = &crew->stage->stored;
	bool is_current = report->revision == stored->revision; /* G3 */
	bool is_confirmed = stage_mark_equal(report->mark, stored->confirmed);

	if (report->revision >= stored->revision && proves_rollback(crew, report)) {
		crew->stage->stored.confirmed.run = RUN_ROLLED_BACK;
		(void)crew_note_edit(crew);
		return STAGE_FORKED;
	}
	if (!is_current && !is_confirmed)
		return STAGE_READ_MARK;
	if (!accepts_mark(crew, report->mark))
		return STAGE_FORKED;
	drop_void_start(crew, report->mark);
	if (awaits_check(crew, report))
		return crew->account->is_on_hold ? STAGE_PAUSED : STAGE_PROCEED;
	if (!is_confirmed)
		confirm_mark(crew, now, report->mark);
	crew_wake(crew, now);
	if (is_current && report->activity == STAGE_HAS_FAILED)
		count_failure(crew, now, report);
	return crew->account->is_on_hold ? STAGE_PAUSED : standing_of(crew);
}

static enum stage_verdict judge(struct crew *crew, msec now, const struct stage_report *report)
{
	struct crew_stage *stage = crew->stage;

	if (stage->stored.holder != 0 && stage->stored.holder != report->claim.holder)
		return STAGE_STANDBY;
	enum stage_verdict verdict = take_report(crew, now, report);

	if (report->activity == STAGE_LEAVES) {
		set_holder(crew, now, 0);
		return STAGE_STANDBY;
	}
	set_holder(crew, now, report->claim.holder);
	stage->network = report->network;
	stage->is_running = verdict == STAGE_PROCEED || report->activity == STAGE_IS_BUSY;
	if (verdict != STAGE_PROCEED || crew_is_done(crew))
		stage->stalled_since = now;
	return verdict;
}

static struct stage_answer describe(const struct crew *crew, msec now, enum stage_verdict verdict)
{
	const struct producer *producer = crew->producer;
	const struct open_record *record = failing_record(crew);
	msec due;

	return (struct stage_answer){.verdict = verdict,
		.revision = crew->stage->stored.revision,
		.run = producer->run,
		.first_run = producer->past->run[0].number,
		.offset = position_of(crew),
		.attempts = record != NULL ? record->attempts : 0,
		.wait = account_next_due(crew->account, &due) != NULL ? msec_max(due - now, 0) : 0,
		.first = producer_first(producer),
		.next = producer->next,
		.tenure = crew->stage->tenure};
}

bool leader_report_stage(struct producer *producer, msec now, uint64_t request, const struct stage_report *report,
	struct stage_answer *refusal)
{
	enum stage_verdict verdict = admit(producer, now, report);
	struct crew *crew = crew_find(producer, &report->claim.group);

	if (verdict == STAGE_PROCEED && crew->stage->calls.count - crew->stage->calls.first >= CALLS_MAX)
		verdict = STAGE_REPEAT;
	if (verdict != STAGE_PROCEED) {
		*refusal = (struct stage_answer){.verdict = verdict,
			.run = producer->run,
			.first_run = producer->past->run[0].number,
			.first = producer_first(producer),
			.next = producer->next};
		refusal->offset = verdict == STAGE_SHARED ? shared_with_target(producer, report).end : 0;
		refusal->target = crew != NULL ? crew_stage_stored(crew).target : bytes_of(NULL, 0);
		return false;
	}
	adopt_policy(crew, report);
	struct stage_call call = {.request = request, .answer = describe(crew, now, judge(crew, now, report))};

	if (call.answer.verdict == STAGE_FORKED)
		call.answer.offset = fork_offset(crew, report);
	call.ticket = crew->commit.edits; /* G5 */
	*(struct stage_call *)queue_put(&crew->stage->calls, sizeof call) = call;
	crew_memory_settle(crew);
	return true;
}

msec leader_serve_stages(struct producer *producer, msec now, stage_sink *send, void *self)
{
	msec due = MSEC_NEVER;

	for (struct crew *crew = crew_after(producer, NULL); crew != NULL; crew = crew_after(producer, crew)) {
		struct crew_stage *stage = crew->stage;
		struct stage_call *oldest, call;

		if (stage == NULL)
			continue;
		while ((oldest = queue_first(&stage->calls, sizeof call)) != NULL &&
			crew_has_committed_edit(crew, oldest->ticket) && queue_take(&stage->calls, &call, sizeof call)) {
			call.answer.criteria = criteria_bytes(crew->account->criteria);
			call.answer.target = stage->stored.target;
			send(self, call.request, &call.answer);
		}
		if (now >= stage->lease_until)
			set_holder(crew, now, 0);
		if (stage->stored.holder != 0)
			due = msec_min(due, stage->lease_until);
	}
	return due;
}
