/* stream_query.c - see stream_query.h. */
#include "streams/replica/stream_query.h"

#include "consensus/state/settings_wire.h"
#include "core/wire/cbor.h"

struct stream_query stream_query_offset_at(msec age, msec date)
{
	struct stream_query query = {.kind = STREAM_QUERY_OFFSET_AT, .number = (uint64_t)age};

	bytes_put_be64(query.id.byte, (uint64_t)date);
	return query;
}

struct stream_query stream_query_start_at(msec age, msec date)
{
	struct stream_query query = stream_query_offset_at(age, date);

	query.id.byte[8] = 1;
	return query;
}

bool stream_query_is_for_reader(const struct stream_query *query)
{
	return query->id.byte[8] == 1;
}

msec stream_query_date(const struct stream_query *query)
{
	return (msec)(bytes_get_be64(query->id.byte) & INT64_MAX / 2);
}

struct stream_query stream_query_records(uint64_t offset, struct page_limit limit)
{
	struct stream_query query = {.kind = STREAM_QUERY_RECORDS, .number = offset};

	bytes_put_be32(query.id.byte + 8, limit.records);
	bytes_put_be32(query.id.byte + 12, limit.size);
	return query;
}

struct page_limit stream_query_page_limit(const struct stream_query *query)
{
	return (struct page_limit){.size = bytes_get_be32(query->id.byte + 12), .records = bytes_get_be32(query->id.byte + 8)};
}

void stream_query_encode(const struct stream_query *query, struct buffer *out)
{
	cbor_put_array(out, 3);
	cbor_put_uint(out, query->kind);
	cbor_put_id(out, &query->id);
	cbor_put_uint(out, query->number);
}

enum error stream_query_decode(struct bytes encoded, struct stream_query *out)
{
	struct stream_query read;
	struct cbor in;

	cbor_init_array(&in, encoded, 3);
	read.kind = (enum stream_query_kind)cbor_uint_up_to(&in, STREAM_QUERY_MARKS);
	read.id = cbor_id(&in);
	read.number = cbor_uint_up_to(&in, MSEC_NEVER);
	if (cbor_end(&in) != OK || read.kind < STREAM_QUERY_INFO)
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}

bool stream_query_needs_read(struct bytes encoded)
{
	struct stream_query query;

	return encoded.size > 0 && !settings_is_query(encoded) &&
		(stream_query_decode(encoded, &query) != OK ||
			(query.kind != STREAM_QUERY_INFO && query.kind != STREAM_QUERY_MARKS));
}

void stream_info_encode(const struct stream_info *info, struct buffer *out)
{
	cbor_put_array(out, 8);
	cbor_put_uint(out, info->first);
	cbor_put_uint(out, info->next);
	cbor_put_uint(out, info->bytes);
	cbor_put_uint(out, info->publishers);
	cbor_put_uint(out, info->groups);
	stream_retention_put(out, info->retention);
	cbor_put_uint(out, info->intake);
	stream_runs_put(out, info->run, info->runs);
}

enum error stream_info_decode(struct bytes encoded, struct stream_info *out)
{
	struct cbor in;

	cbor_init_array(&in, encoded, 8);
	out->first = cbor_uint(&in);
	out->next = cbor_uint_up_to(&in, STREAM_NUMBER_MAX);
	out->bytes = cbor_uint(&in);
	out->publishers = cbor_uint(&in);
	out->groups = cbor_uint(&in);
	out->retention = stream_retention_get(&in);
	out->intake = (enum stream_intake)cbor_uint_up_to(&in, STREAM_IS_RESTORING);
	out->runs = stream_runs_get(&in, out->run);
	return out->first <= out->next ? cbor_end(&in) : ERROR_MALFORMED;
}

void stream_checkpoint_encode(const struct stream_checkpoint *checkpoint, struct buffer *out)
{
	cbor_put_array(out, 3);
	cbor_put_id(out, &checkpoint->name);
	cbor_put_uint(out, checkpoint->version);
	cbor_put_bytes(out, checkpoint->bytes);
}

enum error stream_checkpoint_decode(struct bytes encoded, struct stream_checkpoint *out)
{
	struct stream_checkpoint read;
	struct cbor in;

	cbor_init_array(&in, encoded, 3);
	read.name = cbor_id(&in);
	read.version = cbor_uint(&in);
	read.bytes = cbor_bytes(&in);
	if (cbor_end(&in) != OK || read.version == 0 || read.bytes.size == 0 || read.bytes.size > STREAM_CHECKPOINT_MAX)
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}
