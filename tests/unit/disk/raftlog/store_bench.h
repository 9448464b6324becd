/*
 * store_bench.h - a store in a directory of its own, with a loop that runs until a request is answered.
 */
#ifndef TESTS_STORE_BENCH_H
#define TESTS_STORE_BENCH_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "core/base/memory.h"
#include "disk/raftlog/store.h"

struct bench {
	char directory[64];
	uv_loop_t loop;
	struct store *store;
	struct image image;
	struct store_found found;
	uint64_t answered;       /* the newest token */
	enum error status;
	uint64_t token;
	bool streams_snapshot;
};

static inline struct id group_id(void)
{
	return id_hash(bytes_of_text("group"));
}

static inline void done(void *self, uint64_t token, enum error status)
{
	struct bench *bench = self;

	assert_true(token > bench->answered);
	bench->answered = token;
	bench->status = status;
}

static inline enum store_trouble open_as(struct bench *bench, const char *peer)
{
	struct store_options options = {.directory = bench->directory, .group = group_id(),
		.peer = id_hash(bytes_of_text(peer)), .loop = &bench->loop, .done = done, .self = bench,
		.streams_snapshot = bench->streams_snapshot};

	return store_open(&options, &bench->store, &bench->image, &bench->found);
}

static inline void bench_init(struct bench *bench)
{
	*bench = (struct bench){.directory = "/tmp/mosaik-store.XXXXXX"};
	assert_non_null(mkdtemp(bench->directory));
	assert_int_equal(uv_loop_init(&bench->loop), 0);
	assert_int_equal(open_as(bench, "me"), STORE_NO_TROUBLE);
}

static inline void bench_close(struct bench *bench)
{
	store_close(bench->store);
	bench->store = NULL;
	image_fini(&bench->image);
	assert_int_equal(uv_run(&bench->loop, UV_RUN_DEFAULT), 0);
}

static inline void bench_again(struct bench *bench)
{
	bench_close(bench);
	assert_int_equal(open_as(bench, "me"), STORE_NO_TROUBLE);
}

/* Goes on with what the disk has at this moment, as after kill -9. The store has to be opened. */
static inline void bench_kill(struct bench *bench)
{
	struct bench killed = *bench;
	char command[256];

	snprintf(bench->directory, sizeof bench->directory, "/tmp/mosaik-store.XXXXXX");
	assert_non_null(mkdtemp(bench->directory));
	snprintf(command, sizeof command, "cp -r %s/. %s", killed.directory, bench->directory);
	assert_int_equal(system(command), 0);
	bench_close(bench);
	snprintf(command, sizeof command, "rm -rf %s", killed.directory);
	assert_int_equal(system(command), 0);
}

static inline void bench_fini(struct bench *bench)
{
	char command[128];

	if (bench->store)
		bench_close(bench);
	assert_int_equal(uv_loop_close(&bench->loop), 0);
	snprintf(command, sizeof command, "rm -rf %s", bench->directory);
	assert_int_equal(system(command), 0);
}

static inline struct persist *request(struct bench *bench)
{
	return persist_new(++bench->token);
}

static inline void put(struct bench *bench, struct persist *persist)
{
	uint64_t token = persist->token;

	store_put(bench->store, persist);
	for (int i = 0; i < 1000 && bench->answered < token; i++)
		uv_run(&bench->loop, UV_RUN_ONCE);
	assert_int_equal(bench->answered, token);
	assert_int_equal(bench->status, OK);
}

static inline void append(struct persist *persist, uint64_t index, uint64_t term, const char *text)
{
	struct log_entry entry = {.head = {.index = index, .term = term, .kind = ENTRY_COMMANDS, .commands = 1,
		.position = index - 1}, .payload = blob_copy(bytes_of_text(text))};

	memset(entry.head.chain.byte, (int)index, sizeof entry.head.chain.byte);
	persist_append(persist, &entry);
	blob_drop(entry.payload);
}

static inline void set_hard(struct persist *persist, uint64_t term)
{
	persist->has_hard = true;
	persist->hard = (struct hard_state){.lineage = id_hash(bytes_of_text("lineage")), .incarnation = 7, .term = term,
		.vote = {id_hash(bytes_of_text("voted for")), 9}, .had_three = true};
}

static inline void put_entries(struct bench *bench, uint64_t first, uint64_t last, uint64_t term)
{
	struct persist *persist = request(bench);
	char text[32];

	set_hard(persist, term);
	for (uint64_t i = first; i <= last; i++) {
		snprintf(text, sizeof text, "command %d", (int)i);
		append(persist, i, term, text);
	}
	put(bench, persist);
}

static inline void put_chunk(struct bench *bench, uint64_t index, uint32_t number)
{
	struct persist *persist = request(bench);

	persist->chunk_of = index;
	persist->chunk_number = number;
	persist->chunk = blob_copy(bytes_of_text(number == 0 ? "first" : "later"));
	put(bench, persist);
}

static inline void put_meta(struct bench *bench, uint64_t index, uint32_t chunks, uint64_t log_first)
{
	struct persist *persist = request(bench);
	struct member voter = {id_hash(bytes_of_text("voter")), 3};

	persist->has_meta = true;
	persist->meta = (struct snapshot_meta){.index = index, .term = 1, .position = index - 2, .chunks = chunks,
		.configuration_index = 1, .configuration = {.incoming = {.count = 1, .member = {voter}}}};
	persist->log_first = log_first;
	put(bench, persist);
}

static inline void put_snapshot(struct bench *bench, uint64_t index, uint32_t chunks, uint64_t log_first)
{
	for (uint32_t i = 0; i < chunks; i++)
		put_chunk(bench, index, i);
	put_meta(bench, index, chunks, log_first);
}

static inline void data_path(const struct bench *bench, char out[256])
{
	struct id id = group_id();
	char group[ID_TEXT_SIZE];

	id_format(&id, group);
	snprintf(out, 256, "%s/%s/data.mdb", bench->directory, group);
}

#endif
