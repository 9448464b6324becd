/* text_set.h - a set of strings that keeps the order in which they were added. */
#ifndef FOLLOW_TEXT_SET_H
#define FOLLOW_TEXT_SET_H

#include "client/logfiles/slot_index.h"

/* Zero-initialised is empty. */
struct text_set {
	char **text;
	size_t count, capacity;
	struct slot_index index;
};

bool text_set_add(struct text_set *set, char *text); /* takes `text`, from memory_new; false: it was there already */
size_t text_set_find(const struct text_set *set, const char *text); /* its index; SIZE_MAX: none */
void text_set_fini(struct text_set *set); /* leaves it empty */

#endif
