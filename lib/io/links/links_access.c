/*
 * links_access.c - admits the peer of a QUIC connection, exchanges policies with it, and closes it when a policy refuses it.
 *
 * Policies follow the hello on stream 0, which stays open if the peers share a CA. That stream is urgent, so links whose
 * readers have stalled cannot hold up a policy.
 */
#include "io/links/links.h"

#include "io/links/links_internal.h"
#include "io/quic/relay.h"

static void report(const struct connection *connection, enum error outcome)
{
	const struct links_options *options = &connection->links->options;
	const struct address remote = quic_remote(connection->quic);
	const struct peer_check check = {.peer = connection->peer,
		.from = relay_advertised(&remote),
		.is_client = connection->is_guest,
		.proven = &connection->admission.proven,
		.outcome = outcome};

	if (options->on_peer_check)
		options->on_peer_check(options->self, &check);
}

enum error links_access_admit(struct connection *connection, const struct hello_speaker *peer, const struct hello *hello)
{
	enum error error = peer_access_decide(&connection->admission, &connection->links->keys, peer, hello->credentials);

	report(connection, error);
	if (error != OK)
		quic_refused(connection->quic);
	return error;
}

void links_access_start(struct connection *connection)
{
	struct quic_stream *stream = connection->hello.stream;

	if (!stream)
		return;
	if (peer_access_shares_ca(&connection->admission))
		quic_stream_make_urgent(stream);
	else
		quic_stream_finish(stream);
	links_access_send_policies(connection); /* those that we adopted since our hello */
}

void links_access_send_policies(struct connection *connection)
{
	struct blob *policy;

	while (connection->hello.stream && (policy = peer_access_next_policy(&connection->admission)) != NULL)
		quic_stream_send(connection->hello.stream, policy);
}

void links_access_receive_policy(struct connection *connection, struct bytes policy)
{
	enum error error = peer_access_receive_policy(&connection->admission, policy);

	if (error == OK)
		return;
	connection->faulted = true;
	links_connection_refuse(connection, error);
}

static struct connection *find_relayed(const struct links *links, const struct id *relay)
{
	LIST_EACH_OF (struct connection, connection, node, &links->connections) {
		const struct address remote = quic_remote(connection->quic), through = relay_advertised(&remote);

		if (connection->proven && address_is_through(&through) && address_names_relay(&through, relay))
			return connection;
	}
	return NULL;
}

/* The peers behind a refused relay are still admitted. ERROR_STALE makes the owners of their links connect again. */
static void stop_relaying(struct links *links, const struct id *peer)
{
	struct connection *relayed;

	relay_give_up(links->quic, peer);
	if (relay_is_connected(links->quic, peer))
		return;
	while ((relayed = find_relayed(links, peer)) != NULL)
		links_connection_end(relayed, ERROR_STALE);
}

bool links_access_confirm(struct connection *connection)
{
	enum error error = peer_access_review(&connection->admission);

	if (error == OK || connection->is_refused)
		return !connection->is_refused;
	connection->is_refused = connection->faulted = true;
	if (connection->ended)
		return false;
	report(connection, error);
	links_connection_refuse(connection, error);
	if (error != ERROR_STALE)
		stop_relaying(connection->links, &connection->peer);
	return false;
}

static struct connection *find_refused(const struct links *links)
{
	LIST_EACH_OF (struct connection, connection, node, &links->connections)
		if (connection->proven && peer_access_review(&connection->admission) != OK)
			return connection;
	return NULL;
}

void links_review_access(struct links *links)
{
	struct connection *refused;

	/* Closing one connection may close others, so each search starts again. */
	while ((refused = find_refused(links)) != NULL)
		(void)links_access_confirm(refused);
	LIST_EACH_OF (struct connection, connection, node, &links->connections)
		if (connection->proven)
			links_access_send_policies(connection);
}

void links_report_peers(const struct links *links)
{
	LIST_EACH_OF (const struct connection, connection, node, &links->connections)
		if (connection->proven)
			report(connection, OK);
}
