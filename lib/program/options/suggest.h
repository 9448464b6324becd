/* suggest.h - the errors for an unknown verb or option, which point to what the user probably meant. */
#ifndef CMD_SUGGEST_H
#define CMD_SUGGEST_H

#include "program/options/options.h"

/*
 * Exits with status 64 and a suggestion for `word`, which is no subcommand of the program. Returns if there is none. A verb
 * that deletes data is never suggested for a typing error. noun: "command" or "subcommand".
 */
void suggest_verb(const struct command *command, const char *noun, const char *word);
/* The same for an option of another tool, with its dashes. */
void suggest_option(const struct command *command, const char *option);
/* The same for an option that has another meaning in another tool. name: its long one. value: NULL if it is missing. */
void suggest_value(const struct command *command, const char *name, const char *value);

#endif
