/* file_input.h - --file: connects a follower (follower.h) to the spool and its journal, and prints its warnings. */
#ifndef PRODUCE_FILE_INPUT_H
#define PRODUCE_FILE_INPUT_H

#include "cmd/mosaik-produce/settings.h"
#include "program/session/session.h"
#include "disk/journal/journal.h"
#include "disk/journal/journal_label.h"
#include "client/publish/input_gate.h"
#include "client/publish/spool_losses.h"
#include "io/runtime/runtime.h"
#include "disk/inotify/background_scan.h"

/* The caller sets the first five fields, which are borrowed. While it is not open, the functions do nothing. */
struct file_input {
	const struct produce_settings *settings;
	struct runtime *runtime;
	struct input_gate *gate;
	struct journal *journal;
	struct spool_losses *losses;

	struct follower *follower;
	struct watched_files *files;
	struct background_scan *scan; /* NULL: none is running, so the loop may use those two */
	struct queue notices; /* struct held_notice: not printed yet; it belongs to the thread that uses the follower */
	struct follower_backlog backlog; /* the last result of file_input_backlog */
	char *problem_path; /* of `backlog` */
	struct session *unready; /* see file_input_announce; NULL: it is ready */
	int sync_error; /* the last one that was reported */
	char **pattern; /* those of --file, and then those of --exclude */
	struct buffer line; /* for --join */
	struct long_records long_lines;
	uint64_t long_warned;
	char last_gap[ENTRY_NAME_MAX + 1]; /* the file of the last one in this run */
};

/* Starts to look for the files, or exits. */
void file_input_open(struct file_input *input, struct journal_label label);
/* Calls session_ready once the first positions are synced, or at once if the input is not open. `session` is borrowed. */
void file_input_announce(struct file_input *input, struct session *session);
void file_input_finish_scan(struct file_input *input); /* before the last report; no turn may follow */
void file_input_close(struct file_input *input); /* call it before the journal is closed */

void file_input_turn(struct file_input *input, msec now);
MUST_CHECK bool file_input_feed(struct file_input *input, msec now); /* false: a line is too long, which was reported */
/* Borrowed until the next call or turn. During a scan it is the last known one. */
struct follower_backlog file_input_backlog(struct file_input *input);
msec file_input_deadline(const struct file_input *input);

#endif
