/* fuzz_resume_cursor.c - the cursor of --from: an accepted text is the one that its cursor prints. */
#include "core/base/check.h"
#include "streams/records/resume_cursor.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char text[RESUME_CURSOR_TEXT_SIZE];
	struct resume_cursor cursor;

	if (!resume_cursor_parse(bytes_of(data, size), &cursor))
		return 0;
	resume_cursor_format(cursor, text);
	ASSERT(cursor.offset > 0 && bytes_equal(bytes_of_text(text), bytes_of(data, size)));
	return 0;
}
