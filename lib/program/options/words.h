/*
 * words.h - builds an argument vector from text: the argument of --serve, or the file of --config.
 */
#ifndef CMD_WORDS_H
#define CMD_WORDS_H

#include "core/base/bytes.h"

struct word_list {
	char **word;    /* like argv: the program's name first, NULL last. A parser may permute it */
	int count;      /* excluding the NULL */
	size_t capacity;
	char **owned;   /* the same strings in their original order */
	size_t owned_capacity;
	unsigned *line; /* for each of `owned`: its line in a file, or 0 */
	size_t line_capacity;
	const char *problem; /* why words_of_file failed */
	bool has_text;       /* the file has a line that is not blank */
	bool skips_invalid;  /* set by the caller: words_of_file continues after an invalid line */
};

void words_begin(struct word_list *words, const char *program);
void words_add(struct word_list *words, struct bytes word); /* copied */
void words_fini(struct word_list *words);

/* Splits a line at blanks, with shell-like '...', "..." and \ quoting. An unquoted word that is only # starts a comment.
 * Returns false if a quote is not closed. */
bool words_split(struct word_list *words, const char *line);

/* Adds the options of a file. Each line has a long option name and, after a blank or =, its literal value. Blank lines and
 * lines that start with # are ignored. The text is UTF-8, or UTF-16 with a byte-order mark; lines end with LF, CR LF or CR.
 * Returns 0, or the number of the first invalid line. */
unsigned words_of_file(struct word_list *words, struct bytes text);
/* Returns the value, borrowed, if a word of a file is --NAME=VALUE. Otherwise NULL. */
const char *words_value(const char *word, const char *name);

#endif
