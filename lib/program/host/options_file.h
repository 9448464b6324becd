/* options_file.h - keeps the state of served_options.h in the store's file `options`, and reports each dispute as a fault. */
#ifndef CMD_HOST_OPTIONS_FILE_H
#define CMD_HOST_OPTIONS_FILE_H

#include "program/host/participant.h"
#include "consensus/state/served_options.h"

/* Zero-initialised: not read yet. The struct must not be moved. */
struct options_file {
	enum { OPTIONS_UNREAD, OPTIONS_READ, OPTIONS_JUDGED } phase;
	struct served_options options;
	struct id stored; /* the hash of the file's content; zero: there is none */
	struct async_job *job; /* the read or write in progress, or NULL */
	msec retry_at; /* of a job */
	uint32_t reported; /* SETTING_BIT of each fault */
};

/*
 * For an open participant with settings. It reads and writes in a thread, and retries a failed write in a later turn.
 * given: SETTING_BIT of the settings of the participant that come from options.
 * may_judge: options_file_awaits_store is true, and the replica has caught up.
 */
void options_file_turn(struct options_file *file, const struct participant *participant, msec now, uint32_t given,
	bool may_judge);
bool options_file_awaits_store(const struct options_file *file); /* the store's settings can change its state */
/* Whether the replica's own --keep must protect the records that the stream's retention would delete. */
bool options_file_holds_records(const struct options_file *file, const struct participant *participant);
void options_file_close(struct options_file *file, const struct participant *participant); /* it is zero afterwards */

#endif
