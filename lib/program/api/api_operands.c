/*
 * api_operands.c - see api_operands.h.
 */
#include "program/api/api_operands.h"

#include <stdio.h>

#include "core/base/memory.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/sequence.h"
#include "streams/replica/stream_batch.h"
#include "streams/replica/stream_mark.h"
#include "stores/values/document.h"
#include "core/wire/cbor.h"
#include "program/verbs/job_text.h"

#define OPTION_TEXTS_MAX 5

/* ---- verbs ---- */

static enum type type_of(const struct collection_shape *shape, enum api_member member)
{
	switch ((int)member) {
	case API_PRIORITY:
		return shape->type[PART_PRIORITY];
	case API_KEY:
		return shape->type[PART_KEY];
	case API_VALUE:
	case API_FROM:
	case API_TO:
		return shape->type[PART_VALUE];
	case API_PREFIX:
	case API_RANGE:
		return TYPE_BYTES;
	default:
		return TYPE_F64; /* any number; the verb checks it */
	}
}

static bool add_text(struct api_operands *operands, enum api_member member, const struct api_value *value,
	struct api_error *error)
{
	struct buffer text = {0};
	bool is_valid = api_value_text(value, type_of(operands->call.shape, member), &text, error);

	operands->size[operands->count] = text.size;
	buffer_append(&text, bytes_of("", 1));
	operands->text[operands->count++] = (char *)text.data;
	return is_valid;
}

static bool read_time(const struct api_value *value, msec *out, struct api_error *error)
{
	struct buffer text = {0};

	(void)document_text(value->json, &text);
	buffer_append(&text, bytes_of("", 1));
	*out = job_text_read_time((const char *)text.data);
	buffer_fini(&text);
	return *out != 0 || api_fail(error, 400, "usage", "'%s' must be " JOB_TEXT_TIMES, value->name);
}

static bool read_options(const struct api_value member[API_MEMBERS], struct api_operands *operands, struct api_error *error)
{
	struct verb_options *options = &operands->options;
	size_t unused;
	const struct {
		enum api_member member;
		const char **text;
		size_t *size;
	} texts[OPTION_TEXTS_MAX] = {
		{API_FROM, &options->from, &options->from_size},
		{API_TO, &options->to, &options->to_size},
		{API_PREFIX, &options->prefix, &options->prefix_size},
		{API_BY, &options->value, &unused},
		{API_IF_REVISION, &options->revision.required, &unused},
	};

	*options = (struct verb_options){.form = VERB_JSON,
		.ttl = (msec)member[API_TTL].number,
		.delay = (msec)member[API_DELAY].number,
		.every = (msec)member[API_EVERY].number,
		.push = {.if_absent = member[API_IF_ABSENT].number,
			.replace = member[API_REPLACE].number,
			.evict = member[API_EVICT].number},
		.revision.is_shown = member[API_REVISIONS].number,
		.highest = member[API_MAX].number,
		.descending = member[API_DESC].number};
	for (size_t i = 0; i < OPTION_TEXTS_MAX; i++) {
		if (!member[texts[i].member].name)
			continue;
		if (!add_text(operands, texts[i].member, &member[texts[i].member], error))
			return false;
		*texts[i].text = operands->text[operands->count - 1];
		*texts[i].size = operands->size[operands->count - 1];
	}
	return true;
}

bool api_operands_read(const struct api_request *request, const struct collection_shape *shape, struct api_operands *out,
	struct api_error *error)
{
	const struct verb *verb = request->verb;
	struct api_value element = verb->repeats ? request->member[api_operand_member(verb, 0) + 1] : (struct api_value){0};
	size_t most = element.number + VERB_OPERANDS_MAX + OPTION_TEXTS_MAX;
	struct bytes rest = element.json;

	*out = (struct api_operands){.text = memory_new(most * sizeof *out->text),
		.size = memory_new(most * sizeof *out->size)};
	out->call = (struct verb_call){.shape = shape,
		.verb = verb,
		.options = &out->options,
		.operand = out->text,
		.operand_size = out->size};
	while (element.name && document_element(&rest, &element.json))
		if (!add_text(out, api_operand_member(verb, 0), &element, error))
			return false;
	for (size_t i = 0; !element.name && verb->spec[i] != '\0'; i++)
		if (!add_text(out, api_operand_member(verb, i), &request->member[api_operand_member(verb, i)], error))
			return false;
	out->call.count = out->count;
	return read_options(request->member, out, error) &&
		(!request->member[API_AT].name || read_time(&request->member[API_AT], &out->options.at, error));
}

void api_operands_fini(struct api_operands *operands)
{
	verb_fini(&operands->call);
	for (size_t i = 0; i < operands->count; i++)
		memory_free(operands->text[i]);
	memory_free(operands->text);
	memory_free(operands->size);
}

bool api_operands_part(const struct api_value *value, const struct collection_shape *shape, enum part part, struct buffer *out,
	struct api_error *error)
{
	char problem[VALUES_PROBLEM_SIZE];
	struct buffer text = {0};
	bool is_valid = api_value_text(value, shape->type[part], &text, error);

	if (is_valid && values_parse_part(part, shape->type[part], buffer_bytes(&text), out) != OK) {
		values_explain("", shape->type[part], buffer_bytes(&text), problem);
		is_valid = api_fail(error, 400, "operand", "the %s %s", value->name, problem);
	}
	buffer_fini(&text);
	return is_valid;
}

/* ---- batches ---- */

bool api_operands_prefix(const struct api_request *request, const struct collection_shape *shape, struct buffer *out,
	struct api_error *error)
{
	enum type type = shape->type[PART_KEY];

	if (type != TYPE_BYTES && type != TYPE_STR)
		return api_fail(error, 400, "usage", "'prefix' needs keys of type str or bytes, not %s", type_name(type));
	return api_value_text(&request->member[API_PREFIX], TYPE_BYTES, out, error) &&
		(out->size > 0 || api_fail(error, 400, "usage", "'prefix' is empty; use clear to delete all keys"));
}

static bool add_key(const struct api_value *value, const struct collection_shape *shape, struct buffer *out,
	struct api_error *error)
{
	struct buffer key = {0};
	bool is_valid = api_operands_part(value, shape, PART_KEY, &key, error);

	sequence_put(out, buffer_bytes(&key));
	buffer_fini(&key);
	return is_valid;
}

bool api_operands_keys(const struct api_request *request, const struct collection_shape *shape, struct buffer *out,
	struct api_error *error)
{
	struct api_value element = request->member[API_KEYS];
	struct bytes rest = element.json;

	while (element.name && document_element(&rest, &element.json))
		if (!add_key(&element, shape, out, error))
			return false;
	return !request->member[API_KEY].name || add_key(&request->member[API_KEY], shape, out, error);
}

/* ---- transactions ---- */

static bool read_step_kind(struct bytes step, enum map_step_kind *kind, struct api_error *error)
{
	static const char *const names[] = {[MAP_STEP_IS] = "\"is\"",
		[MAP_STEP_HAS] = "\"has\"",
		[MAP_STEP_ABSENT] = "\"absent\"",
		[MAP_STEP_REVISION] = "\"revision\"",
		[MAP_STEP_PUT] = "\"put\"",
		[MAP_STEP_DELETE] = "\"del\""};
	bool follows_change = map_step_changes(*kind);
	struct bytes op;
	bool has_op = document_member(step, "op", &op);

	for (size_t i = 0; has_op && i < sizeof names / sizeof *names; i++) {
		if (!bytes_equal(op, bytes_of_text(names[i])))
			continue;
		*kind = (enum map_step_kind)i;
		return !follows_change || map_step_changes(*kind) ||
			api_fail(error, 400, "usage", "conditions must come before changes");
	}
	return api_fail(error, 400, "usage", "expected an object whose 'op' is one of: " API_STEP_OPS);
}

static bool add_step(struct bytes step, enum map_step_kind kind, const struct collection_shape *shape, struct buffer *steps,
	struct api_error *error)
{
	bool has_value = kind == MAP_STEP_IS || kind == MAP_STEP_PUT;
	struct api_form form = {.required = API_BIT(API_OP) | API_BIT(API_KEY) | (has_value ? API_BIT(API_VALUE) : 0) |
			(kind == MAP_STEP_REVISION ? API_BIT(API_REVISION) : 0)};
	struct api_value member[API_MEMBERS] = {{0}};
	struct buffer key = {0}, value = {0};
	bool is_valid = api_body_read(step, form, member, error) &&
		api_operands_part(&member[API_KEY], shape, PART_KEY, &key, error) &&
		(!has_value || api_operands_part(&member[API_VALUE], shape, PART_VALUE, &value, error));

	if (kind == MAP_STEP_REVISION)
		type_put_u64(member[API_REVISION].number, buffer_extend(&value, TYPE_NUMBER_SIZE));
	if (is_valid)
		map_step_put(steps, &(struct map_step){kind, buffer_bytes(&key), buffer_bytes(&value)});
	buffer_fini(&key);
	buffer_fini(&value);
	return is_valid;
}

bool api_operands_steps(const struct api_request *request, const struct collection_shape *shape, struct buffer *out,
	struct api_error *error)
{
	struct bytes rest = request->member[API_STEPS].json, step;
	enum map_step_kind kind = MAP_STEP_IS;
	struct api_error cause;

	for (size_t i = 0; document_element(&rest, &step); i++)
		if (!read_step_kind(step, &kind, &cause) || !add_step(step, kind, shape, out, &cause))
			return api_fail(error, cause.status, cause.word, "steps[%zu]: %s", i, cause.detail);
	return true;
}

/* ---- streams ---- */

static bool add_record(const struct api_value *value, struct buffer *out, struct api_error *error)
{
	struct buffer record = {0};
	bool is_valid = api_value_text(value, TYPE_BYTES, &record, error);

	cbor_put_buffer(out, &record);
	if (is_valid && out->size > STREAM_BATCH_MAX)
		return api_fail(error, value->encoding == API_IS_PLAIN ? 413 : 400, "too-large",
			"the records, with up to 5 bytes between each two, exceed the limit of %u bytes", STREAM_RECORD_MAX);
	return is_valid;
}

bool api_operands_records(const struct api_request *request, struct buffer *out, struct api_error *error)
{
	struct api_value element = request->member[API_RECORDS];
	struct bytes rest = element.json;

	if (!element.name)
		return add_record(&request->member[API_DATA], out, error);
	while (document_element(&rest, &element.json))
		if (!add_record(&element, out, error))
			return false;
	return true;
}

static bool read_ids(struct bytes field, struct bytes records, struct buffer *out, struct api_error *error)
{
	struct record_id_reader reader = {.field = field};
	char fault[RECORD_ID_TEXT_SIZE];

	(void)record_id_read(&reader, records, out);
	if (reader.fault != RECORD_ID_OK) {
		record_id_describe(&reader, fault);
		return api_fail(error, 400, "record-id", "%s", fault);
	}
	return records.size + (reader.count - 1) * RECORD_ID_COST <= STREAM_BATCH_MAX ||
		api_fail(error, 400, "too-large", "the records, with %d bytes for each id, exceed the limit of %u bytes",
			RECORD_ID_COST, STREAM_RECORD_MAX);
}

/* The id of several records never equals that of one record, which would swallow them all. */
static struct record_id id_of_request(const struct api_request *request, struct bytes text)
{
	const struct record_id id = record_id_of(text);

	return request->member[API_RECORDS].number > 1 ? record_id_derive(id, bytes_of_text("records")) : id;
}

bool api_operands_ids(const struct api_request *request, struct bytes records, struct buffer *out, struct api_error *error)
{
	const bool is_field = request->member[API_ID_BY].name != NULL;
	const struct api_value *value = &request->member[is_field ? API_ID_BY : API_ID];
	struct buffer text = {};

	if (!document_text(value->json, &text))
		buffer_append(&text, value->json);
	bool is_valid = text.size > 0 || api_fail(error, 400, "usage", "'%s' is empty", value->name);

	if (is_valid && is_field)
		is_valid = read_ids(buffer_bytes(&text), records, out, error);
	else if (is_valid)
		record_id_append(out, id_of_request(request, buffer_bytes(&text)));
	buffer_fini(&text);
	return is_valid;
}

bool api_operands_publisher(const struct api_request *request, struct buffer *out, struct api_error *error)
{
	return (document_text(request->member[API_AS].json, out) && stream_mark_is_name(buffer_bytes(out))) ||
		api_fail(error, 400, "usage", "'as' must have 1 to %d bytes of printable UTF-8", STREAM_MARK_NAME_MAX);
}

bool api_operands_number_field(const struct api_request *request, struct bytes records, struct buffer *out,
	struct api_error *error)
{
	char fault[NUMBERING_TEXT_SIZE];

	if (!document_text(request->member[API_NUMBER_BY].json, out) || out->size == 0)
		return api_fail(error, 400, "usage", "'number_by' must be the name of a JSON field");
	struct numbering numbering = {.field = buffer_bytes(out)};

	(void)numbering_check(&numbering, records);
	if (numbering.fault == NUMBERING_OK)
		return true;
	numbering_describe(&numbering, fault);
	return api_fail(error, 400, "number", "%s", fault);
}
