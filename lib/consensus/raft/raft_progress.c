/*
 * raft_progress.c - one follower or learner, as its leader sees it.
 *
 *      PROBE: one message at a time, until a point is found where both logs agree
 *        |  ^
 *     OK |  | NO
 *        v  |
 *      REPLICATE: pipelined within the window              next <= base: SNAPSHOT: told that it lags, until it has
 *                                                          something that we can go on from
 *
 *      match .............. next - 1 ........ last
 *            in flight               to send
 *
 * match never falls within a term; next may.
 */
#include "consensus/raft/raft_internal.h"

#include "consensus/raft/raft_tuning.h"

static void clear_flight(struct peer *peer)
{
	peer->flight_first = peer->flight_count = 0;
	peer->flight_bytes = 0;
}

static void probe_at(struct peer *peer, uint64_t next)
{
	peer->progress = PROGRESS_PROBE;
	peer->paused = false;
	peer->stalled_since = MSEC_NEVER;
	peer->next = next;
	clear_flight(peer);
}

void raft_progress_reset(struct raft *raft, struct peer *peer)
{
	probe_at(peer, raft_log_last(&raft->log) + 1);
	peer->match = 0;
	peer->commit_told = peer->waits_for = 0;
	peer->is_spare = false;
	peer->round = 0;
	peer->heard_at = raft->now;   /* silence is counted from here */
	peer->ready_since = MSEC_NEVER;
}

void raft_wants_commit(struct raft *raft, const struct id *id, uint64_t index)
{
	struct peer *peer = id_table_get(&raft->peers, id);

	if (peer && index > peer->waits_for)
		peer->waits_for = index;
}

void raft_progress_meet(struct raft *raft, struct peer *peer)
{
	probe_at(peer, peer->match > 0 ? peer->match + 1 : raft_log_last(&raft->log) + 1);
	peer->commit_told = 0;
}

void raft_progress_set_pacer(struct raft *raft, raft_pacer *pacer, void *owner)
{
	raft->pacer = pacer;
	raft->pacer_owner = owner;
}

uint64_t raft_progress_in_flight(const struct raft *raft, const struct id *id)
{
	const struct peer *peer = id_table_get(&raft->peers, id);

	return peer && peer->up && raft->role == RAFT_IS_LEADER && !raft->stopped ? peer->flight_bytes : 0;
}

/* ---- sending ---- */

/* How many entries from `next` on go into one message; *bytes: of their payloads. */
static uint32_t fit(const struct raft *raft, uint64_t next, size_t *bytes)
{
	uint64_t last = raft_log_last(&raft->log);
	uint32_t count = 0;

	*bytes = 0;
	for (uint64_t index = next; index <= last && count < RAFT_APPEND_ENTRIES_MAX; index++) {
		size_t size = blob_size(raft_log_entry(&raft->log, index)->payload);

		if (count > 0 && *bytes + size > RAFT_APPEND_MAX)
			break;
		*bytes += size;
		count++;
	}
	return count;
}

static void send_append(struct raft *raft, struct peer *peer, uint32_t count)
{
	uint64_t prev = peer->next - 1;
	const struct entry_head *head = raft_log_head(&raft->log, prev);
	uint64_t told = prev + count < raft->commit ? prev + count : raft->commit;

	raft_send(raft, &peer->member, LANE_APPEND, &(struct raft_message){
		.kind = RAFT_APPEND,
		.prev_index = prev,
		.prev_term = head->term,
		.prev_chain = head->chain,
		.commit = raft->commit,
		.count = count,
		.entry = count > 0 ? raft_log_entry(&raft->log, peer->next) : NULL,
	});
	if (told > peer->commit_told)
		peer->commit_told = told;
}

static bool has_window(const struct peer *peer)
{
	return peer->flight_count < RAFT_WINDOW_MESSAGES && peer->flight_bytes < RAFT_WINDOW_BYTES;
}

/*
 * A commit needs only the quickest majority. While commands follow each other closely, the other followers get them in
 * bundles, which saves a message, an answer and a sync for each. If a quick one falters, the next bundle brings the commit,
 * and the two have changed places. This only delays appends, as any network may.
 */
static bool may_send_later(const struct raft *raft, const struct peer *peer)
{
	size_t bytes;

	if (!peer->is_spare || raft->now >= peer->bundle_at || peer->next > raft_log_last(&raft->log))
		return false;
	if (peer->waits_for >= peer->next || raft->urgent >= peer->next || !member_is_none(&raft->transfer_to))
		return false;
	return peer->next + fit(raft, peer->next, &bytes) > raft_log_last(&raft->log) && bytes < RAFT_BUNDLE_BYTES;
}

static void replicate(struct raft *raft, struct peer *peer)
{
	if (may_send_later(raft, peer)) {
		raft->bundle_at = msec_min(raft->bundle_at, peer->bundle_at);
		return;
	}
	/* B17: each append that is not empty begins right after the last entry sent, so it offers what the follower lacks. */
	while (peer->next <= raft_log_last(&raft->log) && has_window(peer)) {
		size_t bytes;
		uint32_t count = fit(raft, peer->next, &bytes);
		uint32_t place = (peer->flight_first + peer->flight_count) % RAFT_WINDOW_MESSAGES;

		if (raft->pacer && !raft->pacer(raft->pacer_owner, &peer->member.peer, peer->flight_bytes, bytes))
			return;
		send_append(raft, peer, count);
		peer->bundle_at = raft->now + RAFT_BUNDLE_EVERY;
		peer->next += count;
		peer->flight[place] = (struct raft_flight){peer->next - 1, (uint32_t)bytes};
		peer->flight_count++;
		peer->flight_bytes += bytes;
	}
}

/*
 * The next append carries the commit index anyway, so while commands follow each other a COMMIT message would only wake
 * every follower twice. It is sent at once to a peer that waits for this commit (`waits_for`), and when it covers an
 * entry that is no command (`urgent`), because no append may follow. Everybody else is told within RAFT_TELL_WITHIN.
 */
static bool may_tell_later(const struct raft *raft, const struct peer *peer, uint64_t told)
{
	return peer->commit_told >= peer->waits_for && (peer->commit_told >= raft->urgent || told < raft->urgent)
		&& raft->now < raft->tell_at;
}

static void tell_commit(struct raft *raft, struct peer *peer)
{
	uint64_t told = peer->match < raft->commit ? peer->match : raft->commit;

	if (told <= peer->commit_told)
		return;
	if (may_tell_later(raft, peer, told)) {
		if (raft->tell_at == MSEC_NEVER)
			raft->tell_at = raft->now + RAFT_TELL_WITHIN;
		raft->is_untold = true;
		return;
	}
	peer->commit_told = told;
	raft_send(raft, &peer->member, LANE_CONTROL, &(struct raft_message){.kind = RAFT_COMMIT, .commit = told});
}

static void tell_lagging(struct raft *raft, struct peer *peer)
{
	if (peer->progress != PROGRESS_SNAPSHOT) {
		/* The appends in flight still take memory at both ends, so they remain counted. */
		peer->progress = PROGRESS_SNAPSHOT;
		peer->paused = false;
		peer->stalled_since = MSEC_NEVER;
	}
	if (peer->paused)
		return;
	peer->paused = true;
	raft_send(raft, &peer->member, LANE_CONTROL, &(struct raft_message){
		.kind = RAFT_LAGGING, .index = raft->log.base.index + 1});
}

void raft_progress_feed(struct raft *raft, struct peer *peer)
{
	if (!peer->up)
		return;
	if (peer->next <= raft->log.base.index) {
		tell_lagging(raft, peer);
		return;
	}
	if (peer->progress == PROGRESS_REPLICATE) {
		replicate(raft, peer);
	} else if (!peer->paused) {
		size_t bytes;
		uint32_t count = fit(raft, peer->next, &bytes);

		/* A probe is repeated without regard to the pacer, so it carries no bulk data. */
		send_append(raft, peer, raft->pacer && bytes > RAFT_BUNDLE_BYTES ? 0 : count);
		peer->paused = true;
	}
	tell_commit(raft, peer);
}

/* ---- answers; each is of this term and of this life ---- */

static void update_ready(struct raft *raft, struct peer *peer)
{
	bool ready = peer->up && peer->match > 0 && peer->match + RAFT_TRAILING_MAX >= raft_log_last(&raft->log);

	if (!ready) {
		peer->ready_since = MSEC_NEVER;
	} else if (peer->ready_since == MSEC_NEVER) {
		peer->ready_since = raft->now;
		raft->autopilot_at = raft->now;
	}
}

void raft_progress_ok(struct raft *raft, struct peer *peer, const struct raft_message *message)
{
	peer->stalled_since = MSEC_NEVER;
	if (message->match > peer->match)
		peer->match = message->match;
	while (peer->flight_count > 0 && peer->flight[peer->flight_first].last <= peer->match) {
		peer->flight_bytes -= peer->flight[peer->flight_first].bytes;
		peer->flight_first = (peer->flight_first + 1) % RAFT_WINDOW_MESSAGES;
		peer->flight_count--;
	}
	/* What the follower verified equals our log, durable or not, so we go on from there. */
	if (peer->progress != PROGRESS_REPLICATE && message->index >= raft->log.base.index) {
		probe_at(peer, (message->index > peer->match ? message->index : peer->match) + 1);
		peer->progress = PROGRESS_REPLICATE;
	} else if (message->index >= peer->next) {
		peer->next = message->index + 1;
	}
	update_ready(raft, peer);
}

/*
 * The largest index at which our log can agree with a follower that has `term` at `index`. Below
 * base: we hold no such entry.
 */
static uint64_t agreement(const struct raft *raft, uint64_t index, uint64_t term)
{
	uint64_t base = raft->log.base.index;
	uint64_t found;

	if (index < base)
		return index;
	found = raft_log_not_after(&raft->log, index, term);
	return found == base && raft->log.base.term > term ? base - 1 : found;
}

static bool is_stale_no(const struct peer *peer, const struct raft_message *message)
{
	if (peer->progress == PROGRESS_SNAPSHOT)
		return false;
	if (peer->progress == PROGRESS_PROBE)
		return message->match != peer->next - 1;
	return message->match <= peer->match || message->match >= peer->next;
}

void raft_progress_no(struct raft *raft, struct peer *peer, const struct raft_message *message)
{
	uint64_t hint = message->index;
	uint64_t last = raft_log_last(&raft->log);
	uint64_t next;

	if (is_stale_no(peer, message))
		return;
	if (hint > message->match || peer->progress == PROGRESS_SNAPSHOT) {
		/* The follower has a snapshot beyond. If that is part of our history, we go on after it. */
		if (hint < raft->log.base.index || hint > last)
			return;
		/* If we have committed another entry there, the next append shows the follower that it has diverged. */
		if (raft_log_term(&raft->log, hint) != message->index_term && hint > raft->commit)
			return;
		next = hint + 1;
	} else {
		uint64_t agreed = agreement(raft, hint, message->index_term);

		/* B17: after a refusal next = max(match + 1, hint). */
		next = (agreed > peer->match ? agreed : peer->match) + 1;
	}
	if (next == peer->next && peer->progress == PROGRESS_PROBE)
		return;   /* nothing new to try; the answer to the next heartbeat makes us try again */
	probe_at(peer, next);
}

/*
 * Either something is under way and nothing was acknowledged since the last heartbeat, or the follower reports
 * less than it acknowledged before. Messages were lost, or the follower restarted. An empty append after
 * everything that was sent shows which.
 */
static void look_for_losses(struct raft *raft, struct peer *peer, uint64_t match)
{
	if (match >= peer->match && peer->match == peer->next - 1) {
		peer->stalled_since = MSEC_NEVER;
	} else if (peer->stalled_since == MSEC_NEVER) {
		peer->stalled_since = raft->now;
	} else if (raft->now - peer->stalled_since >= raft->options.timing.heartbeat / 2) {
		peer->stalled_since = raft->now;
		send_append(raft, peer, 0);
	}
}

void raft_progress_alive(struct raft *raft, struct peer *peer, const struct raft_message *message)
{
	uint64_t last = raft_log_last(&raft->log);

	switch (peer->progress) {
	case PROGRESS_PROBE:
		peer->paused = false;
		break;
	case PROGRESS_SNAPSHOT:
		peer->paused = false;
		if (message->match >= message->index)
			clear_flight(peer);
		if (message->index >= raft->log.base.index)
			probe_at(peer, (message->index < last ? message->index : last) + 1);
		break;
	case PROGRESS_REPLICATE:
		look_for_losses(raft, peer, message->match);
		break;
	}
	update_ready(raft, peer);
}
