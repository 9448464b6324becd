/* The lines that a persistent command reads and prints. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/text.h"
#include "program/lease/worker_protocol.h"

static void only_a_text_request_escapes_its_data(void **state)
{
	struct worker_job job = {UINT64_MAX, true, bytes_of_text("{\"data\":\"a\\n\"}")};
	struct buffer out = {0};

	(void)state;
	worker_protocol_request(WORKER_TEXT, &job, &out);
	assert_true(text_is(buffer_bytes(&out), "job\t18446744073709551615\t1\t{\"data\":\"a\\\\n\"}\n"));
	worker_protocol_request(WORKER_JSON, &job, &out);
	assert_true(text_is(buffer_bytes(&out), "{\"id\":\"18446744073709551615\",\"again\":true,\"data\":\"a\\n\"}\n"));
	buffer_fini(&out);
}

static void a_json_reply_needs_its_id_and_a_boolean(void **state)
{
	static const struct {
		const char *line;
		enum worker_reply reply;
	} cases[] = {
		{"{\"id\":\"17\",\"ok\":true}", WORKER_REPLY_OK},
		{TEXT_BOM " { \"ok\" : true, \"id\" : 17, \"error\" : null }\r", WORKER_REPLY_OK},
		{"{\"id\":\"17\",\"ok\":false,\"error\":{\"ok\":true}}", WORKER_REPLY_FAILED},
		{"{\"id\":\"1\",\"ok\":true}", WORKER_REPLY_WRONG},
		{"{\"id\":\"17\",\"ok\":\"true\"}", WORKER_REPLY_WRONG},
		{"{\"id\":\"17\",\"ok\":null}", WORKER_REPLY_WRONG},
		{"{\"id\":\"17\",\"ok\":true,\"ok\":false}", WORKER_REPLY_WRONG},
		{"{\"id\":\"17\",\"ok\":true", WORKER_REPLY_WRONG},
		{"{\"id\":\"17\"}", WORKER_REPLY_WRONG},
		{"{\"ok\":true}", WORKER_REPLY_WRONG},
		{"ok 17", WORKER_REPLY_WRONG},
		{"", WORKER_REPLY_WRONG},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
		assert_int_equal(
			worker_protocol_parse(WORKER_JSON, bytes_of_text(cases[i].line), 17, &(struct worker_failure){0}),
			cases[i].reply);
}

#define FAILED(members) "{\"id\":\"17\",\"ok\":false" members "}"

static void a_failure_may_have_an_error_a_rejection_and_a_delay(void **state)
{
	static const struct {
		const char *line, *error;
		bool is_rejected;
		msec delay;
	} cases[] = {
		{"err 17", "", false, MSEC_NEVER},
		{"err\t17\tno space\r", "no space", false, MSEC_NEVER},
		{FAILED(",\"error\":null,\"reject\":false,\"delay\":null"), "", false, MSEC_NEVER},
		{FAILED(",\"error\":\"a\\nb\",\"reject\":true"), "a\nb", true, MSEC_NEVER},
		{FAILED(",\"error\":{\"code\":5},\"delay\":30"), "{\"code\":5}", false, 30000},
		{FAILED(",\"delay\":0"), "", false, 0},
		{FAILED(",\"delay\":0.25"), "", false, 250},
		{FAILED(",\"delay\":1e999"), "", false, RETRY_DELAY_MAX},
	};
	static const char *const wrong[] = {FAILED(",\"delay\":-1"), FAILED(",\"delay\":\"30s\""), FAILED(",\"reject\":1"),
		FAILED(",\"release\":1")};
	struct worker_failure reply;

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		enum worker_protocol protocol = cases[i].line[0] == '{' ? WORKER_JSON : WORKER_TEXT;

		assert_int_equal(worker_protocol_parse(protocol, bytes_of_text(cases[i].line), 17, &reply),
			WORKER_REPLY_FAILED);
		struct work_failure failure = worker_failure_of(&reply, 1);

		assert_true(text_is(failure.error, cases[i].error));
		assert_int_equal(failure.is_rejected, cases[i].is_rejected);
		assert_int_equal(failure.delay, cases[i].delay);
	}
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		assert_int_equal(worker_protocol_parse(WORKER_JSON, bytes_of_text(wrong[i]), 17, &reply), WORKER_REPLY_WRONG);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_text_request_escapes_its_data),
		cmocka_unit_test(a_json_reply_needs_its_id_and_a_boolean),
		cmocka_unit_test(a_failure_may_have_an_error_a_rejection_and_a_delay),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
