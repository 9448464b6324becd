/*
 * address.c - parsing, formatting and classifying addresses.
 *
 * An IPv4 address is stored as ::ffff:a.b.c.d and written as a.b.c.d, so tables, signatures and comparisons deal with
 * one kind of address only. inet_pton and inet_ntop depend on nothing but their arguments.
 */
#include "core/base/address.h"

#include "core/base/check.h"
#include "core/base/text.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

static const uint8_t ipv4_prefix[12] = {[10] = 0xFF, [11] = 0xFF};

/* Accepts digits only, 0 to 65535. strtoul would also accept blanks and a sign. */
static bool parse_port(const char *text, uint16_t *out)
{
	uint64_t value;

	if (strlen(text) > 5 || !text_number(bytes_of_text(text), UINT16_MAX, &value))
		return false;
	*out = (uint16_t)value;
	return true;
}

static bool parse_host(const char *text, size_t length, bool is_ipv6, uint8_t ip[16])
{
	char host[INET6_ADDRSTRLEN];   /* no address is longer, so longer text is refused without a copy */

	if (length >= sizeof(host))
		return false;
	memcpy(host, text, length);
	host[length] = '\0';
	if (is_ipv6)
		return inet_pton(AF_INET6, host, ip) == 1;
	memcpy(ip, ipv4_prefix, sizeof(ipv4_prefix));
	return inet_pton(AF_INET, host, ip + sizeof(ipv4_prefix)) == 1;
}

enum error address_parse(const char *text, struct address *out)
{
	bool is_ipv6 = text[0] == '[';
	const char *host = is_ipv6 ? text + 1 : text;
	const char *end = strchr(host, is_ipv6 ? ']' : ':');
	struct address address = {.port = 0};

	if (end == NULL || (is_ipv6 && end[1] != ':'))
		return ERROR_BAD_TEXT;
	if (!parse_host(host, (size_t)(end - host), is_ipv6, address.ip))
		return ERROR_BAD_TEXT;
	if (!parse_port(end + (is_ipv6 ? 2 : 1), &address.port))
		return ERROR_BAD_TEXT;
	*out = address;
	return OK;
}

void address_format(const struct address *address, char out[ADDRESS_TEXT_SIZE])
{
	bool is_ipv4 = address_is_ipv4(address);
	char host[INET6_ADDRSTRLEN];
	const char *text;
	int n;

	text = is_ipv4 ? inet_ntop(AF_INET, address->ip + sizeof(ipv4_prefix), host, sizeof(host))
		       : inet_ntop(AF_INET6, address->ip, host, sizeof(host));
	ASSERT(text != NULL);
	n = snprintf(out, ADDRESS_TEXT_SIZE, is_ipv4 ? "%s:%u" : "[%s]:%u", host, (unsigned)address->port);
	ASSERT(n > 0 && n < ADDRESS_TEXT_SIZE);
}

void address_set_ipv4(struct address *address, const void *ip)
{
	memset(address->ip, 0, 10);
	memset(address->ip + 10, 0xff, 2);
	memcpy(address->ip + 12, ip, 4);
}

bool address_equal(const struct address *a, const struct address *b)
{
	return address_compare(a, b) == 0;
}

bool address_same_host(const struct address *a, const struct address *b)
{
	return memcmp(a->ip, b->ip, sizeof a->ip) == 0;
}

int address_compare(const struct address *a, const struct address *b)
{
	int order = memcmp(a->ip, b->ip, sizeof(a->ip));

	if (order == 0)
		order = (a->port > b->port) - (a->port < b->port);
	return order != 0 ? order : (a->detour > b->detour) - (a->detour < b->detour);
}

bool address_is_ipv4(const struct address *address)
{
	return memcmp(address->ip, ipv4_prefix, sizeof(ipv4_prefix)) == 0;
}

bool address_is_loopback(const struct address *address)
{
	static const uint8_t loopback[16] = {[15] = 1};

	if (address_is_ipv4(address))
		return address->ip[12] == 127;
	return memcmp(address->ip, loopback, sizeof(loopback)) == 0;
}

bool address_is_wildcard(const struct address *address)
{
	static const uint8_t zero[16];

	if (address_is_ipv4(address))
		return memcmp(address->ip + sizeof(ipv4_prefix), zero, 4) == 0;
	return memcmp(address->ip, zero, sizeof(zero)) == 0;
}

static const uint8_t through_prefix[8] = {1};

struct address address_through(const struct id *relay)
{
	struct address address = {.port = 1};

	memcpy(address.ip, through_prefix, sizeof(through_prefix));
	memcpy(address.ip + sizeof(through_prefix), relay->byte, sizeof(address.ip) - sizeof(through_prefix));
	return address;
}

bool address_is_through(const struct address *address)
{
	return memcmp(address->ip, through_prefix, sizeof(through_prefix)) == 0;
}

bool address_names_relay(const struct address *address, const struct id *relay)
{
	struct address through = address_through(relay);

	return memcmp(address->ip, through.ip, sizeof(through.ip)) == 0;
}

void dial_add(struct dial *dial, const struct address *address)
{
	for (size_t i = 0; i < dial->count; i++)
		if (address_equal(&dial->address[i], address))
			return;
	if (dial->count < DIAL_ADDRESSES_MAX)
		dial->address[dial->count++] = *address;
}

bool dial_equal(const struct dial *a, const struct dial *b)
{
	bool equal = a->count == b->count;

	for (size_t i = 0; equal && i < a->count; i++)
		equal = address_equal(&a->address[i], &b->address[i]);
	return equal;
}
