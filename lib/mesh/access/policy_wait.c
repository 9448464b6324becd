/*
 * policy_wait.c - see policy_wait.h.
 */
#include "mesh/access/policy_wait.h"

static bool is_same_host(const struct host_certificate *a, const struct host_certificate *b)
{
	return strcmp(a->name, b->name) == 0;
}

void policy_wait_answer(struct policy_wait *wait, size_t number, const struct dial *dial, const struct policy_answer *answer)
{
	bool has_id = !id_is_zero(&dial->peer), has_address = false;
	size_t hosts = 0;

	for (size_t i = 0; i < dial->count; i++) {
		has_address |= address_equal(&dial->address[i], &answer->from);
		hosts += address_is_ipv4(&dial->address[i]) == address_is_ipv4(&answer->from);
	}
	if (has_id ? !id_equal(&dial->peer, &answer->peer) : !has_address)
		return;
	id_table_put(&wait->nodes, &answer->peer, wait);
	/* A name with several addresses of one family may stand for several hosts. */
	if (has_id || hosts == 1)
		policy_wait_skip(wait, number);
	if (!answer->certificate || is_same_host(answer->certificate, wait->own))
		return;
	if (!wait->witness)
		wait->witness = answer->certificate;
	else if (!is_same_host(answer->certificate, wait->witness))
		wait->until = 0; /* each of the two counts for the other's clients */
}

void policy_wait_skip(struct policy_wait *wait, size_t number)
{
	number_table_put(&wait->settled, number, wait);
}

bool policy_wait_is_over(const struct policy_wait *wait, msec now)
{
	return now >= wait->until || wait->settled.count >= wait->named;
}

bool policy_wait_holds(const struct policy_wait *wait, msec now, const struct id *peer,
	const struct host_certificate *certificate)
{
	/* The named peers are usually the other replicas, and a quorum must not wait for a dead one. */
	if (policy_wait_is_over(wait, now) || certificate == wait->own || id_table_get(&wait->nodes, peer))
		return false;
	return !wait->witness || (certificate && is_same_host(certificate, wait->witness));
}

void policy_wait_fini(struct policy_wait *wait)
{
	number_table_fini(&wait->settled);
	id_table_fini(&wait->nodes);
}
