/*
 * participant_faults.c - see participant_faults.h.
 */
#include "program/host/participant_faults.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "program/host/participant.h"
#include "program/options/setting_text.h"
#include "program/options/group_name.h"
#include "program/options/history_text.h"
#include "consensus/member/group_admission.h"
#include "consensus/member/group_annex.h"
#include "consensus/member/group_role.h"
#include "consensus/member/group_settings.h"
#include "disk/raftlog/store.h"
#include "node/store_schedule.h"
#include "mesh/discovery/group_name.h"

#define ARCHIVES_MAX 16   /* reported for one store */
#define LIST_EVERY 500    /* msec */
#define MEASURE_EVERY 2000 /* msec */
#define IDLE_AFTER 10000 /* msec without a change of the log */
#define IDLE_SIZE_EVERY 30000 /* msec */

/* The faults about the histories of one store. The archives follow these. */
enum { FAULT_CONFLICT, FAULT_ARCHIVING, FAULT_FIRST_ARCHIVE };

static void set_fault(const struct participant *participant, const char *about, enum fault_code code, const char *text)
{
	node_set_fault(runtime_node(participant->session->runtime), about,
		(struct node_fault){code, participant->options.kind, participant->options.name, text});
}

void participant_faults_set(const struct participant *participant, const char *topic, const char *text)
{
	participant_faults_set_coded(participant, topic, FAULT_OTHER, text);
}

void participant_faults_set_coded(const struct participant *participant, const char *topic, enum fault_code code,
	const char *text)
{
	char key[ID_TEXT_SIZE + 32], group[ID_TEXT_SIZE], line[ENTRY_NAME_MAX + 1];

	id_format(&participant->id, group);
	snprintf(key, sizeof key, "%s %s", group, topic);
	if (text != NULL &&
		snprintf(line, sizeof line, "%s %s", GROUP_LABEL(participant->options.kind, participant->options.name), text) <
			0)
		return;
	set_fault(participant, key, code, text != NULL ? line : NULL);
}

void participant_faults_append_edit(const struct participant *participant, const struct store_settings *edit,
	char text[ENTRY_NAME_MAX])
{
	const char *kind = participant->options.kind, *name = participant->options.name, *key = participant->options.key_path;
	const size_t size = strlen(text), used = strlen(kind) + strlen(name) + sizeof " '' " + size;
	/* A fault stays, and a namesake may appear meanwhile, so the command always has the id. */
	struct edited_store store = {kind, name, &participant->id, key,
		store_settings_has(edit, SETTING_KEEP) &&
			stream_retention_drops_limit(edit->keep, group_settings_info(participant->group).settings.keep)};
	char command[ADVICE_SIZE];

	if (used + strlen(setting_text_edit_command_of(&store, edit, command)) > ENTRY_NAME_MAX && key)
		store.key_path = "FILE";
	if (used + strlen(setting_text_edit_command_of(&store, edit, command)) > ENTRY_NAME_MAX)
		store.name = "NAME";
	setting_text_edit_command_of(&store, edit, command);
	snprintf(text + size, ENTRY_NAME_MAX - size, "%.*s", (int)(ENTRY_NAME_MAX - size - 1), command);
}

static void set_history_fault(const struct participant *participant, size_t number, const char *text)
{
	char topic[30];

	snprintf(topic, sizeof topic, "history %zu", number);
	participant_faults_set_coded(participant, topic, number >= FAULT_FIRST_ARCHIVE ? FAULT_ARCHIVE : FAULT_OTHER, text);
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
		set_history_fault(participant, FAULT_FIRST_ARCHIVE + i, text);
	}
	for (size_t i = count; i < history->archives; i++)
		set_history_fault(participant, FAULT_FIRST_ARCHIVE + i, NULL);
	history->archives = count;
	history->list_at = now + LIST_EVERY;
}

static void report_failure(struct participant *participant, int error)
{
	const struct participant_options *options = &participant->options;
	char text[ENTRY_NAME_MAX];

	if (error == participant->history.archive_error)
		return;
	report("archive", NULL, "cannot archive %s in '%s': %s; nothing was erased, and this member retries until it succeeds",
		GROUP_LABEL(options->kind, options->name), options->data, strerror(error));
	snprintf(text, sizeof text, "cannot be archived: %s in '%.160s'", strerror(error), options->data);
	set_history_fault(participant, FAULT_ARCHIVING, text);
}

static void on_archived(void *self, int error, const struct archive_name *name)
{
	struct participant *participant = self;
	struct participant_history *history = &participant->history;
	msec now = runtime_now(participant->session->runtime);

	history->job = NULL;
	if (participant->session->leaving || !group_is_archiving(participant->group))
		return;
	runtime_again(participant->session->runtime);
	if (error != 0) {
		report_failure(participant, error);
		history->archive_error = error;
		group_archive_failed(participant->group, now);
		return;
	}
	history->archive_error = 0;
	history->written = *name;
	set_history_fault(participant, FAULT_ARCHIVING, NULL);
	list_archives(participant, now);
	group_archived(participant->group, now);
}

static void write_archive(struct participant *participant, msec now)
{
	struct participant_history *history = &participant->history;
	const struct archive_job_options options = {runtime_loop(participant->session->runtime), participant->options.data,
		participant->store, on_archived, participant};

	if (!group_is_archiving(participant->group) || history->job)
		return; /* a repeated request that was already queued */
	/* The archive of a stream is its journal, which program/host/stream_faults.c reports. */
	if (group_annex_exists(participant->group)) {
		on_archived(participant, 0, &(struct archive_name){""});
		return;
	}
	group_archive_begun(participant->group);
	history->job = archive_file_start(&options, participant->group);
	history->job_overdue_at = now + HEALTH_PATIENCE;
}

static void report_slow_archive(struct participant *participant)
{
	char text[ENTRY_NAME_MAX];

	snprintf(text, sizeof text, "has not been archived in %d s: check the disk of '%.160s'", HEALTH_PATIENCE / 1000,
		participant->options.data);
	warn("%s %s", GROUP_LABEL(participant->options.kind, participant->options.name), text);
	set_history_fault(participant, FAULT_ARCHIVING, text);
	participant->history.job_overdue_at = MSEC_NEVER;
	participant->history.archive_error = 0; /* a failure replaces this fault */
}

static void log_dissolved(const struct participant *participant, const struct group_fact *fact)
{
	const struct participant_options *options = &participant->options;
	const char *archive = participant->history.written.text;

	if (archive[0] != '\0')
		warn("two histories of %s met: ours lost, and its %" PRIu64 " command%s archived in '%s/%s'",
			GROUP_LABEL(options->kind, options->name), fact->position, fact->position == 1 ? " is" : "s are",
			options->data, archive);
	else if (participant->group && group_annex_exists(participant->group))
		warn("two histories of %s met: ours lost", GROUP_LABEL(options->kind, options->name));
	else if (fact->position > 0)
		warn("two histories of %s met: ours lost, and its %" PRIu64 " commands are gone%s",
			GROUP_LABEL(options->kind, options->name), fact->position, options->data ? "" : " (in memory only)");
}

static void log_diverged(const struct participant *participant)
{
	const struct participant_options *options = &participant->options;
	const char *archive = participant->history.written.text;

	if (archive[0] != '\0')
		warn("this member's copy of %s differs from the other members': it is archived in '%s/%s' and "
		     "fetched again",
			GROUP_LABEL(options->kind, options->name), options->data, archive);
	else
		warn("this member's copy of %s differs from the other members': it is fetched again",
			GROUP_LABEL(options->kind, options->name));
}

/* ---- conflicts ---- */

static void report_conflict(struct participant *participant)
{
	const struct participant_options *options = &participant->options;
	struct profile history[GROUP_HISTORIES_MAX];
	size_t count = group_histories(participant->group, history);
	char ours[HISTORY_TEXT_SIZE], other[HISTORY_TEXT_SIZE], id[ID_SHORT_SIZE];

	if (count == 1 && participant->history.has_conflict)
		warn("%s no longer sees a conflicting history", GROUP_LABEL(options->kind, options->name));
	participant->history.has_conflict = count > 1;
	history_text(&history[0], ours);
	bool is_registry = strcmp(options->kind, REGISTRY_KIND) == 0;

	for (size_t i = 1; i < count; i++) {
		history_text(&history[i], other);
		report("conflict", NULL,
			"%s has conflicting histories, and both keep their data: this member's (%s) and another (%s); "
			"end the conflict with: mosaik-%s resolve %s --discard HISTORY",
			GROUP_LABEL(options->kind, options->name), ours, other, is_registry ? "group" : options->kind,
			is_registry ? "--pool" : options->name);
	}
	id_format_short(&history[0].lineage, id);
	snprintf(ours, sizeof ours, "has conflicting histories; this member is in %s", id);
	set_history_fault(participant, FAULT_CONFLICT, count > 1 ? ours : NULL);
}

static void report_contradiction(const struct participant *participant, const struct group_fact *fact)
{
	char id[ID_SHORT_SIZE];

	id_format_short(&fact->lineage, id);
	report("conflict", NULL,
		"the leader of %s lacks writes that this member has committed, probably because a voter was restored from "
		"an old copy; this member has left that leader, and keeps its data as history %s",
		GROUP_LABEL(participant->options.kind, participant->options.name), id);
}

static void warn_if_peers_are_silent(const struct participant *participant)
{
	size_t named = participant->session->common->peers.count;
	size_t answered = node_bootstraps_reached(runtime_node(participant->session->runtime));

	if (answered < named && !group_name_is_internal(participant->listed) && participant_generation(participant) == 0)
		warn("bootstrapped a new, empty %s although %zu of %zu named peers did not answer; if they have this %s, "
		     "writes here cause a conflict%s",
			GROUP_LABEL(participant->options.kind, participant->options.name), named - answered, named,
			participant->options.kind,
			participant->options.expect == 1 ? " (omit --expect 1 to wait for them)" : "");
}

static void warn_excluded(const struct participant *participant, const struct id *peer)
{
	char member[ID_SHORT_SIZE];

	id_format_short(peer, member);
	warn("member %s of %s runs an older version that cannot apply the log; it receives no data until it is upgraded",
		member, GROUP_LABEL(participant->options.kind, participant->options.name));
}

/* ---- the disk ---- */

static void report_disk(const struct participant *participant, enum member_condition fault)
{
	const char *kind = participant->options.kind, *name = participant->options.name, *data = participant->options.data;

	if (fault == CONDITION_DISK_FULL) {
		warn("%s cannot write: the disk of '%s' is full: waiting for free space", GROUP_LABEL(kind, name), data);
		participant_faults_set_coded(participant, "disk", FAULT_DISK,
			"cannot write: its disk is full. Free some space");
	} else if (fault == CONDITION_DISK_STALLED && group_disk(participant->group)->is_missing) {
		warn("the files of %s in '%s' were removed or replaced: the next write will fail", GROUP_LABEL(kind, name),
			data);
		participant_faults_set(participant, "disk", "has lost its files, which were removed or replaced");
	} else if (fault == CONDITION_DISK_STALLED) {
		warn("%s cannot write: a write to '%s' has not finished in %d s: check the disk", GROUP_LABEL(kind, name), data,
			HEALTH_PATIENCE / 1000);
		participant_faults_set_coded(participant, "disk", FAULT_DISK,
			"cannot write: its disk does not respond. Check the disk");
	} else {
		warn("%s can write: the disk of '%s' %s again", GROUP_LABEL(kind, name), data,
			participant->told_disk == CONDITION_DISK_FULL ? "has free space" : "responds");
		participant_faults_set(participant, "disk", NULL);
	}
}

static void set_io_fault(const struct session *session, const char *listed, const char *text)
{
	char about[ENTRY_NAME_MAX + 16];

	snprintf(about, sizeof about, "I/O %s", listed);
	node_set_trouble(runtime_node(session->runtime), about, text);
}

void participant_faults_set_io_error(const struct participant *participant, int error)
{
	char text[ENTRY_NAME_MAX + 1];

	if (error == EMFILE || error == ENFILE)
		snprintf(text, sizeof text, "%.120s cannot open its files: %s. Raise %s",
			GROUP_LABEL(participant->options.kind, participant->options.name), strerror(error),
			error == EMFILE ? "ulimit -n, or LimitNOFILE= of the service" : "fs.file-max");
	else if (error == EIO || error == EROFS || error == EUCLEAN || error == EFBIG)
		snprintf(text, sizeof text, "%.120s cannot use its disk: %s. %s",
			GROUP_LABEL(participant->options.kind, participant->options.name), strerror(error),
			error == EFBIG ? "Raise the limit on file sizes (ulimit -f)" : "Check the disk");
	else
		return;
	set_io_fault(participant->session, participant->listed, text);
}

void participant_faults_clear_io_error(const struct session *session, const char *listed)
{
	set_io_fault(session, listed, NULL);
}

void participant_faults_update_members(struct participant *participant)
{
	struct group_member second;

	store_set_replicated(participant->store, group_member_at(participant->group, 1, &second));
}

static void measure_disk(struct participant *participant, msec now, struct group_disk *disk)
{
	struct participant_size *size = &participant->size;
	struct group_status status;

	group_status_unhashed(participant->group, &status);
	if (status.log_first != size->log_first || status.log_last != size->log_last || !disk->is_measured)
		*size = (struct participant_size){.log_first = status.log_first,
			.log_last = status.log_last,
			.changed_at = now};
	bool needs_size = now >= size->measure_at;

	disk->is_measured = store_measure(participant->store, needs_size ? &size->bytes : NULL, &disk->free);
	disk->used = size->bytes + participant->annex_bytes;
	if (disk->is_measured)
		participant->session->memory.disk.free = disk->free;
	if (needs_size && now - size->changed_at >= IDLE_AFTER)
		size->measure_at = now + IDLE_SIZE_EVERY;
}

static void check_disk(struct participant *participant, msec now)
{
	struct group_disk disk;
	enum member_condition fault;
	bool is_full, is_stalled;

	if (participant->store == NULL || participant->group == NULL)
		return;
	disk = *group_disk(participant->group);
	is_full = store_is_full(participant->store);
	/* Measuring a stalled disk could block the event loop. */
	is_stalled = participant->told_disk == CONDITION_DISK_STALLED && !disk.is_missing;
	if (is_full != disk.is_full || (now >= participant->measure_at && !is_stalled)) {
		participant_faults_update_members(participant);
		disk.is_full = is_full;
		/* The replica keeps running until a write fails, because its memory may hold the last copy. */
		disk.is_missing = store_is_missing(participant->store);
		measure_disk(participant, now, &disk);
		participant->measure_at = store_schedule_next_poll(now + MEASURE_EVERY - STORE_POLL_EVERY);
		group_set_disk(participant->group, &disk);
	}
	fault = group_own_condition(participant->group);
	if (!condition_is_disk_fault(fault))
		fault = CONDITION_OK;
	/* Writes that waited for free space are overdue until they have finished. */
	if (fault == participant->told_disk || (fault == CONDITION_DISK_STALLED && participant->told_disk != CONDITION_OK))
		return;
	report_disk(participant, fault);
	participant->told_disk = fault;
}

void participant_faults_measure(struct participant *participant)
{
	struct group_disk disk = *group_disk(participant->group);

	disk.is_measured = store_measure(participant->store, &disk.used, &disk.free);
	if (disk.is_measured)
		participant->session->memory.disk.free = disk.free;
	group_set_disk(participant->group, &disk);
}

/* ---- tickets ---- */

static const struct admission *admission_of(const struct participant *participant)
{
	if (!participant->group || !participant->options.policy)
		return NULL;
	return node_group_admission(runtime_node(participant->session->runtime), &participant->id);
}

bool participant_faults_lacks_ticket(const struct participant *participant)
{
	const struct admission *own = admission_of(participant);

	return own && own->state != ADMISSION_GRANTED;
}

/* text NULL: there is no fault. */
static void set_ticket_fault(struct participant *participant, const char *text)
{
	char about[ENTRY_NAME_MAX + 16];

	snprintf(about, sizeof about, "ticket %s", participant->listed);
	set_fault(participant, about, FAULT_NO_TICKET, text);
	participant->is_ticket_refused = text != NULL;
}

/* text NULL: there is no such fault. */
static void set_peer_fault(const struct participant *participant, const char *topic, const char *text)
{
	char about[ENTRY_NAME_MAX + 16];

	snprintf(about, sizeof about, "%s %s", topic, participant->listed);
	set_fault(participant, about, FAULT_OTHER, text);
	if (text)
		warn("%s", text);
}

static void report_refused_peers(struct participant *participant, bool is_granted)
{
	const struct id_table *refused = group_refused(participant->group);
	size_t count = is_granted ? refused->count : 0;
	char text[2 * ENTRY_NAME_MAX], peer[ID_SHORT_SIZE];

	if (count == participant->refused_peers)
		return;
	participant->refused_peers = count;
	if (count > 0) {
		id_format_short(&refused->slot[0].key, peer);
		snprintf(text, sizeof text, "%s refuses the ticket of node %s%s; check the tickets and the key lists",
			GROUP_LABEL(participant->options.kind, participant->options.name), peer,
			count > 1 ? " and others" : "");
	}
	set_peer_fault(participant, "refused", count > 0 ? text : NULL);
}

static void report_obstacles(struct participant *participant, bool is_granted)
{
	msec now = runtime_now(participant->session->runtime);
	size_t count = is_granted ? group_bootstrap_obstacles(participant->group, now) : 0;
	char text[2 * ENTRY_NAME_MAX];

	if (count == participant->obstacles)
		return;
	participant->obstacles = count;
	snprintf(text, sizeof text,
		"%s is not bootstrapped: %zu of its members may have data, but are refused or do not admit this node",
		GROUP_LABEL(participant->options.kind, participant->options.name), count);
	set_peer_fault(participant, "bootstrap", count > 0 ? text : NULL);
}

static void check_tickets(struct participant *participant)
{
	const struct participant_options *options = &participant->options;
	const struct admission *own = admission_of(participant);
	char words[POLICY_WORDS_SIZE], fault[2 * ENTRY_NAME_MAX];

	if (!own || own->state == ADMISSION_PENDING)
		return;
	report_refused_peers(participant, own->state == ADMISSION_GRANTED);
	report_obstacles(participant, own->state == ADMISSION_GRANTED);
	if (own->state == ADMISSION_GRANTED && participant->is_ticket_refused) {
		warn("%s is served again: this node has a valid ticket", GROUP_LABEL(options->kind, options->name));
		set_ticket_fault(participant, NULL);
	}
	if (own->state == ADMISSION_GRANTED || (participant->is_ticket_refused && participant->ticket_fault == own->fault))
		return;
	admission_words(own, options->policy, "this node's", words);
	report("ticket-refused", NULL, "%s is not served until this node has a valid ticket (--ticket): %s",
		GROUP_LABEL(options->kind, options->name), words);
	snprintf(fault, sizeof fault, "%s is not served: this node's ticket %s", GROUP_LABEL(options->kind, options->name),
		jwt_fault_text(own->fault));
	set_ticket_fault(participant, fault);
	participant->ticket_fault = own->fault;
}

/* ---- all faults ---- */

void participant_faults_find_archives(struct participant *participant, msec now)
{
	if (participant->options.data)
		list_archives(participant, now);
}

void participant_faults_fact(struct participant *participant, msec now, const struct group_fact *fact)
{
	if (fact->kind == GROUP_ARCHIVE && participant->group)
		write_archive(participant, now);
	else if (fact->kind == GROUP_CONFLICT && fact->reason != OK)
		report_contradiction(participant, fact);
	else if (fact->kind == GROUP_CONFLICT && participant->group)
		report_conflict(participant);
	else if (fact->kind == GROUP_SPLIT)
		warn("%s has two histories: selecting the one to keep",
			GROUP_LABEL(participant->options.kind, participant->options.name));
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

void participant_faults_turn(struct participant *participant, msec now)
{
	check_disk(participant, now);
	if (participant->group && participant->history.archives > 0 && now >= participant->history.list_at)
		list_archives(participant, now);
	if (participant->history.job && now >= participant->history.job_overdue_at)
		report_slow_archive(participant);
	check_tickets(participant);
}

void participant_faults_close(struct participant *participant)
{
	participant_faults_set(participant, "quarantine", NULL);
	if (participant->told_disk != CONDITION_OK)
		participant_faults_set(participant, "disk", NULL);
	if (participant->is_ticket_refused)
		set_ticket_fault(participant, NULL);
	if (participant->refused_peers > 0)
		set_peer_fault(participant, "refused", NULL);
	if (participant->obstacles > 0)
		set_peer_fault(participant, "bootstrap", NULL);
	participant->refused_peers = participant->obstacles = 0;
	for (size_t i = 0; i < FAULT_FIRST_ARCHIVE + participant->history.archives; i++)
		set_history_fault(participant, i, NULL);
	archive_file_abandon(participant->history.job);
	participant->history = (struct participant_history){.archives = 0};
}
