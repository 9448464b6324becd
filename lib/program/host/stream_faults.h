/* stream_faults.h - logs the faults of a stream's replica, and adds them to the node's health report. */
#ifndef CMD_REPLICATED_STREAM_FAULTS_H
#define CMD_REPLICATED_STREAM_FAULTS_H

#include "program/host/participant.h"
#include "disk/journal/disk_reserve.h"
#include "disk/journal/replica_journal.h"
#include "streams/replica/stream_replica.h"

/* What was last reported. The caller sets the first two fields, and zeroes the rest. */
struct stream_faults {
	const struct participant *participant;
	const struct replica_journal *files;
	struct stream_replica_status status;
	enum stream_intake intake;
	uint64_t incarnation;
	bool is_copying;
	msec stranded_since; /* 0: it is not stranded; MSEC_NEVER: that was reported */
	msec hold_ends_at; /* the fault about spools that hold back needs a turn then; 0: there is none */
	msec list_archives_at, log_pacing_at;
};

/* is_current: the replica has replayed its log, which may contain a finished restore. */
void stream_faults_turn(struct stream_faults *faults, msec now, const struct stream_replica *replica, bool is_current);
void stream_faults_clear(const struct stream_faults *faults);

#endif
