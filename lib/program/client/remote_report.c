/*
 * remote_report.c - maps the outcome of a client (group/group_outcome.h) to an error message and an exit status.
 */
#include "program/client/remote_internal.h"

#include <stdio.h>
#include <string.h>

#include "client/survey/recall.h"
#include "client/survey/upgrade.h"
#include "program/client/absence_text.h"
#include "program/client/isolation.h"
#include "program/client/no_node.h"
#include "program/client/placement.h"
#include "program/client/registry_reader.h"
#include "program/client/view.h"
#include "core/wire/advice.h"
#include "mesh/discovery/pool_note.h"
#include "program/session/refusal.h"
#include "node/known_stores.h"
#include "mesh/discovery/group_name.h"

#define UNLISTED_WARNING 6000 /* msec until a wait for a group gets a warning */
#define LEADER_WARNING 15000 /* the same for its leader; longer than a bootstrap */
#define HINTS 4    /* further faults that are printed */
#define STALLED "; the leader cannot commit, for example because disks are full; run 'mosaik status'"
#define UNCHANGED "nothing was changed"
#define FULL_TEXT_SIZE (ENTRY_NAME_MAX + 256)

struct remote_failure {
	struct remote *remote;
	struct group_outcome outcome;
	const char *extent; /* what a refusal means for a write */
};

/* ---- messages ---- */

static void report_ambiguous(const struct remote_failure *failure)
{
	const struct remote *remote = failure->remote;
	const struct remote_wanted *wanted = &remote->wanted;
	const struct found_group *one = &remote->client.found.group, *other = &remote->client.found.other;
	const char *network = remote->catalog.common.network_text;
	/* A capacity may follow the types, and -T does not mention it. */
	size_t size = strcspn(one->types, " ");
	char id[2][ID_SHORT_SIZE];

	id_format_short(&one->id, id[0]);
	id_format_short(&other->id, id[1]);
	if (strcmp(wanted->kind, "stream") == 0)
		report("ambiguous", NULL,
			"stream '%s' on network '%s' exists twice, as %s and %s; 'mosaik catalog stores' lists their hosts. "
			"Delete a placed one with %s, or stop the replicas of a served one",
			wanted->name, network, id[0], id[1], ADVICE("mosaik stream destroy %s --id ID", wanted->name));
	else if (size == strcspn(other->types, " ") && memcmp(one->types, other->types, size) == 0)
		report("ambiguous", NULL, "%s on network '%s' is ambiguous: it matches %s%s%s and %s%s%s; choose one with --id",
			GROUP_LABEL(wanted->kind, wanted->name), network, id[0], *one->types ? " of types " : "", one->types,
			id[1], *other->types ? " of types " : "", other->types);
	else
		report("types", NULL,
			"%s on network '%s' is ambiguous: it exists with types %s and with types %s; choose one with -T",
			GROUP_LABEL(wanted->kind, wanted->name), network, one->types, other->types);
}

/* There is a group of this name, but not the wanted one. */
static void report_other(const struct remote_failure *failure)
{
	const struct remote *remote = failure->remote;
	const struct remote_wanted *wanted = &remote->wanted;
	const char *network = remote->catalog.common.network_text;

	if (wanted->types && !group_name_types_match(remote->client.found.other_types, wanted->types))
		report("types", NULL, "%s on network '%s' has types %s, not %s", GROUP_LABEL(wanted->kind, wanted->name),
			network, remote->client.found.other_types, wanted->types);
	else
		report("id", NULL, "no %s '%s' on network '%s' has an id that begins with '%s'", wanted->kind, wanted->name,
			network, wanted->id);
}

static void report_superseded(const struct remote_failure *failure)
{
	const struct remote *remote = failure->remote;

	report("destroyed", NULL, "%s was destroyed, and created again as '%s' instead of '%s'; restart this command",
		GROUP_LABEL(remote->wanted.kind, remote->wanted.name), remote->client.found.other_types, remote->client.types);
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

static bool may_be_placed(const struct remote_wanted *wanted)
{
	return strcmp(wanted->kind, "group") != 0 && !wanted->key_path;
}

static bool has_pool(const struct catalog *catalog)
{
	struct pool_note note;

	CATALOG_EACH (peer, catalog)
		if (pool_note_read(&peer->entry->card, &note))
			return true;
	return false;
}

static size_t count_daemons(const struct catalog *catalog, uint64_t skills)
{
	size_t count = 0;

	CATALOG_EACH (peer, catalog)
		count += known_is_daemon(&peer->entry->card) && (peer->entry->card.skills & skills) == skills;
	return count;
}

static const char *missing_text(const struct remote *remote, char out[NO_NODE_TEXT_SIZE])
{
	const struct catalog *catalog = remote_catalog(remote);
	char remedies[NO_NODE_REMEDIES_SIZE];

	if (strcmp(remote->wanted.kind, REGISTRY_KIND) != 0)
		return remote->wanted.missing;
	if (count_daemons(catalog, 0) == 0) {
		snprintf(out, NO_NODE_TEXT_SIZE, "%s; %s", remote->wanted.missing,
			no_node_remedies(&remote->catalog.common, remedies));
		return out;
	}
	return has_pool(catalog) ? "the daemons of the pool have no registry yet; 'mosaik status' shows the cause"
				 : "no daemon has a pool; restart the running daemons with --pool, or with the line 'pool' "
				   "in mosaik.conf";
}

/* For a network without a daemon. */
static const char *start_advice(const struct remote *remote, char out[REMOTE_ADVICE_SIZE])
{
	const struct remote_wanted *wanted = &remote->wanted;
	const char *kind = wanted->kind;
	char network[OPTIONS_NETWORK_SIZE], remedies[NO_NODE_REMEDIES_SIZE];

	options_network_words(&remote->catalog.common, network);
	if (may_be_placed(wanted)) {
		snprintf(out, REMOTE_ADVICE_SIZE, "; %s; if the %s is new, then run %s",
			no_node_remedies(&remote->catalog.common, remedies), kind,
			ADVICE("mosaik %s create %s", kind, wanted->name));
		return out;
	}
	snprintf(out, REMOTE_ADVICE_SIZE, "; if the %s is new, create it with 'mosaik %s %s %s %s --data DIR &'", kind, kind,
		strcmp(kind, "group") == 0 ? "join" : "serve", wanted->name, network);
	return out;
}

/* Beside daemons, a replica in the user's shell would be the only copy, and would end with that shell. */
static const char *creation_advice(const struct remote *remote, char out[REMOTE_ADVICE_SIZE])
{
	const struct remote_wanted *wanted = &remote->wanted;
	const struct catalog *catalog = remote_catalog(remote);
	size_t daemons = count_daemons(catalog, SKILL_DURABLE);

	if (may_be_placed(wanted) && count_daemons(catalog, 0) > 0) {
		char network[OPTIONS_NETWORK_SIZE], restart[OPTIONS_NETWORK_SIZE + 96];

		options_network_words(&remote->catalog.common, network);
		snprintf(restart, sizeof restart, "restart the daemons with --pool, as in 'mosaik bootstrap %s --pool', and ",
			network);
		snprintf(out, REMOTE_ADVICE_SIZE, "; if the %s is new, %srun %s", wanted->kind,
			has_pool(catalog) ? "" : restart, ADVICE("mosaik %s create %s", wanted->kind, wanted->name));
		return out;
	}
	if (daemons == 0)
		return start_advice(remote, out);
	snprintf(out, REMOTE_ADVICE_SIZE, "; if the %s is new, add 'serve %s %s --expect %d' to mosaik.conf on %s, and reload",
		wanted->kind, wanted->kind, wanted->name, daemons >= 3 ? 3 : 1, daemons >= 3 ? "three hosts" : "one host");
	return out;
}

static bool is_remembered(struct remote *remote)
{
	const struct catalog *catalog = remote_catalog(remote);
	struct network_view view = view_open(&remote->catalog, RECALL_PARTS);

	recall_want(view.survey, catalog);
	view_ask(&view, msec_min(RECALL_TIMEOUT, (remote->catalog.session.deadline - remote_now(remote)) / 4));
	bool is_known = recall_has_store(view.survey, catalog, remote->wanted.kind, remote->wanted.name);

	view_close(&view);
	return is_known;
}

static enum pool_existence read_existence(struct remote *remote, enum query_level level, const struct pool_request *request,
	struct pool_answer *answer)
{
	struct registry_reader reader;

	registry_reader_open(&reader, &remote->catalog, level);
	bool is_answered = registry_reader_ask(&reader, request, answer);

	registry_reader_close(&reader);
	return is_answered ? pool_lookup_existence(answer) : EXISTENCE_UNKNOWN;
}

/* A registry without a quorum can still name the hosts of a store, but cannot prove that one is missing. */
static enum pool_existence find_existence(struct remote *remote, const struct pool_request *request, struct pool_answer *answer)
{
	enum pool_existence existence = read_existence(remote, QUERY_STRONG, request, answer);

	if (existence == EXISTENCE_UNKNOWN && read_existence(remote, QUERY_LOCAL, request, answer) == EXISTENCE_PLACED)
		return EXISTENCE_PLACED;
	return existence == EXISTENCE_NONE && answer->records == 0 && is_remembered(remote) ? EXISTENCE_UNREGISTERED
											    : existence;
}

/* Returns false, and prints nothing, if the network has no registry that could know the store. */
static bool report_absence(struct remote *remote, const char *near)
{
	static const char *const hints[] = {"use -w 10s to wait for it", NULL};
	char text[ABSENCE_TEXT_SIZE];
	struct pool_request request;
	struct pool_answer answer;

	if (!pool_lookup_by_name(remote->wanted.kind, remote->wanted.name, &request) ||
		!placement_has_registry(remote_catalog(remote)))
		return false;
	enum pool_existence existence = find_existence(remote, &request, &answer);

	if (existence == EXISTENCE_NONE && (*near || !may_be_placed(&remote->wanted)))
		report("no-store", hints, "%s does not exist%s", GROUP_LABEL(remote->wanted.kind, remote->wanted.name),
			*near ? near : creation_advice(remote, text));
	else
		report(existence == EXISTENCE_NONE ? "no-store" : "no-replica", hints, "%s",
			absence_text(&request, existence, &answer.record[0], text));
	return true;
}

static void report_unlisted(struct remote *remote)
{
	const struct remote_wanted *wanted = &remote->wanted;
	const struct common *common = &remote->catalog.common;
	char looked[160], near[REMOTE_HINT_SIZE] = "", advice[REMOTE_ADVICE_SIZE];
	const char *hints[] = {looked, "use -w 10s to wait for one", NULL};
	bool plain = strcmp(wanted->kind, "group") == 0;

	snprintf(looked, sizeof looked, "searched the catalog entries of %zu peers",
		catalog_client_catalog(&remote->catalog)->live);
	(void)remote_unlisted(remote, near);
	if (!report_absence(remote, near))
		report(plain ? "no-group" : "no-replica", hints, "no live %s of %s on network '%s'%s",
			plain ? "member" : "replica", GROUP_LABEL(wanted->kind, wanted->name), common->network_text,
			*near ? near : creation_advice(remote, advice));
}

static void report_not_found(const struct remote_failure *failure)
{
	struct remote *remote = failure->remote;
	const struct remote_wanted *wanted = &remote->wanted;
	const char *network = remote->catalog.common.network_text;
	char isolation[ISOLATION_TEXT_SIZE];

	remote_lookup_explain(remote);
	if (!wanted->missing && report_faults(remote))
		return;
	if (isolation_examine(&remote->catalog, isolation))
		report("no-answer", NULL, "%s was not found on network '%s': %s", GROUP_LABEL(wanted->kind, wanted->name),
			network, isolation);
	else if (wanted->missing)
		report("missing", NULL, "network '%s': %s", network, missing_text(remote, (char[NO_NODE_TEXT_SIZE]){}));
	else
		report_unlisted(remote);
}

static void report_redirected(const struct remote_failure *failure)
{
	const struct remote_wanted *wanted = &failure->remote->wanted;

	if (wanted->history)
		report("no-history", NULL,
			"no member of %s that runs this version is in history %s; status lists the histories",
			GROUP_LABEL(wanted->kind, wanted->name), wanted->history);
	else
		report("conflict", NULL,
			"%s has conflicting histories, and no member of the one that serves clients answered; "
			"status lists them",
			GROUP_LABEL(wanted->kind, wanted->name));
}

static void report_older_member(const struct remote_failure *failure)
{
	const struct remote *remote = failure->remote;
	char older[FIND_OLDER_SIZE];
	size_t count = find_older_members(remote_catalog(remote), &remote->client.last_group, older);

	if (count == 0 && upgrade_is_pending(remote_catalog(remote))) {
		report("older-member", (const char *const[]){"a downgrade is no longer possible after end-upgrade", NULL},
			"%s does not accept this command yet; nothing was changed; if 'mosaik status' shows a voter that "
			"is down, start it, and otherwise end the upgrade with 'mosaik node end-upgrade'",
			GROUP_LABEL(remote->wanted.kind, remote->wanted.name));
		return;
	}
	report("older-member",
		(const char *const[]){"upgrade all members; until then, only the commands of the older version work",
			"if the previous upgrade was never ended, first run 'mosaik node end-upgrade' of the older version",
			"a voter that is down counts as older until the other members have seen its version", NULL},
		"a member of %s runs an older version, which does not support this command; nothing was changed; %s%s",
		GROUP_LABEL(remote->wanted.kind, remote->wanted.name),
		count > 0 ? "upgrade " : "look for a voter that is down with 'mosaik status'", older);
}

static void report_unreached(const struct remote_failure *failure)
{
	const struct remote *remote = failure->remote;
	const char *kind = remote->wanted.kind, *name = remote->wanted.name;
	const char *cause = catalog_client_path_cause(&remote->catalog, &remote->client.member, failure->outcome.reason);

	if (failure->outcome.cause == CAUSE_TURNED_AWAY)
		report("no-answer", (const char *const[]){"name the other members with -p, and run mosaik status", NULL},
			"a member of %s cannot reach its leader or write to its disk, and no other member answered",
			GROUP_LABEL(kind, name));
	else
		report("no-answer", NULL, "no member of %s answered: the contacted member %s%s%s", GROUP_LABEL(kind, name),
			error_text(failure->outcome.reason), *cause ? "; " : "", cause);
}

static const char *describe_full(const struct remote *remote, char out[FULL_TEXT_SIZE])
{
	snprintf(out, FULL_TEXT_SIZE,
		"%s: each member that answered has reached a limit: %d watchers or %d clients of a group, "
		"%d watchers or %d connections in all, or the connections that fit its memory limit",
		GROUP_LABEL(remote->wanted.kind, remote->wanted.name), GROUP_WATCHERS_MAX, GROUP_CLIENTS_MAX, NODE_WATCHERS_MAX,
		CONNECTIONS_MAX);
	return out;
}

static void report_full(const struct remote_failure *failure)
{
	char text[FULL_TEXT_SIZE];

	report("full", (const char *const[]){"add a replica, or use -w 1m to wait for room", NULL}, "%s",
		describe_full(failure->remote, text));
}

static void report_no_leader(const struct remote_failure *failure)
{
	const struct remote *remote = failure->remote;

	report("no-leader", NULL, "%s has no leader now: %s%s", GROUP_LABEL(remote->wanted.kind, remote->wanted.name),
		remote->client.writes ? failure->extent : "a quorum of its voters must be up",
		failure->outcome.has_conflict ? "; it has conflicting histories, which status lists" : "");
}

static void report_indeterminate(const struct remote_failure *failure)
{
	const struct remote *remote = failure->remote;

	report("indeterminate", NULL, "%s: the outcome is unknown; the write may or may not have been applied%s",
		GROUP_LABEL(remote->wanted.kind, remote->wanted.name), remote->client.stalled_at != 0 ? STALLED : "");
}

static void report_member_failed(const struct remote_failure *failure)
{
	const struct remote *remote = failure->remote;

	report(error_name(failure->outcome.reason), NULL, "%s: the contacted member %s%s%s",
		GROUP_LABEL(remote->wanted.kind, remote->wanted.name), error_text(failure->outcome.reason),
		remote->client.writes ? "; " : "", remote->client.writes ? failure->extent : "");
}

static void report_no_memory(const struct remote_failure *failure)
{
	static const char *const hints[] = {"delete data, or raise the limit; 'mosaik status' names the limit and the host",
		NULL};

	report("no-capacity", hints, "%s would exceed its quota, or the memory budget or disk space of a replica; %s",
		GROUP_LABEL(failure->remote->wanted.kind, failure->remote->wanted.name), failure->extent);
}

static void report_wrong_key(const struct remote_failure *failure)
{
	const struct remote *remote = failure->remote;

	if (!remote->has_more_keys)
		report("wrong-key", (const char *const[]){"use -k FILE with the key that the members were started with", NULL},
			"the members of %s use a different key", GROUP_LABEL(remote->wanted.kind, remote->wanted.name));
}

static void report_ticket(const struct remote_failure *failure)
{
	const struct remote *remote = failure->remote;
	static const char *const hints[] = {"give a valid ticket with --ticket FILE, and the key that it names with -i FILE",
		NULL};
	const struct client_refusal *refusal = &remote->client.refusal;
	const char *kind = remote->wanted.kind, *name = remote->wanted.name;

	if (refusal->is_of_client)
		report("ticket-refused", hints, "%s refused this client: %s", GROUP_LABEL(kind, name), refusal->words);
	else
		report("ticket-refused", NULL, "no member of %s was accepted: %s", GROUP_LABEL(kind, name), refusal->words);
}

static void report_certificate(const struct remote_failure *failure)
{
	struct remote *remote = failure->remote;
	const struct access *access = node_access(remote->catalog.node);
	const struct access_target target = {remote->wanted.kind, remote->wanted.name};
	enum error denial = failure->outcome.cause == CAUSE_DENIED ? failure->outcome.reason : OK;

	if (access_is_revoked(access) || error_refuses_us(denial))
		refusal_report(&remote->catalog.common, access, denial);
	else if (denial != OK)
		refusal_report_denied(access, remote->client.kind == REQUEST_PROPOSE ? ACCESS_WRITE : remote->wanted.permission,
			&target);
	else
		refusal_report_barred(failure->outcome.reason, &target);
	remote->catalog.is_refused = true;
}

static bool has_reached_member(const struct group_client *client)
{
	return client->connections > 0 || client->leader != LEADER_EXPECTED || client->state == MEMBER_PROBING ||
		client->state == MEMBER_VETTING;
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
				: remote->client.state == MEMBER_CONNECTED
				? "the condition was not met within the timeout"
				: "the member was lost, and no other answered within the timeout");
	else if (remote->client.in_flight == 0 && has_reached_member(&remote->client))
		report("deadline", NULL, "%s had no confirmed leader within the timeout%s",
			GROUP_LABEL(remote->wanted.kind, remote->wanted.name),
			remote->client.writes ? "; nothing was changed" : "");
	else if (remote->client.in_flight == 0)
		report("deadline", NULL, "no member of %s was found within the timeout%s%s",
			GROUP_LABEL(remote->wanted.kind, remote->wanted.name), *cause ? "; " : "", cause);
	else
		report("deadline", NULL, "no answer within the timeout%s",
			remote->client.writes && !remote->wanted.knows_outcome ? ": the outcome is unknown" : "");
}

/* ---- causes ---- */

static const struct cause_row {
	int status;
	void (*report)(const struct remote_failure *failure); /* NULL: prints the group's kind and name, and then `text` */
	const char *word, *text;
	bool is_outage; /* the members may report a fault that explains it */
} causes[OUTCOME_CAUSES] = {
	[CAUSE_NO_PEER] = {EXIT_UNAVAILABLE, .report = report_not_found},
	[CAUSE_UNLISTED] = {EXIT_UNAVAILABLE, .report = report_not_found},
	[CAUSE_OTHER_GROUP] = {EXIT_UNAVAILABLE, .report = report_other},
	[CAUSE_SUPERSEDED] = {EXIT_UNAVAILABLE, .report = report_superseded},
	[CAUSE_AMBIGUOUS] = {EXIT_UNAVAILABLE, .report = report_ambiguous},
	[CAUSE_OTHER_HISTORY] = {EXIT_UNAVAILABLE, .report = report_redirected},
	[CAUSE_TURNED_AWAY] = {EXIT_UNAVAILABLE, .report = report_unreached, .is_outage = true},
	[CAUSE_NO_ANSWER] = {EXIT_UNAVAILABLE, .report = report_unreached},
	[CAUSE_FULL] = {EXIT_TEMPORARY, .report = report_full},
	[CAUSE_WRONG_KEY] = {EXIT_REFUSED, .report = report_wrong_key},
	[CAUSE_TICKET] = {EXIT_REFUSED, .report = report_ticket},
	[CAUSE_DENIED] = {EXIT_REFUSED, .report = report_certificate},
	[CAUSE_BARRED] = {EXIT_REFUSED, .report = report_certificate},
	[CAUSE_NO_LEADER] = {EXIT_UNAVAILABLE, .report = report_no_leader, .is_outage = true},
	[CAUSE_TIMEOUT] = {EXIT_DEADLINE, NULL, "deadline", " did not answer in time", .is_outage = true},
	[CAUSE_INDETERMINATE] = {EXIT_DEADLINE, .report = report_indeterminate, .is_outage = true},
	[CAUSE_MALFORMED] = {EXIT_PROTOCOL, NULL, "malformed", " rejected the request as malformed"},
	[CAUSE_READ_ONLY] = {EXIT_REFUSED, NULL, "not-allowed", ": only read-only members can be reached"},
	[CAUSE_TICKET_EXPIRED] = {EXIT_REFUSED, NULL, "ticket-refused",
		": a ticket of this client or of its member is no longer valid"},
	[CAUSE_OLDER_MEMBER] = {EXIT_PROTOCOL, .report = report_older_member},
	[CAUSE_NO_MEMORY] = {EXIT_TEMPORARY, .report = report_no_memory},
	[CAUSE_MEMBER_FAILED] = {EXIT_TEMPORARY, .report = report_member_failed, .is_outage = true},
};

static int report_cause(struct remote *remote, struct group_outcome outcome, const char *extent)
{
	const struct cause_row *row = &causes[outcome.cause];

	if (row->is_outage)
		remote->outage = OUTAGE_REPORTED;
	if (row->report)
		row->report(&(struct remote_failure){remote, outcome, extent});
	else if (row->text)
		report(row->word, NULL, "%s%s", GROUP_LABEL(remote->wanted.kind, remote->wanted.name), row->text);
	return outcome.cause == CAUSE_NO_LEADER && remote->client.writes ? EXIT_TEMPORARY : row->status;
}

static int report_result(struct remote *remote, enum error reason, const char *extent)
{
	return report_cause(remote, group_outcome_of_request(&remote->client, reason, remote->client.writes), extent);
}

/* Every status but EXIT_DEADLINE promises that nothing was written, so an unknown effect replaces it. */
static int with_effect(struct remote *remote, enum outcome_cause cause, int status)
{
	bool is_of_lease = remote->catalog.supervises || strcmp(remote->wanted.kind, "locks") == 0;
	unsigned traits = (is_of_lease ? WRITES_EXPIRE : 0u) | (remote->is_idempotent ? WRITES_IDEMPOTENT : 0u);

	if (group_outcome_is_indeterminate(group_outcome_of_client(&remote->client).effect,
		    remote_is_denied(remote) ? CAUSE_DENIED : cause, traits))
		return report_result(remote, ERROR_INDETERMINATE, NULL);
	return status;
}

int remote_outcome(struct remote *remote, enum error reason)
{
	return remote->catalog.over != 0 ? remote->catalog.over : report_result(remote, reason, UNCHANGED);
}

int remote_partial_outcome(struct remote *remote, enum error reason, bool is_idempotent)
{
	int status = remote->catalog.over;

	if (status == 0)
		status = report_result(remote, reason, "only a part of the input was applied");
	if (status != EXIT_TEMPORARY && status != EXIT_UNAVAILABLE && reason != ERROR_NOT_ALLOWED)
		return status;
	status = is_idempotent ? EXIT_TEMPORARY : EXIT_DEADLINE;
	if (remote_is_cancelled(remote))
		remote->catalog.over = status;
	return status;
}

int remote_malformed(void)
{
	report("malformed", NULL, "the member sent a malformed response");
	return EXIT_PROTOCOL;
}

int remote_report_failed(struct remote *remote)
{
	struct group_outcome outcome = group_outcome_of_client(&remote->client);

	return with_effect(remote, outcome.cause, report_cause(remote, outcome, UNCHANGED));
}

bool remote_report_refusal(struct remote *remote)
{
	bool is_refused = group_outcome_of_client(&remote->client).cause == CAUSE_TICKET;

	if (is_refused)
		(void)remote_report_failed(remote);
	return is_refused;
}

static int report_deadline(struct remote *remote)
{
	enum outcome_cause cause = group_outcome_of_client(&remote->client).cause;

	if (causes[cause].status == EXIT_REFUSED || group_client_is_leaderless(&remote->client))
		return remote_report_failed(remote);
	if (cause != CAUSE_NO_PEER) /* remote_free reports that */
		report_timeout(remote);
	remote->outage = OUTAGE_REPORTED;
	if (!remote->client.writes || has_reached_member(&remote->client))
		return EXIT_DEADLINE;
	remote->catalog.fetch.failure = ERROR_NO_ANSWER;
	return EXIT_UNAVAILABLE; /* nothing was written */
}

int remote_report_cancelled(struct remote *remote)
{
	int status = remote->catalog.over;

	if (remote->client.lost_member != OK && (status == EXIT_DEADLINE || status == EXIT_UNAVAILABLE))
		return remote_report_failed(remote);
	if (remote_is_denied(remote))
		return with_effect(remote, CAUSE_DENIED, EXIT_REFUSED);
	if (status == EXIT_DEADLINE)
		return report_deadline(remote);
	if (status != EXIT_UNAVAILABLE)
		return status;
	if (remote->catalog.fetch.answers > 0)
		report("no-answer", NULL, "%s: all members have stopped answering",
			GROUP_LABEL(remote->wanted.kind, remote->wanted.name));
	return with_effect(remote, CAUSE_NO_ANSWER, status);
}

const char *remote_unlisted(const struct remote *remote, char hint[REMOTE_HINT_SIZE])
{
	struct group_name near = group_name_read(remote->near);
	struct id stream;

	if (group_outcome_of_client(&remote->client).cause != CAUSE_UNLISTED)
		return NULL;
	hint[0] = '\0';
	if (near.name.size > 0)
		snprintf(hint, REMOTE_HINT_SIZE, "; did you mean %.*s '%.*s'?", (int)near.kind.size,
			(const char *)near.kind.data, (int)near.name.size, (const char *)near.name.data);
	if (strcmp(remote->wanted.kind, "stream") != 0 || id_from_text(remote->wanted.name, &stream) != OK)
		return hint;
	CATALOG_EACH (peer, catalog_client_catalog(&remote->catalog))
		if (id_set_has(&peer->entry->card.streams, &stream))
			snprintf(hint, REMOTE_HINT_SIZE,
				"; it is a plain stream: see 'mosaik catalog backlog' or 'mosaik consume --peek'");
	return hint;
}

/* A caller with its own text, or one that has no deadline by design, prints its own warnings. */
void remote_warn_of_wait(struct remote *remote)
{
	const struct remote_wanted *wanted = &remote->wanted;
	msec waited = remote_now(remote) - remote_started(remote);
	char hint[REMOTE_HINT_SIZE];

	if (remote->client.connections > 0 || remote->outage != OUTAGE_NONE || waited < UNLISTED_WARNING || wanted->missing ||
		wanted->waiting == WAITS_FOR_GROUP)
		return;
	if (remote_unlisted(remote, hint))
		warn("still waiting for %s: no node serves it%s", GROUP_LABEL(wanted->kind, wanted->name), hint);
	else if (waited >= LEADER_WARNING && has_reached_member(&remote->client))
		warn("still waiting for %s: it has no leader; 'mosaik status' shows the cause",
			GROUP_LABEL(wanted->kind, wanted->name));
	else
		return;
	remote->outage = OUTAGE_WARNED;
}

/* The members are asked even after -W has expired, because the error would otherwise blame the quorum for a full disk. */
void remote_report_causes(struct remote *remote, const struct id *group)
{
	struct catalog_client *catalog = &remote->catalog;
	struct troubles troubles = {.count = 0};
	int over = catalog->over;

	if (remote->outage != OUTAGE_REPORTED || id_is_zero(group) || over > 128 || catalog->is_refused || catalog->supervises)
		return;
	catalog->over = 0;
	catalog->session.deadline = catalog->fetch.ask_at = MSEC_NEVER;
	troubles_ask(&troubles, catalog, &(struct troubles_about){remote->wanted.kind, remote->wanted.name, .group = group});
	catalog->over = over;
	for (size_t i = 0; i < troubles.count && i <= HINTS; i++)
		warn("%s", troubles.line[i]);
	troubles_clear(&troubles);
}

void remote_report_warning(struct remote *remote, enum group_client_action warning)
{
	char text[FULL_TEXT_SIZE], isolation[ISOLATION_TEXT_SIZE];

	if (warning == GROUP_CLIENT_WARN_FULL)
		warn("%s; retrying", describe_full(remote, text));
	else if (warning == GROUP_CLIENT_WARN_KEY)
		warn("still waiting: the members of %s that were found use a different key",
			GROUP_LABEL(remote->wanted.kind, remote->wanted.name));
	else
		warn("still waiting: %s",
			isolation_check(&remote->catalog, isolation) ? isolation
								     : missing_text(remote, (char[NO_NODE_TEXT_SIZE]){}));
}
