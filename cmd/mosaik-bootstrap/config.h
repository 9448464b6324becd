/*
 * config.h - --config FILE: a configuration file with one command-line option per line (words.h). SIGHUP reloads it.
 */
#ifndef BOOTSTRAP_CONFIG_H
#define BOOTSTRAP_CONFIG_H

#include <sys/types.h>

#include "cmd/mosaik-bootstrap/stores.h"
#include "program/options/words.h"

/* Returns the path from --config or MOSAIK_CONFIG, or NULL if there is none. */
const char *config_path(int argc, char **argv);
/* Collects the file's options, then those of the command line, which take precedence. An invalid file exits the process. */
void config_read(const char *path, int argc, char **argv, struct word_list *out);
void config_warn_of_example_secret(const struct common *common); /* after options_parse */
/* Returns whether the command line has --check. */
bool config_wants_check(int argc, char **argv);
/* Checks the file, if there is one, with the command line and the environment. Returns the exit status: 0 or 78. */
int config_check(const char *path, int argc, char **argv);
/* For a running daemon: starts the same check in a silent child process, which the caller reaps. Returns 0 if fork fails. */
pid_t config_start_check(const char *path, int argc, char **argv, const struct id *network);
#define CONFIG_OTHER_NETWORK 3 /* the exit status of that child if the file is valid, but not for `network` */
/* Reloads the file and applies its serve and tag lines. If the file is invalid, prints a warning and changes nothing. */
void config_reload(const char *path, int argc, char **argv, struct stores *stores, struct runtime *runtime);
/* Publishes these tags, or "bootstrap" if there are none. */
void config_set_tags(struct runtime *runtime, const struct texts *tags);

#endif
