/*
 * store_test.c - what a store promises it still has after it was opened again; what is damaged is set aside.
 */
#include <sys/resource.h>

#include "disk/raftlog/store_judge.h"
#include "store_bench.h"

static void a_new_store_is_empty(void **state)
{
	struct bench bench;

	(void)state;
	bench_init(&bench);
	assert_int_equal(bench.found.state, STORE_NEW);
	assert_int_equal(bench.image.hard.incarnation, 0);
	bench_again(&bench);
	assert_int_equal(bench.found.state, STORE_NEW);
	bench_fini(&bench);
}

static long page_faults_of_children(void)
{
	struct rusage usage;

	assert_int_equal(getrusage(RUSAGE_CHILDREN, &usage), 0);
	return usage.ru_minflt;
}

static void only_a_store_with_a_data_file_is_checked_in_a_child(void **state)
{
	long before = page_faults_of_children();
	struct bench bench;

	(void)state;
	bench_init(&bench);
	assert_int_equal(page_faults_of_children(), before);
	bench_again(&bench);
	assert_true(page_faults_of_children() > before);
	bench_fini(&bench);
}

static void what_was_answered_is_there_again(void **state)
{
	struct bench bench;
	const struct image *image = &bench.image;

	(void)state;
	bench_init(&bench);
	put_entries(&bench, 1, 300, 4);
	bench_again(&bench);
	assert_int_equal(bench.found.state, STORE_INTACT);
	assert_int_equal(image->hard.term, 4);
	assert_int_equal(image->hard.incarnation, 7);
	assert_int_equal(image->hard.vote.incarnation, 9);
	assert_true(image->hard.had_three);
	assert_int_equal(image->count, 300);
	assert_int_equal(image->entry[299].head.index, 300);
	assert_int_equal(image->entry[299].head.kind, ENTRY_COMMANDS);
	assert_int_equal(image->entry[299].head.position, 299);
	assert_int_equal(image->entry[299].head.chain.byte[3], 300 & 0xff);
	assert_true(bytes_equal(blob_bytes(image->entry[41].payload), bytes_of_text("command 42")));
	bench_fini(&bench);
}

static void the_commit_hint_is_written_while_idle_and_at_close(void **state)
{
	const struct chain first = {{1}}, second = {{2}};
	struct bench bench;

	(void)state;
	bench_init(&bench);
	put_entries(&bench, 1, 3, 1);
	store_note_commit(bench.store, &first);
	uv_run(&bench.loop, UV_RUN_DEFAULT);
	bench_kill(&bench);
	assert_int_equal(open_as(&bench, "me"), STORE_NO_TROUBLE);
	assert_true(chain_equal(&bench.image.committed, &first));
	store_note_commit(bench.store, &second);
	bench_again(&bench);
	assert_true(chain_equal(&bench.image.committed, &second));
	bench_fini(&bench);
}

static void a_conflict_is_rewritten(void **state)
{
	struct bench bench;
	struct persist *persist;

	(void)state;
	bench_init(&bench);
	put_entries(&bench, 1, 10, 1);
	persist = request(&bench);
	persist->truncate_from = 6;
	append(persist, 6, 2, "another");
	put(&bench, persist);
	bench_again(&bench);
	assert_int_equal(bench.image.count, 6);
	assert_int_equal(bench.image.entry[5].head.term, 2);
	bench_fini(&bench);
}

static void a_snapshot_takes_the_place_of_the_log_before_it(void **state)
{
	struct bench bench;

	(void)state;
	bench_init(&bench);
	put_entries(&bench, 1, 100, 1);
	put_snapshot(&bench, 40, 3, 31);
	put_snapshot(&bench, 80, 2, 71);
	bench_again(&bench);
	assert_int_equal(bench.found.state, STORE_INTACT);
	assert_int_equal(bench.image.meta.index, 80);
	assert_int_equal(bench.image.meta.position, 78);
	assert_int_equal(bench.image.meta.chunks, 2);
	assert_int_equal(bench.image.meta.configuration.incoming.member[0].incarnation, 3);
	assert_true(bytes_equal(blob_bytes(bench.image.chunk[1]), bytes_of_text("later")));
	assert_int_equal(bench.image.entry[0].head.index, 71);
	assert_int_equal(bench.image.count, 30);
	bench_fini(&bench);
}

/* A member that lags writes down its own state while it fetches a newer one. */
static void a_newer_snapshot_may_come_in_while_an_older_one_is_completed(void **state)
{
	struct bench bench;

	(void)state;
	bench_init(&bench);
	put_entries(&bench, 1, 10, 1);
	put_chunk(&bench, 80, 0);
	put_snapshot(&bench, 8, 3, 6);
	put_chunk(&bench, 80, 1);
	bench_again(&bench);
	assert_int_equal(bench.found.state, STORE_INTACT);
	assert_int_equal(bench.image.meta.index, 8);
	put_meta(&bench, 80, 2, 81);
	bench_again(&bench);
	assert_int_equal(bench.found.state, STORE_INTACT);
	assert_int_equal(bench.image.meta.index, 80);
	assert_true(bytes_equal(blob_bytes(bench.image.chunk[0]), bytes_of_text("first")));
	bench_fini(&bench);
}

/* Crashed between the chunks and the meta that makes them count. */
static void a_snapshot_without_its_meta_is_none(void **state)
{
	struct bench bench;
	struct persist *persist;

	(void)state;
	bench_init(&bench);
	put_entries(&bench, 1, 10, 1);
	persist = request(&bench);
	persist->chunk_of = 8;
	persist->chunk = blob_copy(bytes_of_text("half"));
	put(&bench, persist);
	bench_again(&bench);
	assert_int_equal(bench.found.state, STORE_INTACT);
	assert_int_equal(bench.image.meta.index, 0);
	assert_int_equal(bench.image.count, 10);
	bench_fini(&bench);
}

static void many_requests_are_answered_in_order(void **state)
{
	struct bench bench;

	(void)state;
	bench_init(&bench);
	for (uint64_t i = 1; i <= 500; i++) {
		struct persist *persist = request(&bench);

		set_hard(persist, 1);
		append(persist, i, 1, "x");
		store_put(bench.store, persist);
	}
	for (int i = 0; i < 10000 && bench.answered < 500; i++)
		uv_run(&bench.loop, UV_RUN_ONCE);
	assert_int_equal(bench.answered, 500);   /* done() asserts the order */
	bench_again(&bench);
	assert_int_equal(bench.image.count, 500);
	bench_fini(&bench);
}

static void a_closed_store_finishes_its_write_but_does_not_call_its_owner(void **state)
{
	struct bench bench;
	struct persist *persist;

	(void)state;
	bench_init(&bench);
	persist = request(&bench);
	set_hard(persist, 1);
	append(persist, 1, 1, "x");
	store_put(bench.store, persist);
	bench_again(&bench);
	assert_int_equal(bench.answered, 0);
	assert_int_equal(bench.image.count, 1);
	bench_fini(&bench);
}

static void a_second_process_is_refused(void **state)
{
	struct bench bench;
	int status;
	pid_t child;

	(void)state;
	bench_init(&bench);
	child = fork();
	assert_true(child >= 0);
	if (child == 0) {
		struct bench other = bench;

		_exit(open_as(&other, "me") == STORE_IN_USE ? 0 : 1);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
	bench_fini(&bench);
}

/* They are of no use to us, but they may be all that there is. */
static void another_peers_promises_are_left_alone(void **state)
{
	struct bench bench;

	(void)state;
	bench_init(&bench);
	put_entries(&bench, 1, 10, 1);
	bench_close(&bench);
	assert_int_equal(open_as(&bench, "somebody else"), STORE_FOREIGN);
	assert_int_equal(open_as(&bench, "me"), STORE_NO_TROUBLE);
	assert_int_equal(bench.image.count, 10);
	bench_fini(&bench);
}

/* Every record twice as large as what is damaged in it: the flip hits a payload, a header or a free page. */
static void a_flipped_bit_is_never_believed(void **state)
{
	struct bench bench;
	char path[256];
	int aside = 0;

	(void)state;
	bench_init(&bench);
	put_entries(&bench, 1, 200, 1);
	bench_close(&bench);
	data_path(&bench, path);
	for (long at = 4096 * 2; at < 4096 * 12; at += 613) {
		int fd = open(path, O_RDWR);
		uint8_t byte;

		assert_true(fd >= 0);
		if (pread(fd, &byte, 1, at) != 1) {
			close(fd);
			break;
		}
		byte ^= 0x10;
		assert_int_equal(pwrite(fd, &byte, 1, at), 1);
		close(fd);
		assert_int_equal(open_as(&bench, "me"), STORE_NO_TROUBLE);
		if (bench.found.state == STORE_INTACT) {
			assert_int_equal(bench.image.count, 200);
			for (size_t i = 0; i < 200; i++)
				assert_int_equal(bench.image.entry[i].head.chain.byte[0], (i + 1) & 0xff);
		} else {
			aside++;
			put_entries(&bench, 1, 200, 1);
		}
		bench_close(&bench);
	}
	assert_true(aside > 3);
	bench_fini(&bench);
}

/* A history that lost against another: nothing of it is left. */
static void a_life_begins_anew(void **state)
{
	struct bench bench;
	struct persist *persist;

	(void)state;
	bench_init(&bench);
	put_entries(&bench, 1, 100, 1);
	put_snapshot(&bench, 40, 3, 31);
	persist = request(&bench);
	set_hard(persist, 0);
	persist->truncate_from = 1;
	persist->has_meta = true;
	put(&bench, persist);
	bench_again(&bench);
	assert_int_equal(bench.found.state, STORE_INTACT);
	assert_int_equal(bench.image.hard.term, 0);
	assert_int_equal(bench.image.meta.index, 0);
	assert_int_equal(bench.image.count, 0);
	bench_fini(&bench);
}

/* Points one root of the newest meta page at each other page. Returns how many of these the reader accepts. */
static size_t count_accepted_roots(const char *path, off_t root_at)
{
	const off_t page = sysconf(_SC_PAGESIZE), transaction_at = 144;
	const struct id group = group_id(), peer = id_hash(bytes_of_text("me"));
	int fd = open(path, O_RDWR);
	uint64_t transaction[2], root;
	size_t accepted = 0;
	char directory[256];

	snprintf(directory, sizeof directory, "%.*s", (int)(strrchr(path, '/') - path), path);
	for (int i = 0; i < 2; i++)
		assert_int_equal(pread(fd, &transaction[i], sizeof root, i * page + transaction_at), sizeof root);
	root_at += transaction[1] > transaction[0] ? page : 0;
	assert_int_equal(pread(fd, &root, sizeof root, root_at), sizeof root);
	for (uint64_t other = 2; other < (uint64_t)(lseek(fd, 0, SEEK_END) / page); other++) {
		enum store_read verdict = STORE_READ_DAMAGED;

		assert_int_equal(pwrite(fd, &other, sizeof other, root_at), sizeof other);
		assert_int_equal(store_judge(directory, &group, &peer, &verdict), 0);
		assert_true(other != root || verdict == STORE_READ_WHOLE);
		accepted += other != root && verdict != STORE_READ_DAMAGED;
	}
	assert_int_equal(pwrite(fd, &root, sizeof root, root_at), sizeof root);
	close(fd);
	return accepted;
}

static void a_root_that_points_to_a_stale_page_is_damage(void **state)
{
	const off_t free_root_at = 80, main_root_at = 128;
	struct bench bench;
	char path[256];

	(void)state;
	bench_init(&bench);
	put_entries(&bench, 1, 3, 1);
	bench_close(&bench);
	data_path(&bench, path);
	assert_int_equal(count_accepted_roots(path, main_root_at), 0);
	assert_int_equal(count_accepted_roots(path, free_root_at), 0);
	bench_fini(&bench);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_root_that_points_to_a_stale_page_is_damage),
		cmocka_unit_test(a_new_store_is_empty),
		cmocka_unit_test(only_a_store_with_a_data_file_is_checked_in_a_child),
		cmocka_unit_test(what_was_answered_is_there_again),
		cmocka_unit_test(the_commit_hint_is_written_while_idle_and_at_close),
		cmocka_unit_test(a_conflict_is_rewritten),
		cmocka_unit_test(a_snapshot_takes_the_place_of_the_log_before_it),
		cmocka_unit_test(a_newer_snapshot_may_come_in_while_an_older_one_is_completed),
		cmocka_unit_test(a_snapshot_without_its_meta_is_none),
		cmocka_unit_test(many_requests_are_answered_in_order),
		cmocka_unit_test(a_closed_store_finishes_its_write_but_does_not_call_its_owner),
		cmocka_unit_test(a_second_process_is_refused),
		cmocka_unit_test(another_peers_promises_are_left_alone),
		cmocka_unit_test(a_flipped_bit_is_never_believed),
		cmocka_unit_test(a_life_begins_anew),
	};

	return cmocka_run_group_tests_name("store", tests, NULL, NULL);
}
