/*
 * lock_record.c - see lock_record.h.
 */
#include "stores/locks/lock_record.h"

#include "stores/locks/lock_state.h"
#include "core/wire/cbor.h"

#define VERSION 1
#define FIELDS 10

void lock_record_fini(struct lock_record *record)
{
	lock_carryover_fini(&record->owed);
	*record = (struct lock_record){0};
}

void lock_record_encode(const struct lock_record *record, struct buffer *out)
{
	struct bytes rest = buffer_bytes(&record->owed.endless), name;
	struct buffer body = {0};
	size_t names = 0;
	struct id checksum;

	while (cbor_bytes_next(&rest, &name))
		names++;
	cbor_put_array(&body, FIELDS);
	cbor_put_uint(&body, VERSION);
	cbor_put_id(&body, &record->peer);
	cbor_put_id(&body, &record->lineage);
	cbor_put_bool(&body, record->is_founder);
	cbor_put_bool(&body, record->is_named);
	cbor_put_bool(&body, record->has_left);
	cbor_put_bool(&body, record->owed.has_holder);
	cbor_put_uint(&body, record->owed.token);
	cbor_put_uint(&body, record->owed.grace);
	cbor_put_array(&body, names);
	buffer_append(&body, buffer_bytes(&record->owed.endless));
	checksum = id_hash(buffer_bytes(&body));
	buffer_append(out, buffer_bytes(&body));
	buffer_append(out, bytes_of(checksum.byte, ID_SIZE));
	buffer_fini(&body);
}

static void get_owed(struct cbor *in, struct lock_carryover *out)
{
	size_t names;

	out->has_holder = cbor_bool(in);
	out->token = cbor_uint(in);
	out->grace = cbor_uint_up_to(in, LOCK_ENDLESS - 1);
	names = cbor_array(in, LOCK_QUEUE_MAX);
	for (size_t i = 0; i < names; i++) {
		struct bytes name = cbor_bytes(in);

		if (name.size > LOCK_NAME_MAX)
			cbor_fail(in);
		else
			cbor_put_bytes(&out->endless, name);
	}
}

enum error lock_record_decode(struct bytes encoded, struct lock_record *out)
{
	struct lock_record read = {0};
	struct bytes body;
	struct id checksum;
	struct cbor in;

	if (encoded.size <= ID_SIZE)
		return ERROR_MALFORMED;
	body = bytes_of(encoded.data, encoded.size - ID_SIZE);
	checksum = id_hash(body);
	if (!bytes_equal(bytes_of(checksum.byte, ID_SIZE), bytes_of(body.data + body.size, ID_SIZE)))
		return ERROR_MALFORMED;
	cbor_init_array(&in, body, FIELDS);
	if (cbor_uint(&in) != VERSION)
		cbor_fail(&in);
	read.peer = cbor_id(&in);
	read.lineage = cbor_id(&in);
	read.is_founder = cbor_bool(&in);
	read.is_named = cbor_bool(&in);
	read.has_left = cbor_bool(&in);
	get_owed(&in, &read.owed);
	if (cbor_end(&in) != OK) {
		lock_record_fini(&read);
		return ERROR_MALFORMED;
	}
	*out = read;
	return OK;
}
