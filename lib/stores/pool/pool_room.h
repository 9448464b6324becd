/* pool_room.h - decides whether a daemon has room for more replicas, and why a daemon gets no replica of a store. */
#ifndef POOL_POOL_ROOM_H
#define POOL_POOL_ROOM_H

#include "mesh/discovery/pool_note.h"
#include "stores/pool/pool_request.h"

/* What a daemon measures on its own host. All sizes are in bytes. */
struct pool_room {
	uint64_t disk_free, disk_size; /* of the data directory */
	uint64_t memory_used, memory_budget; /* of the states of all its stores */
	uint64_t memory_spare; /* for the fixed costs of further stores */
	size_t stores_left; /* that its card can still list */
};

#define POOL_DISK_NEEDED (UINT64_C(64) << 20) /* bytes for one more store; includes the reserve of the streams */
#define POOL_MEMORY_NEEDED (UINT64_C(8) << 20) /* likewise */

/* Returns `standing`, or STANDING_FULL or STANDING_TIGHT if the room is not enough for it. */
enum pool_standing pool_room_standing(const struct pool_room *room, enum pool_standing standing);
/* What copies may still fill. They leave a tenth of the memory budget and of the disk, at most 5 GiB, to other stores. */
struct pool_size pool_room_for_copies(const struct pool_room *room);
bool pool_room_is_exhausted(const struct pool_room *room); /* that tenth is in use, so a joining copy must go */
/* Each change of a note sends the whole card to every node, so a published size changes only by more than a quarter. */
uint64_t pool_room_to_publish(uint64_t published, uint64_t actual);

/* What a member of the registry knows about a daemon that is up. */
struct pool_daemon {
	enum pool_standing standing;
	const struct id_set *tags; /* borrowed */
	enum { DAEMON_MAY_SERVE, DAEMON_LACKS_PERMISSION, DAEMON_HAS_DISK_FAULT } ability; /* for the store in question */
};

enum pool_obstacle pool_room_obstacle(const struct pool_daemon *daemon, const struct pool_spec *spec,
	enum pool_purpose purpose);

#endif
