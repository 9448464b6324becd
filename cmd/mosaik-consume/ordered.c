/* ordered.c - see ordered.h. */
#include "cmd/mosaik-consume/ordered.h"

#include <inttypes.h>
#include <stdio.h>

#define TEXT_SIZE 1024

static void warn_second_producer(const struct consume *consume, struct consume_source *source)
{
	struct channel_stats channel;
	size_t running = 0;

	for (size_t n = 0; consumer_channel(source->consumer, n, &channel); n++)
		running += channel.state == CHANNEL_RUNNING;
	if (running > 1 && source->producers_max <= 1 && consume->settings.mode.order != ORDER_NONE)
		warn("stream '%s' has several producers, and only the records of each are ordered; "
		     "a replicated stream has one order",
			source->name);
	if (running > source->producers_max)
		source->producers_max = running;
}

bool ordered_on_fact(struct consume *consume, struct consume_source *source, const struct streams_fact *fact)
{
	bool is_replicated = !id_is_zero(&fact->replica);

	if (fact->kind == CONSUMER_SUBSCRIBED)
		warn_second_producer(consume, source);
	if (fact->kind != CONSUMER_LOST || fact->reason != ERROR_CONFLICT)
		return false;
	report("usage", NULL,
		"stream '%s' has this consumer group with another filter or order: give the same --prefix, --where, "
		"--ordered and --order-by, use another group, or run '%s'",
		source->name,
		is_replicated ? "mosaik stream delete-group STREAM GROUP"
			      : "mosaik produce --data DIR --delete-group GROUP STREAM");
	consume_finish(consume, EXIT_USAGE);
	return true;
}

void ordered_check_key(const struct consume *consume, const struct streams_fact *batch)
{
	const struct group_mode *mode = &consume->settings.mode;
	struct bytes rest = batch->records, record;

	if (consume->records == 0 && mode->order == ORDER_BY_KEY && records_next(&rest, &record) &&
		group_mode_key(mode, record) == group_mode_key(mode, bytes_of_text("")))
		warn("record %" PRIu64 " has no value for '%s' (--order-by); such records share one key", batch->sequence,
			mode->field);
}

/* Returns false if the group needs no operator. */
static bool describe(const struct consume *consume, const struct consume_source *source, char text[TEXT_SIZE])
{
	const char *group = consume->settings.as, *stream = source->name;
	const char *program = id_is_zero(&source->replicated) ? "node" : "stream";

	if (source->standing.progress == PROGRESS_PAUSED)
		(void)snprintf(text, TEXT_SIZE,
			"consumer group '%s' of stream '%s' has lost records, and is paused until 'mosaik %s dismiss'", group,
			stream, program);
	else if (source->standing.blocked > 0)
		(void)snprintf(text, TEXT_SIZE,
			"failed records block %" PRIu64 " key%s in consumer group '%s' of stream '%s'; "
			"'mosaik %s retry' runs them again, and 'mosaik %s dismiss --all' skips them",
			source->standing.blocked, source->standing.blocked == 1 ? "" : "s", group, stream, program, program);
	else
		return false;
	return true;
}

void ordered_turn(struct consume *consume)
{
	char text[TEXT_SIZE];

	for (size_t i = 0; i < consume->source_count && consume->settings.as != NULL; i++) {
		struct consume_source *source = &consume->source[i];
		struct group_standing before = source->standing, now = member_lease_standing(source->consumer);

		source->standing = now;
		if ((now.blocked > before.blocked || (now.progress == PROGRESS_PAUSED && before.progress != PROGRESS_PAUSED)) &&
			describe(consume, source, text))
			warn("%s", text);
	}
}

bool ordered_is_pending(const struct consume *consume)
{
	for (size_t i = 0; i < consume->source_count; i++)
		if (consume->source[i].standing.progress == PROGRESS_PENDING)
			return true;
	return false;
}

void ordered_warn_waiting(const struct consume *consume)
{
	for (size_t i = 0; i < consume->source_count; i++)
		if (member_lease_standing(consume->source[i].consumer).progress != PROGRESS_DRAINED)
			warn("stream '%s' may not be empty: records can wait for a retry, another member or --min-consumers",
				consume->source[i].name);
}

bool ordered_report_stuck(const struct consume *consume)
{
	char text[TEXT_SIZE];

	for (size_t i = 0; i < consume->source_count; i++) {
		if (describe(consume, &consume->source[i], text)) {
			report("blocked", NULL, "%s", text);
			return true;
		}
	}
	return false;
}
