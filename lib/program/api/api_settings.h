/*
 * api_settings.h - the bodies of `create` and `edit`. Their members are the rows of store_settings.h, and three more.
 *
 * A string is read like the value of the setting's option. A number is in entries, bytes or seconds.
 */
#ifndef CMD_API_SETTINGS_H
#define CMD_API_SETTINGS_H

#include "program/api/api_body.h"
#include "consensus/state/store_settings.h"

/* These members continue after `enum setting`. */
#define API_SETTINGS_KEEP_BYTES SETTINGS
#define API_SETTINGS_IF_ABSENT (SETTINGS + 1)
#define API_SETTINGS_FORCE (SETTINGS + 2)
#define API_SETTINGS_MEMBERS (SETTINGS + 3)

struct api_settings {
	struct store_settings given;
	bool if_absent, force;
};

const struct api_rule *api_settings_rules(void); /* static; it has API_SETTINGS_MEMBERS rows */
/* kind: as in store_settings_of_kind. The bits of a form index the rules above. */
struct api_form api_settings_create_form(const char *kind);
struct api_form api_settings_edit_form(const char *kind);
/* object: as in api_body_read. *out must be zeroed. */
bool api_settings_read(struct bytes object, const char *kind, struct api_form form, struct api_settings *out,
	struct api_error *error);
/* Reads the members `attempts` and `backoff` of another request. An absent one stays unset. */
bool api_settings_read_retry(const struct api_value member[API_MEMBERS], struct retry_policy *out, struct api_error *error);

#endif
