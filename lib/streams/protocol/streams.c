/*
 * streams.c - the machine: finds out whose link an event is about, and passes the event on.
 *
 *      linked, unlinked, receive, sent  ->  by link id  ->  subscription | source
 *      tick                             ->  by deadline ->  guest | subscription | source | what a peer is allowed
 *
 * A link that a peer opened is a guest until its first message says what the peer wants. Everything that a stranger can do
 * wrong before that ends here: no SUBSCRIBE in time, another message, an unknown stream, criteria that we cannot
 * apply (to send everything instead would be silently wrong).
 *
 * Credit. Control messages are small and used up at once, so they are credited here. A batch is credited when its
 * reader is done with it (consumer_consumed). Hence credit_at_once = false.
 */
#include "streams/protocol/streams_internal.h"

#include "mesh/access/host_certificate.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "streams/protocol/source.h"
#include "core/wire/protocol.h"

#include <stdio.h>
#include <string.h>

#define NAME "streams"

/* ---- timers ---- */

void stream_timer_set(struct streams *streams, struct stream_timer *timer, msec due)
{
	ASSERT(due >= 0);
	if (due == MSEC_NEVER)
		heap_remove(&streams->timers, &timer->node);
	else
		heap_set(&streams->timers, &timer->node, (uint64_t)due);
}

bool stream_timer_is_set(const struct stream_timer *timer)
{
	return timer->node.place != 0;
}

/* ---- links ---- */

struct stream_link *streams_add_link(struct streams *streams, link_id id, const struct id *peer, enum link_role role)
{
	struct stream_link *link = memory_new(sizeof(*link));

	ASSERT(number_table_get(&streams->links, id) == NULL);
	link->id = id;
	link->peer = *peer;
	link->role = role;
	link->timer.kind = TIMER_LINK;
	list_init(&link->place);
	number_table_put(&streams->links, id, link);
	return link;
}

static void stop_holding(struct stream_link *link)
{
	if (!link->is_held)
		return;
	link->is_held = false;
	criteria_free(link->wish.criteria);
	link->wish.criteria = NULL;
}

void streams_close_link(struct streams *streams, struct stream_link *link, enum error reason, struct outbox *out)
{
	ASSERT(link->role != LINK_CLOSED);
	stop_holding(link);
	if (link->seeks != NULL)
		producer_stop_seeking(link);
	stream_timer_set(streams, &link->timer, MSEC_NEVER);
	link->role = LINK_CLOSED;
	outbox_close(out, link->id, reason);
}

void streams_refuse_link(struct streams *streams, msec now, struct stream_link *link, const struct peer_lack *lack,
	struct outbox *out)
{
	struct blob *refused = stream_wire_refused(lack);

	/* Closing with a reason overtakes what was sent, so we close when REFUSED is acknowledged. */
	link->role = LINK_REFUSED;
	link->early += blob_size(refused);
	stream_timer_set(streams, &link->timer, msec_after(now, STREAM_REFUSAL_MAX));
	outbox_send(out, link->id, refused);
}

void streams_log(const struct streams *streams, enum log_level level, msec now, const struct streams_event *event)
{
	char stream[ID_SHORT_SIZE], peer[ID_SHORT_SIZE], records[32] = "";

	if (!log_wants(streams->log, level))
		return;
	id_format_short(event->stream, stream);
	id_format_short(event->peer, peer);
	if (event->records > 0)
		snprintf(records, sizeof(records), " records=%ju", (uintmax_t)event->records);
	log_event(streams->log, level, now, NAME, "%s stream=%s peer=%s%s%s%s", event->event, stream, peer, records,
		event->reason == OK ? "" : " reason=", event->reason == OK ? "" : error_name(event->reason));
}

static struct stream_link *link_of(const struct streams *streams, link_id id)
{
	struct stream_link *link = number_table_get(&streams->links, id);

	ASSERT(link != NULL);   /* the driver names a link only between its first event and its last */
	return link;
}

static void refuse(struct streams *streams, msec now, struct stream_link *link,
	const struct streams_event *event, struct outbox *out)
{
	streams_log(streams, LOG_DEBUG, now, event);
	streams_close_link(streams, link, event->reason, out);
}

static void take_intro(struct wish *wish, msec now, const struct stream_intro *intro)
{
	wish->has_intro = true;
	wish->started_at = now - intro->uptime;
	wish->intro = *intro;
	wish->intro.label = bytes_of(NULL, 0);
	ASSERT(intro->label.size < sizeof wish->label);
	if (intro->label.size > 0)
		memcpy(wish->label, intro->label.data, intro->label.size);
}

static void take_work(struct wish *wish, const struct stream_work *work)
{
	wish->has_work = true;
	wish->work = *work;
}

static bool may(const struct stream_link *link, enum access_verb verb, const char *name)
{
	return host_may(link->certificate, verb, &(struct access_target){"stream", name ? name : ""});
}

static enum access_verb verb_of(const struct wish *wish)
{
	return wish->peeks ? ACCESS_PEEK : wish->room > 0 ? ACCESS_WORK : ACCESS_READ;
}

/* Returns false unless the message may precede the request now. */
static bool take_preamble(struct stream_link *link, msec now, const struct stream_message *message)
{
	struct wish *wish = &link->wish;

	if (message->kind == STREAM_SINCE && wish->from.kind == ORIGIN_USUAL)
		wish->from = message->from;
	else if (message->kind == STREAM_DATE && wish->from.kind == ORIGIN_AGE && wish->date == 0)
		wish->date = message->date;
	else if (message->kind == STREAM_INTRO && !wish->has_intro)
		take_intro(wish, now, &message->intro);
	else if (message->kind == STREAM_DESCRIBE && wish->has_intro && !link->wants_about)
		link->wants_about = true;
	else if (message->kind == STREAM_SPARE && wish->has_intro && !wish->spares_spool)
		wish->spares_spool = true;
	else if (message->kind == STREAM_GROW && wish->has_intro)
		wish->room_max = message->room;
	else if (message->kind == STREAM_MODE && wish->has_intro)
		wish->mode = message->mode;
	else if (message->kind == STREAM_WORK && wish->has_intro && !wish->has_work)
		take_work(wish, &message->work);
	else if (message->kind == STREAM_PEEK && wish->has_intro && !wish->peeks)
		wish->peeks = true;
	else
		return false;
	return true;
}

static enum error receive_from_guest(struct streams *streams, msec now, struct stream_link *link,
	const struct stream_message *message, struct outbox *out)
{
	struct producer *producer = id_table_get(&streams->producers, &message->stream);
	struct streams_event refusal = {"guest-refused", &message->stream, &link->peer, OK, 0};
	struct wish wish = link->wish;

	wish.remembers = message->kind == STREAM_ATTACH || message->kind == STREAM_JOIN;
	wish.reader = message->reader;
	wish.name = message->name;
	wish.room = message->room;
	wish.answers = message->answers;
	wish.mode.retry.backoff = wish.work.backoff;
	if (link->seeks != NULL || link->is_held)
		return ERROR_MALFORMED;
	if (take_preamble(link, now, message))
		return OK;
	if (wish.peeks && message->kind != STREAM_ATTACH)
		return ERROR_MALFORMED;
	if (message->kind == STREAM_OTHERS) {
		if (producer != NULL && may(link, ACCESS_READ, producer->options.name))
			roll_call_expect(&producer->roll_call, message->others);
		return OK;
	}
	if ((message->kind != STREAM_SUBSCRIBE || wish.has_intro) && !wish.remembers)
		return ERROR_MALFORMED;
	stream_timer_set(streams, &link->timer, MSEC_NEVER);
	if (producer == NULL)
		refusal.reason = ERROR_STREAM_NOT_FOUND;
	else if (!may(link, verb_of(&wish), producer->options.name))
		refusal.reason = ERROR_NO_PERMISSION;
	else if (producer->options.is_leader)
		refusal.reason = leader_refusal(producer, link, &wish, message->criteria);
	wish.peeks |= producer != NULL && wish.room == 0 &&
		(producer->options.is_leader || (wish.spares_spool && producer->past != NULL && producer->past->is_spool));
	if (refusal.reason == OK && message->criteria.size > 0 && criteria_new(message->criteria, &wish.criteria) != OK)
		refusal.reason = ERROR_NOT_ALLOWED;
	if (refusal.reason != OK && producer != NULL)
		roll_call_answer(&producer->roll_call, &link->peer, NULL);
	if (refusal.reason != OK)
		refuse(streams, now, link, &refusal, out);
	else
		producer_accept(producer, now, link, &wish, out);
	return OK;
}

/* ---- called by the driver ---- */

static void linked(void *self, msec now, const struct link *opened, struct outbox *out)
{
	struct streams *streams = self;
	struct stream_link *link = number_table_get(&streams->links, opened->id);

	if (link == NULL) {
		ASSERT(opened->id % 2 == 1);
		link = streams_add_link(streams, opened->id, &opened->peer, LINK_GUEST);
		link->certificate = opened->certificate;
		link->skills = opened->skills;
		stream_timer_set(streams, &link->timer, msec_after(now, STREAM_HANDSHAKE_MAX));
	} else if (link->role != LINK_CLOSED) {   /* else the consumer changed its mind during the dial */
		ASSERT(link->role == LINK_SOURCE && id_equal(&link->peer, &opened->peer));
		link->certificate = opened->certificate;
		link->skills = opened->skills;
		if (may(link, link->source->leaders != NULL ? ACCESS_SERVE : ACCESS_WRITE, link->source->consumer->options.name))
			source_linked(link->source, now, out);
		else
			source_refuse(link->source, now, out);
	}
}

static void unlinked(void *self, msec now, link_id id, enum error reason, struct outbox *out)
{
	struct streams *streams = self;
	struct stream_link *link = link_of(streams, id);
	bool is_replaced = reason == ERROR_STALE;   /* the same process has connected on another path */

	if (is_replaced)
		reason = ERROR_IDLE;
	/* A link ends well only after END was acknowledged, and then it is ours to close. */
	if (reason == OK && link->role != LINK_SOURCE)
		reason = ERROR_UNEXPECTED_CLOSE;
	if (link->role == LINK_SUBSCRIBER) {
		struct producer *producer = link->subscription->producer;

		producer_depart(producer, now, link->subscription, (struct departure){.reason = reason, .returns = is_replaced});
		producer_admit(producer, now, out);
	} else if (link->role == LINK_WAITING) {
		producer_unqueue(link);
	} else if (link->seeks != NULL) {
		producer_stop_seeking(link);
	} else if (link->role == LINK_SOURCE) {
		source_unlinked(link->source, now, reason);
	}
	stop_holding(link);
	ASSERT(link->subscription == NULL && link->source == NULL);
	stream_timer_set(streams, &link->timer, MSEC_NEVER);
	number_table_remove(&streams->links, id);
	source_drop_deferred(link);
	memory_free(link);
}

enum error streams_handle(struct streams *streams, msec now, struct stream_link *link, const struct arrival *arrival,
	struct outbox *out)
{
	const struct stream_message *message = arrival->message;

	/* Credited before the message may close the link: the driver is asked nothing about a closed link. */
	if (message->kind != STREAM_BATCH && message->kind != STREAM_PICKED && message->kind != STREAM_GIVEN)
		outbox_consumed(out, link->id, blob_size(arrival->blob));
	if (link->role == LINK_WAITING)
		return ERROR_MALFORMED;
	if (link->role == LINK_SUBSCRIBER)
		return subscription_receive(link->subscription, now, message, out);
	if (link->role == LINK_SOURCE)
		return source_receive(link->source, now, arrival, out);
	return receive_from_guest(streams, now, link, message, out);
}

static enum error receive(void *self, msec now, link_id id, struct blob *blob, struct outbox *out)
{
	struct streams *streams = self;
	struct stream_link *link = link_of(streams, id);
	struct stream_message message;
	const struct arrival arrival = {.blob = blob, .message = &message};

	if (link->role == LINK_CLOSED || link->role == LINK_REFUSED)
		return OK;   /* it crossed our close */
	if (stream_wire_decode(blob_bytes(blob), &message) != OK)
		return ERROR_MALFORMED;
	if (link->role == LINK_SOURCE && source_defer(link, &arrival))
		return OK;
	return streams_handle(streams, now, link, &arrival, out);
}

static void sent(void *self, link_id id, size_t bytes, struct outbox *out)
{
	struct streams *streams = self;
	struct stream_link *link = link_of(streams, id);
	size_t early = bytes < link->early ? bytes : link->early;

	/* Acknowledgements come in order, so what was sent before there was a subscription is acknowledged first. */
	link->early -= early;
	if (link->role == LINK_SUBSCRIBER)
		subscription_sent(link->subscription, bytes - early, out);
	else if (link->role == LINK_REFUSED && link->early == 0)
		streams_close_link(streams, link, ERROR_NOT_ALLOWED, out);
}

void streams_set_growth(struct streams *streams, link_id id, size_t bytes)
{
	link_of(streams, id)->growth = bytes;
}

void streams_report_load(struct streams *streams, msec now, link_id id, const struct link_load *load)
{
	struct subscription *subscription = link_of(streams, id)->subscription;

	if (subscription != NULL)
		link_gauge_report(&subscription->outlet.gauge, now, load);
}

static void tick_one(struct streams *streams, msec now, struct stream_timer *timer, struct outbox *out)
{
	struct subscription *subscription;
	struct producer *prober;
	struct stream_link *link;

	switch (timer->kind) {
	case TIMER_LINK:
		link = LIST_OF(timer, struct stream_link, timer);
		prober = link->is_held && link->wish.probe != 0 ? id_table_get(&streams->producers, &link->held_for) : NULL;
		if (prober != NULL)
			producer_resume(prober, now, link, out);
		else if (link->role == LINK_SOURCE)
			source_resume(streams, now, link, out);
		else if (link->role == LINK_GUEST)
			streams_close_link(streams, link, ERROR_TOO_SLOW, out);
		else if (link->role == LINK_REFUSED)
			streams_close_link(streams, link, ERROR_NOT_ALLOWED, out);
		else
			producer_judge_link(link, now, out);
		break;
	case TIMER_SUBSCRIPTION:
		subscription_tick(LIST_OF(timer, struct subscription, timer), now, out);
		break;
	case TIMER_SOURCE:
		source_tick(LIST_OF(timer, struct source, timer), now, out);
		break;
	case TIMER_READER:
		reader_forget(LIST_OF(timer, struct known_reader, timer));
		break;
	case TIMER_PACE:
		subscription = LIST_OF(timer, struct subscription, pace_timer);
		stream_timer_set(streams, timer, MSEC_NEVER);
		permit_resume(subscription, now, out);
		if (subscription->lags)
			producer_catch_up(subscription, now, subscription->unsent, out);
		break;
	case TIMER_CREW:
		crew_tick(LIST_OF(timer, struct crew, timer), now, out);
		break;
	}
}

static void tick(void *self, msec now, struct outbox *out)
{
	struct streams *streams = self;
	struct heap_node *first;

	/* Every tick sets its timer to later or stops it, so this ends. */
	while ((first = heap_first(&streams->timers)) != NULL && first->key <= (uint64_t)now)
		tick_one(streams, now, LIST_OF(first, struct stream_timer, node), out);
}

static msec deadline(const void *self)
{
	const struct heap_node *first = heap_first(&((const struct streams *)self)->timers);

	return first == NULL ? MSEC_NEVER : (msec)first->key;
}

const struct machine_ops streams_ops = {
	.protocol = PROTOCOL_STREAMS,
	.credit_at_once = false,
	.linked = linked,
	.unlinked = unlinked,
	.receive = receive,
	.sent = sent,
	.tick = tick,
	.deadline = deadline,
	.check = streams_check,
};

/* ---- called by the owner ---- */

struct streams *streams_new(const struct streams_options *options, msec now)
{
	struct streams *streams = memory_new(sizeof(*streams));
	uint64_t own;

	ASSERT(now >= 0);
	streams->log = options->log;
	streams->catalog = options->catalog;
	/* Nodes that were given the same seed must not come back to a producer in step. */
	memcpy(&own, options->self.byte, sizeof(own));
	rng_init(&streams->rng, options->seed ^ own);
	rng_init(&streams->keys, ~(options->seed ^ own));
	list_init(&streams->consumers);
	list_init(&streams->permit_queue);
	return streams;
}

void streams_free(struct streams *streams)
{
	if (streams == NULL)
		return;
	/* The owners of links go first: they detach themselves from their links. */
	for (size_t i = 0; i < streams->producers.count; i++)
		producer_drop(streams->producers.slot[i].value);
	while (!list_is_empty(&streams->consumers))
		consumer_drop(LIST_OF(streams->consumers.next, struct consumer, place));
	for (size_t i = 0; i < streams->links.count; i++) {
		stop_holding(streams->links.slot[i].value);
		source_drop_deferred(streams->links.slot[i].value);
	}
	heap_fini(&streams->timers);   /* before the guests whose timers are in it */
	facts_fini(&streams->facts);
	stamp_drop(&streams->lent);
	id_table_fini(&streams->producers);
	number_table_free_all(&streams->links);
	memory_free(streams);
}

struct producer *streams_producer(const struct streams *streams, size_t n)
{
	return n < streams->producers.count ? streams->producers.slot[n].value : NULL;
}

bool streams_next_fact(struct streams *streams, struct streams_fact *fact)
{
	stamp_drop(&streams->lent);
	if (!queue_take(&streams->facts, fact, sizeof(*fact)))
		return false;
	streams->lent = fact->stamp;
	return true;
}

bool streams_has_fact(const struct streams *streams)
{
	return !queue_is_empty(&streams->facts);
}

/* ---- the queue of facts ---- */

/* Flow control bounds the queue: a batch is not credited before the owner has taken and used it. */
struct streams_fact *facts_put(struct queue *facts, enum streams_fact_kind kind)
{
	struct streams_fact *fact = queue_put(facts, sizeof(*fact));

	*fact = (struct streams_fact){.kind = kind};
	return fact;
}

void facts_forget(struct queue *facts, const struct producer *producer, const struct consumer *consumer)
{
	struct streams_fact *fact = facts->item;
	size_t kept = facts->first;

	ASSERT((producer == NULL) != (consumer == NULL));
	for (size_t i = facts->first; i < facts->count; i++) {
		if (producer != NULL ? fact[i].producer == producer : fact[i].consumer == consumer) {
			blob_drop(fact[i].message);
			stamp_drop(&fact[i].stamp);
		} else {
			fact[kept++] = fact[i];
		}
	}
	facts->count = kept;
}

void facts_fini(struct queue *facts)
{
	struct streams_fact fact;

	while (queue_take(facts, &fact, sizeof(fact))) {
		blob_drop(fact.message);
		stamp_drop(&fact.stamp);
	}
	queue_fini(facts);
}
