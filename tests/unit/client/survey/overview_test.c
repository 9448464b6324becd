/*
 * overview_test.c - the problems and the verdict that follow from the cards and reports of a network.
 */
#include "client/survey/overview.h"
#include "core/wire/level.h"

#include <string.h>

#include "core/base/memory.h"
#include "tests/unit/mesh/discovery/fake.h"

#define CONF "map conf bytes:bytes"
#define LOCKS "locks all"
#define HOSTS 3

/* Three daemons, each with the map and the lock group. A test changes it, and then calls judge(). */
struct network {
	struct host {
		bool is_silent, is_unlisted, is_truncated, serves_nothing;
		enum member_condition condition;   /* as all hosts report it */
		const char *fault;
		enum fault_code code;
		uint64_t expect, skills;
		unsigned non_voters; /* a bit for each host that has no vote in this host's view */
		const char *keys; /* one letter for each issuer key; NULL: none */
		struct report_group report;   /* for both groups */
	} host[HOSTS];
	const char *listed; /* replaces CONF; may be NULL */
	const struct pool_record *record; /* of the map; may be NULL */
	uint64_t open_level;
	bool has_frozen_consumer;
	char *required[2];
	struct overview overview;
};

static const char *const hosts[] = {"web0", "web1", "web2"};
static const char *const groups[] = {CONF, LOCKS};

static struct id peer(unsigned n)
{
	return fake_pair(n + 1).public_key;
}

static struct network healthy(void)
{
	struct network network = {.has_frozen_consumer = false};

	for (unsigned n = 0; n < HOSTS; n++)
		network.host[n].report = (struct report_group){.disk_used = 1000 * (n + 1),
			.locks_held = 2,
			.status = {.lineage = fake_id("history"),
				.role = n == 0 ? RAFT_IS_LEADER : RAFT_FOLLOWER,
				.term = 1,
				.leader = peer(0),
				.position = 50,
				.voters = 3,
				.voters_up = 3,
				.online = true,
				.health = {.level = HEALTH_GOOD, .survives = 1}}};
	return network;
}

static void set_voters_up(struct network *network, uint8_t up)
{
	for (unsigned n = 0; n < HOSTS; n++) {
		struct group_status *status = &network->host[n].report.status;

		status->voters_up = up;
		status->health = health_estimate(status);
	}
}

/* The first or the second word of a fault that starts with KIND 'NAME'. */
static struct bytes word_of(const char *fault, size_t n)
{
	const char *start = n == 0 ? fault : strchr(fault, '\'') + 1;

	return bytes_of(start, strcspn(start, " '"));
}

static void add_card(struct network *network, unsigned n)
{
	struct card card = {.peer = peer(n)};

	for (size_t i = 0; n < HOSTS && i < 2; i++) {
		struct id group = fake_id(groups[i]);

		id_set_add(&card.groups, &group);
		card_set_name(&card, &group, i == 0 && network->listed ? network->listed : groups[i]);
		card.skills = network->host[n].skills;
		card_set_host(&card, hosts[n]);
	}
	overview_add_node(&network->overview, &card);
	card_fini(&card);
}

static void add_report(struct network *network, unsigned n)
{
	struct report_group report = network->host[n].report;
	struct id from = peer(n);

	if (network->host[n].fault)
		overview_add_item(&network->overview, &from,
			&(struct report_item){.kind = REPORT_TROUBLE,
				.trouble = bytes_of_text(network->host[n].fault),
				.fault_code = network->host[n].code,
				.fault_kind = word_of(network->host[n].fault, 0),
				.fault_name = word_of(network->host[n].fault, 1)});
	for (size_t i = 0; i < 2 && !network->host[n].serves_nothing; i++) {
		report.id = fake_id(groups[i]);
		overview_add_item(&network->overview, &from, &(struct report_item){.kind = REPORT_GROUP, .group = report});
		overview_add_item(&network->overview, &from,
			&(struct report_item){.kind = REPORT_GATE, .gate = {report.id, .open_level = network->open_level}});
		overview_add_item(&network->overview, &from,
			&(struct report_item){.kind = REPORT_EXPECT, .expect = {report.id, network->host[n].expect}});
		if (network->host[n].keys)
			overview_add_item(&network->overview, &from,
				&(struct report_item){.kind = REPORT_KEYS,
					.keys = {.group = report.id,
						.count = strlen(network->host[n].keys),
						.digest = fake_id(network->host[n].keys)}});
		for (unsigned m = 0; m < HOSTS; m++)
			overview_add_item(&network->overview, &from,
				&(struct report_item){.kind = REPORT_MEMBER,
					.member = {.group = report.id,
						.peer = peer(m),
						.is_voter = (network->host[n].non_voters & 1u << m) == 0,
						.condition = network->host[m].condition,
						.host = bytes_of_text(hosts[m])}});
	}
	overview_end_report(&network->overview, &from, !network->host[n].is_truncated);
}

/* words: those of the problems, in their order, each followed by a space. */
static void judge(struct network *network, enum overview_verdict verdict, const char *words)
{
	char found[256] = "";
	size_t size = 0;

	overview_fini(&network->overview);
	for (unsigned n = 0; n < HOSTS; n++)
		if (!network->host[n].is_unlisted)
			add_card(network, n);
	if (network->has_frozen_consumer)
		add_card(network, HOSTS);
	for (unsigned n = 0; n < HOSTS; n++)
		if (!network->host[n].is_silent)
			add_report(network, n);
	if (network->record) {
		const struct id conf = fake_id(CONF);

		overview_add_record(&network->overview, &conf, network->record);
	}
	overview_judge(&network->overview, network->required, (size_t)(!!network->required[0] + !!network->required[1]));
	for (size_t i = 0; i < network->overview.problems; i++)
		size += (size_t)snprintf(found + size, sizeof found - size, "%s ", network->overview.problem[i].word);
	assert_string_equal(found, words);
	assert_int_equal(network->overview.verdict, verdict);
}

static const struct overview_store *conf_of(const struct network *network)
{
	struct id id = fake_id(CONF);

	return id_table_get(&network->overview.stores, &id);
}

static void assert_mentions(const struct network *network, const char *text)
{
	assert_non_null(strstr(network->overview.problem[0].text, text));
}

static void a_healthy_network_has_figures_and_no_problem(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[2].report.status.position = 43;
	network.has_frozen_consumer = true;
	judge(&network, OVERVIEW_HEALTHY, "");
	assert_int_equal(conf_of(&network)->lag, 7);
	assert_int_equal(conf_of(&network)->disk_bytes, 3000);
	assert_int_equal(network.overview.locks, 2);
	overview_fini(&network.overview);
}

static void a_dead_host_is_one_problem_and_keeps_its_name(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[2].is_silent = true;
	judge(&network, OVERVIEW_DEGRADED, "silent ");
	network.host[2].condition = CONDITION_SILENT;
	set_voters_up(&network, 2);
	judge(&network, OVERVIEW_DEGRADED, "voter-down ");
	network.host[2].is_unlisted = true;
	judge(&network, OVERVIEW_DEGRADED, "voter-down ");
	assert_mentions(&network, "web2 (");
	assert_mentions(&network, "map 'conf' and 1 more");
	overview_fini(&network.overview);
}

static void a_failed_schedule_is_a_problem_and_delayed_jobs_are_counted(void **state)
{
	const struct id node = peer(0), queue = fake_id("pqueue jobs");
	struct network network = healthy();
	struct report_item item = {.kind = REPORT_GROUP, .group = network.host[0].report};

	(void)state;
	add_card(&network, 0);
	item.group.id = queue;
	item.group.has_job_history = true;
	item.group.jobs_ready = 3;
	item.group.jobs_running = item.group.jobs_retrying = item.group.schedules_failed = 1;
	item.group.jobs_failed = 0;
	item.group.jobs_delayed = 5;
	overview_add_item(&network.overview, &node, &item);
	overview_end_report(&network.overview, &node, true);
	((struct overview_store *)id_table_get(&network.overview.stores, &queue))->listed = memory_copy_text(
		"pqueue jobs u64:str:str");
	overview_judge(&network.overview, NULL, 0);
	assert_int_equal(network.overview.backlogs.count, 1);
	assert_int_equal(backlogs_ready(&network.overview.backlogs.row[0]), 3);
	assert_int_equal(network.overview.backlogs.row[0].delayed, 5);
	assert_string_equal(network.overview.problem[network.overview.problems - 1].text,
		"pqueue 'jobs' has 1 repeating job whose last run failed");
	overview_fini(&network.overview);
}

static void a_silent_daemon_of_0_7_is_reported_with_the_upgrade_path(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[2].skills = SKILLS_OF_0_8 & ~SKILL_V0_8;
	network.host[2].is_silent = true;
	judge(&network, OVERVIEW_DEGRADED, "older-member ");
	assert_non_null(strstr(network.overview.problem[0].advice, "through 0.8"));
	overview_fini(&network.overview);
}

static void a_store_without_a_leader_or_an_answer_is_unavailable(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[0].is_silent = network.host[1].is_silent = true;
	network.host[0].condition = network.host[1].condition = CONDITION_DOWN;
	network.host[2].report.status.online = false;
	set_voters_up(&network, 1);
	judge(&network, OVERVIEW_UNAVAILABLE, "no-quorum no-quorum voter-down voter-down ");
	assert_true(network.overview.locks == OVERVIEW_UNKNOWN);
	network.host[2].is_silent = true;
	judge(&network, OVERVIEW_UNAVAILABLE, "no-quorum no-quorum silent silent silent ");
	overview_fini(&network.overview);
}

static void an_isolated_replica_does_not_speak_for_the_store(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[1].report.status = (struct group_status){.lineage = fake_id("history"), .term = 9, .voters = 3};
	judge(&network, OVERVIEW_DEGRADED, "partitioned ");
	assert_mentions(&network, "web1 (");
	assert_non_null(strstr(network.overview.problem[0].advice, "UDP port"));
	overview_fini(&network.overview);
}

static void a_follower_whose_leader_does_not_answer_cannot_claim_to_survive_a_crash(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[0].is_silent = true;
	judge(&network, OVERVIEW_DEGRADED, "silent ");
	assert_int_equal(conf_of(&network)->status.health.survives, 0);
	network.host[0].is_unlisted = network.host[1].is_unlisted = true;
	judge(&network, OVERVIEW_DEGRADED, "silent silent ");
	assert_mentions(&network, "the leader of ");
	assert_int_equal(conf_of(&network)->status.health.level, HEALTH_WEAK);
	assert_int_equal(conf_of(&network)->status.health.survives, 0);
	overview_fini(&network.overview);
}

static void a_voter_that_has_left_the_catalog_is_down_before_its_leader_notices(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[2].is_unlisted = network.host[2].is_silent = true;
	judge(&network, OVERVIEW_DEGRADED, "voter-down ");
	assert_int_equal(conf_of(&network)->status.voters_up, 2);
	assert_int_equal(conf_of(&network)->status.health.survives, 0);
	overview_fini(&network.overview);
}

static void a_full_disk_is_one_problem_and_hides_no_other_fault(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[1].fault = "map 'conf' cannot write: its disk is full";
	network.host[1].code = FAULT_DISK;
	judge(&network, OVERVIEW_DEGRADED, "fault ");
	network.host[1].condition = CONDITION_DISK_FULL;
	set_voters_up(&network, 2);
	judge(&network, OVERVIEW_DEGRADED, "disk-full ");
	network.host[1].fault = "set 'users' is not served: its data cannot be used";
	network.host[1].code = FAULT_NOT_SERVED;
	judge(&network, OVERVIEW_DEGRADED, "disk-full fault ");
	overview_fini(&network.overview);
}

static void two_histories_changing_voters_and_cut_reports_degrade(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[2].is_truncated = true;
	judge(&network, OVERVIEW_DEGRADED, "truncated ");
	network.host[2].is_truncated = false;
	network.host[0].report.status.health.level = HEALTH_WEAK;
	judge(&network, OVERVIEW_DEGRADED, "changing changing ");
	network.host[0].report.status.health.level = HEALTH_GOOD;
	network.host[2].report.status.lineage = fake_id("another history");
	judge(&network, OVERVIEW_DEGRADED, "split split ");
	assert_int_equal(conf_of(&network)->status.health.level, HEALTH_WEAK);
	overview_fini(&network.overview);
}

static void a_second_history_without_writes_is_a_split_and_the_larger_one_is_shown(void **state)
{
	(void)state;
	for (unsigned n = 1; n < HOSTS; n++) {
		struct network network = healthy();
		struct group_status *lone = &network.host[n].report.status;

		lone->lineage = fake_id("another history");
		lone->role = RAFT_IS_LEADER;
		lone->leader = peer(n);
		lone->term = 2;
		lone->position = 0;
		lone->voters = lone->voters_up = 1;
		judge(&network, OVERVIEW_DEGRADED, "split split ");
		assert_int_equal(conf_of(&network)->status.voters, 3);
		overview_fini(&network.overview);
	}
}

static void a_named_store_must_exist(void **state)
{
	char present[][ID_TEXT_SIZE] = {"conf", "map conf", ""}, absent[][16] = {"con", "set conf", "map", "\033[2J"};
	struct network network = healthy();
	struct id id = fake_id(CONF);

	(void)state;
	id_format_short(&id, present[2]);
	for (size_t i = 0; i < sizeof present / sizeof *present; i++) {
		network.required[0] = present[i];
		judge(&network, OVERVIEW_HEALTHY, "");
	}
	network.host[2].is_silent = true;
	for (size_t i = 0; i < sizeof absent / sizeof *absent; i++) {
		network.required[1] = absent[i];
		judge(&network, OVERVIEW_UNAVAILABLE, "missing silent ");
		assert_null(strchr(network.overview.problem[0].text, '\033'));
	}
	overview_fini(&network.overview);
}

static void a_running_node_that_cannot_open_a_store_is_not_to_be_removed(void **state)
{
	struct network network = healthy();

	(void)state;
	set_voters_up(&network, 2);
	network.host[2].serves_nothing = true;
	network.host[2].condition = CONDITION_DOWN;
	network.host[2].fault = "map 'conf' is not served: its data cannot be used";
	network.host[2].code = FAULT_NOT_SERVED;
	judge(&network, OVERVIEW_DEGRADED, "voter-down fault ");
	assert_non_null(strstr(network.overview.problem[0].text, "is running, but does not serve map 'conf'"));
	assert_null(strstr(network.overview.problem[0].advice, "remove"));
	overview_fini(&network.overview);
}

static void an_expired_ticket_is_blamed_on_neither_the_host_nor_the_network(void **state)
{
	struct network network = healthy();

	(void)state;
	set_voters_up(&network, 2);
	network.host[2].condition = CONDITION_DOWN;
	network.host[2].report.status.online = false;
	network.host[2].fault = "map 'conf' is not served: this node's ticket has expired";
	network.host[2].code = FAULT_NO_TICKET;
	judge(&network, OVERVIEW_DEGRADED, "voter-down fault ");
	assert_string_equal(network.overview.problem[0].advice, "give that node a valid ticket");
	network.host[2].fault = "map 'other' is not served: this node's ticket has expired";
	network.host[2].code = FAULT_NO_TICKET;
	judge(&network, OVERVIEW_DEGRADED, "partitioned fault ");
	overview_fini(&network.overview);
}

static void rekey_is_advised_for_every_store_of_a_host_with_data_of_another_secret(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[0].is_silent = network.host[1].is_silent = true;
	network.host[0].condition = network.host[1].condition = CONDITION_DOWN;
	network.host[2].report.status.online = false;
	network.host[2].fault = "map 'conf' has data of another network secret";
	network.host[2].code = FAULT_OTHER_SECRET;
	set_voters_up(&network, 1);
	judge(&network, OVERVIEW_UNAVAILABLE, "no-quorum no-quorum voter-down voter-down fault ");
	for (size_t i = 0; i < 2; i++)
		assert_non_null(strstr(network.overview.problem[i].advice, "rekey"));
	overview_fini(&network.overview);
}

static void without_a_leader_the_replica_with_a_ticket_is_believed(void **state)
{
	(void)state;
	for (unsigned valid = 0; valid < HOSTS; valid++) {
		struct network network = healthy();
		const struct id conf = fake_id(CONF);

		for (unsigned n = 0; n < HOSTS; n++) {
			network.host[n].report.status = (struct group_status){.voters = 3, .voters_up = n == valid};
			network.host[n].report.status.term = n == valid ? 1 : 2;
			network.host[n].fault = n == valid ? NULL : "map 'conf' is not served: this node's ticket has expired";
			network.host[n].code = FAULT_NO_TICKET;
			add_card(&network, n);
			add_report(&network, n);
		}
		overview_judge(&network.overview, NULL, 0);
		const struct overview_store *store = id_table_get(&network.overview.stores, &conf);
		assert_int_equal(store->status.voters_up, 1);
		overview_fini(&network.overview);
	}
}

static void other_issuer_keys_are_one_note_for_each_unusual_node(void **state)
{
	static const struct {
		const char *keys[HOSTS], *noted;
	} cases[] = {{{"a", "a", "a"}, NULL}, {{"a", NULL, "a"}, NULL}, {{"b", "b", "ab"}, "web2"}, {{"a", "ab", "ab"}, "web0"},
		{{"ab", "ac", "ab"}, "web1"}, {{"ab", "b", NULL}, "web0"}, {{"b", "ab", NULL}, "web1"}};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct network network = healthy();

		for (unsigned n = 0; n < HOSTS; n++)
			network.host[n].keys = cases[i].keys[n];
		judge(&network, OVERVIEW_HEALTHY, "");
		assert_int_equal(network.overview.notes, cases[i].noted != NULL);
		if (cases[i].noted)
			assert_memory_equal(network.overview.note[0].text, cases[i].noted, strlen(cases[i].noted));
		assert_true(!cases[i].noted || strstr(network.overview.note[0].text, "affects 2 stores"));
		overview_fini(&network.overview);
	}
}

static void the_lock_group_has_its_own_recovery(void **state)
{
	(void)state;
	for (uint8_t voters = 0; voters <= 3; voters += 3) {
		struct network network = healthy();

		for (unsigned n = 0; n < HOSTS; n++)
			network.host[n].report.status.voters = voters;
		for (unsigned n = 1; n < HOSTS; n++) {
			network.host[n].is_silent = true;
			network.host[n].condition = CONDITION_DOWN;
		}
		set_voters_up(&network, voters > 0);
		judge(&network, OVERVIEW_UNAVAILABLE, "no-quorum no-quorum voter-down voter-down ");
		for (size_t i = 0; i < 2; i++)
			assert_int_equal(strstr(network.overview.problem[i].text, "the lock group") != NULL,
				strstr(network.overview.problem[i].advice, "Recover the lock group") != NULL);
		overview_fini(&network.overview);
	}
}

static void a_voter_that_cannot_write_is_not_blamed_for_missing_lock_servers(void **state)
{
	struct network network = healthy();
	struct overview *overview = &network.overview;
	struct id locks = fake_id(LOCKS);

	(void)state;
	network.host[2].condition = network.host[2].report.status.health.own = CONDITION_DISK_FULL;
	judge(&network, OVERVIEW_DEGRADED, "disk-full ");
	overview_add_no_majority(overview, id_table_get(&overview->stores, &locks), "old1, old2", false);
	assert_string_equal(overview->problem[1].word, "no-majority");
	assert_non_null(strstr(overview->problem[1].advice, "if they were retired"));
	overview_fini(overview);
}

static void lose_leader(struct network *network, unsigned n, enum member_condition own)
{
	struct group_status *status = &network->host[n].report.status;

	status->online = false;
	status->role = RAFT_FOLLOWER;
	status->leader = (struct id){{0}};
	status->health = (struct health){.level = HEALTH_DOWN, .own = own};
}

static void expect_advice(struct network *network, const char *wanted)
{
	assert_non_null(strstr(network->overview.problem[0].advice, wanted));
	for (size_t i = 0; i < network->overview.problems; i++) {
		assert_null(strstr(network->overview.problem[i].advice, "Recover"));
		assert_null(strstr(network->overview.problem[i].advice, "remove"));
		assert_null(strstr(network->overview.problem[i].text, "is down"));
	}
	overview_fini(&network->overview);
}

static void a_leader_that_has_stepped_down_outweighs_its_follower(void **state)
{
	struct network network = healthy();

	(void)state;
	lose_leader(&network, 0, CONDITION_DISK_FULL);
	lose_leader(&network, 1, CONDITION_DISK_FULL);
	judge(&network, OVERVIEW_UNAVAILABLE, "no-quorum no-quorum disk-full disk-full ");
	assert_non_null(strstr(network.overview.problem[0].text, "full disks"));
	expect_advice(&network, "free some space");
}

static void stalled_disks_need_no_free_space(void **state)
{
	struct network network = healthy();

	(void)state;
	lose_leader(&network, 0, CONDITION_DISK_STALLED);
	lose_leader(&network, 1, CONDITION_DISK_STALLED);
	judge(&network, OVERVIEW_UNAVAILABLE, "no-quorum no-quorum disk-stalled disk-stalled ");
	expect_advice(&network, "check the disks");
}

static void voters_that_answer_are_partitioned_and_not_down(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[1].condition = CONDITION_DOWN;
	network.host[2].condition = CONDITION_SILENT;
	for (unsigned n = 0; n < HOSTS; n++)
		lose_leader(&network, n, CONDITION_OK);
	judge(&network, OVERVIEW_UNAVAILABLE, "no-quorum no-quorum partitioned partitioned ");
	expect_advice(&network, "check the network");
}

static void a_sole_voter_without_a_leader_has_no_network_fault(void **state)
{
	struct network network = healthy();

	(void)state;
	lose_leader(&network, 0, CONDITION_OK);
	network.host[0].report.status.voters = network.host[0].report.status.voters_up = 1;
	for (unsigned n = 1; n < HOSTS; n++)
		network.host[n].is_unlisted = network.host[n].is_silent = true;
	judge(&network, OVERVIEW_UNAVAILABLE, "no-quorum no-quorum ");
	expect_advice(&network, "may be starting");
}

static void a_voter_that_has_passed_on_its_vote_does_not_count_as_up(void **state)
{
	(void)state;
	for (unsigned outdated = 0; outdated < 2; outdated++) {
		struct network network = healthy();
		unsigned former = 1 - outdated;

		network.host[2].is_unlisted = network.host[2].is_silent = true;
		network.host[2].condition = CONDITION_DOWN;
		for (unsigned n = 0; n < 2; n++) {
			lose_leader(&network, n, CONDITION_OK);
			network.host[n].report.status.voters = 1;
			network.host[n].report.status.voters_up = n == outdated;
			network.host[n].non_voters = ~(1u << (n == outdated ? former : 2));
		}
		judge(&network, OVERVIEW_UNAVAILABLE, "no-quorum no-quorum voter-down ");
		assert_mentions(&network, "0 of 1 voters up");
		overview_fini(&network.overview);
	}
}

static void a_change_of_voters_that_one_replica_has_missed_is_no_network_fault(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[2].is_unlisted = network.host[2].is_silent = true;
	network.host[2].condition = CONDITION_DOWN;
	for (unsigned n = 0; n < 2; n++)
		lose_leader(&network, n, CONDITION_OK);
	network.host[1].report.status.role = RAFT_LEARNER;
	network.host[1].report.status.log_last += 2;
	judge(&network, OVERVIEW_UNAVAILABLE, "no-quorum no-quorum voter-down ");
	assert_non_null(strstr(network.overview.problem[0].advice, "bring the other voters back"));
	overview_fini(&network.overview);
}

static void the_voters_of_the_longer_log_are_shown(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[2].is_unlisted = network.host[2].is_silent = true;
	network.host[2].condition = CONDITION_DOWN;
	for (unsigned n = 0; n < 2; n++)
		lose_leader(&network, n, CONDITION_OK);
	network.host[1].report.status.log_last += 2;
	network.host[1].report.status.voters = 1;
	network.host[1].report.status.voters_up = 0;
	network.host[1].non_voters = 3;
	judge(&network, OVERVIEW_UNAVAILABLE, "no-quorum no-quorum voter-down ");
	assert_mentions(&network, "0 of 1 voters up");
	overview_fini(&network.overview);
}

static void a_voter_that_was_replaced_does_not_report_the_quorum(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[2].is_unlisted = network.host[2].is_silent = true;
	network.host[2].condition = CONDITION_DOWN;
	for (unsigned n = 0; n < 2; n++) {
		lose_leader(&network, n, CONDITION_OK);
		network.host[n].report.status.voters = 2;
		network.host[n].report.status.voters_up = (uint8_t)(2 - n);
		network.host[n].non_voters = n == 0 ? 4 : 1;
	}
	network.host[0].report.status.term++;
	network.host[1].report.status.log_last += 2;
	judge(&network, OVERVIEW_UNAVAILABLE, "no-quorum no-quorum voter-down ");
	assert_mentions(&network, "1 of 2 voters up");
	assert_non_null(strstr(network.overview.problem[0].advice, "bring the other voters back"));
	overview_fini(&network.overview);
}

static void a_placed_store_is_degraded_until_its_replicas_vote(void **state)
{
	struct network network = healthy();

	(void)state;
	for (unsigned n = 0; n < HOSTS; n++) {
		network.host[n].expect = 3;
		network.host[n].non_voters = 6;
		network.host[n].report.status.voters = network.host[n].report.status.voters_up = 1;
	}
	judge(&network, OVERVIEW_HEALTHY, "");
	network.record = &(struct pool_record){.generation = 7, .phase = POOL_LIVE};
	judge(&network, OVERVIEW_DEGRADED, "changing ");
	assert_mentions(&network, "has 1 voter, but --replicas is 3");
	overview_fini(&network.overview);
}

static void the_running_voters_of_a_deleted_store_are_not_down(void **state)
{
	struct network network = healthy();
	bool mentions_deletion = false;

	(void)state;
	lose_leader(&network, 0, CONDITION_OK);
	for (unsigned n = 1; n < HOSTS; n++) {
		network.host[n].condition = CONDITION_DOWN;
		network.host[n].serves_nothing = true;
	}
	judge(&network, OVERVIEW_UNAVAILABLE, "no-quorum no-quorum voter-down voter-down ");
	for (size_t i = 0; i < 2; i++) {
		mentions_deletion |= strstr(network.overview.problem[i].advice, "Delete a store") != NULL;
		assert_non_null(strstr(network.overview.problem[2 + i].text, "is running"));
	}
	assert_true(mentions_deletion);
	overview_fini(&network.overview);
}

static void standbys_that_are_not_promoted_degrade(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[0].report.status.health.level = HEALTH_WEAK;
	network.host[0].report.members_up = 5;
	judge(&network, OVERVIEW_DEGRADED, "few-voters few-voters ");
	overview_fini(&network.overview);
}

static void the_history_that_serves_clients_is_shown(void **state)
{
	(void)state;
	for (unsigned alone_serves = 0; alone_serves < 2; alone_serves++) {
		struct network network = healthy();
		struct group_status *alone = &network.host[2].report.status;

		alone->lineage = fake_id("recovered");
		alone->role = RAFT_IS_LEADER;
		alone->leader = peer(2);
		alone->term = alone_serves ? 1 : 9;
		for (unsigned n = 0; n < HOSTS; n++)
			if ((n == 2) != alone_serves)
				network.host[n].report.status.health.own = CONDITION_OTHER;
		judge(&network, OVERVIEW_DEGRADED, "split split ");
		assert_int_equal(id_equal(&conf_of(&network)->status.lineage, &alone->lineage), alone_serves);
		overview_fini(&network.overview);
	}
}

/* Two daemons came back with new keys. They are standbys, and the third, intact one sends them nothing. */
static void without_a_leader_a_voter_outweighs_a_standby(void **state)
{
	(void)state;
	for (unsigned intact = 0; intact < HOSTS; intact++) {
		struct network network = healthy();
		struct id group = fake_id(CONF);

		for (unsigned n = 0; n < HOSTS; n++) {
			struct report_group *report = &network.host[n].report;
			struct id from = peer(n);

			add_card(&network, n);
			lose_leader(&network, n, CONDITION_OK);
			report->id = group;
			report->status.voters_up = n == intact;
			overview_add_item(&network.overview, &from,
				&(struct report_item){.kind = REPORT_GROUP, .group = *report});
			for (unsigned m = 0; m < HOSTS; m++)
				overview_add_item(&network.overview, &from,
					&(struct report_item){.kind = REPORT_MEMBER,
						.member = {.group = group,
							.peer = peer(m == intact ? m : HOSTS + m),
							.is_voter = true,
							.condition = m == intact && n == intact ? CONDITION_OK
												: CONDITION_SILENT}});
			overview_end_report(&network.overview, &from, true);
		}
		overview_judge(&network.overview, NULL, 0);
		assert_int_equal(conf_of(&network)->status.voters_up, 1);
		for (size_t i = 0; i < network.overview.problems; i++) {
			assert_string_not_equal(network.overview.problem[i].word, "partitioned");
			assert_null(strstr(network.overview.problem[i].advice, "network"));
		}
		overview_fini(&network.overview);
	}
}

static void too_few_voters_are_noted_and_too_few_replicas_degrade(void **state)
{
	static const struct {
		uint8_t voters, up, expect, notes;
	} cases[] = {{3, 3, 0, 0}, {3, 3, 3, 0}, {1, 3, 2, 1}, {3, 4, 4, 1}, {3, 4, 5, 1}, {5, 9, 9, 0}, {5, 8, 9, 0}};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct network network = healthy();

		for (unsigned n = 0; n < HOSTS; n++)
			network.host[n].report.status.voters = network.host[n].report.status.voters_up = cases[i].voters;
		network.host[0].report.members_up = cases[i].up;
		network.host[2].expect = cases[i].expect;
		if (cases[i].up < cases[i].expect)
			judge(&network, OVERVIEW_DEGRADED, "few-replicas ");
		else
			judge(&network, OVERVIEW_HEALTHY, "");
		assert_int_equal(network.overview.notes, cases[i].notes); /* none for the lock group */
		overview_fini(&network.overview);
	}
}

static void a_replica_of_the_previous_version_is_older_only_behind_an_open_gate(void **state)
{
	struct network network = healthy();

	(void)state;
	network.host[1].skills = SKILLS_OF_0_8;
	network.host[1].report.status = (struct group_status){0};
	network.open_level = level_previous();
	judge(&network, OVERVIEW_DEGRADED, "partitioned ");
	network.open_level = level_latest();
	judge(&network, OVERVIEW_DEGRADED, "older-member ");
	assert_mentions(&network, "web1 (");
	overview_fini(&network.overview);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_sole_voter_without_a_leader_has_no_network_fault),
		cmocka_unit_test(a_replica_of_the_previous_version_is_older_only_behind_an_open_gate),
		cmocka_unit_test(a_healthy_network_has_figures_and_no_problem),
		cmocka_unit_test(a_dead_host_is_one_problem_and_keeps_its_name),
		cmocka_unit_test(a_failed_schedule_is_a_problem_and_delayed_jobs_are_counted),
		cmocka_unit_test(a_silent_daemon_of_0_7_is_reported_with_the_upgrade_path),
		cmocka_unit_test(a_store_without_a_leader_or_an_answer_is_unavailable),
		cmocka_unit_test(an_isolated_replica_does_not_speak_for_the_store),
		cmocka_unit_test(a_follower_whose_leader_does_not_answer_cannot_claim_to_survive_a_crash),
		cmocka_unit_test(a_voter_that_has_left_the_catalog_is_down_before_its_leader_notices),
		cmocka_unit_test(a_full_disk_is_one_problem_and_hides_no_other_fault),
		cmocka_unit_test(two_histories_changing_voters_and_cut_reports_degrade),
		cmocka_unit_test(a_second_history_without_writes_is_a_split_and_the_larger_one_is_shown),
		cmocka_unit_test(standbys_that_are_not_promoted_degrade),
		cmocka_unit_test(the_history_that_serves_clients_is_shown),
		cmocka_unit_test(without_a_leader_a_voter_outweighs_a_standby),
		cmocka_unit_test(a_named_store_must_exist),
		cmocka_unit_test(a_running_node_that_cannot_open_a_store_is_not_to_be_removed),
		cmocka_unit_test(an_expired_ticket_is_blamed_on_neither_the_host_nor_the_network),
		cmocka_unit_test(rekey_is_advised_for_every_store_of_a_host_with_data_of_another_secret),
		cmocka_unit_test(without_a_leader_the_replica_with_a_ticket_is_believed),
		cmocka_unit_test(other_issuer_keys_are_one_note_for_each_unusual_node),
		cmocka_unit_test(too_few_voters_are_noted_and_too_few_replicas_degrade),
		cmocka_unit_test(the_lock_group_has_its_own_recovery),
		cmocka_unit_test(a_voter_that_cannot_write_is_not_blamed_for_missing_lock_servers),
		cmocka_unit_test(a_leader_that_has_stepped_down_outweighs_its_follower),
		cmocka_unit_test(stalled_disks_need_no_free_space),
		cmocka_unit_test(voters_that_answer_are_partitioned_and_not_down),
		cmocka_unit_test(a_voter_that_has_passed_on_its_vote_does_not_count_as_up),
		cmocka_unit_test(a_change_of_voters_that_one_replica_has_missed_is_no_network_fault),
		cmocka_unit_test(the_voters_of_the_longer_log_are_shown),
		cmocka_unit_test(a_voter_that_was_replaced_does_not_report_the_quorum),
		cmocka_unit_test(a_placed_store_is_degraded_until_its_replicas_vote),
		cmocka_unit_test(the_running_voters_of_a_deleted_store_are_not_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
