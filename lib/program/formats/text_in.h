/*
 * text_in.h - text as people bring it: what Windows, spreadsheets and editors make of a file, one record at a time.
 *
 *      a byte-order mark      is dropped, and the text becomes UTF-8 (base/encoding.h)
 *      LF, CR LF              end a line; CR alone too, if the whole input has no LF and ends with CR
 *      JSON                   one value a line, values that take several lines, or one array of them
 *
 *      text_in_put(text, what read(2) gave);
 *      while (text_in_next(text, &record) == TEXT_RECORD) ...
 *
 * Text without any of these comes out byte for byte. For bytes that must never change there is framing.h.
 */
#ifndef CMD_TEXT_IN_H
#define CMD_TEXT_IN_H

#include "core/base/bytes.h"

enum text_form {
	TEXT_LINES, /* every line is a record, without its end; blank lines too */
	/* The same, but a line that is too long is returned with record_max + 1 bytes; text_in_again must follow. */
	TEXT_LINE_STARTS,
	TEXT_JSON   /* every JSON value is one, unchecked; blank lines are none. In an array, every element is one. */
};

enum text_status {
	TEXT_RECORD,
	TEXT_WAIT, /* put more, or say that it has ended */
	TEXT_END,
	TEXT_BAD /* text_in_problem says why; every further call says the same */
};

struct text_in;

/* record_max: the most bytes that a record may have. */
struct text_in *text_in_new(enum text_form form, size_t record_max);
void text_in_free(struct text_in *text); /* NULL is fine */

/* Copies the input. Called only after TEXT_WAIT, it keeps memory within a few times record_max and what was put. */
void text_in_put(struct text_in *text, struct bytes input);
void text_in_end(struct text_in *text);

/* *record: borrowed until the next call of text_in_put or text_in_free. */
enum text_status text_in_next(struct text_in *text, struct bytes *record);

/*
 * After TEXT_BAD: if a record has more than record_max bytes, leaves it out and returns true; text_in_next goes on
 * behind it. What comes of it is dropped, so it may be larger than the memory.
 */
bool text_in_pass_long(struct text_in *text);
/* Returns whether nothing is kept of a record that is not whole yet. */
bool text_in_is_empty(const struct text_in *text);

uint64_t text_in_line(const struct text_in *text);       /* on which the last record or the problem begins, from 1 on */
const char *text_in_problem(const struct text_in *text); /* "a JSON value that begins here has no end"; names no line */
/* Returns whether the input has a byte-order mark, or its first record ends with CR, which no program of ours writes. */
bool text_in_is_foreign(const struct text_in *text);

/* Returns whether the last record was read as JSON with one value a line. */
bool text_in_has_json_lines(const struct text_in *text);

/* ---- for those who know only after the first record what they read ---- */

/* The last record is read again, and in this form. */
void text_in_again(struct text_in *text, enum text_form form);
/* If the input has no LF, the last line is read again, and CR ends lines. Otherwise returns false. */
bool text_in_again_with_cr(struct text_in *text);
/* The last line has an open quote: it and the next are read as one record, with what ends the first between them. */
void text_in_join(struct text_in *text);
/*
 * Returns the input from the next record on, without taking it: all of it, or record_max + 1 bytes if it has that many.
 * TEXT_WAIT until one of these is here.
 */
enum text_status text_in_peek(struct text_in *text, struct bytes *rest);

#endif
