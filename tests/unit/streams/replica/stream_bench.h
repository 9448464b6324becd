/* stream_bench.h - applies commands to the state of a replicated stream. */
#ifndef TESTS_REPLICATED_STREAM_BENCH_H
#define TESTS_REPLICATED_STREAM_BENCH_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "streams/replica/stream_state.h"

#define TERM 2

static inline struct id id_of(uint64_t number)
{
	struct id id = {{1}};

	bytes_put_be64(id.byte + 1, number);
	return id;
}

static inline struct stream_result apply(const struct state *state, struct stream_command command)
{
	struct buffer encoded = {0}, answer = {0};
	struct stream_result result;

	stream_command_encode(&command, &encoded);
	state->ops->apply(state->self, &(struct state_moment){.term = TERM}, buffer_bytes(&encoded), &answer, NULL);
	assert_int_equal(stream_result_decode(buffer_bytes(&answer), &result), OK);
	buffer_fini(&encoded);
	buffer_fini(&answer);
	return result;
}

static inline struct state started(uint64_t history, struct stream_retention retention)
{
	struct state state = stream_state_new();

	apply(&state, (struct stream_command){STREAM_START_RUN, id_of(history), TERM, .retention = retention});
	return state;
}

/* At most ten records, all empty. */
static inline struct stream_batch batch_of(uint64_t first, uint64_t count)
{
	return (struct stream_batch){first, count, .records = bytes_of("@@@@@@@@@@", count)};
}

static inline struct stream_command append_of(uint64_t publisher, uint64_t first, uint64_t count)
{
	return (struct stream_command){STREAM_APPEND, id_of(publisher), .batch = batch_of(first, count)};
}

#endif
