/*
 * collection_input.h - what stdin says to `load` and to verbs with `-`: entries or keys, as people and programs save
 * them.
 *
 *      {"key":"a","value":17}      one object a line, or over several lines, or in one array
 *      a TAB 17                    columns, as `ls` prints them or as a spreadsheet saves them
 *      a,17                        CSV, with commas or semicolons
 *      a                           a line alone, where an entry has one part; or all of them as ["a","b"]
 *
 * Unless the options name the format, the first row and its line end decide, once. A line that could mean two things is
 * refused if one reading would drop data or misread what `ls` or `dump` prints.
 */
#ifndef CMD_COLLECTION_INPUT_H
#define CMD_COLLECTION_INPUT_H

#include "program/values/input_format.h"
#include "program/stdio/feed.h"
#include "stores/collections/export.h"

struct collection_input;

struct collection_input_options {
	struct uv_loop_s *loop;
	const struct collection_shape *shape;
	struct input_format format;
	bool has_keys; /* keys alone, not entries */
	bool has_nul;  /* each of them ends with NUL, and no byte means anything else */
	bool keeps_first; /* the store ignores a row whose key it has */
};
struct collection_input *collection_input_open(const struct collection_input_options *options);
void collection_input_close(struct collection_input *input); /* the loop must run once more; NULL is fine */

/*
 * As feed_next. FEED_RECORD: the parts are there, in stored form. FEED_BAD: the user was told why. After FEED_WAIT, pass the
 * same parts again, unchanged.
 */
enum feed_status collection_input_next(struct collection_input *input, struct buffer part[PARTS]);
/* Returns the state (values_state.h) of the last one. */
struct entry_state collection_input_state(const struct collection_input *input);
/* Returns the line on which the last one began or, with has_nul, its number. */
uint64_t collection_input_line(const struct collection_input *input);
/* If stderr is a terminal, prints the number of rows, their format, the first key and the number of repeated keys. */
void collection_input_summarize(const struct collection_input *input);

#endif
