/*
 * intake_test.c - conditional pushes, generated keys, stamps and recorded failures of a pqueue.
 */
#include "stores/collections/pqueue_intake.h"

#include "stores/collections/export.h"
#include "stores/collections/lease.h"
#include "stores/collections/pqueue_stamp.h"
#include "tests/unit/stores/collections/replicas.h"

#define WALL INT64_C(1800000000000)
#define FLOOR ((uint64_t)WALL * PQUEUE_SERIALS_PER_MSEC)

static const struct id holder = {{1}};

static void open_queue(struct replicas *r, enum type key, uint64_t capacity)
{
	replicas_open(r, &(struct collection_shape){COLLECTION_PQUEUE, {TYPE_BYTES, key, TYPE_STR}, capacity});
	r->holds = true;
}

static void close_queue(struct replicas *r)
{
	replicas_check(r);
	replicas_close(r);
}

/* Applies r->command as a member with this clock proposes it. */
static enum outcome propose(struct replicas *r, msec wall)
{
	struct state_proposer member = {.wall = wall, .since_rival = MSEC_NEVER};
	struct buffer prepared = {0};

	assert_int_equal(r->state.ops->prepare(r->state.self, &member, buffer_bytes(&r->command), &prepared), OK);
	if (prepared.size > 0) {
		buffer_fini(&r->command);
		r->command = prepared;
	}
	return replicas_do(r);
}

static struct pqueue_report report_of(const struct replicas *r)
{
	struct pqueue_report report = {0};

	assert_true(pqueue_report_read(&r->result, &report));
	return report;
}

static enum outcome push(struct replicas *r, unsigned conditions, const char *jobs)
{
	struct buffer plain = {0};

	pqueue_push_many(&plain, words(jobs));
	pqueue_push_with(&r->command, conditions, buffer_bytes(&plain));
	buffer_fini(&plain);
	return replicas_do(r);
}

static enum outcome add(struct replicas *r, msec wall, unsigned conditions, const char *values)
{
	pqueue_add(&r->command,
		&(struct pqueue_addition){.conditions = conditions, .priority = T("5"), .values = words(values)});
	return propose(r, wall);
}

static uint64_t claim(struct replicas *r, msec wall)
{
	lease_claim(&r->command, &(struct lease_take){.holder = holder, .tries_max = 1}, false);
	assert_int_equal(propose(r, wall), OUTCOME_DONE);
	return r->token;
}

static void expect_takes(struct replicas *r, const char *values)
{
	for (struct bytes rest = words(values), value; sequence_next(&rest, &value);) {
		pqueue_take_min(&r->command);
		assert_int_equal(replicas_do(r), OUTCOME_DONE);
		assert_true(bytes_equal(r->result.value[PART_VALUE], value));
	}
	pqueue_take_min(&r->command);
	assert_int_equal(replicas_do(r), OUTCOME_NOTHING);
}

static void added_jobs_keep_their_order_with_any_key_type_and_clock(void **unused)
{
	struct replicas r;

	(void)unused;
	for (enum type key = 0; key < TYPES; key++) {
		open_queue(&r, key, 0);
		assert_int_equal(add(&r, 0, 0, "z y"), key == TYPE_BOOL ? OUTCOME_TYPE : OUTCOME_DONE);
		add(&r, WALL, 0, "x");
		add(&r, WALL - 3600000, 0, "w v");
		add(&r, INT64_MAX, 0, "u");
		assert_int_equal(add(&r, WALL, 0, "valid \xff"), OUTCOME_TYPE);
		expect_takes(&r, key == TYPE_BOOL ? "" : "z y x w v u");
		close_queue(&r);
	}
}

static void add_replaces_no_job_and_stops_at_the_first_refusal(void **unused)
{
	struct replicas r;

	(void)unused;
	open_queue(&r, TYPE_STR, 3);
	push(&r, 0, "5 1800000000000002 pushed");
	assert_int_equal(add(&r, WALL, PQUEUE_NO_EVICT, "a b c"), OUTCOME_DONE);
	assert_int_equal(report_of(&r).first_serial, FLOOR + 3);
	assert_int_equal(report_of(&r).stored, 2);
	assert_int_equal(add(&r, WALL, PQUEUE_NO_EVICT, "d"), OUTCOME_FULL);
	expect_takes(&r, "pushed a b");
	close_queue(&r);
}

static void conditions_protect_running_and_waiting_jobs(void **unused)
{
	struct replicas r;

	(void)unused;
	open_queue(&r, TYPE_STR, 2);
	push(&r, 0, "1 running x 2 waiting x");
	claim(&r, WALL);
	assert_int_equal(push(&r, PQUEUE_IF_ABSENT, "1 running y 2 waiting y"), OUTCOME_NOTHING);
	assert_int_equal(report_of(&r).skipped, 2);
	assert_int_equal(push(&r, PQUEUE_IF_ABSENT | PQUEUE_NO_EVICT, "1 running y 9 new y"), OUTCOME_FULL);
	assert_int_equal(push(&r, PQUEUE_NO_EVICT, "2 waiting z"), OUTCOME_DONE);
	assert_int_equal(report_of(&r).evicted, 0);
	lease_renew(&r.command, T("running"), &holder);
	assert_int_equal(replicas_do(&r), OUTCOME_DONE);
	expect_takes(&r, "z");
	close_queue(&r);
}

static void a_compared_push_replaces_only_an_equal_job(void **unused)
{
	const unsigned safe = PQUEUE_ABSENT_OR_EQUAL | PQUEUE_NO_EVICT;
	struct replicas r;

	(void)unused;
	open_queue(&r, TYPE_STR, 3);
	assert_int_equal(push(&r, safe, "1 running r 2 a x 3 b y"), OUTCOME_DONE);
	claim(&r, WALL);
	assert_int_equal(push(&r, safe, "1 running other 1 a other 9 new z"), OUTCOME_MISMATCH);
	assert_true(bytes_equal(report_of(&r).names, words("running a new")));
	assert_int_equal(report_of(&r).differing, 2);
	assert_int_equal(push(&r, safe, "9 new z"), OUTCOME_FULL);
	assert_int_equal(push(&r, safe | PQUEUE_IF_ABSENT, "1 a other"), OUTCOME_NOTHING);
	assert_int_equal(push(&r, safe, "4 a x 1 b other"), OUTCOME_DONE);
	assert_int_equal(report_of(&r).stored, 1);
	assert_int_equal(push(&r, 8, "1 a x"), OUTCOME_MALFORMED);
	assert_int_equal(add(&r, WALL, PQUEUE_ABSENT_OR_EQUAL, "x"), OUTCOME_MALFORMED);
	lease_renew(&r.command, T("running"), &holder);
	assert_int_equal(replicas_do(&r), OUTCOME_DONE);
	expect_takes(&r, "y x");
	close_queue(&r);
}

static void a_report_names_a_whole_batch_of_long_keys(void **unused)
{
	uint8_t key[2 * PQUEUE_NAME_SIZE_MAX] = {0};
	struct buffer jobs = {0};
	struct replicas r;
	uint32_t named = 0;

	(void)unused;
	open_queue(&r, TYPE_BYTES, 1);
	for (uint32_t i = 0; i < PQUEUE_NAMED_MAX + 10; i++) {
		bytes_put_be32(key, i);
		pqueue_job_put(&jobs, &(struct pqueue_entry){T("1"), bytes_of(key, sizeof key), T("v")},
			&(struct pqueue_job_state){0});
	}
	pqueue_push_jobs(&r.command, buffer_bytes(&jobs));
	assert_int_equal(propose(&r, WALL), OUTCOME_DONE);
	assert_int_equal(report_of(&r).evicted, PQUEUE_NAMED_MAX + 9);
	for (struct bytes rest = report_of(&r).names, name; sequence_next(&rest, &name); named++)
		assert_int_equal(bytes_get_be32(name.data), named);
	assert_int_equal(named, PQUEUE_NAMED_MAX);
	buffer_fini(&jobs);
	close_queue(&r);
}

static void tokens_grow_after_a_clear_a_clock_step_and_without_a_stamp(void **unused)
{
	struct replicas r;

	(void)unused;
	open_queue(&r, TYPE_STR, 0);
	push(&r, 0, "1 a x");
	assert_int_equal(claim(&r, WALL), FLOOR + 1);
	pqueue_clear(&r.command);
	replicas_do(&r);
	push(&r, 0, "1 b x 1 c x");
	assert_int_equal(claim(&r, WALL - 1000), FLOOR + 2);
	lease_take(&r.command, &(struct lease_take){.holder = holder});
	replicas_do(&r);
	assert_int_equal(r.token, FLOOR + 3);
	close_queue(&r);
}

/* Replaces the content of `to` with a backup of `from`. */
static void restore_backup(const struct replicas *from, struct replicas *to)
{
	struct buffer query = {0}, answer = {0};
	struct result part;
	void *view = NULL;

	export_items(&query, 0);
	assert_int_equal(export_read(&from->state, &view, buffer_bytes(&query), &answer), OK);
	assert_int_equal(result_decode(buffer_bytes(&answer), &part), OK);
	assert_int_equal(replicas_restore(&to->state, part.value[0]), OK);
	buffer_fini(&query);
	buffer_fini(&answer);
}

static void expect_failure(struct replicas *r, const char *after, struct lease_failure expected)
{
	struct bytes key = T(after), rest, item = {0};
	struct lease_failure failure;

	lease_list_failures(&r->command, &key);
	replicas_ask(r);
	rest = r->result.value[0];
	for (int i = 0; i < 6; i++)
		assert_true(sequence_next(&rest, &item));
	failure = lease_failure_unpack(type_get_u64(item.data));
	assert_int_equal(failure.wall, expected.wall);
	assert_int_equal(failure.status, expected.status);
}

static void a_backup_keeps_failures_and_needs_no_new_capability(void **unused)
{
	struct replicas r, copy;

	(void)unused;
	open_queue(&r, TYPE_STR, 0);
	open_queue(&copy, TYPE_STR, 0);
	push(&r, 0, "1 exited x 1 expired x 1 unstamped x");
	for (int i = 0; i < 3; i++)
		claim(&r, WALL);
	lease_fail(&r.command, T("exited"), &holder, 1000, 255);
	propose(&r, WALL + 1);
	lease_renew(&r.command, T("expired"), &holder);
	replicas_do(&r);
	lease_release(&r.command, T("expired"), &(struct lease){.holder = holder, .renewals = 1});
	propose(&r, WALL + 2);
	lease_requeue(&r.command, T("unstamped"), &holder, 1000, false);
	replicas_do(&r);
	restore_backup(&r, &copy);
	expect_failure(&copy, "", (struct lease_failure){WALL + 1, 255});
	expect_failure(&copy, "exited", (struct lease_failure){WALL + 2, LEASE_NO_STATUS});
	expect_failure(&copy, "expired", (struct lease_failure){0, LEASE_NO_STATUS});
	close_queue(&r);
	close_queue(&copy);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(added_jobs_keep_their_order_with_any_key_type_and_clock),
		cmocka_unit_test(add_replaces_no_job_and_stops_at_the_first_refusal),
		cmocka_unit_test(conditions_protect_running_and_waiting_jobs),
		cmocka_unit_test(a_compared_push_replaces_only_an_equal_job),
		cmocka_unit_test(a_report_names_a_whole_batch_of_long_keys),
		cmocka_unit_test(tokens_grow_after_a_clear_a_clock_step_and_without_a_stamp),
		cmocka_unit_test(a_backup_keeps_failures_and_needs_no_new_capability),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
