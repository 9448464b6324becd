/*
 * api_route.c - see api_route.h.
 */
#include "program/api/api_route.h"

#include <string.h>

#include "program/api/api_settings.h"
#include "program/options/options.h"
#include "mesh/discovery/group_name.h"
#include "stores/collections/pqueue_control.h"

#define ROUTES_MAX 40 /* of one kind */
#define WATCH_OPTIONS (API_BIT(API_INITIAL) | API_BIT(API_CURSOR))
#define PUBLISHER_OPTIONS (API_BIT(API_PUBLISHER) | API_BIT(API_NUMBER) | API_BIT(API_AFTER))
#define MARK_OPTIONS (API_BIT(API_AS) | API_BIT(API_NUMBER_BY) | API_BIT(API_AFTER_MARK))
#define ID_OPTIONS (API_BIT(API_ID) | API_BIT(API_ID_BY))
#define FILTERS (API_BIT(API_KEY) | API_BIT(API_PREFIX))
#define FILTER_OPTIONS (API_BIT(API_PREFIX) | API_BIT(API_WHERE))
#define RANGE_OPTIONS (API_BIT(API_FROM_OFFSET) | API_BIT(API_TO_OFFSET) | API_BIT(API_COUNT) | API_BIT(API_RUN))
#define LEASE_OPTIONS (API_BIT(API_WAIT) | API_BIT(API_LEASE_TTL))
#define GROUP_OPTIONS (FILTER_OPTIONS | API_BIT(API_FROM_OFFSET) | API_BIT(API_ORDER_BY))
#define ANY_LEASES (API_BIT(API_LEASE) | API_BIT(API_LEASES))
#define FAILURE_OPTIONS (API_BIT(API_STATUS) | API_BIT(API_ERROR) | API_BIT(API_RETRY_DELAY) | API_BIT(API_REJECT))
#define GROUP API_BIT(API_AS)
#define GROUP_ORDER (API_BIT(API_ORDER_BY) | API_BIT(API_ORDERED))
#define GROUP_POLICY (API_BIT(API_ATTEMPTS) | API_BIT(API_BACKOFF))
#define RECORD_CHOICE (API_BIT(API_OFFSET) | API_BIT(API_OFFSETS) | API_BIT(API_ALL))
#define COLLECTIONS "map vec set cell once pqueue"
#define WATCH_SUMMARY "Stream the changes, one per line, without end."
#define RENEW_SUMMARY "Extend a lease by its length."
#define EXTEND_SUMMARY "Extend leases by their length, which a ttl can raise."

/* The routes that verbs.h lacks. */
static const struct api_extra {
	const char *kinds, *name;
	enum api_action action;
	enum api_answer answer;
	struct api_form form;
	const char *summary;
} extras[] = {
	{"map", "txn", API_DO_TXN, API_GIVES_DONE, {API_BIT(API_STEPS), API_BIT(API_TTL) | API_BIT(API_REVISIONS)},
		"Apply the steps atomically. Conditions come first."},
	{"map", "watch", API_DO_WATCH, API_GIVES_CHANGES, {0, WATCH_OPTIONS | FILTERS | API_BIT(API_REVISIONS)}, WATCH_SUMMARY},
	{"set", "watch", API_DO_WATCH, API_GIVES_CHANGES, {0, WATCH_OPTIONS | FILTERS}, WATCH_SUMMARY},
	{"vec cell once", "watch", API_DO_WATCH, API_GIVES_CHANGES, {0, WATCH_OPTIONS}, WATCH_SUMMARY},
	{"pqueue", "watch", API_DO_WATCH, API_GIVES_CHANGES, {0, WATCH_OPTIONS | FILTERS | API_BIT(API_OUTCOMES)},
		WATCH_SUMMARY},
	{"pqueue", API_ADD_RAW, API_DO_VERB, API_GIVES_PUSH, {0, 0}, "Add the body as one job."},
	{"pqueue", "claim", API_DO_CLAIM, API_GIVES_CLAIM,
		{0, LEASE_OPTIONS | API_BIT(API_MAX) | API_BIT(API_RETRY) | API_BIT(API_ATTEMPTS) | API_BIT(API_CLAIM_COUNT)},
		"Take jobs under leases."},
	{"pqueue", "renew", API_DO_RENEW_JOB, API_GIVES_JOB_LEASE, {0, ANY_LEASES | API_BIT(API_LEASE_TTL)}, EXTEND_SUMMARY},
	{"pqueue", "ack", API_DO_ACK, API_GIVES_DONE, {0, ANY_LEASES | API_BIT(API_RESULT)}, "Finish claimed jobs."},
	{"pqueue", "result", API_DO_RESULT, API_GIVES_ENTRY, {API_BIT(API_KEY), API_BIT(API_WAIT)},
		"Return a job with its result, once it has ended."},
	{"pqueue", "failed", API_DO_LIST_JOBS, API_GIVES_JOBS, {0, 0}, "List the failed jobs."},
	{"pqueue", "fail", API_DO_FAIL, API_GIVES_DONE, {0, ANY_LEASES | FAILURE_OPTIONS},
		"Return claimed jobs, and count the attempt."},
	{"pqueue", "release", API_DO_RELEASE_JOB, API_GIVES_DONE, {0, ANY_LEASES | API_BIT(API_RETRY_DELAY)},
		"Return claimed jobs, and count no attempt."},
	{"pqueue", "retry", API_DO_BATCH, API_GIVES_COUNT,
		{0, API_BIT(API_KEY) | API_BIT(API_KEYS) | API_BIT(API_ALL) | API_BIT(API_NOW)},
		"Requeue failed jobs, or end the backoff of waiting ones."},
	{"lock", "acquire", API_DO_ACQUIRE, API_GIVES_LEASE, {0, LEASE_OPTIONS}, "Take the lock under a lease."},
	{"lock", "renew", API_DO_RENEW_LOCK, API_GIVES_LEASE, {API_BIT(API_LEASE), 0}, RENEW_SUMMARY},
	{"lock", "release", API_DO_RELEASE, API_GIVES_DONE, {API_BIT(API_LEASE), 0}, "Release the lock."},
	{"stream", "append", API_DO_APPEND, API_GIVES_APPEND,
		{0,
			API_BIT(API_DATA) | API_BIT(API_RECORDS) | API_BIT(API_NO_COMPRESS) | PUBLISHER_OPTIONS | MARK_OPTIONS |
				ID_OPTIONS},
		"Commit records."},
	{"stream", "append.raw", API_DO_APPEND, API_GIVES_APPEND, {0, 0}, "Commit the body as one record."},
	{"stream", "append.lines", API_DO_APPEND, API_GIVES_APPEND, {0, 0}, "Commit each line of the body as a record."},
	{"stream", "read", API_DO_READ, API_GIVES_RECORDS,
		{0, RANGE_OPTIONS | FILTER_OPTIONS | API_BIT(API_WAIT) | API_BIT(API_NEXT)}, "Read a range of records."},
	{"stream", "claim", API_DO_GROUP_CLAIM, API_GIVES_RECORD_CLAIM,
		{API_BIT(API_AS), LEASE_OPTIONS | API_BIT(API_CLAIM_COUNT) | GROUP_OPTIONS},
		"Take records of a consumer group under leases."},
	{"stream", "renew", API_DO_GROUP_RENEW, API_GIVES_RECORD_LEASE, {0, ANY_LEASES | API_BIT(API_LEASE_TTL)},
		EXTEND_SUMMARY},
	{"stream", "ack", API_DO_GROUP_ACK, API_GIVES_DONE, {0, ANY_LEASES}, "Finish claimed records."},
	{"stream", "fail", API_DO_GROUP_FAIL, API_GIVES_DONE, {0, ANY_LEASES | FAILURE_OPTIONS},
		"Return claimed records, and count the attempt."},
	{"stream", "release", API_DO_GROUP_RELEASE, API_GIVES_DONE, {0, ANY_LEASES | API_BIT(API_RETRY_DELAY)},
		"Return claimed records, and count no attempt."},
	{"stream", "info", API_DO_STREAM_INFO, API_GIVES_STREAM_INFO, {0, 0}, "Return the retained offsets and the settings."},
	{"stream", "mark", API_DO_MARK, API_GIVES_MARK, {API_BIT(API_AS), 0}, "Return the highest number of a publisher."},
	{"stream", "groups", API_DO_LIST_GROUPS, API_GIVES_GROUPS, {0, GROUP}, "List the consumer groups."},
	{"stream", "failed", API_DO_LIST_RECORDS, API_GIVES_FAILED_RECORDS,
		{0, GROUP | API_BIT(API_DELAYED) | API_BIT(API_CONTENT)},
		"List the records that have failed, or that wait for a retry."},
	{"stream", "create-group", API_DO_CREATE_GROUP, API_GIVES_DONE,
		{GROUP, API_BIT(API_FROM_OFFSET) | FILTER_OPTIONS | GROUP_ORDER | GROUP_POLICY | API_BIT(API_IF_ABSENT)},
		"Create a consumer group."},
	{"stream", "edit-group", API_DO_EDIT_GROUP, API_GIVES_DONE, {GROUP, GROUP_POLICY},
		"Change the retries of a consumer group."},
	{"stream", "delete-group", API_DO_DELETE_GROUP, API_GIVES_DONE, {GROUP, 0}, "Delete a consumer group without members."},
	{"stream", "pause", API_DO_PAUSE_GROUP, API_GIVES_GROUP_CHANGE, {GROUP, API_BIT(API_WAIT)},
		"Put a consumer group on hold."},
	{"stream", "resume", API_DO_RESUME_GROUP, API_GIVES_DONE, {GROUP, 0}, "End the hold of a consumer group."},
	{"stream", "retry", API_DO_RETRY_RECORDS, API_GIVES_GROUP_CHANGE, {GROUP, RECORD_CHOICE | API_BIT(API_NOW)},
		"Deliver failed records again, or end the wait of delayed ones."},
	{"stream", "dismiss", API_DO_DISMISS_RECORDS, API_GIVES_GROUP_CHANGE, {GROUP, RECORD_CHOICE},
		"Clear the count of lost records, or discard failed records."},
	{"stream", "rewind", API_DO_REWIND, API_GIVES_GROUP_CHANGE, {GROUP | API_BIT(API_REWIND_TO), 0},
		"Move a consumer group."},
	{COLLECTIONS, "info", API_DO_INFO, API_GIVES_INFO, {0, 0}, "Return the size and the settings."},
	{COLLECTIONS " stream", "create", API_DO_CREATE, API_GIVES_DONE, {0, 0},
		"Create the store in the pool. The gateway needs --allow-create."},
	{COLLECTIONS " stream", "edit", API_DO_EDIT, API_GIVES_DONE, {0, 0},
		"Change the given settings. The gateway needs --allow-create."},
	{COLLECTIONS " stream", "destroy", API_DO_DESTROY, API_GIVES_DONE, {0, API_BIT(API_FORCE)},
		"Delete a placed store. The gateway needs --allow-create."},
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
	[API_REPLACE] = "replace",
	[API_EVICT] = "evict",
	[API_NO_EVICT] = "no-evict",
	[API_MAX] = "max",
	[API_DESC] = "desc",
	[API_TAKEN] = "taken",
	[API_FAILED] = "failed",
	[API_RUNNING] = "running",
	[API_DELAYED] = "delayed",
	[API_DONE] = "done",
	[API_AT] = "at",
	[API_EVERY] = "every",
	[API_IF_REVISION] = "if-revision",
	[API_REVISIONS] = "revisions",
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

const char *api_kind_name(unsigned kind)
{
	if (kind == API_REGISTRY)
		return REGISTRY_KIND;
	return kind == API_LOCK ? "lock" : kind == API_STREAM ? "stream" : collection_kind_name(kind);
}

static struct api_form form_of(const struct verb *verb)
{
	struct api_form form = {0, 0};

	for (size_t i = 0; verb->spec[i] != '\0'; i++)
		form.required |= API_BIT(api_operand_member(verb, i));
	if (verb->shown == SHOWN_NEW_KEY)
		form = (struct api_form){form.required & ~API_BIT(API_PRIORITY), API_BIT(API_PRIORITY)};
	if (verb->repeats)
		form = (struct api_form){.optional = form.required | API_BIT(api_operand_member(verb, 0) + 1)};
	for (unsigned member = 0; member < API_MEMBERS; member++)
		if (option_of[member] && options_has_word(verb->row.options, option_of[member]))
			form.optional |= API_BIT(member);
	if (verb->bare == pqueue_pause)
		form.optional |= API_BIT(API_WAIT);
	return form;
}

static enum api_answer answer_of(unsigned kind, const struct verb *verb)
{
	if (verb_is_list(verb))
		return kind == COLLECTION_PQUEUE ? API_GIVES_JOBS : API_GIVES_ENTRIES;
	if (verb_is_push(verb))
		return API_GIVES_PUSH;
	switch ((int)verb->shown) {
	case SHOWN_NOTHING:
		return API_GIVES_DONE;
	case SHOWN_COUNT:
		return API_GIVES_COUNT;
	case SHOWN_TTL:
		return API_GIVES_TTL;
	default:
		return verb->repeats ? API_GIVES_LOOKUP : API_GIVES_ENTRY;
	}
}

enum api_media api_route_media(const struct api_route *route)
{
	const char *suffix = strchr(route->name, '.');

	return !suffix ? API_TAKES_JSON : strcmp(suffix, ".lines") == 0 ? API_TAKES_LINES : API_TAKES_RAW;
}

bool api_route_takes_key(const struct api_route *route)
{
	return route->action == API_DO_APPEND || route->verb == verb_find(COLLECTION_PQUEUE, "add");
}

bool api_route_has_settings(const struct api_route *route)
{
	return route->action == API_DO_CREATE || route->action == API_DO_EDIT;
}

static struct api_route route_of(const char *kind, const struct api_extra *row)
{
	struct api_route route = {row->name, row->action, row->answer, row->form, row->summary, NULL};

	if (row->action == API_DO_VERB)
		route.verb = verb_find(COLLECTION_PQUEUE, "add");
	if (api_route_has_settings(&route))
		route.form = row->action == API_DO_CREATE ? api_settings_create_form(kind) : api_settings_edit_form(kind);
	return route;
}

static void list_routes(unsigned kind, struct api_route out[ROUTES_MAX])
{
	const struct verb *verb;
	size_t count = 0;

	while (kind < COLLECTION_KINDS && (verb = verb_list(kind, count)) != NULL) {
		enum api_action action = verb_is_list(verb) ? API_DO_LIST : API_DO_VERB;

		out[count++] = (struct api_route){verb->row.name, action, answer_of(kind, verb), form_of(verb), NULL, verb};
		ASSERT(count < ROUTES_MAX);
	}
	for (const struct api_extra *row = extras; row < extras + sizeof extras / sizeof *extras; row++) {
		if (options_has_word(row->kinds, api_kind_name(kind)))
			out[count++] = route_of(api_kind_name(kind), row);
		ASSERT(count < ROUTES_MAX);
	}
}

const struct api_route *api_routes(unsigned kind)
{
	static struct api_route routes[API_KINDS][ROUTES_MAX];

	if (!routes[kind][0].name)
		list_routes(kind, routes[kind]);
	return routes[kind];
}
