/*
 * The staging area and the client that fills it. One replica is rebuilt from a snapshot of the other after every command.
 */
#include "client/backup/backup_restore.h"
#include "stores/collections/lease.h"
#include "tests/unit/stores/collections/replicas.h"

static const struct collection_shape map = {COLLECTION_MAP, {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}, 0};
static const struct collection_shape set = {COLLECTION_SET, {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}, 0};
static const struct collection_shape once = {COLLECTION_ONCE, {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}, 0};
static const struct collection_shape queue = {COLLECTION_PQUEUE, {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}, 0};
static const struct id worker = {{9}};

/* Applies r->command to both replicas. */
static enum outcome run(struct replicas *r)
{
	struct state_moment moment = {.position = ++r->position, .term = 1};
	struct buffer twin = {0}, snapshot = {0};

	buffer_clear(&r->answer);
	buffer_clear(&r->changes);
	r->state.ops->apply(r->state.self, &moment, buffer_bytes(&r->command), &r->answer, &r->changes);
	r->twin.ops->apply(r->twin.self, &moment, buffer_bytes(&r->command), &twin, NULL);
	assert_true(bytes_equal(buffer_bytes(&r->answer), buffer_bytes(&twin)));
	assert_same_hash(&r->state, &r->twin);
	replicas_check(r);
	replicas_dump(&r->state, 7, &snapshot);
	assert_int_equal(replicas_restore(&r->twin, buffer_bytes(&snapshot)), OK);
	assert_int_equal(result_decode(buffer_bytes(&r->answer), &r->result), OK);
	buffer_clear(&r->command);
	buffer_fini(&twin);
	buffer_fini(&snapshot);
	return r->result.outcome;
}

#define RUN(r, build, ...) (build(&(r)->command, __VA_ARGS__), run(r))
#define ASK(r, build, ...) (build(&(r)->command, __VA_ARGS__), replicas_ask(r))

struct scene {
	struct replicas source, target;
	struct buffer backup;
	struct staging_upload upload;
};

static struct scene *open_scene(const struct collection_shape *shape)
{
	struct scene *scene = memory_new(sizeof *scene);

	replicas_open(&scene->source, shape);
	replicas_open(&scene->target, shape);
	scene->upload.id.byte[0] = 1;
	return scene;
}

static void close_scene(struct scene *scene)
{
	replicas_close(&scene->source);
	replicas_close(&scene->target);
	buffer_fini(&scene->backup);
	memory_free(scene);
}

static struct bytes save(struct scene *scene)
{
	buffer_clear(&scene->backup);
	replicas_dump(&scene->source.state, SIZE_MAX, &scene->backup);
	return buffer_bytes(&scene->backup);
}

/* Begins a restore of the source, and sends parts of this size. */
static void upload(struct scene *scene, size_t size)
{
	struct bytes backup = save(scene);

	scene->upload = (struct staging_upload){.id = {{(uint8_t)(scene->upload.id.byte[0] + 1)}}};
	assert_int_equal(RUN(&scene->target, staging_begin, &scene->upload), OUTCOME_DONE);
	for (size_t at = 0; at < backup.size; at += size) {
		struct bytes part = bytes_of(backup.data + at, backup.size - at < size ? backup.size - at : size);

		assert_int_equal(RUN(&scene->target, staging_part, &scene->upload, part), OUTCOME_DONE);
		assert_int_equal(scene->target.changes.size, 0);
	}
}

static enum outcome commit(struct scene *scene)
{
	return RUN(&scene->target, staging_commit, &scene->upload);
}

static struct scene *open_maps(void)
{
	struct scene *scene = open_scene(&map);

	RUN(&scene->source, map_put, T("a"), T("saved"));
	RUN(&scene->source, map_put, T("b"), T("saved too"));
	RUN(&scene->target, map_put, T("a"), T("old"));
	RUN(&scene->target, map_put, T("z"), T("old"));
	return scene;
}

static void push(struct replicas *r, const char *key)
{
	assert_int_equal(RUN(r, pqueue_push, &(struct pqueue_entry){T("p"), T(key), T("job")}), OUTCOME_DONE);
}

static enum outcome claim(struct replicas *r, uint32_t tries_max)
{
	return RUN(r, lease_claim, &(struct lease_take){.holder = worker, .tries_max = tries_max}, false);
}

/* ---- the state ---- */

static void the_content_changes_only_at_the_commit_and_leaves_no_trace(void **state)
{
	struct scene *scene = open_maps();
	struct replicas *r = &scene->target;

	(void)state;
	upload(scene, 1);
	ASK(r, map_get, T("a"));
	assert_value(r, "old");
	assert_int_equal(ASK(r, map_get, T("b")), OUTCOME_NOTHING);
	map_clear(&r->command);
	assert_int_equal(run(r), OUTCOME_DONE);
	RUN(r, map_put, T("y"), T("written meanwhile"));
	assert_int_equal(commit(scene), OUTCOME_DONE);
	assert_true(bytes_equal(buffer_bytes(&r->changes), STATE_CHANGE_RESET));
	assert_int_equal(RUN(r, staging_end, &scene->upload), OUTCOME_DONE);
	assert_same_hash(&r->state, &scene->source.state);
	close_scene(scene);
}

static void filling_never_erases_an_entry(void **state)
{
	struct scene *scene = open_maps();
	struct replicas *r = &scene->target;

	(void)state;
	upload(scene, 5);
	scene->upload.only_fills = true;
	assert_int_equal(commit(scene), OUTCOME_RANGE);
	assert_int_equal(staging_judge(COLLECTION_MAP, &r->result, false), STAGING_NOT_EMPTY);
	ASK(r, map_get, T("z"));
	assert_value(r, "old");
	map_clear(&r->command);
	assert_int_equal(run(r), OUTCOME_DONE);
	assert_int_equal(commit(scene), OUTCOME_NOTHING);
	upload(scene, 5);
	scene->upload.only_fills = true;
	assert_int_equal(commit(scene), OUTCOME_DONE);
	assert_int_equal(commit(scene), OUTCOME_DONE);
	ASK(r, map_get, T("a"));
	assert_value(r, "saved");
	close_scene(scene);
}

static void repeated_commands_have_no_second_effect(void **state)
{
	struct scene *scene = open_maps();
	struct replicas *r = &scene->target;
	struct staging_upload again;

	(void)state;
	upload(scene, 5);
	again = (struct staging_upload){.id = scene->upload.id};
	assert_int_equal(RUN(r, staging_begin, &again), OUTCOME_DONE);
	assert_int_equal(RUN(r, staging_part, &again, bytes_of(scene->backup.data, 5)), OUTCOME_DONE);
	assert_int_equal(commit(scene), OUTCOME_DONE);
	RUN(r, map_put, T("a"), T("newer"));
	assert_int_equal(commit(scene), OUTCOME_DONE);
	assert_int_equal(r->changes.size, 0);
	ASK(r, map_get, T("a"));
	assert_value(r, "newer");
	close_scene(scene);
}

static void a_later_restore_supersedes_an_earlier_one(void **state)
{
	struct scene *scene = open_maps();
	struct replicas *r = &scene->target;
	struct staging_upload first;

	(void)state;
	upload(scene, 9);
	first = scene->upload;
	RUN(&scene->source, map_put, T("a"), T("second"));
	upload(scene, 9);
	assert_int_equal(RUN(r, staging_commit, &first), OUTCOME_NOTHING);
	assert_int_equal(RUN(r, staging_part, &first, T("x")), OUTCOME_NOTHING);
	assert_int_equal(RUN(r, staging_end, &first), OUTCOME_NOTHING);
	assert_int_equal(commit(scene), OUTCOME_DONE);
	ASK(r, map_get, T("a"));
	assert_value(r, "second");
	close_scene(scene);
}

static void incomplete_or_foreign_parts_change_nothing(void **state)
{
	struct scene *scene = open_maps();
	struct replicas *r = &scene->target;
	struct id before = r->state.ops->hash(r->state.self), after;
	struct buffer nested = {0};

	(void)state;
	upload(scene, 9);
	replicas_dump(&r->state, SIZE_MAX, &nested);
	scene->upload.digest.byte[0]++;
	assert_int_equal(commit(scene), OUTCOME_RANGE);
	upload(scene, 9);
	assert_int_equal(RUN(r, staging_part, &scene->upload,
				 T("\x45"
				   "cut")),
		OUTCOME_DONE);
	assert_int_equal(commit(scene), OUTCOME_RANGE);
	upload(scene, 9);
	scene->upload.parts++;
	assert_int_equal(RUN(r, staging_part, &scene->upload, T("")), OUTCOME_RANGE);
	upload(scene, 9);
	assert_int_equal(RUN(r, staging_part, &scene->upload, T("\x5a\x7f\xff\xff\xff")), OUTCOME_TYPE);
	scene->upload = (struct staging_upload){.id = worker};
	RUN(r, staging_begin, &scene->upload);
	assert_int_equal(RUN(r, staging_part, &scene->upload, buffer_bytes(&nested)), OUTCOME_TYPE);
	after = r->state.ops->hash(r->state.self);
	assert_true(id_equal(&before, &after));
	buffer_fini(&nested);
	close_scene(scene);
}

static void the_leader_discards_an_idle_restore(void **state)
{
	struct scene *scene = open_maps();
	struct replicas *r = &scene->target;
	const struct state_ops *ops = r->state.ops;

	(void)state;
	upload(scene, 9);
	assert_false(ops->due(r->state.self, 1000, &r->command));
	assert_int_equal(ops->due_at(r->state.self), 1000 + STAGING_TIMEOUT);
	RUN(r, staging_part, &scene->upload, T("")); /* progress restarts the timeout */
	assert_false(ops->due(r->state.self, 1000 + STAGING_TIMEOUT, &r->command));
	ops->idle(r->state.self); /* and so does an election */
	assert_false(ops->due(r->state.self, 1000 + 2 * STAGING_TIMEOUT, &r->command));
	assert_true(ops->due(r->state.self, 1000 + 3 * STAGING_TIMEOUT, &r->command));
	assert_false(ops->due(r->state.self, 1000 + 3 * STAGING_TIMEOUT, &r->command));
	assert_int_equal(run(r), OUTCOME_DONE);
	assert_int_equal(ops->due_at(r->state.self), MSEC_NEVER);
	assert_int_equal(commit(scene), OUTCOME_NOTHING);
	close_scene(scene);
}

static void leased_entries_are_dropped_and_ttls_keep_their_remainder(void **state)
{
	struct scene *scene = open_scene(&set);
	struct replicas *r = &scene->target;

	(void)state;
	RUN(&scene->source, lease_put, &(struct lease_put){.key = T("leased"), .holder = worker});
	RUN(&scene->source, lease_join, T("shared"), &worker, false);
	RUN(&scene->source, lease_put_ttl, T("ttl"), T(""), 10000);
	RUN(&scene->source, lease_advance_time, 0);
	RUN(&scene->source, lease_advance_time, 7000);
	RUN(r, lease_put, &(struct lease_put){.key = T("ttl"), .holder = worker});
	upload(scene, 3);
	assert_int_equal(commit(scene), OUTCOME_DONE);
	assert_int_equal(RUN(r, lease_renew, T("ttl"), &worker), OUTCOME_NOTHING);
	assert_int_equal(RUN(r, set_remove, T("leased")), OUTCOME_NOTHING);
	assert_int_equal(RUN(r, set_remove, T("shared")), OUTCOME_NOTHING);
	assert_int_equal(RUN(r, lease_advance_time, 60000), OUTCOME_NOTHING); /* elapsed before the commit */
	assert_int_equal(RUN(r, lease_advance_time, 2999), OUTCOME_NOTHING);
	assert_int_equal(RUN(r, lease_advance_time, 1), OUTCOME_DONE);
	close_scene(scene);
}

static void running_jobs_are_queued_and_other_jobs_keep_their_state(void **state)
{
	static const char *const keys[] = {"1 failed", "2 backoff", "3 running", "4 changed", "5 removed"};
	struct scene *scene = open_scene(&queue);
	struct replicas *r = &scene->target, *source = &scene->source;

	(void)state;
	for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
		push(source, keys[i]);
		claim(source, i == 0);
	}
	RUN(source, lease_requeue, T(keys[0]), &worker, 0, false);
	RUN(source, lease_requeue, T(keys[1]), &worker, 5000, false);
	push(source, keys[3]);
	RUN(source, pqueue_remove, T(keys[4]));
	upload(scene, 11);
	assert_int_equal(commit(scene), OUTCOME_DONE);
	assert_int_equal(RUN(r, lease_end, T(keys[2]), &worker), OUTCOME_NOTHING);
	assert_int_equal(claim(r, 0), OUTCOME_DONE);
	assert_bytes(r->result.value[1], keys[2]);
	assert_int_equal(r->result.count, 2);
	assert_int_equal(claim(r, 0), OUTCOME_DONE);
	assert_bytes(r->result.value[1], keys[3]);
	assert_int_equal(r->result.count, 1);
	assert_int_equal(claim(r, 0), OUTCOME_NOTHING);
	ASK(r, lease_list, true, T(""));
	assert_non_null(memmem(r->answer.data, r->answer.size, keys[0], strlen(keys[0])));
	ASK(r, lease_list, false, T(""));
	assert_non_null(memmem(r->answer.data, r->answer.size, keys[1], strlen(keys[1])));
	close_scene(scene);
}

static void a_delayed_job_keeps_its_delay_even_if_it_replaced_a_running_one(void **state)
{
	struct scene *scene = open_scene(&queue);
	struct replicas *r = &scene->target;
	struct buffer jobs = {0};

	(void)state;
	push(&scene->source, "job");
	claim(&scene->source, 0);
	pqueue_job_put(&jobs, &(struct pqueue_entry){T("p"), T("job"), T("later")}, &(struct pqueue_job_state){.delay = 5000});
	assert_int_equal(RUN(&scene->source, pqueue_push_jobs, buffer_bytes(&jobs)), OUTCOME_DONE);
	upload(scene, 9);
	assert_int_equal(commit(scene), OUTCOME_DONE);
	RUN(r, lease_advance_time, 0);
	RUN(r, lease_advance_time, 4999);
	assert_int_equal(claim(r, 0), OUTCOME_NOTHING);
	RUN(r, lease_advance_time, 1);
	assert_int_equal(claim(r, 0), OUTCOME_DONE);
	buffer_fini(&jobs);
	close_scene(scene);
}

static void a_queue_with_a_running_job_is_refused(void **state)
{
	struct scene *scene = open_scene(&queue);
	struct replicas *r = &scene->target;

	(void)state;
	push(r, "job");
	upload(scene, 9);
	claim(r, 0);
	assert_int_equal(commit(scene), OUTCOME_MISMATCH);
	assert_int_equal(staging_judge(COLLECTION_PQUEUE, &r->result, false), STAGING_JOBS_RUNNING);
	RUN(r, pqueue_remove, T("job")); /* its worker still runs */
	assert_int_equal(RUN(r, staging_begin, &scene->upload), OUTCOME_MISMATCH);
	RUN(r, lease_requeue, T("job"), &worker, 0, false);
	assert_int_equal(commit(scene), OUTCOME_NOTHING); /* a delayed copy of the refused command */
	close_scene(scene);
}

static void the_capacity_of_the_target_applies(void **state)
{
	struct collection_shape small = queue;
	struct scene *scene = open_scene(&queue);
	struct replicas *r = &scene->target;

	(void)state;
	small.capacity = 1;
	replicas_close(r);
	replicas_open(r, &small);
	push(&scene->source, "a");
	upload(scene, 9);
	assert_int_equal(commit(scene), OUTCOME_DONE);
	push(&scene->source, "b");
	scene->upload = (struct staging_upload){.id = worker};
	RUN(r, staging_begin, &scene->upload);
	assert_int_equal(RUN(r, staging_part, &scene->upload, save(scene)), OUTCOME_FULL);
	assert_int_equal(r->result.count, 1);
	close_scene(scene);
}

static void a_set_once_accepts_only_its_own_value(void **state)
{
	struct scene *scene = open_scene(&once);

	(void)state;
	RUN(&scene->source, once_set, T("value"));
	for (int i = 0; i < 2; i++) {
		upload(scene, 9);
		assert_int_equal(commit(scene), OUTCOME_DONE);
	}
	scene->source.state.ops->clear(scene->source.state.self);
	scene->source.twin.ops->clear(scene->source.twin.self);
	upload(scene, 9);
	assert_int_equal(commit(scene), OUTCOME_MISMATCH);
	RUN(&scene->source, once_set, T("other"));
	upload(scene, 9);
	assert_int_equal(commit(scene), OUTCOME_MISMATCH);
	assert_int_equal(staging_judge(COLLECTION_ONCE, &scene->target.result, false), STAGING_ONCE_SET);
	close_scene(scene);
}

/* ---- the client ---- */

static void start(struct scene *scene, struct backup_restore *restore)
{
	backup_restore_init(restore, &(struct backup_store){.shape = map, .content = save(scene)}, &worker);
}

/* Applies the client's command, and replies with this reason. */
static void deliver(struct scene *scene, struct backup_restore *restore, enum error reason)
{
	struct replicas *r = &scene->target;

	buffer_append(&r->command, buffer_bytes(&restore->command));
	run(r);
	backup_restore_reply(restore, 0, &(struct restore_reply){.reason = reason, .result = buffer_bytes(&r->answer)});
}

static void the_client_restores_the_largest_entry_although_replies_are_lost(void **state)
{
	struct scene *scene = open_maps();
	uint8_t *value = memory_new(COLLECTION_ENTRY_MAX);
	struct backup_restore restore;
	unsigned steps = 0;

	(void)state;
	assert_int_equal(RUN(&scene->source, map_put, T("c"), bytes_of(value, COLLECTION_ENTRY_MAX - 1)), OUTCOME_DONE);
	RUN(&scene->source, map_put, T("d"), bytes_of(value, 1000));
	start(scene, &restore);
	for (; restore.step != RESTORE_STEP_FINISHED; steps++)
		deliver(scene, &restore, steps % 2 == 0 ? ERROR_INDETERMINATE : OK);
	assert_int_equal(steps, 2 * (1 + 3 + 1) + 1);
	assert_int_equal(restore.effect, RESTORE_REPLACED);
	assert_same_hash(&scene->target.state, &scene->source.state);
	backup_restore_fini(&restore);
	memory_free(value);
	close_scene(scene);
}

static void the_client_reports_an_unknown_outcome_only_after_a_lost_commit(void **state)
{
	(void)state;
	for (int variant = 0; variant < 4; variant++) {
		bool is_lost = variant & 1, is_superseded = variant & 2;
		struct restore_reply no_leader = {.reason = ERROR_NOT_LEADER};
		struct scene *scene = open_maps();
		struct backup_restore restore;
		msec now = 0;

		start(scene, &restore);
		while (restore.step != RESTORE_STEP_COMMIT)
			deliver(scene, &restore, OK);
		if (is_lost)
			deliver(scene, &restore, ERROR_INDETERMINATE);
		if (is_superseded) {
			RUN(&scene->target, staging_begin, &scene->upload);
			deliver(scene, &restore, OK);
		}
		while (restore.step != RESTORE_STEP_FINISHED)
			now = backup_restore_reply(&restore, now, &no_leader);
		assert_int_equal(now, is_superseded ? 0 : BACKUP_RESTORE_PATIENCE);
		assert_int_equal(restore.effect, is_lost ? RESTORE_UNKNOWN : RESTORE_UNCHANGED);
		backup_restore_fini(&restore);
		close_scene(scene);
	}
}

static void the_client_commits_plainly_only_if_the_group_refuses_to_fill(void **)
{
	for (int is_older = 0; is_older < 2; is_older++) {
		struct scene *scene = open_maps();
		struct backup_restore restore;

		start(scene, &restore);
		backup_restore_keep_entries(&restore);
		while (restore.step != RESTORE_STEP_COMMIT)
			deliver(scene, &restore, OK);
		if (is_older)
			backup_restore_reply(&restore, 0, &(struct restore_reply){.reason = ERROR_OLDER_MEMBER});
		assert_int_equal(restore.step, RESTORE_STEP_COMMIT);
		while (restore.step != RESTORE_STEP_FINISHED)
			deliver(scene, &restore, OK);
		assert_int_equal(restore.effect, is_older ? RESTORE_REPLACED : RESTORE_UNCHANGED);
		ASK(&scene->target, map_get, T(is_older ? "a" : "z"));
		assert_value(&scene->target, is_older ? "saved" : "old");
		backup_restore_fini(&restore);
		close_scene(scene);
	}
}

static void a_large_content_that_is_replaced_is_freed_in_steps(void **state)
{
	(void)state;
	for (int by_snapshot = 0; by_snapshot < 2; by_snapshot++) {
		struct scene *scene = open_maps();
		struct replicas *r = &scene->target;
		unsigned steps = 0;

		upload(scene, 100);
		for (uint32_t key = 0; key < 100000; key++) {
			map_put(&r->command, bytes_of(&key, sizeof key), T("old"));
			r->state.ops->apply(r->state.self, &(struct state_moment){0}, buffer_bytes(&r->command), &r->answer,
				NULL);
			buffer_clear(&r->command);
		}
		if (by_snapshot) {
			assert_int_equal(replicas_restore(&r->state, save(scene)), OK);
		} else {
			assert_int_equal(commit(scene), OUTCOME_DONE);
			assert_int_equal(RUN(r, staging_end, &scene->upload), OUTCOME_DONE);
		}
		while (r->state.ops->defragment(r->state.self))
			assert_true(++steps < 1000);
		assert_true(steps > 1);
		assert_same_hash(&r->state, &scene->source.state);
		close_scene(scene);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_client_commits_plainly_only_if_the_group_refuses_to_fill),
		cmocka_unit_test(a_large_content_that_is_replaced_is_freed_in_steps),
		cmocka_unit_test(the_content_changes_only_at_the_commit_and_leaves_no_trace),
		cmocka_unit_test(filling_never_erases_an_entry),
		cmocka_unit_test(repeated_commands_have_no_second_effect),
		cmocka_unit_test(a_later_restore_supersedes_an_earlier_one),
		cmocka_unit_test(incomplete_or_foreign_parts_change_nothing),
		cmocka_unit_test(the_leader_discards_an_idle_restore),
		cmocka_unit_test(leased_entries_are_dropped_and_ttls_keep_their_remainder),
		cmocka_unit_test(running_jobs_are_queued_and_other_jobs_keep_their_state),
		cmocka_unit_test(a_delayed_job_keeps_its_delay_even_if_it_replaced_a_running_one),
		cmocka_unit_test(a_queue_with_a_running_job_is_refused),
		cmocka_unit_test(the_capacity_of_the_target_applies),
		cmocka_unit_test(a_set_once_accepts_only_its_own_value),
		cmocka_unit_test(the_client_restores_the_largest_entry_although_replies_are_lost),
		cmocka_unit_test(the_client_reports_an_unknown_outcome_only_after_a_lost_commit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
