/* publisher.c - see publisher.h. */
#include "client/publish/publisher.h"

#include "core/base/check.h"
#include "streams/protocol/roll_call.h"

#define PAUSE_AFTER 1000 /* msec from a stop until delivery from the journal pauses, so that acknowledgements can arrive */
#define LINGER_WARNING_AFTER 6000 /* msec after the end of the input; longer than the default linger */

static void notify(const struct publisher *publisher, msec now, enum publisher_event event)
{
	publisher->options.ops->notify(publisher->options.self, now, event);
}

static bool input_is(const struct publisher *publisher, enum publisher_input state)
{
	return publisher->options.ops->input(publisher->options.self) == state;
}

void publisher_init(struct publisher *publisher, msec now, const struct publisher_options *options, struct spool spool)
{
	*publisher = (struct publisher){.options = *options, .spool = spool, .waiting_since = now};
	publisher->input = (struct input_gate){.spool = &publisher->spool, .pace = pace_new(options->rate, now)};
	publisher->has_accepted = options->is_read_ahead;
	publisher->drained_at = publisher->pause_at = publisher->warn_at = publisher->finish_by = MSEC_NEVER;
	producer_gather(spool.producer, spool.journal && options->consumers_min > 1);
}

void publisher_fini(struct publisher *publisher)
{
	struct spool_batch batch;

	while (queue_take(&publisher->rest, &batch, sizeof batch))
		blob_drop(batch.records);
	queue_fini(&publisher->rest);
	spool_fini(&publisher->spool);
}

void publisher_write(struct publisher *publisher, msec now, struct spool_batch batch)
{
	ASSERT(publisher->phase == PUBLISHER_RUNNING);
	input_gate_write(&publisher->input, now, batch);
}

/* ---- phases ---- */

void publisher_on_fact(struct publisher *publisher, msec now, const struct streams_fact *fact)
{
	if (publisher->phase != PUBLISHER_CLOSED)
		spool_on_fact(&publisher->spool, now, fact);
	if (fact->kind == PRODUCER_SUBSCRIBED)
		publisher->was_found = true;
	if (fact->kind == PRODUCER_END_SOUGHT)
		notify(publisher, now, PUBLISHER_NEEDS_TURN); /* the scan of the inbox may have found new records */
}

void publisher_fail(struct publisher *publisher, msec now, enum publisher_cause cause)
{
	ASSERT(publisher->phase != PUBLISHER_CLOSED && cause != PUBLISHER_DONE);
	if (publisher->phase >= PUBLISHER_BROKEN)
		return;
	publisher->phase = PUBLISHER_BROKEN;
	publisher->cause = cause;
	spool_stop_importing(&publisher->spool);
	notify(publisher, now, PUBLISHER_BROKE);
	notify(publisher, now, PUBLISHER_NEEDS_TURN);
}

/* With a journal, delivering more would only produce results that cannot be stored. */
void publisher_fail_storage(struct publisher *publisher, msec now)
{
	if (publisher->spool.journal)
		publisher->pause_at = msec_min(publisher->pause_at, now);
	publisher_fail(publisher, now, PUBLISHER_IO_ERROR);
}

/* For use at the end of the input. Ends the stream and returns true once the producer has every record. */
static bool try_end(struct publisher *publisher, msec now, enum publisher_fed fed)
{
	struct spool *spool = &publisher->spool;

	if (fed == PUBLISHER_FED_ALL && publisher->options.form == RECORD_FORM_RAW)
		spool_complete_input(spool, now);
	if (publisher->is_stopping)
		spool_stop_importing(spool);
	else if (publisher->options.follows)
		return false;
	if (spool->phase == SPOOL_OPEN) {
		spool_end_input(spool);
		notify(publisher, now, PUBLISHER_NEEDS_TURN);
	}
	if (!spool_is_done(spool))
		return false; /* a turn follows the next sync */
	if (fed == PUBLISHER_FED_CUT) {
		publisher_fail(publisher, now, PUBLISHER_STOPPED);
		return true;
	}
	publisher->phase = PUBLISHER_ENDING;
	publisher->warn_at = now + LINGER_WARNING_AFTER;
	spool_stop_importing(spool);
	node_end(spool->node, now, spool->producer);
	notify(publisher, now, PUBLISHER_NEEDS_TURN);
	return true;
}

static void import(struct publisher *publisher, msec now)
{
	uint64_t imported = spool_import(&publisher->spool);

	publisher->input.records += imported;
	if (imported > 0)
		notify(publisher, now, PUBLISHER_NEEDS_TURN);
}

/* Whether all the awaited consumers will get the records that are imported before they connect. */
static bool may_import_early(const struct publisher *publisher)
{
	return publisher->spool.rule == DELETE_FINISHED && (!publisher->has_accepted || publisher->options.consumers_min == 1);
}

static void run(struct publisher *publisher, msec now)
{
	publisher->phase = PUBLISHER_RUNNING;
	publisher->has_accepted = true;
	import(publisher, now);
	producer_gather(publisher->spool.producer, false);
	enum publisher_fed fed = publisher->options.ops->feed(publisher->options.self, now);
	if (fed != PUBLISHER_FED_SOME && publisher->phase == PUBLISHER_RUNNING)
		(void)try_end(publisher, now, fed);
	else if (publisher->is_stopping && !input_is(publisher, PUBLISHER_INPUT_BUFFERED) &&
		!input_is(publisher, PUBLISHER_INPUT_INCOMPLETE))
		spool_stop_importing(&publisher->spool);
}

/* The minimum applies to a start. A running stream continues while one consumer is left. */
static bool has_consumers(const struct publisher *publisher, msec now)
{
	size_t needed = publisher->options.consumers_min;

	if (publisher->phase == PUBLISHER_RUNNING && needed > 1)
		needed = 1;
	return producer_subscribers_of(publisher->spool.producer, now, &publisher->options.counted, needed) == needed;
}

/* The wait leaves at least half of the time before the deadline for the records. */
static void call_roll(struct publisher *publisher, msec now)
{
	msec latest = publisher->waiting_since + (publisher->options.deadline - publisher->waiting_since) / 2;

	publisher->roll_call_until = producer_call_roll(publisher->spool.producer, now, publisher->is_stopping ? now : latest);
}

/* Without a journal, a consumer that connects after the first record could miss it. */
static bool awaits_roll_call(const struct publisher *publisher)
{
	return publisher->phase == PUBLISHER_WAITING && !publisher->spool.journal && publisher->roll_call_until != 0;
}

static void wait_for_consumers(struct publisher *publisher, msec now)
{
	const struct publisher_options *options = &publisher->options;

	if (may_import_early(publisher) && producer_owes_peekers(publisher->spool.producer))
		import(publisher, now);
	/* No input is left for a new consumer. Records that the last one did not acknowledge wait for the linger time. */
	if (publisher->has_accepted && publisher->input.records > 0 && producer_was_left(publisher->spool.producer) &&
		options->ops->is_exhausted(options->self) && try_end(publisher, now, PUBLISHER_FED_ALL))
		return;
	if (input_is(publisher, PUBLISHER_INPUT_FAILED)) {
		publisher_fail(publisher, now, PUBLISHER_IO_ERROR);
		return;
	}
	if (publisher->phase == PUBLISHER_RUNNING) {
		publisher->phase = PUBLISHER_WAITING;
		publisher->waiting_since = now;
		notify(publisher, now, PUBLISHER_LOST_CONSUMERS);
	}
	if (now >= msec_after(publisher->waiting_since, options->wait)) {
		notify(publisher, now, PUBLISHER_WAIT_EXPIRED);
		publisher_fail(publisher, now, PUBLISHER_NO_CONSUMER);
	} else {
		notify(publisher, now, PUBLISHER_AWAITS_CONSUMERS);
	}
}

/* With retention and no record to deliver, nothing else gives a waiting consumer the time to connect and get the end. */
static msec awaits_discovery_until(const struct publisher *publisher)
{
	msec wait = msec_min(publisher->options.linger, (publisher->options.deadline - publisher->waiting_since) / 2);

	if (publisher->was_found || publisher->is_stopping ||
		(!publisher->spool.journal && publisher->spool.rule == DELETE_FINISHED))
		return 0;
	return publisher->waiting_since + msec_min(wait, ROLL_CALL_WAIT);
}

/* When an ending or broken publisher can close; MSEC_NEVER: it waits for an event. */
static msec closes_at(const struct publisher *publisher)
{
	const struct publisher_options *options = &publisher->options;
	const struct producer *producer = publisher->spool.producer;
	bool is_archive = publisher->spool.rule != DELETE_FINISHED && options->linger == MSEC_NEVER;

	if (!options->ops->is_flushed(options->self))
		return MSEC_NEVER;
	if (publisher->phase == PUBLISHER_BROKEN && publisher->drained_at == MSEC_NEVER)
		return MSEC_NEVER;
	if (publisher->phase == PUBLISHER_BROKEN)
		return producer_is_acknowledged(producer)
			? 0
			: msec_after(publisher->drained_at, producer_final_patience(producer));
	/* At a stop, records in the journal need not wait for a later consumer. */
	if (publisher->input.is_urgent &&
		(producer_subscribers(producer) == 0 || (publisher->is_paused && producer_is_acknowledged(producer))))
		return 0;
	return is_archive ? MSEC_NEVER : msec_max(producer_finishes_at(producer), awaits_discovery_until(publisher));
}

/* Returns false when nothing is left to wait for. */
static bool linger(struct publisher *publisher, msec now)
{
	struct spool *spool = &publisher->spool;

	if (now >= publisher->warn_at && producer_subscribers(spool->producer) == 0) {
		publisher->warn_at = MSEC_NEVER;
		if (spool->rule == DELETE_FINISHED)
			notify(publisher, now, PUBLISHER_LINGERS);
	}
	if (publisher->phase == PUBLISHER_BROKEN &&
		(publisher->is_paused || (spool_is_done(spool) && producer_is_drained(spool->producer)))) {
		uint64_t unacknowledged = producer_backlog(spool->producer, now).records;

		if (publisher->drained_at == MSEC_NEVER || unacknowledged < publisher->unacknowledged ||
			producer_awaits_paused(spool->producer))
			publisher->drained_at = now;
		publisher->unacknowledged = unacknowledged;
	}
	if (publisher->phase == PUBLISHER_ENDING && now >= closes_at(publisher))
		spool_maintain(spool, now); /* a command in the inbox may have rewound a group */
	return now < closes_at(publisher);
}

static void collect_rest(struct publisher *publisher)
{
	struct spool_batch batch;

	while (publisher->has_accepted && publisher->options.ops->take_rest(publisher->options.self, &batch))
		*(struct spool_batch *)queue_put(&publisher->rest, sizeof batch) = batch;
}

/* Returns whether to wait for the rest of a record, which the next reader of the input would get otherwise. */
static bool finish(struct publisher *publisher, msec now)
{
	publisher->phase = PUBLISHER_FINISHING;
	publisher->finish_by = msec_min(publisher->finish_by, now + PUBLISHER_FINISH_WITHIN);
	producer_pause(publisher->spool.producer);
	if (input_is(publisher, PUBLISHER_INPUT_INCOMPLETE))
		collect_rest(publisher);
	return now < publisher->finish_by && input_is(publisher, PUBLISHER_INPUT_INCOMPLETE);
}

static enum producer_input input_state(const struct publisher *publisher)
{
	if (publisher->phase == PUBLISHER_BROKEN)
		return PRODUCER_INPUT_FAILED;
	return spool_is_full(&publisher->spool) ? PRODUCER_INPUT_LACKS_SPACE : PRODUCER_INPUT_OPEN;
}

bool publisher_turn(struct publisher *publisher, msec now)
{
	ASSERT(publisher->phase != PUBLISHER_CLOSED);
	if (publisher->phase == PUBLISHER_FINISHING)
		return finish(publisher, now);
	spool_turn(&publisher->spool, now);
	if (publisher->spool.phase == SPOOL_FAILED)
		publisher_fail_storage(publisher, now);
	producer_set_input(publisher->spool.producer, input_state(publisher));
	publisher->input.is_rate_limited = false;
	if (now >= publisher->pause_at) {
		publisher->is_paused = true;
		producer_pause(publisher->spool.producer);
	}
	if (now >= publisher->options.deadline) {
		publisher->cause = PUBLISHER_TIMED_OUT;
		return finish(publisher, now);
	}
	call_roll(publisher, now);
	if (publisher->phase == PUBLISHER_ENDING || publisher->phase == PUBLISHER_BROKEN)
		return linger(publisher, now) || finish(publisher, now);
	if (!has_consumers(publisher, now) && !publisher->input.is_urgent)
		wait_for_consumers(publisher, now);
	else if (!awaits_roll_call(publisher))
		run(publisher, now);
	return true;
}

bool publisher_stop(struct publisher *publisher, msec now, msec deadline)
{
	publisher->is_stopping = true;
	publisher->input.is_urgent = publisher->spool.journal != NULL; /* accepted records then also wait for no consumer */
	publisher->finish_by = msec_min(publisher->finish_by, now + PUBLISHER_FINISH_WITHIN);
	publisher->options.deadline = msec_min(publisher->options.deadline, deadline);
	if (publisher->spool.journal)
		publisher->pause_at = msec_min(publisher->pause_at, now + PAUSE_AFTER);
	return publisher->phase != PUBLISHER_WAITING || (publisher->has_accepted && publisher->spool.journal) ||
		finish(publisher, now);
}

msec publisher_deadline(const struct publisher *publisher, msec now)
{
	msec due = msec_min(publisher->options.deadline, spool_due(&publisher->spool));

	if (publisher->phase == PUBLISHER_FINISHING)
		return publisher->finish_by;
	if (publisher->roll_call_until != 0)
		due = msec_min(due, publisher->roll_call_until);
	if (publisher->phase == PUBLISHER_WAITING && !(awaits_roll_call(publisher) && has_consumers(publisher, now)))
		due = msec_min(due, msec_after(publisher->waiting_since, publisher->options.wait));
	if (publisher->phase == PUBLISHER_ENDING || publisher->phase == PUBLISHER_BROKEN)
		due = msec_min(due, closes_at(publisher));
	due = msec_min(due, input_gate_deadline(&publisher->input));
	if (publisher->warn_at > now)
		due = msec_min(due, publisher->warn_at);
	return publisher->is_paused ? due : msec_min(due, publisher->pause_at);
}

/* ---- shutdown ---- */

/* Moves records that were read and not written to the journal, or else to the dead letters, and syncs all dead letters. Returns
 * false if that sync fails. *lost: how many of those records are in neither place. */
static bool store_rest(struct publisher *publisher, msec now, uint64_t *lost)
{
	const struct publisher_options *options = &publisher->options;
	struct spool *spool = &publisher->spool;
	uint64_t unsent = 0, dropped = 0, ticket;
	struct spool_batch batch;

	collect_rest(publisher);
	while (queue_take(&publisher->rest, &batch, sizeof batch)) {
		if (spool->journal && spool->phase != SPOOL_FAILED && spool_has_room(spool, true)) {
			spool_write(spool, now, batch);
			continue;
		}
		if (!options->ops->dead_letter(options->self, batch, spool_written(spool) + unsent))
			dropped += batch.count;
		unsent += batch.count;
		blob_drop(batch.records);
	}
	bool is_stored = options->ops->sync_dead_letters(options->self, &ticket);
	node_dead_letters_stored(spool->node, now, spool->producer, ticket);
	*lost = is_stored ? dropped : unsent;
	return is_stored;
}

/* The order matters. Disconnecting the consumers creates dead letters. Syncing those finishes their records in the ledger. Only
 * then is the ledger final, and can be stored. */
struct publisher_closed publisher_close(struct publisher *publisher, msec now, enum publisher_cause cause)
{
	struct spool *spool = &publisher->spool;
	struct deletion_limits limits = spool_last_limits(spool);
	struct publisher_closed closed = {.cause = cause};
	uint64_t lost;

	ASSERT(publisher->phase != PUBLISHER_CLOSED);
	publisher->phase = PUBLISHER_CLOSED;
	node_shut_down_producer(spool->node, now, spool->producer);
	publisher->options.ops->pull_facts(publisher->options.self);
	bool is_stored = store_rest(publisher, now, &lost);
	closed.unwritten = spool_close(spool, now, limits, &closed.synced);
	closed.unwritten.lost += lost;
	publisher->options.ops->pull_facts(publisher->options.self);
	if (cause == PUBLISHER_DONE && publisher->is_stopping)
		closed.cause = PUBLISHER_STOPPED;
	else if (cause == PUBLISHER_DONE && (spool->phase == SPOOL_FAILED || !is_stored))
		closed.cause = PUBLISHER_IO_ERROR;
	return closed;
}
