/*
 * one_line.h - files that hold one line, such as a key, a ticket or a name, as editors and shells save them.
 */
#ifndef BASE_ONE_LINE_H
#define BASE_ONE_LINE_H

#include "core/base/bytes.h"

/*
 * Returns the part of `text` between a byte-order mark and the white space and blank lines around what it says; if there
 * are several lines, they all count. UTF-16 with its mark becomes ASCII, in place; with anything else in it, it is
 * returned as it is. The result is empty, with NULL for its data, if libc cannot load the converter.
 */
struct bytes one_line(uint8_t *text, size_t size);

bool is_utf16(struct bytes text);   /* by its mark */

#endif
