/*
 * options_words.h - parses options that are only to be checked, such as the lines of a configuration file.
 */
#ifndef CMD_OPTIONS_WORDS_H
#define CMD_OPTIONS_WORDS_H

#include "cmd/shared/options/options.h"

/* Like options_parse_inner, but neither reads nor changes the environment, and does not call command->check. */
int options_parse_words(const struct command *command, int argc, char **argv, void *settings);
/* Like options_parse_words, for words from one source. Exits with a usage error if they have two different bind addresses. */
void options_check_one_bind(const struct command *command, int argc, char **argv, void *settings);
_Noreturn void options_refuse_second_bind(const char *first);
/* Exits with status 64 if the address in `text`, the value of `option`, is link-local. */
void options_refuse_link_local(const char *option, const char *text);

#endif
