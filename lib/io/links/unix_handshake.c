/*
 * unix_handshake.c - see unix_handshake.h.
 */
#include "io/links/unix_handshake.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/base/check.h"
#include "io/keys/key.h"
#include "core/wire/frame.h"
#include "core/wire/limits.h"

#define REQUEST_HEAD_SIZE (1 + 2 * ID_SIZE)   /* before the hello */

socklen_t unix_handshake_address(const struct id *network, const struct id *peer, struct sockaddr_un *out)
{
	struct id key = id_derive(network, bytes_of_text("host")), name = id_keyed(&key, bytes_of(peer->byte, ID_SIZE));
	char hex[ID_TEXT_SIZE];
	int size;

	id_format(&name, hex);
	*out = (struct sockaddr_un){.sun_family = AF_UNIX};
	size = snprintf(out->sun_path + 1, sizeof out->sun_path - 1, "mosaik-node-%s", hex);
	return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)size);
}

bool unix_handshake_is_same_user(int fd)
{
	struct ucred other;
	socklen_t size = sizeof other;

	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &other, &size) == 0 && other.uid == geteuid();
}

struct id unix_handshake_secret(const struct id *node_nonce, const struct id *client_nonce)
{
	return id_derive(node_nonce, bytes_of(client_nonce->byte, ID_SIZE));
}

static void set_secret(struct unix_session *session, const struct id *node_nonce, const struct id *client_nonce)
{
	const struct id fresh = unix_handshake_secret(node_nonce, client_nonce);

	session->secret = session->is_resumed ? id_keyed(&session->secret, bytes_of(fresh.byte, ID_SIZE)) : fresh;
}

void unix_handshake_remember(struct unix_recent *recent, msec now, const struct id *peer, const struct unix_session *session)
{
	ASSERT(session->decision == OK);
	if (session->is_resumed || !session->admission.proven.certificate)
		return;
	recent->ring[recent->count++ % UNIX_RECENT_MAX] = (struct unix_resumable){.peer = *peer,
		.secret = session->secret,
		.admission = session->admission,
		.generation = access_generation(session->admission.access),
		.until = now + UNIX_RESUME_WITHIN};
}

bool unix_handshake_resume(const struct unix_recent *recent, msec now, const struct id *peer, size_t *cursor,
	struct unix_session *out)
{
	while (*cursor < recent->count && *cursor < UNIX_RECENT_MAX) {
		const struct unix_resumable *first = &recent->ring[(recent->count - ++*cursor) % UNIX_RECENT_MAX];

		if (now < first->until && id_equal(&first->peer, peer) &&
			first->generation == access_generation(first->admission.access)) {
			*out = (struct unix_session){.secret = first->secret,
				.admission = first->admission,
				.is_resumed = true};
			return true;
		}
	}
	return false;
}

struct hello_speaker unix_handshake_speaker(const struct id *secret, enum hello_role role, const struct id *peer)
{
	struct hello_speaker out = {.role = role, .peer = *peer};

	memcpy(out.exporter, secret->byte, sizeof out.exporter);
	return out;
}

struct blob *unix_handshake_hello(const struct unix_identity *self, struct unix_session *session, enum hello_role role)
{
	struct hello_speaker us = unix_handshake_speaker(&session->secret, role, &self->id);
	struct blob *sealed = hello_seal_lookup(&self->keys, &us, buffer_bytes(self->entry), &self->lookup, &session->asked),
		    *encoded;
	struct blob *credentials = session->is_resumed ? NULL : peer_access_present(&session->admission, &self->keys, &us);

	encoded = hello_encode(&(struct hello){.speaks = {HELLO_LOWEST, HELLO_HIGHEST},
		.proof = hello_proof(&self->keys, &us),
		.sealed = blob_bytes(sealed),
		.credentials = credentials ? blob_bytes(credentials) : (struct bytes){.size = 0}});
	blob_drop(credentials);
	blob_drop(sealed);
	return encoded;
}

enum error unix_handshake_verify(const struct unix_identity *self, const struct hello_speaker *peer, struct bytes hello,
	struct unix_session *session)
{
	struct id expected = hello_proof(&self->keys, peer);
	struct hello decoded;
	enum error error = hello_decode(hello, (struct hello_range){HELLO_LOWEST, HELLO_HIGHEST}, &decoded);

	if (error != OK)
		return error;
	if (!id_equal_secret(&expected, &decoded.proof))
		return ERROR_DIFFERENT_NETWORK;
	error = hello_open(&self->keys, peer, decoded.sealed, &session->entry);
	if (error != OK)
		return error;
	hello_open_query(&self->keys, peer, decoded.sealed, &session->asked);
	session->is_decided = true;
	if (session->is_resumed)
		session->decision = peer_access_review(&session->admission);
	else
		session->decision = peer_access_decide(&session->admission, &self->keys, peer, decoded.credentials);
	if (session->decision != OK)
		return session->decision;
	return hello_check_release(&self->lookup, &decoded, buffer_bytes(&session->entry));
}

enum error unix_handshake_decode(struct bytes frame, struct unix_request *out)
{
	if (frame.size <= REQUEST_HEAD_SIZE || frame.data[0] >= PROTOCOL_COUNT)
		return ERROR_MALFORMED;
	out->protocol = (enum protocol)frame.data[0];
	memcpy(out->nonce.byte, frame.data + 1, ID_SIZE);
	memcpy(out->peer.byte, frame.data + 1 + ID_SIZE, ID_SIZE);
	out->hello = bytes_of(frame.data + REQUEST_HEAD_SIZE, frame.size - REQUEST_HEAD_SIZE);
	return OK;
}

enum error unix_handshake_accept(const struct unix_identity *self, const struct id *node_nonce,
	const struct unix_request *request, struct unix_session *session)
{
	set_secret(session, node_nonce, &request->nonce);
	const struct hello_speaker client = unix_handshake_speaker(&session->secret, HELLO_DIALER, &request->peer);
	return unix_handshake_verify(self, &client, request->hello, session);
}

/* ---- client side ---- */

/* With a socket timeout, the kernel never restarts a call: it fails after a signal, a stop, or deferred work of io_uring. */
static bool was_interrupted(ssize_t result)
{
	return result < 0 && errno == EINTR;
}

static int connect_to(const struct unix_target *target)
{
	const struct timeval timeout = {.tv_sec = target->timeout / 1000, .tv_usec = target->timeout % 1000 * 1000};
	struct sockaddr_un name;
	socklen_t size = unix_handshake_address(&target->network, &target->peer, &name);
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -1;
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
	(void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
	int result;
	do
		result = connect(fd, (const struct sockaddr *)&name, size);
	while (was_interrupted(result));
	if (result == 0 && unix_handshake_is_same_user(fd))
		return fd;
	close(fd);
	return -1;
}

static bool receive(int fd, void *out, size_t size)
{
	for (size_t at = 0; at < size;) {
		ssize_t part = recv(fd, (char *)out + at, size - at, MSG_WAITALL);

		if (was_interrupted(part))
			continue;
		if (part <= 0)
			return false;
		at += (size_t)part;
	}
	return true;
}

static bool send_request(int fd, const struct unix_target *target, const struct id *nonce, const struct unix_identity *self,
	struct unix_session *session)
{
	struct blob *hello = unix_handshake_hello(self, session, HELLO_DIALER);
	struct buffer frame = {0};
	bool sent;

	bytes_put_be32(buffer_extend(&frame, FRAME_PREFIX_SIZE), (uint32_t)(REQUEST_HEAD_SIZE + blob_size(hello)));
	*buffer_extend(&frame, 1) = (uint8_t)target->protocol;
	buffer_append(&frame, bytes_of(nonce->byte, ID_SIZE));
	buffer_append(&frame, bytes_of(self->id.byte, ID_SIZE));
	buffer_append(&frame, blob_bytes(hello));
	blob_drop(hello);
	sent = send(fd, frame.data, frame.size, MSG_NOSIGNAL) == (ssize_t)frame.size;
	buffer_fini(&frame);
	return sent;
}

static bool receive_hello(int fd, const struct unix_identity *self, const struct hello_speaker *node,
	struct unix_session *session)
{
	uint8_t prefix[FRAME_PREFIX_SIZE];
	struct buffer hello = {0};
	bool is_valid = false;
	size_t size;

	if (!receive(fd, prefix, sizeof prefix))
		return false;
	size = bytes_get_be32(prefix);
	if (size > 0 && size <= FRAME_HELLO_MAX && receive(fd, buffer_extend(&hello, size), size))
		is_valid = hello.data[0] == UNIX_FRAME_HELLO &&
			unix_handshake_verify(self, node, bytes_of(hello.data + 1, size - 1), session) == OK;
	buffer_fini(&hello);
	return is_valid;
}

int unix_handshake_dial(const struct unix_identity *self, const struct unix_target *target, struct unix_session *session)
{
	struct id theirs, ours;
	struct hello_speaker node;

	ASSERT(target->timeout > 0);
	int fd = connect_to(target);
	if (fd < 0)
		return -1;
	key_entropy(&ours, sizeof ours);
	if (receive(fd, &theirs, sizeof theirs)) {
		set_secret(session, &theirs, &ours);
		node = unix_handshake_speaker(&session->secret, HELLO_ACCEPTOR, &target->peer);
		if (send_request(fd, target, &ours, self, session) && receive_hello(fd, self, &node, session))
			return fd;
	}
	close(fd);
	return -1;
}
