/* The lines that a persistent command reads and prints. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/text.h"
#include "cmd/shared/lease/worker_protocol.h"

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
		assert_int_equal(worker_protocol_parse(WORKER_JSON, bytes_of_text(cases[i].line), 17), cases[i].reply);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_text_request_escapes_its_data),
		cmocka_unit_test(a_json_reply_needs_its_id_and_a_boolean),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
