/*
 * api_request.c - see api_request.h.
 */
#include "program/api/api_request.h"

#include <string.h>

#include "program/api/api_admin.h"
#include "program/api/api_lines.h"
#include "core/base/text.h"
#include "io/os/host.h"
#include "mesh/discovery/card.h"
#include "stores/pool/pool_settings.h"
#include "stores/values/document.h"

#define PREFIX "/v1/"
#define BYTE_ORDER_MARK "\xEF\xBB\xBF"

/* ---- the path ---- */

/* Returns the path up to the end of its verb. Some senders add a slash to the URL of a plain route. */
static struct bytes stem_of(const char *path)
{
	struct bytes whole = bytes_of_text(path);

	return text_ends_with(whole, ".raw/") || text_ends_with(whole, ".lines/") ? bytes_of(path, whole.size - 1)
										  : api_framing_stem(path);
}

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

static bool read_verb(const char *name, struct api_request *request, struct api_error *error)
{
	struct bytes wanted = stem_of(name);

	for (const struct api_route *route = api_routes(request->kind); route->name; route++) {
		if (!bytes_equal(wanted, bytes_of_text(route->name)))
			continue;
		request->verb = route->verb;
		request->action = route->action;
		request->answer = route->answer;
		request->writes = route->verb
			? route->verb->writes
			: route->action != API_DO_WATCH && route->action != API_DO_READ && route->action != API_DO_INFO &&
				route->action != API_DO_STREAM_INFO && route->action != API_DO_MARK &&
				route->action != API_DO_LIST_GROUPS && route->action != API_DO_LIST_RECORDS &&
				route->action != API_DO_RESULT && route->action != API_DO_LIST_JOBS;
		request->party = route->action == API_DO_CREATE || route->action == API_DO_DESTROY ? API_ASKS_REGISTRY
												   : API_ASKS_TARGET;
		request->route = route;
		return true;
	}
	return refuse_verb(request->kind, name, error);
}

/* encoded: not empty. Returns false at a % without two hexadecimal digits. */
static bool take_decoded(struct bytes *encoded, uint8_t *out)
{
	size_t size = encoded->data[0] == '%' ? 3 : 1;

	*out = encoded->data[0];
	if (size > encoded->size || (size > 1 && !bytes_get_hex(bytes_of(encoded->data + 1, 2), out)))
		return false;
	*encoded = bytes_of(encoded->data + size, encoded->size - size);
	return true;
}

static bool read_name(struct bytes encoded, struct api_request *request, struct api_error *error)
{
	uint8_t *name = (uint8_t *)request->name;
	size_t size = 0;

	for (; encoded.size > 0 && size < API_NAME_MAX; size++)
		if (!take_decoded(&encoded, &name[size]))
			return api_fail(error, 400, "route", "a %% in a name must be followed by two hexadecimal digits");
	if (size == 0 || encoded.size > 0)
		return api_fail(error, 400, "route", "a name must have 1 to %d bytes", API_NAME_MAX);
	if (memchr(name, ' ', size) || !bytes_are_utf8(bytes_of(name, size)) || !card_is_name(bytes_of(name, size)))
		return api_fail(error, 400, "route", "a name must be UTF-8 without spaces or control characters");
	return request->kind != API_LOCK || name[0] != '/' ||
		api_fail(error, 400, "route", "the name of a lock cannot start with /");
}

bool api_request_read_path(const char *path, struct api_request *request, struct api_error *error)
{
	const char *kind = strncmp(path, PREFIX, strlen(PREFIX)) == 0 ? path + strlen(PREFIX) : "";
	const char *first = strchr(kind, '/'), *last = memrchr(kind, '/', stem_of(kind).size);

	*request = (struct api_request){.verb = NULL};
	if (!first || !last || first == last)
		return api_fail(error, 400, "route", "the path of a POST must be /v1/KIND/NAME/VERB");
	while (!bytes_equal(bytes_of(kind, (size_t)(first - kind)), bytes_of_text(api_kind_name(request->kind))))
		if (request->kind++ == API_STREAM)
			return api_fail(error, 400, "route",
				"the kind must be map, vec, set, cell, once, pqueue, lock or stream");
	return read_verb(last + 1, request, error) &&
		read_name(bytes_of(first + 1, (size_t)(last - first - 1)), request, error);
}

bool api_request_decode(struct bytes encoded, struct buffer *out)
{
	while (encoded.size > 0)
		if (!take_decoded(&encoded, buffer_extend(out, 1)))
			return false;
	return true;
}

/* ---- the body ---- */

static struct api_value default_priority(void)
{
	return (struct api_value){.name = "priority", .json = bytes_of_text("0"), .encoding = API_IS_PLAIN};
}

/* The body becomes the member that the route for JSON would have. */
static bool read_plain(struct bytes body, struct api_request *request, struct api_error *error)
{
	enum api_member member = request->verb                       ? API_VALUE
		: api_route_media(request->route) == API_TAKES_LINES ? API_RECORDS
								     : API_DATA;
	const struct api_rule *rule = api_body_rule(member);
	struct api_value *value = &request->member[member];

	buffer_append(&request->object, body);
	*value = (struct api_value){.name = rule->name, .json = buffer_bytes(&request->object), .encoding = API_IS_PLAIN};
	if (request->verb)
		request->member[API_PRIORITY] = default_priority();
	return member != API_RECORDS || api_lines_count(body, &value->number, error);
}

/* null can be a key or value of the type json. It means "not given" only where that reading is impossible. */
static void drop_nulls(struct api_request *request)
{
	static const enum api_member alternatives[][2] = {{API_KEY, API_KEYS}, {API_KEY, API_PREFIX}, {API_KEY, API_ALL},
		{API_VALUE, API_VALUES}, {API_FROM, API_ABSENT}, {API_TO, API_DELETE}};
	struct api_value *member = request->member;

	for (size_t i = 0; i < sizeof alternatives / sizeof *alternatives; i++)
		if (text_is(member[alternatives[i][0]].json, "null") &&
			(member[alternatives[i][1]].name || request->action == API_DO_WATCH))
			member[alternatives[i][0]] = (struct api_value){.name = NULL};
}

static bool check_combinations(const struct api_request *request, struct api_form form, struct api_error *error)
{
	static const enum api_member conflicts[][2] = {{API_KEY, API_PREFIX}, {API_DELETE, API_TTL}, {API_KEYS, API_TTL},
		{API_KEYS, API_PREFIX}, {API_IF_REVISION, API_PREFIX}, {API_KEY, API_ALL}, {API_KEYS, API_ALL},
		{API_TAKEN, API_FAILED}, {API_TAKEN, API_DESC}, {API_FAILED, API_DESC}, {API_AS, API_PUBLISHER},
		{API_ID, API_ID_BY}, {API_ID, API_AS}, {API_ID, API_PUBLISHER}, {API_ID_BY, API_AS}, {API_ID_BY, API_PUBLISHER},
		{API_RUNNING, API_DELAYED}, {API_RUNNING, API_TAKEN}, {API_RUNNING, API_FAILED}, {API_RUNNING, API_DESC},
		{API_DELAYED, API_TAKEN}, {API_DELAYED, API_FAILED}, {API_DELAYED, API_DESC}, {API_RETRY, API_ATTEMPTS},
		{API_REPLACE, API_IF_ABSENT}, {API_EVICT, API_NO_EVICT}, {API_DONE, API_TAKEN}, {API_DONE, API_FAILED},
		{API_DONE, API_RUNNING}, {API_DONE, API_DELAYED}, {API_DONE, API_DESC}, {API_AT, API_DELAY},
		{API_EVERY, API_DELAY}, {API_RESULT, API_LEASES}};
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
	if (form.optional & API_BIT(API_LEASES))
		return api_body_has_either(member, API_LEASE, API_LEASES, error);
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

static bool read_for_stream(struct api_request *request, struct api_error *error)
{
	const struct api_selection *selection = &request->selection;

	if (!api_selection_read(request->member, host_wall(), &request->selection, error))
		return false;
	if (!request->member[API_AS].name || request->action == API_DO_APPEND || request->action == API_DO_MARK)
		return true;
	if (selection->cursor.offset > 0 ||
		(request->action == API_DO_GROUP_CLAIM && selection->from.origin.kind == ORIGIN_LAST))
		return api_fail(error, 400, "usage", "'%s' must be begin, end, an offset, " STREAM_OFFSET_TIMES,
			request->action == API_DO_REWIND ? "to" : "from");
	return api_group_read(request->member, request->action == API_DO_EDIT_GROUP, &request->group, error);
}

bool api_request_read(const char *path, struct bytes body, struct api_request *out, struct api_error *error)
{
	const size_t mark = strlen(BYTE_ORDER_MARK);
	struct document_fault fault;

	if (!api_request_read_path(path, out, error))
		return false;
	ASSERT(out->route);
	const struct api_form form = out->route->form;

	if (api_route_media(out->route) != API_TAKES_JSON)
		return read_plain(body, out, error);
	if (body.size >= mark && memcmp(body.data, BYTE_ORDER_MARK, mark) == 0)
		body = bytes_of(body.data + mark, body.size - mark);
	if (!document_read_envelope(body.size > 0 ? body : bytes_of_text("{}"), &out->object, &fault))
		return api_fail(error, 400, "json", "the body is not JSON in UTF-8: %s, at byte %zu", fault.what, fault.at);
	if (out->action == API_DO_CREATE || out->action == API_DO_EDIT)
		return read_settings(out, form, error);
	if (!api_body_read(buffer_bytes(&out->object), form, out->member, error))
		return false;
	if (api_admin_has_action(out->action))
		return read_for_stream(out, error) && api_admin_read(out, error);
	drop_nulls(out);
	if ((form.optional & API_BIT(API_PRIORITY)) && !out->member[API_PRIORITY].name)
		out->member[API_PRIORITY] = default_priority();
	if (out->member[API_TAKEN].name || out->member[API_FAILED].name || out->member[API_RUNNING].name ||
		out->member[API_DELAYED].name || out->member[API_DONE].name)
		out->action = API_DO_LIST_JOBS;
	else if (out->verb && out->member[API_WAIT].number > 0)
		out->action = API_DO_PAUSE_JOBS;
	else if (out->writes && out->member[API_PREFIX].name && out->kind != API_STREAM)
		out->action = API_DO_BATCH;
	return check_combinations(out, form, error) && (out->kind != API_STREAM || read_for_stream(out, error));
}

void api_request_identify(struct api_request *request, struct bytes key, struct bytes body)
{
	const struct api_value *member = request->member;

	if (key.size == 0 || !api_route_takes_key(request->route) || member[API_ID].name || member[API_ID_BY].name ||
		member[API_AS].name || member[API_PUBLISHER].name)
		return;
	buffer_clear(&request->key);
	buffer_append(&request->key, key);
	if (request->action == API_DO_APPEND)
		request->id = record_id_derive(record_id_of(key), body);
}

void api_request_push_under_key(struct api_request *request)
{
	request->verb = verb_find(COLLECTION_PQUEUE, "push");
	request->member[API_KEY] = (struct api_value){"key", buffer_bytes(&request->key), .encoding = API_IS_PLAIN};
	request->member[API_IF_ABSENT] = (struct api_value){.name = "if_absent", .number = 1};
}

void api_request_select_json(struct api_request *request)
{
	if (request->answer >= API_GIVES_ENTRIES)
		request->framing = API_AS_ARRAY;
	else if (request->answer == API_GIVES_LOOKUP && (request->member[API_KEYS].name || request->member[API_INDEXES].name))
		request->framing = API_AS_FOUND;
	else if (request->member[API_CLAIM_COUNT].name ||
		(request->member[API_LEASES].name && request->answer != API_GIVES_DONE))
		request->framing = API_AS_FOUND;
	else if (request->answer != API_GIVES_CHANGES)
		request->framing = API_AS_OBJECT;
}

void api_request_fini(struct api_request *request)
{
	buffer_fini(&request->object);
	buffer_fini(&request->priority);
	buffer_fini(&request->key);
	buffer_fini(&request->offsets);
	criteria_free(request->selection.criteria);
	request->selection.criteria = NULL;
}

struct api_need api_request_need(const struct api_request *request)
{
	enum access_verb verb = api_request_manages(request) ? ACCESS_SERVE : request->writes ? ACCESS_WRITE : ACCESS_READ;
	bool serves_publishers = request->action == API_DO_STREAM_INFO || request->action == API_DO_MARK;

	if (verb == ACCESS_WRITE && request->kind == API_STREAM && request->action != API_DO_APPEND)
		verb = ACCESS_WORK;
	return (struct api_need){verb, serves_publishers ? ACCESS_WRITE : verb};
}

bool api_request_manages(const struct api_request *request)
{
	return request->action == API_DO_CREATE || request->action == API_DO_EDIT || request->action == API_DO_DESTROY;
}

bool api_request_waits(const struct api_request *request)
{
	return request->action == API_DO_WATCH || request->member[API_WAIT].number > 0;
}
