/*
 * api_request.h - parses POST /v1/KIND/NAME/VERB and its body, as far as that is possible without the store's types.
 */
#ifndef CMD_API_REQUEST_H
#define CMD_API_REQUEST_H

#include "program/api/api_framing.h"
#include "program/api/api_group.h"
#include "program/api/api_route.h"
#include "program/api/api_selection.h"
#include "program/api/api_settings.h"
#include "mesh/access/permission.h"
#include "streams/records/record_id.h"

#define API_NAME_MAX 128 /* bytes */

/* The group to which a request is sent: the one in its path, or the registry of the pool. */
enum api_party { API_ASKS_TARGET, API_ASKS_REGISTRY };

struct api_request {
	enum api_action action;
	unsigned kind; /* an enum collection_kind, API_LOCK or API_STREAM */
	char name[API_NAME_MAX + 1];
	const struct verb *verb; /* NULL: the action is not in verbs.h */
	bool writes;
	enum api_party party; /* at present; see task_turn_to */
	enum api_answer answer;
	enum api_framing framing;
	const struct api_route *route;
	struct id token; /* the hash of the caller's; zero: the gateway has none */
	struct buffer object; /* the body */
	struct buffer priority; /* from the query */
	struct buffer key; /* see api_request_identify; empty: none */
	bool is_signed; /* by a webhook's secret; the key is then the hash of the body */
	struct record_id id; /* of an append with a key: it covers the key and the body */
	struct api_value member[API_MEMBERS];
	struct api_selection selection; /* of a stream */
	struct api_group group; /* of a route for consumer groups that has `as` */
	struct buffer offsets; /* see api_admin.h */
	struct api_settings settings; /* of API_DO_CREATE and API_DO_EDIT, in place of `member` */
};

struct api_need {
	enum access_verb verb, other; /* either suffices; they may be equal */
};

/* Reads only the path, which decides the permission. *request then owns nothing. */
bool api_request_read_path(const char *path, struct api_request *request, struct api_error *error);
/* path: percent-encoded. An empty body means {}. *out needs api_request_fini, also if this returns false. */
bool api_request_read(const char *path, struct bytes body, struct api_request *out, struct api_error *error);
bool api_request_decode(struct bytes encoded, struct buffer *out); /* appends; false: a % lacks its two digits */
/*
 * Sets the key by which a retry is recognised, in place of an earlier one. It has no effect if the key is empty, if the route
 * takes none, or if the body has its own ids or numbers.
 */
void api_request_identify(struct api_request *request, struct bytes key, struct bytes body);
void api_request_push_under_key(struct api_request *request); /* makes an add.raw with a key a `push` with if_absent */
void api_request_select_json(struct api_request *request); /* sets `framing`; no effect on a watch */
void api_request_fini(struct api_request *request);

struct api_need api_request_need(const struct api_request *request); /* of a token, and of the gateway's certificate */
bool api_request_manages(const struct api_request *request); /* `create`, `edit` or `destroy` */
bool api_request_waits(const struct api_request *request); /* a watch, or a request with `wait` */

#endif
