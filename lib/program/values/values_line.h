/*
 * values_line.h - reads entries in the form that `dump` writes most of them, without a JSON parser: three times as
 * fast.
 */
#ifndef CMD_VALUES_LINE_H
#define CMD_VALUES_LINE_H

#include "stores/collections/collection.h"

/*
 * Reads {"key":"...","value":17}: no blanks, members in the order of the parts, strings of bytes and str without
 * escapes, plain numbers of u64, and an empty state. Returns false if the line has another form, valid or not;
 * part[] may then hold anything.
 */
bool values_line_read(const struct collection_shape *shape, struct bytes line, struct buffer part[PARTS]);

#endif
