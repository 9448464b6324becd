/* producer_compression_test.c - when a producer compresses, on modelled links of limited rate. */
#include "mesh.h"

#include "core/base/minmax.h"
#include "core/base/rng.h"
#include "streams/protocol/stream_wire.h"
#include "streams/records/compression.h"
#include "streams/records/compressor.h"
#include "streams/records/link_gauge.h"

#define COUNT 64 /* records of a batch */
#define RECORD_SIZE 1000
#define BATCH_BYTES ((size_t)COUNT * RECORD_SIZE)
#define BATCHES_PER_MSEC 16
#define SLOW 12500 /* bytes per msec: 100 Mbit/s */
#define FAST 500000
#define PATHS 3

/* A link without delay, and the consumer at its end. */
struct path {
	size_t rate; /* bytes per msec; 0: the path is unused */
	enum { READS, READS_SLOWLY, WITHHOLDS_ACKS } consumer;
	uint64_t skills;
	struct queue messages; /* struct blob *: sent, and not delivered */
	size_t waiting, progress; /* bytes of those messages; of the first one that have arrived */
	uint64_t next; /* offset */
	uint64_t plain, compressed; /* delivered batches */
	size_t idle; /* msec in which the link had nothing to send */
};

struct rig {
	struct streams *streams;
	struct producer *producer;
	struct outbox out;
	struct id stream;
	struct path path[PATHS];
	struct rng rng;
	enum { ZEROS, NOISE } content;
	struct compression_job *job; /* running */
	msec job_time, job_due; /* 0: jobs take less than a msec */
	size_t jobs; /* so far */
	msec now;
};

static link_id link_of(const struct rig *rig, const struct path *path)
{
	return (link_id)(path - rig->path) * 2 + 1;
}

static void collect(struct rig *rig)
{
	struct streams_fact fact;
	struct effect effect;

	for (; outbox_next(&rig->out, &effect); effect_drop(&effect)) {
		struct path *path = &rig->path[effect.link / 2];

		assert_int_not_equal(effect.kind, EFFECT_CLOSE);
		if (effect.kind != EFFECT_SEND)
			continue;
		*(struct blob **)queue_put(&path->messages, sizeof(struct blob *)) = blob_keep(effect.payload);
		path->waiting += blob_size(effect.payload);
	}
	while (streams_next_fact(rig->streams, &fact))
		blob_drop(fact.message);
	streams_ops.check(rig->streams);
}

static void run_jobs(struct rig *rig)
{
	for (size_t n = 0; n < BATCHES_PER_MSEC; n++) {
		if (rig->job == NULL && (rig->job = producer_take_job(rig->producer)) != NULL) {
			rig->job_due = rig->now + rig->job_time;
			rig->jobs++;
		}
		if (rig->job == NULL || rig->now < rig->job_due)
			return;
		compression_job_run(rig->job);
		producer_finish_job(rig->producer, rig->job, &rig->out);
		compression_job_free(rig->job);
		rig->job = NULL;
		collect(rig);
	}
}

static void give(struct rig *rig, const struct path *path, struct blob *message)
{
	assert_int_equal(streams_ops.receive(rig->streams, rig->now, link_of(rig, path), message, &rig->out), OK);
	blob_drop(message);
}

static void rig_init(struct rig *rig, struct producer_options options)
{
	rig->now = 1000;
	rng_init(&rig->rng, 1);
	rig->streams = streams_new(&(struct streams_options){.self = mesh_id(1), .seed = 1}, rig->now);
	options.stream = rig->stream = id_hash(bytes_of_text("logs"));
	options.max_stall = options.linger = MSEC_NEVER;
	rig->producer = producer_new(rig->streams, rig->now, &options);
	for (struct path *path = rig->path; path < rig->path + PATHS && path->rate > 0; path++) {
		struct link link = {.id = link_of(rig, path), .skills = path->skills != 0 ? path->skills : SKILLS_OF_0_8};

		link.peer = mesh_id(10 + (unsigned)link.id);
		streams_ops.linked(rig->streams, rig->now, &link, &rig->out);
		give(rig, path, stream_wire_attach(&rig->stream, bytes_of(NULL, 0), &(struct reader_claim){.key = link.id}));
	}
	collect(rig);
}

static void rig_fini(struct rig *rig)
{
	struct blob *message;

	streams_ops.check(rig->streams);
	streams_free(rig->streams);
	outbox_fini(&rig->out);
	if (rig->job != NULL)
		compression_job_free(rig->job);
	for (struct path *path = rig->path; path < rig->path + PATHS; path++) {
		while (queue_take(&path->messages, &message, sizeof(struct blob *)))
			blob_drop(message);
		queue_fini(&path->messages);
	}
}

static void write_batch(struct rig *rig)
{
	struct blob *batch = mesh_batch(producer_written(rig->producer), COUNT, RECORD_SIZE);
	struct bytes rest = blob_bytes(batch), record;

	while (rig->content == NOISE && records_next(&rest, &record))
		for (size_t at = sizeof(uint64_t); at < record.size; at += sizeof(uint64_t))
			bytes_put_be64(batch->data + (record.data - batch->data) + at, rng_next(&rig->rng));
	producer_write(rig->streams, rig->now, rig->producer, (struct batch){batch, COUNT}, &rig->out);
	collect(rig);
}

/* Checks that the records arrive once, in order and intact. */
static void deliver(struct path *path, const struct blob *blob)
{
	struct stream_message message;
	struct buffer plain = {};

	assert_int_equal(stream_wire_decode(blob_bytes(blob), &message), OK);
	if (message.kind != STREAM_BATCH && message.kind != STREAM_COMPRESSED)
		return;
	if (message.kind == STREAM_COMPRESSED) {
		assert_true(compression_decode(message.records, message.count,
			buffer_extend(&plain, compression_plain_size(message.records))));
		message.records = buffer_bytes(&plain);
	}
	assert_int_equal(message.sequence, path->next);
	mesh_check_content(&(struct streams_fact){.records = message.records, .sequence = path->next, .count = message.count});
	path->next += message.count;
	++*(message.kind == STREAM_BATCH ? &path->plain : &path->compressed);
	buffer_fini(&plain);
}

static void transmit(struct rig *rig, struct path *path)
{
	struct link_load load = {.awaits_receiver = path->consumer == READS_SLOWLY};
	struct blob **first, *blob;

	path->idle += path->waiting == 0;
	if (path->waiting == 0)
		return;
	path->progress = u64_min(path->progress + path->rate, path->waiting);
	while ((first = queue_first(&path->messages, sizeof *first)) && blob_size(*first) <= path->progress) {
		assert_true(queue_take(&path->messages, &blob, sizeof(struct blob *)));
		deliver(path, blob);
		path->progress -= blob_size(blob);
		load.acknowledged += blob_size(blob);
		blob_drop(blob);
	}
	path->waiting -= load.acknowledged;
	load.waiting = path->waiting - path->progress;
	streams_report_load(rig->streams, rig->now, link_of(rig, path), &load);
	streams_ops.sent(rig->streams, link_of(rig, path), load.acknowledged, &rig->out);
	if (path->consumer != WITHHOLDS_ACKS)
		give(rig, path, stream_wire_taken(path->next));
	collect(rig);
}

static void pass_msec(struct rig *rig)
{
	rig->now++;
	run_jobs(rig);
	for (struct path *path = rig->path; path < rig->path + PATHS; path++)
		transmit(rig, path);
}

/* Writes as fast as the producer has room. */
static void run(struct rig *rig, msec span)
{
	for (; span > 0; span--) {
		for (size_t n = 0; n < BATCHES_PER_MSEC && producer_has_room(rig->producer); n++)
			write_batch(rig);
		pass_msec(rig);
	}
}

/* Returns the msec that it took. */
static msec drain(struct rig *rig)
{
	msec start = rig->now;

	while (rig->path[0].next < producer_written(rig->producer) && rig->now < start + 10000)
		pass_msec(rig);
	assert_int_equal(rig->path[0].next, producer_written(rig->producer));
	return rig->now - start;
}

static void a_slow_link_gets_all_batches_but_the_first_compressed(void **)
{
	struct rig rig = {.path = {{.rate = SLOW}}};

	rig_init(&rig, (struct producer_options){.compresses = true});
	run(&rig, 20);
	assert_true(producer_is_compressing(rig.producer));
	drain(&rig);
	assert_int_equal(rig.path[0].plain, 1);
	assert_true(rig.path[0].compressed > 100);
	rig_fini(&rig);
}

static void a_lone_batch_is_sent_plain(void **)
{
	struct rig rig = {.path = {{.rate = SLOW}}};

	rig_init(&rig, (struct producer_options){.compresses = true});
	for (size_t n = 0; n < 20; n++) {
		write_batch(&rig);
		drain(&rig);
	}
	assert_int_equal(rig.path[0].plain, 20);
	assert_int_equal(rig.jobs, 0);
	rig_fini(&rig);
}

static void compression_follows_the_rate_of_the_link(void **)
{
	struct rig rig = {.path = {{.rate = FAST}}, .content = NOISE};

	rig_init(&rig, (struct producer_options){.compresses = true});
	run(&rig, 15);
	rig.content = ZEROS;
	rig.jobs = 0;
	run(&rig, 50);
	assert_int_equal(rig.jobs, 0);
	rig.path[0].rate = SLOW;
	run(&rig, 1000);
	assert_int_equal(rig.jobs, 0);
	run(&rig, 1100);
	drain(&rig);
	assert_true(rig.path[0].compressed > 50);
	rig_fini(&rig);
}

static void assert_stays_plain(struct path path, bool compresses)
{
	struct rig rig = {.path = {path}};

	rig_init(&rig, (struct producer_options){.compresses = compresses});
	pass_msec(&rig);
	run(&rig, 50);
	drain(&rig);
	assert_int_equal(rig.path[0].compressed, 0);
	rig_fini(&rig);
}

static void compression_needs_the_option_a_mosaik_node_and_a_fast_reader(void **)
{
	assert_stays_plain((struct path){.rate = SLOW}, false);
	assert_stays_plain((struct path){.rate = SLOW, .skills = SKILL_RELAYING}, true);
	assert_stays_plain((struct path){.rate = SLOW, .consumer = READS_SLOWLY}, true);
}

static void consumers_share_one_compressed_message(void **)
{
	struct rig rig = {.path = {{.rate = SLOW}, {.rate = SLOW / 2}, {.rate = SLOW, .skills = SKILL_RELAYING}}};

	rig_init(&rig, (struct producer_options){.compresses = true});
	run(&rig, 2);
	for (size_t n = 0; n < 200; n++)
		pass_msec(&rig);
	assert_int_equal(rig.jobs, 2 * BATCHES_PER_MSEC - 1);
	assert_int_equal(rig.path[0].compressed, rig.jobs);
	assert_int_equal(rig.path[1].compressed, rig.jobs);
	assert_int_equal(rig.path[2].plain, rig.jobs + 1);
	rig_fini(&rig);
}

static void a_consumer_that_lags_gets_compressed_batches(void **)
{
	struct rig rig = {.path = {{.rate = SLOW}}};

	rig_init(&rig, (struct producer_options){.compresses = true, .keep = 64 * MIB});
	for (size_t n = 0; n < 350; n++)
		write_batch(&rig);
	assert_true(producer_behind(rig.producer) > 8 * MIB);
	assert_in_range(drain(&rig), 1, 350 * BATCH_BYTES / SLOW / 10);
	rig_fini(&rig);
}

static void the_records_in_flight_are_bounded(void **)
{
	struct rig rig = {.path = {{.rate = SLOW, .consumer = WITHHOLDS_ACKS}}};

	rig_init(&rig, (struct producer_options){.compresses = true});
	while (producer_has_room(rig.producer) && producer_written(rig.producer) < 1000 * COUNT) {
		write_batch(&rig);
		run_jobs(&rig);
	}
	assert_in_range(producer_written(rig.producer) * RECORD_SIZE, 7 * MIB, 9 * MIB);
	run(&rig, 200);
	drain(&rig);
	assert_in_range(rig.path[0].compressed * BATCH_BYTES, 11 * MIB, 13 * MIB);
	rig_fini(&rig);
}

static void incompressible_batches_are_rarely_tried(void **)
{
	struct rig rig = {.path = {{.rate = 8 * SLOW}}, .content = NOISE};

	rig_init(&rig, (struct producer_options){.compresses = true});
	run(&rig, 400);
	drain(&rig);
	assert_in_range(rig.jobs, 8, rig.path[0].plain / 5);
	rig.content = ZEROS;
	run(&rig, 4);
	drain(&rig);
	assert_true(rig.path[0].compressed > 2 * BATCHES_PER_MSEC);
	rig_fini(&rig);
}

static void plain_batches_keep_the_link_busy_beside_a_slow_compressor(void **)
{
	static const msec job_times[] = {2, 50};

	for (size_t i = 0; i < 2; i++) {
		struct rig rig = {.path = {{.rate = 8 * SLOW}}, .content = NOISE};

		rig_init(&rig, (struct producer_options){.compresses = true});
		run(&rig, 200);
		rig.content = ZEROS;
		rig.job_time = job_times[i];
		rig.path[0].idle = 0;
		run(&rig, 200);
		assert_int_equal(rig.path[0].idle, 0);
		assert_true(i == 0 ? rig.path[0].compressed > 40 : rig.path[0].compressed == 0);
		rig_fini(&rig);
	}
}

static void the_end_follows_the_batches_that_wait(void **)
{
	struct rig rig = {.path = {{.rate = SLOW}}};
	struct stream_message last;

	rig_init(&rig, (struct producer_options){.compresses = true});
	for (size_t n = 0; n < 4; n++)
		write_batch(&rig);
	producer_end(rig.streams, rig.now, rig.producer, &rig.out);
	run_jobs(&rig);
	struct blob **sent = rig.path[0].messages.item;

	assert_int_equal(stream_wire_decode(blob_bytes(sent[rig.path[0].messages.count - 1]), &last), OK);
	assert_int_equal(last.kind, STREAM_END);
	drain(&rig);
	assert_int_equal(rig.path[0].compressed, 3);
	rig_fini(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_slow_link_gets_all_batches_but_the_first_compressed),
		cmocka_unit_test(a_lone_batch_is_sent_plain), cmocka_unit_test(compression_follows_the_rate_of_the_link),
		cmocka_unit_test(compression_needs_the_option_a_mosaik_node_and_a_fast_reader),
		cmocka_unit_test(consumers_share_one_compressed_message),
		cmocka_unit_test(a_consumer_that_lags_gets_compressed_batches),
		cmocka_unit_test(the_records_in_flight_are_bounded), cmocka_unit_test(incompressible_batches_are_rarely_tried),
		cmocka_unit_test(plain_batches_keep_the_link_busy_beside_a_slow_compressor),
		cmocka_unit_test(the_end_follows_the_batches_that_wait)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
