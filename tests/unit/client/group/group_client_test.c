/*
 * group_client_test.c - which health reports of a member count as silence, after which a bulk writer gives up,
 * and when the outcome of a request is unknown.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/group/group_client.h"
#include "consensus/service/client_wire.h"
#include "core/wire/cbor.h"

#define SILENCE 4500 /* msec */

/* Returns the silence that remains after a report that the group is down. */
static msec report_down(struct group_client *client, uint64_t commit)
{
	const struct group_status status = {.commit = commit, .online = true, .health.level = HEALTH_DOWN};
	struct buffer answer = {0};

	cbor_put_array(&answer, 4);
	client_wire_put_status(&answer, &status);
	cbor_put_id(&answer, &(struct id){{1}});
	client_wire_put_health(&answer, &status.health);
	cbor_put_array(&answer, 0);
	client->silence = SILENCE;
	assert_false(group_client_on_fact(client, 1000, client->link,
		&(struct client_fact){.kind = CLIENT_RESULT, .ticket = UINT64_MAX, .bytes = buffer_bytes(&answer)}));
	assert_int_equal(client->stalled_at, 1000);
	buffer_fini(&answer);
	return client->silence;
}

static void a_group_that_lags_but_commits_is_not_silent(void **state)
{
	struct catalog_fetch fetch = {0};
	struct group_client client;

	(void)state;
	group_client_init(&client, &fetch, &(struct group_client_options){.waiting = WAITS_WHILE_RESPONSIVE});
	client.state = MEMBER_CONNECTED;
	(void)report_down(&client, 10);
	assert_int_equal(report_down(&client, 10), SILENCE);
	assert_int_equal(report_down(&client, 11), 0);
	assert_int_equal(report_down(&client, 11), SILENCE);
}

/* The call has had so many sends and refusals, and its last result has this reason. */
static enum error end_request(size_t sends, size_t refusals, enum error reason)
{
	struct group_call call = {{REQUEST_QUERY, .is_idempotent = true, .has_effect = true}, .state = CALL_DONE,
		.sends = sends, .refusals = refusals, .result.reason = reason};
	struct group_client client = {.state = MEMBER_CONNECTED};

	list_init(&call.place);
	reason = group_client_end_call(&client, &call).reason;
	assert_int_equal(client.has_unknown_write, reason == ERROR_INDETERMINATE);
	return reason;
}

static void a_request_with_an_effect_is_refused_only_if_every_copy_was(void **state)
{
	(void)state;
	assert_int_equal(end_request(0, 0, ERROR_CANCELLED), ERROR_CANCELLED);
	assert_int_equal(end_request(1, 0, ERROR_CANCELLED), ERROR_INDETERMINATE);
	assert_int_equal(end_request(2, 2, ERROR_NOT_LEADER), ERROR_NOT_LEADER);
	assert_int_equal(end_request(2, 1, ERROR_NOT_LEADER), ERROR_INDETERMINATE);
	assert_int_equal(end_request(2, 1, ERROR_OLDER_MEMBER), ERROR_OLDER_MEMBER);
	assert_int_equal(end_request(2, 0, OK), OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_group_that_lags_but_commits_is_not_silent),
		cmocka_unit_test(a_request_with_an_effect_is_refused_only_if_every_copy_was)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
