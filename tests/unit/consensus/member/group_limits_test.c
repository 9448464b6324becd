/*
 * What a group takes in and keeps is bounded, whatever others ask of it.
 */
#include "consensus/member/group_wire.h"
#include "consensus/member/handle.h"
#include "groups_cluster.h"
#include "core/wire/cbor.h"
#include "tests/unit/consensus/state/command_entry.h"

/* An entry of so many empty commands, of a session that nobody has. */
static struct blob *many_commands(uint32_t count)
{
	struct session_command command = {.session = 1, .sequence = 1, .count = count};
	struct buffer commands = {0}, payload = {0};
	struct blob *blob;

	for (uint32_t i = 0; i < count; i++)
		cbor_put_bytes(&commands, (struct bytes){0});
	command.commands = buffer_bytes(&commands);
	session_command_encode(&command, &payload);
	blob = blob_copy(buffer_bytes(&payload));
	buffer_fini(&commands);
	buffer_fini(&payload);
	return blob;
}

/* More commands than are applied in one go. */
static void an_entry_of_any_size_is_applied(void **unused)
{
	const uint32_t count = 3 * 8192;
	struct cluster c;
	struct disk *disk;
	struct log_entry entry = {.head = {.kind = ENTRY_COMMANDS, .commands = count}};
	uint64_t ticket;

	(void)unused;
	cluster_init_empty(&c, 1);
	c.node[0].durable = true;
	cluster_start(&c, 0);
	CLUSTER_UNTIL(&c, cluster_leader(&c) == 0, 5000);
	cluster_run(&c, 10);
	cluster_stop(&c, 0);
	disk = &c.node[0].disk;
	entry.payload = many_commands(count);
	entry.head.index = disk->count + 1;
	entry.head.term = disk->entry[disk->count - 1].head.term;
	entry.head.chain = chain_extend(&disk->entry[disk->count - 1].head.chain, &entry.head, blob_bytes(entry.payload));
	disk->entry = memory_grow(disk->entry, &disk->capacity, disk->count + 1, sizeof(*disk->entry));
	disk->entry[disk->count++] = entry;
	cluster_start(&c, 0);
	CLUSTER_UNTIL(&c, cluster_status(&c, 0).position == count, 5000);
	ticket = cluster_propose(&c, 0, "behind it");
	CLUSTER_UNTIL(&c, cluster_is_ok(&c, 0, ticket), 1000);
	cluster_fini(&c);
}

static enum error propose_many(struct cluster *c, size_t from, size_t to, uint32_t count)
{
	struct group_message message = {.kind = MESSAGE_PROPOSE, .lineage = cluster_status(c, from).lineage,
		.what = ENTRY_COMMANDS, .number = count};
	struct blob *commands = many_commands(count), *blob;
	enum error error;

	message.bytes = blob_bytes(commands);
	blob = group_wire_encode(&message);
	error = group_receive(c->node[to].group, c->now, &c->node[from].id, LANE_APPEND, blob_bytes(blob));
	blob_drop(blob);
	blob_drop(commands);
	return error;
}

static void no_member_sends_more_commands_than_fit_a_batch(void **unused)
{
	struct cluster c;
	size_t leader;

	(void)unused;
	cluster_init(&c, 2);
	CLUSTER_UNTIL(&c, cluster_leader(&c) < 2, 5000);
	cluster_run(&c, 1000);
	leader = cluster_leader(&c);
	assert_int_equal(propose_many(&c, 1 - leader, leader, HANDLE_BATCH_COMMANDS), OK);
	assert_int_equal(propose_many(&c, 1 - leader, leader, HANDLE_BATCH_COMMANDS + 1), ERROR_MALFORMED);
	cluster_fini(&c);
}

static uint64_t ask_until(struct cluster *c, enum query_level level, msec deadline)
{
	uint64_t ticket = ++c->last_ticket;

	group_query(c->node[0].group, c->now, &(struct group_query){.ticket = ticket, .level = level, .deadline = deadline,
		.query = bytes_of_text("what")});
	return ticket;
}

static void an_owner_that_does_not_answer_is_not_waited_for(void **unused)
{
	struct cluster c;
	uint64_t soon, late, answered;

	(void)unused;
	cluster_init_empty(&c, 1);
	c.external = c.ignores_questions = true;
	cluster_start(&c, 0);
	CLUSTER_UNTIL(&c, cluster_leader(&c) == 0, 5000);
	late = ask_until(&c, QUERY_STRONG, c.now + 900);
	soon = ask_until(&c, QUERY_STRONG, c.now + 500);
	answered = ask_until(&c, QUERY_LOCAL, c.now + 500);
	CLUSTER_UNTIL(&c, c.node[0].facts[GROUP_QUESTION] == 3, 100);
	group_answer(c.node[0].group, c.now, answered, OK, bytes_of_text("this"));
	cluster_run(&c, 450);
	assert_int_equal(c.node[0].facts[GROUP_ANSWER], 1);
	CLUSTER_UNTIL(&c, c.node[0].result[soon].answers == 1, 50);
	assert_int_equal(c.node[0].result[soon].reason, ERROR_TIMEOUT);
	CLUSTER_UNTIL(&c, c.node[0].result[late].answers == 1, 400);
	assert_int_equal(c.node[0].result[late].reason, ERROR_TIMEOUT);
	group_answer(c.node[0].group, c.now, soon, OK, bytes_of_text("too late"));
	cluster_run(&c, 10);
	assert_int_equal(c.node[0].facts[GROUP_ANSWER], 3);
	cluster_fini(&c);
}

/* Takes the facts off; returns how many answers there were. */
static size_t answers_of(struct group *group)
{
	struct group_fact fact;
	size_t answers = 0;

	while (group_next_fact(group, &fact)) {
		answers += fact.kind == GROUP_ANSWER;
		blob_drop(fact.bytes);
	}
	return answers;
}

static void questions_without_an_answer_are_bounded(void **unused)
{
	struct cluster c;
	size_t asked = 0;

	(void)unused;
	cluster_init_empty(&c, 1);
	c.external = c.ignores_questions = true;
	cluster_start(&c, 0);
	CLUSTER_UNTIL(&c, cluster_leader(&c) == 0, 5000);
	for (; answers_of(c.node[0].group) == 0 && asked < 100000; asked++)
		ask_until(&c, QUERY_LOCAL, c.now + 500);
	assert_int_equal(asked, 65536 + 1);
	group_tick(c.node[0].group, c.now + 500);
	assert_int_equal(answers_of(c.node[0].group), 65536);
	cluster_fini(&c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_entry_of_any_size_is_applied),
		cmocka_unit_test(no_member_sends_more_commands_than_fit_a_batch),
		cmocka_unit_test(an_owner_that_does_not_answer_is_not_waited_for),
		cmocka_unit_test(questions_without_an_answer_are_bounded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
