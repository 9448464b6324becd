/*
 * exchange_backlog.c - verifies a large batch of entries over several ticks, so that pings and data are handled in between.
 *
 * All later messages wait behind the batch. A round therefore still ends only when the catalog has all its entries.
 * The entries of a link that has ended are verified too, because their sender considers them delivered.
 */
#include "mesh/discovery/exchange_internal.h"

#include "core/wire/limits.h"

struct deferred_message {
	struct link link;
	msec received_at;
	struct blob *blob;                 /* owned; `message` points into it */
	struct exchange_message message;   /* owned */
	size_t next_item;
};

/* Returns whether all entries of the message are in the catalog. Known entries need no verification, and no budget. */
static bool verify_some(struct exchange *exchange, struct deferred_message *deferred, size_t *budget)
{
	struct exchange_message *message = &deferred->message;

	if (message->kind != EXCHANGE_GIVE)
		return true;
	while (deferred->next_item < message->item_count && *budget > 0)
		*budget -= exchange_round_take(exchange, &deferred->link, deferred->received_at,
			&message->item[deferred->next_item++]);
	if (deferred->next_item < message->item_count)
		return false;
	message->item_count = 0;
	return true;
}

static void remove_first(struct exchange *exchange)
{
	struct deferred_message first;

	if (!queue_take(&exchange->backlog, &first, sizeof first))
		return;
	exchange->backlog_bytes -= sizeof first + blob_size(first.blob);
	exchange_wire_fini(&first.message);
	blob_drop(first.blob);
	if (queue_is_empty(&exchange->backlog))
		queue_fini(&exchange->backlog);
}

static void continue_first(struct exchange *exchange, size_t *budget, struct outbox *out)
{
	struct deferred_message *first = queue_first(&exchange->backlog, sizeof *first);

	ASSERT(first != NULL);
	struct exchange_session *session = number_table_get(&exchange->sessions, first->link.id);
	if (!verify_some(exchange, first, budget))
		return;
	if (session != NULL && session->state != SESSION_CLOSING) {
		enum error error = exchange_round_receive(exchange, session, &first->message, out);

		if (error != OK)
			exchange_session_close(exchange, session, error, out);
	}
	remove_first(exchange);
}

static bool must_defer(const struct exchange *exchange, const struct exchange_session *session,
	const struct exchange_message *message)
{
	bool is_large = message->kind == EXCHANGE_GIVE && message->item_count > EXCHANGE_VERIFY_BATCH;

	return !queue_is_empty(&exchange->backlog) || (is_large && session->taking && !exchange->options.guest);
}

enum error exchange_backlog_receive(struct exchange *exchange, struct exchange_session *session, struct blob *blob,
	struct outbox *out)
{
	struct deferred_message in = {.link = session->link, .received_at = exchange->now};
	enum error error = exchange_wire_decode(blob_bytes(blob), &in.message);
	size_t unlimited = SIZE_MAX;

	if (error != OK)
		return error;
	if (!must_defer(exchange, session, &in.message)) {
		error = exchange_round_receive(exchange, session, &in.message, out);
		exchange_wire_fini(&in.message);
		return error;
	}
	if (queue_is_empty(&exchange->backlog))
		exchange->backlog_at = exchange->now;
	in.blob = blob_keep(blob);
	*(struct deferred_message *)queue_put(&exchange->backlog, sizeof in) = in;
	exchange->backlog_bytes += sizeof in + blob_size(blob);
	while (exchange->backlog_bytes > EXCHANGE_BACKLOG_MAX)
		continue_first(exchange, &unlimited, out);
	return OK;
}

void exchange_backlog_tick(struct exchange *exchange, struct outbox *out)
{
	size_t budget = EXCHANGE_VERIFY_BATCH;

	if (exchange->backlog_at > exchange->now)
		return;
	exchange->backlog_at = exchange->now + 1;
	while (budget > 0 && !queue_is_empty(&exchange->backlog))
		continue_first(exchange, &budget, out);
}

void exchange_backlog_free(struct exchange *exchange)
{
	while (!queue_is_empty(&exchange->backlog))
		remove_first(exchange);
}
