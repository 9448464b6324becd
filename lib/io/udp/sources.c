/*
 * sources.c - a short array, as there are few half-open connections.
 */
#include "io/udp/sources.h"

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/base/memory.h"

uint64_t source_of(const struct address *address)
{
	/* An IPv4 address is in the second half. No IPv6 network begins like that half, with 0000:ffff. */
	return bytes_get_be64(address->ip + (address_is_ipv4(address) ? 8 : 0));
}

void sources_fini(struct sources *sources)
{
	memory_free(sources->source);
	*sources = (struct sources){0};
}

static struct net_source *find(const struct sources *sources, uint64_t network)
{
	for (size_t i = 0; i < sources->count; i++)
		if (sources->source[i].network == network)
			return &sources->source[i];
	return NULL;
}

void sources_enter(struct sources *sources, uint64_t network)
{
	struct net_source *source = find(sources, network);

	if (!source) {
		sources->source = memory_grow(sources->source, &sources->capacity, sources->count + 1, sizeof *source);
		source = &sources->source[sources->count++];
		*source = (struct net_source){.network = network};
	}
	source->half_open++;
}

void sources_leave(struct sources *sources, uint64_t network)
{
	struct net_source *source = find(sources, network);

	ASSERT(source && source->half_open > 0);
	if (--source->half_open == 0)
		*source = sources->source[--sources->count];
}

size_t sources_half_open(const struct sources *sources, uint64_t network)
{
	const struct net_source *source = find(sources, network);

	return source ? source->half_open : 0;
}

const struct net_source *sources_largest(const struct sources *sources)
{
	const struct net_source *largest = NULL;

	for (size_t i = 0; i < sources->count; i++)
		if (!largest || sources->source[i].half_open > largest->half_open)
			largest = &sources->source[i];
	return largest;
}
