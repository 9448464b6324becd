/*
 * replica_note.h - how a replica lists a replicated stream in its catalog entry.
 *
 * The entry has the stream, and a name for the id derived from the stream's id and "replica". That name is the id of the Raft
 * group and a term, in 64 and 16 hex digits.
 */
#ifndef DISCOVERY_REPLICA_NOTE_H
#define DISCOVERY_REPLICA_NOTE_H

#include "mesh/discovery/catalog.h"

#define REPLICA_NOTE_SIZE (ID_TEXT_SIZE + 16)

struct replica_note {
	struct id peer;
	struct id group;
	uint64_t term; /* in which the peer leads; 0: it does not */
};

struct id replica_note_id(const struct id *stream);
void replica_note_text(const struct id *group, uint64_t term, char out[REPLICA_NOTE_SIZE]);
bool replica_note_read(const struct card *card, const struct id *stream,
	struct replica_note *out); /* false: it is no replica */
bool replica_note_is_listed(const struct catalog *catalog, const struct id *stream); /* by any peer */
/* Sets *group if the catalog lists that peer as a replica of the stream with this name. */
void replica_note_find_group(const struct catalog *catalog, const struct id *peer, const char *name, struct id *group);
/* Use it instead of card_name for streams: a full entry names only a replica's group. The result is borrowed; NULL: unknown. */
const char *replica_note_stream_name(const struct card *card, const struct id *stream);

#endif
