/*
 * named_peers.c - see named_peers.h.
 */
#include "io/locate/named_peers.h"

#include <string.h>

#include <uv.h>

#include "core/base/backoff.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "node/node.h"
#include "io/locate/resolve.h"
#include "io/locate/tunnel.h"

#define RESOLVE_EVERY 30000 /* msec */
#define RESOLVE_ALONE 3000

static const struct backoff resolve_backoff = {.min = 1000, .max = 3000, .growth_percent = 50};

struct named_peer {
	struct named_peers *named_peers;
	const char *text;
	struct resolver *resolver;   /* NULL: a numeric address */
	struct tunnel *tunnel;       /* NULL: not a command */
	struct dial dial;            /* count 0: not resolved yet */
	struct id proven_key;        /* the last key authenticated at one of its addresses */
	struct id occupant;          /* the same, for its first address only */
	size_t number;               /* index among the node's bootstrap peers */
	size_t walked;               /* addresses of the last lookup that named_peers_take_rest has passed */
	bool has_failed;
	msec resolve_at;             /* 0: the node is not missing this peer */
	msec backoff;
	msec resolved_at;
};

struct named_peers {
	struct named_peers_options options;
	size_t found;
	struct named_peer peer[];
};

static bool is_set(const struct named_peer *one)
{
	return one->resolver && id_is_zero(&one->dial.peer);
}

/* DNS servers rotate their answers, which is no move. */
static bool has_same_addresses(const struct dial *a, const struct dial *b)
{
	size_t shared = 0;

	for (size_t i = 0; i < a->count; i++)
		for (size_t j = 0; j < b->count; j++)
			shared += address_equal(&a->address[i], &b->address[j]);
	return a->count == b->count && shared == a->count;
}

static void on_resolved(void *self, const struct dial *dial)
{
	struct named_peer *one = self;
	struct named_peers *named_peers = one->named_peers;
	const struct named_peers_options *options = &named_peers->options;
	bool is_known = one->dial.count > 0;

	one->resolved_at = (msec)uv_now(options->loop);
	one->walked = 0;
	if (!is_known)
		one->number = named_peers->found++;
	if (!is_known || !has_same_addresses(&one->dial, dial) || !id_equal(&one->dial.peer, &dial->peer)) {
		one->dial = *dial;
		options->found(options->self, one->number, dial, is_known);
	}
	if (is_set(one)) {
		size_t count;
		const struct address *address = resolve_addresses(one->resolver, &count);

		options->resolved(options->self, one->number, address, count);
	}
}

/* The same peer may be given in the environment and on the command line; warn only once. */
static bool was_reported(const struct named_peers *named_peers, const char *text)
{
	for (size_t i = 0; i < named_peers->options.count; i++)
		if (named_peers->peer[i].has_failed && strcmp(named_peers->peer[i].text, text) == 0)
			return true;
	return false;
}

static void on_failed(void *self, const char *peer, const char *reason)
{
	struct named_peer *one = self;
	const struct named_peers_options *options = &one->named_peers->options;

	log_event(options->log, LOG_INFO, (msec)uv_now(options->loop), "resolve", "failed peer=%s reason=\"%s\"", peer, reason);
	if (!was_reported(one->named_peers, peer) && options->warn)
		options->warn("cannot resolve the host of peer '%s': %s; retrying", peer, reason);
	one->has_failed = true;
	options->failed(options->self);
}

static const struct resolve_ops ops = {on_resolved, on_failed};

static void on_command_ended(void *self)
{
	struct named_peer *one = self;

	one->has_failed = true;
	one->named_peers->options.failed(one->named_peers->options.self);
}

static enum error open_tunnel(struct named_peer *one)
{
	const struct named_peers_options *options = &one->named_peers->options;

	one->tunnel = tunnel_open(&(struct tunnel_options){.loop = options->loop,
		.endpoint = options->endpoint,
		.log = options->log,
		.warn = options->warn,
		.text = one->text,
		.reached = on_resolved,
		.failed = on_command_ended,
		.self = one});
	return one->tunnel ? OK : ERROR_BAD_TEXT;
}

enum error named_peers_open(const struct named_peers_options *options, struct named_peers **out, const char **what)
{
	struct named_peers *named_peers = memory_new(sizeof *named_peers + options->count * sizeof *named_peers->peer);

	named_peers->options = *options;
	*out = named_peers;
	for (size_t i = 0; i < options->count; i++) {
		struct named_peer *one = &named_peers->peer[i];

		*what = one->text = options->text[i];
		one->named_peers = named_peers;
		if ((tunnel_is_command(one->text) ? open_tunnel(one)
						  : resolve_peer(options->loop, one->text, &ops, one, &one->resolver)) != OK)
			return ERROR_BAD_TEXT;
	}
	return OK;
}

void named_peers_close(struct named_peers *named_peers)
{
	for (size_t i = 0; named_peers && i < named_peers->options.count; i++) {
		resolve_cancel(named_peers->peer[i].resolver);
		tunnel_close(named_peers->peer[i].tunnel);
	}
	memory_free(named_peers);
}

void named_peers_resolve_missing(struct named_peers *named_peers, msec now, const struct node *node)
{
	for (size_t i = 0; i < named_peers->options.count; i++) {
		struct named_peer *one = &named_peers->peer[i];

		if (!one->resolver || one->dial.count == 0)
			continue;
		if (is_set(one) && now - one->resolved_at >= (node_neighbours(node) == 0 ? RESOLVE_ALONE : RESOLVE_EVERY))
			resolve_again(one->resolver);
		if (!node_misses_bootstrap(node, one->number)) {
			one->resolve_at = 0;
		} else if (one->resolve_at == 0) {
			one->backoff = resolve_backoff.min;
			one->resolve_at = now + one->backoff;
		} else if (one->resolve_at <= now) {
			one->backoff = backoff_next(&resolve_backoff, one->backoff);
			one->resolve_at = now + one->backoff;
			resolve_again(one->resolver);
		}
	}
}

void named_peers_resolve_all(struct named_peers *named_peers)
{
	for (size_t i = 0; i < named_peers->options.count; i++)
		if (named_peers->peer[i].resolver)
			resolve_again(named_peers->peer[i].resolver);
}

static bool is_in_dial(const struct dial *dial, const struct address *address)
{
	for (size_t i = 0; i < dial->count; i++)
		if (address_equal(&dial->address[i], address))
			return true;
	return false;
}

struct dial named_peers_take_rest(struct named_peers *named_peers)
{
	struct dial rest = {.count = 0};

	for (size_t i = 0; i < named_peers->options.count; i++) {
		struct named_peer *one = &named_peers->peer[i];
		size_t count = 0;
		const struct address *address = is_set(one) ? resolve_addresses(one->resolver, &count) : NULL;

		for (; one->walked < count && rest.count < DIAL_ADDRESSES_MAX; one->walked++)
			if (!is_in_dial(&one->dial, &address[one->walked]))
				rest.address[rest.count++] = address[one->walked];
	}
	return rest;
}

void named_peers_set_key(struct named_peers *named_peers, const struct id *key, const struct address *at)
{
	for (size_t i = 0; named_peers && i < named_peers->options.count; i++) {
		struct named_peer *one = &named_peers->peer[i];

		if (!is_in_dial(&one->dial, at))
			continue;
		one->proven_key = *key;
		if (address_equal(&one->dial.address[0], at))
			one->occupant = *key;
	}
}

struct id named_peers_occupant(const struct named_peers *named_peers, size_t index)
{
	ASSERT(index < named_peers->options.count);
	return named_peers->peer[index].occupant;
}

struct dial named_peers_get(const struct named_peers *named_peers, size_t index)
{
	struct dial dial;

	ASSERT(index < named_peers->options.count);
	dial = named_peers->peer[index].dial;
	if (id_is_zero(&dial.peer))
		dial.peer = named_peers->peer[index].proven_key;
	return dial;
}

const struct dial *named_peers_dial(const struct named_peers *named_peers, size_t peer)
{
	for (size_t i = 0; i < named_peers->options.count; i++)
		if (named_peers->peer[i].dial.count > 0 && named_peers->peer[i].number == peer)
			return &named_peers->peer[i].dial;
	return NULL;
}

bool named_peers_is_set(const struct named_peers *named_peers, size_t peer)
{
	for (size_t i = 0; i < named_peers->options.count; i++)
		if (named_peers->peer[i].dial.count > 0 && named_peers->peer[i].number == peer)
			return is_set(&named_peers->peer[i]);
	return false;
}

size_t named_peers_unresolved(const struct named_peers *named_peers)
{
	return named_peers->options.count - named_peers->found;
}

void named_peers_add_paths(const struct named_peers *named_peers, struct dial *dial)
{
	for (size_t i = 0; i < named_peers->options.count; i++)
		if (named_peers->peer[i].tunnel)
			tunnel_add_paths(named_peers->peer[i].tunnel, dial);
}

void named_peers_add_own(const struct named_peers *named_peers, struct dial *own)
{
	for (size_t i = 0; i < named_peers->options.count; i++)
		for (size_t j = 0; named_peers->peer[i].tunnel && j < tunnel_own(named_peers->peer[i].tunnel)->count; j++)
			dial_add(own, &tunnel_own(named_peers->peer[i].tunnel)->address[j]);
}

msec named_peers_recover_until(const struct named_peers *named_peers)
{
	msec until = 0;

	for (size_t i = 0; i < named_peers->options.count; i++)
		if (named_peers->peer[i].tunnel)
			until = msec_max(until, tunnel_recovers_until(named_peers->peer[i].tunnel));
	return until;
}

bool named_peers_lookups_failed(const struct named_peers *named_peers)
{
	for (size_t i = 0; i < named_peers->options.count; i++)
		if (named_peers->peer[i].dial.count == 0 && !named_peers->peer[i].has_failed)
			return false;
	return true;
}
