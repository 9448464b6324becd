/* pool_record.c - see pool_record.h. */
#include "stores/pool/pool_record.h"

#include <string.h>

#include "core/base/text.h"
#include "core/wire/fields.h"
#include "stores/collections/collection.h"
#include "stores/pool/pool_settings.h"

#define SPEC_FIELDS 11U
#define RECORD_FIELDS 5U
#define HOST_FIELDS 6U
#define DIGEST_UNFOUNDED 1

static const struct field_row spec_fields[] = {
	FIELD_NUMBER(1, struct pool_spec, retry.attempts, RETRY_UNLIMITED),
	FIELD_NUMBER(2, struct pool_spec, retry.backoff.first, RETRY_DELAY_MAX),
	FIELD_NUMBER(3, struct pool_spec, retry.backoff.last, RETRY_DELAY_MAX),
	FIELD_NUMBER(10, struct pool_spec, deletes_finished, 1),
	FIELD_NUMBER(11, struct pool_spec, keep_done, SETTING_KEEP_DONE_MAX),
	FIELD_NUMBER(12, struct pool_spec, dedup, SETTING_DEDUP_MAX),
	FIELDS_END,
};

static const struct field_row host_fields[] = {
	FIELD_NUMBER(1, struct pool_host, is_released, 1),
	FIELDS_END,
};

static const struct field_row record_fields[] = {
	FIELD_NUMBER(1, struct pool_record, destruction, DESTRUCTION_OF_UNUSED),
	FIELD_BYTES(10, struct pool_record, history),
	FIELD_NUMBER(11, struct pool_record, index, UINT64_MAX),
	FIELD_NUMBER(12, struct pool_record, capacity, UINT64_MAX),
	FIELD_NUMBER(20, struct pool_record, has_default_replicas, 1),
	FIELD_BYTES(21, struct pool_record, heir),
	FIELD_BYTES(22, struct pool_record, heir_leader),
	FIELDS_END,
};

static void get_text(struct cbor *in, char *out, size_t size)
{
	struct bytes text = cbor_text(in);

	if (text.size >= size || !text_is_printable(text))
		cbor_fail(in);
	else
		*bytes_move_to(&text, (uint8_t *)out) = '\0';
}

bool pool_spec_has_fields(const struct pool_spec *spec)
{
	return fields_are_set(spec_fields, spec);
}

void pool_spec_put(struct buffer *out, const struct pool_spec *spec)
{
	cbor_put_array(out, SPEC_FIELDS + fields_are_set(spec_fields, spec));
	cbor_put_text(out, bytes_of_text(spec->kind));
	cbor_put_text(out, bytes_of_text(spec->name));
	cbor_put_text(out, bytes_of_text(spec->types));
	cbor_put_uint(out, spec->capacity);
	cbor_put_uint(out, spec->quota);
	cbor_put_uint(out, spec->timing);
	cbor_put_uint(out, spec->keep_bytes);
	cbor_put_uint(out, (uint64_t)spec->keep_age);
	cbor_put_uint(out, spec->attempts);
	cbor_put_uint(out, spec->replicas);
	cbor_put_text(out, bytes_of_text(spec->tag));
	fields_put(out, spec_fields, spec);
}

void pool_spec_get(struct cbor *in, struct pool_spec *out)
{
	size_t left = cbor_array(in, SPEC_FIELDS + 1) - SPEC_FIELDS;

	*out = (struct pool_spec){0};
	get_text(in, out->kind, sizeof out->kind);
	get_text(in, out->name, sizeof out->name);
	get_text(in, out->types, sizeof out->types);
	out->capacity = cbor_uint(in);
	out->quota = cbor_uint(in);
	out->timing = (enum store_timing)cbor_uint_up_to(in, STORE_TIMING_WAN);
	out->keep_bytes = cbor_uint(in);
	out->keep_age = (msec)cbor_uint_up_to(in, MSEC_NEVER);
	out->attempts = cbor_uint(in);
	out->replicas = (uint8_t)cbor_uint_up_to(in, POOL_REPLICAS_MAX);
	get_text(in, out->tag, sizeof out->tag);
	fields_get(in, left, spec_fields, out);
}

static bool has_valid_options(const struct pool_spec *spec)
{
	struct collection_shape shape = {0};
	struct id id;

	if (strcmp(spec->kind, "stream") == 0)
		return id_from_text(spec->name, &id) == OK && spec->types[0] == '\0' && spec->capacity == 0 &&
			spec->keep_bytes > 0 && spec->keep_age > 0 && spec->attempts > 0;
	return collection_kind_from_name(bytes_of_text(spec->kind), &shape.kind) == OK &&
		collection_types_from_text(bytes_of_text(spec->types), &shape) == OK &&
		(spec->capacity == 0 || shape.kind == COLLECTION_PQUEUE);
}

bool pool_spec_is_valid(const struct pool_spec *spec)
{
	return spec->name[0] != '\0' && !strchr(spec->name, ' ') && (spec->replicas == 0 || spec->replicas % 2 == 1) &&
		has_valid_options(spec);
}

struct id pool_spec_key(const struct pool_spec *spec)
{
	struct id kind = id_hash(bytes_of_text(spec->kind)), name;

	if (strcmp(spec->kind, "stream") != 0 || id_from_text(spec->name, &name) != OK)
		name = id_hash(bytes_of_text(spec->name));
	return id_derive(&kind, bytes_of(name.byte, ID_SIZE));
}

bool pool_spec_same_name(const struct pool_spec *a, const struct pool_spec *b)
{
	if (strcmp(a->kind, b->kind) != 0)
		return false;
	if (strlen(a->name) != 2 * ID_SIZE && strlen(b->name) != 2 * ID_SIZE) /* saves the hashes */
		return strcmp(a->name, b->name) == 0;
	const struct id first = pool_spec_key(a), second = pool_spec_key(b);

	return id_equal(&first, &second);
}

const char *pool_spec_difference(const struct pool_spec *wanted, const struct pool_spec *present)
{
	const struct store_settings a = pool_settings_from_spec(wanted), b = pool_settings_from_spec(present);
	const uint32_t differences = store_settings_differences(&a, &b);

	return differences != 0 ? setting_rows[__builtin_ctz(differences)].name : NULL;
}

void pool_record_encode(const struct pool_record *record, struct buffer *out)
{
	cbor_put_array(out, RECORD_FIELDS + record->is_adopted + fields_are_set(record_fields, record));
	cbor_put_uint(out, record->generation);
	pool_spec_put(out, &record->spec);
	cbor_put_uint(out, record->phase);
	cbor_put_uint(out, (uint64_t)record->changed_at);
	cbor_put_array(out, record->hosts);
	for (const struct pool_host *host = record->host; host < record->host + record->hosts; host++) {
		cbor_put_array(out, HOST_FIELDS + record->is_adopted + fields_are_set(host_fields, host));
		cbor_put_id(out, &host->peer);
		cbor_put_text(out, bytes_of_text(host->name));
		cbor_put_uint(out, host->run);
		cbor_put_uint(out, host->state);
		cbor_put_uint(out, host->voters.digest);
		cbor_put_uint(out, host->voters.count);
		if (record->is_adopted)
			cbor_put_uint(out, host->line);
		fields_put(out, host_fields, host);
	}
	if (record->is_adopted)
		cbor_put_bool(out, true);
	fields_put(out, record_fields, record);
}

/* Returns whether the host has the item `line`. */
static bool get_host(struct cbor *in, struct pool_host *host)
{
	size_t left = cbor_array(in, HOST_FIELDS + 2) - HOST_FIELDS;

	host->peer = cbor_id(in);
	get_text(in, host->name, sizeof host->name);
	host->run = cbor_uint(in);
	host->state = (enum pool_host_state)cbor_uint_up_to(in, POOL_HOST_LEAVING);
	host->voters.digest = cbor_uint(in);
	host->voters.count = (uint8_t)cbor_uint_up_to(in, VOTERS_MAX);
	bool has_line = left > 0 && cbor_peek(in) == CBOR_UINT;

	if (has_line)
		host->line = (enum pool_line)cbor_uint_up_to(in, LINE_IN_FORCE);
	fields_get(in, left - has_line, host_fields, host);
	return has_line;
}

enum error pool_record_decode(struct bytes encoded, struct pool_record *out)
{
	struct cbor in;
	size_t left = cbor_init_list(&in, encoded, RECORD_FIELDS + 2) - RECORD_FIELDS, lines = 0;

	*out = (struct pool_record){0};
	out->generation = cbor_uint(&in);
	pool_spec_get(&in, &out->spec);
	out->phase = (enum pool_phase)cbor_uint_up_to(&in, POOL_DESTROYING);
	out->changed_at = (msec)cbor_uint_up_to(&in, INT64_MAX / 2);
	out->hosts = cbor_array(&in, POOL_HOSTS_MAX);
	for (size_t i = 0; i < out->hosts; i++)
		lines += get_host(&in, &out->host[i]);
	out->is_adopted = left > 0 && cbor_peek(&in) == CBOR_BOOL;
	if (out->is_adopted ? !cbor_bool(&in) || lines < out->hosts : lines > 0)
		cbor_fail(&in);
	fields_get(&in, left - out->is_adopted, record_fields, out);
	if (cbor_end(&in) != OK || out->generation == 0 || out->spec.replicas == 0 || !pool_spec_is_valid(&out->spec))
		return ERROR_MALFORMED;
	return OK;
}

bool pool_record_has_fields(const struct pool_record *record)
{
	for (size_t i = 0; i < record->hosts; i++)
		if (fields_are_set(host_fields, &record->host[i]))
			return true;
	return fields_are_set(record_fields, record) || pool_spec_has_fields(&record->spec);
}

size_t pool_record_find(const struct pool_record *record, const struct id *peer)
{
	size_t at = 0;

	while (at < record->hosts && !id_equal(&record->host[at].peer, peer))
		at++;
	return at;
}

bool pool_host_stays(const struct pool_host *host)
{
	return host->state == POOL_HOST_LISTED || host->state == POOL_HOST_JOINING;
}

bool pool_host_is_awaited(const struct pool_host *host)
{
	return host->state != POOL_HOST_REMOVED && host->state != POOL_HOST_DELETED && !host->is_released;
}

size_t pool_record_count(const struct pool_record *record, enum pool_host_state state)
{
	size_t count = 0;

	for (size_t i = 0; i < record->hosts; i++)
		count += record->host[i].state == state;
	return count;
}

size_t pool_record_count_staying(const struct pool_record *record)
{
	return pool_record_count(record, POOL_HOST_LISTED) + pool_record_count(record, POOL_HOST_JOINING);
}

bool pool_host_has_line(const struct pool_host *host, enum pool_line at_least)
{
	return pool_host_stays(host) && host->line >= at_least;
}

bool pool_record_has_line(const struct pool_record *record, enum pool_line at_least)
{
	for (size_t i = 0; i < record->hosts; i++)
		if (pool_host_has_line(&record->host[i], at_least))
			return true;
	return false;
}

bool pool_record_is_moving(const struct pool_record *record)
{
	return record->hosts != record->spec.replicas || pool_record_count(record, POOL_HOST_LISTED) != record->hosts;
}

static bool are_all_founders(const struct pool_record *record, struct pool_voters voters)
{
	for (size_t i = 0; i < record->hosts; i++)
		if (record->host[i].run == 0)
			return false;
	return voters.count == record->hosts;
}

/* A founder without a history has stored no later voters than the first ones. */
static size_t count_agreeing(const struct pool_record *record, struct pool_voters voters)
{
	size_t count = 0;

	for (const struct pool_host *host = record->host; host < record->host + record->hosts; host++)
		count += host->state == POOL_HOST_DELETED &&
			(host->voters.digest == voters.digest ||
				(host->voters.digest == DIGEST_UNFOUNDED && are_all_founders(record, voters)));
	return count;
}

/* If a majority of some voters had those as its last configuration, no later one was committed, and none can be. */
bool pool_record_is_destroyed(const struct pool_record *record)
{
	size_t listed = 0;

	for (const struct pool_host *host = record->host; host < record->host + record->hosts; host++) {
		if (host->voters.count > 0 && count_agreeing(record, host->voters) > host->voters.count / 2U)
			return true;
		listed += pool_host_is_awaited(host);
	}
	return listed == 0;
}

struct pool_voters pool_voters_of(const struct configuration *latest, const struct member *self)
{
	struct buffer encoded = {0};

	if (!latest || configuration_is_joint(latest) || !configuration_has(latest, self))
		return (struct pool_voters){0};
	configuration_encode(latest, &encoded);
	struct id hash = id_hash(buffer_bytes(&encoded));

	buffer_fini(&encoded);
	return (struct pool_voters){bytes_get_be64(hash.byte), latest->incoming.count};
}

struct pool_voters pool_voters_unfounded(const struct pool_record *record)
{
	return (struct pool_voters){DIGEST_UNFOUNDED, (uint8_t)record->hosts};
}
