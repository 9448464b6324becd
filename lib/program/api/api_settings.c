/* api_settings.c - see api_settings.h. */
#include "program/api/api_settings.h"

#include <stdio.h>

#include "program/options/setting_text.h"
#include "core/base/text.h"
#include "stores/pool/pool_settings.h"
#include "stores/values/document.h"

static_assert(API_SETTINGS_MEMBERS <= API_MEMBERS, "api_body_read fills at most API_MEMBERS values");

const struct api_rule *api_settings_rules(void)
{
	static struct api_rule rules[API_SETTINGS_MEMBERS];

	if (rules[0].name)
		return rules;
	SETTING_EACH (setting) {
		enum setting_form form = setting_rows[setting].form;
		bool is_text = form == SETTING_AS_TYPES || form == SETTING_AS_TAG || form == SETTING_AS_TIMING ||
			form == SETTING_AS_BACKOFF;

		rules[setting] = (struct api_rule){store_settings_key(setting), is_text ? SYNTAX_TEXT : SYNTAX_SETTING, 0, 0};
	}
	rules[API_SETTINGS_KEEP_BYTES] = (struct api_rule){"keep_bytes", SYNTAX_NUMBER, 1, API_NUMBER_MAX};
	rules[API_SETTINGS_IF_ABSENT] = *api_body_rule(API_IF_ABSENT);
	rules[API_SETTINGS_FORCE] = *api_body_rule(API_FORCE);
	return rules;
}

static struct api_form form_of(uint32_t settings)
{
	return (struct api_form){0, settings | (settings & SETTING_BIT(SETTING_KEEP) ? API_BIT(API_SETTINGS_KEEP_BYTES) : 0)};
}

struct api_form api_settings_create_form(const char *kind)
{
	return (struct api_form){0, form_of(store_settings_of_kind(kind)).optional | API_BIT(API_SETTINGS_IF_ABSENT)};
}

struct api_form api_settings_edit_form(const char *kind)
{
	const uint32_t settings = store_settings_of_kind(kind) & store_settings_with(SETTING_IS_EDITABLE);

	return (struct api_form){0,
		form_of(settings).optional | (settings & SETTING_BIT(SETTING_KEEP) ? API_BIT(API_SETTINGS_FORCE) : 0)};
}

/* Appends the value as it would be typed on the command line, and a NUL. */
static void put_text(enum setting setting, struct bytes json, struct buffer *out)
{
	if (json.data[0] == '"') {
		(void)document_text(json, out);
	} else if (setting_rows[setting].form == SETTING_AS_RETENTION || setting_rows[setting].form == SETTING_AS_DURATION) {
		api_body_put_seconds(json, out);
		buffer_append(out, bytes_of_text("s"));
	} else {
		buffer_append(out, json);
	}
	buffer_append(out, bytes_of("", 1));
}

static bool read_types(const char *kind, const char *text, struct store_settings *settings, struct api_error *error)
{
	struct store_settings usual = {0};

	(void)pool_settings_set_types(&usual, kind, NULL);
	return pool_settings_set_types(settings, kind, text) ||
		api_fail(error, 400, "operand",
			"'types' must have the form of '%s', with bytes, str, u64, i64, f64, bool or json", usual.types);
}

static bool read_setting(const char *kind, enum setting setting, struct bytes json, struct store_settings *settings,
	struct api_error *error)
{
	char problem[SETTING_PROBLEM_SIZE];
	struct buffer text = {0};
	bool is_valid;

	put_text(setting, json, &text);
	if (setting_rows[setting].form == SETTING_AS_TYPES)
		is_valid = read_types(kind, (const char *)text.data, settings, error);
	else
		is_valid = setting_text_parse(settings, setting, (const char *)text.data, problem) ||
			api_fail(error, 400, "operand", "'%s' is invalid: %s", store_settings_key(setting), problem);
	buffer_fini(&text);
	return is_valid;
}

static bool add_keep_bytes(uint64_t bytes, struct store_settings *settings, struct api_error *error)
{
	if (!store_settings_has(settings, SETTING_KEEP))
		settings->keep = STREAM_KEEP_ALL;
	if (settings->keep.bytes != UINT64_MAX)
		return api_fail(error, 400, "operand", "'keep' and 'keep_bytes' both give a size");
	settings->keep.bytes = bytes;
	settings->named |= SETTING_BIT(SETTING_KEEP);
	return true;
}

bool api_settings_read_retry(const struct api_value member[API_MEMBERS], struct retry_policy *out, struct api_error *error)
{
	struct store_settings given = {0};

	if ((member[API_ATTEMPTS].name && !read_setting(NULL, SETTING_ATTEMPTS, member[API_ATTEMPTS].json, &given, error)) ||
		(member[API_BACKOFF].name && !read_setting(NULL, SETTING_BACKOFF, member[API_BACKOFF].json, &given, error)))
		return false;
	*out = store_settings_retry_policy(&given);
	return true;
}

bool api_settings_read(struct bytes object, const char *kind, struct api_form form, struct api_settings *out,
	struct api_error *error)
{
	struct api_value member[API_MEMBERS] = {0};
	const struct api_value *keep_bytes = &member[API_SETTINGS_KEEP_BYTES];

	if (!api_body_read_by(api_settings_rules(), object, form, member, error))
		return false;
	SETTING_EACH (setting)
		if (member[setting].name && !read_setting(kind, setting, member[setting].json, &out->given, error))
			return false;
	out->if_absent = member[API_SETTINGS_IF_ABSENT].name != NULL;
	out->force = member[API_SETTINGS_FORCE].name != NULL;
	return !keep_bytes->name || add_keep_bytes(keep_bytes->number, &out->given, error);
}
