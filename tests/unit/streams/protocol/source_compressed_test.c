/* source_compressed_test.c - a consumer that receives compressed batches. */
#include "alone.h"

#include "streams/records/compression.h"

#define COUNT 500 /* records of a batch */
#define RECORD_SIZE 1000
#define BATCHES 40

static struct blob *compressed_batch(uint64_t sequence)
{
	struct blob *plain = mesh_batch(sequence, COUNT, RECORD_SIZE);
	struct buffer records = {0};

	assert_true(compression_encode(blob_bytes(plain), COUNT, &records));
	struct blob *message = stream_wire_compressed(sequence, COUNT, buffer_bytes(&records));

	buffer_fini(&records);
	blob_drop(plain);
	return message;
}

static size_t held_bytes(const struct alone *a)
{
	struct channel_stats stats;

	assert_true(consumer_channel(a->consumer, 0, &stats));
	return stats.held;
}

static size_t take_credit(struct alone *a)
{
	struct effect effect;
	size_t credit = 0;

	for (; outbox_next(&a->out, &effect); effect_drop(&effect))
		credit += effect.kind == EFFECT_CONSUMED ? effect.bytes : 0;
	return credit;
}

/* Every fourth batch is plain. Returns the bytes on the link. */
static size_t send_batches(struct alone *a, link_id link)
{
	size_t sent = 0;

	for (uint64_t n = 0; n < BATCHES; n++) {
		struct blob *message = n % 4 == 3 ? batch(n * COUNT, COUNT, RECORD_SIZE) : compressed_batch(n * COUNT);

		sent += blob_size(message);
		assert_int_equal(give(a, link, message), OK);
	}
	return sent;
}

static void a_slow_owner_holds_one_window_and_the_link_gets_all_its_credit(void **state)
{
	struct alone a = alone_new();

	(void)state;
	found(&a, false);
	link_id link = run_at(&a, 0);

	discard_effects(&a);
	size_t sent = send_batches(&a, link);

	for (uint64_t n = 0; n < BATCHES; n++) {
		assert_in_range(held_bytes(&a), 1, 5 * MIB);
		expect_batch(&a, n * COUNT, COUNT);
		streams_ops.tick(a.streams, a.now, &a.out);
		streams_ops.check(a.streams);
	}
	assert_int_equal(held_bytes(&a), 0);
	assert_int_equal(take_credit(&a), sent);
	alone_free(&a);
}

static void a_bad_frame_ends_the_link_also_after_it_was_deferred(void **state)
{
	struct alone a = alone_new();
	struct blob *bad = compressed_batch((uint64_t)BATCHES * COUNT);

	(void)state;
	bad->data[bad->end - 1] = 1;
	found(&a, false);
	link_id link = run_at(&a, 0);

	(void)send_batches(&a, link);
	assert_int_equal(give(&a, link, blob_keep(bad)), OK);
	for (uint64_t n = 0; n < BATCHES; n++) {
		expect_batch(&a, n * COUNT, COUNT);
		streams_ops.tick(a.streams, a.now, &a.out);
	}
	assert_int_equal(next_fact(&a, CONSUMER_LOST).reason, ERROR_MALFORMED);
	assert_int_equal(next_effect(&a, EFFECT_CLOSE).reason, ERROR_MALFORMED);
	lose(&a, link, ERROR_MALFORMED);
	(void)until_retry(&a);
	link = run_at(&a, (uint64_t)BATCHES * COUNT);
	assert_int_equal(give(&a, link, bad), ERROR_MALFORMED);
	no_fact(&a);
	alone_free(&a);
}

static void only_a_batch_that_arrived_compressed_has_that_form(void **)
{
	struct alone a = alone_forwarding(FORWARDS_BATCHES);

	found(&a, false);
	(void)send_batches(&a, run_at(&a, 0));
	for (uint64_t n = 0; n < BATCHES; n++) {
		struct streams_fact fact = next_fact(&a, CONSUMER_BATCH);
		struct buffer expected = {};

		assert_true(n % 4 == 3 || compression_encode(fact.records, COUNT, &expected));
		assert_true(bytes_equal(source_compressed_form(&fact), buffer_bytes(&expected)));
		buffer_fini(&expected);
		consumer_consumed(a.streams, fact.link, blob_size(fact.message), &a.out);
		blob_drop(fact.message);
		streams_ops.tick(a.streams, a.now, &a.out);
	}
	alone_free(&a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_slow_owner_holds_one_window_and_the_link_gets_all_its_credit),
		cmocka_unit_test(a_bad_frame_ends_the_link_also_after_it_was_deferred),
		cmocka_unit_test(only_a_batch_that_arrived_compressed_has_that_form)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
