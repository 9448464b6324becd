/*
 * rival.h - shared by the load generators for other servers: options, and connections with TLS 1.3 and AES-128-GCM.
 */
#ifndef BENCH_RIVAL_H
#define BENCH_RIVAL_H

#include <arpa/inet.h>
#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include <gnutls/gnutls.h>

#define RIVAL_CLIENTS_MAX 4096
#define RIVAL_SIZE_MAX 65536                /* bytes of a value */
#define RIVAL_PRIORITY "NORMAL:-VERS-ALL:+VERS-TLS1.3:-CIPHER-ALL:+AES-128-GCM"

struct rival {
	const char *host;
	uint16_t port;
	uint64_t clients, keys, size, seconds, warm;
	bool get;
};

_Noreturn static inline void rival_die(const char *what, const char *why)
{
	fprintf(stderr, "%s: %s: %s\n", program_invocation_short_name, what, why);
	exit(1);
}

static inline void rival_check(const char *what, ssize_t status)
{
	if (status < 0 && gnutls_error_is_fatal((int)status))
		rival_die(what, gnutls_strerror((int)status));
}

static inline uint64_t rival_number(const char *text)
{
	char *end;
	uint64_t value = strtoull(text, &end, 10);

	if (end == text || *end != '\0')
		rival_die(text, "not a number");
	return value;
}

static inline struct rival rival_options(int argc, char **argv)
{
	static const struct option options[] = {{"to", 1, NULL, 't'}, {"clients", 1, NULL, 'c'}, {"for", 1, NULL, 'f'},
		{"warm", 1, NULL, 'w'}, {"keys", 1, NULL, 'k'}, {"size", 1, NULL, 's'}, {"get", 0, NULL, 'g'},
		{NULL, 0, NULL, 0}};
	struct rival rival = {.clients = 64, .seconds = 5, .warm = 1, .keys = 10000, .size = 100};
	int option;

	while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
		char *colon = option == 't' ? strrchr(optarg, ':') : NULL;

		if (option == 't' && colon) {
			*colon = '\0';
			rival.host = optarg;
			rival.port = (uint16_t)rival_number(colon + 1);
		} else if (option == 'g') {
			rival.get = true;
		} else if (strchr("cfwks", option)) {
			*(option == 'c'                 ? &rival.clients
					: option == 'f' ? &rival.seconds
					: option == 'w' ? &rival.warm
					: option == 'k' ? &rival.keys
							: &rival.size) = rival_number(optarg);
		}
	}
	if (!rival.host || rival.clients == 0 || rival.clients > RIVAL_CLIENTS_MAX || rival.keys == 0 ||
		rival.size > RIVAL_SIZE_MAX / 4)
		rival_die("usage", "--to HOST:PORT [--clients N] [--for S] [--warm S] [--keys N] [--size N] [--get]");
	return rival;
}

/* Returns the descriptor. protocol: for ALPN, or NULL. */
static inline int rival_connect(const struct rival *rival, const char *protocol, gnutls_session_t *session)
{
	struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(rival->port)};
	gnutls_datum_t alpn = {(unsigned char *)(uintptr_t)protocol, protocol ? (unsigned)strlen(protocol) : 0};
	static gnutls_certificate_credentials_t credentials;
	int fd = socket(AF_INET, SOCK_STREAM, 0), yes = 1, status;

	if (inet_pton(AF_INET, rival->host, &to.sin_addr) != 1)
		rival_die(rival->host, "not an IPv4 address");
	if (fd < 0 || connect(fd, (struct sockaddr *)&to, sizeof to) != 0)
		rival_die(rival->host, strerror(errno));
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
	if (!credentials)
		rival_check("tls", gnutls_certificate_allocate_credentials(&credentials));
	rival_check("tls", gnutls_init(session, GNUTLS_CLIENT | GNUTLS_NONBLOCK));
	rival_check("tls", gnutls_priority_set_direct(*session, RIVAL_PRIORITY, NULL));
	rival_check("tls", gnutls_credentials_set(*session, GNUTLS_CRD_CERTIFICATE, credentials));
	if (protocol)
		rival_check("tls", gnutls_alpn_set_protocols(*session, &alpn, 1, GNUTLS_ALPN_MANDATORY));
	gnutls_transport_set_int(*session, fd);
	do
		status = gnutls_handshake(*session);
	while (status < 0 && !gnutls_error_is_fatal(status));
	rival_check("handshake", status);
	return fd;
}

static inline void rival_send(gnutls_session_t session, const uint8_t *data, size_t size)
{
	size_t at = 0;

	while (at < size) {
		ssize_t sent = gnutls_record_send(session, data + at, size - at);

		rival_check("send", sent);
		at += sent > 0 ? (size_t)sent : 0;
	}
}

#endif
