/* stream_faults.c - see stream_faults.h. */
#include "program/host/stream_faults.h"

#include <inttypes.h>
#include <stdio.h>

#include "program/options/notice.h"
#include "consensus/member/group_annex.h"
#include "consensus/member/group_settings.h"
#include "consensus/state/store_limits.h"
#include "disk/raftlog/store_directory.h"

#define LIST_EVERY 1000 /* msec */
#define STRANDED_AFTER 3000 /* msec; a starting replica has usually found the others by then */
#define LOG_PACING_EVERY 60000 /* msec */

static void raise_fault(const struct stream_faults *faults, const char *topic, const char *text)
{
	warn("stream '%s' %s", faults->participant->options.name, text);
	participant_faults_set(faults->participant, topic, text);
}

static void end_fault(const struct stream_faults *faults, const char *topic, const char *text)
{
	warn("stream '%s' %s", faults->participant->options.name, text);
	participant_faults_set(faults->participant, topic, NULL);
}

static void report_loss(const struct stream_faults *faults, const struct stream_replica_status *status)
{
	char text[ENTRY_NAME_MAX];

	if (status->logged.first < status->logged.end)
		snprintf(text, sizeof text,
			"cannot read offsets %" PRIu64 " to %" PRIu64 " from any journal. Restart this replica now: "
			"until its next snapshot, its Raft log can restore them from offset %" PRIu64,
			status->lost.first, status->lost.end - 1, status->logged.first);
	else
		snprintf(text, sizeof text,
			"has lost offsets %" PRIu64 " to %" PRIu64
			" on every voter. Restart each, as its log may restore them. If consumers still stop there, "
			"'mosaik-stream trim' to offset %" PRIu64,
			status->lost.first, status->lost.end - 1, status->lost.end);
	raise_fault(faults, "damage", text);
}

static void report_damage(const struct stream_faults *faults, const struct stream_replica_status *status)
{
	const struct stream_replica_status *before = &faults->status;

	if (status->rewritten.first != before->rewritten.first || status->rewritten.end != before->rewritten.end)
		warn("stream '%s' has a damaged record at offset %" PRIu64 ", and replaces its copy up to offset %" PRIu64
		     " with the group's. Check the disk",
			faults->participant->options.name, status->rewritten.first, status->rewritten.end - 1);
	if (status->lost.first < status->lost.end) {
		if (status->lost.first != before->lost.first || status->lost.end != before->lost.end ||
			status->logged.end != before->logged.end)
			report_loss(faults, status);
	} else if (status->damaged > 0 && (before->damaged == 0 || before->lost.first < before->lost.end)) {
		raise_fault(faults, "damage", "has damaged records, which it fetches from other replicas. Check the disk");
	} else if (status->damaged == 0 && before->damaged > 0) {
		end_fault(faults, "damage", "no longer has damaged records");
	}
}

static void report_blocked_copy(const struct stream_faults *faults, uint64_t offset)
{
	char text[ENTRY_NAME_MAX];

	if (offset == faults->status.blocked_at)
		return;
	snprintf(text, sizeof text,
		"cannot copy offset %" PRIu64 " from any running replica. Start the missing voters, or declare them dead",
		offset);
	if (offset != UINT64_MAX)
		raise_fault(faults, "copy", text);
	else
		participant_faults_set(faults->participant, "copy", NULL);
}

/* Without this fault, such a replica looks like one of a stream that was never created. */
static void report_stranded(struct stream_faults *faults, msec now, bool is_stranded)
{
	if (!is_stranded) {
		if (faults->stranded_since == MSEC_NEVER)
			participant_faults_set(faults->participant, "stranded", NULL);
		faults->stranded_since = 0;
	} else if (faults->stranded_since == 0) {
		faults->stranded_since = now;
	} else if (now - STRANDED_AFTER >= faults->stranded_since) {
		raise_fault(faults, "stranded", "has an incomplete copy. Start a replica that has all records");
		faults->stranded_since = MSEC_NEVER;
	}
}

static void raise_full(const struct stream_faults *faults)
{
	const struct store_info info = group_settings_info(faults->participant->group);
	const struct store_settings edit = store_limits_halve_retention(&info, DISK_RESERVE_ROOM);
	char text[ENTRY_NAME_MAX];

	snprintf(text, sizeof text, "accepts no records: no quorum has %u MiB of free disk space. Free some%s",
		(unsigned)(DISK_RESERVE_ROOM / MIB), edit.named != 0 ? ", or delete its older half with " : "");
	if (edit.named != 0)
		participant_faults_append_edit(faults->participant, &edit, text);
	raise_fault(faults, "intake", text);
}

static void report_intake(struct stream_faults *faults, enum stream_intake intake)
{
	if (intake == faults->intake)
		return;
	if (intake == STREAM_IS_FULL)
		raise_full(faults);
	else if (intake == STREAM_IS_RESTORING)
		raise_fault(faults, "intake", "is closed until its restore ends. If that was interrupted, run it again");
	else if (intake == STREAM_IS_OPEN && faults->intake != STREAM_IS_STARTING)
		end_fault(faults, "intake", "accepts records again");
	else
		participant_faults_set(faults->participant, "intake", NULL);
	faults->intake = intake;
}

/* Publishers are not in the catalog, so the replica that they query reports for them. */
static void report_held_spools(struct stream_faults *faults, msec now, enum stream_intake intake)
{
	const struct state *state = group_state(faults->participant->group);
	bool is_new = stream_state_summary(state)->runs == 1 && intake != STREAM_IS_RESTORING;

	if (stream_state_take_held_spool(state) && is_new) {
		if (faults->hold_ends_at == 0)
			raise_fault(faults, "spools",
				"was replaced, so publishers hold their records back. "
				"Restore its backup, or run 'mosaik-stream release'");
		faults->hold_ends_at = now + STREAM_HOLD_EXPIRES;
	} else if (faults->hold_ends_at != 0 && (!is_new || now >= faults->hold_ends_at)) {
		participant_faults_set(faults->participant, "spools", NULL);
		faults->hold_ends_at = 0;
	}
}

/*
 * An archive appears with a new incarnation, or with an archived tail. The directory is then watched until the operator has
 * removed all of them.
 */
static void report_archives(struct stream_faults *faults, msec now, struct range tail)
{
	const struct participant *participant = faults->participant;
	uint64_t incarnation = group_annex_view(participant->group).self.incarnation;
	char stem[ID_TEXT_SIZE], path[STORE_PATH_MAX], text[ENTRY_NAME_MAX];
	bool is_new_tail = tail.first != faults->status.archived.first || tail.end != faults->status.archived.end;

	if (!is_new_tail && incarnation == faults->incarnation && now < faults->list_archives_at)
		return;
	store_directory_stem(REPLICA_ARCHIVE_STEM, &participant->id, stem);
	bool exists = store_directory_find_aside(participant->options.data, stem, path);

	if (exists && is_new_tail)
		warn("stream '%s' no longer has the records that this replica stored at offsets %" PRIu64 " to %" PRIu64
		     "; 'mosaik-stream dump --archive %s' prints the undamaged ones",
			participant->options.name, tail.first, tail.end - 1, path);
	if (exists)
		snprintf(text, sizeof text, "has archived the records of an earlier copy in '%.160s'", path);
	if (exists && incarnation != faults->incarnation)
		warn("stream '%s' %s", participant->options.name, text);
	participant_faults_set_coded(participant, "records", FAULT_ARCHIVE, exists ? text : NULL);
	faults->incarnation = incarnation;
	faults->list_archives_at = exists ? now + LIST_EVERY : MSEC_NEVER;
}

void stream_faults_turn(struct stream_faults *faults, msec now, const struct stream_replica *replica, bool is_current)
{
	struct stream_replica_status status = stream_replica_status(replica);
	const char *name = faults->participant->options.name;

	report_damage(faults, &status);
	report_blocked_copy(faults, status.blocked_at);
	report_stranded(faults, now, status.is_stranded);
	if (is_current || status.intake != STREAM_IS_RESTORING)
		report_intake(faults, status.intake);
	if (replica_journal_holds_log(faults->files))
		status.archived = faults->status.archived; /* an archive may not exist yet */
	else
		report_archives(faults, now, status.archived);
	report_held_spools(faults, now, status.intake);
	bool is_copying = status.to_copy > 0 ||
		(faults->is_copying && group_annex_view(faults->participant->group).needs_snapshot);

	if (is_copying && !faults->is_copying)
		notice("stream '%s' copies %" PRIu64 " records from other replicas", name, status.to_copy);
	if (!is_copying && faults->is_copying)
		notice("stream '%s' has finished copying", name);
	if (status.ignored_step > 0 && faults->status.ignored_step == 0)
		warn("stream '%s': the clock jumped forward by %" PRId64
		     " s, more than the retention time; expiry ignores that for one hour",
			name, status.ignored_step / 1000);
	if (status.slows_publishers && now >= faults->log_pacing_at) {
		notice("stream '%s' slows its publishers until a replica has caught up", name);
		faults->log_pacing_at = now + LOG_PACING_EVERY;
	}
	faults->status = status;
	faults->is_copying = is_copying;
}

void stream_faults_clear(const struct stream_faults *faults)
{
	participant_faults_set(faults->participant, "copy", NULL);
	participant_faults_set(faults->participant, "damage", NULL);
	participant_faults_set(faults->participant, "intake", NULL);
	participant_faults_set(faults->participant, "keep", NULL);
	participant_faults_set(faults->participant, "records", NULL);
	participant_faults_set(faults->participant, "spools", NULL);
	participant_faults_set(faults->participant, "stranded", NULL);
}
