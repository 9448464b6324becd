/*
 * participant_disk.c - see participant_disk.h.
 */
#include "cmd/member/participant_disk.h"

#include <stdio.h>

#include "store/store.h"

#define MEASURE_EVERY 2000 /* msec */

/* text: follows the kind and name of the store; NULL withdraws the fault. */
static void set_fault(const struct participant *participant, const char *text)
{
	char key[ID_TEXT_SIZE + 8], group[ID_TEXT_SIZE], line[ENTRY_NAME_MAX + 1];

	id_format(&participant->id, group);
	snprintf(key, sizeof key, "%s disk", group);
	if (text != NULL &&
		snprintf(line, sizeof line, "%s '%s' %s", participant->options.kind, participant->options.name, text) < 0)
		return;
	node_set_trouble(runtime_node(participant->session->runtime), key, text != NULL ? line : NULL);
}

static void report_change(const struct participant *participant, enum member_condition fault)
{
	const char *kind = participant->options.kind, *name = participant->options.name, *data = participant->options.data;

	if (fault == CONDITION_DISK_FULL) {
		warn("%s '%s' cannot write: the disk of '%s' is full: waiting for free space", kind, name, data);
		set_fault(participant, "cannot write: its disk is full. Free some space");
	} else if (fault == CONDITION_DISK_STALLED && group_disk(participant->group)->is_missing) {
		warn("the files of %s '%s' in '%s' were removed or replaced: the next write will fail", kind, name, data);
		set_fault(participant, "has lost its files, which were removed or replaced");
	} else if (fault == CONDITION_DISK_STALLED) {
		warn("%s '%s' cannot write: a write to '%s' has not finished in %d s: check the disk", kind, name, data,
			HEALTH_PATIENCE / 1000);
		set_fault(participant, "cannot write: its disk does not respond. Check the disk");
	} else {
		warn("%s '%s' can write: the disk of '%s' %s again", kind, name, data,
			participant->told_disk == CONDITION_DISK_FULL ? "has free space" : "responds");
		set_fault(participant, NULL);
	}
}

void participant_disk_update_members(struct participant *participant)
{
	struct group_member second;

	store_set_replicated(participant->store, group_member_at(participant->group, 1, &second));
}

void participant_disk_turn(struct participant *participant, msec now)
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
		participant_disk_update_members(participant);
		disk.is_full = is_full;
		/* The replica keeps running until a write fails, because its memory may hold the last copy. */
		disk.is_missing = store_is_missing(participant->store);
		disk.is_measured = store_measure(participant->store, &disk.used, &disk.free);
		participant->measure_at = now + MEASURE_EVERY;
		group_set_disk(participant->group, &disk);
	}
	fault = group_own_condition(participant->group);
	if (!condition_is_disk_fault(fault))
		fault = CONDITION_OK;
	/* Writes that waited for free space are overdue until they have finished. */
	if (fault == participant->told_disk || (fault == CONDITION_DISK_STALLED && participant->told_disk != CONDITION_OK))
		return;
	report_change(participant, fault);
	participant->told_disk = fault;
}

void participant_disk_close(struct participant *participant)
{
	if (participant->told_disk != CONDITION_OK)
		set_fault(participant, NULL);
}
