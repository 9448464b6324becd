/*
 * listing.h - prints a list of things in the form that suits its reader.
 *
 *                table (a terminal)     tsv (a pipe or file)      json (-j)
 *   header       yes                    no                        member names
 *   rows         aligned                columns between TABs      one object a line
 *   an id        first 10 digits        64 digits                 64 digits
 *   a name       the name, or           the name, or 64 digits    the same
 *                # and 10 digits
 *   a list       joined by commas       joined by commas          an array
 *   absent       -                      nothing                   null
 *   extra ones   yes                    only with -o              yes
 *
 * Text may come from other peers, so control characters are escaped in every form: no name can control the terminal
 * or fake a row. json is the stable form: columns may be added to it, but never renamed.
 */
#ifndef CMD_LISTING_H
#define CMD_LISTING_H

#include <stdio.h>

#include "core/base/id.h"

enum listing_form { LISTING_TABLE, LISTING_TSV, LISTING_JSON };

enum column_kind {
	COLUMN_TEXT,
	COLUMN_NUMBER,       /* listing_number or listing_real; right-aligned in a table */
	COLUMN_ID,
	COLUMN_NAME,         /* an id whose text may be known */
	COLUMN_TEXTS,        /* any number of texts */
	COLUMN_NAMES,        /* any number of names */
	COLUMN_YES_NO,       /* listing_yes_no, or the text "yes" or "no"; json adds the boolean member is_NAME */
	/* In tsv only if -o names them: scripts read columns by their places, and the last variable of a read takes the rest. */
	COLUMN_EXTRA_TEXT,
	COLUMN_EXTRA_NUMBER,
	COLUMN_EXTRA_ID,
	COLUMN_EXTRA_YES_NO,
	/* In json; in the other forms only if -o names them. */
	COLUMN_DETAIL_TEXT,
	COLUMN_DETAIL_TEXTS,
	COLUMN_DETAIL_NUMBER,
	COLUMN_DETAIL_ID,
	COLUMN_DETAIL_YES_NO
};

struct column {
	const char *name; /* NULL ends a table of columns */
	enum column_kind kind;
};

struct listing;
struct common; /* options.h */

/* Returns json if -j was given, otherwise the form that suits the descriptor behind `file`. */
enum listing_form listing_form_for(FILE *file, bool json);

/* wanted: names of columns separated by commas (-o), in the order to print; NULL: all. Exits with 64 for an unknown one. */
struct listing *listing_new(FILE *file, enum listing_form form, const struct column *columns, const char *wanted);
/* Appends the rows as the array `name` to an open JSON object (json_put.h). listing_finish closes the array. */
struct listing *listing_new_array(struct buffer *object, const char *name, const struct column *columns);
/* Appends the rows as JSON lines. It needs no listing_finish. */
struct listing *listing_new_lines(struct buffer *out, const struct column *columns);
void listing_free(struct listing *listing);

/* A listing on stdout, in the form and with the columns that the common options ask for. */
struct listing *listing_open(const struct common *common, const struct column *columns);
/* Exits with 64 if -o names a column that does not exist. Call this before asking the network. */
void listing_check(const struct common *common, const struct column *columns);

bool listing_is_number(enum column_kind kind);
bool listing_is_yes_no(enum column_kind kind);
bool listing_shows(const struct listing *listing, size_t column); /* to find it out may be dear */

/*
 * Set cells of the current row. `column` is an index into the table given to listing_new. Columns of many values take
 * several calls. Cells that are not set are absent. Columns that are not printed cost nothing.
 */
void listing_text(struct listing *listing, size_t column, struct bytes text);
void listing_yes_no(struct listing *listing, size_t column, bool value);
void listing_number(struct listing *listing, size_t column, uint64_t value);
void listing_figure(struct listing *listing, size_t column, uint64_t figure); /* the same, but UINT64_MAX is absent */
/* Sets a text column, named NAME_str, to a number that a JSON reader may round because it can pass 2^53. */
void listing_digits(struct listing *listing, size_t column, uint64_t value);
void listing_real(struct listing *listing, size_t column, double value); /* up to 3 decimals */
void listing_id(struct listing *listing, size_t column, const struct id *id);
/* An empty name means that it is not known. */
void listing_name(struct listing *listing, size_t column, const struct id *id, struct bytes name);
void listing_end_row(struct listing *listing);

/* Prints what is still pending and flushes. ERROR_SYSTEM: not everything could be written; errno says why. */
MUST_CHECK enum error listing_finish(struct listing *listing, size_t *rows);

#endif
