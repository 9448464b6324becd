/*
 * raft_follower.c - obeying the leader of our term. Section 3.5 of the dissertation, with three more rules:
 *
 *  - An answer names exactly what was compared: the prefix up to prev_index + n of this very message (B15), as far as it
 *    is durable (B16). Installing a snapshot compares nothing: a leader that is older than the snapshot's content could
 *    count it for entries of its own. Below our base we therefore answer where to go on, and compare there.
 *  - Entries are compared one by one. Only those from the first conflict on are dropped (B26), and never a committed one.
 *  - Every message carries the chain at prev_index. If term and index are equal but the chain differs, one of the two
 *    replicas is damaged, and we stop.
 */
#include "consensus/raft/raft_internal.h"

#include "core/base/check.h"

uint64_t raft_match(const struct raft *raft)
{
	return raft->verified < raft->durable ? raft->verified : raft->durable;
}

static void hear(struct raft *raft, const struct peer *from, uint64_t term)
{
	if (term > raft->hard.term || raft->role != RAFT_FOLLOWER || !member_equal(&raft->leader, &from->member))
		raft_become_follower(raft, term, &from->member);
	raft_election_heard(raft);
}

static void acknowledge(struct raft *raft)
{
	raft->acknowledged = raft_match(raft);
	raft->owed = raft->acknowledged < raft->verified;
	raft_send(raft, &raft->term_leader, LANE_APPEND, &(struct raft_message){
		.kind = RAFT_APPEND_OK,
		.match = raft->acknowledged,
		.index = raft->verified,
	});
}

static void refuse(struct raft *raft, uint64_t prev_index, uint64_t from)
{
	raft_send(raft, &raft->term_leader, LANE_APPEND, &(struct raft_message){
		.kind = RAFT_APPEND_NO,
		.match = prev_index,
		.index = from,
		.index_term = raft_log_term(&raft->log, from),
	});
}

void raft_follower_persisted(struct raft *raft)
{
	if (raft->owed && raft_match(raft) > raft->acknowledged)
		acknowledge(raft);
}

/* The leader must not take the snapshot for a match, so we tell it where to compare. */
void raft_follower_installed(struct raft *raft)
{
	if (!member_is_none(&raft->leader))
		refuse(raft, 0, raft->log.base.index);
}

static void follow_commit(struct raft *raft, uint64_t commit)
{
	/* B15: the smaller of the leader's commit and what it verified here, never our last index. */
	raft_commit_to(raft, commit < raft->verified ? commit : raft->verified);
}

/*
 * The leader contradicts an entry that is committed here. If it has committed that index too, one of us is damaged.
 * Otherwise it may be a leader of the past, which loses its quorum within an election timeout. It repeats its append once
 * for each heartbeat. If that goes on for much longer, it is the present leader, and cannot commit without us.
 */
static enum error contradict(struct raft *raft, uint64_t index, const struct raft_message *message)
{
	const struct raft_timing *timing = &raft->options.timing;

	if (message->commit >= index || ++raft->contradictions * timing->heartbeat > 4 * timing->election_timeout)
		raft_stop(raft, RAFT_DIVERGED, OK, index);
	return OK;
}

/* The index of our first entry that differs from the message's; 0: none. */
static uint64_t first_conflict(const struct raft *raft, const struct raft_message *message)
{
	struct cbor walk = message->walk;
	uint64_t index = message->prev_index;
	uint64_t last = raft_log_last(&raft->log);

	/* B26: compare every entry, not only the first. */
	for (uint32_t i = 0; i < message->count && index < last; i++)
		if (raft_wire_next(&walk).term != raft_log_term(&raft->log, ++index))
			return index;
	return 0;
}

/*
 * Whether the message has an entry with the index and term of one of ours, but other content. Then two leaders had that term,
 * which happens when a voter is restored from a backup.
 */
static bool reuses_term(const struct raft *raft, const struct raft_message *message)
{
	struct cbor walk = message->walk;

	for (uint32_t i = 0; i < message->count && message->prev_index + i < raft_log_last(&raft->log); i++) {
		const struct log_entry *ours = raft_log_entry(&raft->log, message->prev_index + i + 1);
		struct raft_wire_entry entry = raft_wire_next(&walk);

		if (entry.term != ours->head.term)
			return false;
		if (entry.kind != ours->head.kind || !bytes_equal(entry.payload, blob_bytes(ours->payload)))
			return true;
	}
	return false;
}

static void take_entries(struct raft *raft, const struct raft_message *message)
{
	struct cbor walk = message->walk;

	for (uint32_t i = 0; i < message->count; i++) {
		struct raft_wire_entry entry = raft_wire_next(&walk);
		struct entry_head head = {.term = entry.term, .kind = entry.kind, .commands = entry.commands};

		if (message->prev_index + 1 + i > raft_log_last(&raft->log))
			raft_append(raft, &head, blob_copy(entry.payload));
	}
	raft_know_voters(raft);
}

/* Entries before our base cannot be compared, but none of them has a later term than the base. */
static enum error on_append_below_base(struct raft *raft, const struct raft_message *message)
{
	struct cbor walk = message->walk;
	uint64_t term = message->count > 0 ? raft_wire_next(&walk).term : message->prev_term;
	uint64_t index = message->prev_index + (message->count > 0);

	if (term > raft->log.base.term)
		(void)contradict(raft, index, message);
	if (!raft->stopped)
		refuse(raft, message->prev_index, raft->log.base.index);
	return OK;
}

static enum error on_append(struct raft *raft, const struct raft_message *message)
{
	uint64_t prev = message->prev_index;
	uint64_t last = raft_log_last(&raft->log);
	uint64_t conflict;

	if (prev < raft->log.base.index)
		return on_append_below_base(raft, message);
	if (prev > last) {
		refuse(raft, prev, raft_log_not_after(&raft->log, last, message->prev_term));
		return OK;
	}
	if (raft_log_term(&raft->log, prev) != message->prev_term) {
		if (prev <= raft->commit)
			return contradict(raft, prev, message);
		refuse(raft, prev, raft_log_not_after(&raft->log, prev, message->prev_term));
		return OK;
	}
	if (!chain_equal(&raft_log_head(&raft->log, prev)->chain, &message->prev_chain) || reuses_term(raft, message)) {
		raft_stop(raft, RAFT_DIVERGED, OK, prev);
		return OK;
	}
	conflict = first_conflict(raft, message);
	if (conflict > 0 && conflict <= raft->commit)
		return contradict(raft, conflict, message);
	if (conflict > 0 && conflict <= raft->verified)
		return ERROR_MALFORMED;   /* a leader only appends: it never takes back what it showed in this term */
	raft->discards += conflict > 0;
	if (conflict > 0)
		raft_truncate(raft, conflict);
	take_entries(raft, message);
	if (prev + message->count > raft->verified)
		raft->verified = prev + message->count;
	raft->owed = true;
	/* If all of it is durable already, as with duplicates, we answer at once. Otherwise we answer when it is. */
	if (raft->durable >= prev + message->count)
		acknowledge(raft);
	follow_commit(raft, message->commit);
	return OK;
}

static enum error compare_only(struct raft *raft, struct raft_message message)
{
	uint64_t last = raft_log_last(&raft->log);

	if (message.prev_index + message.count > last)
		message.count = message.prev_index < last ? (uint32_t)(last - message.prev_index) : 0;
	return on_append(raft, &message);
}

void raft_follower_report(struct raft *raft, uint64_t round)
{
	raft_send(raft, &raft->leader, LANE_CONTROL, &(struct raft_message){
		.kind = RAFT_HEARTBEAT_REPLY,
		.match = raft_match(raft),
		.index = raft_log_last(&raft->log),
		.round = round,
	});
}

static void on_heartbeat(struct raft *raft, const struct raft_message *message)
{
	/*
	 * This life acknowledged more in this term than its log has, so its storage is an old copy. It must
	 * never speak for its promises again. If it has confirmed writes on that copy, the leader lacks them.
	 */
	if (message->match > raft_log_last(&raft->log)) {
		raft_stop(raft, raft_election_has_written_alone(raft) ? RAFT_DIVERGED : RAFT_REGRESSED, OK, message->match);
		return;
	}
	follow_commit(raft, message->commit);
	raft_follower_report(raft, message->round);
}

enum error raft_follower_message(struct raft *raft, struct peer *from, const struct raft_message *message)
{
	hear(raft, from, message->term);
	if (raft->verified >= raft->commit)
		raft->agreed_term = raft->hard.term;
	switch ((int)message->kind) {
	case RAFT_APPEND:
		return raft->appends == APPENDS_ONLY_COMPARE ? compare_only(raft, *message) : on_append(raft, message);
	case RAFT_HEARTBEAT:
		on_heartbeat(raft, message);
		break;
	case RAFT_COMMIT:
		follow_commit(raft, message->commit);
		break;
	case RAFT_LAGGING:
		/*
		 * Our entries after the commit may contradict the leader. So only our commit tells whether
		 * its log reaches back far enough.
		 */
		if (message->index > raft->commit + 1)
			raft_say(raft, &(struct raft_output){.kind = RAFT_NEEDS_SNAPSHOT, .index = message->index});
		else
			refuse(raft, 0, raft->commit);
		break;
	default:
		ASSERT(message->kind == RAFT_TIMEOUT_NOW);
		raft_election_transferred(raft, message->index);
	}
	return OK;
}
