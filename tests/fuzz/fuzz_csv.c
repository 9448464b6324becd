/*
 * fuzz_csv.c - a CSV row: its fields round-trip through quoting, and a failure to detect its separator has an error message.
 */
#include "core/base/check.h"
#include "program/values/values_csv.h"
#include "program/formats/csv.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_quoting(struct bytes field)
{
	struct buffer quoted = {0}, text = {0};
	struct csv_fields fields = {.separator = ','};

	*buffer_extend(&quoted, 1) = '"';
	for (size_t i = 0; i < field.size; i++)
		buffer_append(&quoted, field.data[i] == '"' ? bytes_of_text("\"\"") : bytes_of(field.data + i, 1));
	ASSERT(csv_is_open(&(struct csv_scan){0}, buffer_bytes(&quoted), ","));
	*buffer_extend(&quoted, 1) = '"';
	fields.rest = buffer_bytes(&quoted);
	ASSERT(csv_next_field(&fields, &text) && fields.has_ended && bytes_equal(buffer_bytes(&text), field));
	buffer_fini(&quoted);
	buffer_fini(&text);
}

static void check_entry(struct bytes row)
{
	static const struct collection_shape shape = {.kind = COLLECTION_PQUEUE, .type = {TYPE_U64, TYPE_STR, TYPE_JSON}};
	char problem[VALUES_PROBLEM_SIZE] = "";
	struct values_csv csv = values_csv_new(&shape, values_csv_detect(&shape, row, problem));
	struct buffer part[PARTS] = {{0}};

	if (csv.separator != '\0' && !values_csv_use_header(&csv, row))
		ASSERT(values_csv_read(&csv, row, part, problem) != ERROR_MALFORMED);
	ASSERT(csv.separator != '\0' || problem[0] != '\0');
	for (size_t i = 0; i < PARTS; i++)
		buffer_fini(&part[i]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct csv_fields fields = {.rest = bytes_of(data, size), .separator = ','};
	struct buffer text = {0};

	while (csv_next_field(&fields, &text))
		check_quoting(buffer_bytes(&text));
	buffer_fini(&text);
	check_entry(bytes_of(data, size));
	return 0;
}
