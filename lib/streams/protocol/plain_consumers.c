/*
 * plain_consumers.c - a producer's consumers that are in no group, connected or not. Each has an account in the ledger.
 *
 *      connected --- link lost, stopped, failed ---> away --- reconnects ---> connected
 *         |                                           |
 *         | end of stream, left by choice, too slow   | timeout, or a successor takes over
 *         v                                           v
 *       closed                                      closed
 *
 * A consumer whose link was lost may reconnect. It reports the offset that it has reached, and resumes there. A consumer that
 * is stopped or dead is awaited only if no other plain consumer is connected; its successor then starts at its offset.
 *
 * Without retention, the records of a closed account are written off (dead_letter.c), and the wait has no limit while nothing
 * is written. With retention they stay for later consumers.
 *
 * With a journal, a closed account that has a backlog becomes an absent reader (ledger/absent_readers.h). Consumers that were
 * connected or away when the producer stopped or crashed are restored as away.
 *
 * A subscriber that sent SUBSCRIBE has an account but no reader. It is never awaited, and unless it reports an offset, the
 * records that reached its host count as acknowledged.
 */
#include "streams/protocol/streams_internal.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/wire/limits.h"

#define AWAY_MAX 30000 /* msec; the longest that an away consumer blocks others, even if max_stall is longer */

/* Acknowledging the last record that was sent also acknowledges the filtered-out records after it. */
static uint64_t with_skipped(const struct subscription *subscription, uint64_t next)
{
	uint64_t reach = subscription_reach(subscription);

	return next + subscription->skipped >= reach ? reach : next;
}

void reader_take(struct known_reader *reader, uint64_t next)
{
	next = with_skipped(reader->subscription, next);
	if (next <= reader->account->cursor)
		return;
	reader->account->cursor = next;
	window_update(reader->producer);
}

/* is_excused: the consumer chose to leave its unacknowledged records. */
static void close_account(struct producer *producer, struct account *account, bool is_excused)
{
	if (producer->options.keep == 0)
		write_off_account(producer, account, is_excused);
	else if (is_excused)
		producer->ledger.excused = producer->next;
	ledger_close_account(&producer->ledger, account);
}

/* The account is about to be closed, and its consumer did not choose to leave its backlog. */
static void store_backlog(struct producer *producer, const struct account *account)
{
	struct absent_readers *absent = &producer->ledger.absent;
	struct range backlog = {u64_max(account->cursor, producer->ledger.first), producer->next};

	if (producer->past == NULL || backlog.first == backlog.end)
		return;
	absent_readers_add(absent, account->key != 0 ? account->key : READER_KEY_STOPPED, account->criteria, backlog)
		->is_awaited = producer->past->is_closing;
	if (absent->count <= STREAM_NAMES_MAX || producer->past->is_closing)
		return;
	backlog = absent->reader[0].backlog;
	producer_put_fact(producer, PRODUCER_BACKLOG_RELEASED)->untaken = backlog.end - backlog.first;
	absent_readers_remove(absent, 0);
}

/* ---- away ---- */

msec readers_patience(const struct producer *producer)
{
	if (producer->ended)
		return producer->options.linger;
	if (producer->subscriptions.count > 0 || producer->is_unread || producer->options.keep > 0)
		return msec_min(producer->options.max_stall, AWAY_MAX);
	return MSEC_NEVER;
}

static void arm(struct known_reader *reader, msec now)
{
	struct producer *producer = reader->producer;
	msec due = msec_after(now, readers_patience(producer));

	ASSERT(reader->subscription == NULL);
	/* The consumer may have exited while the producer was down, so an unlimited linger must not apply. */
	if (reader_is_restored(reader))
		due = msec_min(due, producer->started_at + AWAY_MAX);
	stream_timer_set(producer->streams, &reader->timer, due);
}

void readers_arm(struct producer *producer, msec now)
{
	LIST_EACH_OF_SAFE (struct known_reader, reader, place, &producer->readers) {
		if (reader->subscription != NULL)
			continue;
		if (producer->ended && !reader->may_return && reader->account->cursor == producer->next)
			reader_forget(reader);
		else
			arm(reader, now);
	}
	crews_arm(producer, now);
}

static void free_reader(struct known_reader *reader)
{
	struct producer *producer = reader->producer;

	if (reader->subscription != NULL)
		reader->subscription->reader = NULL;
	else
		producer->away--;
	stream_timer_set(producer->streams, &reader->timer, MSEC_NEVER);
	list_remove(&reader->place);
	memory_free(reader);
}

void reader_forget(struct known_reader *reader)
{
	struct producer *producer = reader->producer;
	struct account *account = reader->account;
	uint64_t lost = producer->counts.lost;

	ASSERT(reader->subscription == NULL);
	producer_put_fact(producer, PRODUCER_FORGOT)->peer = reader->peer;
	if (producer->past != NULL && (producer->past->is_spool || !reader_is_restored(reader)))
		write_off_note_left(producer, account);
	free_reader(reader);
	store_backlog(producer, account);
	close_account(producer, account, false);
	window_update(producer);
	producer->counts.vanished += producer->ended && producer->counts.lost > lost;
}

void readers_relieve(struct producer *producer, const struct criteria *criteria)
{
	LIST_EACH_OF_SAFE (struct known_reader, reader, place, &producer->readers)
		if (reader->subscription == NULL && !reader->may_return && criteria_equal(reader->account->criteria, criteria))
			reader_forget(reader);
}

bool readers_delay_exit(const struct producer *producer)
{
	LIST_EACH (node, &producer->readers)
		if (reader_of(node)->may_return || !reader_is_restored(reader_of(node)))
			return true;
	return false;
}

/* ---- leaving ---- */

/* Returns the first unacknowledged offset. It may be below an earlier report, because the consumer's sync can fail. */
static uint64_t final_offset(const struct subscription *gone, const struct departure *how)
{
	uint64_t reach = subscription_reach(gone), unreached;

	if (how->acknowledged)
		return reach;
	if (gone->reader != NULL)
		return how->has_parted ? with_skipped(gone, how->next) : gone->account->cursor;
	if (how->has_parted)
		return gone->criteria != NULL && !gone->producer->options.tell_undelivered ? reach : how->next;
	unreached = gone->queued_records + inflight_records(&gone->transit, gone->outstanding);
	return reach - gone->account->cursor > unreached ? reach - unreached : gone->account->cursor;
}

/* A consumer that left cleanly reports what it has output. Any other may have seen everything that was sent on its link. */
static void note_exposure(const struct subscription *gone, const struct departure *how)
{
	struct ledger *ledger = &gone->producer->ledger;
	uint64_t sent = subscription_reach(gone) - gone->queued_records;
	uint64_t seen = how->has_parted && gone->exposed < sent ? gone->exposed : sent;

	if (gone->reader != NULL && seen > gone->account->cursor && seen > ledger->exposed)
		ledger->exposed = seen;
}

static bool is_awaited(const struct subscription *gone, enum error reason)
{
	const struct producer *producer = gone->producer;

	if (gone->reader == NULL || reason == OK || reason == ERROR_CANCELLED || reason == ERROR_GRACEFUL ||
		reason == ERROR_TOO_SLOW || reason == ERROR_NOT_ALLOWED)
		return false;
	if (gone->reader->may_return)
		return true;
	if (!start_offset_is_sole(gone))
		return false;
	/* Even without a backlog, its offset matters if the input continues. */
	return gone->account->cursor < producer->next ||
		(!producer->ended && (producer->options.keep > 0 || !list_is_empty(&producer->crews)));
}

/* True if the consumer stopped after a count, a time or a limit, or because its output was closed. */
static bool left_by_choice(const struct subscription *gone, const struct departure *how)
{
	if (how->acknowledged)
		return gone->limit <= gone->producer->next;
	return !how->is_ours && (how->reason == ERROR_CANCELLED || how->reason == ERROR_GRACEFUL);
}

void reader_leave(struct subscription *gone, msec now, const struct departure *how, struct streams_fact *fact)
{
	struct producer *producer = gone->producer;
	struct known_reader *reader = gone->reader;
	struct account *account = gone->account;

	account->cursor = final_offset(gone, how);
	account->first = account->first < account->cursor ? account->first : account->cursor;
	note_exposure(gone, how);
	outcome_count_departure(gone, how);
	if (reader != NULL)
		reader->may_return = !how->has_parted && how->reason != ERROR_REFUSED && how->reason != ERROR_READER_STOPPED;
	if (reader != NULL && !reader->may_return)
		account->key = READER_KEY_STOPPED;
	fact->untaken = producer->next - account->cursor;
	fact->is_awaited = reader != NULL && is_awaited(gone, how->reason);
	if (fact->is_awaited) {
		account->presence = PRESENCE_AWAITED;
		reader->subscription = NULL;
		gone->reader = NULL;
		producer->away++;
		arm(reader, now);
		return;
	}
	if (reader != NULL)
		free_reader(reader);
	/* A consumer that was too slow is reported as such, and may resume. */
	if (producer->past != NULL && !left_by_choice(gone, how) && how->reason != ERROR_TOO_SLOW)
		write_off_note_left(producer, account);
	if (!left_by_choice(gone, how))
		store_backlog(producer, account);
	close_account(producer, account, left_by_choice(gone, how));
}

/* ---- connecting ---- */

static struct known_reader *find_reader(const struct producer *producer, const struct id *peer, uint64_t key)
{
	LIST_EACH (node, &producer->readers)
		if (reader_of(node)->key == key && id_equal(&reader_of(node)->peer, peer))
			return reader_of(node);
	return NULL;
}

static struct known_reader *add_reader(struct producer *producer, uint64_t key, uint64_t first, const struct criteria *criteria)
{
	struct known_reader *reader = memory_new(sizeof *reader);

	reader->producer = producer;
	reader->account = ledger_open_account(&producer->ledger, first, criteria);
	reader->key = reader->account->key = key;
	reader->timer.kind = TIMER_READER;
	list_append(&producer->readers, &reader->place);
	return reader;
}

void readers_restore(struct producer *producer)
{
	struct ledger *ledger = &producer->ledger;

	absent_readers_expire(&ledger->absent, ledger->first);
	for (size_t i = ledger->absent.count; i-- > 0;) {
		const struct absent_reader *stored = &ledger->absent.reader[i];

		if (!stored->is_awaited)
			continue;
		struct known_reader *reader = add_reader(producer, stored->key, stored->backlog.first, stored->criteria);
		reader->account->presence = PRESENCE_AWAITED;
		reader->may_return = stored->key != READER_KEY_STOPPED;
		ledger->interrupted = u64_min(ledger->interrupted, stored->backlog.first);
		producer->away++;
		arm(reader, producer->started_at);
		absent_readers_remove(&ledger->absent, i);
	}
}

/* Removes what is stored under the key of a connected consumer. Also stops waiting for restored consumers whose backlog it
 * receives, from the offset `inherited` on. */
static void replace_stored(struct producer *producer, uint64_t key, uint64_t inherited)
{
	struct absent_readers *absent = &producer->ledger.absent;

	LIST_EACH_SAFE (node, after, &producer->readers) {
		struct known_reader *reader = reader_of(node);
		struct account *account = reader->account;

		if (!reader_is_restored(reader) || (reader->key != key && account->cursor < inherited))
			continue;
		free_reader(reader);
		store_backlog(producer, account);
		close_account(producer, account, false);
	}
	for (size_t i = absent->count; key != READER_KEY_STOPPED && i-- > 0;)
		if (absent->reader[i].key == key)
			absent_readers_remove(absent, i);
}

static struct known_reader *reader_new(struct subscription *subscription, const struct wish *wish, struct beginning begin)
{
	struct producer *producer = subscription->producer;
	struct known_reader *reader = add_reader(producer, wish->reader.key, begin.next, subscription->criteria);

	reader->peer = subscription->link->peer;
	reader->account->has_successors = producer->options.keep > 0 && wish->from.kind == ORIGIN_USUAL;
	/* The producer has restarted, or stopped waiting. The consumer will still acknowledge records received earlier. */
	if (begin.resumes && wish->has_intro && wish->intro.run == wish->reader.run && wish->intro.acknowledged <= begin.next &&
		producer->options.keep > 0) {
		reader->account->first = wish->intro.first;
		reader->account->cursor = wish->intro.acknowledged;
	}
	return reader;
}

static void reconnect(struct known_reader *reader, const struct criteria *criteria)
{
	reader->producer->away--;
	reader->account->presence = PRESENCE_CONNECTED;
	reader->account->key = reader->key;
	account_set_criteria(reader->account, criteria);
	stream_timer_set(reader->producer->streams, &reader->timer, MSEC_NEVER);
}

struct beginning reader_begin(struct subscription *subscription, msec now, const struct wish *wish)
{
	struct producer *producer = subscription->producer;
	const struct reader_claim *claim = &wish->reader;
	struct known_reader *reader = find_reader(producer, &subscription->link->peer, claim->key);
	bool is_back = producer_was_read_by(producer, claim);
	uint64_t first = producer_first(producer);
	/* A known reader that names no run lost its link before PLACED arrived. */
	bool has_begun = is_back || (reader != NULL && claim->run == 0);
	uint64_t next = is_back ? claim->next : has_begun ? reader->account->cursor : 0;
	struct beginning begin = {.next = next < first ? first : next, .resumes = true};

	if (!has_begun)
		begin = start_offset_choose(subscription, now, wish);
	else if (!is_back)
		begin.again = reader->again;
	else if (producer_ran_without(producer, claim))
		begin.again = start_offset_seen(producer);
	if (producer->past != NULL)
		replace_stored(producer, claim->key, !has_begun && wish->from.kind == ORIGIN_USUAL ? begin.next : UINT64_MAX);
	if (is_back && next >= first)
		outcome_count_return(producer, claim->key);
	if (reader != NULL)
		reconnect(reader, subscription->criteria);
	else
		reader = reader_new(subscription, wish, begin);
	reader->again = begin.again;
	reader->subscription = subscription;
	subscription->reader = reader;
	subscription->account = reader->account;
	subscription->key = claim->key;
	subscription->joined_at = producer->next;
	if (!is_back && start_offset_is_sole(subscription))
		readers_relieve(producer, subscription->criteria);
	if (producer->past != NULL)
		ranges_remove(&producer->ledger.owed, begin.next, UINT64_MAX); /* this consumer gets them */
	if (!has_begun && start_offset_is_sole(subscription) && reader->account->has_successors && wish->has_intro)
		succession_begin(&producer->ledger.succession,
			begin.is_early ? &producer->start_succession : &producer->ledger.succession, claim->key,
			subscription->criteria);
	return begin;
}

void readers_fini(struct producer *producer)
{
	while (!list_is_empty(&producer->readers))
		free_reader(reader_of(producer->readers.next));
}

void readers_check(const struct producer *producer)
{
	size_t away = 0;

	LIST_EACH_OF (const struct known_reader, reader, place, &producer->readers) {
		ASSERT(reader->producer == producer && !reader->account->is_group);
		ASSERT((reader->subscription != NULL) == (reader->account->presence == PRESENCE_CONNECTED));
		ASSERT(reader->subscription == NULL ||
			(reader->subscription->reader == reader && !stream_timer_is_set(&reader->timer)));
		away += reader->subscription == NULL;
	}
	ASSERT(away == producer->away);
}
