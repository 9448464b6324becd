/*
 * setting_options.h - makes options of the table of settings (store_settings.h), for any command with `kinds`.
 *
 * Every setting but the types is an option of its name, and the timing is --lan and --wan. They follow the command's own rows,
 * unless a row with only a name sets their place, or a full row replaces them.
 * A subcommand takes them with one of these words among its options:
 *
 *      @create     all settings of its kind
 *      @edit       those that can be edited
 *      @serve      those that a served store has
 */
#ifndef CMD_OPTIONS_SETTING_OPTIONS_H
#define CMD_OPTIONS_SETTING_OPTIONS_H

#include "program/options/options.h"

#define SETTING_OPTIONS_MAX (SETTINGS + 1)

/* kinds: separated by spaces. Returns the number of rows. */
size_t setting_options_rows(const char *kinds, struct option_row out[SETTING_OPTIONS_MAX]);
/* Whether a subcommand takes the option through one of the words above. */
bool setting_options_include(const char *kinds, const char *words, const char *option);
/* Returns the settings that were given, without the types. An invalid value exits with status 64. */
struct store_settings setting_options_read(const struct setting_words *words);

#endif
