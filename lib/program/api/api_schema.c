/*
 * api_schema.c - see api_schema.h.
 */
#include "program/api/api_schema.h"

#include <stdio.h>
#include <string.h>

#include "program/api/api_settings.h"
#include "program/client/store_report.h"
#include "program/consumers/group_rows.h"
#include "program/formats/json_put.h"
#include "program/options/options.h"

#define NAME_SIZE 64
#define ENTRY "index priority key value revision"
#define CLAIMED_RECORD "run produced seq try lease valid_ms"
#define OUTCOME "ready_at status failed_at last_error every_ms last_run finished_at result"
#define LEASE "lease token valid_ms"

/* The members of responses by their type. All others are whole numbers. */
#define DATA_MEMBERS "priority key value evicted host data result"
#define TEXT_MEMBERS "op lease cursor error detail reason applied mark_str state last_run last_error"
#define FLAG_MEMBERS "omitted last again"
#define NULLABLE_MEMBERS "ttl_ms status failed_at ready_at last_error last_run finished_at"

static const struct api_object {
	const char *name; /* NULL: the answer is a list of "Entry" */
	const char *required, *optional;
	const char *found; /* the object in the optional array of that name; NULL: it has none */
} answers[API_ANSWERS] = {
	[API_GIVES_DONE] = {"Done", "", "count revision", NULL},
	[API_GIVES_ENTRY] = {"Entry", "", ENTRY " state " OUTCOME, NULL},
	[API_GIVES_LOOKUP] = {"Lookup", "", ENTRY " state " OUTCOME, "Entry"},
	[API_GIVES_COUNT] = {"Count", "count", "", NULL},
	[API_GIVES_TTL] = {"Lifetime", "ttl_ms", "", NULL},
	[API_GIVES_PUSH] = {"Pushed", "", "key evicted added", NULL},
	[API_GIVES_CLAIM] = {"Claim", "", LEASE " try priority key value", "ClaimedJob"},
	[API_GIVES_JOB_LEASE] = {"JobLease", "", LEASE, "Lease"},
	[API_GIVES_LEASE] = {"Lease", LEASE, "", NULL},
	[API_GIVES_RECORD_CLAIM] = {"RecordClaim", "", CLAIMED_RECORD " data again", "ClaimedRecord"},
	[API_GIVES_RECORD_LEASE] = {"RecordLease", "", "lease valid_ms", "RenewedLease"},
	[API_GIVES_APPEND] = {"Appended", "added next", "offset number skipped mark mark_str", NULL},
	[API_GIVES_INFO] = {"StoreInfo", "entries bytes", "", NULL},
	[API_GIVES_STREAM_INFO] = {"StreamInfo", "first next run run_first", "", NULL},
	[API_GIVES_MARK] = {"Mark", "mark mark_str", "", NULL},
	[API_GIVES_GROUP_CHANGE] = {"GroupChange", "", "count lost running offset skipped", NULL},
	[API_GIVES_GROUPS] = {"ConsumerGroup", "offset backlog failed members lost blocked delayed", "", NULL},
	[API_GIVES_FAILED_RECORDS] = {"FailedRecord", "offset attempts", "", NULL},
	[API_GIVES_CHANGES] = {"Change", "op", ENTRY " version length other last cursor", NULL},
	[API_GIVES_RECORDS] = {"StreamRecord", "run", "produced cursor seq data next", NULL},
	[API_GIVES_JOBS] = {"Job", "", "priority key value host try " OUTCOME, NULL},
};

static const struct api_object others[] = {
	{"Problem", "status error detail", "reason applied", "Found"},
	{"ClaimedJob", LEASE " try", "priority key value", NULL},
	{"ClaimedRecord", CLAIMED_RECORD, "data again", NULL},
	{"RenewedLease", "lease valid_ms", "", NULL},
	{"Found", "", ENTRY " op omitted offset added next number skipped mark mark_str state " OUTCOME, NULL},
	{"Step", "op", "key value revision", NULL},
};

void api_schema_put_reference(const char *member, const char *name, struct buffer *out)
{
	char target[2 * NAME_SIZE];

	snprintf(target, sizeof target, "#/components/schemas/%s", name);
	json_put_open(out, member, '{');
	json_put_text(out, "$ref", target);
	json_put_close(out, "}");
}

/* type: NULL for a key, value or priority. */
static void open_schema(const char *name, const char *type, struct buffer *out)
{
	json_put_open(out, name, '{');
	json_put_text(out, type ? "type" : "description", type ? type : "Of the store's type; a string by default.");
	if (type && strcmp(type, "integer") == 0)
		json_put_text(out, "format", "int64");
	else if (type && strcmp(type, "number") == 0)
		json_put_text(out, "format", "double");
}

static void put_nullable(struct buffer *out)
{
	json_put_raw(out, "nullable", bytes_of_text("true"));
}

/* Unless an optional array is nullable, some generated clients send an empty one. */
static void put_typed(const char *name, const char *type, bool is_array, struct buffer *out)
{
	if (is_array) {
		open_schema(name, "array", out);
		put_nullable(out);
	}
	open_schema(is_array ? "items" : name, type, out);
	json_put_close(out, is_array ? "}}" : "}");
}

static void put_data(const char *name, bool is_array, struct buffer *out)
{
	char base64[2 * NAME_SIZE];

	snprintf(base64, sizeof base64, "%s_b64", name);
	put_typed(name, NULL, is_array, out);
	put_typed(base64, "string", is_array, out);
}

static void put_list(const char *name, const char *element, struct buffer *out)
{
	open_schema(name, "array", out);
	api_schema_put_reference("items", element, out);
	json_put_close(out, "}");
}

/* Closes the properties and their object. required: the elements of that array, which must not be empty; taken. */
static void close_object(struct buffer *required, struct buffer *out)
{
	json_put_close(out, "}");
	if (required->size > 0) {
		json_put_open(out, "required", '[');
		buffer_append(out, buffer_bytes(required));
		json_put_close(out, "]");
	}
	json_put_close(out, "}");
	buffer_fini(required);
}

/* ---- requests ---- */

static void put_bounded(const struct api_rule *rule, struct buffer *out)
{
	uint64_t unit = rule->syntax == SYNTAX_DURATION ? 1000 : 1;

	open_schema(rule->name, unit > 1 ? "number" : "integer", out);
	if (unit > 1)
		json_put_text(out, "description", "Seconds.");
	json_put_number(out, "minimum", rule->least / unit);
	if (rule->most <= INT32_MAX)
		json_put_number(out, "maximum", rule->most / unit);
	json_put_close(out, "}");
}

/* For a number that a double may round, and for a position in a stream. */
static void put_number_or_string(const struct api_rule *rule, struct buffer *out)
{
	json_put_open(out, rule->name, '{');
	json_put_open(out, "oneOf", '[');
	open_schema(NULL, "integer", out);
	json_put_number(out, "minimum", rule->least);
	json_put_close(out, "}");
	open_schema(NULL, "string", out);
	if (rule->syntax == SYNTAX_POSITION)
		json_put_text(out, "example", "-10m");
	else if (rule->syntax == SYNTAX_NUMBER)
		json_put_text(out, "pattern", "^[0-9]+$");
	json_put_close(out, "}]}");
}

static void put_plain(const struct api_rule *rule, struct buffer *out)
{
	if (rule->syntax == SYNTAX_TEXT || rule->syntax == SYNTAX_FLAG)
		put_typed(rule->name, rule->syntax == SYNTAX_TEXT ? "string" : "boolean", false, out);
	else
		put_bounded(rule, out);
}

/* Generated clients handle one type best, so only a setting that needs a word is also described as a string. */
static void put_setting(enum api_action action, enum setting setting, struct buffer *out)
{
	const struct setting_row *row = &setting_rows[setting];
	struct api_rule rule = {store_settings_key(setting), SYNTAX_NUMBER, row->least, row->most};

	if (row->form == SETTING_AS_RETENTION || row->form == SETTING_AS_DURATION)
		rule = (struct api_rule){rule.name, SYNTAX_DURATION, 0, API_NUMBER_MAX};
	if (row->form != SETTING_AS_RETENTION && !(row->traits & SETTING_TAKES_INF) &&
		!(action == API_DO_EDIT && (row->traits & SETTING_TAKES_NONE))) {
		put_bounded(&rule, out);
		return;
	}
	json_put_open(out, store_settings_key(setting), '{');
	json_put_open(out, "oneOf", '[');
	rule.name = NULL;
	put_bounded(&rule, out);
	open_schema(NULL, "string", out);
	json_put_text(out, "example", row->traits & SETTING_TAKES_INF ? "inf" : "none");
	json_put_close(out, "}]}");
}

static void put_operand(enum api_member member, struct buffer *out)
{
	const struct api_rule *rule = api_body_rule(member);

	if (rule->syntax <= SYNTAX_DATA_ARRAY)
		put_data(rule->name, rule->syntax == SYNTAX_DATA_ARRAY, out);
	else if (member == API_STEPS)
		put_list(rule->name, "Step", out);
	else if (member == API_AFTER_MARK || member == API_ID || rule->syntax == SYNTAX_POSITION)
		put_number_or_string(rule, out);
	else if (member == API_ATTEMPTS)
		put_setting(API_DO_EDIT, SETTING_ATTEMPTS, out);
	else if (rule->syntax == SYNTAX_ARRAY)
		put_typed(rule->name, member == API_WHERE || member == API_LEASES ? "string" : "integer", true, out);
	else
		put_plain(rule, out);
}

static void put_settings_member(enum api_action action, unsigned member, struct buffer *out)
{
	const struct api_rule *rule = &api_settings_rules()[member];

	if (rule->syntax == SYNTAX_SETTING)
		put_setting(action, member, out);
	else
		put_plain(rule, out);
}

/* Data is never listed as required, because its base64 form can replace it. */
void api_schema_put_request(const char *name, const struct api_route *route, struct buffer *out)
{
	const struct api_form form = route->form;
	struct buffer required = {0};

	open_schema(name, "object", out);
	json_put_raw(out, "additionalProperties", bytes_of_text("false"));
	json_put_open(out, "properties", '{');
	for (unsigned member = 0; member < API_MEMBERS; member++) {
		if (!((form.required | form.optional) & API_BIT(member)))
			continue;
		if (api_route_has_settings(route))
			put_settings_member(route->action, member, out);
		else
			put_operand(member, out);
		if ((form.required & API_BIT(member)) && api_body_rule(member)->syntax > SYNTAX_DATA_ARRAY)
			json_put_text(&required, NULL, api_body_rule(member)->name);
	}
	close_object(&required, out);
}

/* ---- responses ---- */

static void put_member(const struct api_object *object, const char *name, struct buffer *out)
{
	if (options_has_word(DATA_MEMBERS, name)) {
		put_data(name, false, out);
	} else if (options_has_word(TEXT_MEMBERS, name)) {
		open_schema(name, "string", out);
		if (strcmp(object->name, "Step") == 0)
			json_put_text(out, "description", "One of: " API_STEP_OPS);
		if (options_has_word(NULLABLE_MEMBERS, name))
			put_nullable(out);
		json_put_close(out, "}");
	} else {
		bool is_flag = options_has_word(FLAG_MEMBERS, name) || object == &answers[API_GIVES_PUSH];

		open_schema(name, is_flag ? "boolean" : "integer", out);
		if (options_has_word(NULLABLE_MEMBERS, name))
			put_nullable(out);
		json_put_close(out, "}");
	}
}

static bool next_word(const char **words, char out[NAME_SIZE])
{
	size_t size = strcspn(*words, " ");

	snprintf(out, NAME_SIZE, "%.*s", (int)size, *words);
	*words += size + strspn(*words + size, " ");
	return size > 0;
}

/* The members of a listing that the object does not list. */
static void put_columns(const struct api_object *object, const struct column *columns, struct buffer *out)
{
	char flag[NAME_SIZE];

	for (const struct column *column = columns; column->name; column++) {
		if (options_has_word(object->required, column->name))
			continue;
		open_schema(column->name, listing_is_number(column->kind) ? "integer" : "string", out);
		put_nullable(out);
		json_put_close(out, "}");
		snprintf(flag, sizeof flag, "is_%s", column->name);
		if (listing_is_yes_no(column->kind))
			put_typed(flag, "boolean", false, out);
	}
}

/* A queue has all the members of the other collections. */
static void put_info_members(const struct api_object *object, struct buffer *out)
{
	struct store_report report;

	if (object == &answers[API_GIVES_INFO])
		store_report_init_collection(&report, api_kind_name(COLLECTION_PQUEUE));
	else
		store_report_init(&report, api_kind_name(API_STREAM), &(struct column){0});
	put_columns(object, report.column, out);
}

static void put_object(const struct api_object *object, struct buffer *out)
{
	struct buffer required = {0};
	struct column of_records[RECORD_ROW_COLUMNS];
	char name[NAME_SIZE];

	open_schema(object->name, "object", out);
	json_put_open(out, "properties", '{');
	for (const char *rest = object->required; next_word(&rest, name);) {
		put_member(object, name, out);
		json_put_text(&required, NULL, name);
	}
	for (const char *rest = object->optional; next_word(&rest, name);)
		put_member(object, name, out);
	if (object->found)
		put_list("found", object->found, out);
	if (object == &answers[API_GIVES_INFO] || object == &answers[API_GIVES_STREAM_INFO])
		put_info_members(object, out);
	group_rows_record_columns(false, ROW_ENDS_WITH_DATA, of_records);
	if (object == &answers[API_GIVES_GROUPS] || object == &answers[API_GIVES_FAILED_RECORDS])
		put_columns(object, object == &answers[API_GIVES_GROUPS] ? group_rows_columns : of_records, out);
	close_object(&required, out);
}

void api_schema_put_shared(struct buffer *out)
{
	for (size_t i = 0; i < API_ANSWERS; i++)
		if (answers[i].name)
			put_object(&answers[i], out);
	for (size_t i = 0; i < sizeof others / sizeof *others; i++)
		put_object(&others[i], out);
}

void api_schema_put_answer(enum api_answer answer, struct buffer *out)
{
	if (answer >= API_GIVES_ENTRIES)
		put_list("schema", answers[answer].name ? answers[answer].name : "Entry", out);
	else
		api_schema_put_reference("schema", answers[answer].name, out);
}
