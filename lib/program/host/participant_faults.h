/*
 * participant_faults.h - watches a member's disk, its tickets and the histories of its group, and writes its archives.
 *
 * Each fault is printed on stderr and set on the node (node_set_trouble), so `status` and `mosaik-catalog top` list it.
 */
#ifndef CMD_PARTICIPANT_FAULTS_H
#define CMD_PARTICIPANT_FAULTS_H

#include "program/session/session.h"
#include "disk/raftlog/archive_file.h"

struct participant;
struct store_settings;

struct participant_history {
	struct archive_name written;   /* the archive of the state that is being discarded; empty: none */
	struct archive_job *job;       /* writes it; NULL: none */
	msec job_overdue_at;           /* when to report that job as slow */
	int archive_error;             /* errno of the latest attempt to write it; 0: none failed */
	size_t archives;               /* reported as faults */
	msec list_at;                  /* when to check next whether they have been removed */
	bool has_conflict;
};

/* The size of the store's own files, which is measured less often while its log does not change. */
struct participant_size {
	uint64_t bytes;
	uint64_t log_first, log_last;
	msec changed_at; /* when those were found to differ */
	msec measure_at;
};

void participant_faults_find_archives(struct participant *participant, msec now);
/* Handles the facts about histories and versions, and ignores all others. */
void participant_faults_fact(struct participant *participant, msec now, const struct group_fact *fact);
/* Also passes the state of the disk to the group, so call it before node_group_turn. */
void participant_faults_turn(struct participant *participant, msec now);
/* Passes the free disk space to the group now. The store must be open. */
void participant_faults_measure(struct participant *participant);
/* Withdraws the faults. Call it when the node leaves the group. */
void participant_faults_close(struct participant *participant);

/* Replaces the store's fault on this topic. text: follows the kind and name of the store; NULL withdraws the fault. */
void participant_faults_set(const struct participant *participant, const char *topic, const char *text);
/* Appends the `edit` command to the text of a fault. It says NAME if the fault has no room for the store's name. */
void participant_faults_append_edit(const struct participant *participant, const struct store_settings *edit,
	char text[ENTRY_NAME_MAX]);
void participant_faults_set_coded(const struct participant *participant, const char *topic, enum fault_code code,
	const char *text);
/* Reports the errno of a failed write or open. That fault outlasts the participant, until the store has been opened again. */
void participant_faults_set_io_error(const struct participant *participant, int error);
void participant_faults_clear_io_error(const struct session *session, const char *listed);
/* Tells the store whether the group has other members. Both must be open. */
void participant_faults_update_members(struct participant *participant);
/* Whether the member takes no part, because its tickets are refused or still being validated. */
bool participant_faults_lacks_ticket(const struct participant *participant);

#endif
