/*
 * group_audit.c - see group_audit.h.
 *
 * A follower whose log matches the leader's repeats AUDIT until the leader answers with CLEARED. The leader's heartbeats
 * drive the repetition.
 */
#include "consensus/member/group_audit.h"

#include "consensus/member/group_internal.h"
#include "consensus/raft/raft_fork.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/wire/cbor.h"

/* The audit of one term. An index of 0 means "not yet". */
struct term_audit {
	uint64_t term;
	uint64_t cleared_index; /* a member that has stored the leader's log up to here is sure */
	msec report_at; /* follower: earliest time for the next AUDIT */

	/* Only at the leader. */
	uint64_t first_index; /* of its first entry */
	uint64_t remedy_index;
	msec remedy_at;
	struct configuration electors;
	struct member sure[2 * VOTERS_MAX]; /* the electors that have reported so */
	size_t sure_count;
};

struct group_audit {
	struct blob *remedy;
	bool is_sure;
	uint32_t life; /* of the group at the last turn, as is the next */
	uint64_t discards;
	struct term_audit current;
};

static bool is_current(const struct group *group)
{
	return group->audit->life == group->life && group->audit->current.term == raft_term(group->raft);
}

/* ---- the leader ---- */

static bool has_reported_sure(const struct term_audit *current, const struct member *voter)
{
	for (size_t i = 0; i < current->sure_count; i++)
		if (member_equal(&current->sure[i], voter))
			return true;
	return false;
}

static bool confirms(const struct group *group, const struct member *voter)
{
	const struct term_audit *current = &group->audit->current;

	if (member_equal(voter, &group->self))
		return group->audit->is_sure;
	return raft_match_of(group->raft, voter) >= current->first_index && has_reported_sure(current, voter);
}

static bool is_confirmed_by(const struct group *group, const struct voters *voters)
{
	size_t others = 0;

	for (size_t i = 0; i < voters->count; i++)
		others += !confirms(group, &voters->member[i]);
	return voters->count <= 1 || others < voters_majority(voters);
}

/* A frozen history would ignore the remedy, and a FREEZE may be among the entries that are not applied yet. */
static bool may_append_remedy(const struct group *group)
{
	return group_may_propose(group) && !group->restoring && group->replica.index == raft_last(group->raft);
}

/* The remedy gets its own session, because that of this member may have commands of clients ahead of it. */
static void append_remedy(struct group *group)
{
	struct proposal proposal = {.kind = ENTRY_SESSION_OPEN, .payload = blob_copy(bytes_of(NULL, 0))};
	struct session_command head = {.sequence = 1, .count = 1};
	struct term_audit *current = &group->audit->current;
	struct buffer commands = {0}, payload = {0};

	if (raft_propose(group->raft, group->now, &proposal, &head.session) != OK)
		return;
	cbor_put_bytes(&commands, blob_bytes(group->audit->remedy));
	session_command_encode_head(&head, commands.size, &payload);
	buffer_append(&payload, buffer_bytes(&commands));
	buffer_fini(&commands);
	group_require_entry(group, ENTRY_COMMANDS, buffer_bytes(&payload));
	proposal = (struct proposal){ENTRY_COMMANDS, 1, blob_from_buffer(&payload)};
	if (raft_propose(group->raft, group->now, &proposal, &current->remedy_index) == OK)
		log_event(group->options.log, LOG_INFO, group->now, "group", "possible-rollback term=%llu",
			(unsigned long long)current->term);
}

/* Returns whether the term is cleared now. */
static bool lead(struct group *group)
{
	struct term_audit *current = &group->audit->current;

	if (current->first_index == 0) {
		current->first_index = raft_last(group->raft);
		current->electors = *group_latest_configuration(group);
		current->remedy_at = group->now + GROUP_AUDIT_ELECTIONS * group->options.terms.timing.election_timeout;
	}
	if (!group_is_operational(group))
		return false;
	if (current->remedy_index != 0)
		return raft_commit(group->raft) >= current->remedy_index;
	if (is_confirmed_by(group, &current->electors.incoming) && is_confirmed_by(group, &current->electors.outgoing))
		return true;
	if (group->now >= current->remedy_at && may_append_remedy(group))
		append_remedy(group);
	return false;
}

static void on_report(struct group *group, const struct member *from, bool is_sure)
{
	struct term_audit *current = &group->audit->current;

	if (current->cleared_index != 0) {
		/* The member may have acknowledged and lost any entry of this term. */
		group_say(group, &from->peer, LANE_CONTROL,
			&(struct group_message){.kind = MESSAGE_CLEARED,
				.lineage = *raft_lineage(group->raft),
				.index = raft_last(group->raft),
				.number = current->term});
	} else if (is_sure && configuration_has(&current->electors, from) && !has_reported_sure(current, from)) {
		ASSERT(current->sure_count < sizeof current->sure / sizeof *current->sure);
		current->sure[current->sure_count++] = *from;
	}
}

/* ---- a follower ---- */

static void follow(struct group *group)
{
	struct term_audit *current = &group->audit->current;

	if (id_is_zero(&group->leader) || !raft_fork_is_prefix_of_leader(group->raft))
		return;
	if (group->now >= current->report_at) {
		current->report_at = group->now + group->options.terms.timing.heartbeat;
		group_say(group, &group->leader, LANE_CONTROL,
			&(struct group_message){.kind = MESSAGE_AUDIT,
				.lineage = *raft_lineage(group->raft),
				.what = group->audit->is_sure,
				.number = current->term});
	}
}

/* ---- for the group layer ---- */

bool group_audit_turn(struct group *group)
{
	struct group_audit *audit = group->audit;

	if (!audit)
		return false;
	struct term_audit *current = &audit->current;
	uint64_t last = raft_last(group->raft);
	bool leads = raft_role(group->raft) == RAFT_IS_LEADER;

	if (!is_current(group))
		*current = (struct term_audit){.term = raft_term(group->raft)};
	if (audit->life != group->life || audit->discards != raft_fork_discards(group->raft))
		audit->is_sure = false;
	audit->life = group->life;
	audit->discards = raft_fork_discards(group->raft);
	if (current->cleared_index == 0 && !leads)
		follow(group);
	else if (current->cleared_index == 0 && lead(group))
		current->cleared_index = last;
	if (current->cleared_index != 0 && raft_fork_stored_match(group->raft) >= current->cleared_index)
		audit->is_sure = true;
	raft_set_hollow(group->raft, group->restoring || current->cleared_index == 0);
	return raft_last(group->raft) != last;
}

enum error group_audit_receive(struct group *group, const struct group_peer *peer, const struct group_message *message)
{
	if (!group->audit || !is_current(group) || message->number != raft_term(group->raft) ||
		!id_equal(&message->lineage, raft_lineage(group->raft)))
		return OK;
	if (message->kind == MESSAGE_AUDIT && group->leads)
		on_report(group, &(struct member){peer->id, peer->hello.incarnation}, message->what == 1);
	else if (message->kind == MESSAGE_CLEARED && id_equal(&peer->id, &group->leader))
		group->audit->current.cleared_index = message->index;
	return OK;
}

void group_audit_fini(struct group *group)
{
	if (group->audit)
		blob_drop(group->audit->remedy);
	memory_free(group->audit);
}

/* ---- for the owner ---- */

void group_audit_enable(struct group *group, const struct group_audit_options *options)
{
	ASSERT(!group->audit && options->remedy.size > 0);
	group->audit = memory_new(sizeof *group->audit);
	*group->audit = (struct group_audit){.remedy = blob_copy(options->remedy), .is_sure = options->is_sure};
	group->dirty = true;
}

bool group_audit_is_sure(const struct group *group)
{
	ASSERT(group->audit);
	return group->audit->is_sure && !group->halted;
}

bool group_audit_is_cleared(const struct group *group)
{
	return !group->audit || (is_current(group) && group->audit->current.cleared_index != 0);
}
