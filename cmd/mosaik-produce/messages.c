/* messages.c - see messages.h. */
#include "cmd/mosaik-produce/messages.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "program/options/exit.h"
#include "program/options/rules.h"
#include "io/runtime/runtime.h"

#define GROUP_TEXT_SIZE (ENTRY_NAME_MAX + 1)
#define HINT_SIZE 512

static const char *name_of(const struct group_backlog *group, char out[GROUP_TEXT_SIZE])
{
	if (group->label)
		return group->label;
	id_format(&group->name, out);
	return out;
}

static const char *group_name(const struct streams_fact *fact, msec now, char out[GROUP_TEXT_SIZE])
{
	struct group_backlog group = {.crew = NULL};

	while (producer_next_backlog(fact->producer, now, &group))
		if (id_equal(&group.name, &fact->group))
			return name_of(&group, out);
	return name_of(&(struct group_backlog){.name = fact->group}, out);
}

static void warn_awaited(const char *peer, const struct streams_fact *fact)
{
	const char *why = fact->reason == ERROR_CANCELLED ? "stopped reading" : error_text(fact->reason);

	if (!id_is_zero(&fact->group))
		warn("consumer %s is gone: it %s; %" PRIu64 " records that it had not acknowledged return to its group", peer,
			why, fact->untaken);
	else if (fact->untaken > 0)
		warn("consumer %s is gone: it %s; %" PRIu64 " records are held for it or for the next consumer", peer, why,
			fact->untaken);
	else if (fact->reason != ERROR_READER_STOPPED)
		warn("consumer %s is gone: it %s", peer, why);
}

static const char *stall_cause(const struct messages *messages, const struct streams_fact *fact)
{
	return runtime_stream_is_silent(messages->runtime, &fact->peer) ? "unreachable" : "too slow";
}

static void warn_too_slow(const struct messages *messages, const char *peer, const struct streams_fact *fact)
{
	const char *result = "it missed records";

	if (!id_is_zero(&fact->group))
		result = "its records return to its group";
	else if (fact->has_lingered && messages->settings->linger == LINGER_UNSET)
		result = "it received everything, but acknowledged nothing within --max-stall; "
			 "raise --max-stall for slow commands or readers";
	else if (fact->has_lingered)
		result = "it received everything, but acknowledged nothing within --linger; "
			 "raise --linger for slow commands or readers";
	else if (settings_keep(messages->settings))
		result = "its unacknowledged records are delivered again if they are still retained";
	warn("consumer %s was %s and is disconnected: %s (10413)", peer, stall_cause(messages, fact), result);
}

static void warn_departure(const struct messages *messages, const struct streams_fact *fact)
{
	bool is_orderly = fact->reason == OK || fact->reason == ERROR_GRACEFUL || fact->reason == ERROR_CANCELLED ||
		fact->reason == ERROR_READER_STOPPED;
	char peer[ID_SHORT_SIZE], words[RULE_WORDS_SIZE];

	id_format_short(&fact->peer, peer);
	if (fact->missed > 0)
		warn("consumer %s missed %" PRIu64 " records: it was %s, or they were too large for it or unreadable", peer,
			fact->missed, stall_cause(messages, fact));
	if (fact->returns || fact->is_ours)
		return;
	if (fact->acknowledged && !fact->verified && fact->missed == 0) {
		warn("consumer %s did not receive exactly what was sent", peer);
	} else if (fact->reason == ERROR_TOO_SLOW) {
		warn_too_slow(messages, peer, fact);
	} else if (fact->reason == ERROR_NOT_ALLOWED) {
		rule_words(&fact->verdict, words);
		warn("consumer %s is no longer accepted, and is disconnected: %s (10403)", peer, words);
	} else if (fact->is_awaited) {
		warn_awaited(peer, fact);
	} else if (!is_orderly) {
		warn("consumer %s is gone: it %s; it left %" PRIu64 " records unacknowledged", peer, error_text(fact->reason),
			fact->untaken);
	}
}

static void warn_refusal(struct messages *messages, const struct streams_fact *fact)
{
	char peer[ID_SHORT_SIZE], words[RULE_WORDS_SIZE];

	id_format_short(&fact->peer, peer);
	if (fact->verdict.lacks)
		rule_words(&fact->verdict, words);
	else if (fact->lacks_space)
		snprintf(words, sizeof words, "the disk is too full to store a new consumer group, or over %d are absent",
			STREAM_NAMES_MAX);
	else if (fact->reason == ERROR_NO_CAPACITY)
		snprintf(words, sizeof words, "--max-consumers and --max-waiting are both reached");
	else
		snprintf(words, sizeof words,
			"its filter or --order-by differs from its group's, or --replies needs consumers with --reply");
	/* A refused consumer keeps retrying, so warn only once unless -v is given. */
	if (messages->refused++ == 0 || messages->settings->common.verbose > 0)
		warn("consumer %s is refused: %s (%" PRIu64 ")", peer, words, error_close_code(fact->reason));
}

static void warn_lost(const struct messages *messages, msec now, const struct streams_fact *fact)
{
	const char *hint = messages->settings->undelivered ? "" : "; --undelivered FILE keeps such records";
	char name[GROUP_TEXT_SIZE];

	if (messages->is_closing)
		return; /* messages_print_outcome prints the total */
	if (!id_is_zero(&fact->group))
		warn("consumer group '%s' has no member, so its %" PRIu64 " records are dropped%s", group_name(fact, now, name),
			fact->lost, hint);
	else
		warn("a consumer left %" PRIu64 " records that no other consumer acknowledged%s", fact->lost, hint);
}

static void warn_failed(const struct messages *messages, msec now, const struct streams_fact *fact)
{
	const char *plural = fact->attempts == 1 ? "" : "s";
	char name[GROUP_TEXT_SIZE];

	if (fact->kind != PRODUCER_GAVE_UP)
		warn("record %" PRIu64 " failed %" PRIu64 " time%s, and %s consumer group '%s' "
		     "until 'mosaik node retry' or 'mosaik node dismiss --all'",
			fact->sequence, fact->attempts, plural,
			fact->kind == PRODUCER_KEPT ? "is kept for" : "blocks its key in", group_name(fact, now, name));
	else if (messages->settings->undelivered && fact->attempts == 0)
		warn("record %" PRIu64 " is dead-lettered: it failed in an earlier run", fact->sequence);
	else
		warn("record %" PRIu64 " is %s: it failed %" PRIu64 " time%s%s", fact->sequence,
			messages->settings->undelivered ? "dead-lettered" : "dropped", fact->attempts, plural,
			messages->settings->undelivered ? "" : "; --undelivered FILE keeps such records");
}

static void inform_of_wait(const struct streams_fact *fact)
{
	char peer[ID_SHORT_SIZE];

	id_format_short(&fact->peer, peer);
	inform("waiting for consumer %s, which accepts no data; --max-stall limits this wait", peer);
}

void messages_on_fact(struct messages *messages, msec now, const struct streams_fact *fact)
{
	char name[GROUP_TEXT_SIZE];

	if (fact->kind == PRODUCER_UNSUBSCRIBED)
		warn_departure(messages, fact);
	else if (fact->kind == PRODUCER_REFUSED)
		warn_refusal(messages, fact);
	else if (fact->kind == PRODUCER_LOST)
		warn_lost(messages, now, fact);
	else if (fact->kind == PRODUCER_GAVE_UP || fact->kind == PRODUCER_BLOCKED || fact->kind == PRODUCER_KEPT)
		warn_failed(messages, now, fact);
	else if (fact->kind == PRODUCER_AWAITS_SLOW)
		inform_of_wait(fact);
	else if (fact->kind == PRODUCER_EXPIRED)
		warn("%" PRIu64 " records were deleted before consumer group '%s' received them", fact->missed,
			group_name(fact, now, name));
	else if (fact->kind == PRODUCER_EVICTED)
		warn("consumer group '%s' is deleted with a backlog of %" PRIu64 " records: more than %d groups are absent",
			group_name(fact, now, name), fact->untaken, STREAM_NAMES_MAX);
	else if (fact->kind == PRODUCER_BACKLOG_RELEASED)
		warn("a storage limit is reached: %" PRIu64 " records are no longer held for absent plain consumers",
			fact->untaken);
	else if (fact->kind == PRODUCER_FILTERED_RELEASED)
		warn("a storage limit is reached: up to %" PRIu64 " records that all consumers filtered out were deleted",
			fact->untaken);
	else if (fact->kind == PRODUCER_UNANSWERED)
		warn("%" PRIu64 " running consumers have not connected and may miss records; --min-consumers waits for them",
			fact->count);
}

void messages_on_journal(const struct journal_notice *notice)
{
	switch (notice->kind) {
	case JOURNAL_TAIL_CUT:
		warn("cut %" PRIu64 " bytes from the end of '%s': the last run did not finish writing them", notice->bytes,
			notice->file);
		break;
	case JOURNAL_POSITIONS_CUT:
		warn("cut %" PRIu64
		     " unreadable bytes from the end of '%s'; unless a crash left them, --file repeats some lines",
			notice->bytes, notice->file);
		break;
	case JOURNAL_DAMAGED:
		if (notice->error != 0)
			report("damaged",
				(const char *const[]){"to import it, make it readable and change its suffix to .records", NULL},
				"cannot read '%s': %s; it is quarantined with %" PRIu64 " records", notice->file,
				strerror(notice->error), notice->count);
		else if (notice->count == 0)
			report("damaged", NULL, "'%s' is damaged, but no record in it is known to be lost", notice->file);
		else if (notice->first == UINT64_MAX)
			report("damaged", NULL, "'%s' is damaged: %" PRIu64 " records cannot be imported", notice->file,
				notice->count);
		else
			report("damaged", NULL,
				"'%s' is damaged or incomplete: %" PRIu64 " records from offset %" PRIu64 " are skipped",
				notice->file, notice->count, notice->first);
		break;
	case JOURNAL_OFFSETS_LOST:
		report("damaged", NULL,
			"'%s' is damaged or missing: offsets and retention are lost, so all records "
			"are redelivered, and are retained until --keep is given",
			notice->file);
		break;
	case JOURNAL_CLOCK_JUMPED:
		warn("the clock jumped forward by %" PRIu64
		     " s, more than the retention time; expiry ignores that for one hour",
			notice->count / 1000);
		break;
	}
}

void messages_on_spool(void *self, struct spool_notice notice)
{
	struct messages *messages = self;
	const char *data = messages->settings->data;
	const char *hint = "; acknowledged records stay until the retention ends, so free space or lower --keep"
			   " (only whole segments are deleted; if none can be, start once with --keep none)";
	const struct group_backlog group = {.name = notice.group, .label = notice.label};
	char name[GROUP_TEXT_SIZE];

	if (notice.kind == SPOOL_NOTICE_FULL && !id_is_zero(&notice.group) && !messages->has_retention) {
		warn("the disk of '%s' is full: the input waits until there is room; consumer group '%s' holds the records "
		     "from offset %" PRIu64
		     " on, so start a member, retry or dismiss its failed records, or use --delete-group",
			data, name_of(&group, name), notice.offset);
	} else if (notice.kind == SPOOL_NOTICE_FULL) {
		warn("the disk of '%s' is full: the input waits until there is room%s", data,
			messages->has_retention ? hint : "");
	} else if (notice.kind == SPOOL_NOTICE_ABANDONED) {
		warn("'%s' stays full, because no consumer gets %" PRIu64 " older records; to free it, read "
		     "them with 'mosaik-consume --ack --from %" PRIu64 " --to %" PRIu64 "'",
			data, notice.records, notice.offset, notice.offset + notice.records);
	} else if (notice.kind == SPOOL_NOTICE_STALE_OFFSETS) {
		warn("the disk of '%s' is too full to store the offsets; the next run may redeliver records, "
		     "and may not know the newest consumer groups",
			data);
	} else if (notice.kind == SPOOL_NOTICE_FAILED) {
		messages->has_lost_files = notice.error == ENOENT;
		report("storage", NULL, "cannot read or write the files in '%s': %s", data, strerror(notice.error));
	} else if (notice.kind == SPOOL_NOTICE_UNKNOWN_GROUP) {
		id_format(&notice.group, name);
		warn("a command in the inbox is ignored: there is no consumer group %s", name);
	} else if (notice.kind == SPOOL_NOTICE_PAST_END) {
		warn("--rewind of consumer group '%s' is ignored: its offset is past the end", name_of(&group, name));
	} else if (notice.kind == SPOOL_NOTICE_SKIPPED) {
		warn("--rewind has skipped %" PRIu64 " unfinished records of consumer group '%s'", notice.records,
			name_of(&group, name));
	} else if (notice.kind == SPOOL_NOTICE_NOT_IMPORTED && !messages->is_inbox_quiet) {
		warn("records were enqueued after the input ended; they wait for the next start "
		     "(--follow imports them at once)");
		messages->is_inbox_quiet = true;
	}
}

void messages_report_no_consumer(const struct produce_settings *settings, const char *stream, size_t connected)
{
	char start[HINT_SIZE], words[OPTIONS_NETWORK_SIZE];

	options_network_words(&settings->common, words);
	snprintf(start, sizeof start, "to start one: mosaik-consume %s %s", words, stream);
	report("no-consumer", (const char *const[]){start, "--min-consumers 0 does not wait for consumers", NULL},
		"%zu of %" PRIu64 " consumers of stream '%s' on network '%s' connected within the wait (-w)", connected,
		settings->min_consumers, stream, settings->common.network_text);
}

void messages_warn_lingering(const struct producer *producer)
{
	struct stream_outcome outcome = producer_outcome(producer, (struct unwritten){.lost = 0});

	if (outcome.unprocessed > 0)
		warn("%" PRIu64
		     " records wait for a consumer (--linger); start a member of their group, or a new plain consumer",
			outcome.unprocessed);
}

/* ---- at the exit ---- */

static void warn_exempt(const struct messages *messages, msec now, const struct producer *producer,
	const struct stream_outcome *outcome)
{
	const char *data = messages->settings->data;
	uint64_t unsent = outcome->unprocessed - producer_outcome(producer, (struct unwritten){.lost = 0}).unprocessed;
	struct range abandoned = producer_abandoned(producer);
	struct group_backlog group = {.crew = NULL};
	char name[GROUP_TEXT_SIZE];

	if (data && outcome->unprocessed > 0 && abandoned.end > 0)
		warn("every consumer group started after offset %" PRIu64 ", which is unprocessed; --rewind moves one there",
			abandoned.first);
	while (settings_keep(messages->settings) && producer_next_backlog(producer, now, &group))
		if (group.records > 0 && !id_is_zero(&group.name))
			warn("consumer group '%s' has a backlog of %" PRIu64 " records%s", name_of(&group, name),
				group.records + unsent,
				data ? "; they stay until the group acknowledges them or is deleted" : "");
	if (outcome->held_for_absent > 0)
		warn("up to %" PRIu64 " records are held for an absent plain consumer, or the next one with its filter",
			outcome->held_for_absent);
	if (outcome->expired > 0)
		warn("retention deleted %" PRIu64 " records that no consumer had acknowledged", outcome->expired);
	if (outcome->left_by_choice > 0 && settings_keep(messages->settings))
		warn("a consumer stopped reading and left %" PRIu64 " records%s", outcome->left_by_choice,
			data ? "; they are retained for the next consumer" : "");
}

int messages_print_outcome(const struct messages *messages, msec now, const struct producer *producer,
	const struct stream_outcome *outcome, int status)
{
	bool lacks_consumer = outcome->verdict == VERDICT_NO_CONSUMER;
	bool is_unfinished = status != EXIT_YES || (lacks_consumer && outcome->is_only_unsent);
	const char *word = is_unfinished ? "unfinished" : lacks_consumer ? "no-consumer" : "missed";

	warn_exempt(messages, now, producer, outcome);
	if (outcome->missed_consumers > 0)
		report("missed", NULL, "%" PRIu64 " consumers missed records", outcome->missed_consumers);
	if (outcome->lost > 0)
		report(word,
			(const char *const[]){
				messages->settings->data ? NULL : "--data DIR --keep 1G --follow stores and serves them", NULL},
			"%" PRIu64 " records were lost; %s", outcome->lost,
			outcome->damaged == outcome->lost ? "their file is damaged"
							  : "they were not acknowledged, and are not stored");
	if (outcome->unprocessed > 0 && messages->has_lost_files)
		report(word, NULL, "%" PRIu64 " records are unprocessed; those in the missing files of '%s' are lost",
			outcome->unprocessed, messages->settings->data);
	else if (outcome->unprocessed > 0)
		report(word, NULL, "%" PRIu64 " records are unprocessed; the next run with --data %s delivers them",
			outcome->unprocessed, messages->settings->data);
	if (outcome->kept > 0)
		report("failed", NULL,
			"%" PRIu64 " records have failed, and are kept in '%s'; run the producer with --follow, "
			"and then 'mosaik node retry STREAM' or 'mosaik node dismiss STREAM --all'",
			outcome->kept, messages->settings->data);
	if (status != EXIT_YES)
		return status;
	if (lacks_consumer && outcome->lacks_acknowledgement)
		report(word, NULL, "no consumer was left to acknowledge the end");
	if (outcome->verdict == VERDICT_COMPLETE)
		return EXIT_YES;
	return lacks_consumer ? EXIT_UNAVAILABLE : EXIT_DATA;
}
