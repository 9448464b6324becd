/*
 * group_look.c - status, members and invariants of a group.
 */
#include "consensus/member/group_internal.h"
#include "consensus/member/group_role.h"

#include "core/base/check.h"

const struct id *group_id(const struct group *group)
{
	return &group->id;
}

const struct state *group_state(const struct group *group)
{
	return &group->replica.state;
}

const struct raft *group_raft(const struct group *group)
{
	return group->raft;
}

bool group_has_room(const struct group *group)
{
	return handle_has_room(&group->handle);
}

uint64_t group_hello_version(const struct group *group)
{
	return group->hello_version;
}

void group_hello(const struct group *group, struct group_hello *out)
{
	bool vetoes = !group_has_lineage(group) && group->genesis.options.self.expect == GENESIS_EXPECT_VETO;

	*out = (struct group_hello){
		.incarnation = group->self.incarnation,
		.lineage = group->unborn ? (struct id){{0}} : *raft_lineage(group->raft),
		.preference = group->options.preference,
		.durable = group->options.durable,
		.expect = vetoes ? GENESIS_EXPECT_VETO : group->options.expect,
		.join_only = group->options.join_only,
		.commit = raft_commit(group->raft),
		.position = group->replica.position,
		.leader = group->leader,
		.arbiter = group->arbiter,
	};
}

/* After a restart, the commit index may be unknown until there is a leader. Returns NULL if the group has no voters yet. */
static const struct configuration *reported_configuration(const struct group *group)
{
	uint64_t commit = raft_commit(group->raft);

	if (!group_has_lineage(group))
		return NULL;
	if (commit > 0)
		return group_configuration(group, commit);
	return !group->online && raft_last(group->raft) > 0 ? group_latest_configuration(group) : NULL;
}

void group_status_unhashed(const struct group *group, struct group_status *out)
{
	const struct configuration *committed = reported_configuration(group);

	*out = (struct group_status){
		.lineage = *raft_lineage(group->raft),
		.incarnation = group->self.incarnation,
		.role = raft_role(group->raft),
		.term = raft_term(group->raft),
		.leader = group->leader,
		.commit = raft_commit(group->raft),
		.position = group->replica.position,
		.log_first = raft_first(group->raft),
		.log_last = raft_last(group->raft),
		.online = group->online,
		.frozen = group->replica.frozen || group->conflicts > 0,
	};
	out->health.own = group_condition(group, &group->self);
	if (committed == NULL || committed->incoming.count == 0)
		return;
	out->joint = configuration_is_joint(committed);
	out->voters = committed->incoming.count;
	group_health_judge(group, out);
	out->crashes_tolerated = committed->incoming.pair != 0 ? 1 :
		(uint8_t)(out->voters - voters_majority(&committed->incoming));
}

void group_status(const struct group *group, struct group_status *out)
{
	group_status_unhashed(group, out);
	out->state_hash = group->replica.state.ops->hash(group->replica.state.self);
}

bool group_committed(const struct group *group, struct chain *out)
{
	uint64_t commit = raft_commit(group->raft);

	if (commit > raft_durable(group->raft))
		commit = raft_durable(group->raft);   /* the next start has to find the entry */
	/* A group that always merges has no data to protect. */
	return !group->options.always_merges && commit > 0 && raft_chain(group->raft, commit, out);
}

bool group_leads(const struct group *group)
{
	return group->online && raft_role(group->raft) == RAFT_IS_LEADER;
}

static void show_self(const struct group *group, struct group_member *out)
{
	const struct configuration *configuration = reported_configuration(group);

	*out = (struct group_member){
		.member = group->self,
		.preference = group->options.preference,
		.leader = id_equal(&group->leader, &group->self.peer),
		.match = raft_last(group->raft),
	};
	out->voter = configuration != NULL && configuration_has(configuration, &group->self);
}

bool group_member_at(const struct group *group, size_t n, struct group_member *out)
{
	const struct configuration *configuration = reported_configuration(group);
	struct raft_progress progress;
	size_t before = 0;

	while (raft_progress(group->raft, before, &progress)
		&& id_compare(&progress.member.peer, &group->self.peer) < 0)
		before++;
	if (n == before) {
		show_self(group, out);
		group_health_describe(group, out);
		return true;
	}
	if (!raft_progress(group->raft, n < before ? n : n - 1, &progress))
		return false;
	*out = (struct group_member){
		.member = progress.member,
		.preference = progress.preference,
		.voter = raft_commit(group->raft) > 0 ? progress.voter
						      : configuration != NULL && configuration_has(configuration, &progress.member),
		.leader = id_equal(&group->leader, &progress.member.peer),
		.match = progress.match,
	};
	group_health_describe(group, out);
	return true;
}

void group_check(const struct group *group)
{
	const struct replica *replica = &group->replica;

	raft_check(group->raft);
	handle_check(&group->handle);
	if (!group->restoring && !group->ending.is_archiving) {
		ASSERT(replica->index <= raft_commit(group->raft));
		ASSERT(id_equal(&replica->lineage, raft_lineage(group->raft)));
	}
	ASSERT(!(replica->frozen && replica->dissolved));
	ASSERT(!replica->dissolved || group->ending.is_archiving);   /* dissolving ended the life that it belonged to */
	ASSERT(group->options.durable || queue_is_empty(&group->storing));
	ASSERT(!group->restoring || group->needs_snapshot);
	TABLE_EACH (const struct group_peer, peer, &group->peers) {
		ASSERT(peer->up || peer->expected);
		ASSERT(!peer->in_raft || (peer->up && id_equal(&peer->hello.lineage, raft_lineage(group->raft))));
	}
}
