/*
 * words.h - text that holds the words of a command line: what follows --serve, and the file of --config.
 */
#ifndef CMD_WORDS_H
#define CMD_WORDS_H

#include <stdbool.h>

#include "base/bytes.h"

struct word_list {
	char **word; /* the first is the program's name, the last NULL. Whoever parses them may change their order */
	int count; /* without that NULL */
	size_t capacity;
	char **owned; /* the same, as they came */
	size_t owned_capacity;
};

void words_begin(struct word_list *words, const char *program);
void words_add(struct word_list *words, struct bytes word); /* copied */
void words_fini(struct word_list *words);

/* Adds the words of a line: between blanks, or inside '...' or "..."; \ takes the next character as it is. false: a quote is open. */
bool words_split(struct word_list *words, const char *line);

/*
 * Adds the options of a file: one a line, its long name and, after a blank or =, its value as it stands there. Blank lines, and those
 * that begin with #, say nothing. Lines may end with CR LF, and a byte-order mark may come first. Returns 0, or the number of the first
 * line that is no option.
 */
unsigned words_of_file(struct word_list *words, struct bytes text);

#endif
