/*
 * unix_links_test.c - clients reach a node in another process through its Unix socket, or must fall back to QUIC.
 */
#include "io/links/unix_links.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "io/links/intake.h"
#include "io/links/unix_handshake.h"
#include "io/keys/key.h"
#include "core/wire/limits.h"

#define NOBODY 65534
#define TIMEOUT_MS 20000   /* reached only when a test fails */
#define IDLE_CLIENTS 200   /* more than the node's limit of pending handshakes */
#define FLOOD (3 * WINDOW_LINK)

/* The first byte of a client's message selects the node's reaction. */
enum { ASK_ECHO = 1, ASK_BINDING, ASK_REFUSAL, ASK_FLOOD, ASK_BAD_FRAME, ASK_MEMORY };

struct party {
	uv_loop_t loop;
	uv_prepare_t prepare;
	uv_timer_t limit;
	struct unix_links *links;
	struct client_intake *intake;
	struct buffer entry;
	struct id binding;
	bool is_node, is_stalled, has_default_timeout;
	size_t met, linked, unlinked, received_bytes, sent_bytes;
	struct buffer last;
	enum error reason;
};

static const struct id client_id = {{7}}, listed_id = {{8}};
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

static void answer(struct party *party, link_id link, struct blob *request)
{
	uint8_t what = blob_bytes(request).data[0];

	if (what == ASK_ECHO)
		unix_links_send(party->links, link, blob_keep(request));
	if (what == ASK_BINDING)
		unix_links_send(party->links, link, blob_copy(bytes_of(party->binding.byte, ID_SIZE)));
	if (what == ASK_MEMORY)
		unix_links_send(party->links, link, blob_copy(bytes_of(&(bool){blob_live_bytes() < (uint64_t)2 * MIB}, 1)));
	if (what == ASK_REFUSAL)
		unix_links_end(party->links, link, ERROR_BOND_PROOF);
	for (size_t sent = 0; what == ASK_FLOOD && sent < FLOOD; sent += 65536) {
		struct blob *part = blob_new(0, 65536);

		part->end = 65536;
		unix_links_send(party->links, link, part);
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
	if (!party->is_stalled)
		unix_links_consumed(party->links, link, blob_size(message));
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

	unix_links_flush(party->links);
	if (party->intake)
		intake_run(party->intake, (msec)uv_now(&party->loop));
}

static void on_timeout(uv_timer_t *timer)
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
	uv_timer_start(&party->limit, on_timeout, TIMEOUT_MS, 0);
	party->links = unix_links_open(&(struct unix_links_options){.loop = &party->loop,
		.ops = &ops,
		.self = party,
		.id = *id,
		.network = network(),
		.entry = &party->entry,
		.credit_at_once = never_at_once,
		.is_listed = is_listed,
		.intake = party->intake,
		.handshake_timeout = party->has_default_timeout ? 0 : TIMEOUT_MS});
}

static void close_party(struct party *party)
{
	unix_links_close(party->links);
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
	struct client_intake intake;
	struct party node = {.is_node = true, .intake = &intake};

	intake_init(&intake, memory_account_new());
	memory_account_set_limit(intake.account, MEMORY_PROGRAM); /* no pool, so one large message at a time */
	buffer_append(&node.entry, bytes_of_text("who I am"));
	open_party(&node, &node_id);
	uv_timer_stop(&node.limit);
	unix_links_listen(node.links);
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

static bool dial_node(struct party *client, link_id link)
{
	const struct dial node = {.peer = node_id, .count = 1, .address = {{.port = 7}}};

	return unix_links_connect(client->links, PROTOCOL_GROUPS, link, &node);
}

static void ask(struct party *client, link_id link, uint8_t what, size_t size)
{
	struct blob *request = blob_new(0, size);

	memset(request->data, 'x', size);
	request->data[0] = what;
	request->end = size;
	assert_true(unix_links_send(client->links, link, request));
}

static void messages_arrive_intact(void **state)
{
	struct party client = {0};

	(void)state;
	open_party(&client, &client_id);
	assert_true(dial_node(&client, 2));
	assert_int_equal(client.linked, 0);   /* not from inside the call */
	ask(&client, 2, ASK_ECHO, 9);
	while (client.received_bytes < 9)
		uv_run(&client.loop, UV_RUN_ONCE);
	assert_int_equal(client.met, 1);
	assert_int_equal(client.linked, 1);
	ask(&client, 2, ASK_ECHO, 3 * MIB);
	while (client.received_bytes < 9 + 3 * MIB || client.sent_bytes < 9 + 3 * MIB)
		uv_run(&client.loop, UV_RUN_ONCE);
	assert_int_equal(client.last.size, 3 * MIB);
	assert_int_equal(client.last.data[3 * MIB - 1], 'x');
	assert_true(unix_links_rtt(client.links, &(struct id){{0}}) == 0);
	unix_links_end(client.links, 2, OK);
	while (client.unlinked == 0)
		uv_run(&client.loop, UV_RUN_ONCE);
	assert_int_equal(client.reason, OK);
	assert_false(unix_links_send(client.links, 2, NULL));
	close_party(&client);
}

static void large_messages_take_turns(void **state)
{
	struct party client = {0};

	(void)state;
	open_party(&client, &client_id);
	for (link_id link = 2; link <= 40; link += 2)
		assert_true(dial_node(&client, link));
	for (link_id link = 2; link <= 40; link += 2) {
		ask(&client, link, ASK_MEMORY, 1); /* the first message must be small */
		ask(&client, link, ASK_MEMORY, MIB);
	}
	while (client.received_bytes < 40) {
		uv_run(&client.loop, UV_RUN_ONCE);
		assert_true(client.received_bytes == 0 || client.last.data[0]);
	}
	close_party(&client);
}

static void binding_is_shared_and_unique_per_link(void **state)
{
	struct party client = {0};
	struct id binding[2];

	(void)state;
	open_party(&client, &client_id);
	for (size_t i = 0; i < 2; i++) {
		size_t before = client.received_bytes;

		assert_true(dial_node(&client, 2 + 2 * i));
		ask(&client, 2 + 2 * i, ASK_BINDING, 1);
		while (client.received_bytes == before)
			uv_run(&client.loop, UV_RUN_ONCE);
		binding[i] = client.binding;
		assert_memory_equal(client.last.data, binding[i].byte, ID_SIZE);
	}
	assert_false(id_equal(&binding[0], &binding[1]));
	close_party(&client);
}

static void close_reason_is_delivered(void **state)
{
	static const struct {
		uint8_t ask;
		enum error reason;
	} end[] = {{ASK_REFUSAL, ERROR_BOND_PROOF}, {ASK_BAD_FRAME, ERROR_MALFORMED}};
	struct party client = {0};

	(void)state;
	open_party(&client, &client_id);
	for (size_t i = 0; i < 2; i++) {
		assert_true(dial_node(&client, 2 + 2 * i));
		ask(&client, 2 + 2 * i, end[i].ask, 1);
		while (client.unlinked == i)
			uv_run(&client.loop, UV_RUN_ONCE);
		assert_int_equal(client.reason, end[i].reason);
	}
	close_party(&client);
}

static void node_crash_closes_the_link(void **state)
{
	struct party client = {0};

	(void)state;
	open_party(&client, &client_id);
	assert_true(dial_node(&client, 2));
	uv_run(&client.loop, UV_RUN_NOWAIT);
	assert_int_equal(client.linked, 1);
	kill(node_process, SIGKILL);
	while (client.unlinked == 0)
		uv_run(&client.loop, UV_RUN_ONCE);
	assert_int_equal(client.reason, ERROR_REFUSED);
	assert_false(dial_node(&client, 4));
	close_party(&client);
}

/* A client that consumes nothing receives at most a window, one more message and the socket buffer. */
static void a_slow_reader_is_not_flooded(void **state)
{
	struct party client = {.is_stalled = true};

	(void)state;
	open_party(&client, &client_id);
	assert_true(dial_node(&client, 2));
	ask(&client, 2, ASK_ECHO, 1);   /* the first reply must be small */
	ask(&client, 2, ASK_FLOOD, 1);
	while (client.received_bytes <= WINDOW_LINK)
		uv_run(&client.loop, UV_RUN_ONCE);
	for (int i = 0; i < 100; i++)
		uv_run(&client.loop, UV_RUN_NOWAIT);
	assert_true(client.received_bytes <= WINDOW_LINK + 1 + 65536);
	client.is_stalled = false;
	unix_links_consumed(client.links, 2, client.received_bytes);
	while (client.received_bytes < 1 + FLOOD)
		uv_run(&client.loop, UV_RUN_ONCE);
	close_party(&client);
}

static void pending_handshakes_do_not_block_a_client(void **state)
{
	struct id network_id = network();
	struct sockaddr_un name;
	socklen_t size = unix_handshake_address(&network_id, &node_id, &name);
	struct party client = {0};
	int fd[IDLE_CLIENTS];

	(void)state;
	for (size_t i = 0; i < IDLE_CLIENTS; i++) {
		fd[i] = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
		if (fd[i] < 0)
			abort();
		assert_int_equal(connect(fd[i], (struct sockaddr *)&name, size), 0);
		if (i % 2 == 0)      /* these are closed at once, the others later */
			assert_int_equal(send(fd[i], "\xff\xff\xff\xff!", 5, MSG_NOSIGNAL), 5);
	}
	open_party(&client, &client_id);
	assert_true(dial_node(&client, 2));
	close_party(&client);
	for (size_t i = 0; i < IDLE_CLIENTS; i++)
		close(fd[i]);
}

static void client_cannot_use_the_id_of_a_node(void **state)
{
	struct party client = {0};

	(void)state;
	open_party(&client, &listed_id);
	assert_false(dial_node(&client, 2));
	close_party(&client);
	client = (struct party){0};
	open_party(&client, &node_id);
	assert_false(dial_node(&client, 2));
	close_party(&client);
}

static void wrong_network_secret_is_rejected(void **state)
{
	struct buffer none = {0};
	struct id right = network(), wrong = id_hash(bytes_of_text("another"));
	struct unix_session session = {.is_decided = false};
	struct unix_identity self = {.keys = hello_keys(&wrong), .id = client_id, .entry = &none};

	(void)state;
	assert_int_equal(unix_handshake_dial(&self,
				 &(struct unix_target){.network = right,
					 .peer = node_id,
					 .protocol = PROTOCOL_GROUPS,
					 .timeout = TIMEOUT_MS},
				 &session),
		-1);
}

static void another_user_goes_over_the_network(void **state)
{
	struct party client = {0};
	int status = -1;
	pid_t child;

	(void)state;
	if (geteuid() != 0)
		skip();
	child = fork();
	if (child == 0) {
		if (setuid(NOBODY) != 0)
			_exit(2);
		open_party(&client, &client_id);
		_exit(dial_node(&client, 2));
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

/* The kernel accepts the connection, but the stopped process never replies. */
static void a_stopped_node_delays_once(void **state)
{
	struct party client = {.has_default_timeout = true};

	(void)state;
	kill(node_process, SIGSTOP);
	assert_int_equal(waitpid(node_process, NULL, WUNTRACED), node_process);
	open_party(&client, &client_id);
	assert_false(dial_node(&client, 2));
	kill(node_process, SIGCONT); /* a further attempt would now succeed */
	for (link_id id = 4; id < 100; id += 2)
		assert_false(dial_node(&client, id));
	close_party(&client);
}

static void continue_node(int number)
{
	(void)number;
	kill(node_process, SIGCONT);
}

static void a_signal_does_not_end_the_handshake(void **state)
{
	struct party client = {0};

	(void)state;
	kill(node_process, SIGSTOP);
	assert_int_equal(waitpid(node_process, NULL, WUNTRACED), node_process);
	open_party(&client, &client_id);
	assert_int_equal(sigaction(SIGALRM, &(struct sigaction){.sa_handler = continue_node}, NULL), 0);
	assert_int_equal(setitimer(ITIMER_REAL, &(struct itimerval){.it_value.tv_usec = 20000}, NULL), 0);
	assert_true(dial_node(&client, 2));
	close_party(&client);
}

int main(void)
{
#define WITH_NODE(test) cmocka_unit_test_setup_teardown(test, start_node, stop_node)
	const struct CMUnitTest tests[] = {
		WITH_NODE(messages_arrive_intact),
		WITH_NODE(large_messages_take_turns),
		WITH_NODE(binding_is_shared_and_unique_per_link),
		WITH_NODE(close_reason_is_delivered),
		WITH_NODE(node_crash_closes_the_link),
		WITH_NODE(a_slow_reader_is_not_flooded),
		WITH_NODE(pending_handshakes_do_not_block_a_client),
		WITH_NODE(client_cannot_use_the_id_of_a_node),
		WITH_NODE(wrong_network_secret_is_rejected),
		WITH_NODE(another_user_goes_over_the_network),
		WITH_NODE(a_stopped_node_delays_once),
		WITH_NODE(a_signal_does_not_end_the_handshake),
	};

	signal(SIGPIPE, SIG_IGN);
	key_entropy(&node_id, sizeof node_id);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
