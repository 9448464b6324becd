/*
 * exchange.c - see exchange.h: links, neighbours and time. What is said on a link is exchange_round.c.
 *
 *     neighbour up ---> soon: our link to it, and a round; the smaller of the two ids begins
 *     every 1-2 s ----> one random neighbour, if it has no round under way
 *     old news -------> every neighbour, soon
 *     exchange_with --> a link of its own, closed after its round
 *
 * Most rounds end with their first answer, because the digests are equal. Each round runs by itself: a peer that
 * stalls one costs nothing but its own link, after EXCHANGE_STALL.
 */
#include "mesh/discovery/exchange.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "mesh/discovery/exchange_internal.h"
#include "core/wire/protocol.h"

#define FACTS_MAX 16384   /* one message brings at most 8192 entries; the owner pulls after each */

static const char protocol[] = "exchange";

static void advance(struct exchange *exchange, msec now)
{
	if (now > exchange->now)
		exchange->now = now;
}

static msec paced(const struct exchange *exchange, msec span)
{
	return exchange->pace == EXCHANGE_PACE_OVERLOADED ? EXCHANGE_OVERLOAD_SLOWER * span : span;
}

static msec next_round(struct exchange *exchange)
{
	uint64_t spread = EXCHANGE_INTERVAL_MAX - EXCHANGE_INTERVAL_MIN + 1;

	/* Drawn anew each time: otherwise nodes that started together would ask together for ever. */
	msec interval = EXCHANGE_INTERVAL_MIN + (msec)rng_below(&exchange->rng, spread);

	return exchange->now + (exchange->pace == EXCHANGE_PACE_CALM ? EXCHANGE_CALM_SLOWER * interval : paced(exchange, interval));
}

void exchange_put_fact(struct exchange *exchange, const struct exchange_fact *fact)
{
	ASSERT(exchange->facts.count < FACTS_MAX);
	*(struct exchange_fact *)queue_put(&exchange->facts, sizeof(*fact)) = *fact;
}

/* --- sessions --- */

static struct exchange_session *session_new(struct exchange *exchange, link_id id, enum session_state state)
{
	struct exchange_session *session = memory_new(sizeof(*session));

	ASSERT(number_table_get(&exchange->sessions, id) == NULL);
	session->link.id = id;
	session->state = state;
	session->progress_at = exchange->now;
	number_table_put(&exchange->sessions, id, session);
	return session;
}

static void session_free(struct exchange_session *session)
{
	exchange_round_give_nothing(session);
	excerpt_free(session->excerpt);
	memory_free(session);
}

static struct exchange_session *session_open(struct exchange *exchange, const struct dial *dial, struct outbox *out)
{
	struct exchange_session *session = session_new(exchange, outbox_connect(out, dial), SESSION_CONNECTING);

	session->link.peer = dial->peer;
	return session;
}

/* Answers the questions that waited for our own round with this peer. */
static void resume_postponed(struct exchange *exchange, const struct id *peer, bool is_equal, struct outbox *out)
{
	TABLE_EACH (struct exchange_session, session, &exchange->sessions)
		if (session->state == SESSION_POSTPONED && id_equal(&session->link.peer, peer))
			exchange_round_resume(exchange, session, is_equal, out);
}

static void forget_neighbour_session(struct exchange *exchange, struct exchange_session *session)
{
	struct exchange_neighbour *neighbour;

	if (!session->is_neighbour)
		return;
	session->is_neighbour = false;
	neighbour = id_table_get(&exchange->neighbours, &session->link.peer);
	ASSERT(neighbour != NULL && neighbour->session == session);
	neighbour->session = NULL;
}

/* A session has ended, by us or because its link broke. Whoever waited for its round is told. */
static void session_ended(struct exchange *exchange, struct exchange_session *session, enum error reason, struct outbox *out)
{
	bool was_under_way = exchange_round_is_under_way(session);

	session->state = SESSION_CLOSING;
	forget_neighbour_session(exchange, session);
	if (exchange->kept == session)
		exchange->kept = NULL;
	if (session->is_asked)
		exchange_put_fact(exchange, &(struct exchange_fact){.kind = EXCHANGE_FAILED, .link = session->link.id,
			.peer = session->link.peer, .reason = reason});
	session->is_asked = false;
	if (was_under_way && session_is_ours(session))
		resume_postponed(exchange, &session->link.peer, false, out);
}

void exchange_session_close(struct exchange *exchange, struct exchange_session *session, enum error reason, struct outbox *out)
{
	ASSERT(session->state != SESSION_CLOSING && session->state != SESSION_CONNECTING);
	outbox_close(out, session->link.id, reason);
	session_ended(exchange, session, reason, out);
}

void exchange_round_over(struct exchange *exchange, struct exchange_session *session, struct outbox *out)
{
	ASSERT(session_is_ours(session) && session->state == SESSION_IDLE);
	exchange->counters.completed++;
	/* Under overload, catalogs differ by the news that waits in bundles. */
	if (session->has_differed && exchange->pace != EXCHANGE_PACE_OVERLOADED)
		exchange->round_at = msec_min(exchange->round_at, exchange->now +
			rng_jitter(&exchange->rng, EXCHANGE_AGAIN, EXCHANGE_AGAIN_JITTER));
	exchange_put_fact(exchange, &(struct exchange_fact){.kind = EXCHANGE_DONE, .link = session->link.id,
		.peer = session->link.peer});
	session->is_asked = false;
	/* Both catalogs are equal now, but for entries on their way. If the peer asked us meanwhile, it need not compare. */
	resume_postponed(exchange, &session->link.peer, true, out);
	if (session->may_stay && exchange->kept == NULL)
		exchange->kept = session;
	if (!session->is_neighbour && session != exchange->kept)
		exchange_session_close(exchange, session, OK, out);
}

/* Each link that others open costs us a session and, while they ask, up to a reference to every entry. */
static bool has_room_for(const struct exchange *exchange, const struct id *peer)
{
	size_t accepted = 0;
	size_t of_peer = 0;

	TABLE_EACH (const struct exchange_session, session, &exchange->sessions) {
		if (session_is_ours(session))
			continue;
		accepted++;
		of_peer += id_equal(&session->link.peer, peer);
	}
	return accepted < EXCHANGE_ACCEPTED_MAX && of_peer < EXCHANGE_ACCEPTED_PEER_MAX;
}

static void accept(struct exchange *exchange, const struct link *link, struct outbox *out)
{
	bool has_room = has_room_for(exchange, &link->peer);
	struct exchange_session *session = session_new(exchange, link->id, SESSION_IDLE);

	session->link.peer = link->peer;
	/* A guest has nothing to tell, and a link to ourselves would only compare our catalog with itself. */
	if (exchange->options.guest || id_equal(&link->peer, &exchange->catalog->self))
		exchange_session_close(exchange, session, ERROR_NOT_ALLOWED, out);
	else if (!has_room)
		exchange_session_close(exchange, session, ERROR_NO_CAPACITY, out);
}

/* --- rounds with neighbours --- */

/* Has this peer begun a round with us? It serves both sides. */
static bool is_asked_by(const struct exchange *exchange, const struct id *peer)
{
	TABLE_EACH (const struct exchange_session, session, &exchange->sessions)
		if (!session_is_ours(session) && exchange_round_is_compared(session) &&
			id_equal(&session->link.peer, peer))
			return true;
	return false;
}

static bool may_begin(const struct exchange *exchange, const struct exchange_neighbour *neighbour, const struct id *peer)
{
	if (neighbour->session == NULL)
		return true;
	return neighbour->session->state == SESSION_IDLE && !is_asked_by(exchange, peer);
}

static void set_due(struct exchange *exchange, struct exchange_neighbour *neighbour, msec at)
{
	neighbour->due_at = msec_min(neighbour->due_at, at);
	exchange->due_at = msec_min(exchange->due_at, at);
}

static void visit(struct exchange *exchange, const struct id *peer, struct outbox *out)
{
	struct exchange_neighbour *neighbour = id_table_get(&exchange->neighbours, peer);

	ASSERT(neighbour != NULL);
	if (may_begin(exchange, neighbour, peer))
		neighbour->due_at = MSEC_NEVER;
	if (neighbour->session == NULL) {
		neighbour->session = session_open(exchange, &(struct dial){.peer = *peer}, out);
		neighbour->session->is_neighbour = true;
	} else if (may_begin(exchange, neighbour, peer)) {
		exchange_round_begin(exchange, neighbour->session, out);
	}
}

/* If a round with a neighbour is under way, another follows it: the list of the first lacks what came since. */
static void visit_all_due(struct exchange *exchange, struct outbox *out)
{
	exchange->due_at = MSEC_NEVER;
	for (size_t i = 0; i < exchange->neighbours.count; i++) {
		struct exchange_neighbour *neighbour = exchange->neighbours.slot[i].value;
		struct id peer = exchange->neighbours.slot[i].key;

		if (neighbour->due_at <= exchange->now) {
			visit(exchange, &peer, out);
			if (neighbour->due_at <= exchange->now)
				neighbour->due_at = exchange->now + paced(exchange, EXCHANGE_HURRY);
		}
		exchange->due_at = msec_min(exchange->due_at, neighbour->due_at);
	}
}

static bool is_stalled(const struct exchange *exchange, const struct exchange_session *session)
{
	return exchange_round_is_under_way(session) && exchange->now - session->progress_at >= paced(exchange, EXCHANGE_STALL);
}

static void give_up_stalled(struct exchange *exchange, struct outbox *out)
{
	TABLE_EACH (struct exchange_session, session, &exchange->sessions) {
		char text[ID_SHORT_SIZE];

		if (!is_stalled(exchange, session))
			continue;
		id_format_short(&session->link.peer, text);
		log_event(exchange->options.log, LOG_DEBUG, exchange->now, protocol, "stalled peer=%s", text);
		exchange_session_close(exchange, session, ERROR_CANCELLED, out);
	}
}

/* --- the machine --- */

static void on_linked(void *self, msec now, const struct link *link, struct outbox *out)
{
	struct exchange *exchange = self;
	struct exchange_session *session = number_table_get(&exchange->sessions, link->id);

	advance(exchange, now);
	if (session == NULL) {
		ASSERT(link->id % 2 == 1);
		accept(exchange, link, out);
		return;
	}
	ASSERT(session->state == SESSION_CONNECTING);
	ASSERT(id_is_zero(&session->link.peer) || id_equal(&session->link.peer, &link->peer));
	session->link.peer = link->peer;
	session->state = SESSION_IDLE;
	if (!session->is_asked && !session->is_neighbour)
		exchange_session_close(exchange, session, ERROR_CANCELLED, out);   /* the neighbour went down meanwhile */
	else if (session->is_asked || !is_asked_by(exchange, &link->peer))
		exchange_round_begin(exchange, session, out);
}

static void on_unlinked(void *self, msec now, link_id id, enum error reason, struct outbox *out)
{
	struct exchange *exchange = self;
	struct exchange_session *session = number_table_remove(&exchange->sessions, id);

	advance(exchange, now);
	ASSERT(session != NULL);
	if (session->state != SESSION_CLOSING)
		session_ended(exchange, session, reason, out);
	session_free(session);
}

static enum error on_receive(void *self, msec now, link_id id, struct blob *message, struct outbox *out)
{
	struct exchange *exchange = self;
	struct exchange_session *session = number_table_get(&exchange->sessions, id);

	ASSERT(session != NULL && session->state != SESSION_CONNECTING);
	advance(exchange, now);
	exchange->counters.bytes_received += blob_size(message);
	if (session->state == SESSION_CLOSING)
		return OK;
	return exchange_backlog_receive(exchange, session, message, out);
}

static void on_sent(void *self, link_id id, size_t bytes, struct outbox *out)
{
	struct exchange *exchange = self;
	struct exchange_session *session = number_table_get(&exchange->sessions, id);

	ASSERT(session != NULL);
	session->outstanding -= bytes < session->outstanding ? bytes : session->outstanding;
	session->progress_at = exchange->now;
	exchange_round_pump(exchange, session, out);
}

static void on_tick(void *self, msec now, struct outbox *out)
{
	struct exchange *exchange = self;

	advance(exchange, now);
	exchange_backlog_tick(exchange, out);
	if (!queue_is_empty(&exchange->backlog))
		return;   /* a round would fetch the same entries again, and a session may only be waiting for us */
	give_up_stalled(exchange, out);
	if (exchange->due_at <= exchange->now)
		visit_all_due(exchange, out);
	if (exchange->now < exchange->round_at)
		return;
	exchange->round_at = next_round(exchange);
	if (exchange->neighbours.count > 0) {
		size_t at = (size_t)rng_below(&exchange->rng, exchange->neighbours.count);
		struct id peer = exchange->neighbours.slot[at].key;

		visit(exchange, &peer, out);
	}
}

static msec on_deadline(const void *self)
{
	const struct exchange *exchange = self;
	msec due = exchange->neighbours.count > 0 ? msec_min(exchange->round_at, exchange->due_at) : MSEC_NEVER;

	TABLE_EACH (const struct exchange_session, session, &exchange->sessions)
		if (exchange_round_is_under_way(session))
			due = msec_min(due, session->progress_at + paced(exchange, EXCHANGE_STALL));
	return queue_is_empty(&exchange->backlog) ? due : exchange->backlog_at;
}

static void on_check(const void *self)
{
	const struct exchange *exchange = self;

	ASSERT(!queue_is_empty(&exchange->facts) || exchange->facts.item == NULL);
	ASSERT(!exchange->options.guest || exchange->neighbours.count == 0);
	ASSERT(exchange->options.guest || !exchange->keeps);
	ASSERT(exchange->kept == NULL || session_is_ours(exchange->kept));
	for (size_t i = 0; i < exchange->sessions.count; i++) {
		const struct exchange_session *session = exchange->sessions.slot[i].value;
		const struct exchange_neighbour *neighbour = id_table_get(&exchange->neighbours, &session->link.peer);

		ASSERT(session->link.id == exchange->sessions.slot[i].key);
		ASSERT(!session->is_asked || session_is_ours(session));
		if (session->is_neighbour)
			ASSERT(neighbour != NULL && neighbour->session == session && session->state != SESSION_CLOSING);
		exchange_round_check(session);
	}
	TABLE_EACH (const struct exchange_neighbour, neighbour, &exchange->neighbours)
		if (neighbour->session != NULL)
			ASSERT(number_table_get(&exchange->sessions, neighbour->session->link.id) ==
				neighbour->session);
}

const struct machine_ops exchange_ops = {
	.protocol = PROTOCOL_CATALOG_SYNC,
	.credit_at_once = true,
	.linked = on_linked,
	.unlinked = on_unlinked,
	.receive = on_receive,
	.sent = on_sent,
	.tick = on_tick,
	.deadline = on_deadline,
	.check = on_check,
};

/* --- for its owner --- */

struct exchange *exchange_new(const struct exchange_options *options, msec now)
{
	struct exchange *exchange = memory_new(sizeof(*exchange));

	ASSERT(now >= 0);
	exchange->options = *options;
	exchange->catalog = options->catalog;
	exchange->now = now;
	rng_init(&exchange->rng, options->seed);
	exchange->round_at = next_round(exchange);
	exchange->due_at = MSEC_NEVER;
	return exchange;
}

void exchange_free(struct exchange *exchange)
{
	struct exchange_fact fact;

	if (exchange == NULL)
		return;
	while (exchange_next_fact(exchange, &fact))
		entry_drop(fact.news);
	for (size_t i = 0; i < exchange->sessions.count; i++)
		session_free(exchange->sessions.slot[i].value);
	exchange_backlog_free(exchange);
	buffer_fini(&exchange->query);
	number_table_fini(&exchange->sessions);
	id_table_free_all(&exchange->neighbours);
	memory_free(exchange);
}

void exchange_neighbour_up(struct exchange *exchange, msec now, const struct id *peer)
{
	struct exchange_neighbour *neighbour;
	bool we_are_smaller = id_compare(&exchange->catalog->self, peer) < 0;

	advance(exchange, now);
	if (exchange->options.guest || id_table_get(&exchange->neighbours, peer) != NULL)
		return;
	neighbour = memory_new(sizeof(*neighbour));
	neighbour->due_at = MSEC_NEVER;
	id_table_put(&exchange->neighbours, peer, neighbour);
	if (exchange->is_eager && exchange->counters.completed == 0 && exchange->neighbours.count == 1)
		set_due(exchange, neighbour, exchange->now);
	else if (exchange->pace == EXCHANGE_PACE_OVERLOADED && exchange->counters.completed > 0)
		exchange_hurry(exchange, now);
	else
		set_due(exchange, neighbour, exchange->now + (we_are_smaller ? EXCHANGE_FIRST : EXCHANGE_SECOND));
}

void exchange_neighbour_down(struct exchange *exchange, const struct id *peer, struct outbox *out)
{
	struct exchange_neighbour *neighbour = id_table_get(&exchange->neighbours, peer);
	struct id gone = *peer;
	struct exchange_session *session;

	if (neighbour == NULL)
		return;
	session = neighbour->session;
	if (session != NULL) {
		forget_neighbour_session(exchange, session);
		/* A round under way may still bring something. It ends, or stalls, by itself. */
		if (session->state == SESSION_IDLE)
			exchange_session_close(exchange, session, OK, out);
	}
	memory_free(id_table_remove(&exchange->neighbours, &gone));
}

void exchange_start_early(struct exchange *exchange)
{
	exchange->is_eager = true;
}

void exchange_hurry(struct exchange *exchange, msec now)
{
	advance(exchange, now);
	/* Under overload most news is late, and rounds with every neighbour would take the remaining CPU time. */
	if (exchange->pace == EXCHANGE_PACE_OVERLOADED) {
		exchange->round_at = msec_min(exchange->round_at, exchange->now + paced(exchange, EXCHANGE_AGAIN));
		return;
	}
	for (size_t i = 0; i < exchange->neighbours.count; i++)
		set_due(exchange, exchange->neighbours.slot[i].value, exchange->now + EXCHANGE_HURRY);
}

void exchange_set_pace(struct exchange *exchange, msec now, enum exchange_pace pace)
{
	if (pace == exchange->pace)
		return;
	advance(exchange, now);
	exchange->pace = pace;
	exchange->round_at = msec_min(exchange->round_at, next_round(exchange));
}

link_id exchange_with(struct exchange *exchange, msec now, const struct dial *dial, struct outbox *out)
{
	struct exchange_session *session;

	advance(exchange, now);
	session = session_open(exchange, dial, out);
	session->is_asked = true;
	session->may_stay = exchange->keeps;
	return session->link.id;
}

void exchange_keep(struct exchange *exchange)
{
	ASSERT(exchange->options.guest && exchange->query.size == 0);
	exchange->keeps = true;
}

void exchange_set_query(struct exchange *exchange, struct bytes query)
{
	ASSERT(exchange->options.guest && !exchange->keeps && query.size <= EXCERPT_QUERY_MAX);
	buffer_assign(&exchange->query, query);
}

struct bytes exchange_query(const struct exchange *exchange)
{
	return buffer_bytes(&exchange->query);
}

void exchange_watch(struct exchange *exchange, struct exchange_watcher watcher)
{
	ASSERT(exchange->options.guest);
	exchange->watcher = watcher;
}

bool exchange_again(struct exchange *exchange, msec now, struct outbox *out)
{
	struct exchange_session *session = exchange->kept;

	advance(exchange, now);
	if (session == NULL || session->state != SESSION_IDLE)
		return false;
	session->is_asked = true;
	exchange_round_begin(exchange, session, out);
	return true;
}

link_id exchange_kept(const struct exchange *exchange)
{
	return exchange->kept != NULL ? exchange->kept->link.id : 0;
}

bool exchange_next_fact(struct exchange *exchange, struct exchange_fact *fact)
{
	if (!queue_take(&exchange->facts, fact, sizeof(*fact)))
		return false;
	/* One message may have brought a whole catalog, but most bring nothing: the memory is not kept. */
	if (queue_is_empty(&exchange->facts))
		queue_fini(&exchange->facts);
	return true;
}

struct exchange_counters exchange_count(const struct exchange *exchange)
{
	return exchange->counters;
}
