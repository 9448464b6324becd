/*
 * group_prepare_test.c - the leases and fencing tokens of a queue when its history is replaced.
 */
#include "tests/unit/consensus/member/groups_cluster.h"

#include "stores/collections/collection.h"
#include "stores/collections/lease.h"
#include "stores/collections/pqueue_stamp.h"
#include "stores/collections/pqueue_wire.h"
#include "consensus/member/client_sessions.h"
#include "consensus/member/group_gate.h"
#include "consensus/member/group_internal.h"
#include "core/wire/cbor.h"

static struct state new_queue(void)
{
	return collection_new(&(struct collection_shape){.kind = COLLECTION_PQUEUE});
}

/* Frees the command. */
static const struct outcome_told *ask(struct cluster *c, size_t n, struct buffer *command)
{
	uint64_t ticket = ++c->last_ticket;

	group_propose(c->node[n].group, c->now, ticket, buffer_bytes(command));
	buffer_fini(command);
	CLUSTER_UNTIL(c, c->node[n].result[ticket].answers == 1, 10000);
	return &c->node[n].result[ticket];
}

static void push(struct cluster *c, size_t n, const char *key)
{
	struct buffer command = {0};

	pqueue_push(&command, &(struct pqueue_entry){.key = bytes_of_text(key)});
	assert_int_equal(ask(c, n, &command)->reason, OK);
}

static const struct outcome_told *claim(struct cluster *c, size_t n)
{
	struct buffer command = {0};

	lease_claim(&command, &(struct lease_take){0}, false);
	return ask(c, n, &command);
}

/* Starts a history on each of two members. The first is the older one, and serves clients in a conflict. */
static void start_apart(struct cluster *c)
{
	cluster_init_empty(c, 2);
	c->new_state = new_queue;
	cluster_cut(c, 0, 1, true);
	for (size_t n = 0; n < 2; n++) {
		c->node[n].durable = true;
		cluster_start(c, n);
		CLUSTER_UNTIL(c, cluster_status(c, n).online, 5000);
	}
}

static bool are_together(const struct cluster *c)
{
	struct group_status first = cluster_status(c, 0), second = cluster_status(c, 1);

	return id_equal(&first.lineage, &second.lineage) && first.online && second.online;
}

/* restarts: the number of members that restart during the pause. */
static void expect_pause_after_discard(size_t restarts)
{
	struct cluster c;
	struct id discarded;
	uint64_t token;
	msec lease_ends;

	start_apart(&c);
	push(&c, 0, "job");
	push(&c, 1, "job");
	cluster_cut(&c, 0, 1, false);
	cluster_run(&c, 1000);
	assert_int_equal(claim(&c, 0)->reason, ERROR_BUSY);
	cluster_run(&c, LEASE_DURATION + GROUP_RIVAL_MARGIN);
	token = claim(&c, 0)->position;
	assert_true(token > PQUEUE_WALL_MIN * PQUEUE_SERIALS_PER_MSEC);

	lease_ends = c.now + LEASE_DURATION;
	discarded = cluster_status(&c, 0).lineage;
	assert_int_equal(group_discard(c.node[1].group, c.now, &discarded), OK);
	CLUSTER_UNTIL(&c, are_together(&c), 5000);
	cluster_run(&c, 100);
	for (size_t n = 0; n < restarts; n++)
		cluster_stop(&c, n);
	for (size_t n = 0; n < restarts; n++)
		cluster_start(&c, n);
	assert_int_equal(claim(&c, 0)->reason, ERROR_BUSY);
	cluster_run(&c, lease_ends - 100 - c.now);
	for (size_t n = 0; n < 2; n++)
		assert_int_equal(claim(&c, n)->reason, ERROR_BUSY);
	push(&c, 0, "other");
	cluster_run(&c, 5000);
	for (size_t n = 0; n < 2; n++)
		assert_true(claim(&c, n)->position > token);
	cluster_fini(&c);
}

static void no_member_grants_a_lease_until_those_of_a_discarded_history_have_ended(void **unused)
{
	(void)unused;
	for (size_t restarts = 0; restarts <= 2; restarts++)
		expect_pause_after_discard(restarts);
}

static void an_empty_history_delays_no_job(void **unused)
{
	struct cluster c;

	(void)unused;
	start_apart(&c);
	push(&c, 0, "job");
	cluster_cut(&c, 0, 1, false);
	CLUSTER_UNTIL(&c, are_together(&c), 5000);
	for (size_t n = 0; n < 2; n++)
		assert_int_equal(claim(&c, n)->reason, OK);
	cluster_fini(&c);
}

static void a_claim_that_two_members_stamp_has_one_token(void **unused)
{
	struct client_entry entry = {.seal = {.sequence = 1}, .count = 1};
	struct buffer command = {0}, commands = {0};
	const struct outcome_told *told[2];
	struct cluster c;

	(void)unused;
	start_apart(&c);
	push(&c, 0, "job");
	cluster_cut(&c, 0, 1, false);
	CLUSTER_UNTIL(&c, are_together(&c), 5000);
	(void)client_sessions_set_demand(c.node[0].group, c.now, 1, c.now);
	cluster_run(&c, 500);
	assert_true(client_sessions_take(c.node[0].group, &entry.seal.grant));
	lease_claim(&command, &(struct lease_take){0}, false);
	cbor_put_bytes(&commands, buffer_bytes(&command));
	entry.commands = buffer_bytes(&commands);
	for (size_t n = 0; n < 2; n++) {
		entry.first_ticket = ++c.last_ticket;
		entry.seal.is_repeat = n > 0;
		told[n] = &c.node[n].result[entry.first_ticket];
		group_set_wall(c.node[n].group, c.now, PQUEUE_WALL_MIN + (msec)n);
		client_sessions_propose(c.node[n].group, c.now, &entry);
	}
	cluster_run(&c, 500);
	for (size_t n = 0; n < 2; n++)
		assert_int_equal(told[n]->position, PQUEUE_WALL_MIN * PQUEUE_SERIALS_PER_MSEC + 1);
	buffer_fini(&command);
	buffer_fini(&commands);
	cluster_fini(&c);
}

/* The sample is a stored format; never change it. */
static void a_stored_pause_notice_delays_claims_after_a_restart(void **unused)
{
	static const uint8_t notice[] = {0x82, 0x00, 0x1b, 0x00, 0x00, 0x01, 0x8b, 0xcf, 0xe5, 0xb6, 0x20};
	const msec served_until = 20000; /* the time in the notice, by the cluster's clock */
	struct cluster c;

	(void)unused;
	start_apart(&c);
	push(&c, 0, "job");
	cluster_run(&c, served_until - GROUP_RIVAL_MARGIN - c.now);
	group_tick(c.node[0].group, c.now);
	group_note_rival(c.node[0].group);
	push(&c, 0, "other");
	cluster_run(&c, 100);
	cluster_stop(&c, 0);

	const struct disk *disk = &c.node[0].disk;
	size_t notices = 0;

	for (size_t i = 0; i < disk->count; i++) {
		if (disk->entry[i].head.kind != ENTRY_SESSION_EXPIRE || expiry_level(blob_bytes(disk->entry[i].payload)) > 0)
			continue;
		assert_true(bytes_equal(blob_bytes(disk->entry[i].payload), bytes_of(notice, sizeof notice)));
		notices++;
	}
	assert_int_equal(notices, 1);
	cluster_start(&c, 0);
	cluster_run(&c, served_until + LEASE_DURATION - 100 - c.now);
	assert_int_equal(claim(&c, 0)->reason, ERROR_BUSY);
	cluster_run(&c, 200);
	assert_int_equal(claim(&c, 0)->reason, OK);
	cluster_fini(&c);
}

static struct state_figures figures_of(const struct cluster *c, size_t n)
{
	const struct state *state = group_state(c->node[n].group);
	struct state_figures figures = {0};

	state->ops->figures(state->self, &figures);
	return figures;
}

static void start_with_wrong_clock(struct cluster *c, size_t wrong, msec error)
{
	for (size_t n = 0; n < 3; n++) {
		c->node[n].durable = true;
		c->node[n].expect = 3;
		cluster_start(c, n);
		group_set_wall(c->node[n].group, c->now, 2 * PQUEUE_WALL_MIN + c->now + (n == wrong ? error : 0));
	}
	cluster_run(c, 5000);
}

static void a_delay_ends_by_the_median_clock_across_an_outage(void **unused)
{
	(void)unused;
	for (size_t round = 0; round < 6; round++) {
		msec error = round < 3 ? 3600000 : -3600000, due;
		struct buffer jobs = {0}, command = {0};
		struct cluster c;

		cluster_init_empty(&c, 3);
		c.new_state = new_queue;
		start_with_wrong_clock(&c, round % 3, error);
		for (size_t n = 0; n < 3; n++)
			assert_int_not_equal(group_gate_open(c.node[n].group, c.now, 1), ERROR_OLDER_MEMBER);
		cluster_run(&c, 500);
		pqueue_job_put(&jobs, &(struct pqueue_entry){.key = bytes_of_text("job")},
			&(struct pqueue_job_state){.delay = 30000});
		pqueue_push_jobs(&command, buffer_bytes(&jobs));
		buffer_fini(&jobs);
		due = c.now + 30000;
		assert_int_equal(ask(&c, 0, &command)->reason, OK);
		for (size_t n = 0; n < 3; n++)
			cluster_stop(&c, n);
		cluster_run(&c, 20000);
		start_with_wrong_clock(&c, round % 3, error);
		cluster_run(&c, due - 100 - c.now);
		assert_int_equal(figures_of(&c, 0).jobs_ready, 0);
		cluster_run(&c, 300);
		assert_int_equal(figures_of(&c, 0).jobs_ready, 1);
		cluster_run(&c, 10000);
		assert_in_range(figures_of(&c, 0).jobs_age, 7000, 10200);
		cluster_fini(&c);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_delay_ends_by_the_median_clock_across_an_outage),
		cmocka_unit_test(a_stored_pause_notice_delays_claims_after_a_restart),
		cmocka_unit_test(no_member_grants_a_lease_until_those_of_a_discarded_history_have_ended),
		cmocka_unit_test(an_empty_history_delays_no_job),
		cmocka_unit_test(a_claim_that_two_members_stamp_has_one_token),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
