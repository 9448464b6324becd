/*
 * participant_quarantine.c - see participant_quarantine.h.
 */
#include "program/host/participant_quarantine.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "program/host/participant.h"
#include "consensus/member/group_role.h"
#include "disk/raftlog/store_directory.h"
#include "mesh/discovery/group_name.h"

#define CHECK_EVERY 1000 /* msec */

static void report_fault(struct participant *participant, const char *path)
{
	struct group_role role = group_role(participant->group);
	bool has_joined = role.has_entries;
	const char *advice = id_is_zero(&role.lineage)
		? ", and no intact replica is up. To start empty, move that directory away"
		: ", and the intact replicas have no leader. Start more of them, or run recover on one";
	char text[ENTRY_NAME_MAX];

	participant->quarantine.phase = has_joined ? QUARANTINE_JOINED : QUARANTINE_WAITING;
	snprintf(text, sizeof text, "%s: its damaged data is in '%.40s'%s", has_joined ? "restarted empty" : "is not served",
		strrchr(path, '/') + 1, has_joined ? ". Check the store's content, then remove that directory" : advice);
	participant_faults_set_coded(participant, "quarantine", has_joined ? FAULT_OTHER : FAULT_NOT_SERVED, text);
}

void participant_quarantine_open(struct participant *participant, msec now, const struct store_found *found)
{
	const struct participant_options *options = &participant->options;
	bool is_new = found->state == STORE_SET_ASIDE;

	if (found->aside[0] == '\0')
		return;
	report("damaged", NULL, "%s of %s in '%s' %s damaged and is quarantined in '%s'. %s",
		is_new ? "the data" : "earlier data", GROUP_LABEL(options->kind, options->name), options->data,
		is_new ? "is" : "was", found->aside,
		options->is_lock_group
			? "Check the disk, then remove that directory"
			: "This replica fetches the data from an intact one. No empty store is bootstrapped until "
			  "that directory is moved away; see 'A store is damaged' in mosaik-recovery(7)");
	if (options->is_lock_group)
		return;
	participant->quarantine.check_at = now + CHECK_EVERY;
	report_fault(participant, found->aside);
}

void participant_quarantine_turn(struct participant *participant, msec now)
{
	__attribute__((uninitialized)) char stem[ID_TEXT_SIZE], path[STORE_PATH_MAX];

	if (now < participant_quarantine_deadline(participant))
		return;
	participant->quarantine.check_at = now + CHECK_EVERY;
	if (participant->told_disk == CONDITION_DISK_STALLED)
		return; /* reading the directory could block the event loop */
	store_directory_stem("damaged", &participant->id, stem);
	if (store_directory_find_aside(participant->options.data, stem, path)) {
		report_fault(participant, path);
	} else if (errno == 0) {
		participant->quarantine.phase = QUARANTINE_NONE;
		participant_faults_set(participant, "quarantine", NULL);
	}
}

msec participant_quarantine_deadline(const struct participant *participant)
{
	return participant->quarantine.phase == QUARANTINE_NONE ? MSEC_NEVER : participant->quarantine.check_at;
}
