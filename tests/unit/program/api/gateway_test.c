/*
 * gateway_test.c - the requests, leases and header fields that the gateway accepts.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "program/api/api_guard.h"
#include "program/api/api_handle.h"
#include "program/api/api_operands.h"

#define TOKEN "0123456789abcdef0123456789abcdef"
/* Gateways of different versions must read each other's leases. */
#define LEASE "\"lease\":\"hgFYIAEAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAgNBaxriYO1B\""

static void invalid_requests_name_their_cause(void **state)
{
	static const char *const cases[][3] = {
		{"/v1/map/get", "", "/v1/KIND/NAME/VERB"},
		{"/v1/tree/m/get", "", "the kind must be"},
		{"/v1/set/s/txn", "", "no verb 'txn'"},
		{"/v1/map//len", "", "1 to 128 bytes"},
		{"/v1/map/m%4/len", "", "hexadecimal"},
		{"/v1/map/m/len", "[]", "JSON object"},
		{"/v1/map/m/put", "{\"key\":\"k\"}", "'value' is missing"},
		{"/v1/map/m/put", "{\"key\":\"k\",\"value\":1}", "must be a string"},
		{"/v1/map/m/put", "{\"key\":\"k\",\"value\":\"\",\"ttl\":-1e-9}", "'ttl' must be"},
		{"/v1/map/m/has", "{\"key\":\"k\",\"key_b64\":\"\"}", "cannot be combined"},
		{"/v1/map/m/has", "{\"key_b64\":\"a\"}", "base64"},
		{"/v1/map/m/del", "{\"key\":\"k\",\"if_revision\":null}", "'if_revision' must be"},
		{"/v1/map/m/get", "{\"keys\":[1]}", "each element of 'keys' must be a string"},
		{"/v1/stream/s/append.lines", "", "no line"},
		{"/v1/map/m/del", "{\"keys\":[]}", "'keys' is outside"},
		{"/v1/map/m/clear", "{\"prefix\":\"a\"}", "unknown member 'prefix'"},
		{"/v1/cell/c/cas", "{\"absent\":false,\"to\":\"\"}", "'from' and 'absent'"},
		{"/v1/set/s/add", "{\"keys\":[\"a\",\"b\"],\"ttl\":1}", "cannot be combined"},
		{"/v1/lock/l/acquire", "{\"wait\":\"inf\"}", "0 to 600000 ms"},
		{"/v1/map/m/txn", "{\"steps\":[{\"op\":\"del\",\"key\":\"k\"},{\"op\":\"has\",\"key\":\"k\"}]}",
			"steps[1]: conditions"},
		{"/v1/lock/l/acquire", "{\"ttl\":0.5}", "1000 to 3600000 ms"},
		{"/v1/map/m/del", "{\"keys\":[\"a\"],\"prefix\":\"a\"}", "cannot be combined"},
		{"/v1/pqueue/q/ls", "{\"taken\":true,\"failed\":true}", "cannot be combined"},
		{"/v1/pqueue/q/retry", "", "'keys' and 'all' is required"},
		{"/v1/set/s/rm", "", "'keys' and 'prefix' is required"},
		{"/v1/map/m/edit", "{\"quota\":null}", "at least one setting"},
		{"/v1/map/m/edit", "{\"types\":\"str:str\"}", "allowed: replicas, on, quota"},
		{"/v1/map/m/edit", "{\"quota\":1}", "at least 64K"},
		{"/v1/map/m/edit", "{\"quota\":true}", "'quota' must be a number"},
		{"/v1/map/m/create", "{\"capacity\":1}", "unknown member 'capacity'"},
		{"/v1/map/m/create", "{\"replicas\":2}", "1, 3 or 5"},
		{"/v1/map/m/create", "{\"types\":\"str\"}", "the form of"},
		{"/v1/stream/s/edit", "{\"keep\":\"30\"}", "'keep' is invalid"},
		{"/v1/stream/s/edit", "{\"keep\":0}", "'keep' is invalid"},
		{"/v1/stream/s/edit", "{\"keep\":1e300}", "'keep' is invalid"},
		{"/v1/stream/s/edit", "{\"keep\":\"1G\",\"keep_bytes\":5}", "both give a size"},
		{"/v1/pqueue/r/ack", "{" LEASE "}", "does not belong to 'r'"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct api_operands operands = {0};
		struct api_error error = {0};
		struct api_request request;
		struct buffer out = {0};
		bool is_read = api_request_read(cases[i][0], bytes_of_text(cases[i][1]), &request, &error);
		const struct collection_shape shape = {.kind = request.kind};

		if (is_read && request.verb)
			assert_false(api_operands_read(&request, &shape, &operands, &error));
		else if (is_read && request.action == API_DO_TXN)
			assert_false(api_operands_steps(&request, &shape, &out, &error));
		else if (is_read)
			assert_false(api_handle_read(&request, &out, &(struct api_handle){0}, &error));
		if (error.status != 400 || !strstr(error.detail, cases[i][2]))
			fail_msg("%s %s: %s", cases[i][0], cases[i][1], error.detail);
		api_operands_fini(&operands);
		api_request_fini(&request);
		buffer_fini(&out);
	}
}

static void a_lease_keeps_its_format(void **state)
{
	struct buffer text = {0}, storage = {0};
	struct api_request request;
	struct api_handle read;
	struct api_error error;

	(void)state;
	assert_true(api_request_read("/v1/pqueue/q/ack", bytes_of_text("{" LEASE "}"), &request, &error));
	api_handle_put(&request, &(struct api_handle){{{1}}, 2, 3, bytes_of_text("k"), 0}, &text);
	buffer_append(&text, bytes_of("", 1));
	assert_string_equal((const char *)text.data, LEASE);
	assert_true(api_handle_read(&request, &storage, &read, &error));
	assert_true(read.id.byte[0] == 1 && read.number == 2 && read.count == 3 && bytes_equal(read.bytes, bytes_of_text("k")));
	api_request_fini(&request);
	buffer_fini(&text);
	buffer_fini(&storage);
}

static void only_local_hosts_need_no_token(void **state)
{
	static const char *const local[] = {"localhost", "LocalHost:6680", "127.0.0.2:80", "[::1]", "[::1]:80"};
	static const char *const other[] = {NULL, "", "localhost.example", "127.0.0.1.example:80", "localhost:1@example",
		"0.0.0.0"};
	struct token_list none = {0}, tokens;
	const struct token_grant *grant;
	struct token_fault fault;
	struct api_error error;

	(void)state;
	assert_true(token_list_parse(bytes_of_text(TOKEN), &tokens, &fault));
	for (size_t i = 0; i < sizeof local / sizeof *local; i++) {
		assert_true(api_guard_admits(&none, &(struct api_caller){.host = local[i]}, &grant, &error));
		assert_null(grant);
		assert_false(api_guard_admits(&tokens, &(struct api_caller){.host = local[i]}, &grant, &error));
	}
	for (size_t i = 0; i < sizeof other / sizeof *other; i++) {
		const struct api_caller caller = {.host = other[i], .authorization = "bearer " TOKEN};

		assert_false(api_guard_admits(&none, &caller, &grant, &error));
		assert_true(api_guard_admits(&tokens, &caller, &grant, &error));
	}
	token_list_fini(&tokens);
}

static void null_means_not_given_unless_it_can_be_a_value(void **state)
{
	static const struct {
		const char *path, *body;
		enum api_member member;
		bool is_given;
	} cases[] = {
		{"/v1/stream/s/read", "{\"prefix\":null}", API_PREFIX, false},
		{"/v1/stream/s/append", "{\"data\":null,\"records\":[\"a\"]}", API_DATA, false},
		{"/v1/map/m/incr", "{\"key\":\"k\",\"by\":null}", API_BY, false},
		{"/v1/map/m/get", "{\"key\":null,\"keys\":[\"a\"]}", API_KEY, false},
		{"/v1/map/m/watch", "{\"key\":null}", API_KEY, false},
		{"/v1/map/m/has", "{\"key\":\"k\",\"value\":null}", API_VALUE, false},
		{"/v1/cell/c/cas", "{\"from\":null,\"absent\":true,\"to\":1}", API_FROM, false},
		{"/v1/cell/c/cas", "{\"from\":null,\"absent\":null,\"to\":1}", API_FROM, true},
		{"/v1/cell/c/set", "{\"value\":null,\"value_b64\":null}", API_VALUE, true},
		{"/v1/cell/c/set", "{\"value\":null,\"value_b64\":\"/w==\"}", API_VALUE, true},
	};
	struct api_request request;
	struct api_error error;

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		if (!api_request_read(cases[i].path, bytes_of_text(cases[i].body), &request, &error))
			fail_msg("%s: %s", cases[i].body, error.detail);
		assert_int_equal(request.member[cases[i].member].name != NULL, cases[i].is_given);
		api_request_fini(&request);
	}
}

static void only_json_alone_selects_one_value(void **state)
{
	static const char *const lines[] = {NULL, "", "*/*", "application/json, text/plain, */*", "application/json-seq"};

	(void)state;
	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
		assert_false(api_framing_wants_json("/v1/map/m.json/ls", lines[i]));
		assert_true(api_framing_wants_json("/v1/map/m/ls.json", lines[i]));
	}
	assert_true(api_framing_wants_json("/v1/map/m/ls", "application/json"));
	assert_true(api_framing_wants_json("/v1/map/m/ls", "Application/JSON; charset=utf-8"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(invalid_requests_name_their_cause),
		cmocka_unit_test(a_lease_keeps_its_format),
		cmocka_unit_test(only_json_alone_selects_one_value),
		cmocka_unit_test(only_local_hosts_need_no_token),
		cmocka_unit_test(null_means_not_given_unless_it_can_be_a_value),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
