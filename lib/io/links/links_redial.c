/*
 * links_redial.c - watches proven connections for silence, dials their peers again, and closes the connections that a new one
 * replaces. redial.h makes the decisions.
 */
#include "io/links/links.h"

#include "core/base/memory.h"
#include "io/links/links_internal.h"

#include <string.h>

/* A blocked path counts as silent since its stall began. */
static struct redial_path path_of(const struct connection *connection)
{
	nsec blocked_since = quic_blocked_since(connection->quic);

	return (struct redial_path){
		.heard_at = (msec)((blocked_since ? blocked_since : quic_heard_at(connection->quic)) / NSEC_PER_MSEC),
		.asked_at = (msec)((blocked_since ? blocked_since : quic_asked_at(connection->quic)) / NSEC_PER_MSEC),
		.probe_timeout = (msec)(quic_probe_timeout(connection->quic) / NSEC_PER_MSEC),
		.silent_max = connection->links->tuning.silent_max,
	};
}

static void set_alarm(struct connection *connection, struct alarm *alarm, msec at)
{
	timers_set(quic_timers(connection->links->quic), alarm, (nsec)at * NSEC_PER_MSEC);
}

static bool is_sibling(const struct connection *connection, const struct connection *other)
{
	return other != connection && other->proven && other->quic && id_equal(&other->peer, &connection->peer);
}

/* Nodes do not list a client's addresses, so only the client redials. */
static bool can_dial(const struct connection *connection)
{
	return connection->links->options.locate && (connection->dialled || !connection->is_guest);
}

/* The client still receives our small packets, so only a close makes it dial again. */
static bool strands_client(const struct connection *connection)
{
	return !connection->dialled && connection->is_guest && quic_blocked_since(connection->quic) != 0;
}

/* ---- dialling ---- */

/* Adds the addresses at which the peer was heard well after this connection fell silent. */
static void add_live_addresses(const struct connection *connection, struct dial *dial)
{
	nsec since = quic_heard_at(connection->quic) + (nsec)connection->links->tuning.silent_max * NSEC_PER_MSEC / 2;

	LIST_EACH_OF (const struct connection, other, node, &connection->links->connections) {
		if (is_sibling(connection, other) && quic_heard_at(other->quic) > since) {
			const struct address remote = quic_remote(other->quic);

			dial_add(dial, &remote);
		}
	}
}

/* The catalog soon drops a silent peer, so the addresses of the last round are kept. */
static const struct dial *locate(struct connection *connection)
{
	const struct links_options *options = &connection->links->options;
	struct dial found = {.peer = connection->peer};

	options->locate(options->self, &found);
	if (!connection->located)
		connection->located = memory_copy(&found, sizeof found);
	else if (found.count > 0)
		*connection->located = found;
	return connection->located;
}

static void dial_again(struct connection *connection)
{
	const struct address silent = quic_remote(connection->quic);
	const struct dial *located = locate(connection);
	struct dial dial = {.peer = connection->peer, .process = located->process};
	char peer[ID_SHORT_SIZE];

	add_live_addresses(connection, &dial);
	for (size_t i = 0; i < located->count; i++)
		if (!address_equal(&located->address[i], &silent))
			dial_add(&dial, &located->address[i]);
	dial_add(&dial, &silent);   /* last; it still helps if the peer sees us at a new address */
	id_format_short(&connection->peer, peer);
	LINKS_LOG(connection->links, LOG_DEBUG, "redial peer=%s alpn=%s addresses=%zu", peer,
		protocol_alpn(connection->protocol), dial.count);
	links_dial_again(connection->links, connection->protocol, &dial);
}

static void on_watch(struct alarm *alarm, nsec now)
{
	struct connection *connection = ALARM_OF(alarm, struct connection, watch);
	const struct redial_path path = path_of(connection);
	enum redial_action action = redial_check(&connection->redial, (msec)(now / NSEC_PER_MSEC), &path);

	set_alarm(connection, alarm, connection->redial.due);
	if (action == REDIAL_RECOVERED)
		links_dial_recovered(connection);
	else if (action == REDIAL_DIAL && strands_client(connection))
		links_connection_end(connection, ERROR_STALE);
	else if (action == REDIAL_DIAL && can_dial(connection) && !list_is_empty(&connection->open))
		dial_again(connection);
}

static void on_confirm(struct alarm *alarm, nsec now)
{
	struct connection *connection = ALARM_OF(alarm, struct connection, confirm);
	const struct dial dial = {.peer = connection->peer, .count = 1, .address = {quic_remote(connection->quic)}};

	(void)now;
	links_dial_again(connection->links, connection->protocol, &dial);
}

/* ---- replacing ---- */

/* Links of discovery and of reports may be idle for many seconds. */
static bool is_busy(const struct connection *connection)
{
	LIST_EACH (node, &connection->open) {
		enum protocol protocol = LIST_OF(node, struct net_link, node)->protocol;

		if (protocol != PROTOCOL_ANNOUNCE && protocol != PROTOCOL_CATALOG_SYNC && protocol != PROTOCOL_REPORT)
			return true;
	}
	return false;
}

/* On the same path, the old connection works whenever the new one does. Only the peer sees a NAT's new address. */
static bool share_path(const struct connection *a, const struct connection *b)
{
	const struct address a_remote = quic_remote(a->quic), b_remote = quic_remote(b->quic);
	const struct address a_local = quic_local(a->quic), b_local = quic_local(b->quic);

	if (a->seen.port != 0 && b->seen.port != 0 && !address_equal(&a->seen, &b->seen))
		return false;
	return address_equal(&a_remote, &b_remote) && memcmp(a_local.ip, b_local.ip, sizeof a_local.ip) == 0;
}

static bool is_replaced(struct connection *old, const struct connection *newcomer, msec now)
{
	const struct redial_path path = path_of(old);

	if (!share_path(newcomer, old))
		return redial_is_replaced(&path, now, is_busy(old));
	if (!links_redial_is_silent(old))
		return false;
	if (redial_is_forgotten(&old->redial, now, &path))
		return true;
	set_alarm(old, &old->watch, old->redial.due);
	quic_path_works(old->quic);
	return false;
}

static void replace_silent(struct connection *newcomer)
{
	msec now = links_now(newcomer->links), confirm_at = 0;
	bool has_replaced = false;

	LIST_EACH_OF_SAFE (struct connection, old, node, &newcomer->links->connections) {
		if (!is_sibling(newcomer, old) || !is_replaced(old, newcomer, now))
			continue;
		const struct redial_path path = path_of(old);
		bool is_same_process = old->process != 0 && old->process == newcomer->process;
		if (is_same_process && !list_is_empty(&old->open) && redial_confirm_at(&path, now) != MSEC_NEVER)
			confirm_at = msec_max(confirm_at, redial_confirm_at(&path, now));
		links_connection_end(old, is_same_process ? ERROR_STALE : ERROR_IDLE);
		has_replaced = true;
	}
	if (has_replaced)
		links_dial_rerouted(newcomer->links, &newcomer->peer);
	if (confirm_at != 0 && can_dial(newcomer))
		set_alarm(newcomer, &newcomer->confirm, confirm_at);
}

bool links_redial_has_successor(const struct connection *connection)
{
	LIST_EACH_OF (const struct connection, other, node, &connection->links->connections) {
		if (is_sibling(connection, other) && other->process != 0 && other->process == connection->process &&
			other->proven_at > connection->proven_at &&
			links_now(other->links) < other->proven_at + other->links->tuning.silent_max)
			return true;
	}
	return false;
}

/* ---- watching ---- */

void links_redial_start(struct connection *connection)
{
	connection->watch.fire = on_watch;
	connection->confirm.fire = on_confirm;
	connection->proven_at = links_now(connection->links);
	replace_silent(connection);
	if (quic_is_local(connection->quic))
		return;   /* within a host, silence means that the peer is stalled */
	connection->redial.due = MSEC_NEVER;
	links_redial_asked(connection);
}

void links_redial_stop(struct connection *connection)
{
	timers_cancel(quic_timers(connection->links->quic), &connection->watch);
	timers_cancel(quic_timers(connection->links->quic), &connection->confirm);
	memory_free(connection->located);
	connection->located = NULL;
}

void links_redial_asked(struct connection *connection)
{
	if (connection->redial.due == 0)
		return;   /* not watched */
	const struct redial_path path = path_of(connection);
	if (redial_advance(&connection->redial, &path))
		set_alarm(connection, &connection->watch, connection->redial.due);
}

bool links_redial_is_silent(const struct connection *connection)
{
	if (connection->redial.delay == 0)
		return false;
	const struct redial_path path = path_of(connection);
	return redial_is_silent(&connection->redial, &path);
}

bool links_are_silent(const struct links *links)
{
	msec since = links_now(links) - links->tuning.silent_max / 2;

	LIST_EACH_OF (const struct connection, connection, node, &links->connections) {
		if (connection->proven && connection->quic && !quic_is_local(connection->quic) &&
			path_of(connection).heard_at > since)
			return false;
	}
	return true;
}

bool links_stream_is_silent(const struct links *links, const struct id *peer)
{
	LIST_EACH_OF (const struct connection, connection, node, &links->connections) {
		if (connection->proven && connection->quic && connection->protocol == PROTOCOL_STREAMS &&
			id_equal(&connection->peer, peer) && links_redial_is_silent(connection))
			return true;
	}
	return false;
}
