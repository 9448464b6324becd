/* values_members.h - a JSON entry with its members, and the messages about those that `load` would drop. */
#ifndef CMD_VALUES_MEMBERS_H
#define CMD_VALUES_MEMBERS_H

#include "program/values/values.h"
#include "stores/entries/entry_members.h"

struct entry_object {
	/* In the stored form of values/document.h. Empty: the line has only its parts, and `members` is unset. */
	struct buffer text;
	struct entry_members members;
};

/* Returns false, with the reason and a remedy in `problem`, if a store of this kind would drop or misread a member. */
bool values_members_check(enum collection_kind kind, const struct entry_members *members, char problem[VALUES_PROBLEM_SIZE]);

#endif
