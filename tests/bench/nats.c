/*
 * nats - a small client of nats-server over TLS, as fast as its protocol allows, for measurements.
 *
 *   nats pub PORT SUBJECT                   each line of stdin is a message; done when the server has read all of them
 *   nats sub PORT SUBJECT READY [TOTAL]     messages to stdout, a line each; writes a line to the file READY when subscribed;
 *                                           ends after TOTAL bytes, or never
 *   nats ping PORT RESULT COUNT             round trips of 100 bytes through the subjects ping and pong: see pingpong.c
 *   nats pong PORT READY [COMMAND...]       the other end of that; or each is answered with what a COMMAND prints that reads it
 *   nats ask PORT SUBJECT [JSON]            prints the response to a request of the JetStream API; fails on an error
 *   nats store PORT SUBJECT WINDOW          as pub, and done when the server has acknowledged that it stored each message
 *   nats batch PORT SUBJECT WINDOW          the same as one fast-ingest batch, with cumulative acknowledgements (server 2.14)
 *   nats ids PORT SUBJECT WINDOW            as batch; each line starts with {"id":ID, and has that ID as its Nats-Msg-Id
 *   nats pull PORT STREAM.NAME COUNT POLICY prints COUNT messages of a pull consumer whose ack_policy is none or all
 *   nats confirm PORT RESULT COUNT SUBJECT  as ping, but each round trip ends with that acknowledgement
 *   nats claims PORT STREAM.NAME POLICY ... workers of a pull consumer whose ack_policy is explicit or all; see claims.h
 *
 * The server says INFO in clear text, then TLS begins if the server requires it.
 * Writes are batched: what one read(2) brought leaves at once, as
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

#include "tests/bench/claims.h"
#include "tests/bench/latency.h"

enum {
	BLOCK = 65536,
	LINE_MAX_SIZE = 4096,
	SUBJECT_MAX = 256,
	ROOM = 4 * BLOCK,
	TRIP = 99,  /* and a line end, where there are lines */
	PULL_SIZE = 5000 /* messages of one pull request */
};

static const char hello[] = "CONNECT {\"verbose\":false,\"pedantic\":false,\"tls_required\":true,\"echo\":false}\r\n";
static const char hello_with_headers[] =
	"CONNECT {\"verbose\":false,\"pedantic\":false,\"tls_required\":true,\"echo\":false,\"headers\":true}\r\n";
static const char required[] = "\"tls_required\":true";
static const char priority[] = "NORMAL:-VERS-ALL:+VERS-TLS1.3:-CIPHER-ALL:+AES-128-GCM";

/* The protocol is text, and this one server keeps to it: whatever else comes ends the program. */
static struct {
	int fd;
	gnutls_session_t session; /* NULL: without TLS */
	char in[ROOM];
	size_t start, end;
	char out[ROOM];
	size_t out_size;
	char lines[BLOCK];   /* for stdout */
	size_t lines_size;
	const char *head; /* the MSG line of the last message */
	bool ponged;
	bool has_ids; /* it publishes lines with their Nats-Msg-Id */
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
		ssize_t sent = client.session ? gnutls_record_send(client.session, client.out + done, client.out_size - done)
					      : write(client.fd, client.out + done, client.out_size - done);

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

	if (!client.session || gnutls_record_check_pending(client.session) == 0)
		put_lines();
	if (client.start > 0) {
		memmove(client.in, client.in + client.start, client.end - client.start);
		client.end -= client.start;
		client.start = 0;
	}
	if (client.end == sizeof client.in)
		fail("a message is too long");
	do {
		got = client.session ? gnutls_record_recv(client.session, client.in + client.end, sizeof client.in - client.end)
				     : read(client.fd, client.in + client.end, sizeof client.in - client.end);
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
			client.head = line;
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

static void start_tls(void)
{
	static gnutls_certificate_credentials_t credentials;   /* of nobody, and anybody's are taken: this is loopback */
	int status;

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
}

static void connect_to(const char *port)
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)atoi(port)),
		.sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	char info[LINE_MAX_SIZE];
	int one = 1;
	size_t size = 0;

	client.fd = socket(AF_INET, SOCK_STREAM, 0);
	if (client.fd < 0 || connect(client.fd, (struct sockaddr *)&address, sizeof address) != 0)
		fail("connect");
	setsockopt(client.fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	do {   /* byte by byte: what follows the line belongs to TLS */
		if (size == sizeof info || read(client.fd, info + size, 1) != 1)
			fail("no greeting");
	} while (info[size++] != '\n');
	if (memmem(info, size, required, sizeof required - 1))
		start_tls();
	const char *greeting = client.has_ids ? hello_with_headers : hello;

	say(greeting, strlen(greeting));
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

static void publish_with_id(const char *to, const char *line, size_t size)
{
	const char *colon = memchr(line, ':', size), *comma = memchr(line, ',', size);
	char head[LINE_MAX_SIZE], headers[SUBJECT_MAX];

	if (!colon || !comma || comma < colon || comma - colon > SUBJECT_MAX / 2)
		fail("a line has no id");
	size_t extra = (size_t)snprintf(headers, sizeof headers, "NATS/1.0\r\nNats-Msg-Id: %.*s\r\n\r\n",
		(int)(comma - colon - 1), colon + 1);

	say(head, (size_t)snprintf(head, sizeof head, "HPUB %s %zu %zu\r\n", to, extra, extra + size));
	say(headers, extra);
	say(line, size);
	say("\r\n", 2);
}

/* Returns the next message as text, which is valid until the next call. Ends the program if it reports a failure. */
static const char *expect(const char *what)
{
	static char text[BLOCK];
	size_t size;
	const char *answer = message(&size);

	snprintf(text, sizeof text, "%.*s", (int)size, answer);
	if (strstr(text, "\"error\"") || strstr(text, "\"gap\"")) {
		fprintf(stderr, "nats: %s: %s\n", what, text);
		exit(1);
	}
	return text;
}

static void request(const char *prefix, const char *subject, const char *body)
{
	char to[LINE_MAX_SIZE / 2];

	snprintf(to, sizeof to, "%s%s inbox", prefix, subject);
	publish(to, body, strlen(body));
	flush();
}

/* ---- lines ---- */

/* Returns the next line of stdin, valid until the next call, or NULL at the end. Sends what is buffered before it reads. */
static const char *next_line(size_t *size)
{
	static char block[2 * BLOCK];
	static size_t start, end;
	const char *newline;

	while (!(newline = memchr(block + start, '\n', end - start))) {
		flush();
		end -= start;
		memmove(block, block + start, end);
		start = 0;
		errno = 0;
		if (end == sizeof block)
			fail("a line is too long");
		ssize_t got = read(STDIN_FILENO, block + end, sizeof block - end);
		if (got <= 0)
			return NULL;
		end += (size_t)got;
	}
	*size = (size_t)(newline - block) - start;
	start += *size + 1;
	return newline - *size;
}

static int pub(const char *to, size_t unanswered_max)
{
	size_t size, unanswered = 0;

	for (const char *line; (line = next_line(&size));) {
		publish(to, line, size);
		if (unanswered_max > 0 && ++unanswered == unanswered_max) {
			flush();
			for (; unanswered > unanswered_max * 7 / 8; unanswered--)
				expect("not stored");
		}
	}
	for (; unanswered > 0; unanswered--)
		expect("not stored");
	synchronize();
	return 0;
}

enum batch_operation { BATCH_START = 0, BATCH_APPEND = 1, BATCH_END = 3 };

/* The reply subject is INBOX.BATCH.ACK_INTERVAL.GAP_MODE.SEQUENCE.OPERATION.$FI. The last message only ends the batch. */
static int batch(const char *subject, size_t window)
{
	char to[LINE_MAX_SIZE / 2];
	size_t prefix = (size_t)snprintf(to, sizeof to, "%.64s inbox.%d.%zu.fail.", subject, getpid(), window / 16);
	size_t size, sent = 0, stored = 0;

	subscribe("inbox.>", NULL);
	for (const char *line; (line = next_line(&size));) {
		sent++;
		snprintf(to + prefix, sizeof to - prefix, "%zu.%d.$FI", sent, sent == 1 ? BATCH_START : BATCH_APPEND);
		(client.has_ids ? publish_with_id : publish)(to, line, size);
		while (sent - stored >= window) {
			flush();
			const char *member = strstr(expect("not stored"), "\"seq\":");
			if (member)
				stored = strtoul(strchr(member, ':') + 1, NULL, 10);
		}
	}
	snprintf(to + prefix, sizeof to - prefix, "%zu.%d.$FI", sent + 1, BATCH_END);
	publish(to, "", 0);
	flush();
	while (!strstr(expect("not stored"), "\"stream\""))
		continue;
	return 0;
}

/* Returns the size of the line. */
static size_t print_line(const char *data, size_t size)
{
	if (sizeof client.lines - client.lines_size < size + 1)
		put_lines();
	memcpy(client.lines + client.lines_size, data, size);
	client.lines[client.lines_size + size] = '\n';
	client.lines_size += size + 1;
	return size + 1;
}

/* Copies the reply subject of the last message, without a terminator. Returns its size. */
static size_t reply_subject(char out[SUBJECT_MAX])
{
	const char *start = client.head;

	for (int field = 0; field < 3; field++)
		start += strcspn(start, " \n") + 1;
	size_t size = strcspn(start, " \n");

	if (start[size] != ' ' || size >= SUBJECT_MAX)
		fail("no reply subject");
	memcpy(out, start, size);
	return size;
}

/* Keeps two pull requests open. With the policy "all", it acknowledges once for each, and awaits the last confirmation. */
static int pull(const char *consumer, size_t count, const char *policy)
{
	size_t size, requested = 0;
	char text[SUBJECT_MAX];

	subscribe("inbox", NULL);
	for (size_t done = 1; done <= count; done++) {
		for (; requested < count && requested < done + PULL_SIZE; requested += PULL_SIZE) {
			snprintf(text, sizeof text, "%zu", count - requested < PULL_SIZE ? count - requested : PULL_SIZE);
			request("$JS.API.CONSUMER.MSG.NEXT.", consumer, text);
		}
		const char *data = message(&size);
		print_line(data, size);
		if ((done % PULL_SIZE != 0 && done < count) || strcmp(policy, "all") != 0)
			continue;
		text[reply_subject(text)] = '\0';
		if (done < count) {
			publish(text, "", 0);
		} else {
			request("", text, "");
			expect("not acknowledged");
		}
	}
	put_lines();
	return 0;
}

static struct {
	const char *port, *consumer;
	bool acknowledges_each;
	char inbox[32];
} worker;

static void connect_worker(void)
{
	connect_to(worker.port);
	snprintf(worker.inbox, sizeof worker.inbox, "inbox%d", getpid());
	subscribe(worker.inbox, NULL);
}

/* The server handles acknowledgements in order, so only the last one of a batch requests a confirmation. */
static size_t claim_and_acknowledge(size_t batch)
{
	char to[2 * SUBJECT_MAX], count[32];
	size_t size;

	snprintf(to, sizeof to, "$JS.API.CONSUMER.MSG.NEXT.%s %s", worker.consumer, worker.inbox);
	publish(to, count, (size_t)snprintf(count, sizeof count, "%zu", batch));
	flush();
	for (size_t n = 1; n <= batch; n++) {
		claims_note(message(&size));
		if (n < batch && !worker.acknowledges_each)
			continue;
		size = reply_subject(to);
		to[size] = '\0';
		if (n == batch)
			snprintf(to + size, sizeof to - size, " %s", worker.inbox);
		publish(to, "", 0);
	}
	flush();
	if (*expect("not acknowledged") != '\0')
		fail("a message instead of a confirmation");
	return batch;
}

static int sub(uint64_t total)
{
	uint64_t done = 0;

	while (done < total) {
		size_t size;
		const char *data = message(&size);

		done += print_line(data, size);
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
		      "            ask PORT SUBJECT [JSON] | store|batch|ids PORT SUBJECT WINDOW | pull PORT STREAM.NAME COUNT POLICY |\n"
		      "            confirm PORT RESULT COUNT SUBJECT | claims PORT STREAM.NAME POLICY " CLAIMS_OPERANDS "\n", stderr);
		return 64;
	}
	if (strcmp(argv[1], "claims") == 0 && argc > 8) {
		worker.port = argv[2];
		worker.consumer = argv[3];
		worker.acknowledges_each = strcmp(argv[4], "explicit") == 0;
		return claims_run(&(struct claims_client){connect_worker, claim_and_acknowledge}, argv + 5);
	}
	client.has_ids = strcmp(argv[1], "ids") == 0;
	connect_to(argv[2]);
	if (strcmp(argv[1], "pub") == 0)
		return pub(argv[3], 0);
	if (strcmp(argv[1], "ask") == 0) {
		subscribe("inbox", NULL);
		request("$JS.API.", argv[3], argc > 4 ? argv[4] : "");
		return puts(expect(argv[3])) == EOF;
	}
	if ((strcmp(argv[1], "batch") == 0 || client.has_ids) && argc > 4)
		return batch(argv[3], strtoul(argv[4], NULL, 10));
	if (strcmp(argv[1], "pull") == 0 && argc > 5)
		return pull(argv[3], strtoul(argv[4], NULL, 10), argv[5]);
	if (strcmp(argv[1], "store") == 0 && argc > 4) {
		subscribe("stored", NULL);
		snprintf(to, sizeof to, "%s stored", argv[3]);
		return pub(to, strtoul(argv[4], NULL, 10));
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
