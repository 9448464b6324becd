/*
 * address.h - a UDP address: an IPv6 address, or an IPv4 one as ::ffff:a.b.c.d (RFC 4291 section 2.5.5.2), and a port.
 */
#ifndef BASE_ADDRESS_H
#define BASE_ADDRESS_H

#include "core/base/id.h"

#define ADDRESS_TEXT_SIZE 56   /* "[" 45 characters "]:" 5 digits NUL, rounded up */

struct address {
	uint8_t ip[16];
	uint16_t port;     /* host byte order */
	uint16_t detour;   /* 0: our socket leads there. Else another way does, whose number means something in this process only (quic/detour.h) */
};

/* Parses "1.2.3.4:567" or "[::1]:567"; host names are not resolved. ERROR_BAD_TEXT. */
enum error address_parse(const char *text, struct address *out);
void address_format(const struct address *address, char out[ADDRESS_TEXT_SIZE]);

void address_set_ipv4(struct address *address, const void *ip);   /* ip: four bytes in network order; keeps the port */
bool address_equal(const struct address *a, const struct address *b);
bool address_same_host(const struct address *a, const struct address *b);   /* compares only the IP addresses */
int address_compare(const struct address *a, const struct address *b);
bool address_is_ipv4(const struct address *address);       /* v4-mapped */
bool address_is_loopback(const struct address *address);   /* 127.0.0.0/8 or ::1 */
bool address_is_wildcard(const struct address *address);   /* 0.0.0.0 or :: */

/*
 * An address that leads nowhere by itself and says "through this peer, which relays": 100::/64, which routers discard (RFC 6666), and the first
 * 8 bytes of the peer's id. A node that cannot be dialled lists it.
 */
struct address address_through(const struct id *relay);
bool address_is_through(const struct address *address);

static inline bool address_is_routable(const struct address *address)
{
	return !address_is_loopback(address) && !address_is_through(address);
}

bool address_names_relay(const struct address *address, const struct id *relay);   /* is it the one that leads through this peer? */

/* How packets come from a peer: by itself, through one that relays, or through a command. Members tell each other these numbers. */
enum way { WAY_NONE, WAY_DIRECT, WAY_RELAYED, WAY_PIPED };

/* Whom to dial: one peer, or whoever answers, at these addresses in order of preference. */
#define DIAL_ADDRESSES_MAX 16
struct dial {
	struct id peer;               /* zero: whoever answers (a bare HOST:PORT) */
	uint64_t process;             /* when the process that lists these addresses started; 0: unknown */
	bool shares;                  /* any connection to the peer will do, also one of another protocol */
	size_t count;                 /* 0: the driver looks the peer's addresses up */
	struct address address[DIAL_ADDRESSES_MAX];
};
void dial_add(struct dial *dial, const struct address *address);   /* unless it is there already, or there is no room */
bool dial_equal(const struct dial *a, const struct dial *b);   /* the same addresses in the same order */

#endif
