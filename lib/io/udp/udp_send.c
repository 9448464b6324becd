/*
 * udp_send.c - sends packets in batches.
 *
 * The arena fills from the front. A packet joins the last burst if it continues it (same addresses, same ECN, same
 * size; one shorter packet may end a burst); otherwise it begins the next burst. udp_flush turns bursts into segmented
 * messages (UDP_SEGMENT) and sends up to 64 of them with one sendmmsg. The arena is free again only when all of it was
 * sent, so while the socket is blocked no new packets are taken.
 */
#include "io/udp/udp.h"

#include "core/base/check.h"
#include "io/udp/sockaddr.h"
#include "io/udp/udp_internal.h"

#include <errno.h>
#include <netinet/udp.h>
#include <string.h>

#define SEGMENTS_MAX 64          /* kernel limit of UDP_SEGMENT until 6.9 */
#define MESSAGES_MAX 64          /* per sendmmsg */
#define SEND_CONTROL 128
#define TRIES_MAX 4              /* for a message while ICMP errors for others arrive */

struct letter {                  /* one message of a sendmmsg, with what its header points at */
	struct udp_burst *burst;
	struct sockaddr_storage to;
	struct iovec vector;
	_Alignas(struct cmsghdr) uint8_t control[SEND_CONTROL];
};

uint8_t *udp_room(struct udp *udp, size_t size)
{
	ASSERT(size > 0 && size <= UDP_PAYLOAD_MAX);
	if (udp->blocked)
		return NULL;
	if ((UDP_ARENA_SIZE - udp->used < size || udp->count == UDP_BURSTS_MAX) && !udp_flush(udp))
		return NULL;
	return udp->arena + udp->used;
}

static bool continues(const struct udp_burst *burst, const struct udp_target *target, size_t size)
{
	return burst->size == burst->count * burst->segment && size <= burst->segment && burst->count < SEGMENTS_MAX &&
	       burst->size + size <= UDP_PAYLOAD_MAX && burst->target.ecn == target->ecn &&
	       address_equal(&burst->target.to, &target->to) && address_equal(&burst->target.from, &target->from);
}

void udp_commit(struct udp *udp, const struct udp_target *target, size_t size)
{
	struct udp_burst *last = udp->count > udp->sent ? &udp->burst[udp->count - 1] : NULL;

	ASSERT(!udp->blocked && size > 0 && udp->used + size <= UDP_ARENA_SIZE);
	if (last && continues(last, target, size)) {
		last->size += size;
		last->count++;
	} else {
		ASSERT(udp->count < UDP_BURSTS_MAX);
		udp->burst[udp->count++] = (struct udp_burst){
			.target = *target,
			.data = udp->arena + udp->used,
			.size = size,
			.segment = size,
			.count = 1,
		};
	}
	udp->used += size;
	udp->counters.packets_sent++;
	udp->counters.bytes_sent += size;
}

static void put_control(struct msghdr *message, int level, int type, const void *data, size_t size)
{
	struct cmsghdr *head = (struct cmsghdr *)(void *)((uint8_t *)message->msg_control + message->msg_controllen);

	ASSERT(message->msg_controllen + CMSG_SPACE(size) <= SEND_CONTROL);
	head->cmsg_level = level;
	head->cmsg_type = type;
	head->cmsg_len = CMSG_LEN(size);
	memcpy(CMSG_DATA(head), data, size);
	message->msg_controllen += CMSG_SPACE(size);
}

static void put_source(const struct udp *udp, struct msghdr *message, const struct address *from)
{
	if (address_is_wildcard(from) || !address_is_wildcard(&udp->local))
		return;
	if (udp->family == AF_INET6) {
		struct in6_pktinfo info = {0};
		memcpy(&info.ipi6_addr, from->ip, sizeof from->ip);
		put_control(message, IPPROTO_IPV6, IPV6_PKTINFO, &info, sizeof info);
	} else {
		struct in_pktinfo info = {0};
		memcpy(&info.ipi_spec_dst, from->ip + 12, 4);
		put_control(message, IPPROTO_IP, IP_PKTINFO, &info, sizeof info);
	}
}

static void fill(const struct udp *udp, struct letter *letter, struct msghdr *message, size_t at, size_t size)
{
	const struct udp_burst *burst = letter->burst;
	const struct address *to = &burst->target.to;
	int ecn = burst->target.ecn;

	letter->vector = (struct iovec){burst->data + at, size};
	memset(letter->control, 0, sizeof letter->control);
	*message = (struct msghdr){
		.msg_name = &letter->to,
		.msg_namelen = sockaddr_from_address(to, udp->family, &letter->to),
		.msg_iov = &letter->vector,
		.msg_iovlen = 1,
		.msg_control = letter->control,
	};
	if (ecn != UDP_ECN_USUAL && address_is_ipv4(to))
		put_control(message, IPPROTO_IP, IP_TOS, &ecn, sizeof ecn);
	else if (ecn != UDP_ECN_USUAL)
		put_control(message, IPPROTO_IPV6, IPV6_TCLASS, &ecn, sizeof ecn);
	put_source(udp, message, &burst->target.from);
	if (size > burst->segment) {
		uint16_t segment = (uint16_t)burst->segment;
		put_control(message, IPPROTO_UDP, UDP_SEGMENT, &segment, sizeof segment);
	}
}

/* Composes the next messages to send: whole bursts, or single packets where segmentation does not work. */
static unsigned compose(struct udp *udp, struct letter *letter, struct mmsghdr *message)
{
	unsigned count = 0;

	for (unsigned i = udp->sent; i < udp->count && count < MESSAGES_MAX; i++) {
		struct udp_burst *burst = &udp->burst[i];
		size_t step = udp->gso && !burst->split ? burst->size : burst->segment;
		for (size_t at = 0; at < burst->size && count < MESSAGES_MAX; at += step, count++) {
			size_t size = burst->size - at < step ? burst->size - at : step;
			letter[count].burst = burst;
			fill(udp, &letter[count], &message[count].msg_hdr, at, size);
		}
	}
	return count;
}

static void strike(struct udp *udp, const struct letter *letter, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		struct udp_burst *burst = letter[i].burst;
		size_t size = letter[i].vector.iov_len;
		burst->data += size;
		burst->size -= size;
		if (burst->size == 0)
			udp->sent++;
	}
}

/*
 * Returns how many messages to drop after an error of sendmmsg; 0: try again. An error concerns the first message, or a
 * packet that left long ago: the kernel reports an ICMP error for that one in place of sending this one, once. Which of
 * the two it is shows when we try again. tries: how often this message was refused, this time included.
 */
static unsigned after_error(struct udp *udp, const struct letter *first, int reason, unsigned tries)
{
	switch (reason) {
	case EINTR:
		return 0;
	case ENOBUFS:        /* a queue in front of the wire has no room for so much: perhaps for some of it */
	case EINVAL:         /* for example, a segment larger than the path now takes */
		if (!udp->gso || first->burst->split || first->burst->count == 1)
			return 1;
		first->burst->split = true;
		return 0;
	case EIO:            /* no checksum offload on that device: the kernel cannot segment */
		if (!udp->gso)
			return 1;
		udp->gso = false;
		return 0;
	default:             /* ECONNREFUSED, EHOSTUNREACH, EMSGSIZE, EPERM...: lost, as any packet may be */
		return tries < TRIES_MAX ? 0 : 1;
	}
}

bool udp_flush(struct udp *udp)
{
	__attribute__((uninitialized)) struct letter letter[MESSAGES_MAX];
	__attribute__((uninitialized)) struct mmsghdr message[MESSAGES_MAX];
	unsigned tries = 0;

	udp->blocked = false;
	while (udp->sent < udp->count) {
		unsigned count = compose(udp, letter, message);
		ASSERT(count > 0);   /* a waiting burst has bytes left */
		int done = sendmmsg(udp->fd, message, count, 0);
		if (done < 0 && errno == EAGAIN) {
			udp->blocked = true;
			return false;
		}
		unsigned struck = done >= 0 ? (unsigned)done : after_error(udp, &letter[0], errno, ++tries);
		if (struck > 0)
			tries = 0;
		strike(udp, letter, struck);
	}
	udp->count = udp->sent = 0;
	udp->used = 0;
	return true;
}
