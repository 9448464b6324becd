/*
 * claim_load - claims and acknowledges the records of a consumer group through mosaik-gateway on loopback; see claims.h.
 *
 *   claim_load PORT TOKEN STREAM GROUP CONNECTIONS BATCH RECORDS SECONDS
 */
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <string.h>

#include "tests/bench/claims.h"

enum { ROOM = 1 << 20, LEASE_SIZE = 66 /* with its quotes */ };

static const char *port, *token, *stream, *group;
static int fd;

static void connect_to_gateway(void)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
		.sin_port = htons((uint16_t)strtoul(port, NULL, 10)),
		.sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int yes = 1;

	fd = socket(AF_INET, SOCK_STREAM, 0);
	if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof address) != 0)
		err(1, "connect");
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
}

/* Returns the body of a response, or NULL if it is incomplete. */
static const char *body_of(const char *response, size_t size)
{
	const char *end = strstr(response, "\r\n\r\n"), *length = strstr(response, "Content-Length:");

	if (end == NULL)
		return NULL;
	if (length == NULL)
		errx(1, "the response has no length: %s", response);
	return (size_t)(end + 4 - response) + strtoul(strchr(length, ':') + 1, NULL, 10) <= size ? end + 4 : NULL;
}

/* Returns the body of the response, which is valid until the next call. */
static const char *post(const char *verb, const char *json)
{
	static char text[ROOM];
	const char *body = NULL;
	int length = snprintf(text, sizeof text,
		"POST /v1/stream/%s/%s HTTP/1.1\r\nHost: 127.0.0.1:%s\r\nAuthorization: Bearer %s\r\n"
		"Content-Length: %zu\r\n\r\n%s",
		stream, verb, port, token, strlen(json), json);

	if (write(fd, text, (size_t)length) != length)
		err(1, "write");
	for (size_t size = 0; body == NULL; body = body_of(text, size)) {
		ssize_t got = read(fd, text + size, sizeof text - size - 1);

		if (got <= 0)
			errx(1, "%s: the connection has ended", verb);
		size += (size_t)got;
		text[size] = '\0';
	}
	if (strncmp(text, "HTTP/1.1 200", 12) != 0)
		errx(1, "%s: %s", verb, body);
	return body;
}

static size_t claim_and_acknowledge(size_t batch)
{
	static char json[ROOM / 2];
	size_t count = 0;

	snprintf(json, sizeof json, "{\"as\":\"%s\",\"count\":%zu,\"wait\":10,\"ttl\":30}", group, batch);
	const char *at = post("claim", json);
	char *end = json + snprintf(json, sizeof json, "{\"leases\":[");

	for (; (at = strstr(at, "\"data\":\"")) != NULL; count++) {
		claims_note(at + strlen("\"data\":\""));
		if ((at = strstr(at, "\"lease\":")) == NULL)
			errx(1, "a record has no lease");
		end = mempcpy(end, at + strlen("\"lease\":"), LEASE_SIZE);
		*end++ = ',';
	}
	memcpy(end - 1, "]}", sizeof "]}");
	post("ack", json);
	return count;
}

int main(int argc, char **argv)
{
	if (argc != 9)
		errx(64, "usage: claim_load PORT TOKEN STREAM GROUP " CLAIMS_OPERANDS);
	port = argv[1];
	token = argv[2];
	stream = argv[3];
	group = argv[4];
	return claims_run(&(struct claims_client){connect_to_gateway, claim_and_acknowledge}, argv + 5);
}
