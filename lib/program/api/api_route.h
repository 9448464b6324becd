/*
 * api_route.h - the table of the POST routes, from which requests are parsed and the OpenAPI document is generated.
 */
#ifndef CMD_API_ROUTE_H
#define CMD_API_ROUTE_H

#include "program/verbs/verbs.h"
#include "program/api/api_body.h"

/* The kinds of route continue after those of collections. */
#define API_LOCK COLLECTION_KINDS
#define API_STREAM (COLLECTION_KINDS + 1)
#define API_KINDS (COLLECTION_KINDS + 2)
#define API_REGISTRY API_KINDS /* only channels have this kind */
#define API_KEY_HEADER "Idempotency-Key"
#define API_ADD_RAW "add.raw"

enum api_action {
	API_DO_VERB, /* a verb of verbs.h, unless another action applies */
	API_DO_LIST,
	API_DO_LIST_JOBS, /* `ls` or `len` of jobs that are not ready */
	API_DO_BATCH, /* `retry`, or a removal by prefix */
	API_DO_TXN,
	API_DO_WATCH,
	API_DO_CLAIM,
	API_DO_RENEW_JOB,
	API_DO_ACK,
	API_DO_FAIL,
	API_DO_RELEASE_JOB,
	API_DO_PAUSE_JOBS, /* `pause` of a queue with `wait` */
	API_DO_RESULT,
	API_DO_ACQUIRE,
	API_DO_RENEW_LOCK,
	API_DO_RELEASE,
	API_DO_GROUP_CLAIM,
	API_DO_GROUP_RENEW,
	API_DO_GROUP_ACK,
	API_DO_GROUP_FAIL,
	API_DO_GROUP_RELEASE,
	API_DO_APPEND,
	API_DO_READ,
	API_DO_INFO,
	API_DO_STREAM_INFO,
	API_DO_MARK,
	API_DO_LIST_GROUPS, /* from here to API_DO_REWIND: see api_admin.h */
	API_DO_LIST_RECORDS,
	API_DO_CREATE_GROUP,
	API_DO_DELETE_GROUP,
	API_DO_EDIT_GROUP,
	API_DO_PAUSE_GROUP,
	API_DO_RESUME_GROUP,
	API_DO_RETRY_RECORDS,
	API_DO_DISMISS_RECORDS,
	API_DO_REWIND,
	API_DO_CREATE,
	API_DO_EDIT,
	API_DO_DESTROY,
	API_ACTIONS
};

/* The objects of a successful response; api_schema.c lists their members. */
enum api_answer {
	API_GIVES_DONE,
	API_GIVES_ENTRY,
	API_GIVES_LOOKUP, /* one entry, or several */
	API_GIVES_COUNT,
	API_GIVES_TTL,
	API_GIVES_PUSH,
	API_GIVES_CLAIM,
	API_GIVES_LEASE,
	API_GIVES_JOB_LEASE, /* this, the next two and API_GIVES_CLAIM: one object, or with `count` or `leases` several */
	API_GIVES_RECORD_CLAIM,
	API_GIVES_RECORD_LEASE,
	API_GIVES_APPEND,
	API_GIVES_INFO,
	API_GIVES_STREAM_INFO,
	API_GIVES_MARK,
	API_GIVES_GROUP_CHANGE,
	API_GIVES_CHANGES, /* without end */
	API_GIVES_ENTRIES, /* this and the following are lists */
	API_GIVES_JOBS,
	API_GIVES_RECORDS,
	API_GIVES_GROUPS,
	API_GIVES_FAILED_RECORDS,
	API_ANSWERS
};

/* The form of a request's body, which the suffix of the route's name selects. */
enum api_media { API_TAKES_JSON, API_TAKES_RAW, API_TAKES_LINES };

struct api_route {
	const char *name; /* of the verb */
	enum api_action action;
	enum api_answer answer;
	struct api_form form; /* see api_route_has_settings */
	const char *summary; /* NULL: none */
	const struct verb *verb; /* NULL: it is no request of verbs.h */
};

const char *api_kind_name(unsigned kind);
const struct api_route *api_routes(unsigned kind); /* static; ends with a row without a name */
enum api_media api_route_media(const struct api_route *route);
bool api_route_takes_key(const struct api_route *route); /* in API_KEY_HEADER */
bool api_route_has_settings(const struct api_route *route); /* then its form is one of api_settings.h */
/* Returns the member for the operand at this position of verb.spec. If the verb repeats, the next member is its array. */
enum api_member api_operand_member(const struct verb *verb, size_t position);

#endif
