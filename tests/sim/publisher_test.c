/*
 * publisher_test.c - runs a publisher and its consumers on whole nodes, through stops, crashes, and full or failing disks.
 *
 * Successive runs of the publisher read one pipe. The oracle follows every record. A record may vanish only in a crash
 * before its sync, or if the run counts it as lost. After the faults, a run must complete the stream.
 */
#include <errno.h>
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "client/publish/publisher.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/sim.h"
#include "tests/sim/sim_journal.h"

#define STREAM "orders"
#define PIPED 800 /* records of the pipe; those of the inbox have the following numbers */
#define FAULTS 24
#define READ_MAX 256 /* records */
#define STOP_WITHIN 2000 /* msec */
#define SETTLE_WITHIN 300000 /* msec */

enum place { SOURCE, BOOTSTRAP, READER, SECOND_READER, ONLOOKER, PLACES };

/* The first counters are indexed by enum publisher_cause. */
enum counter {
	CRASHES = PUBLISHER_REFUSED + 1,
	FULL_DISKS,
	LOSSES,
	RESTS,
	DEAD_LETTERS,
	REDELIVERIES,
	IMPORTS,
	RAW_INPUTS,
	RETRIES,
	COUNTERS
};

static const char *const counter_name[COUNTERS] = {"ended runs", "stops", "timeouts", "waits without a consumer",
	"invalid inputs", "I/O errors", "destroyed sources", "refusals", "crashes", "full disks", "reported losses",
	"batches left at a close", "dead letters", "redeliveries", "imported records", "complete raw inputs",
	"retries of kept records"};

struct fate {
	bool is_synced;
	bool is_processed;
	bool is_written_off; /* by a crash, or as a reported loss */
	enum { LETTER_NONE, LETTER_WRITTEN, LETTER_SYNCED, LETTER_IN_LEDGER } letter;
	size_t letter_run; /* the last run that dead-lettered it, from 1 */
};

/* One start of the publisher. */
struct run {
	struct publisher publisher;
	uint64_t first; /* number of its first record from the pipe */
	uint64_t enqueued; /* the end of the inbox when the input ended; 0: it has not ended */
	uint64_t ticket_put, ticket_synced;
	struct range abandoned; /* offsets of the last such warning that the operator has not acted on */
	msec close_by;
	bool needs_turn;
	bool is_input_invalid;
	bool have_letters_failed;
	bool may_lose; /* the disk has failed, or something other than the pipe has used it */
};

struct world {
	struct sim *sim;
	struct rng rng;
	uint64_t *count;
	const char *failure;
	bool is_verbose, is_durable, is_group, keeps_letters, is_raw;
	bool keeps_failed; /* some records fail until the faults end, and the journal has to keep them */
	bool is_calm, is_complete;
	uint64_t capacity; /* bytes of the disk while no other program fills it */
	uint64_t taken, read, available; /* positions in the pipe, ascending */
	struct sim_journal journal;
	uint64_t checked_synced, checked_first; /* offsets that the oracle has seen */
	struct fate fate[SIM_JOURNAL_RECORDS];
	uint64_t received[PLACES], missed[PLACES]; /* records */
	uint64_t filtered; /* records that only a filter has passed; they must stay, but do not affect the outcome */
	bool is_fan_out; /* several readers get each record, so a repetition is no redelivery */
	bool has_replayed; /* the second reader is that of read_abandoned */
	struct run *run; /* NULL: none */
	struct sim_event wake, disk;
	bool is_disk_busy;
};

static const struct id group = {{1}};

static uint64_t below(struct world *world, uint64_t bound)
{
	return rng_below(&world->rng, bound);
}

static void trace(const struct world *world, const char *event, uint64_t value)
{
	if (world->is_verbose)
		printf("%" PRId64 " %s: %" PRIu64 "\n", world->sim->now, event, value);
}

/* ---- the oracle ---- */

static void expect(struct world *world, bool holds, const char *failure, uint64_t detail)
{
	if (holds || world->failure)
		return;
	world->failure = failure;
	trace(world, failure, detail);
}

static bool is_finished(const struct fate *fate)
{
	return fate->is_processed || fate->letter >= LETTER_SYNCED;
}

static void check_journal(struct world *world)
{
	while (world->checked_synced < world->journal.synced) {
		uint32_t number = world->journal.number[world->checked_synced++];

		expect(world, !world->fate[number].is_synced, "a record is stored twice", number);
		world->fate[number].is_synced = true;
		world->count[IMPORTS] += number >= PIPED;
	}
	while (world->checked_first < world->journal.first) {
		uint32_t number = world->journal.number[world->checked_first++];

		expect(world, is_finished(&world->fate[number]), "an unfinished record is deleted", number);
	}
}

static void check_delivery(struct world *world, uint64_t offset, uint32_t number, bool is_marked)
{
	const struct fate *fate = &world->fate[number];
	struct id name = group;

	world->count[REDELIVERIES] += fate->is_processed;
	expect(world, !fate->is_processed || is_marked || world->is_fan_out, "a redelivery is not marked", number);
	if (!world->is_durable)
		return;
	expect(world, fate->is_synced && world->journal.number[offset] == number, "an unsynced record is delivered", number);
	expect(world, fate->letter != LETTER_IN_LEDGER, "a dead letter is redelivered after a clean stop", number);
	expect(world, !world->is_group || persisted_log_find_group(buffer_bytes(&world->journal.offsets), "none", &name),
		"a group receives records before it is stored", number);
}

/* Returns how many records that this run has read no longer exist anywhere. */
static uint64_t write_off(struct world *world)
{
	uint64_t gone = 0;

	for (uint64_t number = world->run->first; number < world->read; number++) {
		struct fate *fate = &world->fate[number];

		fate->is_written_off = !fate->is_synced && !is_finished(fate);
		gone += fate->is_written_off;
	}
	return gone;
}

/* The records that were read or enqueued, and that still need a consumer. */
static uint64_t count_unfinished(const struct world *world)
{
	uint64_t count = 0;

	for (uint64_t number = 0; number < world->journal.inbox_end; number++)
		if (number < world->read || number >= PIPED)
			count += !is_finished(&world->fate[number]) && !world->fate[number].is_written_off;
	return count;
}

static void check_close(struct world *world, const struct publisher_closed *closed)
{
	const struct run *run = world->run;
	struct stream_outcome outcome = producer_outcome(run->publisher.spool.producer, closed->unwritten);
	uint64_t gone = write_off(world), unfinished = count_unfinished(world);

	world->count[LOSSES] += gone > 0;
	expect(world, world->sim->now <= run->close_by, "the publisher closes after its deadline", 0);
	expect(world, gone <= outcome.lost, "lost records are not reported", gone);
	expect(world, unfinished <= outcome.unprocessed + outcome.kept + world->filtered,
		"unprocessed records are not reported", unfinished);
	if (world->is_durable) {
		expect(world, gone == outcome.lost, "stored records are reported as lost", outcome.lost);
		expect(world, gone == 0 || run->may_lose, "a stop loses records although the disk works", gone);
	} else if (world->keeps_letters && !run->have_letters_failed) {
		expect(world, gone == 0, "undelivered records are not dead-lettered", gone);
		expect(world, outcome.lost == 0, "dead letters are reported as lost", outcome.lost);
	}
	if (closed->cause != PUBLISHER_DONE)
		return;
	expect(world, world->read == PIPED, "the stream ends before its input", world->read);
	expect(world, world->journal.error == 0 && !run->have_letters_failed, "a storage error is not reported", 0);
	expect(world, world->journal.inbox_first >= run->enqueued, "the stream ends before the inbox is imported", 0);
	if (outcome.verdict == VERDICT_COMPLETE) {
		expect(world, gone + unfinished == 0, "an incomplete stream is reported as complete", gone + unfinished);
		world->is_complete = world->is_calm;
	}
}

/* ---- the publisher's owner ---- */

static struct spool_batch take(struct world *world, uint64_t most)
{
	uint64_t count = 1 + below(world, 40);

	count = count < most ? count : most;
	count = count < world->read - world->taken ? count : world->read - world->taken;
	world->taken += count;
	return sim_journal_batch(world->taken - count, count);
}

static bool is_exhausted(void *self)
{
	struct world *world = self;
	bool has_ended = world->taken == world->read && (world->read == PIPED || world->run->publisher.is_stopping);

	if (has_ended && world->run->enqueued == 0) {
		if (world->is_durable && !world->is_calm && below(world, 4) == 0)
			world->journal.inbox_end++; /* at the last moment */
		world->run->enqueued = world->journal.inbox_end;
	}
	return has_ended;
}

static enum publisher_fed feed(void *self, msec now)
{
	struct world *world = self;
	struct publisher *publisher = &world->run->publisher;
	uint64_t most;

	while (!is_exhausted(world) && (most = input_gate_admits(&publisher->input, now)) > 0) {
		if (world->taken < world->read) {
			publisher_write(publisher, now, take(world, most));
			continue;
		}
		if (world->run->is_input_invalid) {
			publisher_fail(publisher, now, PUBLISHER_BAD_INPUT);
			break;
		}
		most = input_gate_may_read(&publisher->input, true) / SIM_JOURNAL_RECORD_SIZE;
		most = most < READ_MAX ? most : READ_MAX;
		world->read = world->read + most < world->available ? world->read + most : world->available;
		if (world->taken == world->read)
			break;
	}
	return is_exhausted(world) ? PUBLISHER_FED_ALL : PUBLISHER_FED_SOME;
}

static enum publisher_input input(void *self)
{
	const struct world *world = self;

	return world->taken < world->read ? PUBLISHER_INPUT_BUFFERED : PUBLISHER_INPUT_EMPTY;
}

static bool is_flushed(void *self)
{
	(void)self;
	return true;
}

static void notify(void *self, msec now, enum publisher_event event)
{
	struct world *world = self;

	(void)now;
	world->run->needs_turn |= event == PUBLISHER_NEEDS_TURN;
}

static void on_notice(void *self, struct spool_notice notice)
{
	struct world *world = self;

	world->count[FULL_DISKS] += notice.kind == SPOOL_NOTICE_FULL;
	if (notice.kind != SPOOL_NOTICE_ABANDONED)
		return;
	/* A successor starts where its predecessor stopped. So only acknowledgements that were not stored can be missing. */
	world->run->abandoned = (struct range){notice.offset, notice.offset + notice.records};
	for (uint64_t offset = notice.offset; offset < world->run->abandoned.end; offset++)
		expect(world, is_finished(&world->fate[world->journal.number[offset]]), "an unfinished record is abandoned",
			offset);
}

static void write_letters(struct world *world, struct bytes rest)
{
	struct bytes record;

	while (world->keeps_letters && records_next(&rest, &record)) {
		struct fate *fate = &world->fate[bytes_get_be32(record.data)];

		world->count[DEAD_LETTERS]++;
		expect(world, fate->letter != LETTER_IN_LEDGER, "a dead letter is repeated after a clean stop", 0);
		if (fate->letter == LETTER_NONE)
			fate->letter = LETTER_WRITTEN;
		fate->letter_run = world->journal.runs;
	}
}

static void pull_facts(void *self)
{
	struct world *world = self;
	struct node_fact fact;

	while (node_next_fact(world->sim->node[SOURCE].node, &fact)) {
		if (fact.kind != NODE_STREAM)
			continue;
		if (fact.stream.kind == PRODUCER_GAVE_UP || fact.stream.kind == PRODUCER_UNDELIVERED) {
			write_letters(world, fact.stream.records);
			world->run->ticket_put = fact.stream.ticket;
		}
		if (fact.stream.kind == PRODUCER_SUBSCRIBED)
			trace(world, fact.stream.resumes ? "resumed at offset" : "subscribed at offset", fact.stream.sequence);
		publisher_on_fact(&world->run->publisher, world->sim->now, &fact.stream);
		blob_drop(fact.stream.message);
	}
}

static bool take_rest(void *self, struct spool_batch *out)
{
	struct world *world = self;

	if (world->taken == world->read)
		return false;
	world->count[RESTS]++;
	*out = take(world, UINT64_MAX);
	return true;
}

static bool dead_letter(void *self, struct spool_batch batch, uint64_t offset)
{
	struct world *world = self;

	(void)offset;
	write_letters(world, blob_bytes(batch.records));
	return world->keeps_letters;
}

static bool sync_dead_letters(void *self, uint64_t *ticket)
{
	struct world *world = self;
	struct run *run = world->run;

	if (!run->have_letters_failed) {
		for (size_t i = 0; i < SIM_JOURNAL_RECORDS; i++)
			if (world->fate[i].letter == LETTER_WRITTEN)
				world->fate[i].letter = LETTER_SYNCED;
		run->ticket_synced = run->ticket_put;
	}
	*ticket = run->ticket_synced;
	return !run->have_letters_failed;
}

static const struct publisher_ops ops = {feed, input, is_exhausted, is_flushed, notify, pull_facts, take_rest, dead_letter,
	sync_dead_letters};

static void start_run(struct world *world)
{
	msec now = world->sim->now;
	struct past past = sim_journal_open(&world->journal);
	struct producer_options producer = {.max_stall = 20000,
		.allows_pauses = true,
		.linger = 2000,
		.tries_max = world->keeps_letters ? 2 : world->keeps_failed,
		.tell_undelivered = world->keeps_letters};
	struct publisher_options options = {.ops = &ops,
		.self = world,
		.form = world->is_raw ? RECORD_FORM_RAW : RECORD_FORM_LINES,
		.wait = MSEC_NEVER,
		.linger = producer.linger,
		.deadline = MSEC_NEVER};
	struct spool spool = {.node = world->sim->node[SOURCE].node,
		.ops = &sim_journal_ops,
		.notify = on_notice,
		.listener = world};

	options.consumers_min = world->is_durable ? below(world, 2) : 1;
	producer.needs_consumer = options.consumers_min > 0;
	if (below(world, 2) == 0)
		options.rate = (struct rate){20 + below(world, 100), 1000};
	if (!world->is_calm && below(world, 3) == 0)
		options.deadline = now + (msec)below(world, 4000);
	if (!world->is_calm && below(world, 4) == 0)
		options.wait = (msec)below(world, 1000);
	if (world->is_durable) {
		producer.keep = (size_t)16384 << below(world, 8);
		producer.past = &past;
		producer.stores_groups = true;
		spool.journal = &world->journal;
	}
	spool.producer = node_produce(spool.node, now, STREAM, &producer);
	world->journal.error = 0;
	world->run = memory_new(sizeof *world->run);
	world->run->first = world->taken = world->read;
	world->run->close_by = options.deadline;
	world->run->may_lose = world->journal.inbox_first < world->journal.inbox_end;
	publisher_init(&world->run->publisher, now, &options, spool);
}

static void end_run(struct world *world)
{
	bool is_clean = !world->journal.is_dirty && !world->run->have_letters_failed;

	for (struct fate *fate = world->fate; fate < world->fate + SIM_JOURNAL_RECORDS; fate++)
		if (fate->letter == LETTER_WRITTEN)
			fate->letter = LETTER_NONE;
		else if (is_clean && fate->letter_run == world->journal.runs)
			fate->letter = LETTER_IN_LEDGER;
	sim_cancel(world->sim, &world->wake);
	sim_cancel(world->sim, &world->disk);
	world->is_disk_busy = false;
	publisher_fini(&world->run->publisher);
	memory_free(world->run);
	world->run = NULL;
}

static void close_run(struct world *world, enum publisher_cause cause)
{
	struct publisher *publisher = &world->run->publisher;
	struct publisher_closed closed = publisher_close(publisher, world->sim->now, cause);

	trace(world, counter_name[closed.cause], ++world->count[closed.cause]);
	check_journal(world);
	check_close(world, &closed);
	node_stop_producing(publisher->spool.node, world->sim->now, publisher->spool.producer);
	end_run(world);
}

static bool turn_publisher(struct world *world, msec now)
{
	struct run *run = world->run;

	run->needs_turn = false;
	pull_facts(world);
	if (!publisher_turn(&run->publisher, now)) {
		close_run(world, run->publisher.cause);
		return true;
	}
	pull_facts(world);
	expect(world, world->journal.forms.form != RECORD_FORM_RAW || (world->is_raw && run->enqueued > 0),
		"an open input counts as complete", world->taken);
	if (!world->is_disk_busy && (sim_journal_has_work(&world->journal) || run->ticket_synced < run->ticket_put)) {
		world->is_disk_busy = true;
		sim_at(world->sim, &world->disk, now + 1 + (msec)below(world, below(world, 4) == 0 ? 600 : 30));
	}
	msec due = publisher_deadline(&run->publisher, now);
	if (due != MSEC_NEVER && due > now)
		sim_at(world->sim, &world->wake, due);
	return run->needs_turn || due <= now;
}

static void on_wake(struct sim *sim, void *subject)
{
	(void)subject;
	sim_turn(sim, &sim->node[SOURCE]);
}

static void on_disk(struct sim *sim, void *subject)
{
	struct world *world = subject;
	struct publisher *publisher = &world->run->publisher;
	uint64_t ticket;

	world->is_disk_busy = false;
	sim_journal_work(&world->journal);
	check_journal(world);
	if (!sync_dead_letters(world, &ticket))
		publisher_fail_storage(publisher, sim->now);
	node_dead_letters_stored(publisher->spool.node, sim->now, publisher->spool.producer, ticket);
	sim_turn(sim, &sim->node[SOURCE]);
}

/* ---- consumers ---- */

/* A reader of a range gets no marks, and ends at its limit. */
static bool is_replaying(const struct world *world, const struct node *node)
{
	return world->has_replayed && node == world->sim->node[SECOND_READER].node;
}

static void consume(struct world *world, struct node *node, const struct streams_fact *fact)
{
	struct bytes rest = fact->records, record;

	trace(world, "received up to offset", fact->sequence + fact->count);
	for (uint64_t offset = fact->sequence; records_next(&rest, &record); offset++) {
		uint32_t number = bytes_get_be32(record.data);
		bool fails = world->is_group && (world->keeps_letters || (world->keeps_failed && !world->is_calm)) &&
			number % 16 == 7;

		check_delivery(world, offset, number, offset < fact->again || is_replaying(world, node));
		world->fate[number].is_processed = !fails;
		if (world->is_group)
			node_done(node, fact->link, offset, fails ? TASK_FAILED : TASK_DONE);
	}
	node_consumed(node, fact->link, blob_size(fact->message));
	if (!world->is_group)
		node_taken(node, fact->link, fact->sequence + fact->count);
}

/* The onlooker acknowledges everything, but the oracle does not count its records as processed. */
static void look(struct node *node, const struct streams_fact *fact)
{
	node_consumed(node, fact->link, blob_size(fact->message));
	node_taken(node, fact->link, fact->sequence + fact->span);
}

static void check_raw_end(struct world *world, const struct stream_about *about)
{
	world->count[RAW_INPUTS]++;
	expect(world, about->forms.form == RECORD_FORM_RAW, "a stream ends, but its raw input is not complete", about->end);
}

static bool turn(struct sim *sim, struct sim_node *node)
{
	struct world *world = sim->observer;
	struct node_fact fact;

	if (node->place == SOURCE && world->run)
		return turn_publisher(world, sim->now);
	while (node_next_fact(node->node, &fact)) {
		if (fact.kind != NODE_STREAM)
			continue;
		world->received[node->place] += fact.stream.kind == CONSUMER_BATCH ? fact.stream.count : 0;
		world->missed[node->place] += fact.stream.kind == CONSUMER_GAP ? fact.stream.count : 0;
		if (fact.stream.kind == CONSUMER_BATCH && node->place == ONLOOKER)
			look(node->node, &fact.stream);
		else if (fact.stream.kind == CONSUMER_BATCH)
			consume(world, node->node, &fact.stream);
		if (fact.stream.kind == CONSUMER_ENDED && world->is_raw && node->place != ONLOOKER &&
			!is_replaying(world, node->node))
			check_raw_end(world, &fact.stream.about);
		if (fact.stream.kind == CONSUMER_ENDED)
			node_acknowledge(node->node, fact.stream.link);
		blob_drop(fact.stream.message);
	}
	return false;
}

/* ---- faults ---- */

/* Starts the program of this place, unless it is running. */
static void start(struct world *world, enum place place)
{
	struct sim *sim = world->sim;

	if (place == SOURCE && !world->run && sim->node[SOURCE].node) {
		sim_depart(sim, SOURCE);
		sim_run_until(sim, sim->now + 1000);
	}
	if (sim->node[place].node || (place == SECOND_READER && !world->is_group))
		return;
	trace(world, "start in place", place);
	sim_start(sim, place, place == SOURCE && world->is_durable);
	if (place == SOURCE) {
		start_run(world);
	} else {
		struct consumer_options options = {.record_max = RECORD_MAX, .wants_about = world->is_raw};

		if (world->is_group) {
			options.crew = group;
			options.room = 4 + below(world, 60);
		}
		(void)node_consume(sim->node[place].node, sim->now, STREAM, &options);
	}
	sim_bootstrap(sim, place, BOOTSTRAP);
}

static void start_plain(struct world *world, enum place place, struct consumer_options options)
{
	options.record_max = RECORD_MAX;
	sim_start(world->sim, place, false);
	(void)node_consume(world->sim->node[place].node, world->sim->now, STREAM, &options);
	sim_bootstrap(world->sim, place, BOOTSTRAP);
}

static void crash(struct world *world)
{
	world->count[CRASHES]++;
	(void)write_off(world);
	end_run(world);
	sim_crash(world->sim, SOURCE, false);
}

static void stop(struct world *world)
{
	struct run *run = world->run;

	run->close_by = msec_min(run->close_by, world->sim->now + STOP_WITHIN);
	if (!publisher_stop(&run->publisher, world->sim->now, run->close_by))
		close_run(world, run->publisher.cause);
}

static void inject_fault(struct world *world)
{
	struct run *run = world->run;
	uint64_t draw = below(world, 20);

	trace(world, "fault", draw);
	if (draw < 4) {
		stop(world);
	} else if (draw < 6) {
		crash(world);
	} else if (draw < 10) {
		sim_crash(world->sim, READER + below(world, 2), false);
	} else if (draw == 10) {
		close_run(world, below(world, 2) == 0 ? PUBLISHER_REFUSED : PUBLISHER_NO_INPUT);
	} else if (draw == 11) {
		run->is_input_invalid = true;
	} else if (draw == 12) {
		run->have_letters_failed = world->keeps_letters;
	} else if (draw == 13 && world->is_durable) {
		world->journal.error = EIO;
		run->may_lose = true;
	} else if (draw < 16) {
		world->journal.capacity = 0;
		run->may_lose = true;
	} else if (draw < 18 && world->is_durable) {
		world->journal.inbox_end += 1 + below(world, (SIM_JOURNAL_RECORDS - PIPED) / FAULTS - 1);
		run->may_lose = true;
	}
}

static void run_faults(struct world *world)
{
	struct sim *sim = world->sim;

	for (int i = 0; i < FAULTS && !world->failure; i++) {
		start(world, SOURCE);
		if (below(world, 2) == 0)
			start(world, below(world, 2) == 0 ? READER : SECOND_READER);
		if (below(world, 3) == 0)
			world->journal.capacity = world->capacity;
		sim_run_until(sim, sim->now + (msec)below(world, 1000));
		world->available += below(world, below(world, 8) == 0 ? 300 : 50);
		world->available = world->available < PIPED ? world->available : PIPED;
		sim_turn(sim, &sim->node[SOURCE]);
		sim_run_until(sim, sim->now + (msec)below(world, below(world, 2) == 0 ? 20 : 500));
		if (world->run)
			inject_fault(world);
		sim_turn(sim, &sim->node[SOURCE]);
	}
}

/* A spool never deletes a record without a stored acknowledgement. If such records fill it, its warning names this command. */
static void read_abandoned(struct world *world)
{
	struct range range = world->run->abandoned;

	world->has_replayed = true;
	world->run->abandoned = (struct range){0, 0};
	trace(world, "read abandoned records from offset", range.first);
	if (world->sim->node[SECOND_READER].node)
		sim_crash(world->sim, SECOND_READER, false);
	start_plain(world, SECOND_READER,
		(struct consumer_options){.from = {ORIGIN_RECORD, range.first}, .to = {LIMIT_OFFSET, range.end}});
}

static void settle(struct world *world)
{
	struct sim *sim = world->sim;
	msec until = sim->now + SETTLE_WITHIN;

	world->is_calm = true;
	world->available = PIPED;
	world->journal.capacity = world->capacity;
	sim_turn(sim, &sim->node[SOURCE]);
	while (!world->is_complete && !world->failure && sim->now < until) {
		start(world, READER);
		start(world, SOURCE);
		if (world->keeps_failed && world->run)
			world->count[RETRIES] += producer_retry_group(world->run->publisher.spool.producer, &group);
		if (world->run && world->run->abandoned.end > 0)
			read_abandoned(world);
		sim_run_until(sim, sim->now + 500);
	}
	expect(world, world->is_complete, "the stream does not complete after the faults", count_unfinished(world));
}

static void open_world(struct world *world, uint64_t seed)
{
	struct sim_options options = sim_defaults;

	options.seed = seed;
	options.places = PLACES;
	options.check_every = 16;
	rng_init(&world->rng, seed);
	world->journal.inbox_first = world->journal.inbox_end = PIPED;
	world->wake = (struct sim_event){.happen = on_wake};
	world->disk = (struct sim_event){.happen = on_disk, .subject = world};
	world->sim = sim_new(&options);
	world->sim->program = turn;
	world->sim->observer = world;
	sim_start(world->sim, BOOTSTRAP, false);
}

static const char *close_world(struct world *world)
{
	if (world->run)
		end_run(world);
	sim_free(world->sim);
	sim_journal_fini(&world->journal);
	return world->failure;
}

static const char *play_seed(struct world *world, uint64_t seed, uint64_t *count)
{
	world->is_raw = seed % 3 == 0;
	open_world(world, seed);
	world->count = count;
	world->is_durable = below(world, 4) > 0;
	world->is_group = below(world, 3) > 0;
	world->keeps_letters = below(world, 2) == 0;
	world->keeps_failed = world->is_durable && world->is_group && !world->keeps_letters && seed % 5 < 2;
	world->journal.capacity = world->capacity = below(world, 3) == 0 ? 1u << 30 : 40000 + below(world, 40000);
	trace(world, "journal", world->is_durable);
	trace(world, "consumer group", world->is_group);
	trace(world, "dead-letter file", world->keeps_letters);
	if (seed % 4 == 1)
		start_plain(world, ONLOOKER, (struct consumer_options){.peeks = true});
	run_faults(world);
	settle(world);
	return close_world(world);
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct world world = {.is_verbose = is_verbose};

	return play_seed(&world, seed, count);
}

static const struct seed_runner runner = {run_seed, 120, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "publisher_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

static void a_redelivery_stays_marked_after_a_reconnection(void **state)
{
	uint64_t count[COUNTERS] = {0};

	(void)state;
	assert_null(run_seed(234, false, count));
}

/* A reader crashes, its successor connects, and the producer crashes before it has stored the first reader's offset. */
static void a_spool_that_lost_acknowledgements_continues_after_the_advised_read(void **state)
{
	static const uint64_t seed[] = {823, 1938};
	uint64_t count[COUNTERS] = {0};

	(void)state;
	for (size_t i = 0; i < sizeof seed / sizeof *seed; i++) {
		struct world world = {0};

		assert_null(play_seed(&world, seed[i], count));
		assert_true(world.has_replayed);
	}
}

/* ---- scenarios with several readers ---- */

/* Adds records to the pipe, and lets time pass. */
static void advance(struct world *world, uint64_t records, msec span)
{
	world->available += records;
	if (world->run)
		sim_turn(world->sim, &world->sim->node[SOURCE]);
	sim_run_until(world->sim, world->sim->now + span);
}

static void restart(struct world *world)
{
	if (below(world, 2) == 0)
		crash(world);
	else
		stop(world);
	advance(world, 0, STOP_WITHIN + 1);
	start(world, SOURCE);
}

static void isolate(struct world *world, enum place place)
{
	sim_cut(world->sim, SOURCE, place, true);
	sim_cut(world->sim, place, SOURCE, true);
}

static void start_two_readers(struct world *world)
{
	world->is_fan_out = true;
	start_plain(world, READER, (struct consumer_options){0});
	start_plain(world, SECOND_READER, (struct consumer_options){0});
	advance(world, 0, 3000);
}

static void filtered_records_wait_for_a_later_group(struct world *world)
{
	struct criterion seventh = {.kind = CRITERION_PREFIX, .value = bytes_of("\0\0\0\7", 4)};
	struct buffer criteria = {0};

	assert_int_equal(criteria_encode(&seventh, 1, &criteria), OK);
	world->is_group = true;
	start(world, SOURCE);
	start_plain(world, ONLOOKER, (struct consumer_options){.criteria = buffer_bytes(&criteria)});
	advance(world, 100, 40000);
	assert_int_equal(world->received[ONLOOKER], 1);
	world->filtered = 100;
	restart(world);
	advance(world, 0, 40000);
	start(world, READER);
	advance(world, 0, 10000);
	assert_int_equal(world->received[READER], 100);
	sim_crash(world->sim, ONLOOKER, false);
	buffer_fini(&criteria);
}

static void a_backlog_outlasts_any_number_of_restarts(struct world *world)
{
	start_two_readers(world);
	start(world, SOURCE);
	advance(world, 20, 5000);
	isolate(world, SECOND_READER);
	for (int run = 0; run < 3; run++) {
		advance(world, 50, below(world, 2) == 0 ? 6000 : 70000);
		restart(world);
	}
	sim_heal(world->sim);
	advance(world, 0, 90000);
	assert_int_equal(world->received[SECOND_READER], 170);
	assert_int_equal(world->journal.deletable, 170);
}

static void a_successor_takes_over_before_the_crash_is_noticed(struct world *world)
{
	start(world, SOURCE);
	start(world, READER);
	advance(world, 20, 5000);
	sim_crash(world->sim, READER, true);
	advance(world, 20, 2000);
	assert_int_equal(producer_subscribers(world->run->publisher.spool.producer), 1);
	start_plain(world, SECOND_READER, (struct consumer_options){0});
	advance(world, 0, 8000);
	assert_int_equal(world->received[SECOND_READER], 20);
}

static void waiting_consumers_get_the_first_record(struct world *world)
{
	world->is_durable = below(world, 2) == 0;
	start_two_readers(world);
	sim_pause(world->sim, SECOND_READER, 1000);
	start(world, SOURCE);
	advance(world, PIPED, 90000);
	assert_true(world->is_complete);
	assert_int_equal(world->received[READER], PIPED);
	assert_int_equal(world->received[SECOND_READER], PIPED);
}

static void a_waiting_consumer_that_connects_too_late_reports_the_gap(struct world *world)
{
	world->is_durable = false;
	start_two_readers(world);
	isolate(world, SECOND_READER);
	start(world, SOURCE);
	advance(world, 20, 6000);
	assert_int_equal(world->received[READER], 20);
	sim_heal(world->sim);
	advance(world, 0, 30000);
	assert_int_equal(world->missed[SECOND_READER], 20);
}

struct scenario {
	void (*play)(struct world *world);
};

static void play_scenario(void **state)
{
	for (uint64_t seed = 1; seed <= 8; seed++) {
		uint64_t count[COUNTERS] = {0};
		struct world world = {.count = count, .is_calm = true, .is_durable = true};

		open_world(&world, seed);
		world.journal.capacity = world.capacity = 1u << 30;
		((const struct scenario *)*state)->play(&world);
		if (close_world(&world))
			fail_msg("seed %" PRIu64 ": %s", seed, world.failure);
	}
}

#define SCENARIO(play) \
	{ \
		.name = #play, .test_func = play_scenario, .initial_state = &(struct scenario) \
		{ \
			play \
		} \
	}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass),
		SCENARIO(filtered_records_wait_for_a_later_group), SCENARIO(a_backlog_outlasts_any_number_of_restarts),
		SCENARIO(a_successor_takes_over_before_the_crash_is_noticed), SCENARIO(waiting_consumers_get_the_first_record),
		SCENARIO(a_waiting_consumer_that_connects_too_late_reports_the_gap),
		cmocka_unit_test(a_redelivery_stays_marked_after_a_reconnection),
		cmocka_unit_test(a_spool_that_lost_acknowledgements_continues_after_the_advised_read)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
