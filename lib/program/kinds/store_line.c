/*
 * store_line.c - see store_line.h.
 */
#include "program/kinds/store_line.h"

#include <string.h>

#include "program/host/participant_data.h"
#include "program/host/recover_records.h"
#include "program/locks/lock_bootstrap.h"
#include "program/values/values.h"
#include "program/verbs/shape_text.h"
#include "consensus/state/log_state.h"
#include "core/base/memory.h"
#include "io/keys/key.h"
#include "mesh/access/host_certificate.h"
#include "mesh/discovery/group_name.h"
#include "stores/collections/lease.h"
#include "stores/pool/pool_request.h"
#include "stores/pool/pool_settings.h"
#include "streams/replica/stream_request.h"

/* ---- the kinds ---- */

static char *copy_optional(const char *text)
{
	return text ? memory_copy_text(text) : NULL;
}

static void describe_collection(struct store_line *line, const struct store_identity *identity)
{
	enum error error = collection_kind_from_name(bytes_of_text(line->kind), &line->shape.kind);
	struct buffer listed = {0};

	ASSERT(error == OK);
	line->key_path = copy_optional(identity->key_path);
	line->shape = collection_shape_of(line->shape.kind, identity->types, line->settings.capacity);
	(void)pool_settings_set_types(&line->settings, line->kind, identity->types);
	values_listed(&line->shape, bytes_of_text(line->name), &listed);
	buffer_append(&listed, bytes_of("\0", 1));
	line->listed = (char *)listed.data;
}

static void describe_log(struct store_line *line, const struct store_identity *identity)
{
	line->key_path = copy_optional(identity->key_path);
	line->machine = copy_optional(identity->machine);
	line->listed = memory_copy_text(line->name);
}

static void describe_stream(struct store_line *line, const struct store_identity *identity)
{
	line->listed = stream_member_listed(identity->name);
}

static void describe_registry(struct store_line *line, const struct store_identity *identity)
{
	(void)identity;
	line->listed = memory_copy_text(REGISTRY_KIND " " REGISTRY_NAME);
}

static struct state new_collection(void *line)
{
	return collection_new(&((const struct store_line *)line)->shape);
}

static struct state new_log(void *line)
{
	return log_state_named(((const struct store_line *)line)->machine);
}

static struct state new_stream(void *line)
{
	(void)line;
	return stream_state_new();
}

static struct state new_registry(void *line)
{
	(void)line;
	return registry_new();
}

/* Only members write records. A request needs the permission to serve its store. */
static bool allows_request(const struct host_certificate *certificate, struct bytes command)
{
	struct access_target target = {REGISTRY_KIND, REGISTRY_NAME};
	struct pool_request request;

	if (pool_request_decode(command, &request) != OK)
		return false;
	if (request.verb != POOL_REMOVE_HOST && request.verb != POOL_REBALANCE)
		target = (struct access_target){request.spec.kind, request.spec.name};
	return host_may(certificate, ACCESS_SERVE, &target);
}

static const struct group_permit registry_permit = {.allows_command = allows_request};
static const struct group_permit stream_permit = {.is_member_command = stream_command_needs_serve,
	.needs_read = stream_query_needs_read,
	.needs_work = stream_command_needs_work,
	.is_work_query = stream_request_is};

static const struct family_row {
	void (*describe)(struct store_line *line, const struct store_identity *identity);
	struct participant_options options;
} families[] = {
	[FAMILY_COLLECTION] = {describe_collection, {.state = new_collection, .tell_changes = true, .observers_read = true}},
	[FAMILY_LOG] = {describe_log, {.state = new_log, .tell_applied = true}},
	[FAMILY_STREAM] = {describe_stream,
		{.state = new_stream,
			.permit = &stream_permit,
			.check_survivor = recover_records_check,
			.observers_read = true}},
	[FAMILY_REGISTRY] = {describe_registry, {.state = new_registry, .permit = &registry_permit, .tell_applied = true}},
};

static const struct kind_row {
	const char *name;
	enum store_family family;
	msec lease_span;
} kinds[] = {
	{"map", FAMILY_COLLECTION, 0},
	{"vec", FAMILY_COLLECTION, 0},
	{"set", FAMILY_COLLECTION, 0},
	{"cell", FAMILY_COLLECTION, 0},
	{"once", FAMILY_COLLECTION, 0},
	{"pqueue", FAMILY_COLLECTION, LEASE_DURATION},
	{"group", FAMILY_LOG, 0},
	{STREAM_KIND, FAMILY_STREAM, 0},
	{REGISTRY_KIND, FAMILY_REGISTRY, 0},
};

/* ---- a line ---- */

struct store_line store_line_new(const struct store_identity *identity)
{
	size_t at = 0;

	while (strcmp(kinds[at].name, identity->kind) != 0) {
		at++;
		ASSERT(at < sizeof kinds / sizeof *kinds);
	}
	struct store_line line = {kinds[at].name, kinds[at].family, memory_copy_text(identity->name),
		.settings = store_settings_defaults(identity->kind), .generation = identity->generation,
		.lease_span = kinds[at].lease_span};

	store_settings_apply(&line.settings, &identity->settings);
	line.given = identity->settings.named;
	families[line.family].describe(&line, identity);
	return line;
}

static bool texts_equal(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

static bool commands_equal(char *const *a, char *const *b)
{
	for (; a && b && *a && texts_equal(*a, *b); a++, b++)
		continue;
	return a && b ? !*a && !*b : a == b;
}

bool store_line_equal(const struct store_line *a, const struct store_line *b)
{
	return strcmp(a->kind, b->kind) == 0 && strcmp(a->listed, b->listed) == 0 && texts_equal(a->key_path, b->key_path) &&
		a->keep.commands == b->keep.commands && a->keep.bytes == b->keep.bytes && a->expect == b->expect &&
		store_settings_equal(&a->settings, &b->settings) && a->preference == b->preference &&
		a->join_only == b->join_only && a->reluctance == b->reluctance && a->snapshot_every == b->snapshot_every &&
		texts_equal(a->machine, b->machine) && commands_equal(a->argv, b->argv) && texts_equal(a->rules, b->rules);
}

void store_line_fini(struct store_line *line)
{
	memory_free(line->name);
	memory_free(line->listed);
	memory_free(line->key_path);
	if (line->own_policy)
		ticket_policy_fini(line->own_policy);
	memory_free(line->own_policy);
	memory_free(line->rules);
	memory_free(line->machine);
	for (char **word = line->argv; word && *word; word++)
		memory_free(*word);
	memory_free(line->argv);
	*line = (struct store_line){0};
}

struct participant_options store_line_options(struct store_line *line)
{
	struct participant_options options = families[line->family].options;

	options.settings = &line->settings;
	options.self = line;
	options.kind = line->kind;
	options.name = line->name;
	options.listed = line->listed;
	options.key_path = line->key_path;
	options.policy = line->policy;
	options.timing = (enum store_timing)line->settings.timing;
	options.generation = line->generation;
	options.adoption = line->adoption;
	options.lease_span = line->lease_span;
	options.reluctance = line->reluctance;
	options.external = line->reader != LOG_HAS_NO_READER;
	options.has_machine = line->reader == LOG_HAS_MACHINE;
	options.quota = line->settings.quota;
	options.expect = line->expect;
	options.silent_peer = lock_bootstrap_silent_peer;
	options.preference = line->preference;
	options.join_only = line->join_only;
	return options;
}

bool store_line_group(struct store_line *line, const struct common *common, struct id *out)
{
	struct participant_options options = store_line_options(line);
	struct keypair pair;
	bool has_key = !line->key_path || key_load(line->key_path, &pair) == OK;

	memory_wipe(&pair, sizeof pair);
	if (has_key)
		*out = participant_group(common, &options);
	return has_key;
}
