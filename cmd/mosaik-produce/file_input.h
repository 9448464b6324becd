/* file_input.h - --file: connects a follower (follower.h) to the spool and its journal, and prints its warnings. */
#ifndef PRODUCE_FILE_INPUT_H
#define PRODUCE_FILE_INPUT_H

#include "cmd/mosaik-produce/settings.h"
#include "disk/journal/journal.h"
#include "disk/journal/journal_label.h"
#include "client/publish/input_gate.h"
#include "client/publish/spool_losses.h"
#include "io/runtime/runtime.h"
#include "disk/inotify/watched_files.h"

/* The caller sets the first five fields, which are borrowed. While it is not open, the functions do nothing. */
struct file_input {
	const struct produce_settings *settings;
	struct runtime *runtime;
	struct input_gate *gate;
	struct journal *journal;
	struct spool_losses *losses;

	struct follower *follower;
	struct watched_files *files;
	char **pattern; /* those of --file, and then those of --exclude */
	struct buffer line; /* for --join */
	struct long_records long_lines;
	uint64_t long_warned;
	char last_gap[ENTRY_NAME_MAX + 1]; /* the file of the last one in this run */
};

/* Finds the files and syncs their positions, or exits. */
void file_input_open(struct file_input *input, struct journal_label label);
void file_input_close(struct file_input *input); /* call it before the journal is closed */

void file_input_turn(struct file_input *input, msec now);
MUST_CHECK bool file_input_feed(struct file_input *input, msec now); /* false: a line is too long, which was reported */
msec file_input_deadline(const struct file_input *input);

#endif
