/*
 * arbiter_test.c - the arbiter of a host: the first claimant of a pair has it, also when many ask at one moment, and when
 * somebody cleans the folder.
 */
#include "io/local/arbiter.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define CLAIMANTS 8
#define PAIRS 50

static char folder[64];

static int make_folder(void **state)
{
	(void)state;
	snprintf(folder, sizeof folder, "/tmp/mosaik-arbiter-test.XXXXXX");
	return mkdtemp(folder) ? 0 : -1;
}

static int remove_folder(void **state)
{
	char command[96];

	(void)state;
	snprintf(command, sizeof command, "rm -rf '%s'", folder);
	return system(command) == 0 ? 0 : -1;
}

static struct arbiter *open_at(const char *path)
{
	return arbiter_open(open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
}

/* A pair that was formed at the arbiter's present place. */
static struct id pair_at(const struct arbiter *arbiter, const char *name)
{
	struct id pair = id_hash(bytes_of_text(name));
	uint8_t place[8];

	bytes_put_be64(place, arbiter->place);
	memcpy(pair.byte, place, PAIR_PLACE_SIZE);
	return pair;
}

static void clean(void)
{
	char command[2 * sizeof folder + 32];

	snprintf(command, sizeof command, "rm -rf '%s' && mkdir '%s'", folder, folder);
	assert_int_equal(system(command), 0);
}

static struct member claimant(unsigned n)
{
	return (struct member){id_hash(bytes_of_text("claimant")), n + 1};
}

static bool has(struct arbiter *arbiter, const struct id *pair, const struct member *claimant)
{
	struct member survivor;

	return arbiter->claim(arbiter, pair, claimant, &survivor) && member_equal(&survivor, claimant);
}

static void the_first_has_it_for_good(void **state)
{
	struct arbiter *arbiter = open_at(folder), *other = open_at(folder);
	struct id pair = pair_at(arbiter, "pair"), next = pair_at(arbiter, "next");
	struct member a = claimant(0), b = claimant(1);

	(void)state;
	assert_true(has(arbiter, &pair, &a));
	assert_false(has(other, &pair, &b));
	assert_true(has(other, &pair, &a));
	arbiter_close(arbiter);
	assert_false(has(other, &pair, &b));   /* also when whoever has it is gone */
	assert_true(has(other, &next, &b));
	arbiter_close(other);
}

static void one_folder_is_one_place(void **state)
{
	struct arbiter *one = open_at(folder), *same = open_at(folder), *other;
	char path[sizeof folder + 8];

	(void)state;
	snprintf(path, sizeof path, "%s/other", folder);
	assert_int_equal(mkdir(path, 0700), 0);
	other = open_at(path);
	assert_int_not_equal(one->place, 0);
	assert_int_equal(one->place, same->place);
	assert_int_not_equal(one->place, other->place);
	arbiter_close(one);
	arbiter_close(same);
	arbiter_close(other);
	assert_null(arbiter_open(-1));
	arbiter_close(NULL);
}

static void a_claim_outlives_the_folder(void **state)
{
	struct arbiter *arbiter = open_at(folder), *other = open_at(folder);
	struct id pair = pair_at(arbiter, "pair"), next = pair_at(arbiter, "next");
	struct member a = claimant(0), b = claimant(1);

	(void)state;
	assert_false(arbiter_is_removed(arbiter));
	assert_true(has(arbiter, &pair, &a));
	clean();
	assert_true(arbiter_is_removed(arbiter));
	assert_false(has(other, &pair, &b));
	assert_true(has(other, &next, &b));
	assert_false(has(arbiter, &next, &a));
	arbiter_close(arbiter);
	arbiter_close(other);
}

static void after_a_cleaning_old_and_new_nodes_are_pairs_again(void **state)
{
	struct arbiter *arbiter = open_at(folder), *newcomer;
	struct id old = pair_at(arbiter, "old"), new;
	struct member a = claimant(0), b = claimant(1);

	(void)state;
	clean();
	newcomer = open_at(folder);
	assert_int_not_equal(arbiter->place, newcomer->place);
	arbiter_renew(arbiter, -1);
	assert_int_not_equal(arbiter->place, newcomer->place);
	arbiter_renew(arbiter, open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	assert_int_equal(arbiter->place, newcomer->place);
	assert_false(arbiter_is_removed(arbiter));
	new = pair_at(newcomer, "new");
	assert_true(has(newcomer, &new, &b));
	assert_false(has(arbiter, &new, &a));
	/* Who never held the file of a pair has no part in it. */
	assert_false(has(newcomer, &old, &b));
	assert_true(has(arbiter, &old, &a));
	arbiter_close(newcomer);
	arbiter_close(arbiter);
}

/* A claim of which only a part could be written names nobody. */
static void the_rest_of_a_broken_claim_is_overwritten(void **state)
{
	struct arbiter *arbiter = open_at(folder);
	struct id pair = pair_at(arbiter, "pair"), next = pair_at(arbiter, "next");
	struct member a = claimant(0), b = claimant(1);
	char path[96];
	int fd;

	(void)state;
	assert_true(has(arbiter, &pair, &a));
	snprintf(path, sizeof path, "%s/.pairs", folder);
	fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
	assert_int_equal(write(fd, &next, sizeof next), sizeof next);
	close(fd);
	assert_true(has(arbiter, &next, &b));
	assert_false(has(arbiter, &next, &a));
	assert_true(has(arbiter, &pair, &a));
	arbiter_close(arbiter);
}

/* The exit status is how many of the pairs are this process's. */
static void claim_all(unsigned n, int start)
{
	struct arbiter *arbiter = open_at(folder);
	struct member self = claimant(n);
	int won = 0;
	char byte;

	(void)!read(start, &byte, 1);   /* all begin when the other end is closed */
	for (uint8_t i = 0; i < PAIRS; i++) {
		struct id pair = pair_at(arbiter, (const char[]){(char)(i + 1), '\0'});

		won += has(arbiter, &pair, &self);
	}
	_exit(won);
}

static void of_many_processes_one_has_it(void **state)
{
	int start[2], status, won = 0;

	(void)state;
	assert_int_equal(pipe(start), 0);
	for (unsigned n = 0; n < CLAIMANTS; n++) {
		pid_t pid = fork();

		assert_true(pid >= 0);
		if (pid == 0) {
			close(start[1]);
			claim_all(n, start[0]);
		}
	}
	close(start[1]);
	close(start[0]);
	for (unsigned n = 0; n < CLAIMANTS; n++) {
		assert_true(wait(&status) > 0 && WIFEXITED(status));
		won += WEXITSTATUS(status);
	}
	assert_int_equal(won, PAIRS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_first_has_it_for_good, make_folder, remove_folder),
		cmocka_unit_test_setup_teardown(one_folder_is_one_place, make_folder, remove_folder),
		cmocka_unit_test_setup_teardown(a_claim_outlives_the_folder, make_folder, remove_folder),
		cmocka_unit_test_setup_teardown(after_a_cleaning_old_and_new_nodes_are_pairs_again, make_folder, remove_folder),
		cmocka_unit_test_setup_teardown(the_rest_of_a_broken_claim_is_overwritten, make_folder, remove_folder),
		cmocka_unit_test_setup_teardown(of_many_processes_one_has_it, make_folder, remove_folder),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
