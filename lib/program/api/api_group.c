/*
 * api_group.c - see api_group.h.
 */
#include "program/api/api_group.h"

#include <string.h>

#include "program/api/api_settings.h"
#include "program/options/setting_text.h"
#include "stores/values/document.h"
#include "streams/ledger/group_operation.h"
#include "streams/ledger/stream_lease.h"

/* out: zeroed, with room for `most` bytes and a NUL. */
static bool read_text(const struct api_value *value, size_t most, char *out, struct api_error *error)
{
	struct buffer text = {0};
	bool is_valid = document_text(value->json, &text) && text.size > 0 && text.size <= most;

	if (is_valid)
		memcpy(out, text.data, text.size);
	buffer_fini(&text);
	return is_valid || api_fail(error, 400, "usage", "'%s' must have 1 to %zu bytes", value->name, most);
}

/* Returns `flag` if the value is "none", and then removes it. */
static unsigned take_none(struct api_value *value, enum group_operation_flag flag)
{
	if (!value->name || !bytes_equal(value->json, bytes_of_text("\"" SETTING_NONE "\"")))
		return 0;
	value->name = NULL;
	return flag;
}

bool api_group_read(const struct api_value member[API_MEMBERS], bool is_edit, struct api_group *out, struct api_error *error)
{
	struct api_value policy[API_MEMBERS] = {[API_ATTEMPTS] = member[API_ATTEMPTS], [API_BACKOFF] = member[API_BACKOFF]};

	*out = (struct api_group){.mode.order = member[API_ORDER_BY].name ? ORDER_BY_KEY : ORDER_NONE};
	if (!read_text(&member[API_AS], ENTRY_NAME_MAX, out->name, error))
		return false;
	if (!card_is_name(bytes_of_text(out->name)) || id_from_text(out->name, &out->id) != OK)
		return api_fail(error, 400, "usage", "'as' has a control character, or looks like a mistyped id");
	if (member[API_ORDER_BY].name && !read_text(&member[API_ORDER_BY], GROUP_FIELD_MAX, out->mode.field, error))
		return false;
	if (is_edit)
		out->clears = take_none(&policy[API_ATTEMPTS], OPERATION_CLEARS_ATTEMPTS) |
			take_none(&policy[API_BACKOFF], OPERATION_CLEARS_BACKOFF);
	if (!api_settings_read_retry(policy, &out->mode.retry, error))
		return false;
	return group_operation_takes_policy(out->mode.retry) ||
		api_fail(error, 400, "operand", "'attempts' must be below 4294967295, or \"inf\"");
}

static bool add_lease(struct bytes json, struct buffer *out, struct api_error *error)
{
	char text[ID_TEXT_SIZE] = "";
	struct stream_lease lease;

	if (json.size == ID_TEXT_SIZE + 1 && json.data[0] == '"')
		memcpy(text, json.data + 1, ID_TEXT_SIZE - 1);
	if (!stream_lease_parse(text, &lease))
		return api_fail(error, 400, "operand", "lease %zu is damaged, or is not one of a stream",
			out->size / STREAM_LEASE_SIZE);
	stream_lease_put(out, &lease);
	return true;
}

bool api_group_read_leases(const struct api_value member[API_MEMBERS], struct buffer *out, struct api_error *error)
{
	struct bytes rest = member[API_LEASES].json, json;

	if (member[API_LEASE].name)
		return add_lease(member[API_LEASE].json, out, error);
	if (member[API_LEASES].number > STREAM_LEASES_MAX)
		return api_fail(error, 400, "usage", "'leases' has more than %d elements", STREAM_LEASES_MAX);
	while (document_element(&rest, &json))
		if (!add_lease(json, out, error))
			return false;
	return true;
}
