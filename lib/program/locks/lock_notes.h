/*
 * lock_notes.h - what a lock server publishes in its catalog entry, for other lock servers and for lock clients.
 *
 * The notes (node/node_card.h) need no quorum, so they also work before the first election and across histories.
 */
#ifndef CMD_MEMBER_LOCK_NOTES_H
#define CMD_MEMBER_LOCK_NOTES_H

#include "io/runtime/runtime.h"
#include "stores/locks/lock_state.h"

/* The notes of a server about itself, for remote_wanted.subjects. A client gets no others. */
extern const char *const lock_notes_subjects[];

/* lineage: the server's history; zero: none yet. */
void lock_notes_publish_role(struct node *node, msec now, bool is_permanent, const struct id *lineage);
void lock_notes_publish_peer(struct node *node, msec now, const struct dial *peer);   /* the server names this peer */
void lock_notes_publish_pause(struct node *node, msec now, bool is_paused);
void lock_notes_publish_grace(struct node *node, msec now, enum lock_grace grace);

enum lock_grace lock_notes_grace(const struct card *card);
bool lock_notes_is_paused(const struct card *card);
bool lock_notes_is_server(const struct card *card);
bool lock_notes_is_visitor(const struct card *card);
bool lock_notes_is_named(const struct catalog *catalog); /* this node, by another lock server */
/* Returns whether the server names the peer by this address. */
bool lock_notes_names_at(const struct card *card, const struct id *peer, const struct address *address);
/* Returns whether the server has published a history, and it is not this one. */
bool lock_notes_is_elsewhere(const struct card *card, const struct id *lineage);
bool lock_notes_is_in(const struct card *card, const struct id *lineage); /* the server has published this history */
bool lock_notes_has_other_history(const struct catalog *catalog, const struct id *lineage); /* of any server */

#endif
