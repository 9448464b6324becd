/*
 * fuzz_text_in.c - any bytes as text that people bring: no crash, and the same records and the same problem however the
 * input is cut. Text without a mark, CR and NUL is what its lines say, byte for byte.
 *
 * Input: form, seed of the cuts, then the text.
 */
#include <string.h>

#include "core/base/check.h"
#include "core/base/rng.h"
#include "program/formats/text_in.h"

#define RECORD_MAX 4096
#define HEAD 2

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Each record with a LF behind it, and its problem at the end. */
static void drain(struct text_in *text, struct buffer *out, enum text_status *status)
{
	struct bytes record;
	uint64_t line = 0;

	while ((*status = text_in_next(text, &record)) == TEXT_RECORD) {
		ASSERT(text_in_line(text) >= line && record.size <= RECORD_MAX);
		line = text_in_line(text);
		buffer_append(out, record);
		buffer_append(out, bytes_of_text("\n"));
	}
	if (*status == TEXT_BAD)
		buffer_append(out, bytes_of_text(text_in_problem(text)));
}

/* rng NULL: all at once. */
static void read_all(enum text_form form, struct bytes input, struct rng *rng, struct buffer *out)
{
	struct text_in *text = text_in_new(form, RECORD_MAX);
	enum text_status status = TEXT_WAIT;

	while (input.size > 0 && status == TEXT_WAIT) {
		size_t part = rng ? 1 + (size_t)rng_below(rng, 16) : input.size;

		part = part < input.size ? part : input.size;
		text_in_put(text, bytes_of(input.data, part));
		input = bytes_of(input.data + part, input.size - part);
		drain(text, out, &status);
		ASSERT(status != TEXT_END);
	}
	if (status == TEXT_WAIT) {
		text_in_end(text);
		drain(text, out, &status);
		ASSERT(status == TEXT_END || status == TEXT_BAD);
	}
	text_in_free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buffer once = {0}, cut = {0};
	enum text_form form;
	struct bytes input;
	struct rng rng;

	if (size < HEAD || size > RECORD_MAX)
		return 0;
	form = data[0] % 2 ? TEXT_JSON : TEXT_LINES;
	rng_init(&rng, data[1]);
	input = bytes_of(data + HEAD, size - HEAD);
	read_all(form, input, NULL, &once);
	read_all(form, input, &rng, &cut);
	ASSERT(bytes_equal(buffer_bytes(&once), buffer_bytes(&cut)));
	if (form == TEXT_LINES && input.size > 0 && input.data[0] < 0x80 && !memchr(input.data, '\r', input.size) &&
		!memchr(input.data, '\0', input.size)) {
		ASSERT(once.size == input.size + (input.data[input.size - 1] != '\n'));
		ASSERT(memcmp(once.data, input.data, input.size) == 0);
	}
	buffer_fini(&once);
	buffer_fini(&cut);
	return 0;
}
