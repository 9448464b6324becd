/*
 * api_request.c - see api_request.h.
 */
#include "cmd/mosaik-gateway/api_request.h"

#include <string.h>

#include "cmd/shared/options/options.h"
#include "mesh/discovery/card.h"
#include "stores/values/document.h"

#define PREFIX "/v1/"
#define BYTE_ORDER_MARK "\xEF\xBB\xBF"
#define WATCH_OPTIONS (API_BIT(API_INITIAL) | API_BIT(API_CURSOR))
#define PUBLISHER_OPTIONS (API_BIT(API_PUBLISHER) | API_BIT(API_NUMBER) | API_BIT(API_AFTER))
#define FILTERS (API_BIT(API_KEY) | API_BIT(API_PREFIX))

/* The routes that verbs.h lacks. */
static const struct api_route {
	const char *kinds, *verb;
	enum api_action action;
	struct api_form form;
} routes[] = {
	{"map", "txn", API_DO_TXN, {API_BIT(API_STEPS), API_BIT(API_TTL)}},
	{"map set", "watch", API_DO_WATCH, {0, WATCH_OPTIONS | FILTERS}},
	{"vec cell once", "watch", API_DO_WATCH, {0, WATCH_OPTIONS}},
	{"pqueue", "watch", API_DO_WATCH, {0, WATCH_OPTIONS | FILTERS | API_BIT(API_OUTCOMES)}},
	{"pqueue", "claim", API_DO_CLAIM, {0, API_BIT(API_WAIT) | API_BIT(API_MAX) | API_BIT(API_RETRY)}},
	{"pqueue", "renew", API_DO_RENEW_JOB, {API_BIT(API_LEASE), 0}},
	{"pqueue", "ack", API_DO_ACK, {API_BIT(API_LEASE), 0}},
	{"pqueue", "fail", API_DO_FAIL, {API_BIT(API_LEASE), API_BIT(API_STATUS)}},
	{"lock", "acquire", API_DO_ACQUIRE, {0, API_BIT(API_WAIT)}},
	{"lock", "renew", API_DO_RENEW_LOCK, {API_BIT(API_LEASE), 0}},
	{"lock", "release", API_DO_RELEASE, {API_BIT(API_LEASE), 0}},
	{"stream", "append", API_DO_APPEND, {0, API_BIT(API_DATA) | API_BIT(API_RECORDS) | PUBLISHER_OPTIONS}},
	{"stream", "read", API_DO_READ, {0, API_BIT(API_FROM_OFFSET) | API_BIT(API_TO_OFFSET) | API_BIT(API_RUN)}},
	{"stream", "info", API_DO_INFO, {0, 0}},
};

/* The options of the command line that a request can have too. */
static const char *const option_of[API_MEMBERS] = {
	[API_FROM] = "from",
	[API_ABSENT] = "absent",
	[API_TO] = "to",
	[API_DELETE] = "delete",
	[API_BY] = "by",
	[API_PREFIX] = "prefix",
	[API_TTL] = "ttl",
	[API_DELAY] = "delay",
	[API_IF_ABSENT] = "if-absent",
	[API_NO_EVICT] = "no-evict",
	[API_MAX] = "max",
	[API_DESC] = "desc",
};

enum api_member api_operand_member(const struct verb *verb, size_t position)
{
	switch (verb->spec[position]) {
	case 'k':
		return API_KEY;
	case 'v':
		return API_VALUE;
	case 'p':
		return API_PRIORITY;
	case 'r':
		return API_RANGE;
	default:
		if (strcmp(verb->row.name, "truncate") == 0)
			return API_LENGTH;
		return position == 0 ? API_INDEX : API_OTHER;
	}
}

/* ---- the path ---- */

const char *api_kind_name(unsigned kind)
{
	return kind == API_LOCK ? "lock" : kind == API_STREAM ? "stream" : collection_kind_name(kind);
}

static struct api_form form_of(const struct verb *verb)
{
	struct api_form form = {0, 0};

	for (size_t i = 0; verb->spec[i] != '\0'; i++)
		form.required |= API_BIT(api_operand_member(verb, i));
	if (verb->repeats)
		form = (struct api_form){.optional = form.required | API_BIT(api_operand_member(verb, 0) + 1)};
	for (unsigned member = 0; member < API_MEMBERS; member++)
		if (option_of[member] && verb_has_option(verb, option_of[member]))
			form.optional |= API_BIT(member);
	return form;
}

static void add_word(struct buffer *words, const char *word)
{
	buffer_append(words, bytes_of_text(" "));
	buffer_append(words, bytes_of_text(word));
}

static bool refuse_verb(unsigned kind, const char *name, struct api_error *error)
{
	struct buffer known = {0};

	for (size_t i = 0; kind < COLLECTION_KINDS && verb_list(kind, i); i++)
		add_word(&known, verb_list(kind, i)->row.name);
	for (size_t i = 0; i < sizeof routes / sizeof *routes; i++)
		if (options_has_word(routes[i].kinds, api_kind_name(kind)))
			add_word(&known, routes[i].verb);
	api_fail(error, 400, "route", "a %s has no verb '%.40s'; use one of:%.*s", api_kind_name(kind), name, (int)known.size,
		(const char *)known.data);
	buffer_fini(&known);
	return false;
}

static bool read_verb(const char *name, struct api_request *request, struct api_form *form, struct api_error *error)
{
	request->verb = request->kind >= COLLECTION_KINDS ? NULL : verb_find(request->kind, name);
	if (request->verb) {
		request->action = verb_is_list(request->verb) ? API_DO_LIST : request->verb->next ? API_DO_UPDATE : API_DO_VERB;
		request->writes = request->verb->writes;
		*form = form_of(request->verb);
		return true;
	}
	for (size_t i = 0; i < sizeof routes / sizeof *routes; i++) {
		if (strcmp(routes[i].verb, name) != 0 || !options_has_word(routes[i].kinds, api_kind_name(request->kind)))
			continue;
		request->action = routes[i].action;
		request->writes = request->action != API_DO_WATCH && request->action != API_DO_READ &&
			request->action != API_DO_INFO;
		*form = routes[i].form;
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

static bool check_combinations(const struct api_request *request, struct api_error *error)
{
	static const enum api_member conflicts[][2] = {{API_KEY, API_PREFIX}, {API_DELETE, API_TTL}, {API_KEYS, API_TTL}};
	const struct api_value *member = request->member;
	const struct verb *verb = request->verb;

	for (size_t i = 0; i < sizeof conflicts / sizeof *conflicts; i++) {
		const char *one = member[conflicts[i][0]].name, *other = member[conflicts[i][1]].name;

		if (one && other)
			return api_fail(error, 400, "usage", "'%s' and '%s' cannot be combined", one, other);
	}
	if (!member[API_PUBLISHER].name != !member[API_NUMBER].name || !member[API_PUBLISHER].name != !member[API_AFTER].name)
		return api_fail(error, 400, "usage", "'publisher', 'number' and 'after' must be given together");
	if (request->action == API_DO_APPEND)
		return api_body_has_either(member, API_DATA, API_RECORDS, error);
	if (verb && verb->repeats)
		return api_body_has_either(member, api_operand_member(verb, 0), api_operand_member(verb, 0) + 1, error);
	if (verb && verb_is_swap(verb))
		return api_body_has_either(member, API_FROM, API_ABSENT, error) &&
			api_body_has_either(member, API_TO, API_DELETE, error);
	return true;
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
	if (!document_read(body.size > 0 ? body : bytes_of_text("{}"), DOCUMENT_AS_GIVEN, &out->object, &fault))
		return api_fail(error, 400, "json", "the body is not JSON in UTF-8: %s, at byte %zu", fault.what, fault.at);
	return api_body_read(buffer_bytes(&out->object), form, out->member, error) && check_combinations(out, error);
}

void api_request_fini(struct api_request *request)
{
	buffer_fini(&request->object);
}

bool api_request_waits(const struct api_request *request)
{
	return request->action == API_DO_WATCH || request->member[API_WAIT].number > 0;
}

bool api_request_needs_snapshot(const struct api_request *request)
{
	return request->action == API_DO_LIST ||
		(!request->writes && request->member[API_KEYS].number + request->member[API_INDEXES].number > 1);
}
