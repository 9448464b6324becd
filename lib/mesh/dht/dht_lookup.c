/*
 * dht_lookup.c - see dht_lookup.h.
 */
#include "mesh/dht/dht_lookup.h"

#include <string.h>

static bool is_awaited(const struct dht_node *node, msec now)
{
	return node->is_awaited && now - node->asked_at <= DHT_RESPONSE_WAIT;
}

void dht_lookup_begin(struct dht_lookup *lookup, msec now, const struct krpc_id *target)
{
	size_t before = memcmp(&lookup->target, target, sizeof *target) == 0 ? lookup->count : 0;

	lookup->target = *target;
	lookup->count = 0;
	lookup->queries = 0;
	for (size_t i = 0; i < before; i++) {
		struct dht_node node = lookup->node[i];

		if (node.state == DHT_STORING || !node.is_awaited || now - node.first_asked_at > DHT_RESPONSE_WAIT)
			continue;
		node.state = DHT_UNQUERIED;
		lookup->node[lookup->count++] = node;
	}
}

/* Compares the XOR distances of a and b to the target. */
static bool is_nearer(const struct dht_lookup *lookup, const struct dht_node *a, const struct dht_node *b)
{
	if (a->is_router || b->is_router)
		return !a->is_router;
	for (size_t i = 0; i < KRPC_ID_SIZE; i++) {
		unsigned to_a = a->contact.id.byte[i] ^ lookup->target.byte[i],
			 to_b = b->contact.id.byte[i] ^ lookup->target.byte[i];

		if (to_a != to_b)
			return to_a < to_b;
	}
	return false;
}

/* Evicts the farthest node if the list is full. */
static void insert(struct dht_lookup *lookup, const struct dht_node *node)
{
	size_t at = lookup->count;

	for (size_t i = 0; i < lookup->count; i++)
		if (lookup->node[i].is_router == node->is_router &&
			address_same_host(&lookup->node[i].contact.address, &node->contact.address))
			return;
	while (at > 0 && is_nearer(lookup, node, &lookup->node[at - 1]))
		at--;
	if (at == DHT_NODES_MAX)
		return;
	if (lookup->count < DHT_NODES_MAX)
		lookup->count++;
	memmove(&lookup->node[at + 1], &lookup->node[at], (lookup->count - at - 1) * sizeof *lookup->node);
	lookup->node[at] = *node;
}

void dht_lookup_add_router(struct dht_lookup *lookup, const struct address *address)
{
	insert(lookup, &(struct dht_node){.contact = {.address = *address}, .is_router = true});
}

void dht_lookup_add(struct dht_lookup *lookup, const struct krpc_node *node)
{
	insert(lookup, &(struct dht_node){.contact = *node});
}

/* Returns whether an IPv4 address is globally routable: not loopback, link-local, private or multicast (RFC 6890). */
static bool is_global(const struct address *address)
{
	const uint8_t *ip = address->ip + 12;

	return ip[0] != 0 && ip[0] != 10 && ip[0] != 127 && ip[0] < 224 && !(ip[0] == 100 && (ip[1] & 0xc0) == 64) &&
		!(ip[0] == 169 && ip[1] == 254) && !(ip[0] == 172 && (ip[1] & 0xf0) == 16) && !(ip[0] == 192 && ip[1] == 168);
}

static bool is_unicast(const struct address *address)
{
	return address->port != 0 && address->ip[12] != 0 && address->ip[12] < 224;
}

void dht_lookup_add_referral(struct dht_lookup *lookup, const struct krpc_node *node, const struct address *by)
{
	if (is_unicast(&node->address) && (is_global(&node->address) || !is_global(by)))
		dht_lookup_add(lookup, node);
}

/* Returns the first unqueried node that could be among the nearest responders, or lookup->count if there is none. */
static size_t first_unqueried(const struct dht_lookup *lookup)
{
	size_t near = 0;

	/* If the remembered contacts are silent, do not try them all before the routers. */
	if (dht_lookup_is_unanswered(lookup))
		for (size_t i = 0; i < lookup->count; i++)
			if (lookup->node[i].is_router && lookup->node[i].state == DHT_UNQUERIED)
				return i;
	for (size_t i = 0; i < lookup->count && near < DHT_NEAREST; i++) {
		if (lookup->node[i].state == DHT_UNQUERIED)
			return i;
		near += lookup->node[i].state == DHT_PENDING || lookup->node[i].state == DHT_ANSWERED;
	}
	return lookup->count;
}

static size_t count_pending(const struct dht_lookup *lookup)
{
	size_t count = 0;

	for (size_t i = 0; i < lookup->count; i++)
		count += lookup->node[i].state == DHT_PENDING;
	return count;
}

struct dht_node *dht_lookup_next(struct dht_lookup *lookup, msec now, uint32_t transaction)
{
	size_t first = first_unqueried(lookup);
	struct dht_node *next = &lookup->node[first];

	if (first == lookup->count || lookup->queries == DHT_QUERIES_MAX || count_pending(lookup) >= DHT_CONCURRENCY)
		return NULL;
	next->state = DHT_PENDING;
	if (!is_awaited(next, now)) {
		next->transaction = transaction;
		next->first_asked_at = now;
	}
	next->is_awaited = true;
	next->asked_at = now;
	lookup->queries++;
	return next;
}

struct dht_node *dht_lookup_match(struct dht_lookup *lookup, msec now, const struct address *at, uint32_t transaction)
{
	for (size_t i = 0; i < lookup->count; i++) {
		struct dht_node *node = &lookup->node[i];

		if (is_awaited(node, now) && node->transaction == transaction && address_equal(&node->contact.address, at))
			return node;
	}
	return NULL;
}

void dht_lookup_tick(struct dht_lookup *lookup, msec now, msec timeout)
{
	for (size_t i = 0; i < lookup->count; i++)
		if (lookup->node[i].state == DHT_PENDING && now - lookup->node[i].asked_at >= timeout)
			lookup->node[i].state = DHT_TIMED_OUT;
}

msec dht_lookup_deadline(const struct dht_lookup *lookup, msec timeout)
{
	msec due = MSEC_NEVER;

	for (size_t i = 0; i < lookup->count; i++)
		if (lookup->node[i].state == DHT_PENDING)
			due = msec_min(due, lookup->node[i].asked_at + timeout);
	return due;
}

bool dht_lookup_is_unanswered(const struct dht_lookup *lookup)
{
	bool has_timed_out = false;

	for (size_t i = 0; i < lookup->count; i++) {
		if (lookup->node[i].state == DHT_ANSWERED && !lookup->node[i].is_router)
			return false;
		has_timed_out |= lookup->node[i].state == DHT_TIMED_OUT;
	}
	return has_timed_out;
}

bool dht_lookup_is_over(const struct dht_lookup *lookup)
{
	return count_pending(lookup) == 0 && (lookup->queries == DHT_QUERIES_MAX || first_unqueried(lookup) == lookup->count);
}

void dht_lookup_retry(struct dht_lookup *lookup)
{
	for (size_t i = 0; i < lookup->count; i++)
		if (lookup->node[i].state == DHT_TIMED_OUT)
			lookup->node[i].state = DHT_UNQUERIED;
}
