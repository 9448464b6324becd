/*
 * translator.h - an address translator between a client and a server: the client dials it, and each of them sees whichever of its
 * ports the test chose.
 */
#ifndef TESTS_TRANSLATOR_H
#define TESTS_TRANSLATOR_H

#include "tests/unit/io/links/pair.h"

#include "io/udp/sockaddr.h"

#define TRANSLATOR_PORTS 2

struct translator {
	uv_udp_t front[TRANSLATOR_PORTS];       /* what the client sees; it dials the first */
	uv_udp_t back[TRANSLATOR_PORTS];        /* what the server sees */
	size_t port;                            /* packets to the server leave from back[port] */
	size_t face;                            /* packets to the client leave from front[face] */
	bool is_copied;                         /* and copies of them from the other one */
	bool deaf[TRANSLATOR_PORTS];            /* what the server sends there is lost */
	size_t size_max;                        /* larger packets are lost in both directions; 0: no limit */
	bool only_answers;                      /* what comes from elsewhere than the server is kept out, and counted */
	unsigned kept_out;
	void (*meddle)(void *self, const uv_buf_t *packet);   /* sees and may change what comes from the server; NULL: nobody does */
	void *self;
	unsigned sent[TRANSLATOR_PORTS];        /* packets to the server */
	unsigned asked[TRANSLATOR_PORTS];       /* packets of the client to each front */
	struct sockaddr_storage client, server;
	char buffer[UINT16_MAX];
};

static inline void translator_buffer(uv_handle_t *handle, size_t size, uv_buf_t *out)
{
	struct translator *translator = handle->data;

	(void)size;
	*out = uv_buf_init(translator->buffer, sizeof translator->buffer);
}

static inline void translator_pass(uv_udp_t *by, const struct sockaddr_storage *to, const uv_buf_t *buffer, ssize_t size)
{
	const struct translator *translator = by->data;
	uv_buf_t packet = uv_buf_init(buffer->base, (unsigned)size);

	if (translator->size_max > 0 && (size_t)size > translator->size_max)
		return;
	uv_udp_try_send(by, &packet, 1, (const struct sockaddr *)to);   /* what does not fit is lost, as anywhere */
}

static inline void translator_from_client(uv_udp_t *front, ssize_t size, const uv_buf_t *buffer, const struct sockaddr *from,
	unsigned flags)
{
	struct translator *translator = front->data;

	(void)flags;
	if (size <= 0 || !from)
		return;
	translator->asked[front - translator->front]++;
	if (front != &translator->front[translator->face])
		return;   /* nobody is there any more, or yet */
	memcpy(&translator->client, from, sizeof(struct sockaddr_in));
	translator->sent[translator->port]++;
	translator_pass(&translator->back[translator->port], &translator->server, buffer, size);
}

static inline void translator_from_server(uv_udp_t *back, ssize_t size, const uv_buf_t *buffer, const struct sockaddr *from,
	unsigned flags)
{
	struct translator *translator = back->data;

	(void)flags;
	if (size <= 0 || !from || translator->deaf[back - translator->back])
		return;
	if (translator->only_answers && memcmp(from, &translator->server, sizeof(struct sockaddr_in)) != 0) {
		translator->kept_out++;
		return;
	}
	if (translator->meddle)
		translator->meddle(translator->self, &(uv_buf_t){.base = buffer->base, .len = (size_t)size});
	translator_pass(&translator->front[translator->face], &translator->client, buffer, size);
	if (translator->is_copied)
		translator_pass(&translator->front[1 - translator->face], &translator->client, buffer, size);
}

static inline void translator_open(struct translator *translator, uv_loop_t *loop, const struct address *server)
{
	struct sockaddr_in any = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};

	memset(translator, 0, sizeof *translator);
	sockaddr_from_address(server, AF_INET, &translator->server);
	for (size_t i = 0; i < 2 * TRANSLATOR_PORTS; i++) {
		bool is_front = i >= TRANSLATOR_PORTS;
		uv_udp_t *socket = is_front ? &translator->front[i - TRANSLATOR_PORTS] : &translator->back[i];
		uv_udp_init(loop, socket);
		socket->data = translator;
		assert_int_equal(uv_udp_bind(socket, (const struct sockaddr *)&any, 0), 0);
		uv_udp_recv_start(socket, translator_buffer, is_front ? translator_from_client : translator_from_server);
	}
}

static inline struct address translator_address(const struct translator *translator)
{
	struct sockaddr_storage bound = {0};
	struct address address;
	int size = sizeof bound;

	assert_int_equal(uv_udp_getsockname(&translator->front[0], (struct sockaddr *)&bound, &size), 0);
	sockaddr_to_address(&bound, &address);
	return address;
}

/* Before pair_fini, which runs the loop until the handles are gone. */
static inline void translator_close(struct translator *translator)
{
	for (size_t i = 0; i < TRANSLATOR_PORTS; i++) {
		uv_close((uv_handle_t *)&translator->front[i], NULL);
		uv_close((uv_handle_t *)&translator->back[i], NULL);
	}
}

#endif
