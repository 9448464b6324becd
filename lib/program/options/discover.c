/*
 * discover.c - see discover.h.
 */
#include "program/options/discover.h"

#include <stdlib.h>
#include <string.h>

#include "program/options/options.h"

/* Public bootstrap routers of the BitTorrent DHT. They are contacted only with --discover dht. */
#define PUBLIC_ROUTERS \
	"router.bittorrent.com:6881,dht.transmissionbt.com:6881,dht.libtorrent.org:25401,router.utorrent.com:6881"

static const struct {
	const char *name;
	unsigned way;
} ways[] = {
	{"mdns", DISCOVER_MDNS},
	{"dht", DISCOVER_DHT},
	{"none", 0},
};

const char *discover_parse(const char *text, unsigned *out)
{
	const char *at = text;
	unsigned found = 0;

	while (at) {
		size_t size = strcspn(at, ","), i = 0;

		while (i < sizeof ways / sizeof *ways && (strlen(ways[i].name) != size || memcmp(ways[i].name, at, size) != 0))
			i++;
		if (i == sizeof ways / sizeof *ways)
			return at;
		found |= ways[i].way;
		at = at[size] ? at + size + 1 : NULL;
	}
	*out = found;
	return NULL;
}

unsigned discover_read(const char *text)
{
	unsigned found = 0;
	const char *unknown = discover_parse(text, &found);

	if (unknown)
		usage_error("--discover: '%.*s' is not mdns, dht or none", (int)strcspn(unknown, ","), unknown);
	return found;
}

/* If the variable is set and empty, no router is contacted. */
const char *discover_routers(void)
{
	const char *routers = getenv("MOSAIK_DHT_ROUTERS");

	return routers ? routers : PUBLIC_ROUTERS;
}
