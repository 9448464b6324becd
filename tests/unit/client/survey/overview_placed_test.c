/* The verdict on a placed store depends on its record, which is read after the catalog and the reports. */
#include "client/survey/overview.h"

#include <string.h>

#include "tests/unit/mesh/discovery/fake.h"

#define CONF "map conf bytes:bytes"
#define WALL ((msec)1000000)

static struct id host(void)
{
	return fake_pair(1).public_key;
}

/* One daemon that answers. If it lists the map, its replica has no voters. */
static struct overview one_daemon(bool lists_map)
{
	struct card card = {.peer = host(), .skills = SKILL_RELAYING};
	struct overview overview = {.began_at = WALL};
	struct id group = fake_id(CONF);

	if (lists_map) {
		id_set_add(&card.groups, &group);
		card_set_name(&card, &group, CONF);
	}
	overview_add_node(&overview, &card);
	if (lists_map)
		overview_add_item(&overview, &card.peer,
			&(struct report_item){.kind = REPORT_GROUP,
				.group = {.id = group, .status.health.level = HEALTH_DOWN}});
	overview_end_report(&overview, &card.peer, true);
	card_fini(&card);
	return overview;
}

static struct pool_record record_of(enum pool_phase phase, msec age)
{
	return (struct pool_record){.generation = 7,
		.spec = {.kind = "map", .name = "conf"},
		.phase = phase,
		.changed_at = WALL - age,
		.hosts = 1,
		.host = {{.peer = host(), .name = "a"}}};
}

/* Returns the verdict. advice: of the first problem, if there is one. */
static enum overview_verdict judge(bool is_listed, const struct pool_record *record, const char *advice)
{
	struct overview overview = one_daemon(is_listed);
	struct id group = fake_id(CONF);

	overview_add_record(&overview, &group, record);
	overview_judge(&overview, NULL, 0);
	enum overview_verdict verdict = overview.verdict;

	if (overview.problems > 0)
		assert_non_null(strstr(overview.problem[0].advice, advice));
	overview_fini(&overview);
	return verdict;
}

static void creation_and_destruction_are_no_outage(void **state)
{
	const struct pool_record records[] = {record_of(POOL_FOUNDING, 20000), record_of(POOL_LIVE, 1000),
		record_of(POOL_LIVE, -1000), record_of(POOL_DESTROYING, 600000)};

	(void)state;
	for (size_t i = 0; i < 2 * sizeof records / sizeof records[0]; i++)
		assert_int_equal(judge(i % 2, &records[i / 2], ""), OVERVIEW_HEALTHY);
}

static void a_founder_may_report_before_the_first_election_and_another_after_it(void **state)
{
	const struct id group = fake_id(CONF);
	const struct group_status status[] = {{.online = true,
						      .role = RAFT_IS_LEADER,
						      .leader = host(),
						      .voters = 1,
						      .voters_up = 1,
						      .health.level = HEALTH_GOOD},
		{.health.level = HEALTH_DOWN}};

	(void)state;
	for (msec age = 1000; age <= 6000; age += 5000) {
		struct overview overview = {.began_at = WALL};
		struct pool_record record = record_of(POOL_LIVE, age);

		for (uint8_t n = 0; n < 2; n++) {
			struct card card = {.peer = fake_pair(1 + n).public_key, .skills = SKILL_RELAYING};

			id_set_add(&card.groups, &group);
			card_set_name(&card, &group, CONF);
			overview_add_node(&overview, &card);
			overview_add_item(&overview, &card.peer,
				&(struct report_item){.kind = REPORT_GROUP, .group = {.id = group, .status = status[n]}});
			overview_end_report(&overview, &card.peer, true);
			card_fini(&card);
		}
		overview_add_record(&overview, &group, &record);
		overview_judge(&overview, NULL, 0);
		assert_int_equal(overview.verdict, age == 1000 ? OVERVIEW_HEALTHY : OVERVIEW_DEGRADED);
		overview_fini(&overview);
	}
}

static void an_older_store_without_data_is_unavailable(void **state)
{
	const struct pool_record records[] = {record_of(POOL_FOUNDING, 40000), record_of(POOL_LIVE, 6000),
		record_of(POOL_LIVE, -600000)};

	(void)state;
	for (size_t i = 0; i < 2 * sizeof records / sizeof records[0]; i++)
		assert_int_equal(judge(i % 2, &records[i / 2], "run 'mosaik map destroy conf --force'"), OVERVIEW_UNAVAILABLE);
}

static void a_new_store_with_a_dead_host_is_unavailable(void **state)
{
	struct pool_record record = record_of(POOL_LIVE, 0);

	(void)state;
	record.host[0] = (struct pool_host){.peer = fake_id("dead"), .name = "b"};
	assert_int_equal(judge(false, &record, "'mosaik node remove b', 'mosaik map destroy"), OVERVIEW_UNAVAILABLE);
	record.host[0].state = POOL_HOST_REMOVED;
	assert_int_equal(judge(false, &record, "run 'mosaik map destroy"), OVERVIEW_UNAVAILABLE);
}

static void a_buried_store_is_a_problem_only_if_it_is_required(void **state)
{
	char name[] = "conf", *required = name;
	struct id group = fake_id(CONF);

	(void)state;
	for (size_t count = 0; count < 2; count++) {
		struct overview overview = one_daemon(true);

		((struct overview_store *)id_table_get(&overview.stores, &group))->is_buried = true;
		overview_judge(&overview, &required, count);
		assert_int_equal(overview.problems, count);
		overview_fini(&overview);
	}
}

static enum overview_verdict judge_client(bool is_producer, bool has_seen_daemon)
{
	struct card card = {.peer = fake_pair(2).public_key};
	struct id stream = fake_id("lines");
	struct overview overview = {0};

	if (is_producer)
		id_set_add(&card.streams, &stream);
	overview_add_node(&overview, &card);
	if (has_seen_daemon)
		overview_add_absent(&overview.absent,
			&(struct report_absent){.id = host(), .kind = KNOWN_DAEMON, .peer = host(), .fate = FATE_VANISHED});
	overview_end_report(&overview, &card.peer, true);
	overview_judge(&overview, NULL, 0);
	enum overview_verdict verdict = overview.verdict;

	assert_int_equal(overview.problems, verdict != OVERVIEW_HEALTHY);
	overview_fini(&overview);
	card_fini(&card);
	return verdict;
}

static void only_producers_that_never_had_a_daemon_need_no_server(void **state)
{
	(void)state;
	assert_int_equal(judge_client(false, false), OVERVIEW_UNAVAILABLE);
	assert_int_equal(judge_client(true, true), OVERVIEW_UNAVAILABLE);
	assert_int_equal(judge_client(true, false), OVERVIEW_HEALTHY);
}

static void a_vanished_store_is_as_unavailable_as_one_without_a_quorum(void **state)
{
	struct overview overview = one_daemon(false);

	(void)state;
	overview_add_absent(&overview.absent,
		&(struct report_absent){.id = fake_id(CONF),
			.kind = KNOWN_STORE,
			.name = bytes_of_text("map a;b bytes:bytes"),
			.fate = FATE_VANISHED,
			.is_durable = true});
	overview_judge(&overview, NULL, 0);
	assert_int_equal(overview.verdict, OVERVIEW_UNAVAILABLE);
	assert_non_null(strstr(overview.problem[0].advice, "'mosaik node dismiss a\\;b'"));
	overview_fini(&overview);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(creation_and_destruction_are_no_outage),
		cmocka_unit_test(a_founder_may_report_before_the_first_election_and_another_after_it),
		cmocka_unit_test(an_older_store_without_data_is_unavailable),
		cmocka_unit_test(a_new_store_with_a_dead_host_is_unavailable),
		cmocka_unit_test(a_buried_store_is_a_problem_only_if_it_is_required),
		cmocka_unit_test(only_producers_that_never_had_a_daemon_need_no_server),
		cmocka_unit_test(a_vanished_store_is_as_unavailable_as_one_without_a_quorum),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
