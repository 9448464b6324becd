/*
 * lossy_link - a link with delay, loss and a bottleneck between two TUN devices, for kernels without netem.
 *
 *   lossy_link MBIT_PER_S RTT_MS LOSS_PERCENT SEED
 *
 * Creates the devices "near" and "far", prints an empty line, and forwards packets until it is killed. The devices have no
 * offloads, so the kernel splits segmented sends and each packet is one that a wire would carry.
 *
 * In each direction, a packet passes a drop-tail queue of one bandwidth-delay product, then the bottleneck, then the delay.
 * Random loss strikes after the bottleneck, so a lost packet has used its share of the rate.
 */
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "core/base/minmax.h"
#include "tests/bench/latency.h"

#define MTU 1500
#define PACKETS_MAX 65536 /* under way in one direction */
#define SECOND 1000000000u
#define TICK 250000u /* nanoseconds; the link delivers packets in batches, which keeps its CPU time low */

struct link {
	uint64_t bits_per_second;
	uint64_t rtt; /* nanoseconds, like all times here */
	double loss;  /* probability */
};

struct packet {
	uint64_t arrives_at;
	size_t size;
	uint8_t data[MTU];
};

struct direction {
	int from, to;
	unsigned short random[3];
	uint64_t free_at; /* when the bottleneck has sent everything in its queue */
	size_t first, end;
	struct packet packet[PACKETS_MAX];
};

static _Noreturn void fail(const char *what)
{
	perror(what);
	exit(1);
}

static int open_device(const char *name)
{
	struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
	int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);

	snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
	if (fd < 0 || ioctl(fd, TUNSETIFF, &request) != 0)
		fail("lossy_link: /dev/net/tun");
	return fd;
}

static void take_packets(const struct link *link, struct direction *direction, uint64_t now)
{
	while (direction->end - direction->first < PACKETS_MAX) {
		struct packet *packet = &direction->packet[direction->end % PACKETS_MAX];
		ssize_t size = read(direction->from, packet->data, sizeof packet->data);

		if (size <= 0)
			return;
		if (direction->free_at > now + link->rtt)
			continue; /* the queue is full */
		direction->free_at = u64_max(direction->free_at, now) + (uint64_t)size * 8 * SECOND / link->bits_per_second;
		if (erand48(direction->random) < link->loss)
			continue;
		packet->size = (size_t)size;
		packet->arrives_at = direction->free_at + link->rtt / 2;
		direction->end++;
	}
}

/* Returns the time until the next packet is due, at most a second. */
static uint64_t deliver_packets(struct direction *direction, uint64_t now)
{
	for (; direction->first < direction->end; direction->first++) {
		const struct packet *packet = &direction->packet[direction->first % PACKETS_MAX];

		if (packet->arrives_at > now)
			return u64_min(packet->arrives_at - now, SECOND);
		(void)!write(direction->to, packet->data, packet->size); /* fails only while the device is down */
	}
	return SECOND;
}

int main(int argc, char **argv)
{
	static struct direction direction[2];

	if (argc != 5 || strtoull(argv[1], NULL, 10) == 0) {
		fputs("usage: lossy_link MBIT_PER_S RTT_MS LOSS_PERCENT SEED\n", stderr);
		return 64;
	}
	struct link link = {.bits_per_second = strtoull(argv[1], NULL, 10) * 1000000,
		.rtt = strtoull(argv[2], NULL, 10) * (SECOND / 1000),
		.loss = strtod(argv[3], NULL) / 100};
	struct pollfd device[2] = {{.fd = open_device("near"), .events = POLLIN}, {.fd = open_device("far"), .events = POLLIN}};

	for (unsigned short i = 0; i < 2; i++) {
		direction[i].from = device[i].fd;
		direction[i].to = device[1 - i].fd;
		direction[i].random[1] = i;
		direction[i].random[2] = (unsigned short)strtoul(argv[4], NULL, 10);
	}
	if (puts("") < 0 || fflush(stdout) != 0)
		fail("lossy_link: stdout");
	for (;;) {
		uint64_t now = latency_now(), wait = SECOND;

		for (size_t i = 0; i < 2; i++) {
			take_packets(&link, &direction[i], now);
			wait = u64_min(wait, deliver_packets(&direction[i], now));
		}
		wait = u64_max(wait, TICK);
		if (ppoll(device, 2, &(struct timespec){(time_t)(wait / SECOND), (long)(wait % SECOND)}, NULL) < 0)
			fail("lossy_link: poll");
	}
}
