/*
 * participant_handover.c - see participant_handover.h.
 */
#include "program/host/participant_handover.h"

#include "program/host/participant.h"

bool participant_handover_turn(struct participant *participant, msec now)
{
	const struct session_linger *locks = &participant->session->linger;
	struct node *node = runtime_node(participant->session->runtime);
	struct group_status status;

	group_status(participant->group, &status);
	if (participant->handover_by == 0) {
		/* A lock server leaves first, because node_refuse_clients removes all groups from the node's entry. */
		if (locks->turn && locks->turn(locks->self, now, false))
			return false;
		participant->handover_by = now + HANDOVER_MAX;
		node_refuse_clients(node, now);
		if (status.role == RAFT_IS_LEADER && status.voters > 1)
			group_transfer(participant->group, now);
	}
	return now >= participant->handover_by ||
		(node_has_answered(node) && (status.role != RAFT_IS_LEADER || status.voters_up <= 1));
}

msec participant_handover_deadline(const struct participant *participant)
{
	const struct session_linger *locks = &participant->session->linger;

	if (participant->handover_by != 0)
		return participant->handover_by;
	return participant->is_leaving && participant->options.on_stop == STOP_KEEPS_VOTE && locks->turn
		? locks->deadline(locks->self)
		: MSEC_NEVER;
}
