/* The choice among the marks of a target. tests/sim/stage_test.c checks it under faults. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/stage/stage_marks.h"
#include "core/wire/cbor.h"

static constexpr uint64_t FIRST = (uint64_t)1 << 32 | 7;
static constexpr uint64_t SECOND = (uint64_t)2 << 32 | 3;
static constexpr uint64_t THIRD = (uint64_t)3 << 32 | 1;

static void only_the_marks_of_this_group_and_source_count(void **)
{
	static const struct {
		const char *name;
		uint64_t run, first_run; /* of that mark, whose number is 5 */
		uint64_t own_run; /* of the own mark, whose number is 9; 0: it is missing */
		uint64_t source_run;
		enum stage_choice choice;
	} rows[] = {
		{"g@old", FIRST, FIRST, 0, SECOND, STAGE_CHOICE_OTHER},
		{"g@old", SECOND, FIRST, FIRST, THIRD, STAGE_CHOICE_OTHER},
		{"g@old", FIRST, FIRST, FIRST, SECOND, STAGE_CHOICE_OWN},
		{"g@merged", FIRST + 1, FIRST + 1, 0, SECOND, STAGE_CHOICE_OWN},
		{"h@old", FIRST, FIRST, 0, SECOND, STAGE_CHOICE_OWN},
		{"g@reset", 0, 0, 0, SECOND, STAGE_CHOICE_UNCLEAR},
		{"g@reset", 0, 0, 0, FIRST, STAGE_CHOICE_OWN},
		{"g@reset", 0, 0, FIRST, SECOND, STAGE_CHOICE_OWN},
		{"g@h@old", FIRST, FIRST, 0, SECOND, STAGE_CHOICE_UNCLEAR},
		{"g@h@in", FIRST, FIRST, 0, FIRST, STAGE_CHOICE_OWN},
	};

	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		const struct stage_identity identity = {bytes_of_text("g"), rows[i].source_run, FIRST};
		const struct stream_mark own = {.number = rows[i].own_run != 0 ? 9 : 0, .run = rows[i].own_run};
		struct buffer one = {}, all = {};
		struct stream_mark other;

		stream_mark_put(&one,
			(struct stream_mark){bytes_of_text(rows[i].name), 5, rows[i].run, .first_run = rows[i].first_run});
		cbor_put_buffer(&all, &one);
		assert_true(stage_marks_may_be_outdated(&identity, own));
		assert_int_equal(stage_marks_choose(&identity, (struct stream_marks){.rest = buffer_bytes(&all)}, own, &other),
			rows[i].choice);
		assert_int_equal(other.number, rows[i].choice == STAGE_CHOICE_OWN ? own.number : 5);
		buffer_fini(&all);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_marks_of_this_group_and_source_count),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
