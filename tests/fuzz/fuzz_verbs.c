/*
 * fuzz_verbs.c - what a member may answer to the verbs of the collections, lines that a load may read, and names under
 * which peers may list a store.
 *
 * Three bytes choose kind, verb and types, one more the form of the output; the rest is each of these in turn.
 */
#include "core/base/check.h"
#include "program/values/values.h"
#include "program/verbs/verbs.h"

#include <string.h>

#define PAGES_MAX 4

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct verb *choose_verb(enum collection_kind kind, uint8_t choice)
{
	size_t count = 0;

	while (verb_list(kind, count))
		count++;
	return verb_list(kind, choice % count);
}

/* A verb whose every request gets these bytes for an answer. */
static void answer(const struct collection_shape *shape, const struct verb *verb, enum verb_form form, struct bytes bytes)
{
	char number[] = "1", range[] = "..", *operand[] = {number, number, number};
	struct verb_options options = {.from = "1", .to = "1", .form = form};
	struct verb_call call = {.shape = shape, .verb = verb, .options = &options, .operand = operand};
	struct buffer request = {0}, output = {0};

	call.count = strlen(verb->spec);
	if (verb->spec[0] == 'r')
		operand[0] = range;
	if (verb->repeats && form == VERB_JSON)
		call.count = sizeof operand / sizeof *operand;
	call.batches = verb_can_batch(&call);
	for (int i = 0; i < PAGES_MAX && verb_next(&call, &request); i++) {
		int status = verb_answer(&call, bytes, &output);

		ASSERT(status >= 0 && status < 128);
		ASSERT(status <= 1 || call.problem[0]);
		ASSERT(form != VERB_TEXT || output.size == 0 || output.data[output.size - 1] == '\n');
	}
	verb_fini(&call);
	buffer_fini(&request);
	buffer_fini(&output);
}

/* What could be read is written and read again to the same. */
static void read_line(const struct collection_shape *shape, struct bytes line)
{
	struct buffer part[PARTS] = {{0}}, again[PARTS] = {{0}}, written = {0};
	struct bytes parts[PARTS];
	char problem[VALUES_PROBLEM_SIZE];

	if (values_read_entry(shape, line, part, problem) == OK) {
		for (size_t i = 0; i < PARTS; i++)
			parts[i] = buffer_bytes(&part[i]);
		values_entry_open(shape, parts, &written);
		buffer_append(&written, bytes_of_text("}"));
		ASSERT(values_read_entry(shape, buffer_bytes(&written), again, problem) == OK);
		for (size_t i = 0; i < PARTS; i++)
			ASSERT(bytes_equal(buffer_bytes(&again[i]), parts[i]));
	}
	for (size_t i = 0; i < PARTS; i++) {
		buffer_fini(&part[i]);
		buffer_fini(&again[i]);
	}
	buffer_fini(&written);
}

/* The line of columns that ls prints for what could be read says the same. */
static void read_columns(const struct collection_shape *shape, enum values_quotes quotes, struct bytes line)
{
	struct buffer part[PARTS] = {{0}}, again[PARTS] = {{0}}, written = {0};
	char problem[VALUES_PROBLEM_SIZE] = "";
	bool has_columns = shape->kind == COLLECTION_MAP || shape->kind == COLLECTION_PQUEUE;
	enum error status = values_read_columns(shape, quotes, line, part, problem);

	ASSERT(status == OK || problem[0]);
	for (unsigned i = 0; i < PARTS && status == OK && has_columns; i++) {
		if (!collection_has(shape->kind, (enum part)i))
			continue;
		if (i > PART_KEY || (i == PART_KEY && collection_has(shape->kind, PART_PRIORITY)))
			buffer_append(&written, bytes_of_text("\t"));
		values_field(shape->type[i], buffer_bytes(&part[i]), &written);
	}
	if (status == OK && has_columns)
		ASSERT(values_read_columns(shape, VALUES_QUOTES_STAY, buffer_bytes(&written), again, problem) == OK);
	for (size_t i = 0; i < PARTS; i++) {
		ASSERT(status != OK || !has_columns || bytes_equal(buffer_bytes(&again[i]), buffer_bytes(&part[i])));
		buffer_fini(&part[i]);
		buffer_fini(&again[i]);
	}
	buffer_fini(&written);
}

static void read_listed(struct bytes text)
{
	struct collection_shape shape, again;
	struct bytes name, name_again;
	struct buffer written = {0};

	if (values_read_listed(text, &shape, &name) != OK)
		return;
	values_listed(&shape, name, &written);
	ASSERT(values_read_listed(buffer_bytes(&written), &again, &name_again) == OK);
	ASSERT(bytes_equal(name, name_again) && shape.kind == again.kind && shape.capacity == again.capacity);
	buffer_fini(&written);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct collection_shape shape = {0};
	struct bytes rest;

	if (size < 4)
		return 0;
	rest = bytes_of(data + 4, size - 4);
	shape.kind = (enum collection_kind)(data[0] % COLLECTION_KINDS);
	for (unsigned part = 0; part < PARTS; part++)
		shape.type[part] = (enum type)((data[2] + part * (data[2] / TYPES)) % TYPES);
	answer(&shape, choose_verb(shape.kind, data[1]), (enum verb_form)(data[3] % 3), rest);
	read_line(&shape, rest);
	read_columns(&shape, VALUES_QUOTES_STAY, rest);
	read_columns(&shape, VALUES_QUOTES_GO, rest);
	read_listed(rest);
	return 0;
}
