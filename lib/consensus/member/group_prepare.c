/*
 * group_prepare.c - lets the state amend or refuse a command before it is proposed, with what only this member knows.
 *
 * A member that restarts or joins must learn that another history served clients a moment ago. So the leader appends notices:
 * SESSION_EXPIRE entries for a session that cannot exist, with the wall time in place of the index. They change no replica of
 * any version. Snapshots omit them, so they are repeated.
 */
#include "consensus/member/group_internal.h"

#include "consensus/member/group_settings.h"
#include "core/wire/cbor.h"

#define NOTICE_SESSION 0
#define NOTICE_EVERY 500 /* msec */
#define NOTICE_FOR 11000 /* msec after rival_served_until; longer than a lease */

static_assert(GROUP_RIVAL_MARGIN >= 2 * LINEAGE_PROFILE_EVERY, "the margin covers the time between two profiles");

void group_set_wall(struct group *group, msec now, msec wall)
{
	group->options.wall_ahead = wall - now;
}

void group_note_rival(struct group *group)
{
	group->rival_served_until = group->now + GROUP_RIVAL_MARGIN;
}

bool group_rival_turn(struct group *group)
{
	if (group->rival_served_until == 0 || group->now >= group->rival_served_until + NOTICE_FOR ||
		group->now < group->rival_notice_at || group->replica.state.ops->take_token == NULL ||
		!group_is_operational(group) || !group_may_propose(group) || group->redirects)
		return false;
	group->rival_notice_at = group->now + NOTICE_EVERY;
	group_expire_session(group, NOTICE_SESSION, (uint64_t)(group->rival_served_until + group->options.wall_ahead));
	return true;
}

void group_read_rival_notice(struct group *group, const struct log_entry *entry)
{
	struct expiry notice;
	msec until;

	if (entry->head.kind != ENTRY_SESSION_EXPIRE || expiry_decode(blob_bytes(entry->payload), &notice) != OK ||
		notice.session != NOTICE_SESSION || notice.if_idle_since > INT64_MAX / 2)
		return;
	/* The leader's clock may be ahead of ours. */
	until = msec_min((msec)notice.if_idle_since - group->options.wall_ahead, group->now + GROUP_RIVAL_MARGIN);
	if (group->rival_served_until == 0 || until > group->rival_served_until)
		group->rival_served_until = until;
}

enum error group_prepare(const struct group *group, struct bytes *command, struct buffer *room)
{
	const struct state *state = &group->replica.state;
	struct state_proposer proposer;
	enum error error;

	if (group->replica.is_final)
		return ERROR_FROZEN;
	error = group_settings_admit(group, *command);
	if (error != OK || state->ops->prepare == NULL)
		return error;
	proposer = (struct state_proposer){.wall = group->now + group->options.wall_ahead,
		.capabilities = group_capabilities(group),
		.now = group->now,
		.pending = group->handle.size,
		.since_rival = group->rival_served_until != 0 ? group->now - group->rival_served_until : MSEC_NEVER};
	group_clock_update(group);
	buffer_clear(room);
	error = state->ops->prepare(state->self, &proposer, *command, room);
	if (error == OK && room->size > 0 && room->size <= GROUP_COMMAND_MAX)
		*command = buffer_bytes(room);
	return error;
}

enum error group_prepare_all(const struct group *group, struct bytes *commands, struct buffer *room)
{
	struct bytes rest = *commands, command;
	struct buffer one = {0};
	enum error error = OK;

	if (group->replica.state.ops->prepare == NULL && !group->replica.is_final) {
		while (error == OK && session_command_next(&rest, &command))
			error = group_settings_admit(group, command);
		return error;
	}
	while (error == OK && session_command_next(&rest, &command)) {
		struct bytes prepared = command;

		error = group_prepare(group, &prepared, &one);
		cbor_put_bytes(room, room->size + prepared.size + rest.size <= GROUP_COMMAND_MAX ? prepared : command);
	}
	buffer_fini(&one);
	if (error == OK && room->size <= GROUP_COMMAND_MAX + CBOR_HEAD_MAX)
		*commands = buffer_bytes(room);
	return error;
}

void group_move_token(const struct group *group, struct group_fact *fact)
{
	const struct state_ops *ops = group->replica.state.ops;
	struct blob *whole = fact->bytes;
	struct bytes result;
	uint64_t token;

	if (ops->take_token == NULL || whole == NULL)
		return;
	result = blob_bytes(whole);
	token = ops->take_token(&result);
	if (token == 0)
		return;
	fact->position = token;
	fact->bytes = blob_copy(result);
	blob_drop(whole);
}
