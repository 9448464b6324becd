/*
 * fuzz_unix_handshake.c - a local client's first frame: decoded fields lie within it, and it fails without the network secret.
 */
#include "core/base/check.h"
#include "io/links/unix_handshake.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct id network = id_hash(bytes_of_text("net")), secret = {{0}};
	struct buffer none = {0};
	struct unix_session session = {.is_decided = false};
	struct unix_identity self = {.keys = hello_keys(&network), .entry = &none};
	struct hello_speaker client;
	struct unix_request opening;

	if (unix_handshake_decode(bytes_of(data, size), &opening) != OK)
		return 0;
	ASSERT(opening.protocol < PROTOCOL_COUNT);
	ASSERT(opening.hello.size > 0 && opening.hello.data + opening.hello.size == data + size);
	client = unix_handshake_speaker(&secret, HELLO_DIALER, &opening.peer);
	ASSERT(unix_handshake_verify(&self, &client, opening.hello, &session) != OK && session.entry.size == 0 &&
		!session.is_decided);
	return 0;
}
