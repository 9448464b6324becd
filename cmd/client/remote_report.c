/*
 * remote_report.c - the error messages and exit statuses of a client; see remote.h.
 */
#include "cmd/client/remote_internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/memory.h"
#include "cmd/client/isolation.h"
#include "cmd/options/group_name.h"
#include "cmd/options/history_text.h"
#include "cmd/options/printed.h"
#include "cmd/options/rules.h"
#include "cmd/session/refusal.h"

#define HINTS 4    /* further faults that are printed */

static void report_ambiguous(const struct remote *remote)
{
	const struct remote_wanted *wanted = &remote->wanted;
	const struct found_group *one = &remote->client.found.group, *other = &remote->client.found.other;
	const char *network = remote->catalog.common.network_text;
	size_t size = strcspn(one->types, " ");
	char id[2][ID_SHORT_SIZE];

	id_format_short(&one->id, id[0]);
	id_format_short(&other->id, id[1]);
	/* A capacity may follow the types, and -T does not mention it. */
	if (size == strcspn(other->types, " ") && memcmp(one->types, other->types, size) == 0)
		report("ambiguous", NULL,
			"%s '%s' on network '%s' is ambiguous: it matches %s%s%s and %s%s%s; choose one with --id",
			wanted->kind, wanted->name, network, id[0], *one->types ? " of types " : "", one->types, id[1],
			*other->types ? " of types " : "", other->types);
	else
		report("types", NULL,
			"%s '%s' on network '%s' is ambiguous: it exists with types %s and with types %s; choose one with -T",
			wanted->kind, wanted->name, network, one->types, other->types);
}

/* There is a group of this name, but not the wanted one. */
static void report_other(const struct remote *remote)
{
	const struct remote_wanted *wanted = &remote->wanted;
	const char *network = remote->catalog.common.network_text;

	if (wanted->types && !group_name_types_match(remote->client.found.other_types, wanted->types))
		report("types", NULL, "%s '%s' on network '%s' has types %s, not %s", wanted->kind, wanted->name, network,
			remote->client.found.other_types, wanted->types);
	else
		report("id", NULL, "no %s '%s' on network '%s' has an id that begins with '%s'", wanted->kind, wanted->name,
			network, wanted->id);
}

/* If a node fails to serve the group, prints its fault instead of the advice to start a node. */
static bool report_faults(struct remote *remote)
{
	const char *hints[HINTS + 1] = {NULL};
	struct troubles troubles = {.count = 0};
	bool has_faults;

	remote_ask_troubles(remote, NULL, 0, &troubles);
	for (size_t i = 1; i < troubles.count && i <= HINTS; i++)
		hints[i - 1] = troubles.line[i];
	has_faults = troubles.count > 0;
	if (has_faults)
		report("not-served", hints, "network '%s': %s", remote->catalog.common.network_text, troubles.line[0]);
	troubles_clear(&troubles);
	return has_faults;
}

static void report_unlisted(const struct remote *remote)
{
	const struct remote_wanted *wanted = &remote->wanted;
	const struct common *common = &remote->catalog.common;
	char looked[160], near[ENTRY_NAME_MAX + 64] = "", type_this[512], network[OPTIONS_NETWORK_SIZE];
	const char *hints[5] = {looked, type_this, "use -w 10s to wait for one", NULL, NULL};
	bool plain = strcmp(wanted->kind, "group") == 0;

	snprintf(looked, sizeof looked, "searched the catalog entries of %zu peers",
		catalog_client_catalog(&remote->catalog)->live);
	options_network_words(common, network);
	snprintf(type_this, sizeof type_this, "to start one: mosaik-%s %s %s %s", wanted->kind, network,
		plain ? "join" : "serve", wanted->name);
	if (remote->client.found.near[0] != '\0') {
		snprintf(near, sizeof near, "did you mean '%s'?", remote->client.found.near);
		hints[3] = near;
	}
	report(plain ? "no-group" : "no-replica", hints, "no live %s of %s '%s' on network '%s'", plain ? "member" : "replica",
		wanted->kind, wanted->name, common->network_text);
}

static void report_not_found(struct remote *remote)
{
	const struct remote_wanted *wanted = &remote->wanted;
	const char *network = remote->catalog.common.network_text;
	char isolation[ISOLATION_TEXT_SIZE];

	if (!wanted->missing && report_faults(remote))
		return;
	if (isolation_examine(&remote->catalog, isolation))
		report("no-answer", NULL, "%s '%s' was not found on network '%s': %s", wanted->kind, wanted->name, network,
			isolation);
	else if (wanted->missing)
		report("missing", NULL, "network '%s': %s", network, wanted->missing);
	else
		report_unlisted(remote);
}

static void report_redirected(const struct remote *remote)
{
	const struct remote_wanted *wanted = &remote->wanted;

	if (wanted->history)
		report("no-history", NULL,
			"no member of %s '%s' that runs this version is in history %s; status lists the histories",
			wanted->kind, wanted->name, wanted->history);
	else
		report("conflict", NULL,
			"%s '%s' has conflicting histories, and no member of the one that serves clients answered; "
			"status lists them",
			wanted->kind, wanted->name);
}

void remote_report_missing(struct remote *remote, int status)
{
	const struct remote_wanted *wanted = &remote->wanted;
	const char *cause = catalog_client_path_cause(&remote->catalog, &remote->client.member, remote->client.failure);

	if (status == EXIT_REFUSED)
		report("wrong-key", (const char *const[]){"use -k FILE with the key that the members were started with", NULL},
			"the members of %s '%s' use a different key", wanted->kind, wanted->name);
	else if (remote->client.found.outcome == FIND_AMBIGUOUS)
		report_ambiguous(remote);
	else if (remote->client.found.has_other && remote->client.found.group.members == 0)
		report_other(remote);
	else if (remote->client.found.group.members > 0 &&
		(remote->client.is_redirected || (wanted->history && remote->client.failure == OK)))
		report_redirected(remote);
	else if (remote->client.is_turned_away)
		report("no-answer", (const char *const[]){"name the other members with -p, and run mosaik status", NULL},
			"a member of %s '%s' cannot reach its leader or write to its disk, and no other member answered",
			wanted->kind, wanted->name);
	else if (remote->client.found.group.members > 0)
		report("no-answer", NULL, "no member of %s '%s' answered: %s%s%s", wanted->kind, wanted->name,
			error_text(remote->client.failure), *cause ? "; " : "", cause);
	else
		report_not_found(remote);
}

int remote_malformed(void)
{
	report("malformed", NULL, "the member sent a malformed response");
	return EXIT_PROTOCOL;
}

static void report_older_member(const struct remote *remote)
{
	char older[FIND_OLDER_SIZE];
	size_t count = find_older_members(remote_catalog(remote), &remote->client.last_group, older);

	report("older-member",
		(const char *const[]){"upgrade all members; until then, only the commands of the older version work",
			"a voter that is down counts as older until the other members have seen its version", NULL},
		"a member of %s '%s' runs an older version, which does not support this command; nothing was changed; %s%s",
		remote->wanted.kind, remote->wanted.name,
		count > 0 ? "upgrade " : "look for a voter that is down with 'mosaik status'", older);
}

/* effect: what a refusal means for a write. */
static int report_failure(const struct remote *remote, enum error reason, const char *effect)
{
	const char *kind = remote->wanted.kind, *name = remote->wanted.name;

	/* The read timed out at the member while it had no leader. */
	if (reason == ERROR_TIMEOUT && !remote->client.writes && remote->client.leaderless_since != 0)
		reason = ERROR_NOT_LEADER;
	switch ((int)reason) {
	case OK:
		return EXIT_YES;
	case ERROR_NOT_LEADER:
		report("no-leader", NULL, "%s '%s' has no leader now: %s%s", kind, name,
			remote->client.writes ? effect : "a quorum of its voters must be up",
			remote->client.is_redirected ? "; it has conflicting histories, which status lists" : "");
		return remote->client.writes ? EXIT_TEMPORARY : EXIT_UNAVAILABLE;
	case ERROR_TIMEOUT:
		report("deadline", NULL, "%s '%s' did not answer in time", kind, name);
		return EXIT_DEADLINE;
	case ERROR_INDETERMINATE:
		report("indeterminate", NULL, "%s '%s': the outcome is unknown; the write may or may not have been applied",
			kind, name);
		return EXIT_DEADLINE;
	case ERROR_MALFORMED:
		report("malformed", NULL, "%s '%s' rejected the request as malformed", kind, name);
		return EXIT_PROTOCOL;
	case ERROR_NOT_ALLOWED:
		report("not-allowed", NULL, "%s '%s': only read-only members can be reached", kind, name);
		return EXIT_REFUSED;
	case ERROR_BOND_NOT_ALLOWED:
		report("ticket-refused", NULL, "%s '%s': a ticket of this client or of its member is no longer valid", kind,
			name);
		return EXIT_REFUSED;
	case ERROR_OLDER_MEMBER:
		report_older_member(remote);
		return EXIT_PROTOCOL;
	default:
		report(error_name(reason), NULL, "%s '%s': the contacted member %s%s%s", kind, name, error_text(reason),
			remote->client.writes ? "; " : "", remote->client.writes ? effect : "");
		return EXIT_TEMPORARY;
	}
}

static int report_outcome(const struct remote *remote, enum error reason)
{
	return report_failure(remote, reason, "nothing was changed");
}

int remote_partial_outcome(const struct remote *remote, enum error reason, bool is_idempotent)
{
	int status = remote->catalog.over;

	if (status == 0)
		status = report_failure(remote, reason, "only a part of the input was applied");
	return status == EXIT_TEMPORARY && !is_idempotent ? EXIT_DEADLINE : status;
}

int remote_outcome(const struct remote *remote, enum error reason)
{
	return remote->catalog.over != 0 ? remote->catalog.over : report_outcome(remote, reason);
}

int remote_report_refusal(const struct remote *remote)
{
	static const char *const hints[] = {"give a valid ticket with --ticket FILE, and the key that it names with -i FILE",
		NULL};
	const struct client_refusal *refusal = &remote->client.refusal;
	const char *kind = remote->wanted.kind, *name = remote->wanted.name;

	if (refusal->is_of_client)
		report("ticket-refused", hints, "%s '%s' refused this client: %s", kind, name, refusal->words);
	else
		report("ticket-refused", NULL, "no member of %s '%s' was accepted: %s", kind, name, refusal->words);
	return remote->client.has_unknown_write ? report_outcome(remote, ERROR_INDETERMINATE) : EXIT_REFUSED;
}

/* A write that a member may have applied before the refusal keeps its own status. */
static int refused_status(const struct remote *remote)
{
	const struct group_client *client = &remote->client;
	bool is_pending = client->proposes && client->in_flight > 0 && client->delivery != DELIVERY_NONE;

	if (remote->catalog.supervises || strcmp(remote->wanted.kind, "locks") == 0)
		return EXIT_REFUSED;   /* the write concerned a lease, which expires */
	if (client->has_unknown_write || (is_pending && client->denial != ERROR_NO_PERMISSION))
		return report_outcome(remote, ERROR_INDETERMINATE);
	return EXIT_REFUSED;
}

int remote_report_denial(struct remote *remote)
{
	const struct access *access = node_access(remote->catalog.node);
	const struct access_target target = {remote->wanted.kind, remote->wanted.name};
	const struct group_client *client = &remote->client;

	if (access_is_revoked(access) || error_refuses_us(client->denial))
		refusal_report(&remote->catalog.common, access, client->denial);
	else if (client->denial != OK)
		refusal_report_denied(access, client->proposes ? ACCESS_WRITE : remote_verb(&remote->wanted), &target);
	else
		refusal_report_barred(client->bar, &target);
	remote->catalog.is_refused = true;
	return refused_status(remote);
}

static void report_timeout(const struct remote *remote)
{
	const char *cause = catalog_client_path_cause(&remote->catalog, &remote->client.member, remote->client.failure);
	char isolation[ISOLATION_TEXT_SIZE];

	if (!*cause && isolation_check(&remote->catalog, isolation))
		cause = isolation;
	if (remote->client.in_flight == 0 && remote->client.connections > 0)
		report("deadline", NULL,
			remote->client.writes ? "the command did not finish within the timeout; no write is pending"
					      : "the condition was not met within the timeout");
	else if (remote->client.in_flight == 0)
		report("deadline", NULL, "no member of %s '%s' was found within the timeout%s%s", remote->wanted.kind,
			remote->wanted.name, *cause ? "; " : "", cause);
	else
		report("deadline", NULL, "no answer within the timeout%s",
			remote->client.writes && !remote->wanted.knows_outcome ? ": the outcome is unknown" : "");
}

/* Prints why the client was cancelled, unless it was by a signal, and corrects the exit status. */
void remote_report_cancelled(struct remote *remote)
{
	struct catalog_client *catalog = &remote->catalog;

	if (catalog->is_refused) {
		catalog->over = refused_status(remote);
		return;
	}
	if (catalog->over == EXIT_DEADLINE && remote->client.state != MEMBER_CONNECTED && !remote->client.is_refused &&
		(remote->client.denial != OK || (remote->client.bar != OK && remote->client.connections == 0))) {
		catalog->over = remote_report_denial(remote);
		return;
	}
	if (catalog->over == EXIT_DEADLINE && remote->client.is_refused) {
		catalog->over = remote_report_refusal(remote);
		return;
	}
	if (catalog->over == EXIT_DEADLINE && remote->client.is_key_wrong && remote->client.options.awaits_key &&
		remote->client.connections == 0) {
		catalog->over = EXIT_REFUSED;
		remote_report_missing(remote, EXIT_REFUSED);
		return;
	}
	if (catalog->over == EXIT_DEADLINE && group_client_is_leaderless(&remote->client))
		catalog->over = report_outcome(remote, ERROR_NOT_LEADER);
	else if (catalog->over == EXIT_DEADLINE && catalog->fetch.answers > 0)
		report_timeout(remote);
	else if (catalog->over == EXIT_UNAVAILABLE && catalog->fetch.answers > 0)
		report("no-answer", NULL, "%s '%s': all members have stopped answering", remote->wanted.kind,
			remote->wanted.name);
	if (catalog->over == EXIT_UNAVAILABLE && remote->client.proposes && remote->client.in_flight > 0 &&
		remote->client.delivery == DELIVERY_PINNED)
		catalog->over = report_outcome(remote, ERROR_INDETERMINATE);
	if (catalog->over == EXIT_DEADLINE && remote->client.writes && remote->client.delivery == DELIVERY_NONE) {
		catalog->over = EXIT_UNAVAILABLE;   /* nothing was written */
		catalog->fetch.failure = ERROR_NO_ANSWER;
	}
}
