/*
 * unix_access_test.c - admission, policies and revocation over the Unix socket.
 *
 * A client's handshake blocks, so a child process plays the peer with raw frames, and reports through its exit status.
 */
#include "certified.h"

#include "io/keys/key.h"
#include "io/links/unix_handshake.h"
#include "io/links/unix_links.h"
#include "core/wire/frame.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define TIMEOUT_S 20 /* reached only when a test fails */
#define TIMEOUT_MS ((msec)TIMEOUT_S * 1000)
#define DIALS_MAX 100

enum hello_kind { HONEST, COPIED_SIGNATURE };

/* The side under test. */
static struct {
	uv_loop_t loop;
	struct unix_links *links;
	struct access *access;
	size_t checks, linked, unlinked, received;
	enum error outcome, reason;
	const struct host_certificate *certificate;
} self;

/* The other side, in the child process. */
static struct {
	int fd;
	struct access *access;
	pid_t pid;
} peer;

static struct test_ca ca, other_ca;
static const struct id network = {{1}}, client_id = {{7}};
static struct id node_id; /* random, because abstract socket names are system-wide */
static const struct buffer no_entry;

static void on_linked(void *unused, enum protocol protocol, const struct link *link)
{
	(void)unused;
	(void)protocol;
	self.linked++;
	self.certificate = link->certificate;
}

static void on_unlinked(void *unused, enum protocol protocol, link_id link, enum error reason)
{
	(void)unused;
	(void)protocol;
	(void)link;
	self.unlinked++;
	self.reason = reason;
}

static enum error on_received(void *unused, enum protocol protocol, link_id link, struct blob *message)
{
	(void)unused;
	(void)protocol;
	(void)link;
	(void)message;
	self.received++;
	return OK;
}

static void on_peer_check(void *unused, const struct peer_check *check)
{
	(void)unused;
	self.checks++;
	self.outcome = check->outcome;
}

static bool always_at_once(void *unused, enum protocol protocol)
{
	(void)unused;
	(void)protocol;
	return true;
}

static bool never_listed(void *unused, const struct id *id)
{
	(void)unused;
	(void)id;
	return false;
}

static void open_self(const struct id *id)
{
	static const struct links_ops ops = {.linked = on_linked, .unlinked = on_unlinked, .received = on_received};

	self.links = unix_links_open(&(struct unix_links_options){.loop = &self.loop,
		.ops = &ops,
		.id = *id,
		.network = network,
		.entry = &no_entry,
		.credit_at_once = always_at_once,
		.is_listed = never_listed,
		.access = self.access,
		.on_peer_check = on_peer_check,
		.handshake_timeout = TIMEOUT_MS});
}

static int set_up(void **state)
{
	(void)state;
	alarm(TIMEOUT_S);
	memset(&self, 0, sizeof self);
	ca_init(&ca, "ca", true);
	ca_init(&other_ca, "other ca", true);
	self.access = host_of(&ca, NULL, 1);
	return uv_loop_init(&self.loop);
}

static int tear_down(void **state)
{
	(void)state;
	unix_links_close(self.links);
	uv_run(&self.loop, UV_RUN_DEFAULT);
	access_free(self.access);
	ca_fini(&ca);
	ca_fini(&other_ca);
	return uv_loop_close(&self.loop);
}

static void run_until_set(const size_t *counter)
{
	for (unix_links_flush(self.links); *counter == 0; unix_links_flush(self.links))
		uv_run(&self.loop, UV_RUN_ONCE);
}

/* ---- the child ---- */

static void put_frame(struct buffer *out, struct bytes head, struct bytes body)
{
	bytes_put_be32(buffer_extend(out, FRAME_PREFIX_SIZE), (uint32_t)(head.size + body.size));
	buffer_append(out, head);
	buffer_append(out, body);
}

static void put_typed(struct buffer *out, enum unix_frame_type type, struct bytes body)
{
	put_frame(out, bytes_of(&(uint8_t){(uint8_t)type}, 1), body);
}

static void send_all(struct buffer *out)
{
	(void)send(peer.fd, out->data, out->size, MSG_NOSIGNAL);
	buffer_fini(out);
}

/* Returns an empty frame if the connection has ended. The result is valid until the next call. */
static struct bytes receive_frame(void)
{
	static uint8_t frame[65536];

	if (recv(peer.fd, frame, FRAME_PREFIX_SIZE, MSG_WAITALL) != FRAME_PREFIX_SIZE)
		return bytes_of(frame, 0);
	size_t size = bytes_get_be32(frame);
	ASSERT(size <= sizeof frame);
	return bytes_of(frame, recv(peer.fd, frame, size, MSG_WAITALL) == (ssize_t)size ? size : 0);
}

static void put_hello(struct buffer *out, struct bytes head, const struct hello_speaker *speaker, enum hello_kind kind)
{
	const struct hello_keys keys = hello_keys(&network);
	struct hello_speaker signer = *speaker;
	struct buffer credentials = {0};

	signer.exporter[0] ^= kind == COPIED_SIGNATURE;
	const struct id binding = hello_host_binding(&keys, &signer);
	access_present(peer.access, &binding, &credentials);
	struct blob *entry = hello_seal(&keys, speaker, bytes_of(NULL, 0));
	struct blob *sealed = hello_seal_credentials(&keys, speaker, buffer_bytes(&credentials));
	struct blob *hello = hello_encode(&(struct hello){.speaks = {HELLO_LOWEST, HELLO_HIGHEST},
		.proof = hello_proof(&keys, speaker),
		.sealed = blob_bytes(entry),
		.credentials = blob_bytes(sealed)});
	put_frame(out, head, blob_bytes(hello));
	blob_drop(hello);
	blob_drop(sealed);
	blob_drop(entry);
	buffer_fini(&credentials);
}

/* Returns whether the node answered with its hello. */
static bool dial_as_client(enum hello_kind kind)
{
	uint8_t head[1 + 2 * ID_SIZE] = {PROTOCOL_GROUPS};
	const struct id ours = {{0}};
	struct sockaddr_un name;
	socklen_t size = unix_handshake_address(&network, &node_id, &name);
	struct buffer out = {0};
	struct id theirs;

	peer.fd = socket(AF_UNIX, SOCK_STREAM, 0);
	if (peer.fd < 0 || connect(peer.fd, (struct sockaddr *)&name, size) != 0 ||
		recv(peer.fd, &theirs, ID_SIZE, MSG_WAITALL) != ID_SIZE)
		abort();
	const struct id secret = unix_handshake_secret(&theirs, &ours);
	const struct hello_speaker speaker = unix_handshake_speaker(&secret, HELLO_DIALER, &client_id);
	memcpy(head + 1 + ID_SIZE, client_id.byte, ID_SIZE);
	put_hello(&out, bytes_of(head, sizeof head), &speaker, kind);
	send_all(&out);
	return receive_frame().size > 0;
}

static void answer_as_node(int listener, enum hello_kind kind)
{
	const struct id ours = {{0}};
	struct unix_request request;
	struct buffer out = {0};

	peer.fd = accept(listener, NULL, NULL);
	if (peer.fd < 0 || send(peer.fd, &ours, ID_SIZE, MSG_NOSIGNAL) != ID_SIZE ||
		unix_handshake_decode(receive_frame(), &request) != OK)
		return;
	const struct id secret = unix_handshake_secret(&ours, &request.nonce);
	const struct hello_speaker speaker = unix_handshake_speaker(&secret, HELLO_ACCEPTOR, &node_id);
	put_hello(&out, bytes_of(&(uint8_t){UNIX_FRAME_HELLO}, 1), &speaker, kind);
	send_all(&out);
}

/* Adopts policies until the last frame, and returns its reason. */
static enum error read_to_end(void)
{
	for (struct bytes frame = receive_frame(); frame.size > 0; frame = receive_frame()) {
		if (frame.data[0] == UNIX_FRAME_POLICY)
			(void)access_adopt(peer.access, bytes_of(frame.data + 1, frame.size - 1));
		if (frame.data[0] == UNIX_FRAME_END)
			return error_from_close_code(bytes_get_be64(frame.data + 1));
	}
	return ERROR_REFUSED;
}

/* Returns true in the child, whose certificate has the serial number 2. */
static bool fork_peer(const struct test_ca *issuer)
{
	peer.pid = fork();
	assert_true(peer.pid >= 0);
	if (peer.pid > 0)
		return false;
	alarm(TIMEOUT_S);
	peer.access = host_of(issuer, NULL, 2);
	return true;
}

static void expect_peer_success(void)
{
	int status = -1;

	assert_int_equal(waitpid(peer.pid, &status, 0), peer.pid);
	assert_int_equal(status, 0);
}

/* ---- tests ---- */

static const struct {
	const struct test_ca *issuer;
	enum hello_kind kind;
	enum error outcome;
} hellos[] = {
	{&other_ca, HONEST, ERROR_PEER_UNCERTIFIED},
	{&ca, COPIED_SIGNATURE, ERROR_BAD_CERTIFICATE},
	{&ca, HONEST, OK},
};

static void a_node_admits_only_a_valid_certificate(void **state)
{
	(void)state;
	open_self(&node_id);
	unix_links_listen(self.links);
	for (size_t i = 0; i < sizeof hellos / sizeof *hellos; i++) {
		self.checks = 0;
		if (fork_peer(hellos[i].issuer))
			_exit(dial_as_client(hellos[i].kind) != (hellos[i].outcome == OK));
		run_until_set(&self.checks);
		expect_peer_success();
		assert_int_equal(self.outcome, hellos[i].outcome);
		assert_int_equal(self.linked, hellos[i].outcome == OK);
	}
	assert_string_equal(self.certificate->name, "host2");
}

static bool dial_and_check(void)
{
	self.checks = 0;
	unix_links_close(self.links);
	open_self(&client_id);
	bool is_open = unix_links_connect(self.links, PROTOCOL_GROUPS, 2, &(struct dial){.peer = node_id});
	assert_int_equal(self.checks, 1);
	return is_open;
}

static void start_fake_node(const struct test_ca *issuer, enum hello_kind kind)
{
	struct sockaddr_un name;
	socklen_t size = unix_handshake_address(&network, &node_id, &name);
	int listener = socket(AF_UNIX, SOCK_STREAM, 0);

	if (listener < 0 || bind(listener, (struct sockaddr *)&name, size) != 0 || listen(listener, DIALS_MAX) != 0)
		abort();
	if (fork_peer(issuer)) {
		for (size_t i = 0; i < DIALS_MAX; i++)
			answer_as_node(listener, kind);
		_exit(0);
	}
	close(listener);
}

static void stop_fake_node(void)
{
	kill(peer.pid, SIGKILL);
	assert_int_equal(waitpid(peer.pid, NULL, 0), peer.pid);
}

static void a_client_admits_only_a_valid_certificate(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof hellos / sizeof *hellos; i++) {
		start_fake_node(hellos[i].issuer, hellos[i].kind);
		bool is_open = dial_and_check();
		stop_fake_node();
		assert_int_equal(self.outcome, hellos[i].outcome);
		assert_int_equal(is_open, hellos[i].outcome == OK);
	}
	run_until_set(&self.linked);
	assert_string_equal(self.certificate->name, "host2");
}

static void a_client_closes_its_link_to_a_revoked_node(void **state)
{
	(void)state;
	start_fake_node(&ca, HONEST);
	assert_true(dial_and_check());
	assert_int_equal(access_adopt(self.access, ca_revoke(&ca, 2)), ADOPTION_DONE);
	unix_links_review_access(self.links);
	run_until_set(&self.unlinked);
	stop_fake_node();
	assert_int_equal(self.reason, ERROR_PEER_REVOKED);
}

static void a_node_sends_policies_and_closes_a_revoked_link(void **state)
{
	(void)state;
	open_self(&node_id);
	unix_links_listen(self.links);
	if (fork_peer(&ca))
		_exit(!(dial_as_client(HONEST) && read_to_end() == ERROR_REVOKED && policy_version(peer.access, 0) == 2));
	run_until_set(&self.linked);
	assert_int_equal(access_adopt(self.access, ca_revoke(&ca, 9)), ADOPTION_DONE);
	unix_links_review_access(self.links);
	assert_int_equal(access_adopt(self.access, ca_revoke(&ca, 2)), ADOPTION_DONE);
	unix_links_review_access(self.links);
	run_until_set(&self.unlinked);
	expect_peer_success();
	assert_int_equal(self.reason, ERROR_PEER_REVOKED);
	assert_true(self.checks == 2 && self.outcome == ERROR_PEER_REVOKED);
}

/* One read holds a message, an old policy, the policy that revokes the sender, and another message. */
static void nothing_is_delivered_between_adoption_and_review(void **state)
{
	struct buffer out = {0};

	(void)state;
	open_self(&node_id);
	unix_links_listen(self.links);
	if (fork_peer(&ca)) {
		bool is_admitted = dial_as_client(HONEST);

		put_typed(&out, UNIX_FRAME_MESSAGE, bytes_of_text("before"));
		put_typed(&out, UNIX_FRAME_POLICY, buffer_bytes(&ca.encoded));
		put_typed(&out, UNIX_FRAME_POLICY, ca_revoke(&ca, 2));
		put_typed(&out, UNIX_FRAME_MESSAGE, bytes_of_text("after"));
		send_all(&out);
		_exit(!(is_admitted && read_to_end() == ERROR_REVOKED));
	}
	run_until_set(&self.unlinked);
	expect_peer_success();
	assert_int_equal(self.received, 1);
	assert_int_equal(self.reason, ERROR_PEER_REVOKED);
}

/* ---- resumption ---- */

/* In the child. Returns the socket, or -1. */
static int dial_session(const struct unix_session *wanted, const struct id *id, struct unix_session *out)
{
	const struct unix_identity identity = {.keys = hello_keys(&network), .id = *id, .entry = &no_entry};
	const struct unix_target target = {network, node_id, PROTOCOL_GROUPS, TIMEOUT_MS};

	*out = *wanted;
	return unix_handshake_dial(&identity, &target, out);
}

static int dial_first(struct unix_session *resumed)
{
	struct unix_recent recent = {0};
	struct unix_session first;
	int fd = dial_session(&(struct unix_session){.admission.access = peer.access}, &client_id, &first);

	ASSERT(fd >= 0);
	unix_handshake_remember(&recent, 0, &node_id, &first);
	bool is_resumed = unix_handshake_resume(&recent, 0, &node_id, &(size_t){0}, resumed);
	ASSERT(is_resumed);
	return fd;
}

static bool is_accepted(const struct unix_session *wanted, const struct id *id)
{
	struct unix_session session;

	return dial_session(wanted, id, &session) >= 0;
}

static void on_child_exit(uv_signal_t *handle, int number)
{
	(void)number;
	++*(size_t *)handle->data;
}

/* Serves a child until it exits. `on_message`, if not NULL, runs after its first message. */
static void serve_peer(bool (*child)(void), void (*on_message)(void))
{
	static uv_signal_t watcher;
	size_t exits = 0;

	open_self(&node_id);
	unix_links_listen(self.links);
	uv_signal_init(&self.loop, &watcher);
	watcher.data = &exits;
	uv_signal_start(&watcher, on_child_exit, SIGCHLD);
	if (fork_peer(&ca))
		_exit(!child());
	if (on_message) {
		run_until_set(&self.received);
		on_message();
	}
	run_until_set(&exits);
	uv_close((uv_handle_t *)&watcher, NULL);
	expect_peer_success();
}

/* On a busy machine, the first handshake may expire. */
static bool resume_honestly(void)
{
	struct unix_session resumed;

	for (size_t i = 0; i < DIALS_MAX; i++) {
		close(dial_first(&resumed));
		if (is_accepted(&resumed, &client_id))
			return true;
	}
	return false;
}

static void a_resumed_link_has_the_certificate_of_the_first(void **state)
{
	(void)state;
	serve_peer(resume_honestly, NULL);
	assert_true(self.linked >= 2);
	assert_string_equal(self.certificate->name, "host2");
}

static bool resume_without_the_right(void)
{
	struct unix_session resumed, guessed, uncertified = {.is_resumed = false};

	(void)dial_first(&resumed);
	guessed = resumed;
	guessed.secret.byte[0] ^= 1;
	return !is_accepted(&guessed, &client_id) && !is_accepted(&uncertified, &client_id) &&
		!is_accepted(&resumed, &(struct id){{8}});
}

static void only_the_client_of_a_handshake_can_resume_it(void **state)
{
	(void)state;
	serve_peer(resume_without_the_right, NULL);
}

static void adopt_a_policy(void)
{
	assert_int_equal(access_adopt(self.access, ca_revoke(&ca, 9)), ADOPTION_DONE);
	unix_links_review_access(self.links);
}

static bool resume_after_a_policy(void)
{
	struct unix_session resumed;
	struct buffer out = {0};

	peer.fd = dial_first(&resumed);
	put_typed(&out, UNIX_FRAME_MESSAGE, bytes_of_text("connected"));
	send_all(&out);
	return poll(&(struct pollfd){.fd = peer.fd, .events = POLLIN}, 1, -1) == 1 && !is_accepted(&resumed, &client_id);
}

static void a_node_with_a_new_policy_does_not_resume(void **state)
{
	(void)state;
	serve_peer(resume_after_a_policy, adopt_a_policy);
}

static size_t count_resumable(const struct unix_recent *recent, msec now)
{
	struct unix_session session;
	size_t count = 0;

	for (size_t at = 0; unix_handshake_resume(recent, now, &client_id, &at, &session);)
		count++;
	return count;
}

static void only_recent_full_handshakes_of_certified_peers_are_resumed(void **state)
{
	struct unix_session session = {.admission.access = self.access};
	struct unix_recent recent = {0};

	(void)state;
	unix_handshake_remember(&recent, 0, &client_id, &session);
	session.admission.proven.certificate = access_self(self.access);
	session.is_resumed = true;
	unix_handshake_remember(&recent, 0, &client_id, &session);
	assert_int_equal(count_resumable(&recent, 0), 0);
	session.is_resumed = false;
	for (size_t i = 0; i <= UNIX_RECENT_MAX; i++)
		unix_handshake_remember(&recent, 0, &client_id, &session);
	assert_int_equal(count_resumable(&recent, UNIX_RESUME_WITHIN - 1), UNIX_RECENT_MAX);
	assert_int_equal(count_resumable(&recent, UNIX_RESUME_WITHIN), 0);
	assert_int_equal(access_adopt(self.access, ca_revoke(&ca, 9)), ADOPTION_DONE);
	assert_int_equal(count_resumable(&recent, 0), 0);
}

/* The fake node never resumes, so its answer to the first attempt has the wrong proof. */
static void a_client_repeats_the_full_handshake_if_it_cannot_resume(void **state)
{
	(void)state;
	start_fake_node(&ca, HONEST);
	bool is_open = dial_and_check() && unix_links_connect(self.links, PROTOCOL_REPORT, 4, &(struct dial){.peer = node_id});
	stop_fake_node();
	assert_true(is_open);
	assert_true(self.checks == 2 && self.outcome == OK);
}

int main(void)
{
#define WITH_CA(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		WITH_CA(a_node_admits_only_a_valid_certificate),
		WITH_CA(a_client_admits_only_a_valid_certificate),
		WITH_CA(a_client_closes_its_link_to_a_revoked_node),
		WITH_CA(a_node_sends_policies_and_closes_a_revoked_link),
		WITH_CA(nothing_is_delivered_between_adoption_and_review),
		WITH_CA(a_resumed_link_has_the_certificate_of_the_first),
		WITH_CA(only_the_client_of_a_handshake_can_resume_it),
		WITH_CA(a_node_with_a_new_policy_does_not_resume),
		WITH_CA(only_recent_full_handshakes_of_certified_peers_are_resumed),
		WITH_CA(a_client_repeats_the_full_handshake_if_it_cannot_resume),
	};

	signal(SIGPIPE, SIG_IGN);
	key_entropy(&node_id, sizeof node_id);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
