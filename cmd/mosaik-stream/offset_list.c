/*
 * offset_list.c - see offset_list.h.
 */
#include "cmd/mosaik-stream/offset_list.h"

#include <inttypes.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "program/formats/text_in.h"
#include "program/options/exit.h"
#include "program/options/options.h"
#include "core/base/text.h"
#include "io/os/file.h"
#include "streams/ledger/group_operation.h"

#define INPUT_MAX ((size_t)CHECKPOINT_RECORDS_MAX * 64) /* bytes; room for all failed records of a group, even in UTF-16 */

static struct text_in *read_text(void)
{
	struct text_in *text = text_in_new(TEXT_LINES, INPUT_MAX);
	struct buffer input = {0};
	int error = file_read(STDIN_FILENO, INPUT_MAX, &input);

	if (error == EFBIG)
		fail(EXIT_DATA, "too-large", NULL, "stdin exceeds the limit of %zu bytes", INPUT_MAX);
	if (error != 0)
		fail(EXIT_IO, "stdin", NULL, "cannot read stdin: %s", strerror(error));
	text_in_put(text, buffer_bytes(&input));
	buffer_fini(&input);
	text_in_end(text);
	return text;
}

void offset_list_read(struct buffer *out)
{
	struct text_in *text = read_text();
	enum text_status status;
	struct bytes line;

	while ((status = text_in_next(text, &line)) == TEXT_RECORD) {
		uint64_t number;

		if (line.size == 0)
			continue;
		if (!text_number(line, UINT64_MAX - 1, &number))
			break;
		bytes_put_be64(buffer_extend(out, sizeof number), number);
	}
	if (status != TEXT_END)
		fail(EXIT_DATA, "entry", NULL,
			"line %" PRIu64 " is not an offset; 'mosaik-stream failed STREAM GROUP -o offset' prints them",
			text_in_line(text));
	text_in_free(text);

	group_operation_sort_offsets(out);
	if (out->size / sizeof(uint64_t) > GROUP_OFFSETS_MAX)
		fail(EXIT_DATA, "too-large", NULL, "stdin has more than %d offsets", GROUP_OFFSETS_MAX);
}
