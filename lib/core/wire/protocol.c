/*
 * protocol.c - the table of protocols.
 */
#include "core/wire/protocol.h"

#include "core/base/check.h"
#include "core/wire/limits.h"

/* The first message is a handshake, or a list of up to four tickets. */
#define GROUPS_FIRST_MAX (FRAME_HANDSHAKE_MAX + 4 * ENTRY_TICKET_MAX)

struct protocol_row {
	const char *alpn;
	size_t frame_max;
	size_t first_max;        /* of the first message in each direction; 0: the same as frame_max */
};

static const struct protocol_row rows[PROTOCOL_COUNT] = {
	[PROTOCOL_ANNOUNCE] = {"/mosaik/announce", FRAME_ANNOUNCE_MAX, 0},
	[PROTOCOL_CATALOG_SYNC] = {"/mosaik/catalog-sync", FRAME_CATALOG_MAX, 0},
	[PROTOCOL_STREAMS] = {"/mosaik/streams/1.0", FRAME_STREAMS_MAX, 0},
	[PROTOCOL_GROUPS] = {"/mosaik/groups/1", FRAME_GROUPS_MAX, GROUPS_FIRST_MAX},
	[PROTOCOL_REPORT] = {"/mosaik/report/1", FRAME_REPORT_MAX, 0},
};

static const struct protocol_row *row_of(enum protocol protocol)
{
	ASSERT((unsigned)protocol < PROTOCOL_COUNT);
	return &rows[protocol];
}

const char *protocol_alpn(enum protocol protocol)
{
	return row_of(protocol)->alpn;
}

bool protocol_from_alpn(struct bytes alpn, enum protocol *out)
{
	for (unsigned i = 0; i < PROTOCOL_COUNT; i++) {
		if (bytes_equal(alpn, bytes_of_text(rows[i].alpn))) {
			*out = (enum protocol)i;
			return true;
		}
	}
	return false;
}

size_t protocol_frame_max(enum protocol protocol)
{
	return row_of(protocol)->frame_max;
}

size_t protocol_first_max(enum protocol protocol)
{
	const struct protocol_row *row = row_of(protocol);

	return row->first_max > 0 ? row->first_max : row->frame_max;
}

bool protocol_keeps_first_max(enum protocol protocol, struct bytes message)
{
	static const uint8_t tickets[] = {0x82, 0x09};   /* the CBOR of "[9," */

	return protocol == PROTOCOL_GROUPS && message.size >= sizeof tickets &&
		bytes_equal(bytes_of(message.data, sizeof tickets), bytes_of(tickets, sizeof tickets));
}
