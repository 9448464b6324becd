/* follower_scene.h - a follower above simulated files, for tests of single cases. */
#ifndef TESTS_FOLLOWER_SCENE_H
#define TESTS_FOLLOWER_SCENE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>

#include "client/logfiles/rotated_name.h"
#include "streams/records/records.h"
#include "tests/sim/sim_files.h"

#define LOG "/log/app.log"
#define LONG_LINE 200000

static struct {
	struct sim_files files;
	const char *pattern;
	struct follower_options options;
	struct follower *follower;
	struct buffer stored, output; /* each line ends with '|', and notices are in angle brackets */
	struct buffer named; /* the notices of files that are read or skipped because of their names */
	msec now;
	bool is_spool_full; /* the follower scans, but does not read */
} scene;

static inline void on_notice(void *listener, const struct follower_notice *notice)
{
	static const char *const kind[] = {"no match", "unreadable", "compressed", "vanished", "truncated", "long", "unmatched",
		"unanchored", "unverified", "utf-16", "rewritten", "orphaned", "unterminated", "damaged", "read", "skipped"};
	char text[128];

	(void)listener;
	snprintf(text, sizeof text, "<%s %s %llu>", kind[notice->kind], notice->path, (unsigned long long)notice->offset);
	buffer_append(notice->kind >= FOLLOWER_READ_BY_NAME ? &scene.named : &scene.output, bytes_of_text(text));
}

static inline void stop(void)
{
	follower_free(scene.follower);
	scene.follower = NULL;
}

static inline int set_up(void **state)
{
	(void)state;
	memset(&scene, 0, sizeof scene);
	scene.pattern = LOG;
	scene.options = (struct follower_options){&sim_files_ops, &scene.files, on_notice, NULL, &scene.pattern, 1,
		.line_max = LONG_LINE};
	return 0;
}

static inline int tear_down(void **state)
{
	(void)state;
	stop();
	sim_files_fini(&scene.files);
	buffer_fini(&scene.stored);
	buffer_fini(&scene.named);
	buffer_fini(&scene.output);
	return 0;
}

static inline struct sim_file *put(const char *path, const char *text)
{
	struct sim_file *file = sim_files_find(&scene.files, path);

	file = file ? file : sim_files_create(&scene.files, path);
	sim_files_append(&scene.files, file, bytes_of_text(text));
	return file;
}

static inline void move(const char *from, const char *to)
{
	sim_files_rename(&scene.files, sim_files_find(&scene.files, from), to);
}

static inline void resize(size_t size)
{
	sim_files_resize(&scene.files, put(LOG, ""), size);
}

static inline void turn(void)
{
	enum follower_status status = FOLLOWER_BUSY;
	struct follower_batch batch;
	bool is_snapshot;

	follower_turn(scene.follower, scene.now);
	while (status == FOLLOWER_BUSY && !scene.is_spool_full) {
		status = follower_read(scene.follower, scene.now, (struct follower_limit){1, SIZE_MAX}, &batch);
		struct bytes rest = batch.records ? blob_bytes(batch.records) : bytes_of(NULL, 0), line;
		while (records_next(&rest, &line)) {
			buffer_append(&scene.output, line);
			buffer_append(&scene.output, bytes_of_text("|"));
		}
		blob_drop(batch.records);
	}
	struct bytes changes = follower_take_changes(scene.follower, &is_snapshot);
	if (is_snapshot)
		buffer_clear(&scene.stored);
	buffer_append(&scene.stored, changes);
}

/* Starts the follower if it is stopped. Returns its output, which is valid until the next call. */
static inline const char *run_for(msec span)
{
	msec end = scene.now + span;

	if (!scene.follower)
		scene.follower = follower_new(&scene.options, buffer_bytes(&scene.stored));
	buffer_clear(&scene.output);
	sim_files_send_events(&scene.files, scene.follower);
	for (; scene.now < end; scene.now = msec_min(end, msec_max(scene.now + 1, follower_deadline(scene.follower))))
		turn();
	buffer_append(&scene.output, bytes_of("", 1));
	return (const char *)scene.output.data;
}

#define EXPECT(output) assert_string_equal(run_for(500), output)
#define EXPECT_LATER(output) assert_string_equal(run_for((msec)3 * FOLLOWER_QUIET), output)

static inline struct sim_file *copy_file(const char *from, const char *to)
{
	struct sim_file *copy = put(to, "");

	sim_files_append(&scene.files, copy, buffer_bytes(&sim_files_find(&scene.files, from)->content));
	return copy;
}

/* As gzip does, it keeps the time and deletes the input. */
static inline void convert(const char *from, const char *to)
{
	copy_file(from, to)->modified = sim_files_find(&scene.files, from)->modified;
	move(from, "");
}

static inline void follow_one_rename(const char *name)
{
	put(LOG, "1\n");
	EXPECT("1|");
	move(LOG, name);
	put(LOG, "2\n");
	EXPECT("2|");
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

#endif
