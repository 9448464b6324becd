/*
 * fuzz_relay.c - datagrams of quic/relay.h from a relay, a relayed peer or an unknown sender: the header, hole punching
 * (hole_punch.c) and dialback (dialback.c).
 *
 * The input is packets for `a` and for the relay, each after a 5-byte header: receiver, apparent sender, type, the peer that it
 * names, and size.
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
