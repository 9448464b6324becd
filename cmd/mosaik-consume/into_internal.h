/*
 * into_internal.h - the state of a stage's process.
 *
 * into.c runs the loop, into_commands.c runs the commands, and into_notices.c prints the messages.
 */
#ifndef CONSUME_INTO_INTERNAL_H
#define CONSUME_INTO_INTERNAL_H

#include "client/stage/stage.h"
#include "cmd/mosaik-consume/into.h"
#include "program/client/remote.h"
#include "program/lease/command_slot.h"
#include "program/options/rules.h"
#include "program/session/second_network.h"
#include "streams/replica/stream_command.h"

struct into_slot {
	struct command_slot command;
	int output; /* the stdout of the running command, in memory; -1: none */
	struct record_reader *reader; /* of `output` */
	off_t divided; /* bytes of `output` that the reader has */
	struct buffer records; /* that it has returned */
	uint64_t count;
};

struct into_program {
	const struct consume_settings *settings;
	const char *stream[STAGE_SIDES];
	struct remote *remote[STAGE_SIDES];
	struct common source_common;
	struct second_network target_network;
	struct stage stage;
	struct consumer *consumer; /* NULL: none */
	struct rule rule;
	struct buffer criteria;
	struct blob *origin;
	char mark_name[STREAM_MARK_NAME_MAX + 1];
	struct command_style style;
	struct slot_command command;
	struct into_slot *slot; /* [settings->parallel]; NULL: the stage is a copy */
	char output_fault[WORK_ERROR_MAX];
	enum stage_side failed_side; /* whose client explains an outage at the exit */
	int signal; /* that the stage has not got yet; 0: none */
};

extern const struct stage_command_ops into_command_ops;
void into_commands_open(struct into_program *program, char *const *argv);
void into_commands_close(struct into_program *program); /* also without commands */
msec into_commands_deadline(struct into_program *program, msec now);

void into_notices_print(void *program, const struct stage_notice *notice);

#endif
