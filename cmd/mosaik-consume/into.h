/* into.h - `--into`: runs a stage (client/stage/stage.h) between two replicated streams. */
#ifndef CONSUME_INTO_H
#define CONSUME_INTO_H

#include "cmd/mosaik-consume/settings.h"

/* argv: the command, which may be empty. Returns the exit status, or exits. */
int into_run(const struct consume_settings *settings, const char *source, char *const *argv);

#endif
