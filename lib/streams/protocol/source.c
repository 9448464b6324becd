/*
 * source.c - one producer peer of one consumer.
 *
 *                       linked                PLACED               END                acknowledged
 *      CONNECTING --------------> SUBSCRIBING -------> RUNNING ----------> ENDING ------------------> ENDED
 *          ^  \                        |                  |    204 Graceful   \                         ^
 *          |   \___ unlinked __________|__________________|____________________\_ unlinked _____________|
 *          |              v
 *          +--- due --- WAITING                  any of them but ENDING and ENDED, not listed: ABSENT or forgotten
 *
 * A producer without a place answers the request with QUEUED: the source waits in line, without a limit of its own, until
 * PLACED comes or the link goes.
 *
 * Sequence. `next` is the sequence number of the record that we expect. Records that our criteria exclude count as received. A
 * larger number is a gap and is reported. `next` is remembered over a lost link and over an absence from the catalog, because
 * records that were written meanwhile are missed, whoever's fault it is. Within a link, a smaller number would be a duplicate,
 * which no honest producer sends. PLACED names the run of the producer. Within a run it continues at `next`, so nothing is
 * missed unless we were away too long.
 *
 * Back-off. The wait grows with every attempt, and is reset only when a subscription outlived it: a producer that
 * accepts and drops at once is tried as rarely as one that refuses.
 */
#include "streams/protocol/source.h"

#include "core/base/backoff.h"
#include "core/base/check.h"
#include "core/base/memory.h"

#define RETRY_JITTER 20          /* percent */
#define ABSENT_MAX 256           /* producers that crash and never come back must not add up */

static const struct backoff retry_backoff = {.min = CONSUMER_RETRY_MIN, .max = CONSUMER_RETRY_MAX, .growth_percent = 50};

static struct streams *streams_of(const struct source *source)
{
	return source->consumer->streams;
}

static void log_event_of(const struct source *source, msec now, const char *event, uint64_t records,
	enum error reason)
{
	streams_log(streams_of(source), LOG_INFO, now,
		&(struct streams_event){event, &source->consumer->options.stream, &source->peer, reason, records});
}

struct streams_fact *source_put_fact(struct source *source, enum streams_fact_kind kind)
{
	struct streams_fact *fact = facts_put(&streams_of(source)->facts, kind);

	ASSERT(source->link != NULL);
	fact->consumer = source->consumer;
	fact->peer = source->peer;
	fact->replica = source->leader;
	fact->run = source->leaders != NULL ? source->read->run : 0;
	fact->link = source->link->id;
	fact->certificate = source->link->certificate;
	fact->about = source->about;
	return fact;
}

void source_put_gap(struct source *source, msec now, struct range missed)
{
	struct streams_fact *fact;

	ASSERT(missed.end > missed.first);
	source->missed += missed.end - missed.first;
	log_event_of(source, now, "gap", missed.end - missed.first, OK);
	fact = source_put_fact(source, CONSUMER_GAP);
	fact->sequence = missed.first;
	fact->count = missed.end - missed.first;
}

/* From now on, the owner's results are only stored. */
static void end_subscription(struct source *source)
{
	source->reading = NULL;
	source->has_session = false;
	dedup_log_detach(&source->read->dedup);
	stamp_drop(&source->stamp);
	source->about = (struct stream_about){.end = 0};
	source->policy = (struct retry_policy){.attempts = 0};
	source->is_on_hold = false;
	blob_drop(source->refusal);
	source->refusal = NULL;
	stream_timer_set(streams_of(source), &source->timer, MSEC_NEVER);
}

/* Detaches the source from its link: the link is gone, or the caller closes it now. */
static void let_go(struct source *source)
{
	if (source->link != NULL) {
		ASSERT(source->link->source == source);
		source->link->source = NULL;
		source->link = NULL;
	}
	end_subscription(source);
}

static void close_link(struct source *source, enum error reason, struct outbox *out)
{
	struct stream_link *link = source->link;

	let_go(source);
	if (link != NULL)
		streams_close_link(streams_of(source), link, reason, out);
}

/* These reasons will not go away in a moment, and asking again soon would only cost the producer. */
static bool is_refusal(enum error reason)
{
	return reason == ERROR_NOT_ALLOWED || reason == ERROR_OLDER_RELEASE || reason == ERROR_NO_CAPACITY || reason == ERROR_MALFORMED ||
		reason == ERROR_FRAME_TOO_LARGE || reason == ERROR_NO_PERMISSION || reason == ERROR_GROUP_NOT_FOUND;
}

bool source_was_refused(const struct source *source)
{
	enum error reason = source->last_loss;

	return source->failed && (is_refusal(reason) || reason == ERROR_REFUSED || reason == ERROR_STREAM_NOT_FOUND);
}

static void wait_for_retry(struct source *source, msec now, enum error reason)
{
	struct streams *streams = streams_of(source);

	if (is_refusal(reason) && source->retry < CONSUMER_RETRY_REFUSED)
		source->retry = CONSUMER_RETRY_REFUSED;
	source->state = SOURCE_WAITING;
	stream_timer_set(streams, &source->timer, now + rng_jitter(&streams->rng, source->retry, RETRY_JITTER));
	source->retry = backoff_next(&retry_backoff, source->retry);
}

/* A link is lost that did not see its end. It is still attached, so that the fact can name it. */
static void put_lost(struct source *source, msec now, enum error reason)
{
	struct streams_fact *fact = source_put_fact(source, CONSUMER_LOST);

	fact->reason = source->last_loss = reason;
	fact->was_there = source->state != SOURCE_CONNECTING;
	if (reason == ERROR_NOT_ALLOWED && source->refusal != NULL) {
		fact->message = blob_keep(source->refusal);
		fact->lack = source->lack;
	}
	fact->retry_failed = source->failed = source->state != SOURCE_RUNNING;
	log_event_of(source, now, source->state == SOURCE_RUNNING ? "source-lost" : "source-failed", 0, reason);
}

/* What follows when a link was lost and the peer is still listed. */
static void recover(struct source *source, msec now, bool was_running, enum error reason)
{
	ASSERT(source->link == NULL);
	if (was_running && now - source->started >= source->retry)
		source->retry = CONSUMER_RETRY_MIN;
	if (reason == ERROR_GRACEFUL && !source->renewed) {
		/* The producer said that it leaves. A reconnect would only find nobody until the catalog knows that, too. */
		source->state = SOURCE_ENDED;
		/* If it stays listed, it only closed an unused connection after it had disconnected us. */
		source->was_cut_off = was_running;
		if (source->was_cut_off)
			stream_timer_set(streams_of(source), &source->timer, now + CONSUMER_REJOIN_EVERY);
		source->knows_next = false;
	} else {
		wait_for_retry(source, now, reason);
	}
}

static void become_absent(struct source *source)
{
	struct consumer *consumer = source->consumer;

	let_go(source);
	source->state = SOURCE_ABSENT;
	list_append(&consumer->absent, &source->absent);
	if (++consumer->absent_count > ABSENT_MAX)
		source_drop(LIST_OF(consumer->absent.next, struct source, absent));
}

/* The peer is not listed any more: all that we keep is which record would come next. */
static void forget(struct source *source)
{
	source->listing = LISTING_PRESENT;
	if (source->knows_next)
		become_absent(source);
	else
		source_drop(source);
}

/* The producer has ended, and is thought to have crashed. If it comes back, it still has ended. */
static void remember_end(struct source *source)
{
	source->listing = LISTING_PRESENT;
	source->knows_next = false;
	source->end_seen = true;
	become_absent(source);
}

/* The source has ended and has no link, and its producer is still listed. */
static void rest_after_end(struct source *source, msec now)
{
	struct streams *streams = streams_of(source);

	source->state = SOURCE_ENDED;
	if (source->end.step == END_DUE) {
		stream_timer_set(streams, &source->timer, now + rng_jitter(&streams->rng, source->retry, RETRY_JITTER));
		source->retry = backoff_next(&retry_backoff, source->retry);
	} else if (source->consumer->options.rejoins && stream_run_is_persistent(source->read->run)) {
		stream_timer_set(streams, &source->timer, now + rng_jitter(&streams->rng, CONSUMER_REJOIN_EVERY, RETRY_JITTER));
	}
}

static void after_loss(struct source *source, msec now, bool was_running, enum error reason)
{
	if (source->leaders != NULL)
		source_lose_leader(source, now, was_running, is_refusal(reason));
	else if (source->listing != LISTING_PRESENT)
		forget(source);
	else
		recover(source, now, was_running, reason);
}

/* We end the link because of what the peer did on it, or did not do. */
void source_give_up(struct source *source, msec now, enum error reason, struct outbox *out)
{
	bool was_running = source->state == SOURCE_RUNNING;

	put_lost(source, now, reason);
	close_link(source, reason, out);
	after_loss(source, now, was_running, reason);
}

struct source *source_new(struct consumer *consumer, const struct id *peer)
{
	struct source *source = memory_new(sizeof(*source));

	source->consumer = consumer;
	source->peer = *peer;
	source->state = SOURCE_WAITING;
	source->timer.kind = TIMER_SOURCE;
	source->retry = CONSUMER_RETRY_MIN;
	list_init(&source->absent);
	id_table_put(&consumer->sources, peer, source);
	source->read = read_state_acquire(&consumer->reads, peer, source);
	source->next = source->read->next;
	return source;
}

void source_drop(struct source *source)
{
	void *removed = id_table_remove(&source->consumer->sources, &source->peer);

	ASSERT(removed == source);
	if (source->state == SOURCE_ABSENT)
		source->consumer->absent_count--;
	list_remove(&source->absent);
	let_go(source);
	read_state_release(&source->consumer->reads, source->read);
	if (source->leaders != NULL)
		id_table_free_all(source->leaders);
	memory_free(source->leaders);
	memory_free(source);
}

static bool wants_records(const struct source *source)
{
	return !source->read->is_complete && !source->consumer->is_stopped;
}

static void open_link(struct source *source, struct outbox *out)
{
	struct dial dial = {.peer = source->leaders != NULL ? source->leader : source->peer};   /* the driver knows the addresses */

	source->link = streams_add_link(streams_of(source), outbox_connect(out, &dial), &dial.peer, LINK_SOURCE);
	source->link->source = source;
}

void source_connect(struct source *source, msec now, struct outbox *out)
{
	ASSERT(now >= 0);
	ASSERT(source->link == NULL);
	if (source->state == SOURCE_ABSENT)
		source->consumer->absent_count--;
	list_remove(&source->absent);
	stream_timer_set(streams_of(source), &source->timer, MSEC_NEVER);
	source->renewed = source->was_cut_off = false;
	source->end = (struct source_end){.step = END_CONFIRMED};
	if (!wants_records(source)) {
		source->state = SOURCE_ENDED;
		return;
	}
	if (source->leaders != NULL && !source_choose_leader(source, now))
		return;
	source->state = SOURCE_CONNECTING;
	open_link(source, out);
}

void source_peer_restarted(struct source *source, msec now, struct outbox *out)
{
	ASSERT(source->state != SOURCE_ABSENT);   /* for that, there is source_found */
	switch (source->state) {
	case SOURCE_CONNECTING:
	case SOURCE_SUBSCRIBING:
	case SOURCE_QUEUED:
	case SOURCE_RUNNING:
		source->listing = LISTING_PRESENT;
		source->renewed = true;
		break;   /* the link goes to the new incarnation already, or is about to be lost with the old one */
	case SOURCE_ENDING:
	case SOURCE_ENDED:
		source->listing = LISTING_PRESENT;
		if (source->read->is_complete)
			break;
		close_link(source, ERROR_CANCELLED, out);
		source->retry = CONSUMER_RETRY_MIN;
		source_connect(source, now, out);
		break;
	case SOURCE_WAITING:
		/*
		 * `next` stays: the news may be late, and `next` may already count the new incarnation's records. A false gap
		 * is better than a silent one.
		 */
		source->retry = CONSUMER_RETRY_MIN;
		source_connect(source, now, out);
		break;
	case SOURCE_ABSENT:
		break;
	}
}

void source_found(struct source *source, msec now, struct outbox *out)
{
	enum source_listing was = source->listing;

	source->listing = LISTING_PRESENT;
	if (source->state != SOURCE_ABSENT) {
		/* It was doubted, or had left, so this may be a new incarnation. An end stands if its producer was only doubted. */
		if (was == LISTING_GONE ||
			(was == LISTING_SUSPECTED && source->state != SOURCE_ENDING && source->state != SOURCE_ENDED))
			source_peer_restarted(source, now, out);
		return;
	}
	if (!source->end_seen) {
		source_connect(source, now, out);
		return;
	}
	source->consumer->absent_count--;
	list_remove(&source->absent);
	source->end_seen = false;
	rest_after_end(source, now);
}

void source_forget_end(struct source *source)
{
	if (source->end_seen)
		source_drop(source);
	else if (source->listing == LISTING_SUSPECTED)
		source->listing = LISTING_GONE;
}

static void unlist(struct source *source, msec now, enum error reason, struct outbox *out)
{
	if (source->state == SOURCE_ABSENT) {
		source_forget_end(source);
		return;
	}
	if (source->link != NULL && (source->state == SOURCE_ENDING || source->state == SOURCE_ENDED)) {
		source->listing = LISTING_GONE;   /* the acknowledgement still has to get through; source_unlinked drops the source */
		return;
	}
	if (source->state == SOURCE_RUNNING || source->state == SOURCE_SUBSCRIBING || source->state == SOURCE_QUEUED)
		put_lost(source, now, reason);
	close_link(source, ERROR_CANCELLED, out);
	forget(source);
}

void source_leave(struct source *source, msec now, struct outbox *out)
{
	unlist(source, now, ERROR_CANCELLED, out);
}

void source_suspect(struct source *source, msec now, struct outbox *out)
{
	/* The link knows better than any rumour: while data comes, or may come after a pause, we do not give up. */
	bool has_ended = source->state == SOURCE_ENDING || source->state == SOURCE_ENDED;

	if (has_ended && source->link == NULL)
		remember_end(source);
	else if (has_ended || source->state == SOURCE_RUNNING)
		source->listing = LISTING_SUSPECTED;
	else
		unlist(source, now, ERROR_IDLE, out); /* it may only have stalled */
}

static void abandon_end(struct source *source, msec now, struct outbox *out)
{
	close_link(source, ERROR_CANCELLED, out);
	source_unlinked(source, now, ERROR_CANCELLED);
}

void source_linked(struct source *source, msec now, struct outbox *out)
{
	if (source_is_repeating_end(source)) {
		source_send_request(source, now, out);
		return;
	}
	ASSERT(source->state == SOURCE_CONNECTING);
	source->state = SOURCE_SUBSCRIBING;
	if (source->leaders != NULL)
		source->consumer->replication = REPLICATION_PERMITTED;
	source_send_request(source, now, out);
	stream_timer_set(streams_of(source), &source->timer, msec_after(now, STREAM_HANDSHAKE_MAX));
}

void source_refuse(struct source *source, msec now, struct outbox *out)
{
	if (source_is_repeating_end(source))
		abandon_end(source, now, out);
	else
		source_give_up(source, now, ERROR_NO_PERMISSION, out);
}

void source_unlinked(struct source *source, msec now, enum error reason)
{
	bool was_running = source->state == SOURCE_RUNNING;

	/* After END the owner is not told how the link ends: everything was received. */
	if (source->state == SOURCE_ENDING || source->state == SOURCE_ENDED) {
		source_end_unlinked(source, reason);
		let_go(source);
		source->state = SOURCE_ENDED;
		if (source->listing == LISTING_SUSPECTED)
			remember_end(source);
		else if (source->listing == LISTING_GONE)
			source_drop(source);
		else
			rest_after_end(source, now);
		return;
	}
	/* If we stall before we subscribe, the producer closes the unused connection in the same way as when it leaves. */
	bool is_unanswered = source->state == SOURCE_CONNECTING || source->state == SOURCE_SUBSCRIBING;
	if (reason == OK || (reason == ERROR_GRACEFUL && is_unanswered && source->leaders == NULL))
		reason = ERROR_UNEXPECTED_CLOSE;
	put_lost(source, now, reason);
	let_go(source);
	after_loss(source, now, was_running, reason);
}

void source_tick(struct source *source, msec now, struct outbox *out)
{
	if (source->state == SOURCE_RUNNING) {
		source_lease_renew(source, now, out);
		return;
	}
	ASSERT(source->state == SOURCE_WAITING || source->state == SOURCE_SUBSCRIBING || source->state == SOURCE_ENDED);
	if (source->end.step == END_DUE) {
		stream_timer_set(streams_of(source), &source->timer, MSEC_NEVER);
		open_link(source, out);
		return;
	}
	if (source->state == SOURCE_ENDED && source->was_cut_off)
		source->knows_next = true;
	if (source->state != SOURCE_SUBSCRIBING)
		source_connect(source, now, out);
	else
		source_give_up(source, now, ERROR_NO_ANSWER, out);
}

void source_finish(struct source *source)
{
	end_subscription(source);
	source->state = SOURCE_ENDED;
}

static enum error take_queued(struct source *source, msec now)
{
	if (source->state != SOURCE_SUBSCRIBING)
		return ERROR_MALFORMED;
	stream_timer_set(streams_of(source), &source->timer, MSEC_NEVER);
	source->state = SOURCE_QUEUED;
	log_event_of(source, now, "source-queued", 0, OK);
	source_put_fact(source, CONSUMER_QUEUED);
	return OK;
}

/* The producer closes the link next; this message only says why. */
static enum error take_refused(struct source *source, const struct arrival *arrival)
{
	if ((source->state != SOURCE_SUBSCRIBING && source->state != SOURCE_QUEUED) || source->refusal != NULL)
		return ERROR_MALFORMED;
	source->refusal = blob_keep(arrival->blob);
	source->lack = arrival->message->lack;
	return OK;
}

static enum error take_session(struct source *source, const struct stream_message *message)
{
	if ((source->state != SOURCE_SUBSCRIBING && source->state != SOURCE_QUEUED) || source->has_session)
		return ERROR_MALFORMED;
	source->session = message->session;
	source->has_session = true;
	return OK;
}

/*
 * Offsets continue within a run, and from one run to the next if the producer has a data directory. A plain consumer detects a
 * restored copy by itself: the run is not a later one, or it starts below the offset that was requested.
 */
static enum read_succession succession_of(const struct source *source, const struct stream_message *placed)
{
	uint64_t run = source->read->run;
	bool is_durable = stream_run_is_persistent(run) && stream_run_is_persistent(placed->run);

	if (is_durable && source->session.is_restored)
		return READ_RESTORED;
	if (source->consumer->options.room > 0)
		return is_durable || placed->run == run ? READ_CONTINUED : READ_UNRELATED;
	if (placed->run == run)
		return source->knows_next || is_durable ? READ_CONTINUED : READ_UNRELATED;
	if (!is_durable)
		return READ_UNRELATED;
	return placed->run >> 32 > run >> 32 && placed->sequence >= source->next ? READ_CONTINUED : READ_RESTORED;
}

static void start_reading(struct source *source, const struct stream_message *placed, enum read_succession succession)
{
	const struct consumer_options *options = &source->consumer->options;
	struct read_start start = {.link = source->link->id, .succession = succession, .run = placed->run,
		.first = options->room > 0 ? 0 : placed->sequence, .epoch = source->session.epoch, .limit = source->session.limit,
		.runs_commands = options->runs_commands};

	source->reading = read_state_start(&source->consumer->reads, source->read, &start);
	/* In an ordered group, a repeat must run again, because another member may have repeated its predecessor. */
	if (options->room > 0)
		dedup_log_attach(&source->read->dedup, start.link, !options->answers && !source_is_ordered(source));
}

void source_advance(struct source *source, uint64_t next)
{
	source->next = next;
	if (next > source->read->next)
		source->read->next = next;
	if (source->consumer->options.room == 0)
		source->reading->end = next;
}

/* A group member's position in PLACED and NEXT only measures gaps; it is not an offset that it has received. */
static void move_to(struct source *source, uint64_t next)
{
	if (source->consumer->options.room > 0)
		source->next = next;
	else
		source_advance(source, next);
}

static void take_limit(struct source *source, msec now, uint64_t offset, struct outbox *out)
{
	source->read->limit = offset < INT64_MAX ? offset : INT64_MAX;
	close_link(source, ERROR_CANCELLED, out);
	source_connect(source, now, out);
}

static enum error take_placed(struct source *source, msec now, const struct stream_message *message, struct outbox *out)
{
	bool is_crew = source->consumer->options.room > 0;
	enum read_succession succession = succession_of(source, message);
	bool is_same = !is_crew && succession == READ_CONTINUED;
	struct streams_fact *fact;

	if ((source->state != SOURCE_SUBSCRIBING && source->state != SOURCE_QUEUED) || source->refusal != NULL)
		return ERROR_MALFORMED;
	if (!source->has_session || (is_same && message->sequence < source->next))
		return ERROR_MALFORMED;
	if (source_seeks_limit(source)) {
		take_limit(source, now, message->sequence, out);
		return OK;
	}
	stream_timer_set(streams_of(source), &source->timer, MSEC_NEVER);
	/* A new subscription has a new sum. Only `next` goes on from one to the next. */
	source->state = SOURCE_RUNNING;
	source->failed = false;
	source->started = now;
	stream_tally_init(&source->tally);
	log_event_of(source, now, "source-started", 0, OK);
	fact = source_put_fact(source, CONSUMER_SUBSCRIBED);
	fact->sequence = is_crew ? 0 : message->sequence;
	fact->run = message->run;
	fact->count = message->sequence; /* for a group member: the end of the stream */
	fact->again = source->again = message->again;
	fact->resumes = is_same;
	fact->before = source->before;
	fact->is_older = succession == READ_RESTORED;
	source->before = source->link->id;
	start_reading(source, message, succession);
	if (is_same && message->sequence > source->next)
		source_put_gap(source, now, (struct range){source->next, message->sequence});
	source->knows_next = true;
	move_to(source, message->sequence);
	/* The producer does not repeat this offset when a plain consumer resumes. */
	if (!is_crew && message->again > source->read->marked_end)
		source->read->marked_end = message->again;
	/* The last acknowledgement may have been lost with its link, or made while there was none. */
	if (is_same && source->read->acknowledged > source->read->first)
		outbox_send(out, source->link->id, stream_wire_taken(source->read->acknowledged));
	source_lease_begin(source, now, out);
	source->carried_links = UINT64_MAX;
	source_report_carried(source, out);
	return OK;
}

bool source_check_gap(struct source *source, msec now, const struct stream_message *message)
{
	uint64_t from = message->sequence - message->skipped;

	if (from < source->next)
		return false;
	if (from > source->next)
		source_put_gap(source, now, (struct range){source->next, from});
	return true;
}

static enum error take_next(struct source *source, msec now, const struct stream_message *message)
{
	if (source->state != SOURCE_RUNNING || !source_check_gap(source, now, message))
		return ERROR_MALFORMED;
	move_to(source, message->sequence);
	return OK;
}

static enum error take_stamp(struct source *source, const struct stream_message *message)
{
	if (source->state != SOURCE_RUNNING || !source->consumer->options.wants_stamps)
		return ERROR_MALFORMED;
	stamp_drop(&source->stamp);
	source->stamp.produced = message->produced;
	source->stamp.stored = message->stored;
	source->stamp.again = message->is_marked;
	source->stamp.origin = message->origin.size > 0 ? blob_copy(message->origin) : NULL;
	return OK;
}

static enum error take_oversized(struct source *source, const struct stream_message *message)
{
	if (source->state != SOURCE_RUNNING)
		return ERROR_MALFORMED;
	struct streams_fact *fact = source_put_fact(source, CONSUMER_OVERSIZED);
	fact->sequence = message->sequence;
	fact->size = message->size;
	return OK;
}

static enum error take_damaged(struct source *source, const struct stream_message *message)
{
	if (source->state != SOURCE_RUNNING || source->leaders == NULL)
		return ERROR_MALFORMED;
	struct streams_fact *fact = source_put_fact(source, CONSUMER_DAMAGED);
	fact->sequence = message->sequence;
	fact->count = message->count;
	return OK;
}

static enum error take_end(struct source *source, msec now, const struct stream_message *message)
{
	struct streams_fact *fact;

	if (source->state != SOURCE_RUNNING)
		return ERROR_MALFORMED;
	source->state = SOURCE_ENDING;
	stream_timer_set(streams_of(source), &source->timer, MSEC_NEVER);
	source->retry = CONSUMER_RETRY_MIN;
	source_end_begin(source);
	source->knows_next = false;   /* whatever follows is counted anew */
	source->read->is_complete = source->consumer->options.to.kind != LIMIT_NONE;
	source->verified = stream_tally_matches(&source->tally, &message->sum);
	log_event_of(source, now, source->verified ? "source-ended" : "source-ended-unverified",
		source->tally.count, OK);
	fact = source_put_fact(source, CONSUMER_ENDED);
	fact->verified = source->verified;
	fact->count = source->tally.count;
	if (message->sum.bytes == source->tally.bytes && message->sum.count > source->tally.count)
		fact->missed = message->sum.count - source->tally.count;
	return OK;
}

/* A producer that has restarted has no use for the repeated END_ACK, and treats the request as a new subscription. */
static enum error take_repeated(struct source *source, msec now, const struct stream_message *message, struct outbox *out)
{
	if (message->kind != STREAM_PLACED || source->end.step != END_DUE || message->run == source->read->run)
		return source_end_receive(source, message, out);
	if (!wants_records(source)) {
		abandon_end(source, now, out);
		return OK;
	}
	source->end = (struct source_end){.step = END_CONFIRMED};
	source->listing = LISTING_PRESENT;
	source->state = SOURCE_SUBSCRIBING;
	stream_timer_set(streams_of(source), &source->timer, msec_after(now, STREAM_HANDSHAKE_MAX));
	return take_placed(source, now, message, out);
}

static void take_about(struct source *source, const struct stream_about *about)
{
	bool has_input_ended = about->forms.done != source->about.forms.done;

	source->about = *about;
	if (has_input_ended && source->consumer->options.forwarding != FORWARDS_NOTHING)
		source_put_fact(source, CONSUMER_INPUT_ENDED);
}

/* Returns false unless the message only describes the stream or the group, which it may do in any state. */
static bool take_description(struct source *source, const struct stream_message *message)
{
	if (message->kind == STREAM_ABOUT && source->consumer->options.wants_about)
		take_about(source, &message->about);
	else if (message->kind == STREAM_FIELDS && source->consumer->options.wants_about)
		field_survey_merge(&source->consumer->survey, message->survey);
	else if (message->kind == STREAM_POLICY && source->consumer->options.room > 0)
		source->policy = message->policy;
	else if (message->kind == STREAM_HOLD && source->consumer->options.room > 0)
		source->is_on_hold = message->is_on_hold;
	else if (message->kind == STREAM_IDLE)
		source->lease.reason = message->reason;
	else
		return false;
	return true;
}

enum error source_receive(struct source *source, msec now, const struct arrival *arrival, struct outbox *out)
{
	if (take_description(source, arrival->message))
		return OK;
	if (source_is_repeating_end(source))
		return take_repeated(source, now, arrival->message, out);
	switch (arrival->message->kind) {
	case STREAM_PLACED:
		return take_placed(source, now, arrival->message, out);
	case STREAM_QUEUED:
		return take_queued(source, now);
	case STREAM_REFUSED:
		return take_refused(source, arrival);
	case STREAM_NEXT:
		return take_next(source, now, arrival->message);
	case STREAM_GIVEN:
	case STREAM_BATCH:
	case STREAM_PICKED:
		return source_receive_records(source, now, arrival, out);
	case STREAM_COMPRESSED:
		return source_receive_compressed(source, now, arrival->message, out);
	case STREAM_SESSION:
		return take_session(source, arrival->message);
	case STREAM_STAMP:
	case STREAM_STORED:
		return take_stamp(source, arrival->message);
	case STREAM_OVERSIZED:
		return take_oversized(source, arrival->message);
	case STREAM_DAMAGED:
		return take_damaged(source, arrival->message);
	case STREAM_LEASE:
		return source_lease_receive(source, now, &arrival->message->grant);
	case STREAM_END:
		return take_end(source, now, arrival->message);
	case STREAM_SUBSCRIBE:
	case STREAM_STARTED:
	case STREAM_END_ACK:
	case STREAM_LEFT:
	case STREAM_ATTACH:
	case STREAM_JOIN:
	case STREAM_DONE:
	case STREAM_ASK:
	case STREAM_ANSWER:
	case STREAM_SINCE:
	case STREAM_DATE:
	case STREAM_STATUS:
	case STREAM_TAKEN:
	case STREAM_PARTED:
	case STREAM_PEEK:
	case STREAM_OTHERS:
	case STREAM_INTRO:
	case STREAM_EXPOSED:
	case STREAM_MODE:
	case STREAM_RENEW:
	case STREAM_DESCRIBE:
	case STREAM_SPARE:
	case STREAM_GROW:
	case STREAM_WORK:
	case STREAM_POLICY:
	case STREAM_FAILED:
	case STREAM_CARRIES:
	case STREAM_HOLD:
	case STREAM_IDLE:
	case STREAM_POSTPONE:
	case STREAM_ABOUT:
	case STREAM_FIELDS:
		break;
	}
	return ERROR_MALFORMED;
}
