/*
 * links_dial.c - attempts: the addresses of a peer, one after the other, until one connection is proven.
 *
 * All links that want the same protocol of the same peer wait for one attempt. The next address is tried a moment after
 * the previous one (happy eyeballs, RFC 8305) or as soon as one has failed; connections in progress are kept. An
 * inbound connection that is proven meanwhile serves the waiting links, but the attempt's own connections go on: if
 * both sides cancelled theirs in favour of the other's, none would be left.
 *
 * If all addresses fail, or none has answered after a second, the attempt also dials through relays (options.find_relays).
 *
 * A handshake cannot migrate, so it hangs if a NAT changes our address meanwhile. After tuning.silent_max, an attempt therefore
 * starts one of its handshakes again. This retry does not delay the failure of the attempt, unless it is answered.
 * A relayed handshake also hangs while either end replaces its connection to the relay, and QUIC's backoff would then add
 * seconds. It is retried every tuning.relays_after, and as soon as our own connection to the relay has been replaced.
 *
 * If either side refuses the other's certificate, no other path would help, and the attempt ends. After a few such refusals, each
 * attempt to that peer starts with a pause.
 *
 * An entry may claim up to 16 addresses, and nobody has verified them: they may be out of date, or a stranger's. Once a peer was
 * dialled at many in vain, an attempt tries the best one and a random other one, so that whoever lives there is left in peace.
 */
#include "io/links/links.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "io/links/links_internal.h"
#include "io/quic/relay.h"

#include <string.h>

#define TRIED_ALWAYS 2           /* addresses */
#define REDIAL_RELAYS_AFTER 300  /* msec; links have already waited for the silence */
#define VAINLY_DIALLED_MAX 1024   /* peers */
#define REFUSED_PAUSE 500        /* msec */

static const struct allowance_rule refused_dial_rule = {.most = 8, .pace = REFUSED_PAUSE * NSEC_PER_MSEC};
static const struct allowance_rule vain_dial_rule = {.most = 32, .pace = 30 * NSEC_PER_SEC};

void links_dial_init(struct links *links)
{
	list_init(&links->attempts);
	allowances_init(&links->vain_dials, &vain_dial_rule, VAINLY_DIALLED_MAX);
	allowances_init(&links->refused_dials, &refused_dial_rule, VAINLY_DIALLED_MAX);
}

void links_dial_fini(struct links *links)
{
	allowances_fini(&links->vain_dials);
	allowances_fini(&links->refused_dials);
}

/* A process that was started since then is another one: it may be where the last one was not. */
static uint64_t key_of(const struct dial *dial)
{
	return bytes_get_be64(dial->peer.byte) ^ dial->process;
}

static bool is_in_vain(const struct attempt *attempt)
{
	return allowances_are_spent(&attempt->links->vain_dials, key_of(&attempt->dial), uv_hrtime());
}

/* Within the host nobody else is bothered. */
static void note_dial(const struct attempt *attempt, const struct address *address)
{
	if (!id_is_zero(&attempt->dial.peer) && !address_is_loopback(address))
		allowances_spend(&attempt->links->vain_dials, key_of(&attempt->dial), uv_hrtime());
}

static void attempt_free(struct attempt *attempt)
{
	ASSERT(list_is_empty(&attempt->waiting) && list_is_empty(&attempt->connections));
	timers_cancel(quic_timers(attempt->links->quic), &attempt->alarm);
	timers_cancel(quic_timers(attempt->links->quic), &attempt->relay_alarm);
	timers_cancel(quic_timers(attempt->links->quic), &attempt->retry_alarm);
	list_remove(&attempt->node);
	memory_free(attempt);
}

/* How much a failure tells us: an answer from the peer beats a closed port, which beats silence, which beats "no route". */
static int weight(enum error reason)
{
	if (reason == OK)
		return 0;
	if (reason == ERROR_UNREACHABLE)
		return 1;
	if (reason == ERROR_NO_ANSWER)
		return 2;
	return reason == ERROR_REFUSED ? 3 : 4;
}

static void note_failure(struct attempt *attempt, enum error reason)
{
	if (weight(reason) > weight(attempt->reason))
		attempt->reason = reason;
}

static void end_waiting(struct attempt *attempt, enum error reason)
{
	while (!list_is_empty(&attempt->waiting)) {
		struct net_link *link = LIST_OF(attempt->waiting.next, struct net_link, node);
		link->attempt = NULL;
		links_link_end(link, reason);
	}
}

static enum error open_connection(struct attempt *attempt, const struct address *address)
{
	struct connection *connection = links_connection_new(attempt->links, attempt->protocol);
	struct quic_dial dial = {
		.alpn = protocol_alpn(attempt->protocol),
		.peer = attempt->dial.peer,
		.address = *address,
		/* A crowded bootstrap node would otherwise spend all its time on handshakes that their diallers have abandoned. */
		.extension = attempt->protocol == PROTOCOL_ANNOUNCE ? 3 * (nsec)attempt->links->tuning.handshake_max * NSEC_PER_MSEC : 0,
		.bulk = attempt->protocol == PROTOCOL_STREAMS || attempt->protocol == PROTOCOL_GROUPS,
		.owner = connection,
	};

	connection->dialled = true;
	connection->dialled_at = links_now(attempt->links);
	connection->peer = attempt->dial.peer;
	enum error error = quic_connect(attempt->links->quic, &dial, &connection->quic);
	if (error != OK) {
		connection->quic = NULL;
		links_connection_end(connection, error);
		return error;
	}
	connection->attempt = attempt;
	list_append(&attempt->connections, &connection->attempt_node);
	return OK;
}

static enum error dial_one(struct attempt *attempt, const struct address *address)
{
	enum error error = open_connection(attempt, address);

	if (error == OK)
		note_dial(attempt, address);
	return error;
}

static bool is_wanted(const struct attempt *attempt)
{
	return attempt->is_redial || !list_is_empty(&attempt->waiting);
}

static bool is_in_progress(const struct attempt *attempt, const struct address *address)
{
	LIST_EACH(node, &attempt->connections) {
		const struct address remote = quic_remote(LIST_OF(node, struct connection, attempt_node)->quic);
		if (address_equal(&remote, address))
			return true;
	}
	return false;
}

static bool has_another(const struct attempt *attempt)
{
	return attempt->next < attempt->dial.count && (attempt->next < TRIED_ALWAYS || !is_in_vain(attempt));
}

static bool may_use_relays(const struct attempt *attempt)
{
	if (attempt->has_tried_relays || !attempt->links->options.find_relays || id_is_zero(&attempt->dial.peer))
		return false;
	if (attempt->is_redial && attempt->protocol != PROTOCOL_REPORT)
		return true;   /* a connection for reports may be the one to a relay */
	LIST_EACH(node, &attempt->waiting)
		if (!LIST_OF(node, struct net_link, node)->is_direct)
			return true;
	return false;
}

static void schedule_relays(struct attempt *attempt, msec delay)
{
	timers_set(quic_timers(attempt->links->quic), &attempt->relay_alarm, uv_hrtime() + (nsec)delay * NSEC_PER_MSEC);
}

/* These dials do not count as vain ones: each relay keeps its own count. */
static void dial_relays(struct attempt *attempt)
{
	const struct links_options *options = &attempt->links->options;
	bool is_refused = attempt->reason == ERROR_REFUSED && list_is_empty(&attempt->connections);
	struct dial paths = {.count = 0};

	if (!may_use_relays(attempt))
		return;
	options->find_relays(options->self, &attempt->dial.peer, is_refused, &paths);
	attempt->has_tried_relays = paths.count > 0;
	for (size_t i = 0; i < paths.count; i++)
		if (!is_in_progress(attempt, &paths.address[i]))
			note_failure(attempt, open_connection(attempt, &paths.address[i]));
}

static nsec silent_at(const struct links *links, nsec heard_at)
{
	return heard_at + (nsec)links->tuning.silent_max * NSEC_PER_MSEC;
}

/* Retries the handshake that was answered last, or else the first. */
static void on_retry_due(struct alarm *alarm, nsec now)
{
	struct attempt *attempt = ALARM_OF(alarm, struct attempt, retry_alarm);
	const struct quic_connection *best = NULL;

	LIST_EACH(node, &attempt->connections) {
		const struct quic_connection *quic = LIST_OF(node, struct connection, attempt_node)->quic;
		if (!best || quic_heard_at(quic) > quic_heard_at(best))
			best = quic;
	}
	if (!best || quic_is_local(best) || !is_wanted(attempt) || is_in_vain(attempt))
		return;
	if (now < silent_at(attempt->links, quic_heard_at(best))) {
		timers_set(quic_timers(attempt->links->quic), alarm, silent_at(attempt->links, quic_heard_at(best)));
		return;
	}
	const struct address address = quic_remote(best);
	if (dial_one(attempt, &address) == OK)
		LIST_OF(attempt->connections.prev, struct connection, attempt_node)->is_retry = true;
}

static void cancel(struct connection *connection)
{
	list_remove(&connection->attempt_node);
	connection->attempt = NULL;
	links_connection_end(connection, ERROR_CANCELLED);
}

/* Retries alone do not keep an attempt alive. */
static void drop_unanswered_retries(struct attempt *attempt)
{
	LIST_EACH_OF(const struct connection, connection, attempt_node, &attempt->connections)
		if (!connection->is_retry || quic_heard_at(connection->quic) != 0)
			return;
	while (!list_is_empty(&attempt->connections))
		cancel(LIST_OF(attempt->connections.next, struct connection, attempt_node));
}

/* The oldest handshake continues, because the path may only be slow. The new retry replaces the previous one. */
static void retry_path(struct attempt *attempt, const struct address *path, msec dialled_by)
{
	struct connection *newest = NULL;
	size_t count = 0;

	LIST_EACH_OF(struct connection, connection, attempt_node, &attempt->connections) {
		const struct address remote = quic_remote(connection->quic);
		if (!address_equal(&remote, path))
			continue;
		if (quic_heard_at(connection->quic) != 0 || connection->dialled_at > dialled_by)
			return;
		newest = connection;
		count++;
	}
	if (open_connection(attempt, path) != OK)
		return;
	LIST_OF(attempt->connections.prev, struct connection, attempt_node)->is_retry = true;
	if (count > 1)
		cancel(newest);
}

/* Retries the unanswered handshakes through `relay`, or through any relay if it is NULL. */
static void retry_relayed(struct attempt *attempt, const struct id *relay, msec dialled_by)
{
	struct dial paths = {.count = 0};

	if (!is_wanted(attempt) || is_in_vain(attempt))
		return;
	LIST_EACH(node, &attempt->connections) {
		const struct address remote = quic_remote(LIST_OF(node, struct connection, attempt_node)->quic);
		const struct address through = relay_advertised(&remote);
		if (address_is_through(&through) && (!relay || address_names_relay(&through, relay)))
			dial_add(&paths, &remote);
	}
	for (size_t i = 0; i < paths.count; i++)
		retry_path(attempt, &paths.address[i], dialled_by);
}

/* Repeats, because a relay may enter the catalog later. A peer that has completed the TLS handshake is only slow. */
static void on_relays_due(struct alarm *alarm, nsec now)
{
	struct attempt *attempt = ALARM_OF(alarm, struct attempt, relay_alarm);

	schedule_relays(attempt, attempt->links->tuning.relays_after);
	LIST_EACH_OF(const struct connection, connection, attempt_node, &attempt->connections)
		if (connection->ready && now < silent_at(attempt->links, quic_heard_at(connection->quic)))
			return;
	retry_relayed(attempt, NULL, links_now(attempt->links) - attempt->links->tuning.relays_after / 2);
	dial_relays(attempt);
}

/* Dials the next address that can be dialled. If none is left and no connection is in progress, the attempt has failed. */
static void dial_next(struct attempt *attempt)
{
	struct links *links = attempt->links;
	bool dialled = !has_another(attempt);

	/* An address without a route costs nobody anything. */
	while (!dialled && attempt->next < attempt->dial.count) {
		const struct address *address = &attempt->dial.address[attempt->next++];
		if (is_in_progress(attempt, address)) {
			dialled = !has_another(attempt);
			continue;
		}
		enum error error = dial_one(attempt, address);
		note_failure(attempt, error);
		dialled = error == OK;
	}
	if (has_another(attempt)) {
		msec delay = attempt->is_redial ? links->tuning.redial_next_after : links->tuning.next_address_after;
		nsec at = uv_hrtime() + (nsec)delay * NSEC_PER_MSEC;
		timers_set(quic_timers(links->quic), &attempt->alarm, at);
	}
	if (list_is_empty(&attempt->connections))
		dial_relays(attempt);
	if (!list_is_empty(&attempt->connections))
		return;
	end_waiting(attempt, attempt->reason == OK ? ERROR_UNREACHABLE : attempt->reason);
	attempt_free(attempt);
}

static void on_next_address(struct alarm *alarm, nsec now)
{
	struct attempt *attempt = ALARM_OF(alarm, struct attempt, alarm);

	(void)now;
	if (is_wanted(attempt))
		dial_next(attempt);
	else if (list_is_empty(&attempt->connections))
		attempt_free(attempt);   /* an inbound connection served its links during the pause */
}

static struct attempt *find(const struct links *links, enum protocol protocol, const struct id *peer)
{
	LIST_EACH_OF(struct attempt, attempt, node, &links->attempts)
		if (attempt->protocol == protocol && id_equal(&attempt->dial.peer, peer))
			return attempt;
	return NULL;
}

/* Appends the addresses that the attempt does not know yet. */
static void merge(struct attempt *attempt, const struct dial *dial)
{
	for (size_t i = 0; i < dial->count; i++)
		dial_add(&attempt->dial, &dial->address[i]);
}

/* All but the first, which is the best one. */
static void shuffle_others(struct dial *dial)
{
	for (size_t left = dial->count; left > 2; left--) {
		struct address last = dial->address[left - 1];
		uint32_t random;
		quic_random(&random, sizeof random);
		size_t chosen = 1 + random % (left - 1);
		dial->address[left - 1] = dial->address[chosen];
		dial->address[chosen] = last;
	}
}

static void wait_for(struct net_link *link, struct attempt *attempt)
{
	link->attempt = attempt;
	list_append(&attempt->waiting, &link->node);
}

static struct attempt *attempt_new(struct links *links, enum protocol protocol, const struct dial *dial)
{
	struct attempt *attempt = memory_new(sizeof *attempt);

	attempt->links = links;
	attempt->protocol = protocol;
	list_append(&links->attempts, &attempt->node);
	list_init(&attempt->connections);
	list_init(&attempt->waiting);
	attempt->alarm.fire = on_next_address;
	attempt->relay_alarm.fire = on_relays_due;
	attempt->retry_alarm.fire = on_retry_due;
	timers_set(quic_timers(links->quic), &attempt->retry_alarm, silent_at(links, uv_hrtime()));
	schedule_relays(attempt, links->tuning.relays_after);
	attempt->dial.peer = dial->peer;
	attempt->dial.process = dial->process;
	return attempt;
}

void links_dial_again(struct links *links, enum protocol protocol, const struct dial *dial)
{
	struct attempt *attempt = find(links, protocol, &dial->peer);

	if (!attempt)
		attempt = attempt_new(links, protocol, dial);
	const struct dial before = attempt->dial;
	attempt->is_redial = true;
	attempt->has_tried_relays = false;
	schedule_relays(attempt, REDIAL_RELAYS_AFTER);
	attempt->next = attempt->dial.count = 0;
	merge(attempt, dial);
	merge(attempt, &before);
	if (is_in_vain(attempt))
		shuffle_others(&attempt->dial);
	dial_next(attempt);
}

void links_dial_join(struct net_link *link, const struct dial *dial)
{
	struct links *links = link->links;
	/* At a bare address we do not know who will answer, so such dials are never shared. */
	struct attempt *attempt = id_is_zero(&dial->peer) ? NULL : find(links, link->protocol, &dial->peer);

	ASSERT(dial->count <= DIAL_ADDRESSES_MAX);
	if (attempt) {
		merge(attempt, dial);
		wait_for(link, attempt);
		return;
	}
	attempt = attempt_new(links, link->protocol, dial);
	merge(attempt, dial);
	if (is_in_vain(attempt))
		shuffle_others(&attempt->dial);
	wait_for(link, attempt);
	if (!allowances_are_spent(&links->refused_dials, key_of(dial), uv_hrtime())) {
		dial_next(attempt);
		return;
	}
	timers_set(quic_timers(links->quic), &attempt->alarm, uv_hrtime() + REFUSED_PAUSE * NSEC_PER_MSEC);
	schedule_relays(attempt, REFUSED_PAUSE + links->tuning.relays_after);
}

/* Closes connections whose handshake is incomplete: the peer cannot have seen them proven. The others may become idle. */
static void drop_young(struct attempt *attempt)
{
	LIST_EACH_SAFE(node, after, &attempt->connections) {
		struct connection *connection = LIST_OF(node, struct connection, attempt_node);
		list_remove(&connection->attempt_node);
		connection->attempt = NULL;
		if (!connection->ready)
			links_connection_end(connection, ERROR_CANCELLED);
	}
}

void links_dial_abandon(struct attempt *attempt, enum error reason)
{
	end_waiting(attempt, reason);
	drop_young(attempt);
	attempt_free(attempt);
}

void links_dial_leave(struct net_link *link)
{
	struct attempt *attempt = link->attempt;

	link->attempt = NULL;
	list_remove(&link->node);
	if (attempt && !is_wanted(attempt))
		links_dial_abandon(attempt, ERROR_CANCELLED);
}

static void serve(struct attempt *attempt, struct connection *connection)
{
	while (!list_is_empty(&attempt->waiting))
		links_link_attach(LIST_OF(attempt->waiting.next, struct net_link, node), connection);
}

/* Dials this address at once, unless that was done. Of a full list, the last one makes room. */
static void dial_also(struct attempt *attempt, const struct address *address)
{
	struct dial *dial = &attempt->dial;
	size_t at = 0;

	while (at < dial->count && !address_equal(&dial->address[at], address))
		at++;
	if (at < attempt->next)
		return;
	if (at == DIAL_ADDRESSES_MAX)
		at--;
	else if (at == dial->count)
		dial->count++;
	if (at >= attempt->next) {
		dial->address[at] = dial->address[attempt->next];
		at = attempt->next++;
	}
	dial->address[at] = *address;
	note_failure(attempt, dial_one(attempt, address));
}

/* A peer that was started again is dialled at the addresses of its last life until somebody knows better: it is here. */
static void tell_others(const struct connection *connection)
{
	const struct address at = quic_remote(connection->quic);

	LIST_EACH_OF(struct attempt, attempt, node, &connection->links->attempts) {
		if (attempt->protocol != connection->protocol && id_equal(&attempt->dial.peer, &connection->peer) &&
			!list_is_empty(&attempt->waiting))
			dial_also(attempt, &at);
	}
}

void links_dial_proven(struct connection *connection)
{
	struct links *links = connection->links;
	struct attempt *own = connection->attempt;
	struct connection *preferred = links_connection_preferred(links, connection->protocol, &connection->peer);

	ASSERT(preferred);
	if (own) {
		LIST_EACH_SAFE(node, after, &own->waiting)
			if (LIST_OF(node, struct net_link, node)->is_direct && relay_carries(preferred->quic))
				links_link_attach(LIST_OF(node, struct net_link, node), connection);
		allowances_restore(&links->vain_dials, key_of(&own->dial));
		allowances_restore(&links->refused_dials, key_of(&own->dial));
		connection->attempt = NULL;
		list_remove(&connection->attempt_node);
		serve(own, preferred);
		drop_young(own);
		attempt_free(own);
	}
	struct attempt *other = find(links, connection->protocol, &connection->peer);
	if (other) {
		other->is_redial = false;
		serve(other, preferred);
	}
	tell_others(connection);
}

void links_dial_rerouted(struct links *links, const struct id *relay)
{
	LIST_EACH(node, &links->attempts)
		retry_relayed(LIST_OF(node, struct attempt, node), relay, MSEC_NEVER);
}

void links_dial_recovered(struct connection *connection)
{
	struct attempt *attempt = find(connection->links, connection->protocol, &connection->peer);

	if (!attempt || connection->faulted)
		return;
	serve(attempt, connection);
	links_dial_abandon(attempt, ERROR_CANCELLED);
}

static bool is_certificate_refusal(enum error reason)
{
	return error_refuses_peer(reason) || error_refuses_us(reason);
}

void links_dial_failed(struct connection *connection, enum error reason)
{
	struct attempt *attempt = connection->attempt;

	connection->attempt = NULL;
	list_remove(&connection->attempt_node);
	/* Before TLS has authenticated the peer, anybody may have sent the code. Bare addresses may lead to different peers. */
	if (is_certificate_refusal(reason) && connection->ready && !id_is_zero(&attempt->dial.peer)) {
		allowances_spend(&attempt->links->refused_dials, key_of(&attempt->dial), uv_hrtime());
		links_dial_abandon(attempt, reason);
		return;
	}
	note_failure(attempt, reason);
	drop_unanswered_retries(attempt);
	if (is_wanted(attempt))
		dial_next(attempt);
	else if (list_is_empty(&attempt->connections))
		attempt_free(attempt);
}
