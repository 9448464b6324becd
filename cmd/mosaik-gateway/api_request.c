/*
 * api_request.c - see api_request.h.
 */
#include "cmd/mosaik-gateway/api_request.h"

#include <string.h>

#include "io/os/host.h"
#include "mesh/discovery/card.h"
#include "stores/pool/pool_settings.h"
#include "stores/values/document.h"

#define PREFIX "/v1/"
#define BYTE_ORDER_MARK "\xEF\xBB\xBF"

/* ---- the path ---- */

static bool refuse_verb(unsigned kind, const char *name, struct api_error *error)
{
	struct buffer known = {0};

	for (const struct api_route *route = api_routes(kind); route->name; route++) {
		buffer_append(&known, bytes_of_text(" "));
		buffer_append(&known, bytes_of_text(route->name));
	}
	api_fail(error, 400, "route", "a %s has no verb '%.40s'; use one of:%.*s", api_kind_name(kind), name, (int)known.size,
		(const char *)known.data);
	buffer_fini(&known);
	return false;
}

static bool read_verb(const char *name, struct api_request *request, struct api_form *form, struct api_error *error)
{
	struct bytes wanted = api_framing_stem(name);

	for (const struct api_route *route = api_routes(request->kind); route->name; route++) {
		if (!bytes_equal(wanted, bytes_of_text(route->name)))
			continue;
		request->verb = route->verb;
		request->action = route->action;
		request->answer = route->answer;
		request->writes = route->verb
			? route->verb->writes
			: route->action != API_DO_WATCH && route->action != API_DO_READ && route->action != API_DO_INFO &&
				route->action != API_DO_STREAM_INFO && route->action != API_DO_MARK;
		request->party = route->action == API_DO_CREATE || route->action == API_DO_DESTROY ? API_ASKS_REGISTRY
												   : API_ASKS_TARGET;
		*form = route->form;
		return true;
	}
	return refuse_verb(request->kind, name, error);
}

static bool read_name(struct bytes encoded, struct api_request *request, struct api_error *error)
{
	uint8_t *name = (uint8_t *)request->name;
	size_t size = 0, at = 0;

	for (; at < encoded.size && size < API_NAME_MAX; size++) {
		name[size] = encoded.data[at++];
		if (name[size] != '%')
			continue;
		if (encoded.size - at < 2 || !bytes_get_hex(bytes_of(encoded.data + at, 2), &name[size]))
			return api_fail(error, 400, "route", "a %% in a name must be followed by two hexadecimal digits");
		at += 2;
	}
	if (size == 0 || at < encoded.size)
		return api_fail(error, 400, "route", "a name must have 1 to %d bytes", API_NAME_MAX);
	if (memchr(name, ' ', size) || !bytes_are_utf8(bytes_of(name, size)) || !card_is_name(bytes_of(name, size)))
		return api_fail(error, 400, "route", "a name must be UTF-8 without spaces or control characters");
	return request->kind != API_LOCK || name[0] != '/' ||
		api_fail(error, 400, "route", "the name of a lock cannot start with /");
}

static bool read_path(const char *path, struct api_request *request, struct api_form *form, struct api_error *error)
{
	const char *kind = strncmp(path, PREFIX, strlen(PREFIX)) == 0 ? path + strlen(PREFIX) : "";
	const char *first = strchr(kind, '/'), *last = strrchr(kind, '/');

	if (!first || !last || first == last)
		return api_fail(error, 400, "route", "the path of a POST must be /v1/KIND/NAME/VERB");
	while (!bytes_equal(bytes_of(kind, (size_t)(first - kind)), bytes_of_text(api_kind_name(request->kind))))
		if (request->kind++ == API_STREAM)
			return api_fail(error, 400, "route",
				"the kind must be map, vec, set, cell, once, pqueue, lock or stream");
	return read_verb(last + 1, request, form, error) &&
		read_name(bytes_of(first + 1, (size_t)(last - first - 1)), request, error);
}

/* ---- the body ---- */

static bool check_combinations(const struct api_request *request, struct api_form form, struct api_error *error)
{
	static const enum api_member conflicts[][2] = {{API_KEY, API_PREFIX}, {API_DELETE, API_TTL}, {API_KEYS, API_TTL},
		{API_KEYS, API_PREFIX}, {API_IF_REVISION, API_PREFIX}, {API_KEY, API_ALL}, {API_KEYS, API_ALL},
		{API_TAKEN, API_FAILED}, {API_TAKEN, API_DESC}, {API_FAILED, API_DESC}, {API_AS, API_PUBLISHER},
		{API_REPLACE, API_IF_ABSENT}, {API_EVICT, API_NO_EVICT}};
	const struct api_value *member = request->member;
	const struct verb *verb = request->verb;
	enum api_member selector = verb ? API_PREFIX : API_ALL; /* of a batch */

	for (size_t i = 0; i < sizeof conflicts / sizeof *conflicts; i++) {
		const char *one = member[conflicts[i][0]].name, *other = member[conflicts[i][1]].name;

		if (one && other)
			return api_fail(error, 400, "usage", "'%s' and '%s' cannot be combined", one, other);
	}
	if (!member[API_PUBLISHER].name != !member[API_NUMBER].name || !member[API_PUBLISHER].name != !member[API_AFTER].name)
		return api_fail(error, 400, "usage", "'publisher', 'number' and 'after' must be given together");
	if (request->action == API_DO_APPEND &&
		(member[API_AS].name || member[API_NUMBER_BY].name || member[API_AFTER_MARK].name) &&
		!(member[API_AS].name && member[API_NUMBER_BY].name))
		return api_fail(error, 400, "usage", "publishing by number needs both 'as' and 'number_by'");
	if (request->action == API_DO_APPEND)
		return api_body_has_either(member, API_DATA, API_RECORDS, error);
	if (request->writes && (form.optional & API_BIT(selector)))
		return member[selector].name || !member[API_KEY].name != !member[API_KEYS].name ||
			api_fail(error, 400, "usage", "exactly one of 'key', 'keys' and '%s' is required",
				api_body_rule(selector)->name);
	if (verb && verb->repeats)
		return api_body_has_either(member, api_operand_member(verb, 0), api_operand_member(verb, 0) + 1, error);
	if (verb && verb_is_swap(verb))
		return api_body_has_either(member, API_FROM, API_ABSENT, error) &&
			api_body_has_either(member, API_TO, API_DELETE, error);
	return true;
}

static bool read_settings(struct api_request *request, struct api_form form, struct api_error *error)
{
	const char *kind = api_kind_name(request->kind);

	if (!api_settings_read(buffer_bytes(&request->object), kind, form, &request->settings, error))
		return false;
	if (request->settings.given.named & store_settings_with(SETTING_IS_PLACED))
		request->party = API_ASKS_REGISTRY;
	if (request->action == API_DO_EDIT)
		return request->settings.given.named != 0 ||
			api_fail(error, 400, "usage", "'edit' needs at least one setting; \"none\" removes a limit");
	const struct pool_spec spec = pool_settings_to_spec(kind, request->name, &request->settings.given);

	return pool_spec_is_valid(&spec) || api_fail(error, 400, "route", "this name looks like a mistyped id");
}

bool api_request_read(const char *path, struct bytes body, struct api_request *out, struct api_error *error)
{
	const size_t mark = strlen(BYTE_ORDER_MARK);
	struct api_form form = {0, 0};
	struct document_fault fault;

	*out = (struct api_request){.verb = NULL};
	if (!read_path(path, out, &form, error))
		return false;
	if (body.size >= mark && memcmp(body.data, BYTE_ORDER_MARK, mark) == 0)
		body = bytes_of(body.data + mark, body.size - mark);
	if (!document_read_envelope(body.size > 0 ? body : bytes_of_text("{}"), &out->object, &fault))
		return api_fail(error, 400, "json", "the body is not JSON in UTF-8: %s, at byte %zu", fault.what, fault.at);
	if (out->action == API_DO_CREATE || out->action == API_DO_EDIT)
		return read_settings(out, form, error);
	if (!api_body_read(buffer_bytes(&out->object), form, out->member, error))
		return false;
	if (out->member[API_TAKEN].name || out->member[API_FAILED].name)
		out->action = API_DO_LIST_JOBS;
	else if (out->writes && out->member[API_PREFIX].name)
		out->action = API_DO_BATCH;
	return check_combinations(out, form, error) &&
		(out->action != API_DO_READ || api_selection_read(out->member, host_wall(), &out->selection, error));
}

void api_request_select_json(struct api_request *request)
{
	if (request->answer >= API_GIVES_ENTRIES)
		request->framing = API_AS_ARRAY;
	else if (request->answer == API_GIVES_LOOKUP && (request->member[API_KEYS].name || request->member[API_INDEXES].name))
		request->framing = API_AS_FOUND;
	else if (request->answer != API_GIVES_CHANGES)
		request->framing = API_AS_OBJECT;
}

void api_request_fini(struct api_request *request)
{
	buffer_fini(&request->object);
	criteria_free(request->selection.criteria);
	request->selection.criteria = NULL;
}

bool api_request_manages(const struct api_request *request)
{
	return request->action == API_DO_CREATE || request->action == API_DO_EDIT || request->action == API_DO_DESTROY;
}

bool api_request_waits(const struct api_request *request)
{
	return request->action == API_DO_WATCH || request->member[API_WAIT].number > 0;
}

bool api_request_needs_snapshot(const struct api_request *request)
{
	return request->action == API_DO_LIST || request->action == API_DO_LIST_JOBS ||
		(!request->writes && request->member[API_KEYS].number + request->member[API_INDEXES].number > 1);
}
