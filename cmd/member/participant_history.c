/*
 * participant_history.c - see participant_history.h.
 */
#include "cmd/member/participant_history.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cmd/member/participant.h"
#include "cmd/options/history_text.h"

#define ARCHIVES_MAX 16   /* reported for one store */
#define LIST_EVERY 500    /* msec */

/* The faults of one store. The archives follow these. */
enum { FAULT_CONFLICT, FAULT_ARCHIVING, FAULT_FIRST_ARCHIVE };

/* text: follows the kind and name of the store; NULL withdraws the fault. */
static void set_fault(const struct participant *participant, size_t number, const char *text)
{
	char key[ID_TEXT_SIZE + 32], group[ID_TEXT_SIZE], line[ENTRY_NAME_MAX + 1];

	id_format(&participant->id, group);
	snprintf(key, sizeof key, "%s history %zu", group, number);
	if (text != NULL &&
		snprintf(line, sizeof line, "%s '%s' %s", participant->options.kind, participant->options.name, text) < 0)
		return;
	node_set_trouble(runtime_node(participant->session->runtime), key, text != NULL ? line : NULL);
}

/* ---- archives ---- */

static void list_archives(struct participant *participant, msec now)
{
	struct participant_history *history = &participant->history;
	struct archive_name name[ARCHIVES_MAX];
	size_t count = archive_file_list(participant->options.data, &participant->id, name, ARCHIVES_MAX);
	char text[ARCHIVE_NAME_SIZE + ENTRY_NAME_MAX];

	for (size_t i = 0; i < count; i++) {
		snprintf(text, sizeof text, "has an archive: %.*s in '%.200s'", ARCHIVE_NAME_SIZE, name[i].text,
			participant->options.data);
		set_fault(participant, FAULT_FIRST_ARCHIVE + i, text);
	}
	for (size_t i = count; i < history->archives; i++)
		set_fault(participant, FAULT_FIRST_ARCHIVE + i, NULL);
	history->archives = count;
	history->list_at = now + LIST_EVERY;
}

static void report_failure(struct participant *participant, int error)
{
	const struct participant_options *options = &participant->options;
	char text[ENTRY_NAME_MAX];

	if (error == participant->history.archive_error)
		return;
	report("archive", NULL,
		"cannot archive %s '%s' in '%s': %s; nothing was erased, and this member retries until it succeeds",
		options->kind, options->name, options->data, strerror(error));
	snprintf(text, sizeof text, "cannot be archived: %s in '%.160s'", strerror(error), options->data);
	set_fault(participant, FAULT_ARCHIVING, text);
}

static void write_archive(struct participant *participant, msec now)
{
	struct participant_history *history = &participant->history;
	struct archive_name name;
	int error;

	if (!group_is_archiving(participant->group))
		return; /* a repeated request that was already queued */
	error = archive_file_write(participant->options.data, participant->group, &name);
	if (error != 0)
		report_failure(participant, error);
	history->archive_error = error;
	if (error != 0)
		return;
	history->written = name;
	set_fault(participant, FAULT_ARCHIVING, NULL);
	list_archives(participant, now);
	group_archived(participant->group, now);
	runtime_again(participant->session->runtime);
}

static void log_dissolved(const struct participant *participant, const struct group_fact *fact)
{
	const struct participant_options *options = &participant->options;
	const char *archive = participant->history.written.text;

	if (archive[0] != '\0')
		warn("two histories of %s '%s' met: ours lost, and its %" PRIu64 " commands are archived in '%s/%s'",
			options->kind, options->name, fact->position, options->data, archive);
	else if (fact->position > 0)
		warn("two histories of %s '%s' met: ours lost, and its %" PRIu64 " commands are gone%s", options->kind,
			options->name, fact->position, options->data ? "" : " (in memory only)");
}

static void log_diverged(const struct participant *participant)
{
	const struct participant_options *options = &participant->options;
	const char *archive = participant->history.written.text;

	if (archive[0] != '\0')
		warn("this member's copy of %s '%s' differs from the other members': it is archived in '%s/%s' and "
		     "fetched again",
			options->kind, options->name, options->data, archive);
	else
		warn("this member's copy of %s '%s' differs from the other members': it is fetched again", options->kind,
			options->name);
}

/* ---- conflicts ---- */

static void report_conflict(struct participant *participant)
{
	const struct participant_options *options = &participant->options;
	struct profile history[GROUP_HISTORIES_MAX];
	size_t count = group_histories(participant->group, history);
	char ours[HISTORY_TEXT_SIZE], other[HISTORY_TEXT_SIZE], id[ID_SHORT_SIZE];

	if (count == 1 && participant->history.has_conflict)
		warn("%s '%s' no longer sees a conflicting history", options->kind, options->name);
	participant->history.has_conflict = count > 1;
	history_text(&history[0], ours);
	for (size_t i = 1; i < count; i++) {
		history_text(&history[i], other);
		report("conflict", NULL,
			"%s '%s' has conflicting histories, and both keep their data: this member's (%s) and another (%s); "
			"end the conflict with: mosaik-%s resolve %s --discard HISTORY",
			options->kind, options->name, ours, other, options->kind, options->name);
	}
	id_format_short(&history[0].lineage, id);
	snprintf(ours, sizeof ours, "has conflicting histories; this member is in %s", id);
	set_fault(participant, FAULT_CONFLICT, count > 1 ? ours : NULL);
}

static void warn_if_peers_are_silent(const struct participant *participant)
{
	size_t named = participant->session->common->peers.count;
	size_t answered = node_bootstraps_reached(runtime_node(participant->session->runtime));

	if (answered < named && !participant->options.is_lock_group)
		warn("bootstrapped a new, empty %s '%s' although %zu of %zu named peers did not answer; if they have this %s, "
		     "writes here cause a conflict%s",
			participant->options.kind, participant->options.name, named - answered, named,
			participant->options.kind, participant->options.expect > 1 ? "" : " (--expect N prevents that)");
}

static void warn_excluded(const struct participant *participant, const struct id *peer)
{
	char member[ID_SHORT_SIZE];

	id_format_short(peer, member);
	warn("member %s of %s '%s' runs an older version that cannot apply the log; it receives no data until it is upgraded",
		member, participant->options.kind, participant->options.name);
}

void participant_history_open(struct participant *participant, msec now)
{
	if (participant->options.data)
		list_archives(participant, now);
}

void participant_history_fact(struct participant *participant, msec now, const struct group_fact *fact)
{
	if (fact->kind == GROUP_ARCHIVE && participant->group)
		write_archive(participant, now);
	else if (fact->kind == GROUP_CONFLICT && participant->group)
		report_conflict(participant);
	else if (fact->kind == GROUP_SPLIT)
		warn("%s '%s' has two histories: selecting the one to keep", participant->options.kind,
			participant->options.name);
	else if (fact->kind == GROUP_DISSOLVED)
		log_dissolved(participant, fact);
	else if (fact->kind == GROUP_DIVERGED)
		log_diverged(participant);
	else if (fact->kind == GROUP_BOOTSTRAPPED)
		warn_if_peers_are_silent(participant);
	else if (fact->kind == GROUP_EXCLUDED)
		warn_excluded(participant, &fact->peer);
	if (fact->kind == GROUP_DISSOLVED || fact->kind == GROUP_DIVERGED)
		participant->history.written.text[0] = '\0';
}

void participant_history_turn(struct participant *participant, msec now)
{
	if (participant->group && participant->history.archives > 0 && now >= participant->history.list_at)
		list_archives(participant, now);
}

void participant_history_close(struct participant *participant)
{
	for (size_t i = 0; i < FAULT_FIRST_ARCHIVE + participant->history.archives; i++)
		set_fault(participant, i, NULL);
	participant->history = (struct participant_history){.archives = 0};
}
