/*
 * columns.h - the columns that -o chooses, in its order.
 */
#ifndef CMD_COLUMNS_H
#define CMD_COLUMNS_H

#include <stdbool.h>
#include <stddef.h>

#define COLUMNS_MAX 32
#define COLUMNS_PROBLEM_SIZE 640

struct columns {
	size_t one[COLUMNS_MAX];     /* indices into the array of names */
	size_t count;
};

/*
 * text: names separated by commas; a repeated name counts once. name[count]: all columns; NULL: one that this list
 * does not have. Returns false if there is no such column; `problem` is then a message that lists the known ones.
 */
bool columns_read(const char *text, const char *const *name, size_t count, struct columns *out,
	char problem[COLUMNS_PROBLEM_SIZE]);
bool columns_has(const struct columns *columns, size_t column);
void columns_add(struct columns *columns, size_t column);   /* at the end, unless it is there */

#endif
