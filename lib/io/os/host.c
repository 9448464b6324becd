/*
 * host.c - see host.h.
 */
#include "io/os/host.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#include "core/base/text.h"

enum error host_parse_bind(const char *text, struct address *out)
{
	struct address any = {0};
	const char *port = text;
	uint64_t number;

	if (strncmp(text, "*:", 2) == 0)
		port += 2;
	else if (*text == ':')
		port++;
	else if (strchr(text, ':'))
		return address_parse(text, out);
	if (!text_number(bytes_of_text(port), UINT16_MAX, &number))
		return ERROR_BAD_TEXT;
	any.port = (uint16_t)number;
	*out = any;
	return OK;
}

/* Skips IPv6 link-local addresses: they need a scope, which means nothing on other hosts. */
static bool address_of(const struct ifaddrs *one, struct address *out)
{
	if (!one->ifa_addr || !(one->ifa_flags & IFF_UP))
		return false;
	if (one->ifa_addr->sa_family == AF_INET) {
		struct sockaddr_in in;

		memcpy(&in, one->ifa_addr, sizeof in);
		address_set_ipv4(out, &in.sin_addr);
		return true;
	}
	if (one->ifa_addr->sa_family == AF_INET6) {
		struct sockaddr_in6 in6;

		memcpy(&in6, one->ifa_addr, sizeof in6);
		memcpy(out->ip, &in6.sin6_addr, sizeof out->ip);
		return !IN6_IS_ADDR_LINKLOCAL(&in6.sin6_addr);
	}
	return false;
}

static size_t collect(const struct ifaddrs *all, const struct address *bound, bool loopback, struct address *out, size_t most)
{
	bool ipv4_only = address_is_ipv4(bound);
	size_t count = 0;

	for (const struct ifaddrs *one = all; one && count < most; one = one->ifa_next) {
		struct address address = {.port = bound->port};

		if (address_of(one, &address) && address_is_loopback(&address) == loopback && (!ipv4_only || address_is_ipv4(&address)))
			out[count++] = address;
	}
	return count;
}

size_t host_addresses(const struct address *bound, struct address *out, size_t most)
{
	struct ifaddrs *all = NULL;
	size_t count;

	if (most == 0)
		return 0;
	if (!address_is_wildcard(bound)) {
		out[0] = *bound;
		return 1;
	}
	if (getifaddrs(&all) != 0)
		return 0;
	/* Two places are reserved for loopback: without it, nodes of one host could not meet. */
	count = collect(all, bound, false, out, most > 2 ? most - 2 : 0);
	count += collect(all, bound, true, out + count, most - count);
	freeifaddrs(all);
	return count;
}

void host_list(const struct address *bound, struct dial *own)
{
	struct address ours[DIAL_ADDRESSES_MAX];
	size_t count = host_addresses(bound, ours, DIAL_ADDRESSES_MAX - own->count);

	for (size_t i = 0; i < count; i++)
		dial_add(own, &ours[i]);
}

size_t host_links(const struct address *bound, struct host_link *out, size_t most)
{
	struct ifaddrs *all = NULL;
	size_t count = 0;

	if (getifaddrs(&all) != 0)
		return 0;
	for (const struct ifaddrs *one = all; one && count < most; one = one->ifa_next) {
		struct address address = {.port = bound->port};

		if (!address_of(one, &address) || address_is_loopback(&address) || !(one->ifa_flags & IFF_MULTICAST))
			continue;
		if (address_is_wildcard(bound) ? address_is_ipv4(bound) && !address_is_ipv4(&address) : !address_equal(bound, &address))
			continue;
		out[count++] = (struct host_link){if_nametoindex(one->ifa_name), address};
	}
	freeifaddrs(all);
	return count;
}

static bool shares_net(const struct ifaddrs *one, const struct address *address)
{
	struct address ours = {.port = 0}, mask = {.port = 0};
	struct ifaddrs as_mask = *one;
	bool shares;

	as_mask.ifa_addr = one->ifa_netmask;
	if (!address_of(one, &ours) || !one->ifa_netmask)
		return false;
	as_mask.ifa_addr->sa_family = one->ifa_addr->sa_family;
	if (!address_of(&as_mask, &mask) || address_is_ipv4(&ours) != address_is_ipv4(address))
		return false;
	shares = true;
	for (size_t i = address_is_ipv4(&ours) ? 12 : 0; i < sizeof ours.ip; i++)
		shares = shares && ((ours.ip[i] ^ address->ip[i]) & mask.ip[i]) == 0;
	return shares;
}

bool host_is_near(const struct address *address)
{
	struct ifaddrs *all = NULL;
	bool is_near = false;

	if (address_is_loopback(address) || address_is_wildcard(address) || getifaddrs(&all) != 0)
		return false;
	for (const struct ifaddrs *one = all; one; one = one->ifa_next)
		is_near = is_near || (!(one->ifa_flags & (IFF_LOOPBACK | IFF_POINTOPOINT)) && shares_net(one, address));
	freeifaddrs(all);
	return is_near;
}

msec host_wall(void)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	return (msec)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}
