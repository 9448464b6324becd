/*
 * config.h - --config FILE: options of the command line in a file, one a line (words.h), which SIGHUP reads again.
 */
#ifndef BOOTSTRAP_CONFIG_H
#define BOOTSTRAP_CONFIG_H

#include "cmd/mosaik-bootstrap/stores.h"
#include "cmd/options/words.h"

/* The file that the command line names, or MOSAIK_CONFIG; NULL: none. */
const char *config_path(int argc, char **argv);
/* The options of the file, and behind them, where they win, those of the command line. A wrong file ends the process. */
void config_read(const char *path, int argc, char **argv, struct word_list *out);
/* Reads the file again, and serves what it says now. If anything in it is wrong, the user is told, and nothing changes. */
void config_reload(const char *path, int argc, char **argv, struct stores *stores);

#endif
