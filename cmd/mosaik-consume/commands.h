/* commands.h - the processes of COMMAND, for client/consume/consume_driver.h. */
#ifndef CONSUME_COMMANDS_H
#define CONSUME_COMMANDS_H

#include "cmd/mosaik-consume/program.h"

extern const struct consume_command_ops commands_ops; /* of a struct consume_program */

void commands_open(struct consume_program *program, char *const *argv); /* argv: borrowed. The machine closes them */

#endif
