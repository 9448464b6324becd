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

#include "program/verbs/verbs.h"
#include "program/values/line_words.h"

struct collection_line {
	const struct verb *verb;
	struct verb_options options;           /* from the line; the caller sets form */
	char *operand[LINE_WORDS_MAX];      /* borrowed from text */
	size_t count;
	struct buffer text;
};

/*
 * Reads one line with `words`, which then has the doubts or, on false, the problem. `line` does not refer to the record. Call
 * collection_line_fini in any case.
 */
bool collection_line_read(struct line_words *words, struct bytes record, struct collection_line *line);
void collection_line_fini(struct collection_line *line);

#endif
