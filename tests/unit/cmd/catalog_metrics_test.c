/*
 * catalog_metrics_test.c - the exit status of `mosaik-catalog metrics`. The network is a mock with one node, because a real
 * report is truncated only above 1 MiB.
 */
#include "client/survey/peer_name.h"
#include "program/client/view.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct entry only_entry = {.card = {.peer = {{0xab}}}};
static bool is_report_whole, is_entry_replaced;

static const struct catalog_peer *next_peer(size_t *at)
{
	static const struct catalog_peer peer = {.entry = &only_entry};

	return (*at)++ == 0 ? &peer : NULL;
}

#define subcommand_connect mock_connect
#define catalog_client_catalog(guest) ((const struct catalog *)NULL)
#define catalog_client_close_or_fail(guest, status) (status)
#define catalog_next(catalog, at) ((void)(catalog), next_peer(at))
#define peer_name_in(catalog, prefix) ((struct peer_name){.text = (prefix)})
#define view_open(guest, parts) ((struct network_view){.client = (guest)})
#define view_ask(view, timeout) (only_entry.card.peer.byte[1] = is_entry_replaced)
#define survey_want(survey, peer) ((void)(survey), true)
#define survey_has_answer(survey, peer) ((void)(survey), (peer)->byte[1] == 0)
#define survey_next(survey, at) false
#define survey_count(survey, answer) (size_t)((answer) == (is_report_whole ? SURVEY_COMPLETE : SURVEY_TRUNCATED))

#include "cmd/mosaik-catalog/metrics.c" /* NOLINT(bugprone-suspicious-include): a program's files are in no library */

const struct catalog *mock_connect(struct catalog_client *guest)
{
	(void)guest;
	return NULL;
}

static void a_truncated_report_is_an_error(void **state)
{
	char name[] = "metrics", prefix[] = "ab", *operand[] = {name, prefix};
	const struct catalog_settings settings = {.count = 0};

	(void)state;
	is_report_whole = true;
	assert_int_equal(metrics_run(&settings, 2, operand), EXIT_YES);
	is_report_whole = false;
	assert_int_equal(metrics_run(&settings, 2, operand), EXIT_UNAVAILABLE);
}

/* The catalog frees an entry when a newer one arrives. The mock overwrites it instead. */
static void the_catalog_may_change_during_the_wait(void **state)
{
	char name[] = "metrics", prefix[] = "ab", *operand[] = {name, prefix};

	(void)state;
	is_report_whole = is_entry_replaced = true;
	assert_int_equal(metrics_run(&(struct catalog_settings){.count = 0}, 2, operand), EXIT_YES);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_truncated_report_is_an_error),
		cmocka_unit_test(the_catalog_may_change_during_the_wait)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
