/*
 * udp_receive.c - receives packets in batches.
 *
 * One recvmmsg fills up to eight buffers. With GRO each holds a train of packets of one flow, all of the same size but
 * the last. Control messages tell that size, the address of ours that was used, the time of arrival, and the ECN bits.
 */
#include "io/udp/udp.h"

#include "io/udp/sockaddr.h"
#include "io/udp/udp_internal.h"

#include <errno.h>
#include <netinet/udp.h>
#include <string.h>
#include <time.h>

#include <linux/errqueue.h> /* needs struct timespec */

#define ERRORS_A_CALL_MAX 256   /* a flood of ICMP must not hold up the packets */

struct udp_arrival {
	struct address to;
	size_t segment;
	uint8_t ecn;
	struct timespec at;
};

static void read_control(const struct cmsghdr *head, struct udp_arrival *out)
{
	const uint8_t *data = CMSG_DATA(head);

	if (head->cmsg_level == IPPROTO_UDP && head->cmsg_type == UDP_GRO) {
		int segment;
		memcpy(&segment, data, sizeof segment);
		if (segment > 0)
			out->segment = (size_t)segment;
	} else if (head->cmsg_level == SOL_SOCKET && head->cmsg_type == SCM_TIMESTAMPNS) {
		memcpy(&out->at, data, sizeof out->at);
	} else if (head->cmsg_level == IPPROTO_IPV6 && head->cmsg_type == IPV6_PKTINFO) {
		struct in6_pktinfo info;
		memcpy(&info, data, sizeof info);
		memcpy(out->to.ip, &info.ipi6_addr, sizeof out->to.ip);
	} else if (head->cmsg_level == IPPROTO_IP && head->cmsg_type == IP_PKTINFO) {
		struct in_pktinfo info;
		memcpy(&info, data, sizeof info);
		address_set_ipv4(&out->to, &info.ipi_addr);
	} else if ((head->cmsg_level == IPPROTO_IPV6 && head->cmsg_type == IPV6_TCLASS) ||
		   (head->cmsg_level == IPPROTO_IP && head->cmsg_type == IP_TOS)) {
		out->ecn = *data & 3;   /* an int for IPv6, a byte for IPv4: in little endian both begin with this byte */
	}
}

static void take_message(struct udp *udp, struct msghdr *message, size_t size)
{
	struct udp_arrival arrival = {.to = udp->local, .segment = size};
	struct udp_packet packet = {0};

	for (struct cmsghdr *head = CMSG_FIRSTHDR(message); head; head = CMSG_NXTHDR(message, head))
		read_control(head, &arrival);
	packet.to = arrival.to;
	packet.ecn = arrival.ecn;
	packet.queued_at = (uint64_t)arrival.at.tv_sec * 1000000000 + (uint64_t)arrival.at.tv_nsec;
	sockaddr_to_address(message->msg_name, &packet.from);

	const uint8_t *at = message->msg_iov->iov_base;
	while (size > 0) {
		size_t segment = arrival.segment < size ? arrival.segment : size;
		packet.data = bytes_of(at, segment);
		udp->counters.packets_received++;
		udp->counters.bytes_received += segment;
		udp->ops->packet(udp->self, &packet);
		at += segment;
		size -= segment;
	}
}

bool udp_receive(struct udp *udp)
{
	for (size_t i = 0; i < UDP_BATCH; i++)
		udp->message[i].msg_hdr = (struct msghdr){
			.msg_name = &udp->from[i],
			.msg_namelen = sizeof udp->from[i],
			.msg_iov = &udp->vector[i],
			.msg_iovlen = 1,
			.msg_control = udp->control[i],
			.msg_controllen = sizeof udp->control[i],
		};
	int count = recvmmsg(udp->fd, udp->message, UDP_BATCH, MSG_DONTWAIT, NULL);
	if (count < 0)
		/* A pending ICMP error is reported here once. We read it from the error queue; no packets are lost. */
		return errno != EAGAIN && errno != EBADF;
	for (int i = 0; i < count; i++)
		take_message(udp, &udp->message[i].msg_hdr, udp->message[i].msg_len);
	return count == UDP_BATCH;
}

/* Returns the reason for which an ICMP error may end a connection. OK: none (a packet was too large, or was lost). */
static enum error unreachable_reason(const struct sock_extended_err *error)
{
	if (error->ee_origin != SO_EE_ORIGIN_ICMP && error->ee_origin != SO_EE_ORIGIN_ICMP6)
		return OK;
	if (error->ee_errno == ECONNREFUSED)
		return ERROR_REFUSED;
	if (error->ee_errno == EHOSTUNREACH || error->ee_errno == ENETUNREACH)
		return ERROR_UNREACHABLE;
	return OK;
}

void udp_receive_errors(struct udp *udp)
{
	for (int i = 0; i < ERRORS_A_CALL_MAX; i++) {
		struct sockaddr_storage name = {0};
		uint8_t quoted[256];
		struct iovec vector = {quoted, sizeof quoted};
		_Alignas(struct cmsghdr) uint8_t control[512];
		struct msghdr message = {
			.msg_name = &name,
			.msg_namelen = sizeof name,
			.msg_iov = &vector,
			.msg_iovlen = 1,
			.msg_control = control,
			.msg_controllen = sizeof control,
		};
		ssize_t size = recvmsg(udp->fd, &message, MSG_ERRQUEUE | MSG_DONTWAIT);
		if (size < 0)
			return;
		for (struct cmsghdr *head = CMSG_FIRSTHDR(&message); head; head = CMSG_NXTHDR(&message, head)) {
			struct sock_extended_err error;
			struct address to;
			bool ours = (head->cmsg_level == IPPROTO_IP && head->cmsg_type == IP_RECVERR) ||
				    (head->cmsg_level == IPPROTO_IPV6 && head->cmsg_type == IPV6_RECVERR);
			if (!ours)
				continue;
			memcpy(&error, CMSG_DATA(head), sizeof error);
			enum error reason = unreachable_reason(&error);
			sockaddr_to_address(&name, &to);
			if (reason != OK)
				udp->ops->undelivered(udp->self, &to, reason, bytes_of(quoted, (size_t)size));
		}
	}
}
