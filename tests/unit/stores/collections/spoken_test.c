/*
 * spoken_test.c - every command, query and result of the collections as this release writes it, byte for byte.
 *
 * Clients and replicas of neighbouring releases read them, and stored logs are full of commands: what is here has to be understood
 * for ever, also when a later release says it in another way. See spoken.h.
 */
#include "stores/collections/cell_wire.h"
#include "stores/collections/change.h"
#include "stores/collections/collection.h"
#include "stores/collections/export.h"
#include "stores/collections/lease.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/once_wire.h"
#include "stores/collections/pqueue_control.h"
#include "stores/collections/pqueue_intake.h"
#include "stores/collections/pqueue_gated.h"
#include "stores/collections/pqueue_stamp.h"
#include "stores/collections/pqueue_workers.h"
#include "stores/collections/pqueue_wire.h"
#include "stores/collections/result.h"
#include "stores/collections/sequence.h"
#include "stores/collections/set_wire.h"
#include "stores/collections/vec_wire.h"
#include "tests/unit/stores/collections/unsent_commands.h"

#include "spoken_commands.h"
#include "stores/outcomes/outcome_wire.h"

static struct speech speech = {.spoken = spoken_commands, .count = sizeof spoken_commands / sizeof *spoken_commands};
static struct buffer said;

#define KEY bytes_of_text("key")
#define VALUE bytes_of_text("value")
#define OTHER bytes_of_text("other")

/* Says what a builder has appended to `said`. */
static void say(const char *what)
{
	speech_say(&speech, what, 0, buffer_bytes(&said));
	buffer_clear(&said);
}

static void say_cell(void)
{
	cell_set(&said, VALUE);
	say("cell set");
	cell_clear(&said);
	say("cell clear");
	cell_cas(&said, &(struct cell_swap){true, true, VALUE, OTHER});
	say("cell cas");
	cell_cas(&said, &(struct cell_swap){.has_replacement = true, .replacement = OTHER});
	say("cell cas");
	cell_get(&said);
	say("cell get");
}

static void say_once(void)
{
	once_set(&said, VALUE);
	say("once set");
	once_get(&said);
	say("once get");
}

static void say_map(struct bytes many)
{
	struct buffer steps = {0};

	for (enum map_step_kind kind = MAP_STEP_IS; kind <= MAP_STEP_DELETE; kind++)
		map_step_put(&steps, &(struct map_step){kind, KEY, VALUE});
	map_put(&said, KEY, VALUE);
	say("map put");
	map_put_many(&said, many);
	say("map put many");
	map_remove(&said, KEY);
	say("map remove");
	map_remove_many(&said, many);
	say("map remove many");
	map_clear(&said);
	say("map clear");
	map_cas(&said, &(struct map_swap){KEY, true, true, VALUE, OTHER});
	say("map cas");
	map_cas(&said, &(struct map_swap){.key = KEY, .has_replacement = true, .replacement = OTHER});
	say("map cas");
	map_transaction(&said, buffer_bytes(&steps));
	say("map transaction");
	buffer_fini(&steps);
	map_get(&said, KEY);
	say("map get");
	map_len(&said, KEY);
	say("map len");
	map_rank(&said, KEY);
	say("map rank");
	map_list(&said, &(struct map_list){.parts = MAP_PAIRS});
	say("map list");
	map_list(&said, &(struct map_list){KEY, true, OTHER, 300, MAP_KEYS});
	say("map list");
}

static void say_holds(void)
{
	struct id holder = id_hash(KEY);

	lease_put(&said, &(struct lease_put){KEY, VALUE, holder, OTHER, true});
	say("hold put");
	lease_renew(&said, KEY, &holder);
	say("hold renew");
	lease_release(&said, KEY, &(struct lease){.holder = holder, .renewals = 300});
	say("hold release");
	lease_put_ttl(&said, KEY, VALUE, 60000);
	say("hold put for");
	lease_advance_time(&said, 60000);
	say("hold pass");
	lease_end(&said, KEY, &holder);
	say("hold end");
	lease_take(&said, &(struct lease_take){holder, true, 3, OTHER});
	say("hold take");
	lease_requeue(&said, KEY, &holder, 1000, true);
	say("hold back");
	lease_list(&said, true, KEY);
	say("hold list");
}

static void say_claims_and_lifetimes(void)
{
	struct id holder = id_hash(KEY);

	lease_claim(&said, &(struct lease_take){holder, true, 3, OTHER}, false);
	say("hold claim");
	lease_get_claimed(&said, &holder);
	say("hold claimed");
	lease_list_after_empty(&said, true);
	say("hold list after empty");
	lease_join(&said, KEY, &holder, true);
	say("hold join");
	lease_with_lifetime(&said, 60000, OTHER);
	say("hold with lifetime");
	for (enum change_op op = CHANGE_DONE; op < CHANGE_OPS; op++) {
		change_put(&said, &(struct change){.op = op, .has_key = true, .key = KEY});
		say(change_name(op));
	}
}

static void say_jobs(void)
{
	struct pqueue_entry entry = {bytes_of_text("7"), KEY, VALUE};
	struct buffer jobs = {0};

	pqueue_job_put(&jobs, &entry, &(struct pqueue_job_state){.attempts = 2, .delay = 60000});
	pqueue_job_put(&jobs, &entry, &(struct pqueue_job_state){.attempts = 300, .is_failed = true});
	pqueue_push_jobs(&said, buffer_bytes(&jobs));
	say("pqueue push jobs");
	lease_get_ttl(&said, KEY);
	say("keyed ttl");
	pqueue_retry(&said, KEY);
	say("pqueue retry");
	buffer_fini(&jobs);
}

/* Also says the result of the command. */
static void say_applied(const struct state *queue, const char *what)
{
	struct buffer result = {0};

	queue->ops->apply(queue->self, &(struct state_moment){1, 1}, buffer_bytes(&said), &result, NULL);
	say(what);
	speech_say(&speech, what, 1, buffer_bytes(&result));
	buffer_fini(&result);
}

static void stamp(void)
{
	struct buffer plain = said;

	said = (struct buffer){0};
	pqueue_stamp(&said, 1800000000000, buffer_bytes(&plain));
	buffer_fini(&plain);
}

static void say_stamps_and_reports(struct bytes many)
{
	struct state queue = collection_new(&(struct collection_shape){.kind = COLLECTION_PQUEUE, .capacity = 6});
	struct id holder = id_hash(KEY);
	struct buffer push = {0}, answer = {0};

	pqueue_push_many(&push, many);
	pqueue_push_with(&said, PQUEUE_IF_ABSENT | PQUEUE_NO_EVICT, buffer_bytes(&push));
	say_applied(&queue, "pqueue push with");
	pqueue_add(&said, &(struct pqueue_addition){.priority = OTHER, .values = many});
	say_applied(&queue, "pqueue add");
	lease_claim(&said, &(struct lease_take){.holder = holder, .tries_max = 1}, false);
	stamp();
	say_applied(&queue, "stamped claim");
	lease_fail(&said, bytes_of_text("1000000000000000"), &holder, 1000, 3);
	stamp();
	say_applied(&queue, "stamped failure");
	lease_list_failures(&said, NULL);
	assert_int_equal(queue.ops->query(queue.self, buffer_bytes(&said), &answer), OK);
	say("list failures");
	speech_say(&speech, "list failures", 1, buffer_bytes(&answer));
	queue.ops->free(queue.self);
	buffer_fini(&push);
	buffer_fini(&answer);
}

static void say_compared_pushes(void)
{
	struct state queue = collection_new(&(struct collection_shape){.kind = COLLECTION_PQUEUE});
	struct buffer push = {0};

	for (int i = 0; i < 2; i++) {
		pqueue_push(&push, &(struct pqueue_entry){.priority = OTHER, .key = KEY, .value = i == 0 ? KEY : OTHER});
		pqueue_push_with(&said, PQUEUE_ABSENT_OR_EQUAL | PQUEUE_NO_EVICT, buffer_bytes(&push));
		say_applied(&queue, i == 0 ? "push of an absent job" : "push of another value");
		buffer_fini(&push);
	}
	queue.ops->free(queue.self);
}

static void say_set(struct bytes many)
{
	set_add(&said, KEY);
	say("set add");
	set_add_many(&said, many);
	say("set add many");
	set_remove(&said, KEY);
	say("set remove");
	set_remove_many(&said, many);
	say("set remove many");
	set_clear(&said);
	say("set clear");
	set_has(&said, KEY);
	say("set has");
	set_has_all(&said, many);
	say("set has all");
	set_len(&said, KEY);
	say("set len");
	set_rank(&said, KEY);
	say("set rank");
	set_list(&said, &(struct set_list){.limit = 0});
	say("set list");
	set_list(&said, &(struct set_list){KEY, true, OTHER, 300});
	say("set list");
}

static void say_vec(struct bytes many)
{
	vec_push(&said, VALUE);
	say("vec push");
	vec_push_front(&said, VALUE);
	say("vec push front");
	vec_pop(&said);
	say("vec pop");
	vec_pop_front(&said);
	say("vec pop front");
	vec_insert(&said, 300, VALUE);
	say("vec insert");
	vec_remove(&said, 300);
	say("vec remove");
	vec_swap(&said, 1, 300);
	say("vec swap");
	vec_truncate(&said, 300);
	say("vec truncate");
	vec_extend(&said, many);
	say("vec extend");
	vec_clear(&said);
	say("vec clear");
	vec_get(&said, 300);
	say("vec get");
	vec_last(&said);
	say("vec last");
	vec_len(&said);
	say("vec len");
	vec_index_of(&said, VALUE);
	say("vec index of");
	vec_list(&said, 1, 300);
	say("vec list");
}

static void say_pqueue(struct bytes many)
{
	pqueue_push(&said, &(struct pqueue_entry){bytes_of_text("7"), KEY, VALUE});
	say("pqueue push");
	pqueue_push_many(&said, many);
	say("pqueue push many");
	pqueue_set_priority(&said, KEY, bytes_of_text("8"));
	say("pqueue set priority");
	pqueue_set_value(&said, KEY, VALUE);
	say("pqueue set value");
	pqueue_remove(&said, KEY);
	say("pqueue remove");
	pqueue_remove_many(&said, many);
	say("pqueue remove many");
	pqueue_cas(&said, &(struct pqueue_swap){KEY, VALUE, true, OTHER});
	say("pqueue cas");
	pqueue_remove_range(&said, &(struct pqueue_range){PQUEUE_INCLUDED, PQUEUE_EXCLUDED, bytes_of_text("1"), bytes_of_text("9")});
	say("pqueue remove range");
	pqueue_take_min(&said);
	say("pqueue take min");
	pqueue_take_max(&said);
	say("pqueue take max");
	pqueue_clear(&said);
	say("pqueue clear");
	pqueue_get(&said, KEY);
	say("pqueue get");
	pqueue_min(&said);
	say("pqueue min");
	pqueue_max(&said);
	say("pqueue max");
	pqueue_len(&said);
	say("pqueue len");
	pqueue_list(&said, &(struct pqueue_list){.limit = 0});
	say("pqueue list");
	pqueue_list(&said, &(struct pqueue_list){true, true, bytes_of_text("7"), KEY, 300});
	say("pqueue list");
}

static void say_results(void)
{
	for (unsigned outcome = OUTCOME_DONE; outcome < OUTCOMES; outcome++) {
		result_put(&said, &(struct result){.outcome = (enum outcome)outcome, .count = 300, .value = {KEY, VALUE}, .values = 2},
			SPOKEN_SIZE_MAX);
		say(outcome_name((enum outcome)outcome));
	}
	result_put(&said, &(struct result){.value = {VALUE}, .values = 1}, 0);
	say("a value that was left out");
}

static void say_gated(void)
{
	struct lease_take take = {.tries_max = 3};

	pqueue_gated(&said, PQUEUE_WALL_MIN, VALUE);
	say("pqueue gated");
	pqueue_commit_time(&said, PQUEUE_WALL_MIN, PQUEUE_WALL_MAX);
	say("pqueue commit time");
	pqueue_dismiss(&said);
	say("pqueue dismiss");
	pqueue_tag_holder(&take.holder, YIELD_ALL);
	lease_claim(&said, &take, false);
	say("claim of a tagged holder");
	pqueue_renew_for(&said, bytes_of_text("k"), &(struct id){{0}}, 60000);
	say("pqueue renew for");
}

static void govern(void)
{
	struct buffer plain;

	stamp();
	plain = said;
	said = (struct buffer){0};
	pqueue_governed(&said, &(struct retry_policy){3, {30000, 3600000}}, buffer_bytes(&plain));
	buffer_fini(&plain);
}

/* Also says the answer to the query. */
static void say_answered(const struct state *queue, const char *what)
{
	struct buffer answer = {0};

	assert_int_equal(queue->ops->query(queue->self, buffer_bytes(&said), &answer), OK);
	say(what);
	speech_say(&speech, what, 1, buffer_bytes(&answer));
	buffer_fini(&answer);
}

static void say_governed(void)
{
	struct state queue = collection_new(&(struct collection_shape){.kind = COLLECTION_PQUEUE});
	struct id holder = id_hash(KEY);
	uint64_t cursor = 0;
	void *frozen;

	pqueue_push(&said, &(struct pqueue_entry){OTHER, KEY, VALUE});
	say_applied(&queue, "push of a governed job");
	lease_claim(&said, &(struct lease_take){.holder = holder}, false);
	govern();
	say_applied(&queue, "governed claim");
	pqueue_fail_with(&said, KEY, &holder, &(struct work_failure){65, true, 300, OTHER});
	govern();
	say_applied(&queue, "governed failure");
	pqueue_retry_now(&said, KEY);
	say("pqueue retry now");
	pqueue_resume(&said);
	say_applied(&queue, "pqueue resume");
	pqueue_pause(&said);
	say_applied(&queue, "pqueue pause");
	pqueue_get_pause(&said);
	say_answered(&queue, "pqueue get pause");
	pqueue_get_status(&said, KEY);
	say_answered(&queue, "pqueue get status");
	pqueue_list_errors(&said, NULL);
	say_answered(&queue, "pqueue list errors");
	frozen = queue.ops->freeze(queue.self);
	assert_true(queue.ops->items(frozen, &cursor, SIZE_MAX, &said));
	say("snapshot of a paused queue with an error");
	queue.ops->thaw(frozen);
	queue.ops->free(queue.self);
}

static void say_batches(struct bytes many)
{
	struct state queue = collection_new(&(struct collection_shape){.kind = COLLECTION_PQUEUE});
	struct id holder = id_hash(KEY);
	struct buffer leases = {0};

	pqueue_add(&said, &(struct pqueue_addition){.priority = OTHER, .values = many});
	say_applied(&queue, "jobs for a batch");
	lease_claim(&said, &(struct lease_take){.holder = holder}, false);
	govern();
	say_applied(&queue, "first claim of a batch");
	pqueue_claim_more(&said, &(struct pqueue_more){bytes_of_text("1000000000000000"), holder, false, 2, 60000});
	say_applied(&queue, "pqueue claim more");
	pqueue_lease_put(&leases, bytes_of_text("1000000000000001"), &holder);
	pqueue_lease_put(&leases, KEY, &holder);
	pqueue_settle(&said, PQUEUE_FAILS, buffer_bytes(&leases), &(struct work_failure){65, true, 300, OTHER});
	say_applied(&queue, "pqueue settle");
	buffer_clear(&leases);
	pqueue_lease_put(&leases, bytes_of_text("1000000000000000"), &holder);
	pqueue_exchange(&said, buffer_bytes(&leases), &(struct lease_take){holder, false, 2, OTHER}, 2);
	govern();
	say_applied(&queue, "pqueue exchange");
	pqueue_count(&said, PQUEUE_RUNNING_JOBS);
	say_answered(&queue, "pqueue count");
	pqueue_list_delayed(&said, NULL);
	say_answered(&queue, "pqueue list delayed");
	buffer_fini(&leases);
	queue.ops->free(queue.self);
}

static void say_amended(const struct state *queue, enum pqueue_settlement settlement, const char *what)
{
	struct id holder = id_hash(KEY);
	struct buffer lease = {0}, stamped;

	pqueue_lease_put(&lease, KEY, &holder);
	pqueue_settle(&said, settlement, buffer_bytes(&lease), &(struct work_failure){1, false, 0, OTHER});
	buffer_fini(&lease);
	stamp();
	stamped = said;
	said = (struct buffer){0};
	pqueue_jittered(&said, &(struct retry_policy){3, {30000, 3600000}}, buffer_bytes(&stamped));
	buffer_fini(&stamped);
	say_applied(queue, what);
}

static void say_outcomes(void)
{
	const msec wall = 1800000000000;
	struct state queue = collection_new(&(struct collection_shape){.kind = COLLECTION_PQUEUE});
	struct buffer plain = {0}, push = {0}, records = {0};

	pqueue_push(&plain, &(struct pqueue_entry){OTHER, KEY, VALUE});
	pqueue_push_with(&push, 0, buffer_bytes(&plain));
	outcome_add_record(&records, &(struct job_record){.at = 5, .every = 60000});
	outcome_push(&said, wall, buffer_bytes(&records), buffer_bytes(&push));
	say_applied(&queue, "outcome push");
	outcome_sweep(&said, wall + 5, wall + 9);
	say_applied(&queue, "outcome sweep");
	outcome_finish(&said, &(struct job_finish){KEY, id_hash(KEY), VALUE, true});
	say_applied(&queue, "outcome finish");
	outcome_get_job(&said, KEY);
	say_answered(&queue, "outcome get job");
	outcome_list_done(&said, NULL);
	say_answered(&queue, "outcome list done");
	buffer_fini(&plain);
	buffer_fini(&push);
	buffer_fini(&records);
	queue.ops->free(queue.self);
}

static void say_shared_runs(void)
{
	struct state queue = collection_new(&(struct collection_shape){.kind = COLLECTION_PQUEUE});
	uint64_t cursor = 0;

	pqueue_push(&said, &(struct pqueue_entry){OTHER, KEY, VALUE});
	say_applied(&queue, "push of a job for a shared run");
	lease_claim(&said, &(struct lease_take){.holder = id_hash(KEY)}, false);
	govern();
	say_applied(&queue, "claim for a shared run");
	say_amended(&queue, PQUEUE_EXTENDS, "pqueue extend");
	say_amended(&queue, PQUEUE_FAILS_IN_BATCH, "pqueue fail in a batch");
	say_amended(&queue, PQUEUE_POSTPONES, "pqueue postpone");
	pqueue_end_leases(&said, KEY);
	say("pqueue end leases");
	pqueue_get_idle_reason(&said);
	say_answered(&queue, "pqueue get idle reason");
	void *frozen = queue.ops->freeze(queue.self);

	assert_true(queue.ops->items(frozen, &cursor, SIZE_MAX, &said));
	say("snapshot of a queue with a shared run");
	queue.ops->thaw(frozen);
	queue.ops->free(queue.self);
}

static void say_expiring_increment(void)
{
	struct state map = collection_new(&(struct collection_shape){.kind = COLLECTION_MAP});

	map_increment_expiring(&said, KEY, bytes_of_text("2"), 60000);
	say_applied(&map, "map increment with a ttl");
	map.ops->free(map.self);
}

static void say_increments_and_lookups(void)
{
	struct state map = collection_new(&(struct collection_shape){.kind = COLLECTION_MAP});
	struct buffer lookups = {0};

	map_increment(&said, KEY, bytes_of_text("-2"));
	say_applied(&map, "map increment");
	map_increment(&said, KEY, bytes_of_text("0.5"));
	say_applied(&map, "map increment without a sum");
	for (int i = 0; i < 2; i++) {
		map_get(&said, i == 0 ? KEY : OTHER);
		sequence_put(&lookups, buffer_bytes(&said));
		buffer_clear(&said);
	}
	export_lookups(&said, buffer_bytes(&lookups));
	say_answered(&map, "lookups");
	buffer_fini(&lookups);
	map.ops->free(map.self);
}

static void every_command_is_said_as_ever(void **state)
{
	struct buffer many = {0};

	(void)state;
	/* Two entries of a pqueue, three pairs of a map, or six keys. */
	for (size_t i = 0; i < 2; i++) {
		sequence_put(&many, KEY);
		sequence_put(&many, VALUE);
		sequence_put(&many, OTHER);
	}
	say_cell();
	say_once();
	say_map(buffer_bytes(&many));
	say_set(buffer_bytes(&many));
	say_vec(buffer_bytes(&many));
	say_pqueue(buffer_bytes(&many));
	say_holds();
	say_results();
	say_claims_and_lifetimes();
	say_jobs();
	say_stamps_and_reports(buffer_bytes(&many));
	say_gated();
	say_compared_pushes();
	say_governed();
	say_batches(buffer_bytes(&many));
	say_increments_and_lookups();
	say_shared_runs();
	say_outcomes();
	say_expiring_increment();
	speech_end(&speech);
	buffer_fini(&many);
	buffer_fini(&said);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_command_is_said_as_ever),
	};

	speech.writes = argc > 1 && strcmp(argv[1], "--write") == 0;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
