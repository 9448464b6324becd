/*
 * lock_trust.c - see lock_trust.h.
 */
#include "stores/locks/lock_trust.h"

static const struct group_member *find_member(const struct lock_evidence *evidence, const struct id *peer)
{
	for (size_t i = 0; i < evidence->members; i++)
		if (id_equal(&evidence->member[i].member.peer, peer))
			return &evidence->member[i];
	return NULL;
}

/*
 * A standby with an empty log joins any other group that it discovers, so it could count towards a majority in both. A history
 * keeps a voter that `recover` has moved to another history, until the two meet.
 */
bool lock_trust_counts(const struct lock_evidence *evidence, const struct id *server)
{
	const struct group_member *member = find_member(evidence, server);

	if (!member || member->preference == PREFER_OBSERVER)
		return false;
	if (member->up)
		return member->voter || member->match > 0;
	return member->voter && !evidence->is_elsewhere(evidence, server);
}

static bool is_repeated(const struct id *named, size_t at)
{
	for (size_t i = 0; i < at && !id_is_zero(&named[at]); i++)
		if (id_equal(&named[i], &named[at]))
			return true;
	return false;
}

struct server_tally {
	size_t named, here, elsewhere;
};

static struct server_tally tally(const struct lock_evidence *evidence)
{
	struct server_tally servers = {0};

	for (size_t i = 0; i < evidence->count; i++) {
		if (is_repeated(evidence->named, i))
			continue;
		servers.named++;
		if (lock_trust_counts(evidence, &evidence->named[i]))
			servers.here++;
		else if (evidence->is_elsewhere(evidence, &evidence->named[i]))
			servers.elsewhere++;
	}
	return servers;
}

bool lock_trust_has_majority(const struct lock_evidence *evidence)
{
	struct server_tally servers = tally(evidence);

	return servers.here * 2 > servers.named || servers.named == 0;
}

bool lock_trust_has_quorum(const struct lock_evidence *evidence)
{
	const struct group_status *status = evidence->status;
	bool has_bad_disk = false;

	for (size_t i = 0; i < evidence->members; i++)
		has_bad_disk |= evidence->member[i].voter && condition_is_disk_fault(evidence->member[i].condition);
	return status->online && !(has_bad_disk && !status->health.is_estimate && status->health.level == HEALTH_DOWN);
}

bool lock_trust_is_from_observer(const struct lock_evidence *evidence)
{
	const struct group_member *member = find_member(evidence, &evidence->server);

	return member && member->preference == PREFER_OBSERVER;
}

enum lock_verdict lock_trust_judge(const struct lock_evidence *evidence)
{
	struct server_tally servers = tally(evidence);
	bool has_majority = lock_trust_has_majority(evidence);

	if (!has_majority && !(evidence->has_lease && servers.elsewhere <= servers.here))
		return LOCK_NO_MAJORITY;
	if (!lock_trust_has_quorum(evidence))
		return LOCK_NO_QUORUM;
	if (lock_trust_is_from_observer(evidence))
		return LOCK_READ_ONLY;
	return has_majority ? LOCK_TRUSTED : LOCK_TRUSTED_BY_HOLDER;
}
