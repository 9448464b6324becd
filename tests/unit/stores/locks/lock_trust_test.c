/*
 * lock_trust_test.c - which lock server a client trusts. tests/sim covers histories that split and merge.
 */
#include "stores/locks/lock_trust.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define SERVERS_MAX 4

/*
 * `servers` has a letter for each of the servers 1, 2 and so on, of which the first has answered:
 *
 *      V  a voter        D  a voter that is down         M  the same, and the catalog shows it in another history
 *      S  a standby      J  a standby without entries    O  an observer
 *      -  no member      E  no member, and in another history                F  a voter with a full disk
 */
static const struct trust_case {
	const char *servers, *named; /* named: their digits; 0: a server whose key is not known */
	enum lock_verdict waiter, holder;
} cases[] = {
	{"VS-", "123", LOCK_TRUSTED, LOCK_TRUSTED},
	{"VD", "12", LOCK_TRUSTED, LOCK_TRUSTED},
	{"V", "", LOCK_TRUSTED, LOCK_TRUSTED},
	{"VS-", "1230", LOCK_NO_MAJORITY, LOCK_TRUSTED_BY_HOLDER},
	{"VJ", "12", LOCK_NO_MAJORITY, LOCK_TRUSTED_BY_HOLDER},
	{"VO", "12", LOCK_NO_MAJORITY, LOCK_TRUSTED_BY_HOLDER},
	{"VM", "12", LOCK_NO_MAJORITY, LOCK_TRUSTED_BY_HOLDER},
	{"V-", "11", LOCK_TRUSTED, LOCK_TRUSTED},
	{"V-", "112", LOCK_NO_MAJORITY, LOCK_TRUSTED_BY_HOLDER},
	{"V", "100", LOCK_NO_MAJORITY, LOCK_TRUSTED_BY_HOLDER},
	{"VME", "123", LOCK_NO_MAJORITY, LOCK_NO_MAJORITY},
	{"OVV", "123", LOCK_READ_ONLY, LOCK_READ_ONLY},
	{"VFF", "123", LOCK_NO_QUORUM, LOCK_NO_QUORUM},
};

static bool is_elsewhere(const struct lock_evidence *evidence, const struct id *server)
{
	const char *servers = evidence->self;

	return server->byte[0] != 0 && strchr("ME", servers[server->byte[0] - 1]) != NULL;
}

static enum lock_verdict judge(const struct trust_case *row, bool has_lease, bool has_leader)
{
	struct group_member member[SERVERS_MAX];
	struct id named[SERVERS_MAX];
	struct group_status status = {.online = has_leader};
	struct lock_evidence evidence = {{{1}}, &status, member, 0, named, 0, is_elsewhere, row->servers, has_lease};

	status.health.level = strchr(row->servers, 'F') ? HEALTH_DOWN : HEALTH_GOOD;
	for (size_t i = 0; row->servers[i]; i++) {
		char role = row->servers[i];

		if (!strchr("-E", role))
			member[evidence.members++] = (struct group_member){.member.peer = {{(uint8_t)(i + 1)}},
				.preference = role == 'O' ? PREFER_OBSERVER : PREFER_NORMAL,
				.voter = strchr("VDMF", role) != NULL,
				.up = !strchr("DM", role),
				.match = role != 'J',
				.condition = role == 'F' ? CONDITION_DISK_FULL : CONDITION_OK};
	}
	for (const char *digit = row->named; *digit; digit++)
		named[evidence.count++] = (struct id){{(uint8_t)(*digit - '0')}};
	return lock_trust_judge(&evidence);
}

static void a_waiter_needs_a_majority_and_a_holder_its_history(void **unused)
{
	(void)unused;
	for (const struct trust_case *row = cases; row < cases + sizeof cases / sizeof *cases; row++)
		if (judge(row, false, true) != row->waiter || judge(row, true, true) != row->holder)
			fail_msg("servers %s, named %s", row->servers, row->named);
}

static void no_server_without_a_leader_is_trusted(void **unused)
{
	(void)unused;
	for (const struct trust_case *row = cases; row < cases + sizeof cases / sizeof *cases; row++)
		assert_false(lock_trust_accepts(judge(row, true, false)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_waiter_needs_a_majority_and_a_holder_its_history),
		cmocka_unit_test(no_server_without_a_leader_is_trusted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
