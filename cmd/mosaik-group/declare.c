/*
 * declare.c - declare-dead: an operator declares that a voter is permanently gone, or that the command of a lost lock has
 * ended. Only the leader can remove a voter, so the members are tried in turn until the leader is found.
 */
#include "cmd/client/remote.h"
#include "cmd/mosaik-group/subcommands.h"

/* Checks the declaration against the leader's status. Returns EXIT_YES for a voter that is down. */
static int check_voter(const struct client_status *status, const struct id *peer, const char *group)
{
	char id[ID_TEXT_SIZE];

	for (size_t i = 0; i < status->member_count; i++) {
		const struct group_member *member = &status->member[i];

		if (!id_equal(&member->member.peer, peer) || !member->voter)
			continue;
		if (!member->up)
			return EXIT_YES;
		id_format(peer, id);
		report("alive", NULL, "voter %s of group '%s' is still up: nothing was changed", id, group);
		return EXIT_TEMPORARY;
	}
	return EXIT_NO;
}

/* Connects to the leader. Returns EXIT_YES if the declaration may be sent, otherwise the exit status. */
static int find_leader(struct remote *remote, const struct id *peer, const char *group)
{
	struct client_fact answer;
	struct client_status status;

	do {
		enum error error = remote_ask(remote, &(struct client_request){.kind = REQUEST_STATUS}, &answer);
		int verdict;

		if (error != OK)
			return remote_outcome(remote, error);
		if (remote_status(&answer, &status) != OK)
			return EXIT_PROTOCOL;
		if (status.status.role == RAFT_IS_LEADER && status.status.online) {
			verdict = check_voter(&status, peer, group);
			client_status_fini(&status);
			return verdict;
		}
		client_status_fini(&status);
	} while (remote_move(remote));
	return remote_outcome(remote, ERROR_NOT_LEADER);
}

int declare_dead_run(const struct invocation *invocation)
{
	struct client_request request = {.kind = REQUEST_ADMIN, .verb = VERB_DECLARE_DEAD};
	struct client_fact answer;
	struct remote *remote;
	int status;

	if (invocation->count == 0)
		return lock_free_run(invocation);
	if (invocation->count != 1)
		usage_error("declare-dead needs the id of one voter; 'mosaik-group members GROUP' lists the ids");
	if (id_from_hex(invocation->operand[0], &request.peer) != OK)
		usage_error("'%s' is not a peer id: give 64 hexadecimal digits, as printed by 'mosaik-group members'",
			invocation->operand[0]);
	remote = invocation_find(invocation, (struct remote_wanted){.writes = true});
	status = find_leader(remote, &request.peer, invocation->group);
	if (status == EXIT_YES)
		status = remote_outcome(remote, remote_ask(remote, &request, &answer));
	return remote_free(remote, status);
}
