/*
 * collection_line.h - a one-shot verb as a line of text: what `serve STORE -` reads from stdin.
 *
 *      put alice 17            words between blanks; with a TAB anywhere in the line, between TABs only
 *      put	two words	a\nb    \\ \t \n \r \0 stand for what would break the line
 *      cas alice --from 17 --to 18
 *
 * So a line that `ls` prints becomes a valid line here with a verb and a TAB in front.
 */
#ifndef CMD_COLLECTION_LINE_H
#define CMD_COLLECTION_LINE_H

#include "cmd/collections/verbs.h"

#define LINE_OPERANDS_MAX 64

struct collection_line {
	const struct verb *verb;
	struct verb_options options;           /* from the line; the caller sets form */
	char *operand[LINE_OPERANDS_MAX];      /* borrowed from text */
	size_t count;
	struct buffer text;
};

/*
 * Splits one line into words, ended by NUL in *text, which the caller releases. false: *problem tells the user why; it is borrowed.
 */
bool collection_words(struct bytes record, struct buffer *text, char *word[LINE_OPERANDS_MAX], size_t *count, const char **problem);

/*
 * Reads one line. On false, *problem tells the user why; it is borrowed. `line` does not refer to the record. Call
 * collection_line_fini in any case.
 */
bool collection_line_read(enum collection_kind kind, struct bytes record, struct collection_line *line,
	const char **problem);
void collection_line_fini(struct collection_line *line);

/* Returns whether the line is empty or has only blanks and TABs. Such a line is skipped. */
bool collection_line_is_blank(struct bytes record);

#endif
