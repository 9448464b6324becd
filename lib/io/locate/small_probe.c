/*
 * small_probe.c - see small_probe.h.
 */
#include "io/locate/small_probe.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "io/udp/sockaddr.h"

#define PACKET_SIZE 100
#define SHORT_HEADER 0x40   /* RFC 9000 section 17.3 */

/* Returns a socket that has sent the packet, or -1. It is connected, so it receives only from `to`. */
static int send_packet(const struct address *bound, const struct address *to)
{
	const uint8_t packet[PACKET_SIZE] = {SHORT_HEADER};
	sa_family_t family = address_is_ipv4(to) ? AF_INET : AF_INET6;
	struct address from = *bound;
	struct sockaddr_storage local, remote;
	socklen_t size = sockaddr_from_address(to, family, &remote);
	int fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	bool is_bound = address_is_wildcard(&from);

	if (fd < 0)
		return -1;
	from.port = 0;
	if (!is_bound && address_is_ipv4(&from) == address_is_ipv4(to))
		is_bound = bind(fd, (struct sockaddr *)&local, sockaddr_from_address(&from, family, &local)) == 0;
	if (is_bound && connect(fd, (struct sockaddr *)&remote, size) == 0 && send(fd, packet, sizeof packet, 0) > 0)
		return fd;
	close(fd);
	return -1;
}

void small_probe_all(const struct address *bound, const struct dial *peer, size_t count, msec timeout, bool *is_answered)
{
	struct pollfd waiting[SMALL_PROBE_ADDRESSES_MAX];
	size_t owner[SMALL_PROBE_ADDRESSES_MAX];
	size_t sockets = 0, unanswered = count;

	for (size_t n = 0; n < count; n++) {
		is_answered[n] = false;
		for (size_t i = 0; i < peer[n].count && sockets < SMALL_PROBE_ADDRESSES_MAX; i++) {
			int fd = address_is_through(&peer[n].address[i]) ? -1 : send_packet(bound, &peer[n].address[i]);

			if (fd < 0)
				continue;
			owner[sockets] = n;
			waiting[sockets++] = (struct pollfd){.fd = fd, .events = POLLIN};
		}
	}
	/* Each round closes a socket that has an answer or an ICMP error. */
	while (sockets > 0 && unanswered > 0 && poll(waiting, sockets, (int)timeout) > 0) {
		for (size_t i = sockets; i-- > 0;) {
			uint8_t answer[PACKET_SIZE];
			ssize_t size;

			if (waiting[i].revents == 0)
				continue;
			/* A reset is shorter than its cause, which tells it from an echo. */
			size = recv(waiting[i].fd, answer, sizeof answer, 0);
			if (size > 0 && size < PACKET_SIZE && !is_answered[owner[i]]) {
				is_answered[owner[i]] = true;
				unanswered--;
			}
			close(waiting[i].fd);
			waiting[i] = waiting[--sockets];
			owner[i] = owner[sockets];
		}
	}
	while (sockets > 0)
		close(waiting[--sockets].fd);
}

bool small_probe(const struct address *bound, const struct dial *peer, msec timeout)
{
	bool is_answered;

	small_probe_all(bound, peer, 1, timeout, &is_answered);
	return is_answered;
}

static bool is_taken_in(const struct address *bound, sa_family_t family)
{
	struct sockaddr_storage local;
	int fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	bool is_taken;

	if (fd < 0)
		return false;
	is_taken = bind(fd, (struct sockaddr *)&local, sockaddr_from_address(bound, family, &local)) != 0 &&
		errno == EADDRINUSE;
	close(fd);
	return is_taken;
}

bool small_probe_is_port_taken(const struct address *bound)
{
	if (address_is_wildcard(bound) && !address_is_ipv4(bound))
		return is_taken_in(bound, AF_INET6) || is_taken_in(bound, AF_INET);
	return is_taken_in(bound, address_is_ipv4(bound) ? AF_INET : AF_INET6);
}
