/*
 * node_card.h - changes to the catalog entry of a running node.
 *
 * Notes are short texts in the entry, under ids that stand for no tag, stream or group.
 * Other nodes read a note with card_name. Older versions pass notes on and otherwise ignore them.
 */
#ifndef NODE_NODE_CARD_H
#define NODE_NODE_CARD_H

#include "node/node.h"

/* Replaces our tags. The caller has checked their texts and their number. */
void node_card_set_tags(struct node *node, msec now, const char *const *tag, size_t count);
/* Publishes whether we run the state machine of a group of which we are a member. Clients prefer members that do. */
void node_card_set_machine(struct node *node, msec now, const struct id *group, bool runs);
/* text: a name (card_is_name), copied; NULL removes the note. The entry is announced again only if it has changed. */
void node_note_set(struct node *node, msec now, const struct id *id, const char *text);

#endif
