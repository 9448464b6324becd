/* stream_compression_test.c - compressed batches in pages, at their admission and in the state machine. */
#include "tests/unit/streams/replica/stream_bench.h"

#include "core/wire/cbor.h"
#include "core/wire/skill.h"

#define COUNT 10
#define RECORD_SIZE 1000

static struct {
	struct state state;
	struct buffer plain, compressed, prepared;
} rig;

static struct stream_batch plain_batch(uint64_t first)
{
	return (struct stream_batch){first, COUNT, .records = buffer_bytes(&rig.plain)};
}

static struct stream_batch compressed_batch(uint64_t first)
{
	return (struct stream_batch){first, COUNT, .records = buffer_bytes(&rig.compressed)};
}

/* On success, *command is what enters the log. */
static enum error admit(struct stream_command *command)
{
	struct buffer encoded = {0};

	stream_command_encode(command, &encoded);
	buffer_clear(&rig.prepared);
	enum error error = rig.state.ops->prepare(rig.state.self, &(struct state_proposer){0}, buffer_bytes(&encoded),
		&rig.prepared);

	buffer_fini(&encoded);
	return error != OK ? error : stream_command_decode(buffer_bytes(&rig.prepared), command);
}

static int set_up(void **unused)
{
	(void)unused;
	rig.state = started(1, STREAM_KEEP_ALL);
	stream_state_set_gate(&rig.state, (struct stream_gate){.intake = STREAM_IS_OPEN});
	for (uint8_t n = 0; n < COUNT; n++)
		cbor_put_bytes(&rig.plain, bytes_of((uint8_t[RECORD_SIZE]){n}, RECORD_SIZE));
	return compression_encode(buffer_bytes(&rig.plain), COUNT, &rig.compressed) ? 0 : 1;
}

static int tear_down(void **unused)
{
	(void)unused;
	rig.state.ops->free(rig.state.self);
	buffer_fini(&rig.plain);
	buffer_fini(&rig.compressed);
	buffer_fini(&rig.prepared);
	return 0;
}

static void only_a_verified_batch_is_stored_and_it_counts_with_its_compressed_size(void **unused)
{
	struct stream_command append = {STREAM_APPEND, id_of(1), .batch = compressed_batch(0)};

	(void)unused;
	assert_int_equal(apply(&rig.state, append).kind, STREAM_INVALID); /* as in 0.5 */
	assert_int_equal(admit(&append), OK);
	assert_int_equal(stream_command_capabilities(NULL, buffer_bytes(&rig.prepared)), SKILL_V0_6);
	assert_int_equal(apply(&rig.state, append).added, COUNT);
	assert_int_equal(stream_state_summary(&rig.state)->extents.bytes, 58 + rig.compressed.size);
}

static void assert_refused(void)
{
	struct buffer page = {0};
	struct stream_batch batch = compressed_batch(0);

	stream_batch_encode(&batch, &page);
	for (int claims = 0; claims < 2; claims++) {
		struct stream_command commands[] = {{STREAM_APPEND, .batch = batch, .is_verified = claims},
			{STREAM_APPEND_NUMBERED, .batch = batch, .is_verified = claims},
			{STREAM_RESTORE_PAGE, .bytes = buffer_bytes(&page), .is_verified = claims}};

		for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
			assert_int_equal(admit(&commands[i]), ERROR_MALFORMED);
	}
	buffer_fini(&page);
}

static void a_bad_frame_never_reaches_the_log(void **unused)
{
	(void)unused;
	bytes_put_be32(rig.compressed.data + 1, (uint32_t)rig.plain.size / 2);
	assert_refused();
	bytes_put_be32(rig.compressed.data + 1, UINT32_MAX);
	assert_refused();
	bytes_put_be32(rig.compressed.data + 1, (uint32_t)rig.plain.size);
	memset(rig.compressed.data + 12, 0xff, 8);
	assert_refused();
}

static void a_page_that_would_not_fit_in_a_plain_command_is_refused(void **unused)
{
	struct buffer page = {0};

	(void)unused;
	for (struct stream_batch batch = compressed_batch(0); batch.first * RECORD_SIZE < STREAM_RESTORE_MAX;
		batch.first += COUNT)
		stream_batch_encode(&batch, &page);
	struct stream_command restore = {STREAM_RESTORE_PAGE, .bytes = buffer_bytes(&page)};

	assert_int_equal(admit(&restore), ERROR_MALFORMED);
	restore.bytes = stream_page_prefix(restore.bytes, STREAM_RESTORE_MAX);
	assert_int_equal(admit(&restore), OK);
	assert_true(restore.is_verified);
	buffer_fini(&page);
}

static void a_compressed_batch_applies_whole_or_not_at_all(void **unused)
{
	struct stream_command append = {STREAM_APPEND, id_of(1), .batch = compressed_batch(0), .is_verified = true};

	(void)unused;
	assert_int_equal(apply(&rig.state, append_of(1, 0, 3)).added, 3);
	assert_int_equal(apply(&rig.state, append).kind, STREAM_INVALID);
	assert_int_equal(apply(&rig.state, (struct stream_command){STREAM_APPEND, id_of(1), .batch = plain_batch(0)}).added, 7);
	struct stream_result repeated = apply(&rig.state, append);

	assert_true(repeated.kind == STREAM_APPLIED && repeated.added == 0 && repeated.next == COUNT);
}

static void a_clip_decompresses_only_divided_batches_and_stops_at_an_unreadable_one(void **unused)
{
	struct buffer page = {0}, clipped = {0};
	struct stream_batch batch;

	(void)unused;
	for (batch = compressed_batch(0); batch.first < 30; batch.first += COUNT)
		stream_batch_encode(&batch, &page);
	assert_true(stream_page_clip(buffer_bytes(&page), (struct range){4, 25}, &clipped));
	for (struct bytes rest = buffer_bytes(&clipped); stream_batch_next(&rest, &batch);) {
		struct range range = {batch.first, batch.first + batch.count};

		assert_int_equal(compression_is_used(batch.records), batch.first == COUNT);
		assert_true(stream_batch_equal(batch, compressed_batch(batch.first / COUNT * COUNT), range));
		assert_false(stream_batch_equal(batch, plain_batch(batch.first - 1), range));
	}
	assert_int_equal(batch.first + batch.count, 25);
	page.data[page.size - 1] = 1;
	buffer_clear(&clipped);
	assert_false(stream_page_clip(buffer_bytes(&page), (struct range){4, 25}, &clipped));
	assert_int_equal(stream_page_range(buffer_bytes(&clipped)).end, 20);
	buffer_fini(&page);
	buffer_fini(&clipped);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {TEST(only_a_verified_batch_is_stored_and_it_counts_with_its_compressed_size),
		TEST(a_bad_frame_never_reaches_the_log), TEST(a_page_that_would_not_fit_in_a_plain_command_is_refused),
		TEST(a_compressed_batch_applies_whole_or_not_at_all),
		TEST(a_clip_decompresses_only_divided_batches_and_stops_at_an_unreadable_one)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
