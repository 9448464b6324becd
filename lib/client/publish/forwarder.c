/*
 * forwarder.c - see forwarder.h.
 *
 *      F1  A spooled record has the same publisher and number at every start.
 *      F2  Nothing is sent until the spool has synced that it is sending.
 *      F3  Only synced records are sent, and only confirmed ones are deleted.
 *      F4  A raw or whole input is declared after all earlier records are confirmed, so its range has no others.
 */
#include "client/publish/forwarder.h"

#include "core/base/minmax.h"
#include "streams/ledger/ledger.h"
#include "core/wire/cbor.h"

#define MAGIC "replicated"
#define FORMAT 1
#define FIELDS 7
#define MAINTAIN_EVERY 500 /* msec */
#define MAINTAIN_SOON 50 /* msec, while the input waits for a deletion */

/* ---- inputs ---- */

/* F1: returns the publisher of a record, and lowers *end to where another one begins. */
static struct id publisher_at(const struct forwarder *forwarder, uint64_t offset, uint64_t *end)
{
	const struct past *past = &forwarder->options.past;
	size_t later = past->runs;
	uint8_t number[8];

	if (forwarder->options.spool == NULL)
		return forwarder->options.random;
	while (later > 0 && past->run[later - 1].first > offset)
		*end = u64_min(*end, past->run[--later].first);
	bytes_put_be64(number, later > 0 ? past->run[later - 1].number : 0);
	return id_derive(&forwarder->inherited.spool, bytes_of(number, sizeof number));
}

static struct form_span known_forms(const struct forwarder *forwarder)
{
	if (forwarder->options.spool != NULL)
		return spool_state(forwarder->options.spool).forms;
	return (struct form_span){forwarder->options.form, .end = UINT64_MAX, .done = forwarder->input_end};
}

/* Returns the input of a record. Its `end` is the next offset at which another input may start. */
static struct forwarded_input input_at(const struct forwarder *forwarder, uint64_t offset)
{
	struct form_span span = known_forms(forwarder);
	enum record_form form = record_form_at(span, offset, offset + 1);
	struct forwarded_input input = {.end = record_form_boundary(span, offset)};

	if (form == RECORD_FORM_RAW || form == RECORD_FORM_WHOLE)
		input.form = form;
	if (form == RECORD_FORM_RAW && span.start > offset)
		input.end = u64_min(input.end, span.start);
	input.publisher = publisher_at(forwarder, offset, &input.end);
	return input;
}

/* Whether the next record needs a declaration. What follows a gap in a raw input must not pass as its continuation. */
static bool starts_input(const struct forwarder *forwarder)
{
	const struct forwarded_input *last = &forwarder->last_input, next = input_at(forwarder, forwarder->queued);

	if (next.form != last->form)
		return true;
	if (next.form == RECORD_FORM_RAW &&
		(forwarder->queued == known_forms(forwarder).start || forwarder->queued != last->end))
		return true;
	return next.form != RECORD_FORM_UNKNOWN && !id_equal(&next.publisher, &last->publisher);
}

/* F4 */
static bool awaits_last_input(const struct forwarder *forwarder)
{
	return !list_is_empty(&forwarder->appender.batches) && starts_input(forwarder);
}

/*
 * Call it before the records from forwarder->queued up to input.end are queued. The stream ends an input only when another
 * publisher declares or appends. Enqueued inputs share one publisher, so an unused id separates them.
 */
static void enter_input(struct forwarder *forwarder, struct forwarded_input input)
{
	const struct forwarded_input *last = &forwarder->last_input;

	if (starts_input(forwarder)) {
		if (last->form != RECORD_FORM_UNKNOWN && id_equal(&last->publisher, &input.publisher))
			appender_declare(&forwarder->appender, (struct form_declaration){.form = last->form});
		if (input.form != RECORD_FORM_UNKNOWN)
			appender_declare(&forwarder->appender, (struct form_declaration){input.publisher, input.form});
	}
	forwarder->last_input = input;
}

static void declare_end(struct forwarder *forwarder)
{
	struct forwarded_input *last = &forwarder->last_input;

	if (last->form != RECORD_FORM_RAW || last->is_complete || last->end != known_forms(forwarder).done ||
		!appender_is_done(&forwarder->appender))
		return;
	appender_declare(&forwarder->appender, (struct form_declaration){last->publisher, RECORD_FORM_END});
	last->is_complete = true;
}

/* ---- the stored state ---- */

bool forwarder_state_decode(struct bytes stored, struct forwarder_state *out)
{
	struct forwarder_state state;
	struct cbor in;

	cbor_init_array(&in, stored, FIELDS);
	if (!bytes_equal(cbor_text(&in), bytes_of_text(MAGIC)) || cbor_uint(&in) != FORMAT)
		return false;
	state.spool = cbor_id(&in);
	state.confirmed = cbor_uint(&in);
	state.sent_end = cbor_uint(&in);
	state.sent_after.run = cbor_uint(&in);
	state.sent_after.offset = cbor_uint_up_to(&in, STREAM_NUMBER_MAX);
	if (cbor_end(&in) != OK)
		return false;
	*out = state;
	return true;
}

bool forwarder_can_adopt(struct bytes stored)
{
	struct ledger ledger;

	ledger_init(&ledger, 0, INT64_MAX);
	bool is_unused = stored.size > 0 && ledger_decode(&ledger, stored) && list_is_empty(&ledger.accounts) &&
		ledger.finished.count == 0 && ledger.absent.count == 0;
	ledger_fini(&ledger);
	return is_unused;
}

enum backlog_stall forwarder_stall(const struct forwarder *forwarder, msec now, bool is_listed)
{
	const struct appender *appender = &forwarder->appender;

	if (spool_is_full(forwarder->options.spool))
		return STALL_SPOOL_FULL;
	if (appender->check == APPENDER_REPLACED || appender->is_full)
		return appender->is_full ? STALL_STREAM_FULL : STALL_REPLACED;
	if (appender_is_done(appender) || now < appender->progress_at + FORWARDER_STALL_AFTER)
		return STALL_NONE;
	return !is_listed ? STALL_NO_STREAM : appender->is_closed ? STALL_OTHER : STALL_NO_LEADER;
}

uint64_t forwarder_first_unconfirmed(const struct forwarder *forwarder)
{
	return u64_min(appender_backlog(&forwarder->appender).first, forwarder->queued);
}

/* Returns the offset of the first unconfirmed record. */
static uint64_t store_state(struct forwarder *forwarder, bool is_sending)
{
	const struct forwarder_state *inherited = &forwarder->inherited;
	struct appender_backlog backlog = appender_backlog(&forwarder->appender);
	uint64_t confirmed = u64_min(backlog.first, forwarder->queued);
	struct stream_position sent_after = confirmed < inherited->sent_end ? inherited->sent_after : backlog.sent_after;
	struct spool *spool = forwarder->options.spool;
	struct buffer out = {0};

	cbor_put_array(&out, FIELDS);
	cbor_put_text(&out, bytes_of_text(MAGIC));
	cbor_put_uint(&out, FORMAT);
	cbor_put_id(&out, &inherited->spool);
	cbor_put_uint(&out, confirmed);
	cbor_put_uint(&out, is_sending ? UINT64_MAX : u64_max(inherited->sent_end, backlog.unknown_end));
	cbor_put_uint(&out, sent_after.run);
	cbor_put_uint(&out, sent_after.offset);
	if (!bytes_equal(buffer_bytes(&out), buffer_bytes(&spool->offsets)))
		spool->ops->put_offsets(spool->journal, buffer_bytes(&out));
	buffer_fini(&spool->offsets);
	spool->offsets = out;
	return confirmed;
}

void forwarder_init(struct forwarder *forwarder, msec now, const struct forwarder_options *options)
{
	const struct past *past = &options->past;
	struct forwarder_state *inherited = &forwarder->inherited;

	*forwarder = (struct forwarder){.options = *options, .inherited = {.spool = options->random, .sent_end = UINT64_MAX}};
	forwarder->input = (struct input_gate){.spool = options->spool, .pace = pace_new(options->rate, now)};
	appender_init(&forwarder->appender, now);
	forwarder->appender.mark = options->mark;
	forwarder->appender.number_field = forwarder->numbering.field = options->number_field;
	forwarder->id_reader.field = options->id_field;
	ASSERT((options->spool != NULL) + appender_is_named(&forwarder->appender) + (options->id_field.size > 0) <= 1);
	if (options->spool == NULL)
		return;
	(void)forwarder_state_decode(past->offsets, inherited);
	inherited->sent_end = options->resends || forwarder_can_adopt(past->offsets) ? 0
										     : u64_min(inherited->sent_end, past->next);
	forwarder->queued = u64_max(past->first, u64_min(inherited->confirmed, past->next));
	forwarder->synced = past->next;
	if (forwarder->queued > 0) {
		forwarder->last_input = input_at(forwarder, forwarder->queued - 1);
		forwarder->last_input.end = forwarder->queued;
	}
	forwarder->appender.is_held = true;
	forwarder->appender.awaits_restore = true;
	forwarder->appender.first_run = options->first_run;
	forwarder->appender.position = inherited->sent_after;
	if (inherited->confirmed == 0)
		forwarder->appender.position.offset = 0; /* the spool has nothing that the stream could have lost */
	/* The journal forgets its runs together with its offsets, and the oldest run after many starts. */
	if (forwarder->queued < u64_min(past->run[0].first, inherited->sent_end))
		forwarder->fault = FORWARDER_NEEDS_RESEND;
	(void)store_state(forwarder, false);
}

/* ---- from the journal to the appender ---- */

/* Returns the offset of the first record that the stream would refuse, or the end of the batch. */
static uint64_t first_too_long(struct stream_batch batch)
{
	struct bytes record;

	for (uint64_t n = 0; batch.records.size > STREAM_RECORD_MAX && records_next(&batch.records, &record); n++)
		if (record.size > STREAM_RECORD_MAX)
			return batch.first + n;
	return batch.first + batch.count;
}

/* Queues the records of *rest before `limit`, and removes them from it. *rest starts at forwarder->queued. */
static void queue_records(struct forwarder *forwarder, msec now, struct stream_batch *rest, uint64_t limit)
{
	while (forwarder->queued < limit && forwarder->fault == FORWARDER_OK && !awaits_last_input(forwarder)) {
		bool was_sent = forwarder->queued < forwarder->inherited.sent_end;
		uint64_t end = u64_min(was_sent ? u64_min(limit, forwarder->inherited.sent_end) : limit, first_too_long(*rest));
		struct forwarded_input input = input_at(forwarder, forwarder->queued);
		struct stream_batch piece = *rest;

		input.end = end = u64_min(end, input.end);
		if (stream_batch_clip(&piece, (struct range){forwarder->queued, end})) {
			enter_input(forwarder, input);
			appender_add(&forwarder->appender, now, &input.publisher, piece,
				was_sent ? &forwarder->inherited.sent_after : NULL);
		} else if (forwarder->options.skips_long) {
			forwarder->skipped++;
			end++;
		} else {
			forwarder->fault = FORWARDER_TOO_LONG;
		}
		forwarder->queued = end;
		(void)stream_batch_clip(rest, (struct range){end, UINT64_MAX});
	}
}

/* A collected record keeps its origin, except for the certified name, which a publisher may not choose. */
static void set_stamp(const struct forwarder *forwarder, const struct stamp *stamp, struct stream_batch *batch)
{
	batch->produced = stamp->produced;
	batch->again = stamp->again;
	batch->origin = stamp->origin ? stamp_origin_claim(blob_bytes(stamp->origin)) : forwarder->options.origin;
}

static struct stream_batch next_batch(const struct forwarder *forwarder, const struct spool_batch *batch)
{
	struct stream_batch next = {.first = forwarder->queued, .count = batch->count, .records = blob_bytes(batch->records)};

	set_stamp(forwarder, &batch->stamp, &next);
	return next;
}

static void queue_part(struct forwarder *forwarder, msec now, const struct supply *part)
{
	uint64_t end = part->sequence + part->count;

	if (awaits_last_input(forwarder)) {
		blob_drop(part->blob); /* it is read again */
		return;
	}
	if (part->blob == NULL) {
		forwarder->damaged += end - u64_min(forwarder->queued, end);
		forwarder->options.spool->lost += end - u64_min(forwarder->queued, end);
		forwarder->queued = u64_max(forwarder->queued, end);
		return;
	}
	const struct stamp_span *span = part->stamps->item;
	struct stream_batch rest = next_batch(forwarder, &(struct spool_batch){.records = part->blob, .count = part->count});
	rest.first = part->sequence;
	(void)stream_batch_clip(&rest, (struct range){forwarder->queued, end});
	for (size_t i = part->stamps->first; i < part->stamps->count; i++) {
		set_stamp(forwarder, &span[i].stamp, &rest);
		queue_records(forwarder, now, &rest, i + 1 < part->stamps->count ? span[i + 1].first : end);
	}
	blob_drop(part->blob);
}

static bool wants_records(const struct forwarder *forwarder)
{
	return forwarder->fault == FORWARDER_OK && !forwarder->is_reading && appender_has_room(&forwarder->appender) &&
		!awaits_last_input(forwarder);
}

/* F3: a synced batch goes on from memory if it is the next one. Otherwise it is read back later. */
static void feed_appender(struct forwarder *forwarder, msec now)
{
	struct spool *spool = forwarder->options.spool;
	struct spool_batch batch;
	struct supply part;

	while (spool->ops->next_read(spool->journal, &part)) {
		forwarder->is_reading = false;
		queue_part(forwarder, now, &part);
	}
	while (spool->ops->next_synced(spool->journal, &batch)) {
		struct stream_batch rest = next_batch(forwarder, &batch);

		if (forwarder->queued == forwarder->synced && wants_records(forwarder))
			queue_records(forwarder, now, &rest, rest.first + rest.count);
		forwarder->synced += batch.count;
		spool->unsynced -= u64_min(spool->unsynced, blob_size(batch.records));
		blob_drop(batch.records);
		stamp_drop(&batch.stamp);
	}
	if (forwarder->queued < forwarder->synced && wants_records(forwarder)) {
		forwarder->is_reading = true;
		spool->ops->read(spool->journal, forwarder->queued);
	}
}

uint64_t forwarder_admits(struct forwarder *forwarder, msec now)
{
	return forwarder->options.spool || wants_records(forwarder) ? input_gate_admits(&forwarder->input, now) : 0;
}

static void check_numbers(struct forwarder *forwarder, struct stream_batch *batch)
{
	struct numbered_part valid = numbering_check(&forwarder->numbering, batch->records);

	batch->count = valid.count;
	batch->records.size = valid.size;
	if (forwarder->numbering.fault != NUMBERING_OK)
		forwarder->fault = FORWARDER_BAD_NUMBER;
}

static void read_ids(struct forwarder *forwarder, struct stream_batch *batch, struct buffer *ids)
{
	batch->records = record_id_read(&forwarder->id_reader, batch->records, ids);
	batch->count = ids->size / RECORD_ID_SIZE;
	if (forwarder->id_reader.fault != RECORD_ID_OK)
		forwarder->fault = FORWARDER_BAD_ID;
}

void forwarder_write(struct forwarder *forwarder, msec now, struct spool_batch batch)
{
	input_gate_write(&forwarder->input, now, batch);
	if (forwarder->options.spool != NULL)
		return;
	struct stream_batch next = next_batch(forwarder, &batch);
	struct buffer ids = {};

	if (appender_is_named(&forwarder->appender))
		check_numbers(forwarder, &next);
	else if (forwarder->id_reader.field.size > 0)
		read_ids(forwarder, &next, &ids);
	struct forwarded_input input = input_at(forwarder, next.first);

	input.end = next.first + next.count;
	if (next.count > 0)
		enter_input(forwarder, input);
	if (ids.size > 0)
		appender_add_with_ids(&forwarder->appender, now, &forwarder->options.random, next, buffer_bytes(&ids));
	else
		appender_add(&forwarder->appender, now, &forwarder->options.random, next, NULL);
	forwarder->queued += next.count;
	buffer_fini(&ids);
	blob_drop(batch.records);
}

void forwarder_complete_input(struct forwarder *forwarder)
{
	struct spool *spool = forwarder->options.spool;

	if (forwarder->options.form != RECORD_FORM_RAW)
		return;
	if (spool != NULL)
		spool->ops->complete(spool->journal);
	else
		forwarder->input_end = forwarder->queued;
	declare_end(forwarder);
}

/* ---- turns ---- */

static uint64_t store_and_trim(struct forwarder *forwarder, msec now, bool is_sending)
{
	struct spool *spool = forwarder->options.spool;
	uint64_t confirmed = store_state(forwarder, is_sending);
	bool is_over;

	(void)spool->ops->trim(spool->journal, now, (struct deletion_limits){confirmed, confirmed}, spool->lacks_space,
		&is_over);
	ranges_remove(&spool->sole_copies, 0, forwarder->synced);
	return confirmed;
}

void forwarder_turn(struct forwarder *forwarder, msec now)
{
	struct spool *spool = forwarder->options.spool;
	uint64_t first, count;

	forwarder->input.is_rate_limited = false;
	declare_end(forwarder);
	if (spool == NULL)
		return;
	if (forwarder->sending_version == 0 && forwarder->appender.phase == APPENDER_SENDING) {
		(void)store_state(forwarder, true);
		forwarder->sending_version = spool_state(spool).offsets_put;
	}
	/* F2 */
	forwarder->appender.is_held = forwarder->sending_version == 0 ||
		spool_state(spool).offsets_synced < forwarder->sending_version;
	feed_appender(forwarder, now);
	if (now >= spool->due) {
		spool->ops->scan(spool->journal);
		(void)store_and_trim(forwarder, now, forwarder->sending_version != 0);
		spool->due = now + (spool->lacks_space || spool_state(spool).is_full ? MAINTAIN_SOON : MAINTAIN_EVERY);
	}
	if (spool_state(spool).is_importing)
		(void)spool->ops->import(spool->journal);
	while (spool->ops->next_damage(spool->journal, &first, &count)) {
		spool->has_damage |= count > 0 && first == UINT64_MAX; /* in the inbox */
		spool->lost += first == UINT64_MAX ? count : 0;
	}
}

msec forwarder_deadline(const struct forwarder *forwarder, msec now)
{
	const struct spool *spool = forwarder->options.spool;
	msec due = msec_min(appender_deadline(&forwarder->appender, now), input_gate_deadline(&forwarder->input));

	return msec_min(due, spool != NULL ? spool->due : MSEC_NEVER);
}

bool forwarder_has_empty_spool(const struct forwarder *forwarder)
{
	const struct spool *spool = forwarder->options.spool;

	return spool != NULL && list_is_empty(&forwarder->appender.batches) &&
		forwarder->queued == spool_state(spool).written && !spool_state(spool).is_importing;
}

bool forwarder_is_done(const struct forwarder *forwarder)
{
	return (appender_is_done(&forwarder->appender) || forwarder->appender.check == APPENDER_REPLACED) &&
		(forwarder->options.spool == NULL || forwarder_has_empty_spool(forwarder));
}

enum forwarder_fault forwarder_fault(const struct forwarder *forwarder)
{
	if (forwarder->options.spool != NULL && spool_state(forwarder->options.spool).error != 0)
		return FORWARDER_STORAGE;
	if (forwarder->appender.phase == APPENDER_REJECTED)
		return FORWARDER_REJECTED;
	if (forwarder->appender.phase == APPENDER_EVICTED)
		return FORWARDER_NEEDS_RESEND;
	if (forwarder->appender.phase == APPENDER_MARK_FELL)
		return FORWARDER_MARK_FELL;
	if (forwarder->appender.phase == APPENDER_MARKS_FULL)
		return FORWARDER_MARKS_FULL;
	if (forwarder->appender.phase == APPENDER_UNSUPPORTED)
		return FORWARDER_UNSUPPORTED;
	return list_is_empty(&forwarder->appender.batches) ? forwarder->fault : FORWARDER_OK;
}

void forwarder_check(const struct forwarder *forwarder)
{
	const struct spool *spool = forwarder->options.spool;
	struct appender_backlog backlog = appender_backlog(&forwarder->appender);

	appender_check_invariants(&forwarder->appender);
	ASSERT(backlog.first == UINT64_MAX || backlog.first < forwarder->queued);
	if (spool == NULL)
		return;
	bool may_send = forwarder->sending_version != 0 && spool_state(spool).offsets_synced >= forwarder->sending_version;

	ASSERT(forwarder->queued <= spool_state(spool).synced);
	ASSERT(may_send || (forwarder->appender.confirmed == 0 && backlog.unknown_end <= forwarder->inherited.sent_end));
}

static void close_spool(struct forwarder *forwarder, msec now, struct forwarder_outcome *outcome)
{
	struct spool *spool = forwarder->options.spool;
	uint64_t confirmed = store_and_trim(forwarder, now, false);
	int error = spool_state(spool).error;
	struct spool_journal_end end = spool->ops->close(spool->journal);

	spool->journal = NULL;
	ranges_remove(&spool->sole_copies, 0, end.synced);
	outcome->synced = end.synced;
	outcome->lost = ranges_size(&spool->sole_copies);
	outcome->spooled = end.synced - confirmed + end.enqueued;
	outcome->error = error != 0 ? error : end.error;
}

struct forwarder_outcome forwarder_close(struct forwarder *forwarder, msec now, bool is_complete)
{
	const struct spool *spool = forwarder->options.spool;
	enum forwarder_fault fault = forwarder_fault(forwarder);
	bool is_done = is_complete && (forwarder_is_done(forwarder) || forwarder_has_empty_spool(forwarder));
	struct forwarder_outcome outcome = {.verdict = is_done ? FORWARDED_ALL : FORWARDED_NONE,
		.confirmed = forwarder->appender.confirmed,
		.unknown = appender_backlog(&forwarder->appender).unknown};
	bool may_repeat = outcome.confirmed + outcome.unknown > 0 && !appender_is_named(&forwarder->appender);

	if (spool != NULL)
		close_spool(forwarder, now, &outcome);
	if (outcome.lost > 0 || outcome.error != 0)
		outcome.verdict = FORWARDED_UNSTORED;
	else if (fault == FORWARDER_REJECTED || fault == FORWARDER_UNSUPPORTED)
		outcome.verdict = FORWARDED_MALFORMED;
	else if (fault == FORWARDER_TOO_LONG || fault == FORWARDER_BAD_NUMBER || fault == FORWARDER_BAD_ID ||
		fault == FORWARDER_MARKS_FULL || forwarder->damaged > 0 || (spool != NULL && spool->has_damage))
		outcome.verdict = FORWARDED_BAD_DATA;
	else if (fault == FORWARDER_NEEDS_RESEND || forwarder->appender.losses > 0 ||
		(forwarder->appender.check == APPENDER_REPLACED && outcome.confirmed > 0) ||
		(spool != NULL ? !is_complete : !is_done && may_repeat))
		outcome.verdict = FORWARDED_UNKNOWN;
	else if (spool != NULL && !is_done)
		outcome.verdict = FORWARDED_SPOOLED;
	appender_fini(&forwarder->appender);
	return outcome;
}
