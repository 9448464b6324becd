/*
 * line_words.h - splits a line of `txn` or of batch input into words, and reads them as fields (field.h).
 *
 * A line with a tab between its words is a row as `load` reads it. Any other line is split at spaces. Quotes are ordinary
 * characters there, so the line is refused if its author has probably used them as in a shell: around a key or several words.
 */
#ifndef CMD_VALUES_LINE_WORDS_H
#define CMD_VALUES_LINE_WORDS_H

#include "program/values/field.h"

#define LINE_WORDS_MAX 64

struct line_words {
	const struct collection_shape *shape; /* borrowed; the caller sets this and the next field */
	bool is_foreign;                      /* see text_in_is_foreign */
	bool has_tabs;
	struct bytes word[LINE_WORDS_MAX];    /* raw; borrowed from the line */
	size_t count;
	unsigned doubts;                      /* of the line and the words read so far, for field_warn */
	char problem[VALUES_PROBLEM_SIZE];    /* why a function has returned false */
};

/* Such a line has no words, and is skipped. */
bool line_words_is_blank(struct bytes line);
/* On success there is at least one word. */
bool line_words_split(struct line_words *words, struct bytes line);
/* Whether word `n` is this verb or option. */
bool line_words_is(const struct line_words *words, size_t n, const char *name);
/* Drops the empty words after the first `needed`, with which a spreadsheet pads short rows. repeats: they could be operands. */
void line_words_trim(struct line_words *words, size_t needed, bool repeats);
/* Appends the text of word `n`, which has no NUL, and then a NUL. part: PARTS if the word is no part of an entry. */
bool line_words_read(struct line_words *words, size_t n, enum part part, struct buffer *text);
/* Sets the problem to word `n` in quotes, followed by `reason`. Returns false. */
bool line_words_refuse(struct line_words *words, size_t n, const char *reason);

#endif
