/*
 * fuzz_line_words.c - a line of batch input is refused with a reason, or has the operands that its verb takes.
 */
#include <string.h>

#include "core/base/check.h"
#include "program/verbs/collection_line.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	for (unsigned n = 0; n < 2 * COLLECTION_KINDS; n++) {
		struct collection_shape shape = {.kind = (enum collection_kind)(n / 2),
			.type = {TYPE_U64, TYPE_STR, TYPE_JSON}};
		struct line_words words = {.shape = &shape, .is_foreign = n % 2};
		struct collection_line line;
		bool is_valid = collection_line_read(&words, bytes_of(data, size), &line);

		ASSERT(is_valid ? verb_takes(line.verb, line.count) : words.problem[0] != '\0');
		for (size_t i = 0; is_valid && i < line.count; i++)
			ASSERT(strlen(line.operand[i]) < line.text.size);
		collection_line_fini(&line);
	}
	return 0;
}
