/* setting_text.h - the value of a store's setting (store_settings.h), as users type and read it. Nothing here exits. */
#ifndef CMD_OPTIONS_SETTING_TEXT_H
#define CMD_OPTIONS_SETTING_TEXT_H

#include "consensus/state/store_settings.h"
#include "core/base/id.h"
#include "core/wire/advice.h"

#define SETTING_TEXT_SIZE (SETTING_TAG_MAX + 1)
#define SETTING_NONE "none" /* the value that removes a setting */
#define SETTING_PROBLEM_SIZE 256

/*
 * Sets and names the setting, which must not be the types. A retention is "7d", "100G", "7d 100G" or "all".
 * Returns false, with a message that names the option, if the text is invalid.
 */
bool setting_text_parse(struct store_settings *settings, enum setting setting, const char *text,
	char problem[SETTING_PROBLEM_SIZE]);
/* Returns `out`, with a text that setting_text_parse reads back exactly. */
const char *setting_text_format(const struct store_settings *settings, enum setting setting, char out[SETTING_TEXT_SIZE]);
bool setting_text_is_inf(const struct store_settings *settings, enum setting setting); /* it is printed as "inf" */
/* The same for a backoff that is no setting of a store: "30s..1h", or "1m" for a constant delay. */
bool setting_text_parse_backoff(const char *text, struct backoff_range *out, char problem[SETTING_PROBLEM_SIZE]);
const char *setting_text_format_backoff(struct backoff_range range, char out[SETTING_TEXT_SIZE]);
/* Returns `out`, with the `edit` command that applies the named settings, quoted as in advice.h. */
const char *setting_text_edit_command(const char *kind, const char *name, const struct store_settings *settings,
	char out[ADVICE_SIZE]);

/* A store that its name may not identify. Everything is borrowed. */
struct edited_store {
	const char *kind, *name;
	const struct id *group; /* for --id; NULL: none */
	const char *key_path; /* for -k; NULL: none */
	bool needs_force;
};

const char *setting_text_edit_command_of(const struct edited_store *store, const struct store_settings *settings,
	char out[ADVICE_SIZE]);

#endif
