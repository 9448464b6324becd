/* pool_room.c - see pool_room.h. */
#include "stores/pool/pool_room.h"

#include "core/base/minmax.h"

#define KEPT_SHARE 10
#define DISK_KEPT_MIN (UINT64_C(16) << 20) /* bytes */
#define DISK_COUNTED_MAX (UINT64_C(50) << 30) /* bytes; a share of a larger disk would keep far more than stores need */

static uint64_t share_of_disk(const struct pool_room *room, uint64_t divisor)
{
	return u64_min(room->disk_size, DISK_COUNTED_MAX) / divisor;
}

static bool has_room(const struct pool_room *room)
{
	return room->disk_free >= POOL_DISK_NEEDED && room->stores_left > 0 && room->memory_spare >= POOL_MEMORY_NEEDED;
}

static bool is_tight(const struct pool_room *room)
{
	return room->disk_free < share_of_disk(room, 5) || room->memory_used > room->memory_budget - room->memory_budget / 5;
}

enum pool_standing pool_room_standing(const struct pool_room *room, enum pool_standing standing)
{
	if ((standing == STANDING_OPEN || standing == STANDING_TIGHT) && !has_room(room))
		return STANDING_FULL;
	return standing == STANDING_OPEN && is_tight(room) ? STANDING_TIGHT : standing;
}

static uint64_t memory_for_copies(const struct pool_room *room)
{
	return room->memory_budget - room->memory_budget / KEPT_SHARE;
}

struct pool_size pool_room_for_copies(const struct pool_room *room)
{
	return (struct pool_size){u64_less(room->disk_free, share_of_disk(room, KEPT_SHARE) + POOL_DISK_NEEDED),
		u64_less(memory_for_copies(room), room->memory_used)};
}

bool pool_room_is_exhausted(const struct pool_room *room)
{
	return room->disk_free < u64_max(share_of_disk(room, KEPT_SHARE), DISK_KEPT_MIN) ||
		room->memory_used > memory_for_copies(room);
}

uint64_t pool_room_to_publish(uint64_t published, uint64_t actual)
{
	return actual < published - published / 4 || actual > published + published / 4 ? actual : published;
}

enum pool_obstacle pool_room_obstacle(const struct pool_daemon *daemon, const struct pool_spec *spec, enum pool_purpose purpose)
{
	struct id tag;

	if (daemon->standing == STANDING_DRAINED)
		return OBSTACLE_DRAIN;
	if (spec->tag[0] && (id_from_text(spec->tag, &tag) != OK || !id_set_has(daemon->tags, &tag)))
		return OBSTACLE_TAG;
	if (daemon->ability == DAEMON_LACKS_PERMISSION)
		return OBSTACLE_PERMISSION;
	if (daemon->ability == DAEMON_HAS_DISK_FAULT)
		return OBSTACLE_ROOM;
	return daemon->standing == STANDING_OPEN || (daemon->standing == STANDING_TIGHT && purpose != FOR_MOVE) ? OBSTACLE_NONE
														: OBSTACLE_ROOM;
}
