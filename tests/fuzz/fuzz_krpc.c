/*
 * fuzz_krpc.c - untrusted KRPC packets from the DHT. Every decoded field must lie inside the packet.
 */
#include "core/base/check.h"
#include "mesh/dht/bencode.h"
#include "mesh/dht/krpc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool is_inside(struct bytes part, struct bytes whole)
{
	return part.size == 0 || (part.data >= whole.data && part.data + part.size <= whole.data + whole.size);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes packet = bytes_of(data, size);
	struct krpc_response answer;
	struct krpc_node node;
	struct bytes value;
	size_t nodes = 0;
	int64_t integer;

	if (bencode_integer(packet, &integer) || bencode_string(packet, &value) || bencode_find(packet, "r", &value))
		ASSERT(size > 0);
	if (!krpc_read(packet, &answer))
		return 0;
	ASSERT(bencode_is_whole(packet));
	ASSERT(is_inside(answer.token, packet) && is_inside(answer.nodes, packet) && is_inside(answer.item.value, packet));
	ASSERT(answer.token.size <= KRPC_TOKEN_MAX && answer.item.value.size <= KRPC_VALUE_MAX);
	ASSERT(answer.item.value.size == 0 || bencode_is_whole(answer.item.value));
	while (krpc_next_node(&answer.nodes, &node))
		nodes++;
	ASSERT(nodes <= size / KRPC_NODE_SIZE);
	if (answer.item.value.size > 0)
		ASSERT(!krpc_is_signed(&crypto_ed25519, &answer.item, bytes_of_text("fuzz")));
	return 0;
}
