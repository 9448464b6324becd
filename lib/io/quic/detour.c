/*
 * detour.c - see detour.h.
 */
#include "io/quic/detour.h"

#include "core/base/check.h"
#include "io/quic/quic_internal.h"

#include <string.h>

#define VERSION_RESERVED 0x1a2a3a4a   /* RFC 9000 section 15 */

uint16_t detour_open(struct quic *quic, const struct detour_ops *ops, void *self)
{
	if (quic->detour_count == DETOURS_MAX)
		return 0;
	quic->detour[quic->detour_count++] = (struct quic_detour){ops, self};
	return (uint16_t)quic->detour_count;
}

void detour_cut(struct quic *quic, uint16_t detour)
{
	quic_tick(quic);
	LIST_EACH_SAFE (node, after, &quic->connections) {
		struct quic_connection *connection = LIST_OF(node, struct quic_connection, node);
		if (connection->state == QUIC_LIVE && quic_remote(connection).detour == detour)
			quic_connection_lost(connection, connection->trust != QUIC_ANONYMOUS ? ERROR_IDLE : ERROR_UNREACHABLE);
	}
}

void detour_receive(struct quic *quic, const struct udp_packet *packet)
{
	struct udp_packet whole = *packet;

	ASSERT(packet->from.detour > 0 && packet->from.detour <= quic->detour_count);
	if (quic->shut)
		return;
	quic_tick(quic);
	whole.to = quic_end_of(quic, packet->from.detour);
	quic_on_packet(quic, &whole);
}

void detour_unreachable(struct quic *quic, const struct address *to, enum error reason, struct bytes quoted)
{
	if (!quic->shut)
		quic_on_unreachable(quic, to, reason, quoted);
}

void detour_batch_done(struct quic *quic)
{
	if (!quic->shut)
		quic->options.ops->turn(quic->options.self);
}

void detour_make_probe(uint8_t out[DETOUR_PROBE_SIZE])
{
	memset(out, 0, DETOUR_PROBE_SIZE);   /* both connection ids are empty */
	out[0] = 0xc0;		       /* a long header */
	bytes_put_be32(out + 1, VERSION_RESERVED);
}
