/*
 * named_peers.c - see named_peers.h.
 */
#include "locate/named_peers.h"

#include <string.h>

#include <uv.h>

#include "base/check.h"
#include "base/memory.h"
#include "node/node.h"
#include "locate/resolve.h"
#include "locate/tunnel.h"

#define MISSED_FOR 1000 /* msec until a name is resolved again; grows by half each time, up to BACKOFF_MAX */
#define LOOK_MAX 3000

struct sought {
	struct peers *peers;
	const char *text;
	struct resolver *resolver; /* NULL: a numeric address */
	struct tunnel *tunnel;     /* NULL: not a command */
	struct dial dial;          /* count 0: not resolved yet */
	struct id answered;        /* the last key authenticated at one of its addresses */
	size_t number;             /* index among the node's bootstrap peers */
	bool has_failed;
	msec look_at;              /* 0: the node is not missing this peer */
	msec look_span;
};

struct peers {
	struct peers_options options;
	size_t found;
	struct sought peer[];
};

static void on_resolved(void *self, const struct dial *dial)
{
	struct sought *one = self;
	struct peers *peers = one->peers;
	bool is_known = one->dial.count > 0;

	if (is_known && dial_equal(&one->dial, dial) && id_equal(&one->dial.peer, &dial->peer))
		return;
	if (!is_known)
		one->number = peers->found++;
	one->dial = *dial;
	peers->options.found(peers->options.self, one->number, dial, is_known);
}

/* The same peer may be given in the environment and on the command line; warn only once. */
static bool is_told(const struct peers *peers, const char *text)
{
	for (size_t i = 0; i < peers->options.count; i++)
		if (peers->peer[i].has_failed && strcmp(peers->peer[i].text, text) == 0)
			return true;
	return false;
}

static void on_failed(void *self, const char *peer, const char *reason)
{
	struct sought *one = self;
	const struct peers_options *options = &one->peers->options;

	log_event(options->log, LOG_INFO, (msec)uv_now(options->loop), "resolve", "failed peer=%s reason=\"%s\"", peer, reason);
	if (!is_told(one->peers, peer) && options->warn)
		options->warn("cannot resolve the host of peer '%s': %s; retrying", peer, reason);
	one->has_failed = true;
	options->failed(options->self);
}

static const struct resolve_ops ops = {on_resolved, on_failed};

static void on_command_ended(void *self)
{
	struct sought *one = self;

	one->has_failed = true;
	one->peers->options.failed(one->peers->options.self);
}

static enum error open_tunnel(struct sought *one)
{
	const struct peers_options *options = &one->peers->options;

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

enum error peers_open(const struct peers_options *options, struct peers **out, const char **what)
{
	struct peers *peers = memory_new(sizeof *peers + options->count * sizeof *peers->peer);

	peers->options = *options;
	*out = peers;
	for (size_t i = 0; i < options->count; i++) {
		struct sought *one = &peers->peer[i];

		*what = one->text = options->text[i];
		one->peers = peers;
		if ((tunnel_is(one->text) ? open_tunnel(one)
					  : resolve_peer(options->loop, one->text, &ops, one, &one->resolver)) != OK)
			return ERROR_BAD_TEXT;
	}
	return OK;
}

void peers_close(struct peers *peers)
{
	for (size_t i = 0; peers && i < peers->options.count; i++) {
		resolve_cancel(peers->peer[i].resolver);
		tunnel_close(peers->peer[i].tunnel);
	}
	memory_free(peers);
}

void peers_seek_missed(struct peers *peers, msec now, const struct node *node)
{
	for (size_t i = 0; i < peers->options.count; i++) {
		struct sought *one = &peers->peer[i];

		if (!one->resolver || one->dial.count == 0)
			continue;
		if (!node_misses_bootstrap(node, one->number)) {
			one->look_at = 0;
		} else if (one->look_at == 0) {
			one->look_span = MISSED_FOR;
			one->look_at = now + one->look_span;
		} else if (one->look_at <= now) {
			one->look_span = msec_min(one->look_span * 3 / 2, LOOK_MAX);
			one->look_at = now + one->look_span;
			resolve_again(one->resolver);
		}
	}
}

void peers_seek_all(struct peers *peers)
{
	for (size_t i = 0; i < peers->options.count; i++)
		if (peers->peer[i].resolver)
			resolve_again(peers->peer[i].resolver);
}

void peers_met(struct peers *peers, const struct id *key, const struct address *at)
{
	for (size_t i = 0; peers && i < peers->options.count; i++)
		for (size_t j = 0; j < peers->peer[i].dial.count; j++)
			if (address_equal(&peers->peer[i].dial.address[j], at))
				peers->peer[i].answered = *key;
}

struct dial peers_named(const struct peers *peers, size_t index)
{
	struct dial dial;

	ASSERT(index < peers->options.count);
	dial = peers->peer[index].dial;
	if (id_is_zero(&dial.peer))
		dial.peer = peers->peer[index].answered;
	return dial;
}

const struct dial *peers_dial(const struct peers *peers, size_t peer)
{
	for (size_t i = 0; i < peers->options.count; i++)
		if (peers->peer[i].dial.count > 0 && peers->peer[i].number == peer)
			return &peers->peer[i].dial;
	return NULL;
}

size_t peers_sought(const struct peers *peers)
{
	return peers->options.count - peers->found;
}

void peers_add_ways(const struct peers *peers, struct dial *dial)
{
	for (size_t i = 0; i < peers->options.count; i++)
		if (peers->peer[i].tunnel)
			tunnel_add_ways(peers->peer[i].tunnel, dial);
}

void peers_add_own(const struct peers *peers, struct dial *own)
{
	for (size_t i = 0; i < peers->options.count; i++)
		for (size_t j = 0; peers->peer[i].tunnel && j < tunnel_own(peers->peer[i].tunnel)->count; j++)
			dial_add(own, &tunnel_own(peers->peer[i].tunnel)->address[j]);
}

bool peers_are_sought_in_vain(const struct peers *peers)
{
	for (size_t i = 0; i < peers->options.count; i++)
		if (peers->peer[i].dial.count == 0 && !peers->peer[i].has_failed)
			return false;
	return true;
}
