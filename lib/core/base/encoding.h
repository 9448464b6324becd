/*
 * encoding.h - converts a text file to UTF-8 with iconv(3), from the encoding that its byte-order mark names.
 *
 * The mark is dropped. UTF-16 and UTF-32 are converted, and refused if they are invalid or contain U+0000. All other input
 * stays byte for byte, so it need not be UTF-8. Records and logs are never converted.
 */
#ifndef BASE_ENCODING_H
#define BASE_ENCODING_H

#include <iconv.h>

#include "core/base/bytes.h"
#include "core/base/error.h"

#define ENCODING_UNIT_MAX 4 /* bytes of a mark or a character */

/* For input that arrives in pieces. Zero-initialised. */
struct encoding_reader {
	const struct encoding_mark *mark; /* NULL: too little input has arrived */
	iconv_t converter; /* NULL: the bytes are copied */
	uint8_t held[ENCODING_UNIT_MAX]; /* an incomplete mark or character */
	size_t held_size;
	enum error error;
	const char *problem; /* static; NULL unless `error` is set */
};

/*
 * Appends the text, up to the first error. is_last: the input ends with this piece, which may be empty.
 * ERROR_BAD_TEXT: the input is invalid. ERROR_SYSTEM: libc cannot load its converter. Later calls repeat an error.
 */
enum error encoding_reader_put(struct encoding_reader *reader, struct bytes input, bool is_last, struct buffer *out);
bool encoding_reader_has_mark(const struct encoding_reader *reader);
void encoding_reader_fini(struct encoding_reader *reader);

bool encoding_has_mark(struct bytes file);
/* As encoding_reader_put, for a whole file. problem: NULL, or receives the static reason for an error. */
MUST_CHECK enum error encoding_decode(struct bytes file, struct buffer *out, const char **problem);

#endif
