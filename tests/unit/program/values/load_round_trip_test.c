/* load_round_trip_test.c - from a file or a pipe, a list loads back exactly or is refused, and a dump always loads. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include <uv.h>

#include "program/values/collection_input.h"
#include "program/values/values.h"
#include "program/values/values_state.h"
#include "program/verbs/verbs.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/rng.h"
#include "core/base/text.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define PICK(rng, array) (array)[rng_below(rng, COUNT(array))]
#define SEEDS 3000
#define ENTRIES_MAX 4

struct sample {
	struct collection_shape shape;
	size_t count;
	struct bytes part[ENTRIES_MAX][PARTS];
	struct buffer room[ENTRIES_MAX][PARTS];
};

static uv_loop_t loop;

/* ---- stores ---- */

static void draw_part(struct rng *rng, enum type type, enum part part, struct buffer *out)
{
	static const char *const texts[] = {"a", "b", "1", " ", "\t", "\n", "\r", "\"", "\"", "\"x\"", "\\", "\\n", ",", ";",
		"{", "}", "[", "]", "key", "value", "priority", "sep=;", "#TYPE a", "é", "\xff\xfe", TEXT_BOM, "[\"a\"",
		"[\"a\",", "\"b\"]", "{\"key\":\"a\"", "{\"key\":\"a\",", "\"value\":\"b\"}", "{\"value\":\"b\"}",
		"{\"key\":\"a\",\"mosaik\":{}}", "{\"value\":1,\"mosaik\":{}}", "{\"value\":\"b\",\"mosaik\":{}}",
		"{\"key\":\"a\",\"value\":\"b\"}", "{\"key\":\"a\",\"mosaik\":{}"};
	static const char *const documents[] = {"1", "\"key\"", "\"value\"", "\"priority\"", "\"a\\\"\"", "\"a\\tb,c\"", "\"\"",
		"[]", "{}", "[1,2]", "[\"a\"]", "{\"value\":1}", "{\"key\":1,\"value\":2}", "[{\"key\":1,\"value\":2}]",
		"{\"mosaik\":{},\"value\":1}", "{\"key\":1,\"mosaik\":{}}", "[{\"mosaik\":{},\"value\":1}]",
		"{\"level\":\"mosaik\"}"};
	static const char *const numbers[] = {"0", "7", "18446744073709551615"};
	struct buffer text = {0};

	do {
		buffer_clear(out);
		buffer_clear(&text);
		if (type == TYPE_JSON || type == TYPE_U64)
			buffer_append(&text, bytes_of_text(type == TYPE_JSON ? PICK(rng, documents) : PICK(rng, numbers)));
		else
			for (uint64_t n = rng_below(rng, 2) == 0 ? 1 : rng_below(rng, 4); n > 0; n--)
				buffer_append(&text, bytes_of_text(PICK(rng, texts)));
	} while (values_parse_part(part, type, buffer_bytes(&text), out) != OK);
	buffer_fini(&text);
}

/* Keys are distinct, and the first part ascends, as in a list. */
static bool may_follow(const struct sample *sample, size_t n)
{
	enum collection_kind kind = sample->shape.kind;

	for (size_t i = 0; i < n && kind != COLLECTION_VEC; i++) {
		int keys = bytes_compare(sample->part[i][PART_KEY], sample->part[n][PART_KEY]);
		int priorities = bytes_compare(sample->part[i][PART_PRIORITY], sample->part[n][PART_PRIORITY]);

		if (keys == 0 || (priorities != 0 ? priorities : keys) > 0)
			return false;
	}
	return true;
}

static void draw_sample(struct rng *rng, struct sample *sample)
{
	static const enum collection_kind kinds[] = {COLLECTION_MAP, COLLECTION_VEC, COLLECTION_SET, COLLECTION_PQUEUE};
	static const enum type types[] = {TYPE_BYTES, TYPE_BYTES, TYPE_STR, TYPE_JSON, TYPE_U64};

	*sample = (struct sample){.shape.kind = PICK(rng, kinds)};
	for (unsigned i = 0; i < PARTS; i++)
		if (collection_has(sample->shape.kind, (enum part)i))
			sample->shape.type[i] = PICK(rng, types);
	for (uint64_t left = 1 + rng_below(rng, ENTRIES_MAX); left > 0; left--) {
		size_t n = sample->count;

		for (unsigned i = 0; i < PARTS; i++) {
			if (collection_has(sample->shape.kind, (enum part)i))
				draw_part(rng, sample->shape.type[i], (enum part)i, &sample->room[n][i]);
			sample->part[n][i] = buffer_bytes(&sample->room[n][i]);
		}
		sample->count += may_follow(sample, n);
	}
}

static void sample_fini(struct sample *sample)
{
	for (size_t n = 0; n < ENTRIES_MAX; n++)
		for (unsigned i = 0; i < PARTS; i++)
			buffer_fini(&sample->room[n][i]);
}

static void dump_entry(const struct collection_shape *shape, const struct bytes part[PARTS], struct buffer *out)
{
	values_entry_open(shape, part, out);
	values_state_add(shape, &(struct entry_state){0}, out);
	buffer_append(out, bytes_of_text("}\n"));
}

/* Returns false if `ls` fails. */
static bool list(const struct sample *sample, struct buffer *out)
{
	const struct verb_call call = {.shape = &sample->shape, .options = &(struct verb_options){.form = VERB_TEXT}};

	for (size_t n = 0; n < sample->count; n++) {
		if (verb_why_unlisted(&call, n, sample->part[n]))
			return false;
		verb_show_entry(&call, n, sample->part[n], out);
	}
	return true;
}

/* ---- loads ---- */

/* Makes stdin a file with the text, or an empty pipe. Returns the writing end of the pipe, or -1. */
static int replace_stdin(struct bytes text, bool is_pipe)
{
	int end[2] = {-1, -1};

	if (is_pipe) {
		assert_int_equal(pipe(end), 0);
	} else {
		end[0] = memfd_create("input.csv", 0);
		assert_int_equal(pwrite(end[0], text.data, text.size, 0), text.size);
	}
	assert_int_equal(dup2(end[0], STDIN_FILENO), STDIN_FILENO);
	close(end[0]);
	return end[1];
}

/* Appends the dump of the loaded entries. A pipe gets the text in pieces of at most `piece` bytes; 0: stdin is a file. */
static enum feed_status load(const struct collection_input_options *options, struct bytes text, size_t piece,
	struct buffer *out)
{
	int writer = replace_stdin(text, piece > 0);
	struct collection_input *input = collection_input_open(options);
	struct buffer part[PARTS] = {{0}};
	enum feed_status status;

	while ((status = collection_input_next(input, part)) == FEED_RECORD || status == FEED_WAIT) {
		size_t size = u64_min(piece, text.size);

		if (status == FEED_RECORD) {
			dump_entry(options->shape,
				(struct bytes[]){buffer_bytes(&part[0]), buffer_bytes(&part[1]), buffer_bytes(&part[2])}, out);
			continue;
		}
		if (size > 0) {
			assert_int_equal(write(writer, text.data, size), size);
			text = bytes_of(text.data + size, text.size - size);
		} else if (writer >= 0) {
			close(writer);
			writer = -1;
		}
		uv_run(&loop, UV_RUN_ONCE);
	}
	collection_input_close(input);
	uv_run(&loop, UV_RUN_NOWAIT);
	if (writer >= 0)
		close(writer);
	for (unsigned i = 0; i < PARTS; i++)
		buffer_fini(&part[i]);
	return status;
}

/* Returns whether the text was loaded, which must have given the entries of `dump`. */
static bool loads(struct rng *rng, const struct collection_input_options *options, struct bytes text, struct bytes dump)
{
	struct buffer filed = {0}, piped = {0};
	int errors = dup(STDERR_FILENO), null = open("/dev/null", O_WRONLY);

	ASSERT(errors >= 0 && null >= 0);
	dup2(null, STDERR_FILENO);
	enum feed_status from_file = load(options, text, 0, &filed),
			 from_pipe = load(options, text, 1 + rng_below(rng, 32), &piped);

	dup2(errors, STDERR_FILENO);
	close(errors);
	close(null);
	if (from_file != from_pipe || !bytes_equal(buffer_bytes(&filed), buffer_bytes(&piped)) ||
		(from_file != FEED_BAD && !bytes_equal(buffer_bytes(&filed), dump)))
		fail_msg("a %s misreads\n%.*s\nas\n%.*s", collection_kind_name(options->shape->kind), (int)text.size,
			(const char *)text.data, (int)filed.size, (const char *)filed.data);
	buffer_fini(&filed);
	buffer_fini(&piped);
	return from_file == FEED_END;
}

static void lists_and_dumps_load_back_exactly_or_are_refused(void **state)
{
	size_t loaded = 0;

	(void)state;
	assert_int_equal(uv_loop_init(&loop), 0);
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct buffer dump = {0}, listing = {0};
		struct sample sample;
		struct collection_input_options options = {.loop = &loop, .shape = &sample.shape};
		struct rng rng;

		rng_init(&rng, seed);
		draw_sample(&rng, &sample);
		for (size_t n = 0; n < sample.count; n++)
			dump_entry(&sample.shape, sample.part[n], &dump);
		assert_true(loads(&rng, &options, buffer_bytes(&dump), buffer_bytes(&dump)));
		if (list(&sample, &listing)) {
			loaded += loads(&rng, &options, buffer_bytes(&listing), buffer_bytes(&dump));
			options.format.kind = INPUT_LS;
			assert_true(loads(&rng, &options, buffer_bytes(&listing), buffer_bytes(&dump)));
		}
		buffer_fini(&dump);
		buffer_fini(&listing);
		sample_fini(&sample);
	}
	assert_in_range(loaded, SEEDS * 2 / 3, SEEDS - 1);
	assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(lists_and_dumps_load_back_exactly_or_are_refused)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
