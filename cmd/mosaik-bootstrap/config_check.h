/*
 * config_check.h - finds mistakes in the daemon's options before anything is opened, and names the line that has them.
 *
 * Both functions exit the process at the first error. Neither writes a file, takes a lock or opens a socket.
 */
#ifndef BOOTSTRAP_CONFIG_CHECK_H
#define BOOTSTRAP_CONFIG_CHECK_H

#include "cmd/mosaik-bootstrap/settings.h"
#include "cmd/options/words.h"

enum config_occasion { CONFIG_START, CONFIG_CHECK };

/* Checks the options of the file `path` and of the command line, and warns of literal shell syntax. Reorders words->word. */
void config_check_words(const char *path, struct word_list *words, enum config_occasion occasion);
/* For --check, after options_parse: also covers the values from the environment, and the content of keys and tickets. */
void config_check_settings(const char *path, const struct word_list *words, const struct bootstrap_settings *settings);

#endif
