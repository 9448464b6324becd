/*
 * fuzz_words.c - any bytes as a configuration file: every word is one long option, and knows its line.
 */
#include <string.h>

#include "core/base/check.h"
#include "program/options/words.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct word_list options, split, lenient;
	unsigned bad_line;

	words_begin(&options, "program");
	words_begin(&split, "program");
	bad_line = words_of_file(&options, bytes_of(data, size));
	ASSERT((bad_line > 0) == (options.problem != NULL));
	for (int i = 1; i < options.count; i++) {
		ASSERT(strncmp(options.word[i], "--", 2) == 0 && !strpbrk(options.word[i], "\r\n"));
		ASSERT(options.line[i] > options.line[i - 1] && (bad_line == 0 || options.line[i] < bad_line));
		(void)words_split(&split, options.word[i]);
	}
	words_begin(&lenient, "program");
	lenient.skips_invalid = true;
	ASSERT(words_of_file(&lenient, bytes_of(data, size)) == bad_line && lenient.count >= options.count);
	words_fini(&lenient);
	words_fini(&split);
	words_fini(&options);
	return 0;
}
