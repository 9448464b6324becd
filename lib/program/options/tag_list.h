/*
 * tag_list.h - parses the file of --tag-file.
 *
 * Each line is one tag, without its surrounding blanks, which include no-break spaces. A # at the start of a line or after a
 * blank begins a comment. The text is UTF-8, or UTF-16 with a byte-order mark; lines end with LF, CR LF or CR.
 */
#ifndef CMD_TAG_LIST_H
#define CMD_TAG_LIST_H

#include "program/options/words.h"

#define TAG_LIST_PROBLEM_SIZE 128

/*
 * Appends the tags to a list, which may start as all zeros. On success, node_card_set_tags accepts the whole list. Otherwise
 * returns false, and the list may have grown.
 */
bool tag_list_parse(struct bytes text, struct word_list *tags, char problem[TAG_LIST_PROBLEM_SIZE]);

#endif
