/* api_placement.c - see api_placement.h. */
#include "cmd/mosaik-gateway/api_placement.h"

#include <inttypes.h>
#include <stdio.h>

#include "cmd/shared/options/retention_text.h"
#include "cmd/shared/verbs/shape_text.h"
#include "mesh/discovery/card.h"
#include "stores/values/document.h"
#include "streams/replica/stream_command.h"

static uint64_t number_or(const struct api_value *value, uint64_t fallback)
{
	return value->name ? value->number : fallback;
}

static bool read_types(const struct api_request *request, struct pool_spec *spec, struct api_error *error)
{
	struct collection_shape shape = collection_shape_of(request->kind, NULL, 0);
	const struct api_value *types = &request->member[API_TYPES];
	struct buffer text = {0};
	bool is_valid = !types->name ||
		(api_value_text(types, TYPE_STR, &text, error) &&
			collection_types_from_text(buffer_bytes(&text), &shape) == OK);

	buffer_clear(&text);
	collection_types_print(&shape, &text);
	snprintf(spec->types, sizeof spec->types, "%.*s", (int)text.size, (const char *)text.data);
	buffer_fini(&text);
	return is_valid ||
		api_fail(error, 400, "operand",
			"'types' must have the form of '%s', with bytes, str, u64, i64, f64, bool or json", spec->types);
}

static bool read_tag(const struct api_value *tag, struct pool_spec *spec, struct api_error *error)
{
	struct buffer text = {0};
	bool is_valid = api_value_text(tag, TYPE_STR, &text, error) && text.size <= POOL_NAME_MAX &&
		card_is_name(buffer_bytes(&text));

	if (is_valid)
		snprintf(spec->tag, sizeof spec->tag, "%.*s", (int)text.size, (const char *)text.data);
	buffer_fini(&text);
	return is_valid || api_fail(error, 400, "operand", "'on' must be a tag of 1 to %d bytes", POOL_NAME_MAX);
}

/* A JSON number counts seconds, as the schema says. A string follows the rules of --keep. */
static bool check_keep(const struct api_value *keep, struct api_error *error)
{
	enum retention_limit kind = RETENTION_IS_TIME;
	struct buffer text = {0};

	if (document_text(keep->json, &text)) {
		buffer_append(&text, bytes_of("", 1));
		kind = retention_text_read_limit((const char *)text.data, &(struct stream_retention){0});
	}
	buffer_fini(&text);
	return (kind != RETENTION_LACKS_UNIT && kind != RETENTION_IS_AMBIGUOUS) ||
		api_fail(error, 400, "operand",
			"'keep' is an age, and needs a unit other than m: write \"%" PRIu64
			"s\", or give a size as 'keep_bytes'",
			(keep->number + 999) / 1000);
}

bool api_placement_read(const struct api_request *request, struct pool_request *out, struct api_error *error)
{
	const struct api_value *member = request->member;
	struct pool_spec *spec = &out->spec;

	*out = (struct pool_request){.verb = member[API_FORCE].name ? POOL_DESTROY_FORCED : POOL_DESTROY};
	snprintf(spec->kind, sizeof spec->kind, "%s", api_kind_name(request->kind));
	snprintf(spec->name, sizeof spec->name, "%s", request->name);
	if (request->action == API_DO_DESTROY)
		return true;
	out->verb = POOL_CREATE;
	spec->replicas = (uint8_t)number_or(&member[API_REPLICAS], 0);
	spec->capacity = number_or(&member[API_CAPACITY], 0);
	spec->quota = number_or(&member[API_QUOTA], 0);
	if (request->kind == API_STREAM) {
		spec->keep_bytes = number_or(&member[API_KEEP_BYTES], UINT64_MAX);
		spec->keep_age = (msec)number_or(&member[API_KEEP], MSEC_NEVER);
		spec->attempts = number_or(&member[API_ATTEMPTS], STREAM_ATTEMPTS_DEFAULT);
	} else if (!read_types(request, spec, error)) {
		return false;
	}
	if (member[API_KEEP].name && !check_keep(&member[API_KEEP], error))
		return false;
	if (member[API_ON].name && !read_tag(&member[API_ON], spec, error))
		return false;
	if (member[API_REPLICAS].name && spec->replicas % 2 == 0)
		return api_fail(error, 400, "operand", "'replicas' must be 1, 3 or 5");
	return pool_spec_is_valid(spec) || api_fail(error, 400, "route", "this name looks like a mistyped id");
}
