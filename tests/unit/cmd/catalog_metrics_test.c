/*
 * catalog_metrics_test.c - the exit status of `mosaik-catalog metrics`. The network is a mock with one node, because a real
 * report is truncated only above 1 MiB.
 */
#include "client/peer_name.h"
#include "cmd/client/survey.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct entry only_entry = {.card = {.peer = {{0xab}}}};
static const struct survey_ops *survey_ops;
static void *survey_self;
static bool is_report_whole;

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
#define survey_new(guest, parts, ops, self) (survey_ops = (ops), survey_self = (self), (struct survey *)NULL)
#define survey_want(survey, peer) ((void)(survey), true)
#define survey_ask(survey, timeout) survey_ops->on_end(survey_self, &only_entry.card.peer, is_report_whole)
#define survey_free(survey) (void)(survey)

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

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_truncated_report_is_an_error)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
