/*
 * trail.c - see trail.h.
 */
#include "mesh/access/trail.h"

#include "core/base/memory.h"

enum trail_verdict trail_add(struct trail *trail, msec now, const struct host_certificate *certificate,
	const struct address *from, enum error outcome)
{
	struct id key = {{0}}, address = {{0}};

	if (now >= trail->day_ends_at) {
		trail_fini(trail);
		trail->day_ends_at = now + TRAIL_DAY;
	}
	if (certificate)
		key = certificate->serial == HOST_SERIAL_CA ? certificate->ca : certificate->key;
	bytes_put_be32(key.byte, certificate ? certificate->serial : 0);
	bytes_put_be32(key.byte + 4, outcome);
	struct id_table *addresses = id_table_get(&trail->subjects, &key);
	if (!addresses) {
		addresses = memory_new(sizeof *addresses);
		id_table_put(&trail->subjects, &key, addresses);
	}
	memcpy(address.byte, from->ip, sizeof from->ip);
	if (addresses->count == TRAIL_ADDRESSES_MAX || id_table_get(addresses, &address))
		return TRAIL_SKIP;
	id_table_put(addresses, &address, trail);
	return addresses->count == TRAIL_ADDRESSES_MAX ? TRAIL_LOG_LAST : TRAIL_LOG;
}

void trail_fini(struct trail *trail)
{
	for (size_t i = 0; i < trail->subjects.count; i++)
		id_table_fini(trail->subjects.slot[i].value);
	id_table_free_all(&trail->subjects);
	*trail = (struct trail){0};
}
