/*
 * lock_server.c - see lock_server.h.
 */
#include "stores/locks/lock_server.h"

#include "consensus/member/group_audit.h"
#include "consensus/member/group_role.h"
#include "core/wire/cbor.h"

#define RETRY_DELAY 250   /* msec after a pause was refused */

static void propose(struct lock_server *server, msec now, struct group *group, const struct lock_command *command)
{
	struct buffer encoded = {0};

	lock_command_encode(command, &encoded);
	group_propose(group, now, ++server->ticket, buffer_bytes(&encoded));
	buffer_fini(&encoded);
}

static bool owes_pause(const struct lock_server *server)
{
	return server->record.owed.has_holder;
}

/* Either a pause, or only raising the fencing token above that of an earlier history. */
static bool owes_anything(const struct lock_server *server)
{
	return owes_pause(server) || server->record.owed.token > 0;
}

/* ---- the history ---- */

static void observe(struct lock_server *server, const struct group *group, const struct group_role *role)
{
	if (role->position > server->known_position) {
		lock_carryover_fini(&server->known);
		lock_state_legacy(group_state(group), &server->known);
		server->known_position = role->position;
	}
	server->had_entries |= role->has_entries;
	/* A history is dissolved only when frozen or empty. In any other state, this server has missed its end. */
	server->is_complete = role->is_online && role->position == server->known_position &&
		(role->is_frozen || role->position == 0) && (!role->has_entries || group_audit_is_cleared(group));
	server->is_sure = group_audit_is_sure(group);
}

static void change_history(struct lock_server *server, msec now, const struct group *group, const struct id *lineage)
{
	struct lock_record *record = &server->record;

	if (server->had_entries && !server->is_complete)
		lock_carryover_add(&server->known, bytes_of(NULL, 0), LOCK_GRACE_DEFAULT);
	lock_carryover_merge(&record->owed, &server->known);
	if (server->known.has_holder)
		server->safe_at = now + lock_clock_pause(record->owed.grace);
	lock_carryover_fini(&server->known);
	lock_clock_stop(&server->clock);
	server->known_position = server->pause_first = server->pause_last = 0;
	server->had_entries = server->has_raised_token = false;
	record->lineage = *lineage;
	record->is_founder = group_role_is_founder(group);
	server->is_changed = true;
}

/* ---- the pause ---- */

static void settle_pause(struct lock_server *server)
{
	lock_carryover_fini(&server->record.owed);
	server->pause_first = server->pause_last = 0;
	server->is_changed = true;
}

/* The commands of the earlier histories have ended by now, but their tokens still count. */
static void waive_pause(struct lock_server *server)
{
	uint64_t token = server->record.owed.token;

	settle_pause(server);
	server->record.owed.token = token;
}

static bool has_holder_up_to(const struct group *group, uint64_t token)
{
	struct lock_holding holding;

	for (size_t at = 0; (at = lock_state_held(group_state(group), at, &holding)) > 0;)
		if (holding.token <= token)
			return true;
	return false;
}

/* A holder in the current history may not have started its command yet. Only a pause forces it to get a new token. */
static void settle_token(struct lock_server *server, msec now, const struct group *group)
{
	struct lock_carryover *owed = &server->record.owed;

	server->has_raised_token = false;
	if (!has_holder_up_to(group, owed->token)) {
		settle_pause(server);
		return;
	}
	owed->has_holder = server->is_changed = true;
	server->safe_at = now + lock_clock_pause(owed->grace);
	server->pause_first = server->pause_last = 0;
}

/* Time does not end a command with an endless grace, so that pause stays owed. */
static msec waived_at(const struct lock_server *server)
{
	if (!owes_pause(server) || server->record.owed.endless.size > 0)
		return MSEC_NEVER;
	return server->safe_at;
}

static msec pause_due_at(const struct lock_server *server, const struct group *group)
{
	struct group_role role = group_role(group);
	bool may_propose = owes_anything(server) && server->pause_first == 0 && role.is_online && role.has_entries;

	return may_propose ? server->propose_at : MSEC_NEVER;
}

/* Acquires and releases the lock with the empty name, which no client uses. */
static void propose_token(struct lock_server *server, msec now, struct group *group, uint64_t token)
{
	propose(server, now, group, &(struct lock_command){.verb = LOCK_RENEW, .token_min = token});
	propose(server, now, group, &(struct lock_command){.verb = LOCK_RELEASE});
}

static void propose_pause(struct lock_server *server, msec now, struct group *group)
{
	const struct lock_carryover *owed = &server->record.owed;
	struct lock_command command = {.verb = LOCK_PAUSE, .grace = owed->grace};
	struct bytes rest = buffer_bytes(&owed->endless);

	command.token_min = owed->token < UINT64_MAX / 2 ? owed->token : UINT64_MAX / 2;
	server->pause_first = server->ticket + 1;
	server->pause_committed = 0;
	if (owes_pause(server))
		propose(server, now, group, &command);
	else
		propose_token(server, now, group, command.token_min);
	while (cbor_bytes_next(&rest, &command.name))
		propose(server, now, group, &command);
	server->pause_last = server->ticket;
}

bool lock_server_on_fact(struct lock_server *server, msec now, const struct group_fact *fact)
{
	if (fact->kind != GROUP_RESULT || fact->ticket <= LOCK_SERVER_TICKET)
		return false;
	if (fact->ticket < server->pause_first || fact->ticket > server->pause_last)
		return true;
	if (fact->reason != OK || !id_equal(&fact->lineage, &server->record.lineage)) {
		server->pause_first = server->pause_last = 0;
		server->propose_at = now + RETRY_DELAY;
	} else if (++server->pause_committed > server->pause_last - server->pause_first) {
		lock_carryover_merge(&server->known, &server->record.owed);   /* the history may end before the next turn */
		if (owes_pause(server))
			settle_pause(server);
		else
			server->has_raised_token = true;
	}
	return true;
}

/* ---- the turn ---- */

static enum preference preference_of(const struct lock_server *server, const struct group_role *role)
{
	if (server->is_draining || server->is_suspended ||
		(owes_anything(server) && !id_is_zero(&role->lineage) && !role->is_voter))
		return PREFER_OBSERVER;
	return lock_server_is_permanent(server) ? PREFER_NORMAL : PREFER_RELUCTANT;
}

/* A command starts only after a renewal. The log proves that there was none, unless it may have lost entries. */
static bool can_revoke(const struct lock_server *server, const struct group *group)
{
	return !owes_pause(server) && group_audit_is_cleared(group);
}

static bool lead(struct lock_server *server, msec now, struct group *group)
{
	uint64_t before = server->ticket;
	struct lock_command command;

	if (!group_leads(group)) {
		lock_clock_stop(&server->clock);
		return false;
	}
	if (server->opens_at_once && server->clock.pause == 0)
		server->clock.open_at = now;
	server->opens_at_once = false;
	while (lock_clock_next(&server->clock, now, group_state(group), &command)) {
		if (command.verb == LOCK_EXPIRE && command.renewals == 0 && can_revoke(server, group))
			command.verb = LOCK_REVOKE;
		if (command.verb == LOCK_EXPIRE || !owes_pause(server))
			propose(server, now, group, &command);
	}
	return server->ticket != before;
}

bool lock_server_turn(struct lock_server *server, msec now, struct group *group)
{
	struct group_role role = group_role(group);
	enum preference preference;
	bool has_acted = false;

	if (!id_is_zero(&role.lineage) && !id_equal(&role.lineage, &server->record.lineage))
		change_history(server, now, group, &role.lineage);
	observe(server, group, &role);
	if (server->has_raised_token)
		settle_token(server, now, group);
	if (now >= waived_at(server))
		waive_pause(server);
	preference = preference_of(server, &role);
	if (preference != role.preference) {
		group_role_prefer(group, now, preference);
		if (preference == PREFER_OBSERVER)
			group_role_refuse_unsent(group);
		has_acted = true;
	}
	if (now >= pause_due_at(server, group)) {
		group_role_refuse_commands(group, false);
		propose_pause(server, now, group);
		has_acted = true;
	}
	/* A client that trusted the old history is still connected. The refusal makes it check the new one. */
	group_role_refuse_commands(group, preference == PREFER_OBSERVER);
	return lead(server, now, group) || has_acted;
}

msec lock_server_deadline(const struct lock_server *server, const struct group *group)
{
	msec at = msec_min(server->leave_by, msec_min(waived_at(server), pause_due_at(server, group)));

	return group_leads(group) ? msec_min(at, lock_clock_deadline(&server->clock, group_state(group))) : at;
}

/* ---- starting and stopping ---- */

void lock_server_init(struct lock_server *server, struct lock_record *record)
{
	*server = (struct lock_server){.record = *record,
		.clock = LOCK_CLOCK_NEW,
		.ticket = LOCK_SERVER_TICKET,
		.leave_by = MSEC_NEVER};
	*record = (struct lock_record){0};
}

void lock_server_fini(struct lock_server *server)
{
	lock_clock_stop(&server->clock);
	lock_carryover_fini(&server->known);
	lock_record_fini(&server->record);
}

void lock_server_prepare(const struct lock_server *server, enum preference *preference, bool *join_only)
{
	*preference = lock_server_is_permanent(server) ? PREFER_NORMAL : PREFER_RELUCTANT;
	*join_only = server->record.has_left;
}

/* Holders in the log keep their own grace through a pause, so the default is needed only for those that the log has lost. */
static void enable_audit(const struct lock_server *server, struct group *group)
{
	struct buffer pause = {0};

	lock_command_encode(&(struct lock_command){.verb = LOCK_PAUSE, .grace = LOCK_GRACE_DEFAULT}, &pause);
	group_audit_enable(group, &(struct group_audit_options){.is_sure = server->is_sure, .remedy = buffer_bytes(&pause)});
	buffer_fini(&pause);
}

void lock_server_attach(struct lock_server *server, msec now, struct group *group)
{
	struct group_role role = group_role(group);

	enable_audit(server, group);
	group_role_limit_reluctant(group);
	lock_clock_stop(&server->clock);
	server->pause_first = server->pause_last = 0;
	server->is_complete = server->has_raised_token = false;
	server->safe_at = now + lock_clock_pause(server->record.owed.grace);
	/* A crash can leave the record and the log in different histories. The log then has no data on the recorded one. */
	server->had_entries = !id_is_zero(&server->record.lineage) && !id_equal(&role.lineage, &server->record.lineage);
	if (!id_is_zero(&role.lineage) && !id_equal(&role.lineage, &server->record.lineage))
		change_history(server, now, group, &role.lineage);
	server->known_position = lock_carryover_read(&server->known, group, false);
	(void)lock_server_turn(server, now, group);
}

bool lock_server_is_permanent(const struct lock_server *server)
{
	return server->record.is_founder || server->record.is_named;
}

void lock_server_named(struct lock_server *server)
{
	if (server->record.is_named || server->is_leaving)
		return;
	server->record.is_named = server->is_changed = true;
}

void lock_server_suspend(struct lock_server *server)
{
	server->is_suspended = true;
}

void lock_server_resume(struct lock_server *server, msec now, bool has_rival)
{
	server->is_suspended = false;
	if (!has_rival)
		return;
	lock_carryover_add(&server->record.owed, bytes_of(NULL, 0), LOCK_GRACE_DEFAULT);
	server->safe_at = now + lock_clock_pause(server->record.owed.grace);
	server->is_changed = true;
}

bool lock_server_stop(struct lock_server *server, msec now, struct group *group)
{
	if (!lock_server_is_permanent(server) && group_role(group).has_entries)
		lock_server_retire(server, now, group);
	return server->is_leaving;
}

void lock_server_retire(struct lock_server *server, msec now, struct group *group)
{
	if (server->is_leaving)
		return;
	server->record.is_founder = server->record.is_named = false;
	server->record.has_left = server->is_changed = server->is_leaving = true;
	server->leave_by = now + LOCK_SERVER_LEAVE_MAX;
	group_leave(group, now);
}
