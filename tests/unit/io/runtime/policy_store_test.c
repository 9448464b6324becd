/*
 * policy_store_test.c - several processes share one policy file, and no write loses a revocation.
 */
#include "io/runtime/policy_store.h"

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define PATH_SIZE 1024

static const struct id network = {{1}};
static char root[PATH_SIZE], path[PATH_SIZE], lock_path[PATH_SIZE + 8];

struct process {
	struct policy_store *store;
	struct access *access;
};

static struct keypair key_of(uint8_t number)
{
	struct keypair key = {.seed = {number}};

	crypto_ed25519.derive(&key);
	return key;
}

/* revoked: the first byte of the bitmap. */
static struct buffer policy_of(uint8_t ca, uint64_t version, uint8_t revoked)
{
	const struct access_policy policy = {.network = network, .version = version, .revoked = {revoked}};
	const struct keypair key = key_of(ca);
	struct buffer out = {0};

	access_policy_sign(&policy, &(struct access_signer){&crypto_ed25519, &key}, &out);
	return out;
}

/* Starts a process whose host file has policy 1 of this CA. */
static struct process start_in(uint8_t ca, const char *state, const char *data)
{
	const struct keypair ca_key = key_of(ca);
	struct buffer policy = policy_of(ca, 1, 0);
	struct host_file host = {.part = {{.key = key_of(100)}}, .part_count = 1, .policy = &policy, .policy_count = 1};
	const struct host_certificate certificate = {.network = network,
		.key = host.part[0].key.public_key,
		.serial = 9,
		.name = "a"};
	struct process process = {policy_store_open(&(struct policy_store_options){network, state, data, &host}), NULL};

	assert_int_equal(host_certificate_sign(&certificate, &(struct access_signer){&crypto_ed25519, &ca_key},
				 &host.part[0].certificate),
		OK);
	assert_int_equal(policy_store_new_access(process.store, &host, &process.access), OK);
	buffer_fini(&host.part[0].certificate);
	buffer_fini(&policy);
	return process;
}

static struct process start(uint8_t ca)
{
	return start_in(ca, root, NULL);
}

static void stop(struct process process)
{
	access_free(process.access);
	policy_store_close(process.store);
}

static msec adopt_and_write(struct process process, uint8_t ca, uint64_t version, uint8_t revoked)
{
	struct buffer policy = policy_of(ca, version, revoked);

	assert_int_equal(access_adopt(process.access, buffer_bytes(&policy)), ADOPTION_DONE);
	buffer_fini(&policy);
	return policy_store_write(process.store, 0, process.access);
}

static uint64_t version_after_restart(uint8_t ca)
{
	struct process process = start(ca);
	uint64_t version = access_current_policy(process.access, 0)->version;

	stop(process);
	return version;
}

static int setup(void **state)
{
	struct policy_file file;

	(void)state;
	snprintf(root, sizeof root, "%s/policy-store.XXXXXX", getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp");
	assert_non_null(mkdtemp(root));
	struct process process = start(1);
	assert_true(policy_store_file(process.store, 0, &file));
	snprintf(path, sizeof path, "%s", file.path);
	snprintf(lock_path, sizeof lock_path, "%s.lock", path);
	stop(process);
	return 0;
}

/* Fails if a temporary file was left. */
static int teardown(void **state)
{
	(void)state;
	(void)unlink(path);
	(void)unlink(lock_path);
	return rmdir(root);
}

static void a_slow_writer_does_not_replace_a_newer_policy(void **state)
{
	struct process slow = start(1), fast = start(1);

	(void)state;
	(void)adopt_and_write(fast, 1, 3, 6);
	(void)adopt_and_write(slow, 1, 2, 2);
	assert_int_equal(version_after_restart(1), 3);
	assert_null(policy_store_fault(slow.store));
	policy_store_reread(slow.store, slow.access);
	assert_int_equal(access_current_policy(slow.access, 0)->version, 3);
	stop(slow);
	stop(fast);
}

static void a_conflicting_policy_is_a_fault_until_the_ca_merges_both(void **state)
{
	struct process first = start(1), second = start(1);

	(void)state;
	(void)adopt_and_write(first, 1, 2, 2);
	(void)adopt_and_write(second, 1, 3, 4);
	assert_int_equal(version_after_restart(1), 2);
	assert_non_null(strstr(policy_store_fault(second.store), "conflicting"));
	assert_int_equal(policy_store_version(second.store, 0), 1);
	(void)adopt_and_write(second, 1, 4, 6);
	assert_null(policy_store_fault(second.store));
	assert_int_equal(version_after_restart(1), 4);
	stop(first);
	stop(second);
}

static void the_policy_of_another_ca_is_kept(void **state)
{
	struct process old = start(1), new = start(2);

	(void)state;
	(void)adopt_and_write(old, 1, 5, 2);
	(void)adopt_and_write(new, 2, 2, 0);
	assert_int_equal(version_after_restart(1), 5);
	assert_int_equal(version_after_restart(2), 2);
	stop(old);
	stop(new);
}

static void a_failed_write_keeps_the_old_file_and_is_retried(void **state)
{
	struct process process = start(1);
	struct rlimit before;

	(void)state;
	(void)adopt_and_write(process, 1, 2, 2);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
	signal(SIGXFSZ, SIG_IGN);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){10, before.rlim_max}), 0);
	msec due = adopt_and_write(process, 1, 3, 6);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
	assert_int_equal(due, POLICY_STORE_REREAD);
	assert_non_null(strstr(policy_store_fault(process.store), path));
	assert_int_equal(policy_store_version(process.store, 0), 2);
	assert_int_equal(version_after_restart(1), 2);
	(void)policy_store_write(process.store, due, process.access);
	assert_null(policy_store_fault(process.store));
	assert_int_equal(policy_store_version(process.store, 0), 3);
	stop(process);
}

static void a_held_lock_delays_the_write_and_later_is_a_fault(void **state)
{
	struct process process = start(1);
	int lock = open(lock_path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	(void)state;
	assert_int_equal(flock(lock, LOCK_EX), 0);
	assert_in_range(adopt_and_write(process, 1, 2, 2), 1, 100);
	assert_null(policy_store_fault(process.store));
	assert_int_equal(policy_store_version(process.store, 0), 1);
	(void)policy_store_write(process.store, 5000, process.access);
	assert_non_null(strstr(policy_store_fault(process.store), "lock"));
	close(lock);
	(void)policy_store_write(process.store, 6000, process.access);
	assert_int_equal(version_after_restart(1), 2);
	stop(process);
}

static void a_damaged_file_is_reported_and_a_deleted_one_is_written_again(void **state)
{
	struct process process = start(1);
	struct policy_file file;

	(void)state;
	(void)adopt_and_write(process, 1, 2, 2);
	for (off_t size = 120; size >= 0; size -= 40) {
		assert_int_equal(truncate(path, size), 0);
		policy_store_reread(process.store, process.access);
		(void)policy_store_write(process.store, 0, process.access);
		assert_true(policy_store_file(process.store, 0, &file));
		assert_non_null(file.problem);
		assert_non_null(strstr(policy_store_fault(process.store), path));
		assert_int_equal(policy_store_version(process.store, 0), 1);
	}
	assert_int_equal(unlink(path), 0);
	policy_store_reread(process.store, process.access);
	(void)policy_store_write(process.store, 0, process.access);
	assert_null(policy_store_fault(process.store));
	assert_int_equal(version_after_restart(1), 2);
	stop(process);
}

static void only_a_policy_that_the_host_file_lacks_needs_a_directory(void **state)
{
	struct process homeless = start_in(1, NULL, NULL), with_data = start_in(1, "/dev/null/state", root);

	(void)state;
	(void)policy_store_write(homeless.store, 0, homeless.access);
	(void)policy_store_write(with_data.store, 0, with_data.access);
	assert_null(policy_store_fault(homeless.store));
	assert_null(policy_store_fault(with_data.store));
	(void)adopt_and_write(homeless, 1, 2, 2);
	(void)adopt_and_write(with_data, 1, 2, 2);
	assert_non_null(policy_store_fault(homeless.store));
	assert_non_null(policy_store_fault(with_data.store));
	assert_int_equal(policy_store_version(homeless.store, 0), 1);
	assert_int_equal(policy_store_version(with_data.store, 0), 2);
	stop(homeless);
	stop(with_data);
}

static bool has_problem(const struct host_file *host)
{
	struct policy_store *store = policy_store_open(&(struct policy_store_options){network, root, NULL, host});
	struct policy_file file;
	bool is_unusable = policy_store_file(store, 0, &file) && file.problem;

	policy_store_close(store);
	return is_unusable;
}

static void a_directory_that_cannot_be_searched_is_a_problem_only_with_a_host_file(void **state)
{
	const uid_t user = geteuid(), nobody = 65534;
	struct process process = start(1);

	(void)state;
	assert_int_equal(chmod(root, 0), 0);
	assert_int_equal(seteuid(user == 0 ? nobody : user), 0);
	bool with_host_file = has_problem(&(struct host_file){0}), without = has_problem(NULL);
	policy_store_reread(process.store, process.access);
	(void)policy_store_write(process.store, 0, process.access);
	assert_int_equal(seteuid(user), 0);
	assert_int_equal(chmod(root, 0700), 0);
	assert_true(with_host_file);
	assert_false(without);
	assert_non_null(strstr(policy_store_fault(process.store), "XDG_STATE_HOME"));
	stop(process);
}

static void a_stored_policy_is_verified_unless_the_host_file_has_it(void **state)
{
	struct buffer genuine = policy_of(1, 2, 0), forged = policy_of(1, 2, 0), text = {0};
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	(void)state;
	forged.data[forged.size - 1] ^= 1;
	host_file_put_policy(&text, buffer_bytes(&forged));
	assert_int_equal(write(fd, text.data, text.size), text.size);
	assert_int_equal(close(fd), 0);
	assert_true(has_problem(&(struct host_file){.policy = &genuine, .policy_count = 1}));
	assert_false(has_problem(&(struct host_file){.policy = &forged, .policy_count = 1}));
	buffer_fini(&genuine);
	buffer_fini(&forged);
	buffer_fini(&text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_slow_writer_does_not_replace_a_newer_policy, setup, teardown),
		cmocka_unit_test_setup_teardown(a_conflicting_policy_is_a_fault_until_the_ca_merges_both, setup, teardown),
		cmocka_unit_test_setup_teardown(the_policy_of_another_ca_is_kept, setup, teardown),
		cmocka_unit_test_setup_teardown(a_failed_write_keeps_the_old_file_and_is_retried, setup, teardown),
		cmocka_unit_test_setup_teardown(a_held_lock_delays_the_write_and_later_is_a_fault, setup, teardown),
		cmocka_unit_test_setup_teardown(a_damaged_file_is_reported_and_a_deleted_one_is_written_again, setup, teardown),
		cmocka_unit_test_setup_teardown(only_a_policy_that_the_host_file_lacks_needs_a_directory, setup, teardown),
		cmocka_unit_test_setup_teardown(a_directory_that_cannot_be_searched_is_a_problem_only_with_a_host_file, setup,
			teardown),
		cmocka_unit_test_setup_teardown(a_stored_policy_is_verified_unless_the_host_file_has_it, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
