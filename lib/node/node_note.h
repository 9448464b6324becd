/*
 * node_note.h - notes in our catalog entry: short texts under ids that stand for no tag, stream or group.
 *
 * Other nodes read a note with card_name. Older versions pass notes on and otherwise ignore them.
 */
#ifndef NODE_NODE_NOTE_H
#define NODE_NODE_NOTE_H

#include "node/node.h"

/* text: a name (card_is_name), copied; NULL removes the note. The entry is announced again only if it has changed. */
void node_note_set(struct node *node, msec now, const struct id *id, const char *text);

#endif
