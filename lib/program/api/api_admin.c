/* api_admin.c - see api_admin.h. */
#include "program/api/api_admin.h"

#include "core/base/text.h"
#include "stores/values/document.h"

static const struct {
	enum admin_action action;
	enum group_operation_kind kind;
} orders[API_ACTIONS] = {
	[API_DO_LIST_GROUPS] = {.action = ADMIN_LIST},
	[API_DO_LIST_RECORDS] = {.action = ADMIN_LIST},
	[API_DO_CREATE_GROUP] = {.action = ADMIN_CREATE},
	[API_DO_DELETE_GROUP] = {.action = ADMIN_DELETE},
	[API_DO_EDIT_GROUP] = {ADMIN_OPERATE, OPERATION_EDIT},
	[API_DO_PAUSE_GROUP] = {ADMIN_OPERATE, OPERATION_PAUSE},
	[API_DO_RESUME_GROUP] = {ADMIN_OPERATE, OPERATION_RESUME},
	[API_DO_RETRY_RECORDS] = {ADMIN_OPERATE, OPERATION_RETRY},
	[API_DO_DISMISS_RECORDS] = {ADMIN_OPERATE, OPERATION_DISMISS},
	[API_DO_REWIND] = {ADMIN_OPERATE, OPERATION_REWIND},
};

bool api_admin_has_action(enum api_action action)
{
	return action >= API_DO_LIST_GROUPS && action <= API_DO_REWIND;
}

static bool read_offsets(const struct api_value member[API_MEMBERS], struct buffer *out, struct api_error *error)
{
	struct bytes rest = member[API_OFFSETS].json, element;
	uint64_t offset = member[API_OFFSET].number;

	if ((member[API_OFFSET].name != NULL) + (member[API_OFFSETS].name != NULL) + (member[API_ALL].name != NULL) != 1)
		return api_fail(error, 400, "usage", "exactly one of 'offset', 'offsets' and 'all' is required");
	if (member[API_OFFSET].name)
		bytes_put_be64(buffer_extend(out, sizeof offset), offset);
	for (size_t n = 0; member[API_OFFSETS].name && document_element(&rest, &element); n++) {
		if (!text_number(element, API_NUMBER_MAX, &offset))
			return api_fail(error, 400, "usage", "element %zu of 'offsets' is not an offset", n);
		bytes_put_be64(buffer_extend(out, sizeof offset), offset);
	}
	group_operation_sort_offsets(out);
	return true;
}

/* A `dismiss` that selects no record. */
static bool clears_only_count(const struct api_request *request)
{
	const struct api_value *member = request->member;

	return request->action == API_DO_DISMISS_RECORDS && !member[API_OFFSET].name && !member[API_OFFSETS].name &&
		!member[API_ALL].name;
}

bool api_admin_read(struct api_request *request, struct api_error *error)
{
	const struct api_value *member = request->member;

	if (member[API_ORDERED].name && member[API_ORDER_BY].name)
		return api_fail(error, 400, "usage", "'ordered' and 'order_by' cannot be combined");
	if (request->action == API_DO_EDIT_GROUP && !member[API_ATTEMPTS].name && !member[API_BACKOFF].name)
		return api_fail(error, 400, "usage", "'edit-group' needs 'attempts' or 'backoff'");
	return !(request->route->form.optional & API_BIT(API_OFFSETS)) || clears_only_count(request) ||
		read_offsets(member, &request->offsets, error);
}

struct admin_order api_admin_order(const struct api_request *request)
{
	const struct api_value *member = request->member;
	struct admin_order order = {.action = orders[request->action].action,
		.name = bytes_of_text(request->group.name),
		.id = request->group.id,
		.position = request->selection.from.origin,
		.date = request->selection.from.date,
		.operation = {.kind = member[API_NOW].name ? OPERATION_RETRY_NOW : orders[request->action].kind,
			.is_for_all = member[API_ALL].name != NULL || clears_only_count(request),
			.offsets = buffer_bytes(&request->offsets),
			.retry = request->group.mode.retry,
			.flags = clears_only_count(request) ? OPERATION_SPARES_FAILED : request->group.clears},
		.mode = request->group.mode,
		.criteria = criteria_bytes(request->selection.criteria),
		.accepts_policy = member[API_IF_ABSENT].name != NULL};

	if (member[API_ORDERED].name)
		order.mode.order = ORDER_TOTAL;
	return order;
}
