/*
 * appender.c - see appender.h.
 *
 *      A1  A batch is confirmed only by STREAM_APPLIED, for it or for a later one, in the run that the appender knows.
 *      A2  After a failure, nothing is sent until all results are in. Sending then starts at the first unconfirmed batch.
 *      A3  A batch that may be stored keeps the position from before its first attempt, by which the stream recognises it.
 *      A4  For a named publisher, the mark replaces A1 and A3. It confirms the records up to it, and must never fall.
 *      A5  A batch takes further records only until its first attempt. If it is refused in compressed form, it stays plain.
 */
#include "client/publish/appender.h"

#include <string.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "streams/records/record_id_set.h"
#include "streams/replica/stream_query.h"

#define WINDOW_BYTES ((size_t)3 * MIB) /* below the client's limit, so that a request is rarely encoded and then refused */
#define BATCH_COST 4096 /* bytes; limits the number of small batches */
#define LINGER 25 /* msec after a batch is sent in which a small one may wait */
#define SMALL_BYTES ((size_t)16 * KIB)
#define MERGED_BYTES_MAX ((size_t)64 * KIB)
#define MERGED_SPAN_MAX 50 /* msec between the times of production in one batch */
#define TRY_EVERY 8 /* batches; see compress */
#define RETRY_AFTER 20 /* msec */
#define RETRY_FULL_AFTER 250 /* msec */
#define RETRY_REPLACED_AFTER 500 /* msec; well below STREAM_HOLD_EXPIRES */
#define CHECK_AFTER 1000 /* msec without a result; see appender_finish */
#define CHECK_WITHIN 5000 /* msec */
#define MOVE_AFTER 500 /* msec of refusals by one member */
#define SILENCE_MAX 250 /* msec without a result until sending pauses; each request postpones the client's health check */

struct pending_batch {
	struct list place;
	struct id publisher;
	struct stream_batch batch; /* points into `data` */
	struct stream_position sent_after;
	uint64_t mark; /* of a named publisher: the number in the last record */
	uint64_t ticket; /* 0: it is not in flight */
	bool is_unknown; /* an attempt that has ended may have stored it */
	enum { BATCH_IS_OPEN, BATCH_IS_COMPRESSED, BATCH_IS_PLAIN } form; /* of its last attempt */
	struct buffer data; /* starts with the origin, and ends with the records */
	struct buffer ids; /* empty, or one for each record */
	struct buffer known; /* the mask of the ids that the stream is expected to have by then */
	uint64_t skipped; /* records of its last attempt that were not stored because of their ids */
};

static struct pending_batch *pending_of(struct list *node)
{
	return LIST_OF(node, struct pending_batch, place);
}

static uint64_t end_of(const struct pending_batch *pending)
{
	return pending->batch.first + pending->batch.count;
}

static size_t cost_of(const struct pending_batch *pending)
{
	return BATCH_COST + pending->batch.records.size + pending->ids.size;
}

static void free_pending(struct pending_batch *pending)
{
	list_remove(&pending->place);
	buffer_fini(&pending->data);
	buffer_fini(&pending->ids);
	buffer_fini(&pending->known);
	memory_free(pending);
}

void appender_init(struct appender *appender, msec now)
{
	*appender = (struct appender){.unsent = &appender->batches, .progress_at = now};
	list_init(&appender->batches);
}

void appender_fini(struct appender *appender)
{
	LIST_EACH_SAFE (node, after, &appender->batches)
		free_pending(pending_of(node));
	buffer_fini(&appender->request);
	buffer_fini(&appender->compressed);
	buffer_fini(&appender->reduced);
}

bool appender_is_named(const struct appender *appender)
{
	return appender->mark.name.size > 0;
}

bool appender_has_room(const struct appender *appender)
{
	return appender->phase == APPENDER_SENDING && appender->cost < WINDOW_BYTES;
}

bool appender_is_done(const struct appender *appender)
{
	return appender->phase == APPENDER_SENDING && list_is_empty(&appender->batches);
}

/* Removes as many records from *rest as one batch holds. id_cost: further bytes for each record after the first. */
static struct stream_batch take_batch(struct stream_batch *rest, size_t id_cost)
{
	struct stream_batch batch = *rest;

	if (rest->records.size + rest->count * id_cost > STREAM_BATCH_MAX) {
		struct bytes after = rest->records, record;

		for (batch.count = 0; records_next(&after, &record) &&
			rest->records.size - after.size + batch.count * id_cost <= STREAM_BATCH_MAX;
			batch.count++)
			batch.records.size = rest->records.size - after.size;
	}
	ASSERT(batch.count > 0);
	rest->first += batch.count;
	rest->count -= batch.count;
	rest->records = bytes_of(rest->records.data + batch.records.size, rest->records.size - batch.records.size);
	return batch;
}

/* A4: removes the records up to the mark. */
static void confirm_marked(struct appender *appender)
{
	LIST_EACH_SAFE (node, after, &appender->batches) {
		struct pending_batch *pending = pending_of(node);
		struct numbered_part part = {pending->batch.count, pending->batch.records.size, pending->mark};

		if (pending->mark > appender->mark.number)
			part = numbering_up_to(appender->number_field, pending->batch.records, appender->mark.number);
		appender->confirmed += part.count;
		appender->skipped += pending->is_unknown || pending->ticket != 0 ? 0 : part.count;
		appender->cost -= part.size;
		if (part.count == 0 ||
			stream_batch_clip(&pending->batch, (struct range){pending->batch.first + part.count, UINT64_MAX}))
			return;
		if (appender->unsent == node)
			appender->unsent = after;
		appender->cost -= BATCH_COST;
		free_pending(pending);
	}
}

/* A5 */
static bool can_merge(const struct pending_batch *last, const struct pending_batch *added)
{
	const struct stream_batch *a = &last->batch, *b = &added->batch;

	return last->form == BATCH_IS_OPEN && last->is_unknown == added->is_unknown &&
		id_equal(&last->publisher, &added->publisher) && end_of(last) == b->first && a->again == b->again &&
		bytes_equal(a->origin, b->origin) && b->produced >= a->produced &&
		b->produced - a->produced <= MERGED_SPAN_MAX && a->records.size + b->records.size <= MERGED_BYTES_MAX;
}

/* Returns the batch that takes these records: the last one, or a new one without records. */
static struct pending_batch *choose_batch(struct appender *appender, const struct pending_batch *added)
{
	if (appender->batching != APPENDER_PLAIN && !list_is_empty(&appender->batches) &&
		can_merge(pending_of(appender->batches.prev), added))
		return pending_of(appender->batches.prev);
	struct pending_batch *pending = memory_copy(added, sizeof *added);

	pending->batch.count = pending->batch.records.size = 0;
	buffer_append(&pending->data, added->batch.origin);
	list_append(&appender->batches, &pending->place);
	appender->cost += BATCH_COST;
	if (appender->unsent == &appender->batches)
		appender->unsent = &pending->place;
	return pending;
}

static void add_records(struct appender *appender, struct pending_batch *pending, const struct stream_batch *added)
{
	size_t size = pending->batch.records.size + added->records.size;

	buffer_append(&pending->data, added->records);
	pending->batch.origin.data = pending->data.data;
	pending->batch.records = bytes_of(pending->data.data + pending->data.size - size, size);
	pending->batch.count += added->count;
	appender->cost += added->records.size;
	if (appender_is_named(appender))
		pending->mark = numbering_up_to(appender->number_field, added->records, NUMBERING_MAX).last;
}

/* added: has the fields that all these batches share. */
static void add_batches(struct appender *appender, msec now, struct pending_batch added, struct stream_batch records,
	struct bytes ids)
{
	if (appender_is_done(appender))
		appender->progress_at = now;
	while (records.count > 0) {
		added.batch = take_batch(&records, ids.size > 0 ? RECORD_ID_COST : 0);
		struct pending_batch *pending = choose_batch(appender, &added);
		size_t size = added.batch.count * RECORD_ID_SIZE;

		add_records(appender, pending, &added.batch);
		if (ids.size == 0)
			continue;
		buffer_append(&pending->ids, bytes_of(ids.data, size));
		appender->cost += size;
		ids = bytes_of(ids.data + size, ids.size - size);
	}
}

void appender_add(struct appender *appender, msec now, const struct id *publisher, struct stream_batch records,
	const struct stream_position *sent_after)
{
	const struct pending_batch added = {.publisher = *publisher,
		.sent_after = sent_after != NULL ? *sent_after : appender->position,
		.is_unknown = sent_after != NULL};

	add_batches(appender, now, added, records, (struct bytes){});
	if (appender_is_named(appender))
		confirm_marked(appender);
}

void appender_add_with_ids(struct appender *appender, msec now, const struct id *publisher, struct stream_batch records,
	struct bytes ids)
{
	ASSERT(!appender_is_named(appender) && ids.size == records.count * RECORD_ID_SIZE);
	add_batches(appender, now, (struct pending_batch){.publisher = *publisher, .sent_after = appender->position}, records,
		ids);
}

void appender_declare(struct appender *appender, struct form_declaration declaration)
{
	ASSERT(list_is_empty(&appender->batches) && appender->declarations < APPENDER_DECLARATIONS_MAX);
	appender->declaration[appender->declarations++] = declaration;
}

/* ---- requests ---- */

static bool needs_info(const struct appender *appender)
{
	return appender->phase == APPENDER_STARTING || appender->check != APPENDER_CHECKED || appender->check_until != 0;
}

static bool is_declaring(const struct appender *appender)
{
	return appender->declarations > 0 && appender->phase == APPENDER_SENDING && appender->check == APPENDER_CHECKED &&
		!appender->is_held && appender->in_flight == 0;
}

/* The stream keeps the order only among consecutive numbers of one publisher, so any other batch waits to be the first. */
static bool may_send_batch(const struct appender *appender)
{
	if (needs_info(appender) || appender->is_held || appender->declarations > 0 || appender->unsent == &appender->batches)
		return false;
	if (appender->unsent == appender->batches.next)
		return true;
	const struct pending_batch *pending = pending_of(appender->unsent), *before = pending_of(appender->unsent->prev);
	return !appender->is_full && id_equal(&before->publisher, &pending->publisher) &&
		end_of(before) == pending->batch.first;
}

/* Whether the next batch waits for further records. */
static bool lingers(const struct appender *appender, msec now)
{
	if (now >= appender->linger_until || appender->unsent == &appender->batches ||
		appender->unsent->next != &appender->batches)
		return false;
	const struct pending_batch *pending = pending_of(appender->unsent);

	return pending->form == BATCH_IS_OPEN && pending->batch.records.size < SMALL_BYTES &&
		(appender->batching == APPENDER_PACED ||
			(appender->batching == APPENDER_COMPRESSED && appender->in_flight > 0));
}

/* A failure costs as much as a success, so after a series of them, most large batches are not tried. */
static bool compress(struct appender *appender, struct stream_batch *batch)
{
	if (batch->records.size < SMALL_BYTES)
		return stream_batch_compress(batch, &appender->compressed);
	bool is_tried = appender->incompressible < TRY_EVERY || appender->incompressible % TRY_EVERY == 0;
	bool is_compressed = is_tried && stream_batch_compress(batch, &appender->compressed);

	appender->incompressible = is_compressed ? 0 : appender->incompressible + 1;
	return is_compressed;
}

/* A5: returns the batch for the next attempt. */
static struct stream_batch choose_form(struct appender *appender, struct pending_batch *pending, struct stream_batch batch)
{
	bool is_compressed = appender->batching != APPENDER_PLAIN && pending->form != BATCH_IS_PLAIN &&
		compress(appender, &batch);

	pending->form = is_compressed ? BATCH_IS_COMPRESSED : BATCH_IS_PLAIN;
	return batch;
}

static void encode_numbered(struct appender *appender, struct pending_batch *pending)
{
	struct list *before = pending->place.prev;
	const struct stream_command command = {.kind = STREAM_APPEND_NUMBERED,
		.expected = before == &appender->batches ? appender->mark.number : pending_of(before)->mark,
		.mark = {appender->mark.name, pending->mark},
		.batch = choose_form(appender, pending, pending->batch)};

	stream_command_encode(&command, &appender->request);
}

static void encode_batch(struct appender *appender, struct pending_batch *pending)
{
	if (!pending->is_unknown) /* A3 */
		pending->sent_after = appender->position;
	struct stream_command command = {.kind = STREAM_APPEND,
		.id = pending->publisher,
		.offset = pending->sent_after.offset,
		.confirmed = pending_of(appender->batches.next)->batch.first,
		.batch = pending->batch};

	if (pending->ids.size > 0)
		stream_command_add_ids(&command, buffer_bytes(&pending->ids), buffer_bytes(&pending->known),
			&appender->reduced);
	pending->skipped = record_mask_count(buffer_bytes(&pending->known));
	command.batch = choose_form(appender, pending, command.batch);
	if (pending->sent_after.run != appender->position.run)
		command.offset = u64_min(command.offset, appender->run_first);
	stream_command_encode(&command, &appender->request);
}

bool appender_next(struct appender *appender, msec now, struct client_request *out)
{
	if (appender->is_draining || now < appender->retry_at ||
		(appender->in_flight > 0 && now - appender->heard_at > SILENCE_MAX))
		return false;
	buffer_clear(&appender->request);
	if (is_declaring(appender)) {
		const struct form_declaration *next = &appender->declaration[0];

		stream_command_encode(&(struct stream_command){STREAM_DECLARE, next->publisher, .version = next->form},
			&appender->request);
		*out = (struct client_request){.kind = REQUEST_PROPOSE, .is_idempotent = true};
	} else if (needs_info(appender) && appender->in_flight == 0) {
		struct stream_query query = {STREAM_QUERY_INFO, .number = appender->check == APPENDER_REPLACED};

		if (appender_is_named(appender))
			query = (struct stream_query){STREAM_QUERY_MARKS, .id = stream_mark_key(appender->mark.name)};
		stream_query_encode(&query, &appender->request);
		*out = (struct client_request){.kind = REQUEST_QUERY, .level = QUERY_STRONG};
	} else if (appender->phase == APPENDER_SENDING && may_send_batch(appender) && !lingers(appender, now)) {
		if (appender_is_named(appender))
			encode_numbered(appender, pending_of(appender->unsent));
		else
			encode_batch(appender, pending_of(appender->unsent));
		*out = (struct client_request){.kind = REQUEST_PROPOSE, .is_idempotent = true};
	} else {
		return false;
	}
	out->bytes = buffer_bytes(&appender->request);
	return true;
}

void appender_sent(struct appender *appender, msec now, uint64_t ticket)
{
	if (is_declaring(appender)) {
		appender->declare_ticket = ticket;
	} else if (needs_info(appender)) {
		appender->info_ticket = ticket;
	} else {
		pending_of(appender->unsent)->ticket = ticket;
		appender->unsent = appender->unsent->next;
		appender->linger_until = now + LINGER;
	}
	if (appender->in_flight++ == 0)
		appender->heard_at = now;
}

/* ---- results ---- */

/* The stream's masks lack the ids that an earlier unconfirmed batch brings. Each such batch would take a round trip. */
static void predict_known(struct appender *appender)
{
	struct record_id_set earlier = {};

	LIST_EACH (node, &appender->batches)
		record_id_set_add_all(&earlier, buffer_bytes(&pending_of(node)->ids), &pending_of(node)->known);
	record_id_set_fini(&earlier);
}

/* A2 */
static void restart(struct appender *appender, msec at)
{
	if (!list_is_empty(&appender->batches) && pending_of(appender->batches.next)->known.size > 0)
		predict_known(appender);
	LIST_EACH (node, &appender->batches) {
		pending_of(node)->is_unknown |= pending_of(node)->ticket != 0;
		pending_of(node)->ticket = 0;
	}
	appender->unsent = appender->batches.next;
	appender->in_flight = 0;
	appender->info_ticket = appender->declare_ticket = 0;
	appender->is_draining = false;
	appender->retry_at = at;
}

/* kept: where the run of the last position was cut, if it has ended. */
static void note_position(struct appender *appender, const struct stream_result *result, uint64_t kept)
{
	if (result->run != appender->position.run) {
		appender->losses += appender->confirmed_end > kept;
		appender->was_rolled_back = false;
		appender->last_number = 0;
		appender->confirmed_end = u64_min(appender->confirmed_end, kept);
	}
	appender->position = (struct stream_position){result->run, result->next};
	appender->run_first = result->run_first;
}

static void note_rollback(struct appender *appender)
{
	appender->losses++;
	appender->was_rolled_back = true;
	appender->confirmed_end = appender->last_number = 0;
}

/* Returns 0 if the stream does not have this run. */
static uint64_t end_of_run(const struct stream_info *info, uint64_t run)
{
	for (size_t i = 0; i < info->runs; i++)
		if (info->run[i].number == run)
			return i + 1 < info->runs ? info->run[i + 1].first : info->next;
	return 0;
}

/* Returns whether the stream must get no records yet. An unfinished restore already shows the runs of its backup. */
static bool hold_for_restore(struct appender *appender, const struct stream_info *info)
{
	uint64_t run = info->run[0].number;

	if (!appender->awaits_restore || (appender->position.run == 0 && appender->first_run == 0))
		return false;
	if (info->intake == STREAM_IS_RESTORING)
		appender->check = APPENDER_MUST_CHECK;
	else if (info->runs == 1 && run != appender->position.run && run != appender->first_run)
		appender->check = APPENDER_REPLACED;
	else
		return false;
	appender->is_closed = info->intake == STREAM_IS_RESTORING;
	return true;
}

static bool on_info(struct appender *appender, struct bytes answer)
{
	struct stream_info info;

	if (stream_info_decode(answer, &info) != OK) {
		appender->phase = APPENDER_REJECTED;
		return false;
	}
	if (info.runs == 0)
		return false;
	if (appender->declarations == 0)
		appender->check_until = 0;
	if (hold_for_restore(appender, &info))
		return false;
	struct stream_run run = info.run[info.runs - 1];
	uint64_t kept = end_of_run(&info, appender->position.run);

	if (appender->phase == APPENDER_STARTING)
		appender->has_earlier_loss = appender->position.offset > kept;
	note_position(appender, &(struct stream_result){.run = run.number, .run_first = run.first, .next = info.next}, kept);
	if (info.next < appender->confirmed_end)
		note_rollback(appender);
	appender->phase = APPENDER_SENDING;
	appender->check = APPENDER_CHECKED;
	appender->first_run = info.run[0].number;
	return true;
}

/* The stream stores a batch only after all earlier ones. */
static void confirm(struct appender *appender, uint64_t end)
{
	LIST_EACH_SAFE (node, after, &appender->batches) {
		struct pending_batch *pending = pending_of(node);

		if (pending->batch.first >= end)
			break;
		appender->last_publisher = pending->publisher;
		appender->last_number = end_of(pending);
		appender->confirmed += pending->batch.count;
		appender->skipped += pending->skipped;
		appender->cost -= cost_of(pending);
		free_pending(pending);
	}
	appender->confirmed_end = appender->position.offset;
}

static bool is_refusal(enum error reason)
{
	return reason == ERROR_NO_CAPACITY || reason == ERROR_BUSY || reason == ERROR_NOT_LEADER || reason == ERROR_FROZEN ||
		reason == ERROR_NOT_ALLOWED;
}

static void note_ids(struct appender *appender, struct pending_batch *pending, const struct stream_result *result)
{
	if (result->kind == STREAM_OVER_LIMIT) {
		appender->is_full = true;
	} else if (result->kind == STREAM_APPLIED && result->number > result->number_before) {
		pending->skipped = pending->batch.count - u64_min(result->added, pending->batch.count);
	} else if (result->kind == STREAM_OTHER_IDS || result->kind == STREAM_OUT_OF_ORDER) {
		buffer_clear(&pending->known);
		buffer_append(&pending->known, result->known);
	}
}

/* Returns whether the batch is confirmed. */
static bool on_batch_result(struct appender *appender, struct pending_batch *pending, const struct client_fact *fact)
{
	struct stream_result result;

	pending->ticket = 0;
	if (fact->reason == ERROR_OLDER_MEMBER && pending->ids.size > 0) {
		appender->phase = APPENDER_UNSUPPORTED;
		return false;
	}
	if (fact->reason != OK) {
		pending->is_unknown |= !is_refusal(fact->reason);
		return false;
	}
	if (stream_result_decode(fact->bytes, &result) != OK || result.kind == STREAM_INVALID) {
		pending->is_unknown = true;
		appender->phase = APPENDER_REJECTED;
		return false;
	}
	/* Only the list of runs shows how much of the last run remains. */
	if (result.run != 0 && result.run != appender->position.run) {
		pending->is_unknown |= result.kind == STREAM_APPLIED;
		appender->check = APPENDER_MUST_CHECK;
		return false;
	}
	if (result.run != 0)
		note_position(appender, &result, result.run_first);
	if (pending->ids.size > 0)
		note_ids(appender, pending, &result);
	if (result.kind == STREAM_EVICTED && pending->is_unknown)
		appender->phase = APPENDER_EVICTED;
	/* Within a run, a publisher's number only grows, until the publisher is evicted. */
	if (result.kind == STREAM_APPLIED && id_equal(&pending->publisher, &appender->last_publisher) &&
		result.number_before < appender->last_number && (result.number_before > 0 || result.evicted == 0))
		note_rollback(appender);
	if (result.kind == STREAM_APPLIED) /* A1 */
		confirm(appender, end_of(pending));
	return result.kind == STREAM_APPLIED;
}

/* A4 */
static bool on_mark(struct appender *appender, struct bytes answer)
{
	uint64_t known = appender->mark.number;
	struct stream_marks marks;

	if (stream_marks_decode(answer, &marks) != OK) {
		appender->phase = APPENDER_REJECTED;
		return false;
	}
	appender->mark.number = stream_marks_take(&marks).number;
	appender->check = APPENDER_CHECKED;
	appender->check_until = 0;
	if (appender->mark.number < known)
		appender->phase = APPENDER_MARK_FELL;
	else if (appender->phase == APPENDER_STARTING)
		appender->phase = APPENDER_SENDING;
	confirm_marked(appender);
	return true;
}

/* Returns whether the batch is confirmed. */
static bool on_numbered_result(struct appender *appender, struct pending_batch *pending, const struct client_fact *fact)
{
	struct stream_result result;

	if (fact->reason == ERROR_OLDER_MEMBER) {
		appender->phase = APPENDER_UNSUPPORTED;
	} else if (fact->reason != OK) {
		pending->is_unknown |= !is_refusal(fact->reason);
	} else if (stream_result_decode(fact->bytes, &result) != OK || result.kind == STREAM_INVALID) {
		appender->phase = APPENDER_REJECTED;
	} else if (result.kind == STREAM_APPLIED) {
		appender->mark.number = pending->mark;
		confirm_marked(appender);
		return true;
	} else if (result.kind == STREAM_OVER_LIMIT) {
		appender->phase = APPENDER_MARKS_FULL;
	} else {
		appender->check = APPENDER_MUST_CHECK;
	}
	pending->ticket = 0;
	return false;
}

/* Returns whether the batch is confirmed. */
static bool on_append_result(struct appender *appender, struct pending_batch *pending, const struct client_fact *fact)
{
	if (pending->form != BATCH_IS_COMPRESSED || !stream_result_refuses_compression(fact->reason, fact->bytes))
		return (appender_is_named(appender) ? on_numbered_result : on_batch_result)(appender, pending, fact);
	pending->form = BATCH_IS_PLAIN; /* A5 */
	pending->ticket = 0;
	return false;
}

static bool on_result(struct appender *appender, const struct client_fact *fact)
{
	if (fact->ticket == appender->declare_ticket) {
		appender->declare_ticket = 0;
		if (is_refusal(fact->reason))
			return false;
		/* The records do not depend on it, so a closed gate is no error. */
		memmove(appender->declaration, appender->declaration + 1,
			--appender->declarations * sizeof appender->declaration[0]);
		return true;
	}
	if (fact->ticket == appender->info_ticket)
		return fact->reason == OK && (appender_is_named(appender) ? on_mark : on_info)(appender, fact->bytes);
	LIST_EACH (node, &appender->batches)
		if (pending_of(node)->ticket == fact->ticket)
			return on_append_result(appender, pending_of(node), fact);
	return true; /* the result of a later batch has confirmed it */
}

static msec retry_delay(const struct appender *appender)
{
	if (appender->check == APPENDER_REPLACED || (appender->check == APPENDER_MUST_CHECK && appender->is_closed))
		return RETRY_REPLACED_AFTER;
	return appender->is_full ? RETRY_FULL_AFTER : RETRY_AFTER;
}

bool appender_on_fact(struct appender *appender, msec now, const struct client_fact *fact)
{
	if (fact->kind == CLIENT_UP) {
		restart(appender, now);
		appender->moved_at = now;
		if ((appender->awaits_restore || appender_is_named(appender)) && appender->check == APPENDER_CHECKED)
			appender->check = APPENDER_MUST_CHECK;
	}
	if (fact->kind != CLIENT_RESULT || appender->in_flight == 0)
		return false;
	/* A repeated check does not show that the stream accepts records. */
	bool is_recheck = appender->phase == APPENDER_SENDING && appender->check == APPENDER_MUST_CHECK;
	uint64_t confirmed = appender->confirmed;

	appender->is_full = fact->reason == ERROR_NO_CAPACITY;
	appender->is_closed = fact->reason == ERROR_BUSY;
	bool has_succeeded = on_result(appender, fact);
	appender->heard_at = now;
	if ((has_succeeded && !is_recheck) || appender->confirmed > confirmed || appender->is_full)
		appender->progress_at = now;
	appender->is_draining |= !has_succeeded;
	if (--appender->in_flight > 0 || !appender->is_draining)
		return false;
	restart(appender, now + retry_delay(appender));
	return is_refusal(fact->reason) && now - msec_max(appender->progress_at, appender->moved_at) >= MOVE_AFTER;
}

bool appender_finish(struct appender *appender, msec now)
{
	bool is_stale = appender->confirmed > 0 && appender->in_flight == 0 && now - appender->heard_at > CHECK_AFTER;

	if (appender->check_until == 0 && (is_stale || appender->declarations > 0)) {
		appender->check_until = now + CHECK_WITHIN;
		appender->retry_at = now + 1; /* the request needs a turn */
	}
	return now >= appender->check_until;
}

msec appender_deadline(const struct appender *appender, msec now)
{
	if (appender->retry_at > now)
		return appender->retry_at;
	if (lingers(appender, now))
		return appender->linger_until;
	return appender->check_until > now ? appender->check_until : MSEC_NEVER;
}

struct appender_backlog appender_backlog(const struct appender *appender)
{
	struct appender_backlog backlog = {.first = UINT64_MAX, .sent_after = appender->position};
	uint64_t count = 0;

	LIST_EACH_OF (const struct pending_batch, pending, place, &appender->batches) {
		backlog.first = u64_min(backlog.first, pending->batch.first);
		count += pending->batch.count;
		if (!pending->is_unknown && pending->ticket == 0)
			continue;
		backlog.unknown = count;
		backlog.unknown_end = end_of(pending);
		if (pending->sent_after.offset < backlog.sent_after.offset)
			backlog.sent_after = pending->sent_after;
	}
	return backlog;
}

void appender_check_invariants(const struct appender *appender)
{
	size_t cost = 0, in_flight = 0;
	uint64_t end = 0;
	bool is_unsent = false;

	LIST_EACH (node, &appender->batches) {
		const struct pending_batch *pending = pending_of(node);

		is_unsent |= node == appender->unsent;
		ASSERT(pending->batch.first >= end && !(is_unsent && pending->ticket != 0));
		ASSERT(!appender_is_named(appender) || pending->mark > appender->mark.number);
		end = end_of(pending);
		cost += cost_of(pending);
		in_flight += pending->ticket != 0;
	}
	ASSERT(is_unsent || appender->unsent == &appender->batches);
	ASSERT(cost == appender->cost && in_flight <= appender->in_flight);
	ASSERT(appender->in_flight > 0 || !appender->is_draining);
}
