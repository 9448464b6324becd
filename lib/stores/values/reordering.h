/*
 * reordering.h - permutes the comma-separated items of nested lists in a text, and copies each byte once.
 *
 * Moving the items whenever a list ends would copy the innermost bytes once for each level. So the new orders are only
 * noted, innermost first, and reordering_apply carries out all of them together.
 */
#ifndef VALUES_REORDERING_H
#define VALUES_REORDERING_H

#include "core/base/bytes.h"

/* A position in the text. */
struct reordering_mark {
	size_t offset; /* bytes */
	size_t lists; /* that had been noted when the text reached this offset */
};

struct reordering_range {
	struct reordering_mark start, end;
};

/* Zero-initialised is empty. */
struct reordering {
	struct reordered_list *list;
	struct reordering_range *item;
	size_t lists, lists_room, items, items_room;
};

void reordering_fini(struct reordering *reordering);
/* Returns the end of the text. */
struct reordering_mark reordering_mark(const struct reordering *reordering, const struct buffer *text);
/* Notes a list that covers this range, after all lists inside it. Then add all of its items, in their new order. */
void reordering_add_list(struct reordering *reordering, const struct reordering_range *range);
void reordering_add_item(struct reordering *reordering, const struct reordering_range *item);
/* Reorders the lists from `start` to the end of the text, and forgets them. The size of the text stays. */
void reordering_apply(struct reordering *reordering, struct reordering_mark start, struct buffer *text);

#endif
