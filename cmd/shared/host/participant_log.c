/*
 * participant_log.c - see participant_log.h.
 *
 * No fact reports that a voter has fallen silent, so the voters are polled and compared with the last poll.
 */
#include "cmd/shared/host/participant_log.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/memory.h"
#include "cmd/shared/host/participant.h"
#include "cmd/shared/options/notice.h"

#define POLL_EVERY 500     /* msec */
#define LABEL_SIZE (ENTRY_HOST_MAX + ID_SHORT_SIZE + 4)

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
	char label[LABEL_SIZE];

	if (id_equal(&fact->peer, &log->leader))
		return;
	log->leader = fact->peer;
	write_label(&fact->peer, peer ? peer->entry->card.host : NULL, label);
	if (id_is_zero(&fact->peer))
		notice("%s '%s' has no leader", store->kind, store->name);
	else
		notice("%s '%s': the leader is %s, in term %" PRIu64, store->kind, store->name, label, fact->term);
}

static void poll_voter(struct participant_log *log, msec now, const struct group_member *member)
{
	const struct participant_options *store = &log->participant->options;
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
		warn("%s '%s': voter %s is lost: %s", store->kind, store->name, voter->label,
			condition_word(member->condition));
	else
		notice("%s '%s': voter %s is up again", store->kind, store->name, voter->label);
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
	const struct participant_options *store = &log->participant->options;
	const struct logged_voter *added;

	for (size_t i = log->voters.count; i-- > 0;) {
		struct id peer = log->voters.slot[i].key;
		const struct logged_voter *voter = log->voters.slot[i].value;

		if (voter->is_present)
			continue;
		added = next_new_voter(log);
		if (added)
			notice("%s '%s': voter %s was replaced by %s", store->kind, store->name, voter->label, added->label);
		else
			notice("%s '%s': voter %s was removed", store->kind, store->name, voter->label);
		memory_free(id_table_remove(&log->voters, &peer));
	}
	while ((added = next_new_voter(log)) != NULL)
		if (!is_first)
			notice("%s '%s': voter %s was added", store->kind, store->name, added->label);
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
