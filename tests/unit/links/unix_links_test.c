/*
 * unix_links_test.c - clients reach a node in another process through its Unix socket, or must fall back to QUIC.
 */
#include "links/unix_links.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/memory.h"
#include "links/unix_handshake.h"
#include "keys/key.h"
#include "wire/limits.h"

#define NOBODY 65534
#define PATIENCE_MS 20000        /* reached only when a test fails */
#define STRANGERS 200            /* more than the node's limit of pending handshakes */
#define FLOOD (3 * WINDOW_LINK)

/* The first byte of a client's message selects the node's reaction. */
enum { ASK_ECHO = 1, ASK_BINDING, ASK_REFUSAL, ASK_FLOOD, ASK_BAD_FRAME };

struct party {
	uv_loop_t loop;
	uv_prepare_t prepare;
	uv_timer_t limit;
	struct guest_links *links;
	struct buffer entry;
	struct id binding;
	bool is_node, hoards;
	size_t met, linked, unlinked, received_bytes, sent_bytes;
	struct buffer last;
	enum error reason;
};

static const struct id guest_id = {{7}}, listed_id = {{8}};
static struct id node_id;        /* random per run, because abstract socket names are system-wide */

static struct id network(void)
{
	return id_hash(bytes_of_text("a network"));
}

static void on_met(void *self, const struct id *peer, const struct address *from, struct bytes entry)
{
	struct party *party = self;

	(void)peer;
	assert_int_equal(from->port, 7);
	assert_true(bytes_equal(entry, bytes_of_text("who I am")));
	party->met++;
}

static void on_linked(void *self, enum protocol protocol, const struct link *link)
{
	struct party *party = self;

	(void)protocol;
	party->linked++;
	party->binding = link->binding;
}

static void on_unlinked(void *self, enum protocol protocol, link_id link, enum error reason)
{
	struct party *party = self;

	(void)protocol;
	(void)link;
	party->unlinked++;
	party->reason = reason;
}

static void answer(struct party *party, link_id link, struct blob *question)
{
	uint8_t what = blob_bytes(question).data[0];

	if (what == ASK_ECHO)
		guest_links_send(party->links, link, blob_keep(question));
	if (what == ASK_BINDING)
		guest_links_send(party->links, link, blob_copy(bytes_of(party->binding.byte, ID_SIZE)));
	if (what == ASK_REFUSAL)
		guest_links_end(party->links, link, ERROR_BOND_PROOF);
	for (size_t sent = 0; what == ASK_FLOOD && sent < FLOOD; sent += 65536) {
		struct blob *part = blob_new(0, 65536);

		part->end = 65536;
		guest_links_send(party->links, link, part);
	}
}

static enum error on_received(void *self, enum protocol protocol, link_id link, struct blob *message)
{
	struct party *party = self;

	(void)protocol;
	party->received_bytes += blob_size(message);
	buffer_clear(&party->last);
	buffer_append(&party->last, blob_bytes(message));
	if (party->is_node && party->last.data[0] == ASK_BAD_FRAME)
		return ERROR_MALFORMED;
	if (party->is_node)
		answer(party, link, message);
	if (!party->hoards)
		guest_links_consumed(party->links, link, blob_size(message));
	return OK;
}

static void on_sent(void *self, enum protocol protocol, link_id link, size_t bytes)
{
	struct party *party = self;

	(void)protocol;
	(void)link;
	party->sent_bytes += bytes;
}

static bool never_at_once(void *self, enum protocol protocol)
{
	(void)self;
	(void)protocol;
	return false;
}

static bool is_listed(void *self, const struct id *peer)
{
	(void)self;
	return id_equal(peer, &listed_id);
}

static void on_prepare(uv_prepare_t *prepare)
{
	const struct party *party = prepare->data;

	guest_links_flush(party->links);
}

static void on_late(uv_timer_t *timer)
{
	(void)timer;
	abort();
}

static void open_party(struct party *party, const struct id *id)
{
	static const struct links_ops ops = {on_met, on_linked, on_unlinked, on_received, on_sent};

	uv_loop_init(&party->loop);
	uv_prepare_init(&party->loop, &party->prepare);
	party->prepare.data = party;
	uv_prepare_start(&party->prepare, on_prepare);
	uv_timer_init(&party->loop, &party->limit);
	uv_timer_start(&party->limit, on_late, PATIENCE_MS, 0);
	party->links = guest_links_open(&(struct guest_links_options){.loop = &party->loop,
		.ops = &ops,
		.self = party,
		.id = *id,
		.network = network(),
		.entry = &party->entry,
		.credit_at_once = never_at_once,
		.is_listed = is_listed});
}

static void close_party(struct party *party)
{
	guest_links_close(party->links);
	uv_close((uv_handle_t *)&party->prepare, NULL);
	uv_close((uv_handle_t *)&party->limit, NULL);
	uv_run(&party->loop, UV_RUN_DEFAULT);
	assert_int_equal(uv_loop_close(&party->loop), 0);
	buffer_fini(&party->entry);
	buffer_fini(&party->last);
}

/* ---- the node ---- */

static pid_t node_process;

static void run_node(int ready)
{
	struct party node = {.is_node = true};
	buffer_append(&node.entry, bytes_of_text("who I am"));
	open_party(&node, &node_id);
	uv_timer_stop(&node.limit);
	guest_links_listen(node.links);
	if (write(ready, "", 1) != 1)
		abort();
	close(ready);
	uv_run(&node.loop, UV_RUN_DEFAULT);
}

static int start_node(void **state)
{
	int ready[2];
	char byte;

	(void)state;
	if (pipe(ready) != 0)
		return -1;
	node_process = fork();
	if (node_process == 0) {
		close(ready[0]);
		run_node(ready[1]);
		_exit(1);
	}
	close(ready[1]);
	bool is_up = read(ready[0], &byte, 1) == 1;
	close(ready[0]);
	return is_up ? 0 : -1;
}

static int stop_node(void **state)
{
	(void)state;
	kill(node_process, SIGKILL);
	return waitpid(node_process, NULL, 0) == node_process ? 0 : -1;
}

/* ---- clients ---- */

static bool dial_node(struct party *guest, link_id link)
{
	const struct dial node = {.peer = node_id, .count = 1, .address = {{.port = 7}}};

	return guest_links_connect(guest->links, PROTOCOL_GROUPS, link, &node);
}

static void ask(struct party *guest, link_id link, uint8_t what, size_t size)
{
	struct blob *question = blob_new(0, size);

	memset(question->data, 'x', size);
	question->data[0] = what;
	question->end = size;
	assert_true(guest_links_send(guest->links, link, question));
}

static void answers_come_whole(void **state)
{
	struct party guest = {0};

	(void)state;
	open_party(&guest, &guest_id);
	assert_true(dial_node(&guest, 2));
	assert_int_equal(guest.linked, 0);   /* not from inside the call */
	ask(&guest, 2, ASK_ECHO, 9);
	while (guest.received_bytes < 9)
		uv_run(&guest.loop, UV_RUN_ONCE);
	assert_int_equal(guest.met, 1);
	assert_int_equal(guest.linked, 1);
	ask(&guest, 2, ASK_ECHO, 3 * MIB);
	while (guest.received_bytes < 9 + 3 * MIB || guest.sent_bytes < 9 + 3 * MIB)
		uv_run(&guest.loop, UV_RUN_ONCE);
	assert_int_equal(guest.last.size, 3 * MIB);
	assert_int_equal(guest.last.data[3 * MIB - 1], 'x');
	assert_true(guest_links_rtt(guest.links, &(struct id){{0}}) == 0);
	guest_links_end(guest.links, 2, OK);
	while (guest.unlinked == 0)
		uv_run(&guest.loop, UV_RUN_ONCE);
	assert_int_equal(guest.reason, OK);
	assert_false(guest_links_send(guest.links, 2, NULL));
	close_party(&guest);
}

static void both_ends_know_the_binding_and_no_two_links_have_the_same(void **state)
{
	struct party guest = {0};
	struct id binding[2];

	(void)state;
	open_party(&guest, &guest_id);
	for (size_t i = 0; i < 2; i++) {
		size_t before = guest.received_bytes;

		assert_true(dial_node(&guest, 2 + 2 * i));
		ask(&guest, 2 + 2 * i, ASK_BINDING, 1);
		while (guest.received_bytes == before)
			uv_run(&guest.loop, UV_RUN_ONCE);
		binding[i] = guest.binding;
		assert_memory_equal(guest.last.data, binding[i].byte, ID_SIZE);
	}
	assert_false(id_equal(&binding[0], &binding[1]));
	close_party(&guest);
}

static void the_reason_of_an_end_arrives(void **state)
{
	static const struct {
		uint8_t ask;
		enum error reason;
	} end[] = {{ASK_REFUSAL, ERROR_BOND_PROOF}, {ASK_BAD_FRAME, ERROR_MALFORMED}};
	struct party guest = {0};

	(void)state;
	open_party(&guest, &guest_id);
	for (size_t i = 0; i < 2; i++) {
		assert_true(dial_node(&guest, 2 + 2 * i));
		ask(&guest, 2 + 2 * i, end[i].ask, 1);
		while (guest.unlinked == i)
			uv_run(&guest.loop, UV_RUN_ONCE);
		assert_int_equal(guest.reason, end[i].reason);
	}
	close_party(&guest);
}

static void who_dies_is_missed(void **state)
{
	struct party guest = {0};

	(void)state;
	open_party(&guest, &guest_id);
	assert_true(dial_node(&guest, 2));
	uv_run(&guest.loop, UV_RUN_NOWAIT);
	assert_int_equal(guest.linked, 1);
	kill(node_process, SIGKILL);
	while (guest.unlinked == 0)
		uv_run(&guest.loop, UV_RUN_ONCE);
	assert_int_equal(guest.reason, ERROR_REFUSED);
	assert_false(dial_node(&guest, 4));
	close_party(&guest);
}

/* A client that consumes nothing receives at most a window, one more message and the socket buffer. */
static void a_slow_reader_is_not_flooded(void **state)
{
	struct party guest = {.hoards = true};

	(void)state;
	open_party(&guest, &guest_id);
	assert_true(dial_node(&guest, 2));
	ask(&guest, 2, ASK_ECHO, 1);   /* the first reply must be small */
	ask(&guest, 2, ASK_FLOOD, 1);
	while (guest.received_bytes <= WINDOW_LINK)
		uv_run(&guest.loop, UV_RUN_ONCE);
	for (int i = 0; i < 100; i++)
		uv_run(&guest.loop, UV_RUN_NOWAIT);
	assert_true(guest.received_bytes <= WINDOW_LINK + 1 + 65536);
	guest.hoards = false;
	guest_links_consumed(guest.links, 2, guest.received_bytes);
	while (guest.received_bytes < 1 + FLOOD)
		uv_run(&guest.loop, UV_RUN_ONCE);
	close_party(&guest);
}

static void strangers_keep_no_guest_out(void **state)
{
	struct id network_id = network();
	struct sockaddr_un name;
	socklen_t size = greeting_name(&network_id, &node_id, &name);
	struct party guest = {0};
	int fd[STRANGERS];

	(void)state;
	for (size_t i = 0; i < STRANGERS; i++) {
		fd[i] = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
		if (fd[i] < 0)
			abort();
		assert_int_equal(connect(fd[i], (struct sockaddr *)&name, size), 0);
		if (i % 2 == 0)      /* these are closed at once, the others later */
			assert_int_equal(send(fd[i], "\xff\xff\xff\xff!", 5, MSG_NOSIGNAL), 5);
	}
	open_party(&guest, &guest_id);
	assert_true(dial_node(&guest, 2));
	close_party(&guest);
	for (size_t i = 0; i < STRANGERS; i++)
		close(fd[i]);
}

static void nobody_takes_the_name_of_a_node(void **state)
{
	struct party guest = {0};

	(void)state;
	open_party(&guest, &listed_id);
	assert_false(dial_node(&guest, 2));
	close_party(&guest);
	guest = (struct party){0};
	open_party(&guest, &node_id);
	assert_false(dial_node(&guest, 2));
	close_party(&guest);
}

static void who_knows_another_network_gets_no_link(void **state)
{
	struct buffer none = {0};
	struct id right = network(), wrong = id_hash(bytes_of_text("another")), secret;
	struct greeting_party self = {.keys = hello_keys(&wrong), .id = guest_id, .entry = &none};

	(void)state;
	assert_int_equal(greeting_dial(&self,
				 &(struct greeting_call){.network = right, .peer = node_id, .protocol = PROTOCOL_GROUPS},
				 &secret, &none),
		-1);
}

static void another_user_goes_over_the_network(void **state)
{
	struct party guest = {0};
	int status = -1;
	pid_t child;

	(void)state;
	if (geteuid() != 0)
		skip();
	child = fork();
	if (child == 0) {
		if (setuid(NOBODY) != 0)
			_exit(2);
		open_party(&guest, &guest_id);
		_exit(dial_node(&guest, 2));
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

/* The kernel accepts the connection, but the stopped process never replies. */
static void a_stopped_node_delays_once(void **state)
{
	struct party guest = {0};
	uint64_t begun;

	(void)state;
	kill(node_process, SIGSTOP);
	assert_int_equal(waitpid(node_process, NULL, WUNTRACED), node_process);
	open_party(&guest, &guest_id);
	assert_false(dial_node(&guest, 2));
	begun = uv_hrtime();
	for (link_id id = 4; id < 100; id += 2)
		assert_false(dial_node(&guest, id));
	assert_true(uv_hrtime() - begun < GREETING_WITHIN * 10 * UINT64_C(1000000));
	close_party(&guest);
}

int main(void)
{
#define WITH_NODE(test) cmocka_unit_test_setup_teardown(test, start_node, stop_node)
	const struct CMUnitTest tests[] = {
		WITH_NODE(answers_come_whole),
		WITH_NODE(both_ends_know_the_binding_and_no_two_links_have_the_same),
		WITH_NODE(the_reason_of_an_end_arrives),
		WITH_NODE(who_dies_is_missed),
		WITH_NODE(a_slow_reader_is_not_flooded),
		WITH_NODE(strangers_keep_no_guest_out),
		WITH_NODE(nobody_takes_the_name_of_a_node),
		WITH_NODE(who_knows_another_network_gets_no_link),
		WITH_NODE(another_user_goes_over_the_network),
		WITH_NODE(a_stopped_node_delays_once),
	};

	signal(SIGPIPE, SIG_IGN);
	key_entropy(&node_id, sizeof node_id);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
