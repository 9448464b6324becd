/*
 * api_body.h - the members of the JSON object in a gateway request.
 */
#ifndef CMD_API_BODY_H
#define CMD_API_BODY_H

#include "program/api/api_error.h"
#include "stores/values/type.h"

enum api_member {
	API_OP,
	API_PRIORITY,
	API_KEY,
	API_KEYS,
	API_INDEX,
	API_INDEXES,
	API_OTHER,
	API_LENGTH,
	API_VALUE,
	API_VALUES,
	API_RANGE,
	API_FROM,
	API_ABSENT,
	API_TO,
	API_DELETE,
	API_BY,
	API_PREFIX,
	API_STEPS,
	API_TTL,
	API_DELAY,
	API_IF_ABSENT,
	API_REPLACE,
	API_EVICT,
	API_NO_EVICT,
	API_MAX,
	API_DESC,
	API_INITIAL,
	API_OUTCOMES,
	API_CURSOR,
	API_WAIT,
	API_RETRY,
	API_LEASE,
	API_STATUS,
	API_DATA,
	API_RECORDS,
	API_PUBLISHER,
	API_NUMBER,
	API_AFTER,
	API_AS,
	API_NUMBER_BY,
	API_AFTER_MARK,
	API_ID,
	API_ID_BY,
	API_NO_COMPRESS,
	API_FROM_OFFSET,
	API_TO_OFFSET,
	API_WHERE,
	API_RUN,
	API_COUNT,
	API_TAKEN,
	API_FAILED,
	API_ALL,
	API_LEASE_TTL,
	API_REVISION,
	API_IF_REVISION,
	API_REVISIONS,
	API_FORCE,
	API_RUNNING,
	API_DELAYED,
	API_NOW,
	API_LEASES,
	API_CLAIM_COUNT,
	API_ATTEMPTS,
	API_BACKOFF,
	API_ERROR,
	API_REJECT,
	API_RETRY_DELAY,
	API_ORDER_BY,
	API_ORDERED,
	API_REWIND_TO,
	API_OFFSET,
	API_OFFSETS,
	API_NEXT,
	API_AT,
	API_EVERY,
	API_DONE,
	API_RESULT,
	API_CONTENT,
	API_MEMBERS,
};
__extension__ typedef unsigned __int128 api_member_set;
static_assert(API_MEMBERS <= 128, "a set has a bit for each member");
#define API_BIT(member) ((api_member_set)1 << (member))
#define API_NUMBER_MAX (UINT64_C(1) << 53) /* a double holds it exactly */
#define API_STEP_OPS "is has absent revision put del"

/* Only the store's types can decide whether data is valid. */
enum api_syntax {
	SYNTAX_DATA,
	SYNTAX_DATA_ARRAY,
	SYNTAX_ARRAY,
	SYNTAX_TEXT,
	SYNTAX_FLAG,
	SYNTAX_NUMBER,
	SYNTAX_DURATION,
	SYNTAX_POSITION,
	SYNTAX_SETTING /* a number or a string, which its user checks */
};

struct api_rule {
	const char *name;
	enum api_syntax syntax;
	uint64_t least, most; /* of api_value.number */
};

enum api_encoding {
	API_IS_JSON,
	API_IS_BASE64, /* a JSON string in NAME_b64 */
	API_IS_PLAIN /* no JSON, but the bytes themselves; the elements of an array are lines */
};

struct api_value {
	const char *name; /* NULL: the member is absent. An option that is null or false counts as absent */
	struct bytes json; /* borrowed from the object */
	enum api_encoding encoding;
	uint64_t number; /* of a number; msec of a duration; the elements of an array; 1 for true */
};

struct api_form {
	api_member_set required, optional; /* sets of API_BIT */
};

const struct api_rule *api_body_rule(enum api_member member);
/* object: in the form of values/document.h. `member` must be zeroed. Returns false if the object does not have this form. */
bool api_body_read(struct bytes object, struct api_form form, struct api_value member[API_MEMBERS], struct api_error *error);
/* The same, where the bits of the form and the members index another table of rules. */
bool api_body_read_by(const struct api_rule *table, struct bytes object, struct api_form form,
	struct api_value member[API_MEMBERS], struct api_error *error);
/* Appends a number of seconds without an exponent, or nothing for another value. Only 0 becomes 0. */
void api_body_put_seconds(struct bytes json, struct buffer *out);
/* Returns false unless exactly one of the two members is present. */
bool api_body_has_either(const struct api_value member[API_MEMBERS], enum api_member a, enum api_member b,
	struct api_error *error);
/* Appends a key, value or priority as it would be typed on the command line. Returns false if its JSON type does not fit. */
bool api_value_text(const struct api_value *value, enum type type, struct buffer *out, struct api_error *error);

#endif
