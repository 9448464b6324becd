/*
 * api_body.c - see api_body.h.
 */
#include "program/api/api_body.h"

#include <stdio.h>
#include <string.h>

#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/work/batch_rule.h"
#include "program/options/options.h"
#include "program/values/values.h"
#include "stores/collections/lease.h"
#include "stores/collections/lease_expiry.h"
#include "stores/values/document.h"
#include "stores/outcomes/job_record.h"

#define WAIT_MAX 600000 /* msec */
#define ELEMENTS_MAX 65536
#define BASE64_SUFFIX "_b64"

static const struct api_rule rules[API_MEMBERS] = {
	[API_OP] = {"op", SYNTAX_TEXT, 0, 0},
	[API_PRIORITY] = {"priority", SYNTAX_DATA, 0, 0},
	[API_KEY] = {"key", SYNTAX_DATA, 0, 0},
	[API_KEYS] = {"keys", SYNTAX_DATA_ARRAY, 1, ELEMENTS_MAX},
	[API_INDEX] = {"index", SYNTAX_NUMBER, 0, UINT64_MAX},
	[API_INDEXES] = {"indexes", SYNTAX_ARRAY, 1, ELEMENTS_MAX},
	[API_OTHER] = {"other", SYNTAX_NUMBER, 0, UINT64_MAX},
	[API_LENGTH] = {"length", SYNTAX_NUMBER, 0, UINT64_MAX},
	[API_VALUE] = {"value", SYNTAX_DATA, 0, 0},
	[API_VALUES] = {"values", SYNTAX_DATA_ARRAY, 1, ELEMENTS_MAX},
	[API_RANGE] = {"range", SYNTAX_TEXT, 0, 0},
	[API_FROM] = {"from", SYNTAX_DATA, 0, 0},
	[API_ABSENT] = {"absent", SYNTAX_FLAG, 1, 1},
	[API_TO] = {"to", SYNTAX_DATA, 0, 0},
	[API_DELETE] = {"delete", SYNTAX_FLAG, 1, 1},
	[API_BY] = {"by", SYNTAX_DATA, 0, 0},
	[API_PREFIX] = {"prefix", SYNTAX_DATA, 0, 0},
	[API_STEPS] = {"steps", SYNTAX_ARRAY, 1, ELEMENTS_MAX},
	[API_TTL] = {"ttl", SYNTAX_DURATION, 0, LEASE_TTL_MAX},
	[API_DELAY] = {"delay", SYNTAX_DURATION, 0, LEASE_TTL_MAX},
	[API_IF_ABSENT] = {"if_absent", SYNTAX_FLAG, 1, 1},
	[API_REPLACE] = {"replace", SYNTAX_FLAG, 1, 1},
	[API_EVICT] = {"evict", SYNTAX_FLAG, 1, 1},
	[API_NO_EVICT] = {"no_evict", SYNTAX_FLAG, 1, 1},
	[API_MAX] = {"max", SYNTAX_FLAG, 1, 1},
	[API_DESC] = {"desc", SYNTAX_FLAG, 1, 1},
	[API_INITIAL] = {"initial", SYNTAX_FLAG, 1, 1},
	[API_OUTCOMES] = {"outcomes", SYNTAX_FLAG, 1, 1},
	[API_CURSOR] = {"cursor", SYNTAX_TEXT, 0, 0},
	[API_WAIT] = {"wait", SYNTAX_DURATION, 0, WAIT_MAX},
	[API_RETRY] = {"retry", SYNTAX_NUMBER, 0, UINT32_MAX - 1},
	[API_LEASE] = {"lease", SYNTAX_TEXT, 0, 0},
	[API_STATUS] = {"status", SYNTAX_NUMBER, 0, UINT8_MAX},
	[API_DATA] = {"data", SYNTAX_DATA, 0, 0},
	[API_RECORDS] = {"records", SYNTAX_DATA_ARRAY, 1, ELEMENTS_MAX},
	[API_PUBLISHER] = {"publisher", SYNTAX_TEXT, 0, 0},
	[API_NUMBER] = {"number", SYNTAX_NUMBER, 0, API_NUMBER_MAX},
	[API_AFTER] = {"after", SYNTAX_NUMBER, 0, API_NUMBER_MAX},
	[API_AS] = {"as", SYNTAX_TEXT, 0, 0},
	[API_NUMBER_BY] = {"number_by", SYNTAX_TEXT, 0, 0},
	[API_AFTER_MARK] = {"after_mark", SYNTAX_NUMBER, 0, INT64_MAX},
	[API_ID] = {"id", SYNTAX_SETTING, 0, 0},
	[API_ID_BY] = {"id_by", SYNTAX_TEXT, 0, 0},
	[API_NO_COMPRESS] = {"no_compress", SYNTAX_FLAG, 1, 1},
	[API_FROM_OFFSET] = {"from", SYNTAX_POSITION, 0, API_NUMBER_MAX},
	[API_TO_OFFSET] = {"to", SYNTAX_POSITION, 0, API_NUMBER_MAX},
	[API_WHERE] = {"where", SYNTAX_ARRAY, 0, ELEMENTS_MAX},
	[API_RUN] = {"run", SYNTAX_NUMBER, 1, UINT64_MAX},
	[API_COUNT] = {"count", SYNTAX_NUMBER, 1, API_NUMBER_MAX},
	[API_TAKEN] = {"taken", SYNTAX_FLAG, 1, 1},
	[API_FAILED] = {"failed", SYNTAX_FLAG, 1, 1},
	[API_ALL] = {"all", SYNTAX_FLAG, 1, 1},
	[API_LEASE_TTL] = {"ttl", SYNTAX_DURATION, LEASE_LENGTH_MIN, LEASE_LENGTH_MAX},
	[API_REVISION] = {"revision", SYNTAX_NUMBER, 0, API_NUMBER_MAX},
	[API_IF_REVISION] = {"if_revision", SYNTAX_NUMBER, 0, API_NUMBER_MAX},
	[API_REVISIONS] = {"revisions", SYNTAX_FLAG, 1, 1},
	[API_FORCE] = {"force", SYNTAX_FLAG, 1, 1},
	[API_RUNNING] = {"running", SYNTAX_FLAG, 1, 1},
	[API_DELAYED] = {"delayed", SYNTAX_FLAG, 1, 1},
	[API_NOW] = {"now", SYNTAX_FLAG, 1, 1},
	[API_LEASES] = {"leases", SYNTAX_ARRAY, 1, BATCH_HELD_MAX},
	[API_CLAIM_COUNT] = {"count", SYNTAX_NUMBER, 1, BATCH_HELD_MAX},
	[API_ATTEMPTS] = {"attempts", SYNTAX_SETTING, 0, 0},
	[API_BACKOFF] = {"backoff", SYNTAX_TEXT, 0, 0},
	[API_ERROR] = {"error", SYNTAX_TEXT, 0, 0},
	[API_REJECT] = {"reject", SYNTAX_FLAG, 1, 1},
	[API_RETRY_DELAY] = {"delay", SYNTAX_DURATION, 0, RETRY_DELAY_MAX},
	[API_ORDER_BY] = {"order_by", SYNTAX_TEXT, 0, 0},
	[API_ORDERED] = {"ordered", SYNTAX_FLAG, 1, 1},
	[API_REWIND_TO] = {"to", SYNTAX_POSITION, 0, API_NUMBER_MAX},
	[API_OFFSET] = {"offset", SYNTAX_NUMBER, 0, API_NUMBER_MAX},
	[API_OFFSETS] = {"offsets", SYNTAX_ARRAY, 1, ELEMENTS_MAX},
	[API_AT] = {"at", SYNTAX_TEXT, 0, 0},
	[API_EVERY] = {"every", SYNTAX_DURATION, JOB_EVERY_MIN, JOB_SPAN_MAX},
	[API_DONE] = {"done", SYNTAX_FLAG, 1, 1},
	[API_RESULT] = {"result", SYNTAX_DATA, 0, 0},
	[API_CONTENT] = {"content", SYNTAX_FLAG, 1, 1},
	[API_NEXT] = {"next", SYNTAX_FLAG, 1, 1},
};

static const struct {
	const char *description, *unit;
} syntaxes[] = {
	[SYNTAX_DATA] = {"data", ""},
	[SYNTAX_DATA_ARRAY] = {"an array", " elements"},
	[SYNTAX_ARRAY] = {"an array", " elements"},
	[SYNTAX_TEXT] = {"a string without NUL", ""},
	[SYNTAX_FLAG] = {"true or false", ""},
	[SYNTAX_NUMBER] = {"a whole number that is not negative", ""},
	[SYNTAX_DURATION] = {"a number of seconds, or a duration such as 250ms or 5m", " ms"},
	[SYNTAX_POSITION] = {"a whole number that is not negative, or a string such as -10m", ""},
	[SYNTAX_SETTING] = {"a number that is not negative, or a string without NUL", ""},
};

const struct api_rule *api_body_rule(enum api_member member)
{
	return &rules[member];
}

void api_body_put_seconds(struct bytes json, struct buffer *out)
{
	struct buffer stored = {0};
	char text[32];

	if (type_from_text(TYPE_F64, json, &stored) == OK) {
		double seconds = type_get_f64(stored.data);

		if (snprintf(text, sizeof text, "%.3f", seconds > 0 && seconds < 0.001 ? 0.001 : seconds) < (int)sizeof text)
			buffer_append(out, bytes_of_text(text));
	}
	buffer_fini(&stored);
}

/* Returns whether the value has the syntax. scratch: empty. */
static bool read_syntax(enum api_syntax syntax, struct api_value *value, struct buffer *scratch)
{
	struct bytes rest = value->json, element;
	msec duration;

	if ((syntax == SYNTAX_POSITION || syntax == SYNTAX_SETTING) && value->json.data[0] == '"')
		syntax = SYNTAX_TEXT;
	switch (syntax) {
	case SYNTAX_DATA:
		break;
	case SYNTAX_DATA_ARRAY:
	case SYNTAX_ARRAY:
		while (document_element(&rest, &element))
			value->number++;
		return value->json.data[0] == '[';
	case SYNTAX_TEXT:
		return document_text(value->json, scratch) && !text_has(buffer_bytes(scratch), '\0');
	case SYNTAX_SETTING:
		return text_span(&rest, TEXT_DIGITS).size > 0;
	case SYNTAX_FLAG:
		value->number = 1;
		return text_is(value->json, "true");
	case SYNTAX_NUMBER:
	case SYNTAX_POSITION:
		/* Large numbers may be quoted. No digit needs an escape. */
		if (rest.data[0] == '"')
			rest = bytes_of(rest.data + 1, rest.size - 2);
		if (type_from_text(TYPE_U64, rest, scratch) != OK)
			return false;
		value->number = type_get_u64(scratch->data);
		break;
	case SYNTAX_DURATION:
		if (!document_text(value->json, scratch))
			api_body_put_seconds(value->json, scratch);
		if (text_has(buffer_bytes(scratch), '\0'))
			return false;
		buffer_append(scratch, bytes_of("", 1));
		if (options_duration((const char *)scratch->data, &duration) != OK)
			return false;
		value->number = (uint64_t)duration;
		break;
	}
	return true;
}

static bool read_value(const struct api_rule *rule, struct api_value *value, struct api_error *error)
{
	struct buffer scratch = {0};
	bool is_valid;

	if (rule->syntax == SYNTAX_FLAG && text_is(value->json, "false"))
		return true;
	value->name = rule->name;
	is_valid = read_syntax(rule->syntax, value, &scratch);
	buffer_fini(&scratch);
	if (!is_valid)
		return api_fail(error, 400, "usage", "'%s' must be %s", rule->name, syntaxes[rule->syntax].description);
	if (value->number < rule->least || value->number > rule->most)
		return api_fail(error, 400, "usage", "'%s' is outside its limits of %llu to %llu%s", rule->name,
			(unsigned long long)rule->least, (unsigned long long)rule->most, syntaxes[rule->syntax].unit);
	return true;
}

/* Returns API_MEMBERS if no allowed member has this name. */
static size_t find_member(const struct api_rule *table, struct bytes name, api_member_set allowed, bool *is_base64)
{
	const size_t suffix = strlen(BASE64_SUFFIX);

	*is_base64 = name.size > suffix && text_ends_with(name, BASE64_SUFFIX);
	name.size -= *is_base64 ? suffix : 0;
	for (size_t i = 0; i < API_MEMBERS; i++)
		if ((allowed & API_BIT(i)) && text_is(name, table[i].name) &&
			(!*is_base64 || table[i].syntax <= SYNTAX_DATA_ARRAY))
			return i;
	return API_MEMBERS;
}

static bool refuse_unknown(const struct api_rule *table, struct bytes name, api_member_set allowed, struct api_error *error)
{
	char shown[VALUES_SHOWN_SIZE];
	struct buffer names = {0};

	for (size_t i = 0; i < API_MEMBERS; i++) {
		if (!(allowed & API_BIT(i)))
			continue;
		buffer_append(&names, bytes_of_text(names.size > 0 ? ", " : ""));
		buffer_append(&names, bytes_of_text(table[i].name));
	}
	buffer_append(&names, bytes_of("", 1));
	values_quote(name, shown);
	api_fail(error, 400, "usage", "unknown member '%s'; allowed: %s", shown, allowed ? (const char *)names.data : "none");
	buffer_fini(&names);
	return false;
}

/*
 * Whether a null with this name means "not given". It must not remove a JSON value or the condition of a write.
 * A typed client also sends null for members that only other steps of a transaction have. at: from find_member.
 */
static bool omits(const struct api_rule *table, struct bytes name, size_t at, const struct api_value member[API_MEMBERS])
{
	const api_member_set kept = API_BIT(API_PRIORITY) | API_BIT(API_KEY) | API_BIT(API_VALUE) | API_BIT(API_FROM) |
		API_BIT(API_TO) | API_BIT(API_IF_REVISION);
	bool is_base64;

	if (at == API_MEMBERS)
		return table == rules && find_member(rules, name, ~(api_member_set)0, &is_base64) < API_MEMBERS;
	return table != rules || !(kept & API_BIT(at)) || member[at].name || text_ends_with(name, BASE64_SUFFIX);
}

bool api_body_read_by(const struct api_rule *table, struct bytes object, struct api_form form,
	struct api_value member[API_MEMBERS], struct api_error *error)
{
	struct bytes name, json;
	bool is_base64;

	if (object.data[0] != '{')
		return api_fail(error, 400, "usage", "expected a JSON object");
	while (document_next_member(&object, &name, &json)) {
		size_t at = find_member(table, name, form.required | form.optional, &is_base64);

		if (text_is(json, "null") && omits(table, name, at, member))
			continue;
		if (at == API_MEMBERS)
			return refuse_unknown(table, name, form.required | form.optional, error);
		if (member[at].name && !text_is(member[at].json, "null"))
			return api_fail(error, 400, "usage", "'%s' and '%s_b64' cannot be combined", table[at].name,
				table[at].name);
		member[at] = (struct api_value){.json = json, .encoding = is_base64 ? API_IS_BASE64 : API_IS_JSON};
		if (!read_value(&table[at], &member[at], error))
			return false;
	}
	for (size_t i = 0; i < API_MEMBERS; i++)
		if ((form.required & API_BIT(i)) && !member[i].name)
			return api_fail(error, 400, "usage", "the member '%s' is missing", table[i].name);
	return true;
}

bool api_body_read(struct bytes object, struct api_form form, struct api_value member[API_MEMBERS], struct api_error *error)
{
	return api_body_read_by(rules, object, form, member, error);
}

bool api_body_has_either(const struct api_value member[API_MEMBERS], enum api_member a, enum api_member b,
	struct api_error *error)
{
	return !member[a].name != !member[b].name ||
		api_fail(error, 400, "usage", "exactly one of '%s' and '%s' is required", rules[a].name, rules[b].name);
}

static bool decode_base64(const struct api_value *value, enum type type, struct buffer *out, struct api_error *error)
{
	struct bytes json = value->json;

	if (type != TYPE_BYTES)
		return api_fail(error, 400, "operand", "'%s_b64' is only for the type bytes, not %s", value->name,
			type_name(type));
	return (json.data[0] == '"' && base64_decode(bytes_of(json.data + 1, json.size - 2), out)) ||
		api_fail(error, 400, "operand", "'%s_b64' must be base64 with padding", value->name);
}

bool api_value_text(const struct api_value *value, enum type type, struct buffer *out, struct api_error *error)
{
	struct bytes json = value->json;

	if (value->encoding == API_IS_PLAIN) {
		buffer_append(out, json);
		return true;
	}
	if (value->encoding == API_IS_BASE64)
		return decode_base64(value, type, out, error);
	if (type == TYPE_BYTES || type == TYPE_STR)
		return document_text(json, out) ||
			api_fail(error, 400, "operand", "%s'%s' must be a string, because its type is %s",
				value->number > 0 ? "each element of " : "", value->name, type_name(type));
	/* Large numbers are quoted. No number needs an escape. */
	if (type != TYPE_JSON && type != TYPE_BOOL && json.data[0] == '"')
		json = bytes_of(json.data + 1, json.size - 2);
	buffer_append(out, json);
	return true;
}
