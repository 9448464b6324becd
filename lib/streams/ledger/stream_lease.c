/* stream_lease.c - see stream_lease.h. */
#include "streams/ledger/stream_lease.h"

#include "core/base/check.h"
#include "core/wire/stamp.h"
#include "mesh/discovery/card.h"
#include "streams/ledger/checkpoint.h"

#define TTL_BITS 22 /* the lowest of a holder */
#define TTL_MASK ((UINT64_C(1) << TTL_BITS) - 1)
#define TIME_MAX (UINT64_C(1) << 60) /* msec */

#define CLAIM_FIELDS 11 /* without a host */
#define CANCEL_FIELDS 3
#define LEASES_FIELDS 6
#define ANSWER_FIELDS 6
#define RECORD_FIELDS 6

static_assert(STREAM_LEASE_TTL_MAX <= TTL_MASK, "a holder has room for every ttl");

/* ---- leases ---- */

uint64_t stream_holder_new(uint64_t random, msec ttl)
{
	ASSERT(ttl >= STREAM_LEASE_TTL_MIN && ttl <= STREAM_LEASE_TTL_MAX);
	return random << TTL_BITS | (uint64_t)ttl;
}

msec stream_holder_ttl(uint64_t holder)
{
	msec ttl = (msec)(holder & TTL_MASK);

	return ttl >= STREAM_LEASE_TTL_MIN && ttl <= STREAM_LEASE_TTL_MAX ? ttl : 0;
}

uint64_t stream_holder_with_ttl(uint64_t holder, msec ttl)
{
	return stream_holder_new(holder >> TTL_BITS, ttl);
}

uint64_t stream_holder_identity(uint64_t holder)
{
	return holder != 0 ? holder | TTL_MASK : 0;
}

static void pack(uint8_t out[STREAM_LEASE_SIZE], const struct stream_lease *lease)
{
	bytes_put_be64(out, lease->run);
	bytes_put_be64(out + 8, lease->epoch);
	bytes_put_be64(out + 16, lease->offset);
	bytes_put_be64(out + 24, lease->holder);
}

void stream_lease_put(struct buffer *leases, const struct stream_lease *lease)
{
	pack(buffer_extend(leases, STREAM_LEASE_SIZE), lease);
}

struct stream_lease stream_lease_at(struct bytes leases, size_t n)
{
	ASSERT(n < leases.size / STREAM_LEASE_SIZE);
	const uint8_t *at = leases.data + n * STREAM_LEASE_SIZE;

	return (struct stream_lease){bytes_get_be64(at), bytes_get_be64(at + 8), bytes_get_be64(at + 16),
		bytes_get_be64(at + 24)};
}

void stream_lease_format(const struct stream_lease *lease, char text[ID_TEXT_SIZE])
{
	struct id packed;

	pack(packed.byte, lease);
	id_format(&packed, text);
}

bool stream_lease_parse(const char *text, struct stream_lease *out)
{
	struct id packed;

	if (id_from_hex(text, &packed) != OK)
		return false;
	*out = stream_lease_at(bytes_of(packed.byte, sizeof packed.byte), 0);
	return stream_holder_ttl(out->holder) > 0;
}

/* ---- requests ---- */

static size_t fields_of(enum stream_lease_kind kind)
{
	return kind == STREAM_LEASE_CLAIM ? CLAIM_FIELDS : kind == STREAM_LEASE_CANCEL ? CANCEL_FIELDS : LEASES_FIELDS;
}

static void put_claim(struct buffer *out, const struct stream_claim *claim)
{
	cbor_put_uint(out, claim->replaced);
	cbor_put_text(out, claim->label);
	cbor_put_uint(out, claim->count);
	cbor_put_int(out, claim->wait);
	cbor_put_uint(out, claim->start);
	cbor_put_uint(out, claim->start_value);
	cbor_put_bytes(out, claim->criteria);
	group_mode_put(out, &claim->mode);
	if (claim->host.size > 0)
		cbor_put_text(out, claim->host);
}

void stream_failure_put(struct buffer *out, const struct work_failure *failure)
{
	cbor_put_int(out, failure->status < 0 ? 0 : failure->status + 1);
	cbor_put_bool(out, failure->is_rejected);
	if (failure->delay == MSEC_NEVER)
		cbor_put_null(out);
	else
		cbor_put_int(out, msec_min(failure->delay, RETRY_DELAY_MAX));
	cbor_put_bytes(out, work_error_cut(failure->error));
}

void stream_lease_request_encode(const struct stream_lease_request *request, struct buffer *out)
{
	cbor_put_array(out, fields_of(request->kind) + (request->kind == STREAM_LEASE_CLAIM && request->claim.host.size > 0));
	cbor_put_uint(out, request->kind);
	if (request->kind > STREAM_LEASE_CANCEL) {
		cbor_put_bytes(out, request->leases);
		stream_failure_put(out, &request->failure);
		return;
	}
	cbor_put_id(out, &request->claim.group);
	cbor_put_uint(out, request->claim.holder);
	if (request->kind == STREAM_LEASE_CLAIM)
		put_claim(out, &request->claim);
}

static void get_claim(struct cbor *in, bool has_host, struct stream_claim *claim)
{
	claim->replaced = cbor_uint(in);
	claim->label = cbor_text(in);
	claim->count = cbor_uint_up_to(in, STREAM_LEASES_MAX);
	claim->wait = (msec)cbor_uint_up_to(in, STREAM_CLAIM_WAIT_MAX);
	claim->start = (enum claim_start)cbor_uint_up_to(in, CLAIM_FROM_DATE);
	claim->start_value = cbor_uint_up_to(in, claim->start >= CLAIM_FROM_AGE ? TIME_MAX : UINT64_MAX);
	claim->criteria = cbor_bytes(in);
	claim->mode = group_mode_get(in);
	if (has_host) {
		claim->host = cbor_text(in);
		if (claim->host.size > ENTRY_HOST_MAX || !card_is_name(claim->host))
			cbor_fail(in);
	}
	if (claim->count == 0 || claim->replaced == claim->holder || !card_is_name(claim->label) ||
		!checkpoint_is_filter(claim->criteria))
		cbor_fail(in);
}

struct work_failure stream_failure_get(struct cbor *in)
{
	struct work_failure failure = WORK_FAILURE((int)cbor_uint_up_to(in, UINT8_MAX + 1) - 1);

	failure.is_rejected = cbor_bool(in);
	if (cbor_peek(in) == CBOR_NULL)
		cbor_null(in);
	else
		failure.delay = (msec)cbor_uint_up_to(in, RETRY_DELAY_MAX);
	failure.error = cbor_bytes(in);
	if (failure.error.size > WORK_ERROR_MAX)
		cbor_fail(in);
	return failure;
}

static void get_leases(struct cbor *in, struct stream_lease_request *request)
{
	struct bytes leases = request->leases = cbor_bytes(in);

	request->failure = stream_failure_get(in);
	if (leases.size == 0 || leases.size % STREAM_LEASE_SIZE != 0 || leases.size / STREAM_LEASE_SIZE > STREAM_LEASES_MAX)
		cbor_fail(in);
}

enum error stream_lease_request_decode(struct bytes encoded, struct stream_lease_request *out)
{
	struct cbor in;
	size_t fields = cbor_init_list(&in, encoded, CLAIM_FIELDS + 1);
	struct stream_lease_request read = {.kind = (enum stream_lease_kind)cbor_uint_up_to(&in, STREAM_LEASE_RELEASE)};
	bool has_host = read.kind == STREAM_LEASE_CLAIM && fields > CLAIM_FIELDS;

	if (read.kind < STREAM_LEASE_CLAIM || fields != fields_of(read.kind) + has_host)
		return ERROR_MALFORMED;
	if (read.kind > STREAM_LEASE_CANCEL) {
		get_leases(&in, &read);
	} else {
		read.claim.group = cbor_id(&in);
		read.claim.holder = cbor_uint(&in);
		if (stream_holder_ttl(read.claim.holder) == 0)
			return ERROR_MALFORMED;
	}
	if (read.kind == STREAM_LEASE_CLAIM)
		get_claim(&in, has_host, &read.claim);
	if (cbor_end(&in) != OK)
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}

/* ---- answers ---- */

void claimed_record_put(struct buffer *items, const struct claimed_record *record)
{
	cbor_put_array(items, RECORD_FIELDS);
	cbor_put_uint(items, record->offset);
	cbor_put_uint(items, record->attempts);
	cbor_put_bool(items, record->is_again);
	cbor_put_int(items, record->produced);
	cbor_put_bytes(items, record->origin);
	cbor_put_bytes(items, record->content);
}

bool claimed_record_next(struct bytes *items, struct claimed_record *out)
{
	struct cbor in;

	cbor_init_array(&in, *items, RECORD_FIELDS);
	out->offset = cbor_uint(&in);
	out->attempts = cbor_uint_up_to(&in, UINT32_MAX);
	out->is_again = cbor_bool(&in);
	out->produced = (msec)cbor_uint_up_to(&in, INT64_MAX);
	out->origin = cbor_bytes(&in);
	out->content = cbor_bytes(&in);
	if (in.failed || !stamp_origin_is_valid(out->origin))
		return false;
	*items = bytes_of(items->data + in.at, items->size - in.at);
	return true;
}

void stream_lease_answer_encode(const struct stream_lease_answer *answer, struct buffer *out)
{
	cbor_put_array(out, ANSWER_FIELDS);
	cbor_put_uint(out, answer->verdict);
	cbor_put_uint(out, answer->run);
	cbor_put_uint(out, answer->epoch);
	cbor_put_int(out, answer->waited);
	cbor_put_uint(out, answer->count);
	cbor_put_bytes(out, answer->items);
}

static bool has_valid_items(const struct stream_lease_answer *answer, const struct stream_lease_request *request)
{
	struct bytes rest = answer->items;
	struct claimed_record record;
	uint64_t count = 0;

	if (answer->verdict != STREAM_LEASE_ANSWERED || request->kind == STREAM_LEASE_CANCEL)
		return answer->count == 0 && rest.size == 0;
	if (request->kind == STREAM_LEASE_CLAIM) {
		while (claimed_record_next(&rest, &record))
			count++;
		return rest.size == 0 && count == answer->count && count <= request->claim.count;
	}
	while (count < rest.size && rest.data[count] <= STREAM_LEASE_FINISHED)
		count++;
	return count == rest.size && count == answer->count && count == request->leases.size / STREAM_LEASE_SIZE;
}

enum error stream_lease_answer_decode(struct bytes encoded, const struct stream_lease_request *request,
	struct stream_lease_answer *out)
{
	struct stream_lease_answer read;
	struct cbor in;

	cbor_init_array(&in, encoded, ANSWER_FIELDS);
	read.verdict = (enum stream_lease_verdict)cbor_uint_up_to(&in, STREAM_LEASE_PAST_END);
	read.run = cbor_uint(&in);
	read.epoch = cbor_uint(&in);
	read.waited = (msec)cbor_uint_up_to(&in, TIME_MAX);
	read.count = cbor_uint(&in);
	read.items = cbor_bytes(&in);
	if (cbor_end(&in) != OK || !has_valid_items(&read, request))
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}

enum idle_reason stream_lease_answer_reason(const struct stream_lease_answer *answer)
{
	return answer->run <= IDLE_ON_HOLD ? (enum idle_reason)answer->run : IDLE_UNKNOWN;
}

bool stream_lease_result(const struct stream_lease_request *request, const struct stream_lease_answer *answer, size_t n,
	bool was_resent, enum stream_lease_outcome *out)
{
	enum stream_lease_outcome outcome = n < answer->items.size ? answer->items.data[n] : STREAM_LEASE_LOST;
	bool is_applied = outcome == STREAM_LEASE_APPLIED || (outcome == STREAM_LEASE_FINISHED && was_resent);

	*out = is_applied ? STREAM_LEASE_APPLIED : STREAM_LEASE_LOST;
	return is_applied || !was_resent || request->kind == STREAM_LEASE_RENEW || request->kind == STREAM_LEASE_ACK;
}
