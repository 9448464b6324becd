/* group_operation.c - see group_operation.h. */
#include "streams/ledger/group_operation.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/minmax.h"
#include "core/base/search.h"
#include "core/wire/cbor.h"
#include "mesh/discovery/card.h"
#include "streams/ledger/stage_wire.h"

#define OPERATION_FIELDS 10
#define RESULT_FIELDS 6
#define RECEIPT_FIELDS 3

static size_t offset_count(const struct group_operation *operation)
{
	return operation->offsets.size / sizeof(uint64_t);
}

static uint64_t offset_at(const struct group_operation *operation, size_t n)
{
	return bytes_get_be64(operation->offsets.data + n * sizeof(uint64_t));
}

static int compare_offsets(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(uint64_t));
}

void group_operation_sort_offsets(struct buffer *offsets)
{
	const size_t size = sizeof(uint64_t);
	size_t last = 0;

	if (offsets->size == 0)
		return;
	qsort(offsets->data, offsets->size / size, size, compare_offsets);
	for (size_t at = size; at < offsets->size; at += size) {
		last += compare_offsets(offsets->data + last, offsets->data + at) != 0 ? size : 0;
		memmove(offsets->data + last, offsets->data + at, size);
	}
	offsets->size = last + size;
}

bool group_operation_selects(const struct group_operation *operation, uint64_t offset)
{
	size_t low = 0, high = offset_count(operation);

	SEARCH_FIRST(low, high, middle, offset_at(operation, middle) < offset);
	return operation->is_for_all || (low < offset_count(operation) && offset_at(operation, low) == offset);
}

struct retry_policy group_operation_edit_policy(const struct group_operation *edit, struct retry_policy present)
{
	if (edit->flags & OPERATION_CLEARS_ATTEMPTS)
		present.attempts = 0;
	if (edit->flags & OPERATION_CLEARS_BACKOFF)
		present.backoff = (struct backoff_range){0, 0};
	return retry_policy_merge(edit->retry, present);
}

enum error group_result_error(const struct group_result *result, bool was_resent)
{
	if (result->verdict == OPERATION_MALFORMED)
		return ERROR_MALFORMED;
	return result->verdict == OPERATION_OUTDATED && was_resent ? ERROR_INDETERMINATE : OK;
}

/* ---- encodings ---- */

void group_operation_encode(const struct group_operation *operation, struct buffer *out)
{
	cbor_put_array(out, OPERATION_FIELDS + (operation->target.size > 0));
	cbor_put_uint(out, operation->kind);
	cbor_put_id(out, &operation->group);
	cbor_put_uint(out, operation->after);
	cbor_put_uint(out, operation->offset);
	cbor_put_bool(out, operation->is_for_all);
	cbor_put_bytes(out, operation->offsets);
	cbor_put_uint(out, operation->retry.attempts);
	cbor_put_int(out, operation->retry.backoff.first);
	cbor_put_int(out, operation->retry.backoff.last);
	cbor_put_uint(out, operation->flags);
	if (operation->target.size > 0)
		cbor_put_bytes(out, operation->target);
}

static bool has_valid_offsets(const struct group_operation *operation)
{
	for (size_t i = 1; i < offset_count(operation); i++)
		if (offset_at(operation, i - 1) >= offset_at(operation, i))
			return false;
	return operation->offsets.size % sizeof(uint64_t) == 0 && offset_count(operation) <= GROUP_OFFSETS_MAX;
}

bool group_operation_takes_policy(struct retry_policy retry)
{
	return (retry.attempts < UINT32_MAX || retry.attempts == RETRY_UNLIMITED) &&
		((retry.backoff.first == 0 && retry.backoff.last == 0) || backoff_range_is_valid(retry.backoff));
}

enum error group_operation_decode(struct bytes encoded, struct group_operation *out)
{
	struct group_operation read;
	struct cbor in;
	size_t fields = cbor_init_list(&in, encoded, OPERATION_FIELDS + 1);

	read.kind = (enum group_operation_kind)cbor_uint_up_to(&in, OPERATION_END_LEASES);
	read.group = cbor_id(&in);
	read.after = cbor_uint(&in);
	read.offset = cbor_uint(&in);
	read.is_for_all = cbor_bool(&in);
	read.offsets = cbor_bytes(&in);
	read.retry.attempts = cbor_uint(&in);
	read.retry.backoff.first = (msec)cbor_uint_up_to(&in, RETRY_DELAY_MAX);
	read.retry.backoff.last = (msec)cbor_uint_up_to(&in, RETRY_DELAY_MAX);
	read.flags = (unsigned)cbor_uint_up_to(&in, OPERATION_FLAGS);
	read.target = fields > OPERATION_FIELDS ? cbor_bytes(&in) : bytes_of(NULL, 0);
	if (cbor_end(&in) != OK || fields < OPERATION_FIELDS || read.kind < OPERATION_INSPECT || !has_valid_offsets(&read) ||
		!group_operation_takes_policy(read.retry) || (fields > OPERATION_FIELDS && !stage_target_is_valid(read.target)))
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}

void group_result_encode(const struct group_result *result, struct buffer *out)
{
	struct bytes hosts = bytes_of_text(result->hosts);

	cbor_put_array(out, RESULT_FIELDS + (hosts.size > 0));
	cbor_put_uint(out, result->verdict);
	cbor_put_uint(out, result->records);
	cbor_put_uint(out, result->lost);
	cbor_put_uint(out, result->running);
	cbor_put_bool(out, result->is_on_hold);
	cbor_put_uint(out, result->lost_members);
	if (hosts.size > 0)
		cbor_put_text(out, hosts);
}

enum error group_result_decode(struct bytes encoded, struct group_result *out)
{
	struct group_result read = {.records = 0};
	struct cbor in;
	size_t fields = cbor_init_list(&in, encoded, RESULT_FIELDS + 1);

	read.verdict = (enum group_verdict)cbor_uint_up_to(&in, OPERATION_FOLLOWS_MARK);
	read.records = cbor_uint(&in);
	read.lost = cbor_uint(&in);
	read.running = cbor_uint(&in);
	read.is_on_hold = cbor_bool(&in);
	read.lost_members = cbor_uint(&in);
	struct bytes hosts = fields > RESULT_FIELDS ? cbor_text(&in) : bytes_of_text("");

	if (cbor_end(&in) != OK || fields < RESULT_FIELDS || hosts.size >= sizeof read.hosts ||
		(fields > RESULT_FIELDS && !card_is_name(hosts)))
		return ERROR_MALFORMED;
	memcpy(read.hosts, hosts.data, hosts.size);
	*out = read;
	return OK;
}

/* ---- receipts ---- */

struct receipts {
	uint64_t count;
	size_t kept;
	struct {
		uint64_t request, records, lost;
	} receipt[GROUP_RECEIPTS_MAX];
};

static struct receipts decode_receipts(struct bytes encoded)
{
	struct receipts read;
	struct cbor in;

	read.kept = cbor_init_list(&in, encoded, 1 + RECEIPT_FIELDS * GROUP_RECEIPTS_MAX) / RECEIPT_FIELDS;
	read.count = cbor_uint_up_to(&in, INT64_MAX);
	for (size_t i = 0; i < read.kept; i++) {
		read.receipt[i].request = cbor_uint(&in);
		read.receipt[i].records = cbor_uint(&in);
		read.receipt[i].lost = cbor_uint(&in);
	}
	return cbor_end(&in) == OK ? read : (struct receipts){.count = 0};
}

uint64_t group_receipts_count(struct bytes receipts)
{
	return decode_receipts(receipts).count;
}

bool group_receipts_find(struct bytes receipts, uint64_t request, uint64_t after, struct group_result *out)
{
	const struct receipts all = decode_receipts(receipts);

	for (size_t i = 0; i < all.kept; i++) {
		if (all.receipt[i].request == request) {
			*out = (struct group_result){.records = all.receipt[i].records, .lost = all.receipt[i].lost};
			return true;
		}
	}
	*out = (struct group_result){.verdict = OPERATION_OUTDATED};
	return after > all.count || all.count - after > all.kept;
}

static void put_receipt(struct buffer *out, uint64_t request, uint64_t records, uint64_t lost)
{
	cbor_put_uint(out, request);
	cbor_put_uint(out, records);
	cbor_put_uint(out, lost);
}

void group_receipts_add(struct buffer *receipts, uint64_t request, const struct group_result *result)
{
	const struct receipts old = decode_receipts(buffer_bytes(receipts));
	size_t kept = u64_min(old.kept, GROUP_RECEIPTS_MAX - 1);

	buffer_clear(receipts);
	cbor_put_array(receipts, 1 + RECEIPT_FIELDS * (kept + 1));
	cbor_put_uint(receipts, old.count + 1);
	put_receipt(receipts, request, result->records, result->lost);
	for (size_t i = 0; i < kept; i++)
		put_receipt(receipts, old.receipt[i].request, old.receipt[i].records, old.receipt[i].lost);
}
