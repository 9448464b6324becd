/* How a ledger and a checkpoint store the filters that version 0.6 cannot decode. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/wire/skill.h"
#include "streams/ledger/checkpoint.h"
#include "streams/ledger/ledger_filters.h"
#include "streams/replica/stream_command.h"

#define NEW_FILTER bytes_of_text("\x81\x83\x03\x41x\x41y") /* x!=y */
#define OLD_FILTER bytes_of_text("\x81\x83\x02\x41x\x41y") /* x=y */

static const struct id name = {{1}};

static void expect_filters(const struct ledger *ledger, const struct criteria *criteria)
{
	assert_true(criteria_equal(ledger_find_group(ledger, &name)->criteria, criteria));
	assert_true(criteria_equal(ledger->absent.reader[0].criteria, criteria));
	assert_true(criteria_equal(ledger->succession.criteria, criteria));
}

static void the_ledger_has_only_placeholders(void **state)
{
	struct buffer offsets = {0}, filters = {0};
	struct criteria *criteria = NULL;
	struct ledger ledger;

	(void)state;
	assert_int_equal(criteria_new(NEW_FILTER, &criteria), OK);
	struct criteria *placeholder = criteria_placeholder(criteria);

	ledger_init(&ledger, 0, 10);
	struct account *group = ledger_open_account(&ledger, 3, criteria);

	group->is_group = true;
	group->name = name;
	absent_readers_add(&ledger.absent, 7, criteria, (struct range){2, 10});
	succession_add(&ledger.succession, criteria, (struct range){0, 2});
	ledger_encode(&ledger, &offsets);
	ledger_filters_encode(&ledger, &filters);
	ledger_fini(&ledger);

	ledger_init(&ledger, 0, 10);
	assert_true(ledger_decode(&ledger, buffer_bytes(&offsets)));
	ledger_filters_decode(&ledger, bytes_of_text("\x47\x81\x83\x03\x41x\x41z\x41\x80\x47")); /* other, malformed, cut */
	expect_filters(&ledger, placeholder);
	ledger_filters_decode(&ledger, buffer_bytes(&filters));
	expect_filters(&ledger, criteria);
	ledger_fini(&ledger);
	criteria_free(placeholder);
	criteria_free(criteria);
	buffer_fini(&offsets);
	buffer_fini(&filters);
}

static uint64_t needs_of(struct bytes filter)
{
	struct buffer checkpoint = {0}, command = {0};

	checkpoint_encode(&(struct group_checkpoint){.criteria = filter}, &checkpoint);
	stream_command_encode(&(struct stream_command){STREAM_PUT_GROUP, .version = 1, .bytes = buffer_bytes(&checkpoint)},
		&command);
	uint64_t needs = stream_command_capabilities(NULL, buffer_bytes(&command));

	buffer_fini(&checkpoint);
	buffer_fini(&command);
	return needs;
}

static void a_checkpoint_needs_the_gate(void **state)
{
	(void)state;
	assert_int_equal(needs_of(OLD_FILTER), 0);
	assert_int_equal(needs_of(NEW_FILTER), SKILL_V0_7);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_ledger_has_only_placeholders),
		cmocka_unit_test(a_checkpoint_needs_the_gate),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
