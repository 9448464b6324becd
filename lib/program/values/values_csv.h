/*
 * values_csv.h - reads the entries of a store from the rows of a CSV file.
 *
 * The columns are in the order of the parts (priority, key, value), unless a header names all parts. Backslashes are ordinary
 * characters. Empty columns after the last one are ignored, if the separator is a comma, semicolon or tab.
 */
#ifndef CMD_VALUES_CSV_H
#define CMD_VALUES_CSV_H

#include "program/values/values.h"

struct values_csv {
	const struct collection_shape *shape;   /* borrowed */
	char separator;
	bool has_names;                         /* a header has named the parts */
	size_t columns;                         /* that a row may fill */
	size_t column[PARTS];                   /* of each part that the shape has, from 0 */
};

struct values_csv values_csv_new(const struct collection_shape *shape, char separator);

/*
 * Returns the separator of a file with this first row: the comma or the semicolon, whichever alone gives the row the right
 * columns. Returns 0 and sets `problem` if neither does, or both.
 */
char values_csv_detect(const struct collection_shape *shape, struct bytes row, char problem[VALUES_PROBLEM_SIZE]);

/* Returns whether the row names every part once, in any order and case. If so, later rows are read by these names. */
bool values_csv_use_header(struct values_csv *csv, struct bytes row);

/* Returns whether a field of the row is the name of a part, or abbreviates it, but is not in that part's column. */
bool values_csv_has_misplaced_name(const struct values_csv *csv, struct bytes row);

/* Returns whether the row has text in columns that belong to no part, and lists that text in `shown`. */
bool values_csv_find_unused(const struct values_csv *csv, struct bytes row, char shown[VALUES_SHOWN_SIZE]);

/* Returns whether all fields of the row are empty. */
bool values_csv_is_empty(const struct values_csv *csv, struct bytes row);

/* Fills part[] with stored forms. ERROR_MALFORMED: wrong columns or quotes. ERROR_BAD_TEXT: a field is not of its type. */
MUST_CHECK enum error values_csv_read(const struct values_csv *csv, struct bytes row, struct buffer part[PARTS],
	char problem[VALUES_PROBLEM_SIZE]);

#endif
