/*
 * stream_wire.c - encodes and decodes the messages, each a CBOR array that starts with its kind.
 *
 * Only a BATCH is large, and it is never copied: its head is built in front of the records, where their maker left room for
 * it, and a received one is handed on as borrowed bytes.
 *
 *      [ headroom ...... | records ]         before
 *      [ .... | 84 03 seq count bytes(n) | records ]      after: start moved down
 */
#include "streams/protocol/stream_wire.h"

#include "core/base/check.h"
#include "streams/protocol/roll_call.h"
#include "core/wire/cbor.h"

#include <string.h>

#include "core/work/attempt_rule.h"

#define FIELDS_MAX 12

/* The number of items in the array of each kind. 0: no such kind. */
static size_t fields_of(uint64_t kind)
{
	static const uint8_t fields[] = {
		[STREAM_SUBSCRIBE] = 3,
		[STREAM_STARTED] = 2,
		[STREAM_BATCH] = 4,
		[STREAM_END] = 4,
		[STREAM_END_ACK] = 2,
		[STREAM_QUEUED] = 1,
		[STREAM_PICKED] = 6,
		[STREAM_NEXT] = 3,
		[STREAM_REFUSED] = 5,
		[STREAM_LEFT] = 3,
		[STREAM_ATTACH] = 6,
		[STREAM_PLACED] = 4,
		[STREAM_TAKEN] = 2,
		[STREAM_PARTED] = 4,
		[STREAM_JOIN] = 7,
		[STREAM_GIVEN] = 5,
		[STREAM_DONE] = 3,
		[STREAM_ASK] = 1,
		[STREAM_ANSWER] = 4,
		[STREAM_SINCE] = 3,
		[STREAM_STATUS] = 3,
		[STREAM_INTRO] = 12,
		[STREAM_SESSION] = 4,
		[STREAM_STAMP] = 4,
		[STREAM_OVERSIZED] = 3,
		[STREAM_EXPOSED] = 2,
		[STREAM_PEEK] = 1,
		[STREAM_OTHERS] = 3,
		[STREAM_DAMAGED] = 3,
		[STREAM_MODE] = 2,
		[STREAM_RENEW] = 3,
		[STREAM_LEASE] = 5,
		[STREAM_DESCRIBE] = 1,
		[STREAM_ABOUT] = 5,
		[STREAM_SPARE] = 1,
		[STREAM_COMPRESSED] = 4,
		[STREAM_GROW] = 2,
		[STREAM_FIELDS] = 3,
		[STREAM_DATE] = 2,
		[STREAM_WORK] = 4,
		[STREAM_POLICY] = 3,
		[STREAM_FAILED] = 7,
		[STREAM_CARRIES] = 2,
		[STREAM_HOLD] = 2,
		[STREAM_IDLE] = 2,
		[STREAM_POSTPONE] = 3,
		[STREAM_STORED] = 5,
	};

	return kind < sizeof(fields) ? fields[kind] : 0;
}

static void put_kind(struct buffer *out, enum stream_message_kind kind)
{
	cbor_put_array(out, fields_of(kind));
	cbor_put_uint(out, kind);
}

/* Encodes a message whose fields are all unsigned integers. number: one for each field after the kind. */
static struct blob *of_numbers(enum stream_message_kind kind, const uint64_t *number)
{
	struct buffer out = {0};

	put_kind(&out, kind);
	for (size_t i = 0; i + 1 < fields_of(kind); i++)
		cbor_put_uint(&out, number[i]);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_subscribe(const struct id *stream, struct bytes criteria)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_SUBSCRIBE);
	cbor_put_id(&out, stream);
	cbor_put_bytes(&out, criteria);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_attach(const struct id *stream, struct bytes criteria, const struct reader_claim *reader)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_ATTACH);
	cbor_put_id(&out, stream);
	cbor_put_bytes(&out, criteria);
	cbor_put_uint(&out, reader->key);
	cbor_put_uint(&out, reader->run);
	cbor_put_uint(&out, reader->next);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_placed(uint64_t sequence, uint64_t run, uint64_t again)
{
	ASSERT(run != 0);
	return of_numbers(STREAM_PLACED, (uint64_t[]){sequence, run, again});
}

struct blob *stream_wire_taken(uint64_t sequence)
{
	return of_numbers(STREAM_TAKEN, (uint64_t[]){sequence});
}

struct blob *stream_wire_parted(uint64_t sequence, bool content, bool stopped)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_PARTED);
	cbor_put_uint(&out, sequence);
	cbor_put_bool(&out, content);
	cbor_put_bool(&out, stopped);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_join(const struct stream_message *message)
{
	struct buffer out = {0};

	ASSERT(message->room > 0);
	put_kind(&out, STREAM_JOIN);
	cbor_put_id(&out, &message->stream);
	cbor_put_bytes(&out, message->criteria);
	cbor_put_id(&out, &message->name);
	cbor_put_uint(&out, message->reader.key);
	cbor_put_uint(&out, message->room);
	cbor_put_bool(&out, message->answers);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_given(uint64_t sequence, uint64_t count, uint64_t tries, struct bytes records)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_GIVEN);
	cbor_put_uint(&out, sequence);
	cbor_put_uint(&out, count);
	cbor_put_uint(&out, tries);
	cbor_put_bytes(&out, records);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_done(uint64_t sequence, enum task_outcome outcome)
{
	return of_numbers(STREAM_DONE, (uint64_t[]){sequence, outcome});
}

struct blob *stream_wire_answer(uint64_t sequence, uint64_t offset, struct bytes part)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_ANSWER);
	cbor_put_uint(&out, sequence);
	cbor_put_uint(&out, offset);
	cbor_put_bytes(&out, part);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_ask(void)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_ASK);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_grow(uint64_t room_max)
{
	return of_numbers(STREAM_GROW, (uint64_t[]){room_max});
}

struct blob *stream_wire_status(uint64_t sequence, uint64_t status)
{
	return of_numbers(STREAM_STATUS, (uint64_t[]){sequence, status});
}

struct blob *stream_wire_work(const struct stream_work *work)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_WORK);
	group_mode_put_backoff(&out, work->backoff);
	cbor_put_uint(&out, work->batch);
	cbor_put_bool(&out, work->rejects);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_policy(const struct retry_policy *policy)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_POLICY);
	cbor_put_uint(&out, policy->attempts);
	group_mode_put_backoff(&out, policy->backoff);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_failed(uint64_t sequence, const struct member_failure *failed)
{
	const struct work_failure *failure = &failed->failure;
	struct buffer out = {0};

	put_kind(&out, STREAM_FAILED);
	cbor_put_uint(&out, sequence);
	cbor_put_uint(&out, failed->scope);
	cbor_put_uint(&out, failure->status > 0 ? (uint8_t)failure->status : 0);
	cbor_put_bool(&out, failure->is_rejected);
	cbor_put_uint(&out, failure->delay == MSEC_NEVER ? 0 : 1 + (uint64_t)msec_max(failure->delay, 0));
	cbor_put_bytes(&out, work_error_cut(failure->error));
	return blob_from_buffer(&out);
}

struct blob *stream_wire_since(struct origin from)
{
	return of_numbers(STREAM_SINCE, (uint64_t[]){from.kind, from.value});
}

struct blob *stream_wire_date(msec date)
{
	return of_numbers(STREAM_DATE, (uint64_t[]){(uint64_t)date});
}

struct blob *stream_wire_intro(const struct stream_intro *intro)
{
	struct buffer out = {0};

	ASSERT(intro->uptime >= 0 && intro->record_max > 0);
	put_kind(&out, STREAM_INTRO);
	cbor_put_uint(&out, (uint64_t)intro->uptime);
	cbor_put_uint(&out, intro->record_max);
	cbor_put_bool(&out, intro->wants_stamps);
	cbor_put_bool(&out, intro->runs_commands);
	cbor_put_text(&out, intro->label);
	cbor_put_uint(&out, intro->to.kind);
	cbor_put_uint(&out, intro->to.offset);
	cbor_put_uint(&out, intro->run);
	cbor_put_uint(&out, intro->first);
	cbor_put_uint(&out, intro->acknowledged);
	cbor_put_uint(&out, intro->next);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_session(const struct stream_session *session)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_SESSION);
	cbor_put_uint(&out, session->epoch);
	cbor_put_uint(&out, session->limit);
	cbor_put_bool(&out, session->is_restored);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_stamp(const struct stamp *stamp, bool with_source)
{
	struct bytes origin = stamp->origin != NULL ? blob_bytes(stamp->origin) : bytes_of(NULL, 0);
	struct buffer out = {0};

	put_kind(&out, stamp->stored > 0 ? STREAM_STORED : STREAM_STAMP);
	cbor_put_uint(&out, stamp->produced > 0 ? (uint64_t)stamp->produced : 0);
	cbor_put_bool(&out, stamp->again);
	cbor_put_bytes(&out, with_source ? origin : stamp_origin_claim(origin));
	if (stamp->stored > 0)
		cbor_put_uint(&out, (uint64_t)stamp->stored);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_damaged(uint64_t sequence, uint64_t count)
{
	return of_numbers(STREAM_DAMAGED, (uint64_t[]){sequence, count});
}

struct blob *stream_wire_oversized(uint64_t sequence, uint64_t size)
{
	return of_numbers(STREAM_OVERSIZED, (uint64_t[]){sequence, size});
}

struct blob *stream_wire_exposed(uint64_t position)
{
	return of_numbers(STREAM_EXPOSED, (uint64_t[]){position});
}

struct blob *stream_wire_hold(bool is_on_hold)
{
	return of_numbers(STREAM_HOLD, (uint64_t[]){is_on_hold});
}

struct blob *stream_wire_idle(enum idle_reason reason)
{
	return of_numbers(STREAM_IDLE, (uint64_t[]){reason});
}

struct blob *stream_wire_postpone(uint64_t sequence, msec delay)
{
	return of_numbers(STREAM_POSTPONE, (uint64_t[]){sequence, (uint64_t)msec_min(delay, RETRY_DELAY_MAX)});
}

struct blob *stream_wire_carries(uint64_t links)
{
	return of_numbers(STREAM_CARRIES, (uint64_t[]){links});
}

struct blob *stream_wire_peek(void)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_PEEK);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_describe(void)
{
	return of_numbers(STREAM_DESCRIBE, (uint64_t[]){0});
}

struct blob *stream_wire_spare(void)
{
	return of_numbers(STREAM_SPARE, (uint64_t[]){0});
}

struct blob *stream_wire_about(const struct stream_about *about)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_ABOUT);
	record_form_put_span(&out, about->forms);
	cbor_put_uint(&out, about->end);
	cbor_put_bool(&out, about->has_group);
	cbor_put_bool(&out, about->is_spool);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_fields(struct field_survey survey)
{
	return of_numbers(STREAM_FIELDS, (uint64_t[]){survey.records, survey.found});
}

struct blob *stream_wire_mode(const struct group_mode *mode)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_MODE);
	group_mode_put(&out, mode);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_renew(msec time, struct bytes carried)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_RENEW);
	cbor_put_uint(&out, (uint64_t)time);
	cbor_put_bytes(&out, carried);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_lease(const struct lease_grant *grant)
{
	return of_numbers(STREAM_LEASE,
		(uint64_t[]){(uint64_t)grant->from, (uint64_t)grant->duration, grant->standing.progress, grant->standing.blocked});
}

void stream_wire_put_carried(struct buffer *out, const struct carried_record *record)
{
	uint8_t *item = buffer_extend(out, STREAM_CARRIED_SIZE);

	bytes_put_be64(item, record->key);
	bytes_put_be64(item + 8, record->offset);
	item[16] = record->has_succeeded;
}

bool stream_wire_next_carried(struct bytes *rest, struct carried_record *out)
{
	if (rest->size < STREAM_CARRIED_SIZE)
		return false;
	*out = (struct carried_record){bytes_get_be64(rest->data), bytes_get_be64(rest->data + 8), rest->data[16] == 1};
	*rest = bytes_of(rest->data + STREAM_CARRIED_SIZE, rest->size - STREAM_CARRIED_SIZE);
	return true;
}

struct blob *stream_wire_others(const struct id *stream, struct bytes list)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_OTHERS);
	cbor_put_id(&out, stream);
	cbor_put_bytes(&out, list);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_started(uint64_t sequence)
{
	return of_numbers(STREAM_STARTED, (uint64_t[]){sequence});
}

struct blob *stream_wire_end(const struct stream_sum *sum)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_END);
	cbor_put_uint(&out, sum->count);
	cbor_put_uint(&out, sum->bytes);
	cbor_put_id(&out, &sum->hash);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_end_ack(bool verified)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_END_ACK);
	cbor_put_bool(&out, verified);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_left(uint64_t sequence, bool content)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_LEFT);
	cbor_put_uint(&out, sequence);
	cbor_put_bool(&out, content);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_queued(void)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_QUEUED);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_refused(const struct peer_lack *lack)
{
	struct buffer out = {0};

	ASSERT(lack->fault < JWT_FINE);
	put_kind(&out, STREAM_REFUSED);
	cbor_put_uint(&out, lack->kind);
	cbor_put_uint(&out, lack->kind == PEER_HAS_TICKET ? lack->fault : lack->rtt_us);
	cbor_put_text(&out, lack->issuer);
	cbor_put_text(&out, lack->audience);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_next(uint64_t sequence, uint64_t skipped)
{
	ASSERT(skipped <= sequence);
	return of_numbers(STREAM_NEXT, (uint64_t[]){sequence, skipped});
}

struct blob *stream_wire_picked(const struct stream_message *message)
{
	struct buffer out = {0};

	ASSERT(message->skipped <= message->sequence && message->picked.size == (message->span + 7) / 8);
	put_kind(&out, STREAM_PICKED);
	cbor_put_uint(&out, message->sequence);
	cbor_put_uint(&out, message->span);
	cbor_put_uint(&out, message->skipped);
	cbor_put_bytes(&out, message->picked);
	cbor_put_bytes(&out, message->records);
	return blob_from_buffer(&out);
}

struct blob *stream_wire_compressed(uint64_t sequence, uint64_t count, struct bytes records)
{
	struct buffer out = {0};

	put_kind(&out, STREAM_COMPRESSED);
	cbor_put_uint(&out, sequence);
	cbor_put_uint(&out, count);
	cbor_put_bytes(&out, records);
	return blob_from_buffer(&out);
}

void stream_wire_batch(struct blob *records, uint64_t sequence, uint64_t count)
{
	struct buffer out = {0};
	uint8_t head[CBOR_HEAD_MAX];

	ASSERT(records->references == 1);
	ASSERT(count > 0 && sequence <= UINT64_MAX - count);
	put_kind(&out, STREAM_BATCH);
	cbor_put_uint(&out, sequence);
	cbor_put_uint(&out, count);
	buffer_append(&out, bytes_of(head, cbor_bytes_head(head, blob_size(records))));
	ASSERT(out.size <= STREAM_BATCH_HEAD_MAX && out.size <= records->start);
	records->start -= (uint32_t)out.size;
	memcpy(records->data + records->start, out.data, out.size);
	buffer_fini(&out);
}

static uint64_t count_bits(struct bytes bits)
{
	uint64_t count = 0;

	for (size_t i = 0; i < bits.size; i++)
		for (unsigned left = bits.data[i]; left != 0; left &= left - 1)
			count++;
	return count;
}

/* An empty batch would be work without progress, and other code adds to sequence numbers without checking for overflow. */
static void check_numbers(struct cbor *in, const struct stream_message *message)
{
	if (message->count == 0 || message->sequence > UINT64_MAX - message->span || message->skipped > message->sequence)
		cbor_fail(in);
}

static void decode_picked(struct cbor *in, struct stream_message *message)
{
	message->sequence = cbor_uint(in);
	message->span = cbor_uint(in);
	message->skipped = cbor_uint(in);
	message->picked = cbor_bytes(in);
	message->records = cbor_bytes(in);
	message->count = count_bits(message->picked);
	/* There are exactly as many bits as the span needs, and none is set beyond it. */
	if (message->picked.size != message->span / 8 + (message->span % 8 != 0))
		cbor_fail(in);
	else if (message->span % 8 != 0 && message->picked.data[message->picked.size - 1] >> message->span % 8 != 0)
		cbor_fail(in);
	check_numbers(in, message);
}

/* A name that people will be shown. */
static struct bytes decode_name(struct cbor *in)
{
	struct bytes name = cbor_text(in);

	if (name.size > 0 && !card_is_name(name))
		cbor_fail(in);
	return name;
}

static void decode_refused(struct cbor *in, struct peer_lack *lack)
{
	uint64_t kind = cbor_uint(in), detail = cbor_uint(in);

	if (kind > PEER_HAS_TICKET || (kind == PEER_HAS_TICKET && detail >= JWT_FINE))
		cbor_fail(in);
	lack->kind = (enum peer_condition_kind)kind;
	if (kind == PEER_HAS_TICKET)
		lack->fault = (enum jwt_fault)detail;
	else
		lack->rtt_us = detail;
	lack->issuer = decode_name(in);
	lack->audience = decode_name(in);
}

static void decode_attach(struct cbor *in, struct stream_message *message)
{
	message->stream = cbor_id(in);
	message->criteria = cbor_bytes(in);
	if (message->kind == STREAM_SUBSCRIBE)
		return;
	message->reader.key = cbor_uint(in);
	message->reader.run = cbor_uint(in);
	message->reader.next = cbor_uint(in);
}

static void decode_join(struct cbor *in, struct stream_message *message)
{
	message->stream = cbor_id(in);
	message->criteria = cbor_bytes(in);
	message->name = cbor_id(in);
	message->reader.key = cbor_uint(in);
	message->room = cbor_uint(in);
	message->answers = cbor_bool(in);
	if (message->room == 0)
		cbor_fail(in);
}

static void decode_given(struct cbor *in, struct stream_message *message)
{
	message->sequence = cbor_uint(in);
	message->span = message->count = cbor_uint(in);
	message->tries = cbor_uint(in);
	message->records = cbor_bytes(in);
	check_numbers(in, message);
}

static void decode_done(struct cbor *in, struct stream_message *message)
{
	uint64_t outcome;

	message->sequence = cbor_uint(in);
	outcome = cbor_uint(in);
	if (outcome > TASK_INTERRUPTED)
		cbor_fail(in);
	else
		message->outcome = (enum task_outcome)outcome;
}

/* SINCE or STATUS. */
static void decode_since(struct cbor *in, struct stream_message *message)
{
	uint64_t first = cbor_uint(in), value = cbor_uint(in);

	if (message->kind == STREAM_STATUS) {
		message->sequence = first;
		message->status = value;
		if (value > UINT8_MAX)
			cbor_fail(in);
	} else if (first > ORIGIN_LAST || value > INT64_MAX) {
		cbor_fail(in);
	} else {
		message->from = (struct origin){(enum origin_kind)first, value};
	}
}

/* RENEW or LEASE. */
static void decode_lease(struct cbor *in, struct stream_message *message)
{
	message->grant.from = (msec)cbor_uint_up_to(in, INT64_MAX);
	if (message->kind == STREAM_RENEW) {
		message->carried = cbor_bytes(in);
		if (message->carried.size % STREAM_CARRIED_SIZE != 0)
			cbor_fail(in);
		return;
	}
	message->grant.duration = (msec)cbor_uint_up_to(in, MEMBER_LEASE_VALID);
	message->grant.standing.progress = (enum group_progress)cbor_uint_up_to(in, PROGRESS_WITHHELD);
	message->grant.standing.blocked = cbor_uint_up_to(in, UINT32_MAX);
}

static void decode_failed(struct cbor *in, struct stream_message *message)
{
	struct work_failure *failure = &message->failed.failure;

	message->sequence = cbor_uint(in);
	if (message->kind == STREAM_POSTPONE) {
		*failure = (struct work_failure){.status = WORK_POSTPONED, .delay = (msec)cbor_uint_up_to(in, RETRY_DELAY_MAX)};
		return;
	}
	message->failed.scope = (enum failure_scope)cbor_uint_up_to(in, FAILED_BATCH_REST);
	failure->status = (int)cbor_uint_up_to(in, UINT8_MAX);
	failure->is_rejected = cbor_bool(in);
	failure->delay = (msec)cbor_uint_up_to(in, INT64_MAX) - 1;
	if (failure->delay < 0)
		failure->delay = MSEC_NEVER;
	failure->error = cbor_bytes(in);
	if (failure->error.size > WORK_ERROR_MAX)
		cbor_fail(in);
}

static void decode_work(struct cbor *in, struct stream_work *work)
{
	work->backoff = group_mode_get_backoff(in);
	work->batch = cbor_uint_up_to(in, UINT32_MAX);
	work->rejects = cbor_bool(in);
}

static void decode_policy(struct cbor *in, struct retry_policy *policy)
{
	policy->attempts = cbor_uint(in);
	policy->backoff = group_mode_get_backoff(in);
	if (policy->attempts == 0 || policy->backoff.first == 0)
		cbor_fail(in);
}

static void decode_of_crew(struct cbor *in, struct stream_message *message)
{
	if (message->kind == STREAM_JOIN) {
		decode_join(in, message);
	} else if (message->kind == STREAM_GIVEN) {
		decode_given(in, message);
	} else if (message->kind == STREAM_DONE) {
		decode_done(in, message);
	} else if (message->kind == STREAM_FAILED || message->kind == STREAM_POSTPONE) {
		decode_failed(in, message);
	} else if (message->kind == STREAM_WORK) {
		decode_work(in, &message->work);
	} else if (message->kind == STREAM_POLICY) {
		decode_policy(in, &message->policy);
	} else if (message->kind == STREAM_GROW) {
		message->room = cbor_uint(in);
	} else if (message->kind == STREAM_MODE) {
		message->mode = group_mode_get(in);
	} else if (message->kind == STREAM_RENEW || message->kind == STREAM_LEASE) {
		decode_lease(in, message);
	} else {
		message->sequence = cbor_uint(in);
		message->offset = cbor_uint(in);
		message->records = cbor_bytes(in);
	}
}

static void decode_intro(struct cbor *in, struct stream_intro *intro)
{
	intro->uptime = (msec)cbor_uint_up_to(in, INT64_MAX);
	intro->record_max = cbor_uint(in);
	intro->wants_stamps = cbor_bool(in);
	intro->runs_commands = cbor_bool(in);
	intro->label = decode_name(in);
	intro->to.kind = (enum stream_limit_kind)cbor_uint_up_to(in, LIMIT_OFFSET);
	intro->to.offset = cbor_uint_up_to(in, INT64_MAX);
	intro->run = cbor_uint(in);
	intro->first = cbor_uint(in);
	intro->acknowledged = cbor_uint(in);
	intro->next = cbor_uint(in);
	if (intro->record_max == 0 || intro->first > intro->acknowledged || intro->acknowledged > intro->next)
		cbor_fail(in);
}

/* The messages from INTRO to EXPOSED, DAMAGED, ABOUT and FIELDS. */
static void decode_accounting(struct cbor *in, struct stream_message *message)
{
	if (message->kind == STREAM_INTRO) {
		decode_intro(in, &message->intro);
	} else if (message->kind == STREAM_SESSION) {
		message->session.epoch = cbor_uint(in);
		message->session.limit = cbor_uint(in);
		message->session.is_restored = cbor_bool(in);
	} else if (message->kind == STREAM_STAMP || message->kind == STREAM_STORED) {
		message->produced = (msec)cbor_uint_up_to(in, INT64_MAX);
		message->is_marked = cbor_bool(in);
		message->origin = cbor_bytes(in);
		if (message->kind == STREAM_STORED)
			message->stored = (msec)cbor_uint_up_to(in, INT64_MAX);
		if (!stamp_origin_is_valid(message->origin))
			cbor_fail(in);
	} else if (message->kind == STREAM_ABOUT) {
		message->about.forms = record_form_get_span(in);
		message->about.end = cbor_uint(in);
		message->about.has_group = cbor_bool(in);
		message->about.is_spool = cbor_bool(in);
	} else if (message->kind == STREAM_FIELDS) {
		message->survey.records = (uint8_t)cbor_uint_up_to(in, UINT8_MAX);
		message->survey.found = (uint8_t)cbor_uint_up_to(in, UINT8_MAX);
	} else if (message->kind == STREAM_DAMAGED) {
		message->sequence = cbor_uint_up_to(in, INT64_MAX);
		message->count = cbor_uint_up_to(in, INT64_MAX);
		if (message->count == 0)
			cbor_fail(in);
	} else if (message->kind == STREAM_OVERSIZED) {
		message->sequence = cbor_uint(in);
		message->size = cbor_uint(in);
	} else {
		message->position = cbor_uint(in);
	}
}

static void decode_placed(struct cbor *in, struct stream_message *message)
{
	message->sequence = cbor_uint(in);
	message->run = cbor_uint(in);
	message->again = cbor_uint(in);
	if (message->run == 0)
		cbor_fail(in);
}

static void decode_next(struct cbor *in, struct stream_message *message)
{
	message->sequence = cbor_uint(in);
	message->skipped = cbor_uint(in);
	if (message->skipped > message->sequence)
		cbor_fail(in);
}

static void decode_others(struct cbor *in, struct stream_message *message)
{
	message->stream = cbor_id(in);
	message->others = cbor_bytes(in);
	if (message->others.size % ROLL_CALL_ITEM_SIZE != 0 || message->others.size / ROLL_CALL_ITEM_SIZE > ROLL_CALL_LIST_MAX)
		cbor_fail(in);
}

static void decode_batch(struct cbor *in, struct stream_message *message)
{
	message->sequence = cbor_uint(in);
	message->span = message->count = cbor_uint(in);
	message->records = cbor_bytes(in);
	check_numbers(in, message);
}

static void decode_sum(struct cbor *in, struct stream_sum *sum)
{
	sum->count = cbor_uint(in);
	sum->bytes = cbor_uint(in);
	sum->hash = cbor_id(in);
}

static void decode_parted(struct cbor *in, struct stream_message *message)
{
	message->sequence = cbor_uint(in);
	message->content = cbor_bool(in);
	message->stopped = message->kind == STREAM_PARTED && cbor_bool(in);
}

/* The messages that end a subscription: END, END_ACK, REFUSED, PARTED and LEFT. */
static void decode_end(struct cbor *in, struct stream_message *message)
{
	if (message->kind == STREAM_END)
		decode_sum(in, &message->sum);
	else if (message->kind == STREAM_END_ACK)
		message->verified = cbor_bool(in);
	else if (message->kind == STREAM_REFUSED)
		decode_refused(in, &message->lack);
	else
		decode_parted(in, message);
}

/* The messages that have at most one field, which is a number. */
static void decode_short(struct cbor *in, struct stream_message *message)
{
	if (message->kind == STREAM_DATE)
		message->date = (msec)cbor_uint_up_to(in, INT64_MAX / 2);
	else if (message->kind == STREAM_HOLD)
		message->is_on_hold = cbor_uint_up_to(in, 1);
	else if (message->kind == STREAM_IDLE)
		message->reason = (enum idle_reason)cbor_uint_up_to(in, IDLE_ON_HOLD);
	else if (message->kind == STREAM_TAKEN || message->kind == STREAM_STARTED || message->kind == STREAM_CARRIES)
		message->sequence = cbor_uint(in);
}

static void decode_fields(struct cbor *in, struct stream_message *message)
{
	switch (message->kind) {
	case STREAM_TAKEN:
	case STREAM_STARTED:
	case STREAM_DATE:
	case STREAM_PEEK:
	case STREAM_DESCRIBE:
	case STREAM_SPARE:
	case STREAM_ASK:
	case STREAM_QUEUED:
	case STREAM_CARRIES:
	case STREAM_HOLD:
	case STREAM_IDLE:
		decode_short(in, message);
		break;
	case STREAM_BATCH:
	case STREAM_COMPRESSED:
	case STREAM_PICKED:
		(message->kind == STREAM_PICKED ? decode_picked : decode_batch)(in, message);
		break;
	case STREAM_JOIN:
	case STREAM_GROW:
	case STREAM_GIVEN:
	case STREAM_DONE:
	case STREAM_ANSWER:
	case STREAM_MODE:
	case STREAM_RENEW:
	case STREAM_LEASE:
	case STREAM_WORK:
	case STREAM_POLICY:
	case STREAM_FAILED:
	case STREAM_POSTPONE:
		decode_of_crew(in, message);
		break;
	case STREAM_OTHERS:
		decode_others(in, message);
		break;
	case STREAM_STATUS:
	case STREAM_SINCE:
		decode_since(in, message);
		break;
	case STREAM_NEXT:
	case STREAM_PLACED:
		(message->kind == STREAM_NEXT ? decode_next : decode_placed)(in, message);
		break;
	case STREAM_END:
	case STREAM_END_ACK:
	case STREAM_REFUSED:
	case STREAM_PARTED:
	case STREAM_LEFT:
		decode_end(in, message);
		break;
	case STREAM_SUBSCRIBE:
	case STREAM_ATTACH:
		decode_attach(in, message);
		break;
	case STREAM_INTRO:
	case STREAM_SESSION:
	case STREAM_STAMP:
	case STREAM_STORED:
	case STREAM_OVERSIZED:
	case STREAM_EXPOSED:
	case STREAM_DAMAGED:
	case STREAM_ABOUT:
	case STREAM_FIELDS:
		decode_accounting(in, message);
		break;
	}
}

enum error stream_wire_decode(struct bytes body, struct stream_message *out)
{
	struct stream_message message = {0};
	struct cbor in;
	size_t fields;
	uint64_t kind;
	enum error error;

	fields = cbor_init_list(&in, body, FIELDS_MAX);
	kind = cbor_uint(&in);
	if (fields == 0 || fields != fields_of(kind))
		return ERROR_MALFORMED;
	message.kind = (enum stream_message_kind)kind;
	decode_fields(&in, &message);
	error = cbor_end(&in);
	if (error == OK)
		*out = message;
	return error;
}
