/*
 * nats - a small client of nats-server over TLS, as fast as its protocol allows, for measurements.
 *
 *   nats pub PORT SUBJECT                   each line of stdin is a message; done when the server has read all of them
 *   nats sub PORT SUBJECT READY [TOTAL]     messages to stdout, a line each; writes a line to the file READY when subscribed;
 *                                           ends after TOTAL bytes, or never
 *   nats ping PORT RESULT COUNT             round trips of 100 bytes through the subjects ping and pong: see pingpong.c
 *   nats pong PORT READY [COMMAND...]       the other end of that; or each is answered with what a COMMAND prints that reads it
 *   nats stream PORT SUBJECT [REPLICAS]     makes a stream of JetStream for the subject, on the server's disk, empty
 *   nats store PORT SUBJECT [WINDOW]        as pub, and done when the server has acknowledged that it stored each message
 *   nats confirm PORT RESULT COUNT SUBJECT  as ping, but each round trip ends with that acknowledgement
 *
 * The server says INFO in clear text, then TLS begins. Writes are batched: what one read(2) brought leaves at once, as
 * many messages as it held; what one TLS record or several that are here brought goes to stdout at once, and before anything is waited for.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <gnutls/gnutls.h>
#include <netinet/tcp.h>
#include <spawn.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/bench/latency.h"

enum {
	BLOCK = 65536,
	LINE_MAX_SIZE = 4096,
	ROOM = 4 * BLOCK,
	TRIP = 99,  /* and a line end, where there are lines */
	UNANSWERED_MAX = 8192   /* messages on their way into a stream */
};

static const char hello[] = "CONNECT {\"verbose\":false,\"pedantic\":false,\"tls_required\":true,\"echo\":false}\r\n";
static const char priority[] = "NORMAL:-VERS-ALL:+VERS-TLS1.3:-CIPHER-ALL:+AES-128-GCM";

/* The protocol is text, and this one server keeps to it: whatever else comes ends the program. */
static struct {
	int fd;
	gnutls_session_t session;
	char in[ROOM];
	size_t start, end;
	char out[ROOM];
	size_t out_size;
	char lines[BLOCK];   /* for stdout */
	size_t lines_size;
	bool ponged;
} client;

static _Noreturn void fail(const char *what)
{
	fprintf(stderr, "nats: %s: %s\n", what, errno ? strerror(errno) : "failed");
	exit(1);
}

static void flush(void)
{
	size_t done = 0;

	while (done < client.out_size) {
		ssize_t sent = gnutls_record_send(client.session, client.out + done, client.out_size - done);

		if (sent == GNUTLS_E_INTERRUPTED || sent == GNUTLS_E_AGAIN)
			continue;
		if (sent < 0)
			fail(gnutls_strerror((int)sent));
		done += (size_t)sent;
	}
	client.out_size = 0;
}

static void say(const char *data, size_t size)
{
	if (sizeof client.out - client.out_size < size)
		flush();
	memcpy(client.out + client.out_size, data, size);
	client.out_size += size;
}

static void put_lines(void)
{
	size_t done = 0;

	while (done < client.lines_size) {
		ssize_t wrote = write(STDOUT_FILENO, client.lines + done, client.lines_size - done);

		if (wrote < 0)
			fail("stdout");
		done += (size_t)wrote;
	}
	client.lines_size = 0;
}

/* What is here, at least one byte. Behind a message there may be but a PING: nothing that was read stays here meanwhile. */
static void listen_more(void)
{
	ssize_t got;

	if (gnutls_record_check_pending(client.session) == 0)
		put_lines();
	if (client.start > 0) {
		memmove(client.in, client.in + client.start, client.end - client.start);
		client.end -= client.start;
		client.start = 0;
	}
	if (client.end == sizeof client.in)
		fail("a message is too long");
	do {
		got = gnutls_record_recv(client.session, client.in + client.end, sizeof client.in - client.end);
	} while (got == GNUTLS_E_INTERRUPTED || got == GNUTLS_E_AGAIN);
	if (got <= 0)
		fail(got == 0 ? "the server closed" : gnutls_strerror((int)got));
	client.end += (size_t)got;
}

/* The next message, valid until the next call. */
static const char *message(size_t *size)
{
	for (;;) {
		char *line = client.in + client.start, *end = memchr(line, '\n', client.end - client.start), *number;
		size_t head = end ? (size_t)(end - line) + 1 : 0, body;

		if (!end) {
			listen_more();
		} else if (strncmp(line, "MSG ", 4) == 0) {
			for (number = end - 1; number[-1] != ' '; number--)
				;
			body = strtoul(number, NULL, 10);
			if (client.end - client.start < head + body + 2) {
				listen_more();
				continue;
			}
			client.start += head + body + 2;
			*size = body;
			return line + head;
		} else {
			if (strncmp(line, "PING", 4) == 0) {
				say("PONG\r\n", 6);
				flush();
			} else if (strncmp(line, "PONG", 4) == 0) {
				client.ponged = true;
			} else if (strncmp(line, "-ERR", 4) == 0) {
				*end = '\0';
				errno = 0;
				fail(line);
			}
			client.start += head;
			if (client.ponged)
				return NULL;
		}
	}
}

/* The server has read everything so far. */
static void synchronize(void)
{
	size_t size;

	client.ponged = false;
	say("PING\r\n", 6);
	flush();
	while (message(&size))
		;
	client.ponged = false;
}

static void connect_to(const char *port)
{
	static gnutls_certificate_credentials_t credentials;   /* of nobody, and anybody's are taken: this is loopback */
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)atoi(port)),
		.sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	char info[LINE_MAX_SIZE];
	int one = 1, status;
	size_t size = 0;

	client.fd = socket(AF_INET, SOCK_STREAM, 0);
	if (client.fd < 0 || connect(client.fd, (struct sockaddr *)&address, sizeof address) != 0)
		fail("connect");
	setsockopt(client.fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	do {   /* byte by byte: what follows the line belongs to TLS */
		if (size == sizeof info || read(client.fd, info + size, 1) != 1)
			fail("no greeting");
	} while (info[size++] != '\n');
	gnutls_certificate_allocate_credentials(&credentials);
	gnutls_init(&client.session, GNUTLS_CLIENT);
	gnutls_priority_set_direct(client.session, priority, NULL);
	gnutls_credentials_set(client.session, GNUTLS_CRD_CERTIFICATE, credentials);
	gnutls_transport_set_int(client.session, client.fd);
	do {
		status = gnutls_handshake(client.session);
	} while (status < 0 && !gnutls_error_is_fatal(status));
	if (status < 0)
		fail(gnutls_strerror(status));
	say(hello, sizeof hello - 1);
	synchronize();
}

static void subscribe(const char *subject, const char *ready)
{
	char text[LINE_MAX_SIZE];
	FILE *file;

	say(text, (size_t)snprintf(text, sizeof text, "SUB %s 1\r\n", subject));
	synchronize();
	if (!ready)
		return;
	file = fopen(ready, "w");
	if (!file || fputs("ready\n", file) == EOF || fclose(file) != 0)
		fail(ready);
}

/* to: a subject, and behind a space the one for the answer, if one is wanted. */
static void publish(const char *to, const char *data, size_t size)
{
	char head[LINE_MAX_SIZE];

	say(head, (size_t)snprintf(head, sizeof head, "PUB %s %zu\r\n", to, size));
	say(data, size);
	say("\r\n", 2);
}

/* ---- JetStream ---- */

static void expect(const char *what)
{
	size_t size;
	const char *answer = message(&size);

	if (memmem(answer, size, "\"error\"", 7)) {
		fprintf(stderr, "nats: %s: %.*s\n", what, (int)size, answer);
		exit(1);
	}
}

static int make_stream(const char *subject, const char *replicas)
{
	char to[LINE_MAX_SIZE], text[LINE_MAX_SIZE];
	size_t size;

	subscribe("made", NULL);
	snprintf(to, sizeof to, "$JS.API.STREAM.DELETE.%s made", subject);
	publish(to, NULL, 0);
	flush();
	(void)message(&size);   /* there may be none */
	snprintf(to, sizeof to, "$JS.API.STREAM.CREATE.%s made", subject);
	publish(to, text, (size_t)snprintf(text, sizeof text,
		"{\"name\":\"%s\",\"subjects\":[\"%s\"],\"storage\":\"file\",\"num_replicas\":%s}", subject, subject, replicas));
	flush();
	expect("no stream");
	return 0;
}

/* ---- lines ---- */

static int pub(const char *to, size_t unanswered_max)
{
	static char block[2 * BLOCK];
	size_t end = 0, unanswered = 0;
	ssize_t got;

	while ((got = read(STDIN_FILENO, block + end, sizeof block - end)) > 0) {
		char *at = block, *line;

		end += (size_t)got;
		while ((line = memchr(at, '\n', end - (size_t)(at - block)))) {
			publish(to, at, (size_t)(line - at));
			at = line + 1;
			if (unanswered_max > 0 && ++unanswered == unanswered_max) {
				flush();
				for (; unanswered > unanswered_max / 2; unanswered--)
					expect("not stored");
			}
		}
		flush();
		end -= (size_t)(at - block);
		memmove(block, at, end);
		errno = 0;
		if (end == sizeof block)
			fail("a line is too long");
	}
	for (; unanswered > 0; unanswered--)
		expect("not stored");
	synchronize();
	return 0;
}

static int sub(uint64_t total)
{
	uint64_t done = 0;

	while (done < total) {
		size_t size;
		const char *data = message(&size);

		if (sizeof client.lines - client.lines_size < size + 1)
			put_lines();
		memcpy(client.lines + client.lines_size, data, size);
		client.lines[client.lines_size + size] = '\n';
		client.lines_size += size + 1;
		done += size + 1;
	}
	put_lines();
	return 0;
}

/* stream: as for publish; NULL: the subject ping. */
static int ping(const char *result, size_t count, const char *stream)
{
	struct latencies all = {0};
	char text[TRIP];
	size_t size;

	memset(text, 'x', sizeof text);
	for (size_t i = 0; i < count; i++) {
		uint64_t began = latency_now();

		publish(stream ? stream : "ping", text, sizeof text);
		flush();
		if (stream)
			expect("not stored");
		else if (!message(&size) || size != sizeof text)
			fail("another answer");
		if (i >= count / 10)
			latency_note(&all, began, latency_now());
	}
	if (!freopen(result, "w", stdout))
		fail(result);
	latency_print(&all);
	memory_free(all.ns);
	return 0;
}

/* What a question of one line becomes when a process reads it: the same work as that of mosaik-consume --reply. */
static const char *answer_of(char **command, const char *question, size_t *size)
{
	static char answer[LINE_MAX_SIZE];
	posix_spawn_file_actions_t actions;
	int in[2], out[2], status;
	ssize_t got;
	pid_t child;

	if (pipe2(in, O_CLOEXEC) != 0 || pipe2(out, O_CLOEXEC) != 0)
		fail("pipe");
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, in[0], STDIN_FILENO);
	posix_spawn_file_actions_adddup2(&actions, out[1], STDOUT_FILENO);
	errno = posix_spawnp(&child, command[0], &actions, NULL, command, environ);
	if (errno != 0)
		fail(command[0]);
	posix_spawn_file_actions_destroy(&actions);
	close(in[0]);
	close(out[1]);
	if (write(in[1], question, *size) != (ssize_t)*size)
		fail("a question");
	close(in[1]);
	*size = 0;
	while ((got = read(out[0], answer + *size, sizeof answer - *size)) > 0)
		*size += (size_t)got;
	close(out[0]);
	if (waitpid(child, &status, 0) != child || status != 0)
		fail(command[0]);
	return answer;
}

static _Noreturn void pong(char **command)
{
	for (;;) {
		size_t size;
		const char *data = message(&size);

		if (*command)
			data = answer_of(command, data, &size);
		publish("pong", data, size);
		flush();
	}
}

int main(int argc, char **argv)
{
	char to[LINE_MAX_SIZE];

	if (argc < 4) {
		fputs("usage: nats pub PORT SUBJECT | sub PORT SUBJECT READY [TOTAL] | ping PORT RESULT COUNT | pong PORT READY [COMMAND...] |\n"
		      "            stream PORT SUBJECT [REPLICAS] | store PORT SUBJECT [WINDOW] | confirm PORT RESULT COUNT SUBJECT\n", stderr);
		return 64;
	}
	connect_to(argv[2]);
	if (strcmp(argv[1], "pub") == 0)
		return pub(argv[3], 0);
	if (strcmp(argv[1], "stream") == 0)
		return make_stream(argv[3], argc > 4 ? argv[4] : "1");
	if (strcmp(argv[1], "store") == 0) {
		subscribe("stored", NULL);
		snprintf(to, sizeof to, "%s stored", argv[3]);
		return pub(to, argc > 4 ? strtoul(argv[4], NULL, 10) : UNANSWERED_MAX);
	}
	if (strcmp(argv[1], "confirm") == 0 && argc > 5) {
		subscribe("stored", NULL);
		snprintf(to, sizeof to, "%s stored", argv[5]);
		return ping(argv[3], strtoul(argv[4], NULL, 10), to);
	}
	if (strcmp(argv[1], "sub") == 0 && argc > 4) {
		subscribe(argv[3], argv[4]);
		return sub(argc > 5 ? strtoull(argv[5], NULL, 10) : UINT64_MAX);
	}
	if (strcmp(argv[1], "ping") == 0 && argc > 4) {
		subscribe("pong", NULL);
		return ping(argv[3], strtoul(argv[4], NULL, 10), NULL);
	}
	subscribe("ping", argv[3]);
	pong(argv + 4);
}
