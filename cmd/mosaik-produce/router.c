/*
 * router.c - see router.h.
 */
#include "cmd/mosaik-produce/router.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "program/formats/framing.h"
#include "cmd/mosaik-produce/produce.h"
#include "cmd/mosaik-produce/too_long.h"
#include "program/session/refusal.h"

#define STREAMS_MAX 64
#define QUEUE_MAX (1u << 20)               /* bytes for one stream, above which stdin is not read */
#define READS_PER_TURN 8
#define FINISH_READS_PER_TURN (QUEUE_MAX / 4)
#define KEY_NAME "mosaik-produce: routing" /* with --data, the node key is stored like that of a stream with this name */

struct lane {
	struct produce produce;
	struct id id;
	char *name;
	char place[OPTIONS_SHORT_SIZE + 16]; /* starts its messages */
};

struct router {
	const struct produce_settings *settings;
	struct session session;
	struct lane *lane[STREAMS_MAX];
	size_t count;
	bool is_fixed;            /* the operands name all streams */
	struct input *input;      /* NULL: reading has stopped */
	bool is_readable;
	msec finish_by;           /* after a stop: deadline for the rest of the current record; MSEC_NEVER otherwise */
	struct record_reader *reader;
	struct buffer names;      /* see record_reader_collect_streams */
	uint64_t records;
	uint64_t long_warned;
	const struct lane *current; /* the stream that has its turn; NULL: none */
	int status;               /* of the input */
	const struct lane *cause; /* the first producer that failed; NULL: none */
	bool is_refused;          /* see session_hear */
	bool is_denied;           /* a record names a stream that this host may not write */
};

/* ---- streams ---- */

/* Messages name this stream until the next call; NULL: none. */
static void report_as(const struct lane *lane)
{
	options_tell_place(lane ? lane->place : NULL, EXIT_USAGE);
}

static struct lane *find_lane(const struct router *router, const struct id *id)
{
	for (size_t i = 0; i < router->count; i++)
		if (id_equal(&router->lane[i]->id, id))
			return router->lane[i];
	return NULL;
}

static struct lane *open_lane(struct router *router, const char *name, const struct id *id)
{
	struct lane *lane = memory_new(sizeof *lane);
	char shown[OPTIONS_SHORT_SIZE];

	ASSERT(router->count < STREAMS_MAX);
	router->lane[router->count++] = lane;
	lane->id = *id;
	lane->name = memory_copy_text(name);
	options_shorten(name, shown);
	snprintf(lane->place, sizeof lane->place, "stream '%s'", shown);
	lane->produce = (struct produce){.settings = *router->settings,
		.session = &router->session,
		.router = router,
		.key_lock = -1,
		.stream = lane->name};
	produce_open(&lane->produce);
	if (router->session.died_of != 0)
		produce_program.signal(&lane->produce, router->session.died_of);
	return lane;
}

bool router_pull_facts(struct router *router)
{
	struct node_fact fact;

	while (node_next_fact(runtime_node(router->session.runtime), &fact)) {
		size_t i = 0;

		router->is_refused |= session_hear(&router->session, &fact);
		if (fact.kind != NODE_STREAM)
			continue;
		while (i < router->count && router->lane[i]->produce.producer != fact.stream.producer)
			i++;
		if (i < router->count && fact.stream.producer) {
			report_as(router->lane[i]);
			produce_on_fact(&router->lane[i]->produce, &fact.stream);
			report_as(router->current);
			if (router->lane[i] != router->current)
				runtime_again(router->session.runtime);   /* its turn may be over */
		} else {
			blob_drop(fact.stream.message);
		}
	}
	return !router->is_refused;
}

/* ---- stdin ---- */

static void on_input(void *self)
{
	struct router *router = self;

	router->is_readable = true;
}

static void stop_reading(struct router *router, bool is_complete)
{
	if (!router->input)
		return;
	input_close(router->input);
	router->input = NULL;
	too_long_print_total(record_reader_long(router->reader));
	for (size_t i = 0; i < router->count; i++)
		intake_put_end(&router->lane[i]->produce.intake, is_complete);
	runtime_again(router->session.runtime);
}

static void fail_input(struct router *router, int status)
{
	router->status = status;
	stop_reading(router, false);
}

/* Returns false, after printing an error, if the record cannot go to this stream. */
static bool route(struct router *router, const char *name, struct bytes record)
{
	struct id id;
	bool is_name = id_from_text(name, &id) == OK;
	struct lane *lane = is_name ? find_lane(router, &id) : NULL;
	uint64_t number = ++router->records + record_reader_long(router->reader).skipped;

	if (!lane && is_name && !router->is_fixed && router->count < STREAMS_MAX) {
		router->is_denied = !refusal_check(node_access(runtime_node(router->session.runtime)), ACCESS_WRITE,
			&(struct access_target){"stream", name});
		if (router->is_denied)
			return false;
		lane = open_lane(router, name, &id);
	}
	if (lane)
		intake_put(&lane->produce.intake, record);
	else if (!is_name || router->is_fixed)
		report("framing", NULL, "record %" PRIu64 ": stream '%.100s' is not %s", number, name,
			is_name ? "among the operands" : "a valid name or id");
	else
		report("framing", NULL, "record %" PRIu64 ": stream '%.100s' exceeds the limit of %d streams", number, name,
			STREAMS_MAX);
	return lane != NULL;
}

/* Queues every whole record that was read. Returns false if one is invalid. */
static bool route_all(struct router *router)
{
	struct blob *batch;
	uint64_t count;

	while (too_long_next_batch(router->reader, &router->long_warned, router->settings, &batch, &count)) {
		struct bytes rest, record;
		bool is_valid = true;
		size_t used = 0;

		if (!batch)
			return true;
		for (rest = blob_bytes(batch); is_valid && records_next(&rest, &record);) {
			const char *name = (const char *)router->names.data + used;

			ASSERT(used < router->names.size);
			used += strlen(name) + 1;
			is_valid = route(router, name, record);
		}
		buffer_drop_front(&router->names, used);
		blob_drop(batch);
		if (!is_valid)
			break;
	}
	return false;
}

/* Returns how many bytes may be read now. With --data, all input must fit on the disk, or a stop would lose it. */
static size_t may_read(struct router *router)
{
	uint64_t pending = 0;

	if (!router->input || !router->is_readable)
		return 0;
	if (router->finish_by != MSEC_NEVER)
		return 1;
	for (size_t i = 0; i < router->count; i++) {
		const struct produce *produce = &router->lane[i]->produce;
		size_t queued = intake_queued(&produce->intake);

		if (queued >= QUEUE_MAX || !produce->producer)
			return 0;
		pending += queued + produce->publisher.spool.unsynced;
		if (!record_reader_is_empty(produce->intake.reader)) /* an upper bound for what it has taken from the queue */
			pending += QUEUE_MAX + router->settings->max_record;
	}
	if (router->count == 0)
		return SIZE_MAX;
	return spool_may_read_shared(&router->lane[0]->produce.publisher.spool, pending,
		record_reader_is_empty(router->reader));
}

/* Reads at most `most` bytes. Returns whether there were any. */
static bool read_once(struct router *router, size_t most)
{
	size_t room, size;
	uint8_t *space = record_reader_space(router->reader, &room);
	enum stdio_status status = input_read(router->input, space, room < most ? room : most, &size);

	router->is_readable = status == STDIO_OK;
	if (status == STDIO_OK)
		record_reader_filled(router->reader, size);
	else if (status == STDIO_END)
		record_reader_end(router->reader);
	if (status == STDIO_FAILED) {
		report("stdin", NULL, "cannot read stdin: %s", strerror(errno));
		fail_input(router, EXIT_IO);
	} else if (!route_all(router)) {
		fail_input(router, router->is_denied ? EXIT_REFUSED : EXIT_DATA);
	} else if (status == STDIO_END) {
		stop_reading(router, !router->cause);
	}
	return status == STDIO_OK;
}

/* From now on, only the rest of the current record is read, so that a later reader of stdin starts with a whole one. */
static void begin_stop(struct router *router, msec now)
{
	if (router->finish_by != MSEC_NEVER)
		return;
	router->finish_by = now + PUBLISHER_FINISH_WITHIN;
	runtime_again(router->session.runtime);
}

/* The producers wait for the end of their queues at least as long, so the last record still reaches its stream. */
static void finish_record(struct router *router, msec now)
{
	for (size_t i = 0; router->input && i < FINISH_READS_PER_TURN && !record_reader_is_at_boundary(router->reader); i++)
		if (!read_once(router, 1))
			break;
	if (!router->input || (!record_reader_is_at_boundary(router->reader) && now < router->finish_by))
		return;
	if (!record_reader_is_at_boundary(router->reader))
		report("unfinished", NULL,
			"stopped inside a record: the part that was read is not sent, and the rest stays in the input");
	if (router->count == 0 && router->session.died_of == 0) {
		report("deadline", NULL, "the timeout (-W) expired");
		router->status = EXIT_DEADLINE;
	}
	stop_reading(router, router->session.died_of != 0 && !router->cause);
}

static void read_input(struct router *router)
{
	size_t most;

	for (int i = 0; i < READS_PER_TURN && (most = may_read(router)) > 0; i++)
		(void)read_once(router, most);
}

/* ---- the program ---- */

static void print_stats(struct router *router, msec now)
{
	for (size_t i = 0; i < router->count; i++)
		if (router->lane[i]->produce.producer)
			produce_print_stats(&router->lane[i]->produce, now);
}

/* Returns whether any producer still runs. */
static bool turn_lanes(struct router *router, msec now)
{
	bool runs = false;

	for (size_t i = 0; i < router->count; i++) {
		struct produce *produce = &router->lane[i]->produce;

		report_as(router->current = router->lane[i]);
		if (produce->producer)
			produce_program.turn(produce, now);
		if (!router->cause &&
			(produce->producer ? produce->publisher.cause != PUBLISHER_DONE : produce->status != EXIT_YES))
			router->cause = router->lane[i];
		runs |= produce->producer != NULL;
	}
	report_as(router->current = NULL);
	return runs;
}

static void turn(void *self, msec now)
{
	struct router *router = self;
	bool runs;

	if (!router_pull_facts(router))
		fail_input(router, EXIT_REFUSED);
	if (session_is_late(&router->session, now))
		begin_stop(router, now);
	if (router->finish_by == MSEC_NEVER)
		read_input(router);
	else
		finish_record(router, now);
	runs = turn_lanes(router, now);
	if (router->cause && router->input && router->finish_by == MSEC_NEVER) {
		warn("%s has failed, so the rest of the input is not read", router->cause->place);
		begin_stop(router, now);
	}
	if (session_stats_due(&router->session, now))
		print_stats(router, now);
	if (may_read(router) > 0)
		runtime_again(router->session.runtime);
	if (!runs && !router->input)
		session_leave(&router->session,
			router->status == EXIT_YES && router->cause ? router->cause->produce.status : router->status);
}

static msec deadline(void *self)
{
	const struct router *router = self;
	msec due = router->session.stats_due;

	if (router->input)
		due = msec_min(due, router->finish_by != MSEC_NEVER ? router->finish_by : router->session.deadline);
	for (size_t i = 0; i < router->count; i++)
		if (router->lane[i]->produce.producer)
			due = msec_min(due, produce_program.deadline(&router->lane[i]->produce));
	return due;
}

static void on_signal(void *self, int number)
{
	struct router *router = self;

	if (number != SIGUSR1 && !router->session.is_lingering) {
		begin_stop(router, runtime_now(router->session.runtime));
		router->session.died_of = number;
	}
	for (size_t i = 0; i < router->count; i++) {
		report_as(router->current = router->lane[i]);
		if (router->lane[i]->produce.producer)
			produce_program.signal(&router->lane[i]->produce, number);
	}
	report_as(router->current = NULL);
}

static void check(const struct produce_settings *settings, char *const *stream, size_t count)
{
	options_enter_mode(&command, &settings->common, "ROUTER", "without exactly one STREAM");
	if (settings->data && count == 0)
		usage_error("--data needs the streams as operands, so that a restart resumes all of them");
	if (count > STREAMS_MAX)
		usage_error("a producer has at most %d streams, not %zu", STREAMS_MAX, count);
	for (size_t i = 0; i < count; i++) {
		(void)options_id("stream", stream[i]);
		refusal_require(&settings->common, ACCESS_WRITE, &(struct access_target){"stream", stream[i]});
	}
}

int router_run(struct produce_settings *settings, char *const *stream, size_t count)
{
	static const struct program program = {turn, deadline, on_signal};
	struct router router = {.settings = settings, .is_fixed = count > 0, .is_readable = true, .finish_by = MSEC_NEVER};
	struct keypair own;
	struct id id;
	int status, key_lock;

	check(settings, stream, count);
	settings_read(settings);
	session_open(&router.session,
		&(struct session_options){.common = &settings->common,
			.program = &program,
			.identity = spool_identity(settings, KEY_NAME, &own, &key_lock),
			.self = &router,
			.data = settings->data,
			.record_max = settings->max_record});
	memory_wipe(&own, sizeof own);
	for (size_t i = 0; i < count; i++)
		if (id_from_text(stream[i], &id) == OK && !find_lane(&router, &id))
			(void)open_lane(&router, stream[i], &id);
	for (size_t i = 0; i < router.count; i++)
		router.lane[i]->produce.publisher.spool.other_streams = router.count - 1;
	router.reader = record_reader_new(FRAMING_JSON, settings->max_record);
	record_reader_on_long(router.reader, settings->on_long);
	record_reader_collect_streams(router.reader, &router.names);
	router.input = input_open(runtime_loop(router.session.runtime), STDIN_FILENO, on_input, &router);
	session_ready(&router.session);
	status = session_run(&router.session);
	for (size_t i = 0; i < router.count; i++) {
		produce_free(&router.lane[i]->produce);
		memory_free(router.lane[i]->name);
		memory_free(router.lane[i]);
	}
	record_reader_free(router.reader);
	buffer_fini(&router.names);
	if (key_lock >= 0)
		close(key_lock);
	return status;
}
