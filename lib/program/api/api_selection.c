/*
 * api_selection.c - see api_selection.h.
 */
#include "program/api/api_selection.h"

#include "core/base/text.h"
#include "stores/values/document.h"
#include "streams/records/criterion_text.h"

static bool read_position(const struct api_value *value, enum position_use use, msec wall, struct given_position *out,
	struct api_error *error)
{
	enum position_verdict verdict = POSITION_VALID;
	struct buffer text = {0};

	if (value->name && document_text(value->json, &text)) {
		buffer_append(&text, bytes_of("", 1));
		verdict = stream_offset_read((const char *)text.data, use, wall, out);
	} else if (value->name) {
		out->origin = (struct origin){ORIGIN_RECORD, value->number};
	}
	buffer_fini(&text);
	return verdict <= POSITION_AMBIGUOUS ||
		api_fail(error, 400, "usage", "'%s' must be %s, an offset, " STREAM_OFFSET_TIMES, value->name,
			use == POSITION_START ? "begin, end, end-N" : "end");
}

/* Returns whether the value is a cursor, which never needs an escape. */
static bool read_cursor(const struct api_value *value, struct api_selection *out)
{
	struct resume_cursor cursor;

	if (!value->name || !resume_cursor_parse(text_trim(value->json, "\""), &cursor))
		return false;
	out->cursor = cursor;
	out->from.origin = (struct origin){ORIGIN_RECORD, cursor.offset};
	return true;
}

/* The conditions borrow from their texts. */
struct condition_list {
	size_t count;
	struct criterion criterion[CRITERIA_MAX];
	struct buffer text[CRITERIA_MAX];
};

static bool read_conditions(const struct api_value member[API_MEMBERS], struct condition_list *list, struct api_error *error)
{
	struct bytes rest = member[API_WHERE].json, element;
	char mistake[CRITERION_MISTAKE_SIZE];

	if (member[API_WHERE].number + (member[API_PREFIX].name != NULL) > CRITERIA_MAX)
		return api_fail(error, 400, "usage", "'prefix' and 'where' can have at most %d conditions", CRITERIA_MAX);
	if (member[API_PREFIX].name) {
		if (!api_value_text(&member[API_PREFIX], TYPE_BYTES, &list->text[0], error))
			return false;
		list->criterion[list->count++] = (struct criterion){CRITERION_PREFIX, .value = buffer_bytes(&list->text[0])};
	}
	for (size_t n = 0; member[API_WHERE].name && document_element(&rest, &element); n++, list->count++) {
		struct buffer text = {0};
		bool is_string = document_text(element, &text);
		bool is_valid = is_string &&
			criterion_parse(buffer_bytes(&text), &list->text[list->count], &list->criterion[list->count], mistake);

		buffer_fini(&text);
		if (!is_valid)
			return api_fail(error, 400, "usage", "element %zu of 'where': %s", n,
				is_string ? mistake : "it is not a string");
	}
	return criterion_check_together(list->criterion, list->count, mistake) ||
		api_fail(error, 400, "usage", "'where': %s", mistake);
}

static bool read_criteria(const struct api_value member[API_MEMBERS], struct criteria **out, struct api_error *error)
{
	struct condition_list list = {.count = 0};
	struct buffer encoded = {0};
	bool is_valid = read_conditions(member, &list, error);

	if (is_valid && list.count > 0 &&
		(criteria_encode(list.criterion, list.count, &encoded) != OK ||
			criteria_new(buffer_bytes(&encoded), out) != OK))
		is_valid = api_fail(error, 400, "usage", "'prefix' and 'where' are longer than %d bytes", CRITERIA_SIZE_MAX);
	for (size_t i = 0; i < CRITERIA_MAX; i++)
		buffer_fini(&list.text[i]);
	buffer_fini(&encoded);
	return is_valid;
}

bool api_selection_read(const struct api_value member[API_MEMBERS], msec wall, struct api_selection *out,
	struct api_error *error)
{
	const struct api_value *from = &member[member[API_REWIND_TO].name ? API_REWIND_TO : API_FROM_OFFSET];

	return (read_cursor(from, out) || read_position(from, POSITION_START, wall, &out->from, error)) &&
		read_position(&member[API_TO_OFFSET], POSITION_END, wall, &out->to, error) &&
		read_criteria(member, &out->criteria, error);
}
