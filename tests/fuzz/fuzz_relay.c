/*
 * fuzz_relay.c - whatever a relay, a peer behind one, or a stranger says in datagrams of quic/relay.h: the header, where peers may be
 * (hole_punch.c), and who knocks (dialback.c).
 *
 * The input is packets for `a` and for the relay, each behind 5 bytes: who gets it,
 * from whom it seems to be, its type, the peer that it names, its size.
 */
#include "tests/net/relayed.h"

#define HEAD 5
#define PACKETS_MAX 64

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (!ends[0].links)
		open_ends();
	connect_ends();
	for (size_t i = 0; i < PACKETS_MAX && size >= HEAD; i++) {
		size_t content = data[4] < size - HEAD ? data[4] : size - HEAD;

		say(&ends[data[0] % 2], data[1] % 4, data[2], &ends[data[3] % ENDS], bytes_of(data + HEAD, content));
		data += HEAD + content;
		size -= HEAD + content;
	}
	for (size_t i = 0; i < ENDS; i++) {
		check(&ends[i]);
		links_flush(ends[i].links);
	}
	uv_run(&loop, UV_RUN_NOWAIT);
	return 0;
}
