/*
 * store_wal_test.c - acknowledged entries survive a kill and a power failure, or the store is reported as damaged.
 *
 * A kill is simulated by copying the files while the store is open.
 */
#include "store_bench.h"

#include "core/base/rng.h"
#include "disk/raftlog/store_file_internal.h"

#define LOG_MAX 4000

struct model {
	uint64_t first, last;            /* log indexes */
	uint8_t term[LOG_MAX];
	char text[LOG_MAX];              /* the first letter of each payload */
};

static void file_path(const struct bench *bench, const char *file, char out[256])
{
	struct id id = group_id();
	char group[ID_TEXT_SIZE];

	id_format(&id, group);
	snprintf(out, 256, "%s/%s/%s", bench->directory, group, file);
}

static void reopen(struct bench *bench)
{
	assert_int_equal(open_as(bench, "me"), STORE_NO_TROUBLE);
}

static void put_plain(struct bench *bench, uint64_t index, uint64_t term, const char *text)
{
	struct persist *persist = request(bench);

	append(persist, index, term, text);
	put(bench, persist);
}

/* Creates a store with entries 1 to 10. The last `in_wal` of them are in the write-ahead log, one sector each. */
static void begin(struct bench *bench, uint64_t in_wal)
{
	bench_init(bench);
	put_entries(bench, 1, 9 - in_wal, 1);
	for (uint64_t i = 10 - in_wal; i <= 10; i++)   /* the first one creates the WAL file */
		put_plain(bench, i, 1, "recent");
}

static void read_wal(const struct bench *bench, size_t at, void *out, size_t size)
{
	char path[256];
	int fd;

	file_path(bench, STORE_WAL_FILE, path);
	fd = open(path, O_RDONLY);
	assert_int_equal(pread(fd, out, size, (off_t)at), size);
	close(fd);
}

static void write_wal(const struct bench *bench, size_t at, const void *data, size_t size)
{
	char path[256];
	int fd;

	file_path(bench, STORE_WAL_FILE, path);
	fd = open(path, O_WRONLY);
	assert_int_equal(pwrite(fd, data, size, (off_t)at), size);
	close(fd);
}

static void remove_file(const struct bench *bench, const char *file)
{
	char path[256];

	file_path(bench, file, path);
	assert_int_equal(unlink(path), 0);
}

static void expect_intact(struct bench *bench, size_t entries)
{
	reopen(bench);
	assert_int_equal(bench->found.state, STORE_INTACT);
	assert_int_equal(bench->image.count, entries);
}

static void expect_lost_wal(struct bench *bench)
{
	reopen(bench);
	assert_int_equal(bench->found.state, STORE_SET_ASIDE);
	assert_true(bench->found.is_wal_lost);
	bench_fini(bench);
}

/* Appends entry 11 as a record of three sectors, and kills the store. Sectors without a bit in `written` keep their content. */
static void tear_record(struct bench *bench, char letter, unsigned written)
{
	uint8_t before[3][STORE_WAL_SECTOR];
	char text[1200] = "";

	memset(text, letter, sizeof text - 1);
	read_wal(bench, 4 * sizeof before[0], before, sizeof before);
	put_plain(bench, 11, 1, text);
	bench_kill(bench);
	for (size_t i = 0; i < 3; i++)
		if (!(written & 1u << i))
			write_wal(bench, (4 + i) * STORE_WAL_SECTOR, before[i], STORE_WAL_SECTOR);
}

static void a_torn_last_record_is_not_damage(void **state)
{
	struct bench bench;

	(void)state;
	begin(&bench, 4);
	for (unsigned written = 0; written < 7; written++) {
		/* Each attempt leaves sectors behind, which must not complete a later one. */
		tear_record(&bench, (char)('a' + written), written);
		expect_intact(&bench, 10);
	}
	put_plain(&bench, 11, 2, "short");
	bench_kill(&bench);
	expect_intact(&bench, 11);
	assert_int_equal(bench.image.entry[10].head.term, 2);
	bench_fini(&bench);
}

static void a_missing_or_shortened_log_is_damage(void **state)
{
	static const off_t sizes[] = {0, 700, (off_t)STORE_WAL_SIZE - 1};
	struct bench bench;
	char path[256];

	(void)state;
	for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
		begin(&bench, 4);
		bench_kill(&bench);
		file_path(&bench, STORE_WAL_FILE, path);
		assert_int_equal(truncate(path, sizes[i]), 0);
		expect_lost_wal(&bench);
	}
	begin(&bench, 4);
	bench_kill(&bench);
	remove_file(&bench, STORE_WAL_FILE);
	expect_lost_wal(&bench);
}

static void a_zeroed_sector_or_a_flipped_bit_is_damage(void **state)
{
	static const uint8_t zeros[STORE_WAL_SECTOR];
	struct bench bench;
	uint8_t byte = 0;

	(void)state;
	for (size_t sector = 1; sector <= 3; sector += 2) {
		begin(&bench, 4);
		bench_kill(&bench);
		write_wal(&bench, sector * STORE_WAL_SECTOR, zeros, sizeof zeros);
		expect_lost_wal(&bench);

		begin(&bench, 4);
		bench_kill(&bench);
		read_wal(&bench, sector * STORE_WAL_SECTOR + 60, &byte, 1);
		byte ^= 4;
		write_wal(&bench, sector * STORE_WAL_SECTOR + 60, &byte, 1);
		expect_lost_wal(&bench);
	}
}

static void a_lost_write_before_a_later_record_is_damage(void **state)
{
	uint8_t before[STORE_WAL_SECTOR];
	struct bench bench;

	(void)state;
	begin(&bench, 4);
	read_wal(&bench, 4 * sizeof before, before, sizeof before);
	put_plain(&bench, 11, 1, "lost");
	put_plain(&bench, 12, 1, "later");
	bench_kill(&bench);
	write_wal(&bench, 4 * sizeof before, before, sizeof before);
	expect_lost_wal(&bench);
}

static void the_log_of_an_earlier_run_is_damage(void **state)
{
	static uint8_t earlier[STORE_WAL_SIZE];
	struct bench bench;

	(void)state;
	begin(&bench, 4);
	read_wal(&bench, 0, earlier, sizeof earlier);
	bench_again(&bench);
	put_plain(&bench, 11, 1, "creates the log");
	put_plain(&bench, 12, 1, "only in the log");
	bench_kill(&bench);
	write_wal(&bench, 0, earlier, sizeof earlier);
	expect_lost_wal(&bench);
}

static void a_missing_data_file_is_damage(void **state)
{
	struct bench bench;

	(void)state;
	begin(&bench, 4);
	bench_close(&bench);
	remove_file(&bench, STORE_DATA);
	reopen(&bench);
	assert_int_equal(bench.found.state, STORE_SET_ASIDE);
	bench_fini(&bench);
}

static void a_log_that_is_removed_while_in_use_is_replaced(void **state)
{
	struct bench bench;

	(void)state;
	begin(&bench, 4);
	remove_file(&bench, STORE_WAL_FILE);
	for (uint64_t index = 11; index <= 13; index++)
		put_plain(&bench, index, 1, "later");
	bench_kill(&bench);
	expect_intact(&bench, 13);
	bench_fini(&bench);
}

static void an_idle_store_saves_the_entries_of_a_removed_log(void **state)
{
	struct bench bench;

	(void)state;
	begin(&bench, 4);
	remove_file(&bench, STORE_WAL_FILE);
	assert_false(store_is_missing(bench.store));
	uv_run(&bench.loop, UV_RUN_DEFAULT);
	assert_false(store_is_missing(bench.store));
	bench_kill(&bench);
	expect_intact(&bench, 10);
	bench_fini(&bench);
}

static void an_idle_store_reports_a_truncated_log(void **state)
{
	struct bench bench;
	char path[256];

	(void)state;
	begin(&bench, 4);
	file_path(&bench, STORE_WAL_FILE, path);
	assert_int_equal(truncate(path, 0), 0);
	(void)store_is_missing(bench.store);
	uv_run(&bench.loop, UV_RUN_DEFAULT);
	assert_true(store_is_missing(bench.store));
	bench_fini(&bench);
}

static void a_log_that_was_overwritten_while_in_use_is_damage_at_the_next_start(void **state)
{
	static uint8_t earlier[STORE_WAL_SIZE];

	(void)state;
	for (int is_polled = 0; is_polled <= 1; is_polled++) {
		struct bench bench;

		begin(&bench, 4);
		store_set_replicated(bench.store, true);
		read_wal(&bench, 0, earlier, sizeof earlier);
		put_plain(&bench, 11, 1, "lost");
		write_wal(&bench, 0, earlier, sizeof earlier);
		if (is_polled)
			assert_true(store_is_missing(bench.store));
		bench_close(&bench);
		reopen(&bench);
		assert_int_equal(bench.found.state, STORE_SET_ASIDE);
		assert_true(bench.found.is_wal_lost);
		bench_fini(&bench);
	}
}

static void a_write_while_an_earlier_log_is_being_copied_leads_to_quarantine(void **state)
{
	static uint8_t earlier[STORE_WAL_SIZE];
	struct persist *persist;
	struct bench bench;
	char path[256];

	(void)state;
	begin(&bench, 4);
	store_set_replicated(bench.store, true);
	read_wal(&bench, 0, earlier, sizeof earlier);
	put_plain(&bench, 11, 1, "lost");
	file_path(&bench, STORE_WAL_FILE, path);
	assert_int_equal(truncate(path, 0), 0);
	persist = request(&bench);
	append(persist, 12, 1, "refused");
	store_put(bench.store, persist);
	uv_run(&bench.loop, UV_RUN_DEFAULT);
	assert_int_equal(bench.status, ERROR_SYSTEM);
	bench_close(&bench);
	write_wal(&bench, 0, earlier, sizeof earlier);
	reopen(&bench);
	assert_int_equal(bench.found.state, STORE_SET_ASIDE);
	bench_fini(&bench);
}

static void a_store_whose_data_file_is_removed_acknowledges_nothing(void **state)
{
	struct persist *persist;
	struct bench bench;

	(void)state;
	begin(&bench, 4);
	remove_file(&bench, STORE_DATA);
	persist = request(&bench);
	append(persist, 11, 1, "too late");
	store_put(bench.store, persist);
	uv_run(&bench.loop, UV_RUN_DEFAULT);
	assert_int_equal(bench.answered, bench.token);
	assert_int_equal(bench.status, ERROR_SYSTEM);
	bench_fini(&bench);
}

static void a_log_that_cannot_be_created_is_not_referred_to(void **state)
{
	struct bench bench;
	char path[256];

	(void)state;
	bench_init(&bench);
	file_path(&bench, STORE_WAL_FILE, path);
	assert_int_equal(mkdir(path, 0700), 0);
	put_entries(&bench, 1, 1, 1);
	put_plain(&bench, 2, 1, "to LMDB");
	put_plain(&bench, 3, 1, "to LMDB");
	bench_kill(&bench);
	expect_intact(&bench, 3);
	bench_fini(&bench);
}

/* ---- formats ---- */

/* Returns the format number in the owner record of a store that is not open. */
static uint64_t owner_format(const struct bench *bench)
{
	MDB_val key = store_text_key(STORE_KEY_OWNER), value;
	struct store_file file;
	uint64_t format;
	struct cbor in;
	char path[256];
	MDB_txn *txn;

	file_path(bench, "", path);
	assert_int_equal(store_file_open(path, &file), 0);
	assert_int_equal(mdb_txn_begin(file.env, NULL, MDB_RDONLY, &txn), 0);
	assert_int_equal(mdb_get(txn, file.state, &key, &value), 0);
	cbor_init(&in, bytes_of(value.mv_data, value.mv_size));
	cbor_array(&in, 6);
	format = cbor_uint(&in);
	mdb_txn_abort(txn);
	store_file_close(&file);
	return format;
}

static void a_clean_stop_leaves_the_first_format(void **state)
{
	struct bench bench;

	(void)state;
	begin(&bench, 4);
	bench_close(&bench);
	remove_file(&bench, STORE_WAL_FILE);
	assert_int_equal(owner_format(&bench), STORE_FORMAT);
	expect_intact(&bench, 10);
	bench_fini(&bench);
}

static void put_needing(struct bench *bench, uint64_t index, uint64_t needs)
{
	struct persist *persist = request(bench);

	append(persist, index, 1, "a new command");
	persist->needs = needs;
	put(bench, persist);
}

static void an_entry_that_needs_a_new_capability_raises_the_format_permanently(void **state)
{
	struct bench bench;

	(void)state;
	begin(&bench, 4);
	put_needing(&bench, 11, 0);
	bench_close(&bench);
	assert_int_equal(owner_format(&bench), STORE_FORMAT);
	expect_intact(&bench, 11);
	put_plain(&bench, 12, 1, "creates the log");
	put_needing(&bench, 13, SKILL_V0_7);
	bench_kill(&bench);
	expect_intact(&bench, 13);
	put_plain(&bench, 14, 1, "needs nothing");
	bench_close(&bench);
	assert_int_equal(owner_format(&bench), STORE_FORMAT_WAL);
	remove_file(&bench, STORE_WAL_FILE);
	expect_intact(&bench, 14);
	bench_fini(&bench);
}

/* ---- small logs ---- */

static size_t wal_size(const struct bench *bench)
{
	struct stat about;
	char path[256];

	file_path(bench, STORE_WAL_FILE, path);
	assert_int_equal(stat(path, &about), 0);
	return (size_t)about.st_size;
}

/* Creates a store with entries 1 to 10, of which 8 are in a small log. */
static void begin_small(struct bench *bench)
{
	bench_init(bench);
	store_allow_small_wal(bench->store, true);
	put_entries(bench, 1, 1, 1);
	for (uint64_t i = 2; i <= 10; i++)
		put_plain(bench, i, 1, "recent");
	assert_int_equal(wal_size(bench), STORE_WAL_SMALL);
}

static void a_small_log_has_its_own_format_until_a_clean_stop(void **state)
{
	struct bench bench;

	(void)state;
	begin_small(&bench);
	bench_kill(&bench);
	assert_int_equal(owner_format(&bench), STORE_FORMAT_SMALL_WAL);
	expect_intact(&bench, 10);
	bench_close(&bench);
	assert_int_equal(owner_format(&bench), STORE_FORMAT);
	expect_intact(&bench, 10);
	put_plain(&bench, 11, 1, "creates a log without that permission");
	bench_kill(&bench);
	assert_int_equal(owner_format(&bench), STORE_FORMAT_WAL);
	assert_int_equal(wal_size(&bench), STORE_WAL_SIZE);
	expect_intact(&bench, 11);
	bench_fini(&bench);
}

static void a_log_that_is_cut_to_a_smaller_size_is_damage(void **state)
{
	struct bench bench;
	char path[256];

	(void)state;
	begin(&bench, 4);
	bench_kill(&bench);
	file_path(&bench, STORE_WAL_FILE, path);
	assert_int_equal(truncate(path, STORE_WAL_SMALL), 0);
	expect_lost_wal(&bench);

	begin_small(&bench);
	bench_kill(&bench);
	file_path(&bench, STORE_WAL_FILE, path);
	assert_int_equal(truncate(path, STORE_WAL_SMALL - STORE_WAL_SECTOR), 0);
	expect_lost_wal(&bench);
}

/* Three such entries fit in the log, the fourth drops it, and the fifth creates the large one. */
static void a_small_log_that_fills_up_grows_and_loses_nothing_at_any_step(void **state)
{
	static char text[8000];

	(void)state;
	memset(text, 'x', sizeof text - 1);
	for (uint64_t last = 13; last <= 16; last++) {
		struct bench bench;

		begin_small(&bench);
		for (uint64_t index = 11; index <= last; index++)
			put_plain(&bench, index, 1, text);
		assert_int_equal(wal_size(&bench), last < 15 ? STORE_WAL_SMALL : STORE_WAL_SIZE);
		bench_kill(&bench);
		expect_intact(&bench, last);
		bench_again(&bench);
		store_allow_small_wal(bench.store, true);
		put_plain(&bench, last + 1, 1, "after a restart");
		assert_int_equal(wal_size(&bench), STORE_WAL_SMALL);
		bench_fini(&bench);
	}
}

/* ---- random requests, checked against a model ---- */

static void model_put(struct model *model, struct persist *persist, struct rng *rng, uint64_t term)
{
	static char text[6000];
	size_t size = rng_below(rng, 20) == 0 ? 5999 : 1 + rng_below(rng, 300);
	char letter = (char)('a' + rng_below(rng, 26));

	memset(text, letter, size);
	text[size] = 0;
	model->last++;
	append(persist, model->last, term, text);
	model->term[model->last] = (uint8_t)term;
	model->text[model->last] = letter;
}

static void expect_model(const struct model *model, const struct image *image)
{
	assert_int_equal(image->count, model->last + 1 - model->first);
	for (size_t i = 0; i < image->count; i++) {
		assert_int_equal(image->entry[i].head.index, model->first + i);
		assert_int_equal(image->entry[i].head.term, model->term[model->first + i]);
		assert_int_equal(blob_bytes(image->entry[i].payload).data[0], model->text[model->first + i]);
	}
}

/* Submits one random request. Most requests only append entries. */
static void step(struct bench *bench, struct model *model, struct rng *rng, uint64_t *term)
{
	struct persist *persist = request(bench);
	uint64_t kind = rng_below(rng, 100);

	if (kind < 2 && model->last > model->first) {
		persist->truncate_from = model->last - rng_below(rng, model->last - model->first);
		model->last = persist->truncate_from - 1;
	}
	if (kind < 5)
		set_hard(persist, ++*term);
	for (uint64_t i = 0; i <= rng_below(rng, 4); i++)
		model_put(model, persist, rng, *term);
	put(bench, persist);
	if (kind == 99 && model->last > model->first + 20) {
		put_snapshot(bench, model->last - 5, 1, model->last - 10);
		model->first = model->last - 10;
	}
}

static void a_full_log_is_checkpointed_and_reused(void **state)
{
	struct model model = {.first = 1};
	struct bench bench;
	struct rng rng;

	(void)state;
	rng_init(&rng, 3);
	bench_init(&bench);
	put_entries(&bench, 1, 0, 1);
	for (int i = 0; i < 30; i++) { /* 36 KiB per request on average */
		struct persist *persist = request(&bench);

		while (persist->count < 80)
			model_put(&model, persist, &rng, 1);
		put(&bench, persist);
	}
	bench_kill(&bench);
	reopen(&bench);
	assert_int_equal(bench.found.state, STORE_INTACT);
	expect_model(&model, &bench.image);
	bench_fini(&bench);
}

static void random_requests_and_kills_lose_no_acknowledged_entry(void **state)
{
	struct bench bench;

	(void)state;
	for (uint64_t seed = 1; seed <= 2; seed++) {
		struct model model = {.first = 1};
		uint64_t term = 1;
		struct rng rng;

		rng_init(&rng, seed);
		bench_init(&bench);
		put_entries(&bench, 1, 0, 1);
		while (model.last < 400) {
			step(&bench, &model, &rng, &term);
			if (rng_below(&rng, 40) != 0)
				continue;
			if (rng_below(&rng, 3) == 0)
				bench_close(&bench);
			else
				bench_kill(&bench);
			reopen(&bench);
			assert_int_equal(bench.found.state, STORE_INTACT);
			assert_int_equal(bench.image.hard.term, term);
			expect_model(&model, &bench.image);
		}
		bench_fini(&bench);
	}
}

static void appending_does_not_change_the_access_time(void **state)
{
	const struct timespec times[2] = {{.tv_sec = 1}, {.tv_nsec = UTIME_OMIT}};
	struct bench bench;
	struct stat after;
	char path[256];

	(void)state;
	begin(&bench, 3);
	file_path(&bench, STORE_WAL_FILE, path);
	assert_int_equal(utimensat(AT_FDCWD, path, times, 0), 0);
	put_plain(&bench, 11, 1, "recent");
	assert_int_equal(stat(path, &after), 0);
	assert_int_equal(after.st_atime, 1);
	bench_fini(&bench);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_torn_last_record_is_not_damage),
		cmocka_unit_test(a_missing_or_shortened_log_is_damage),
		cmocka_unit_test(a_zeroed_sector_or_a_flipped_bit_is_damage),
		cmocka_unit_test(a_lost_write_before_a_later_record_is_damage),
		cmocka_unit_test(the_log_of_an_earlier_run_is_damage),
		cmocka_unit_test(a_missing_data_file_is_damage),
		cmocka_unit_test(a_log_that_is_removed_while_in_use_is_replaced),
		cmocka_unit_test(an_idle_store_saves_the_entries_of_a_removed_log),
		cmocka_unit_test(an_idle_store_reports_a_truncated_log),
		cmocka_unit_test(a_log_that_was_overwritten_while_in_use_is_damage_at_the_next_start),
		cmocka_unit_test(a_write_while_an_earlier_log_is_being_copied_leads_to_quarantine),
		cmocka_unit_test(a_store_whose_data_file_is_removed_acknowledges_nothing),
		cmocka_unit_test(a_log_that_cannot_be_created_is_not_referred_to),
		cmocka_unit_test(a_clean_stop_leaves_the_first_format),
		cmocka_unit_test(a_small_log_has_its_own_format_until_a_clean_stop),
		cmocka_unit_test(a_log_that_is_cut_to_a_smaller_size_is_damage),
		cmocka_unit_test(a_small_log_that_fills_up_grows_and_loses_nothing_at_any_step),
		cmocka_unit_test(an_entry_that_needs_a_new_capability_raises_the_format_permanently),
		cmocka_unit_test(appending_does_not_change_the_access_time),
		cmocka_unit_test(a_full_log_is_checkpointed_and_reused),
		cmocka_unit_test(random_requests_and_kills_lose_no_acknowledged_entry),
	};

	return cmocka_run_group_tests_name("store_wal", tests, NULL, NULL);
}
