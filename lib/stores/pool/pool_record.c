/* pool_record.c - see pool_record.h. */
#include "stores/pool/pool_record.h"

#include <string.h>

#include "core/base/text.h"
#include "core/wire/cbor.h"
#include "stores/collections/collection.h"

#define SPEC_FIELDS 11
#define RECORD_FIELDS 5
#define HOST_FIELDS 6

static void get_text(struct cbor *in, char *out, size_t size)
{
	struct bytes text = cbor_text(in);

	if (text.size >= size || !text_is_printable(text))
		cbor_fail(in);
	else
		*bytes_move_to(&text, (uint8_t *)out) = '\0';
}

void pool_spec_put(struct buffer *out, const struct pool_spec *spec)
{
	cbor_put_array(out, SPEC_FIELDS);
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
}

void pool_spec_get(struct cbor *in, struct pool_spec *out)
{
	*out = (struct pool_spec){0};
	cbor_array_of(in, SPEC_FIELDS);
	get_text(in, out->kind, sizeof out->kind);
	get_text(in, out->name, sizeof out->name);
	get_text(in, out->types, sizeof out->types);
	out->capacity = cbor_uint(in);
	out->quota = cbor_uint(in);
	out->timing = (enum pool_timing)cbor_uint_up_to(in, TIMING_WAN);
	out->keep_bytes = cbor_uint(in);
	out->keep_age = (msec)cbor_uint_up_to(in, MSEC_NEVER);
	out->attempts = cbor_uint(in);
	out->replicas = (uint8_t)cbor_uint_up_to(in, POOL_REPLICAS_MAX);
	get_text(in, out->tag, sizeof out->tag);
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

bool pool_spec_same_name(const struct pool_spec *a, const struct pool_spec *b)
{
	return strcmp(a->name, b->name) == 0 && strcmp(a->kind, b->kind) == 0;
}

const char *pool_spec_difference(const struct pool_spec *wanted, const struct pool_spec *present)
{
	if (strcmp(wanted->types, present->types) != 0)
		return "types";
	if (wanted->capacity != present->capacity)
		return "capacity";
	if (wanted->quota != present->quota)
		return "quota";
	if (wanted->timing != present->timing)
		return wanted->timing == TIMING_LAN || present->timing == TIMING_LAN ? "lan" : "wan";
	if (wanted->keep_bytes != present->keep_bytes || wanted->keep_age != present->keep_age)
		return "keep";
	if (wanted->attempts != present->attempts)
		return "retry";
	if (wanted->replicas != 0 && wanted->replicas != present->replicas)
		return "replicas";
	return strcmp(wanted->tag, present->tag) != 0 ? "on" : NULL;
}

void pool_record_encode(const struct pool_record *record, struct buffer *out)
{
	cbor_put_array(out, RECORD_FIELDS + record->is_adopted);
	cbor_put_uint(out, record->generation);
	pool_spec_put(out, &record->spec);
	cbor_put_uint(out, record->phase);
	cbor_put_uint(out, (uint64_t)record->changed_at);
	cbor_put_array(out, record->hosts);
	for (const struct pool_host *host = record->host; host < record->host + record->hosts; host++) {
		cbor_put_array(out, HOST_FIELDS + record->is_adopted);
		cbor_put_id(out, &host->peer);
		cbor_put_text(out, bytes_of_text(host->name));
		cbor_put_uint(out, host->run);
		cbor_put_uint(out, host->state);
		cbor_put_uint(out, host->voters.digest);
		cbor_put_uint(out, host->voters.count);
		if (record->is_adopted)
			cbor_put_uint(out, host->line);
	}
	if (record->is_adopted)
		cbor_put_bool(out, true);
}

enum error pool_record_decode(struct bytes encoded, struct pool_record *out)
{
	struct cbor in;

	*out = (struct pool_record){0};
	out->is_adopted = cbor_init_list(&in, encoded, RECORD_FIELDS + 1) > RECORD_FIELDS;
	out->generation = cbor_uint(&in);
	pool_spec_get(&in, &out->spec);
	out->phase = (enum pool_phase)cbor_uint_up_to(&in, POOL_DESTROYING);
	out->changed_at = (msec)cbor_uint_up_to(&in, INT64_MAX / 2);
	out->hosts = cbor_array(&in, POOL_HOSTS_MAX);
	for (struct pool_host *host = out->host; host < out->host + out->hosts; host++) {
		cbor_array_of(&in, HOST_FIELDS + out->is_adopted);
		host->peer = cbor_id(&in);
		get_text(&in, host->name, sizeof host->name);
		host->run = cbor_uint(&in);
		host->state = (enum pool_host_state)cbor_uint_up_to(&in, POOL_HOST_LEAVING);
		host->voters.digest = cbor_uint(&in);
		host->voters.count = (uint8_t)cbor_uint_up_to(&in, VOTERS_MAX);
		if (out->is_adopted)
			host->line = (enum pool_line)cbor_uint_up_to(&in, LINE_IN_FORCE);
	}
	if (out->is_adopted && !cbor_bool(&in))
		cbor_fail(&in);
	if (cbor_end(&in) != OK || out->generation == 0 || out->spec.replicas == 0 || !pool_spec_is_valid(&out->spec))
		return ERROR_MALFORMED;
	return OK;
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

static size_t count_agreeing(const struct pool_record *record, struct pool_voters voters)
{
	size_t count = 0;

	for (size_t i = 0; i < record->hosts; i++)
		count += record->host[i].state == POOL_HOST_DELETED && record->host[i].voters.digest == voters.digest;
	return count;
}

/* If a majority of some voters had those as its last configuration, no later one was committed, and none can be. */
bool pool_record_is_destroyed(const struct pool_record *record)
{
	size_t listed = 0;

	for (const struct pool_host *host = record->host; host < record->host + record->hosts; host++) {
		if (host->voters.count > 0 && count_agreeing(record, host->voters) > host->voters.count / 2U)
			return true;
		listed += host->state != POOL_HOST_REMOVED && host->state != POOL_HOST_DELETED;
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
