/*
 * participant_log.c - see participant_log.h.
 *
 * No fact reports that a voter has fallen silent, so the voters are polled and compared with the last poll.
 *
 * The loss of a host has the same effect on hundreds of stores. So only the first stores of such a burst get a line each, and
 * one line per period counts the others.
 */
#include "program/host/participant_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "program/host/participant.h"
#include "program/options/notice.h"
#include "mesh/discovery/group_name.h"

#define POLL_EVERY 500     /* msec */
#define LABEL_SIZE (ENTRY_HOST_MAX + ID_SHORT_SIZE + 4)
#define EVENT_SIZE (2 * LABEL_SIZE + 32)
#define BURST_LINES 3
#define BURST_PERIOD 3000 /* msec; a period in which nothing was counted ends the burst */
#define BURSTS_MAX 32 /* concurrent ones; further events are logged for each store */

enum severity { SEVERITY_NOTICE, SEVERITY_WARNING };

/* They are shared by all stores, like stderr. */
static struct burst {
	char event[EVENT_SIZE]; /* empty: the slot is free */
	enum severity severity;
	struct id named[BURST_LINES]; /* the stores that get their own lines; zero: free */
	size_t counted;
	msec period_ends_at;
} bursts[BURSTS_MAX];

struct logged_voter {
	char label[LABEL_SIZE];   /* kept for the line that reports its removal */
	msec impaired_at; /* the first poll that found it impaired; MSEC_NEVER: it is up */
	bool is_down; /* as logged */
	bool is_new;              /* this poll is the first to find it */
	bool is_present;          /* this poll has found it */
};

struct participant_log {
	const struct participant *participant;
	struct id_table voters;   /* struct logged_voter */
	struct id leader;         /* zero: none */
	msec poll_at;
};

static void log_count(struct burst *burst)
{
	if (burst->counted > 0)
		(burst->severity == SEVERITY_WARNING ? warn : notice)("%zu more store%s: %s", burst->counted,
			burst->counted == 1 ? "" : "s", burst->event);
	burst->counted = 0;
}

static void end_periods(msec now)
{
	for (struct burst *burst = bursts; burst < bursts + BURSTS_MAX; burst++) {
		if (!burst->event[0] || now < burst->period_ends_at)
			continue;
		if (burst->counted == 0)
			burst->event[0] = '\0';
		log_count(burst);
		burst->period_ends_at = now + BURST_PERIOD;
	}
}

/* Returns whether this store gets its own line for the event. Otherwise it was counted. */
static bool takes_line(const struct participant_log *log, enum severity severity, const char *event)
{
	const struct session *session = log->participant->session;
	struct burst *found = NULL;

	if (session->common->verbose > 0)
		return true;
	for (struct burst *burst = bursts; burst < bursts + BURSTS_MAX; burst++)
		if (burst->event[0] ? strcmp(burst->event, event) == 0 : !found)
			found = burst;
	if (!found)
		return true;
	if (!found->event[0]) {
		*found = (struct burst){.severity = severity, .period_ends_at = runtime_now(session->runtime) + BURST_PERIOD};
		snprintf(found->event, sizeof found->event, "%s", event);
	}
	for (size_t i = 0; i < BURST_LINES; i++) {
		if (id_is_zero(&found->named[i]))
			found->named[i] = log->participant->id;
		if (id_equal(&found->named[i], &log->participant->id))
			return true;
	}
	found->counted++;
	return false;
}

/* The event is "voter LABEL CHANGE DETAIL". */
static void log_voter(const struct participant_log *log, enum severity severity, const struct logged_voter *voter,
	const char *change, const char *detail)
{
	const struct participant_options *store = &log->participant->options;
	char event[EVENT_SIZE];

	snprintf(event, sizeof event, "voter %s %s%s", voter->label, change, detail);
	if (takes_line(log, severity, event))
		(severity == SEVERITY_WARNING ? warn : notice)("%s: %s", GROUP_LABEL(store->kind, store->name), event);
}

/* Writes "web1 (2f9c41d077)", or only the id. host: may be NULL or empty. */
static void write_label(const struct id *id, const char *host, char label[LABEL_SIZE])
{
	char short_id[ID_SHORT_SIZE];

	id_format_short(id, short_id);
	if (host && host[0])
		snprintf(label, LABEL_SIZE, "%s (%s)", host, short_id);
	else
		snprintf(label, LABEL_SIZE, "%s", short_id);
}

static void log_leader(struct participant_log *log, const struct group_fact *fact)
{
	const struct participant_options *store = &log->participant->options;
	const struct catalog_peer *peer = catalog_find(node_catalog(runtime_node(log->participant->session->runtime)),
		&fact->peer);
	char label[LABEL_SIZE], event[EVENT_SIZE];

	if (id_equal(&fact->peer, &log->leader))
		return;
	log->leader = fact->peer;
	write_label(&fact->peer, peer ? peer->entry->card.host : NULL, label);
	snprintf(event, sizeof event, "the leader is %s", label);
	if (!takes_line(log, SEVERITY_NOTICE, id_is_zero(&fact->peer) ? "no leader" : event))
		return;
	if (id_is_zero(&fact->peer))
		notice("%s has no leader", GROUP_LABEL(store->kind, store->name));
	else
		notice("%s: %s, in term %" PRIu64, GROUP_LABEL(store->kind, store->name), event, fact->term);
}

static void poll_voter(struct participant_log *log, msec now, const struct group_member *member)
{
	struct logged_voter *voter = id_table_get(&log->voters, &member->member.peer);

	if (!voter) {
		voter = memory_new(sizeof *voter);
		voter->is_new = true;
		voter->impaired_at = MSEC_NEVER;
		id_table_put(&log->voters, &member->member.peer, voter);
	}
	voter->is_present = true;
	write_label(&member->member.peer, member->host, voter->label);
	if (voter->is_down == condition_observe_loss(&voter->impaired_at, now, member->condition))
		return;
	voter->is_down = !voter->is_down;
	if (voter->is_down)
		log_voter(log, SEVERITY_WARNING, voter, "is lost: ", condition_word(member->condition));
	else
		log_voter(log, SEVERITY_NOTICE, voter, "is up again", "");
}

/* Returns a voter that this poll found first and that is not logged yet, or NULL. */
static const struct logged_voter *next_new_voter(const struct participant_log *log)
{
	TABLE_EACH (struct logged_voter, voter, &log->voters) {
		if (voter->is_new) {
			voter->is_new = false;
			return voter;
		}
	}
	return NULL;
}

static void log_changes(struct participant_log *log, bool is_first)
{
	const struct logged_voter *added;

	for (size_t i = log->voters.count; i-- > 0;) {
		struct id peer = log->voters.slot[i].key;
		const struct logged_voter *voter = log->voters.slot[i].value;

		if (voter->is_present)
			continue;
		added = next_new_voter(log);
		if (added)
			log_voter(log, SEVERITY_NOTICE, voter, "was replaced by ", added->label);
		else
			log_voter(log, SEVERITY_NOTICE, voter, "was removed", "");
		memory_free(id_table_remove(&log->voters, &peer));
	}
	while ((added = next_new_voter(log)) != NULL)
		if (!is_first)
			log_voter(log, SEVERITY_NOTICE, added, "was added", "");
}

struct participant_log *participant_log_new(const struct participant *participant)
{
	struct participant_log *log = notice_is_enabled() ? memory_new(sizeof *log) : NULL;

	if (log)
		*log = (struct participant_log){.participant = participant};
	return log;
}

void participant_log_free(struct participant_log *log)
{
	if (!log)
		return;
	for (size_t i = 0; i < BURSTS_MAX; i++)
		log_count(&bursts[i]); /* this may be the last store */
	for (size_t i = 0; i < log->voters.count; i++)
		memory_free(log->voters.slot[i].value);
	id_table_fini(&log->voters);
	memory_free(log);
}

void participant_log_fact(struct participant_log *log, msec now, const struct group_fact *fact)
{
	if (log && fact->kind == GROUP_LEADER)
		log_leader(log, fact);
	else if (log && fact->kind == GROUP_VOTERS)
		log->poll_at = now;
}

void participant_log_turn(struct participant_log *log, msec now)
{
	struct group_member member;
	bool is_first, has_voter = false;

	if (!log || !log->participant->group || now < log->poll_at)
		return;
	log->poll_at = now + POLL_EVERY;
	end_periods(now);
	is_first = log->voters.count == 0;
	for (size_t i = 0; i < log->voters.count; i++)
		((struct logged_voter *)log->voters.slot[i].value)->is_present = false;
	for (size_t n = 0; group_member_at(log->participant->group, n, &member); n++) {
		has_voter |= member.voter;
		if (member.voter)
			poll_voter(log, now, &member);
	}
	if (has_voter) /* a member that has committed nothing may not know them */
		log_changes(log, is_first);
}
