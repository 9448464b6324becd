/*
 * channel_error.c - see channel_error.h. No text names the network, because its name may be its secret.
 */
#include "cmd/mosaik-gateway/channel_error.h"

#include <stdio.h>
#include <string.h>

#include "program/locks/lock_service.h"
#include "consensus/state/store_settings.h"
#include "mesh/access/access.h"
#include "mesh/discovery/group_name.h"
#include "node/fault_note.h"
#include "node/node_access.h"

#define SUBJECT_SIZE (API_NAME_MAX + 16)
#define DETAIL_SIZE 1024

static const struct http_cause {
	unsigned status;
	const char *word, *before, *after; /* the text around the name of the group; see also describe_detail */
} causes[OUTCOME_CAUSES] = {
	[CAUSE_UNLISTED] = {503, "no-replica", "no live replica of ", ""},
	[CAUSE_OTHER_GROUP] = {503, "no-replica", "no live replica of ", ""},
	[CAUSE_SUPERSEDED] = {503, "destroyed", "", " was destroyed, and created again with other types or another capacity"},
	[CAUSE_AMBIGUOUS] = {503, "ambiguous", "", " exists twice"},
	[CAUSE_OTHER_HISTORY] = {503, "conflict", "",
		" has conflicting histories, and the one that serves clients did not answer"},
	[CAUSE_TURNED_AWAY] = {503, "no-answer", "no member of ", " with a leader answered"},
	[CAUSE_NO_ANSWER] = {503, "no-answer", "no member of ", " with a leader answered"},
	[CAUSE_FULL] = {503, "full", "each member of ", " has reached its limit"},
	[CAUSE_WRONG_KEY] = {403, "wrong-key", "the members of ", " use another key or none; check the gateway's -k"},
	[CAUSE_TICKET] = {403, "ticket-refused", "", ": "},
	[CAUSE_DENIED] = {403, "not-allowed", "", ": the host certificate of the gateway was refused: "},
	[CAUSE_BARRED] = {403, "not-allowed", "", ": the host certificate of its member was refused: "},
	[CAUSE_NO_LEADER] = {503, "no-leader", "", " has no leader now: a quorum of its voters must be up"},
	[CAUSE_TIMEOUT] = {504, "deadline", "", " did not answer within the gateway's timeout (-W)"},
	[CAUSE_INDETERMINATE] = {504, "indeterminate", "", ": the write may or may not have been applied"},
	[CAUSE_MALFORMED] = {500, "malformed", "a member of ", " sent a malformed response, or rejected the request"},
	[CAUSE_READ_ONLY] = {403, "not-allowed", "", ": only read-only members can be reached"},
	[CAUSE_TICKET_EXPIRED] = {403, "ticket-refused", "", ": a ticket of the gateway or of its member is no longer valid"},
	[CAUSE_OLDER_MEMBER] = {500, "older-member", "a member of ",
		" runs an older version, or is down and its version is unknown, "
		"or the upgrade has not been ended with 'mosaik node end-upgrade'"},
	[CAUSE_NO_MEMORY] = {503, "no-capacity", "",
		" would exceed its quota, or the memory budget or disk space of a replica"},
	[CAUSE_MEMBER_FAILED] = {503, NULL, "", ": the contacted member "}, /* the word is that of the reason */
};

static void describe_detail(const struct group_client *client, const struct group_outcome *outcome, char out[DETAIL_SIZE])
{
	const struct find_result *found = &client->found;

	if (outcome->cause == CAUSE_AMBIGUOUS)
		snprintf(out, DETAIL_SIZE, ", with types '%s' and '%s'; destroy or stop one (see 'mosaik catalog stores')",
			found->group.types, found->other.types);
	else if (outcome->cause == CAUSE_FULL)
		snprintf(out, DETAIL_SIZE, " of %d watchers or %d clients", GROUP_WATCHERS_MAX, GROUP_CLIENTS_MAX);
	else if (outcome->cause == CAUSE_TICKET)
		snprintf(out, DETAIL_SIZE, "%s", client->refusal.words);
	else if (outcome->cause == CAUSE_DENIED || outcome->cause == CAUSE_BARRED)
		snprintf(out, DETAIL_SIZE, "%s", error_name(outcome->reason));
	else if (outcome->cause == CAUSE_INDETERMINATE && client->stalled_at != 0)
		snprintf(out, DETAIL_SIZE, "; the leader cannot commit, so check the disks with mosaik status");
	else if (outcome->cause == CAUSE_MEMBER_FAILED)
		snprintf(out, DETAIL_SIZE, "%s", error_text(outcome->reason));
}

static void add_fault(const struct channel *channel, char detail[DETAIL_SIZE])
{
	bool is_lock = channel->kind == API_LOCK;
	char fault[FAULT_NOTE_SIZE];
	size_t size = strlen(detail);

	if (fault_note_find(catalog_client_catalog(channel->pool->catalog),
		    is_lock ? LOCK_GROUP_KIND : api_kind_name(channel->kind), is_lock ? LOCK_GROUP_NAME : channel->name, fault))
		snprintf(detail + size, DETAIL_SIZE - size, "; %s", fault);
}

void channel_error_of(const struct channel *channel, struct group_outcome outcome, struct api_error *out)
{
	const struct http_cause *row = &causes[outcome.cause];
	char subject[SUBJECT_SIZE] = "the lock group", detail[DETAIL_SIZE] = "";

	ASSERT(outcome.cause != CAUSE_NONE);
	if (channel->kind != API_LOCK)
		snprintf(subject, sizeof subject, "%s '%s'", api_kind_name(channel->kind), channel->name);
	describe_detail(&channel->client, &outcome, detail);
	if (outcome.cause == CAUSE_NO_MEMORY && channel->kind != API_LOCK &&
		(store_settings_of_kind(api_kind_name(channel->kind)) & SETTING_BIT(SETTING_QUOTA)))
		snprintf(detail, sizeof detail, "; 'info' shows the quota, and 'edit' raises it");
	if (row->status >= 500)
		add_fault(channel, detail);
	if (channel->failure.status != 0 && outcome.cause != CAUSE_INDETERMINATE)
		*out = channel->failure;
	else if (outcome.cause == CAUSE_NO_PEER)
		api_fail(out, 503, "no-peer", "the gateway has found no node of its network");
	else if (outcome.cause == CAUSE_UNLISTED && channel->kind == API_LOCK)
		api_fail(out, 503, "no-keeper", "no lock server can be reached: run mosaik-bootstrap on a fixed port");
	else if (outcome.cause == CAUSE_UNLISTED && channel->kind == API_REGISTRY)
		api_fail(out, 503, "missing", "no daemon of the pool can be reached: run mosaik-bootstrap with --pool");
	else
		api_fail(out, row->status, row->word ? row->word : error_name(outcome.reason), "%s%s%s%s", row->before, subject,
			row->after, detail);
}

void channel_error_suggest(const struct channel *channel, const struct token_grant *grant, struct api_error *error)
{
	const char *listed = channel->client.found.near;
	const struct group_name near = group_name_read(listed);
	char kind[ENTRY_NAME_MAX], name[ENTRY_NAME_MAX];
	const struct access_target target = {kind, name};
	size_t size = strlen(error->detail);

	if (listed[0] == '\0' || channel->kind == API_LOCK || channel->kind == API_REGISTRY)
		return;
	snprintf(kind, sizeof kind, "%.*s", (int)near.kind.size, (const char *)near.kind.data);
	snprintf(name, sizeof name, "%.*s", (int)near.name.size, (const char *)near.name.data);
	const struct access *access = node_access(channel->pool->catalog->node);

	/* Every other verb includes one of these three. */
	const enum access_verb verbs[] = {strcmp(kind, "stream") == 0 ? ACCESS_PEEK : ACCESS_READ, ACCESS_WRITE, ACCESS_SERVE};

	for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++) {
		if (access_may(access, verbs[i], &target) && (!grant || token_grants(grant, verbs[i], &target))) {
			snprintf(error->detail + size, sizeof error->detail - size, "; did you mean '%s'?", listed);
			return;
		}
	}
}
