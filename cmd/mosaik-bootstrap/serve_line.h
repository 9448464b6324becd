/*
 * serve_line.h - parses the argument of --serve: 'map conf users -T str:json --expect 3', 'group log'. The options are those of
 * `mosaik-map serve` and the other collections, and of `mosaik-group join`.
 */
#ifndef BOOTSTRAP_SERVE_LINE_H
#define BOOTSTRAP_SERVE_LINE_H

#include "program/kinds/store_line.h"

#define SERVE_LINE_AMBIGUOUS_KEEP "the m in its --keep is ambiguous; write 600s for ten minutes, or 10M for a size"

/* Calls `each` for every store in the text; the callback takes ownership of the strings. Invalid text exits the process. */
void serve_line_read(const char *text, void (*each)(void *self, const struct store_line *line), void *self);
/* Returns whether require-expect would keep the line from bootstrapping its store. expect: the daemon's; 0: none. */
bool serve_line_lacks_expect(const struct store_line *line, uint64_t expect);

#endif
