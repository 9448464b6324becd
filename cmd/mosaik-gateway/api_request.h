/*
 * api_request.h - parses POST /v1/KIND/NAME/VERB and its body, as far as that is possible without the store's types.
 */
#ifndef CMD_GATEWAY_API_REQUEST_H
#define CMD_GATEWAY_API_REQUEST_H

#include "cmd/shared/verbs/verbs.h"
#include "cmd/mosaik-gateway/api_body.h"

#define API_NAME_MAX 128 /* bytes */

/* The kinds of route continue after those of collections. */
#define API_LOCK COLLECTION_KINDS
#define API_STREAM (COLLECTION_KINDS + 1)

enum api_action {
	API_DO_VERB, /* a verb of verbs.h, except the next two */
	API_DO_LIST,
	API_DO_UPDATE,
	API_DO_TXN,
	API_DO_WATCH,
	API_DO_CLAIM,
	API_DO_RENEW_JOB,
	API_DO_ACK,
	API_DO_FAIL,
	API_DO_ACQUIRE,
	API_DO_RENEW_LOCK,
	API_DO_RELEASE,
	API_DO_APPEND,
	API_DO_READ,
	API_DO_INFO,
	API_ACTIONS
};

struct api_request {
	enum api_action action;
	unsigned kind; /* an enum collection_kind, API_LOCK or API_STREAM */
	char name[API_NAME_MAX + 1];
	const struct verb *verb; /* NULL: the action is not in verbs.h */
	bool writes;
	struct buffer object;
	struct api_value member[API_MEMBERS];
};

const char *api_kind_name(unsigned kind);

/* path: percent-encoded. An empty body means {}. *out needs api_request_fini, also if this returns false. */
bool api_request_read(const char *path, struct bytes body, struct api_request *out, struct api_error *error);
void api_request_fini(struct api_request *request);

bool api_request_waits(const struct api_request *request); /* a watch, or a request with `wait` */
bool api_request_needs_snapshot(const struct api_request *request); /* a list, or a `get` of several entries */

/* Returns the member for the operand at this position of verb.spec. If the verb repeats, the next member is its array. */
enum api_member api_operand_member(const struct verb *verb, size_t position);

#endif
