/*
 * tag_file.h - keeps the tags of a node equal to those of -t and of a file that may change.
 *
 * The file is polled by its name, so it may be rewritten or replaced. A change counts when two polls in a row agree, which
 * hides the moment at which an editor has emptied or removed the file. An unusable file causes a warning and changes nothing.
 */
#ifndef CATALOG_TAG_FILE_H
#define CATALOG_TAG_FILE_H

#include "program/options/options.h"
#include "node/node.h"

struct tag_file;

/* The arguments are borrowed until the close. Exits with status 78 if the file is unusable. Returns NULL, which the other
 * functions accept, if `path` is NULL. */
struct tag_file *tag_file_open(const char *path, const struct texts *fixed);
void tag_file_close(struct tag_file *file);

/* Returns the current tags, including the fixed ones, borrowed until the next turn. `file` must not be NULL. */
struct texts tag_file_tags(const struct tag_file *file);
void tag_file_turn(struct tag_file *file, msec now, struct node *node);
msec tag_file_deadline(const struct tag_file *file);

#endif
