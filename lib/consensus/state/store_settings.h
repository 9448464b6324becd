/*
 * store_settings.h - the settings of a collection or a replicated stream, and the table that describes them.
 *
 * Serve lines, `create`, `edit`, `info`, backups and the gateway walk the table, and name no setting themselves.
 * One struct serves as the full settings of a store and as a request: only its *named* settings count.
 *
 *      settings = {key: value, ...}      the named settings; the key is the number of its `enum setting`
 *      value    = a number, a text, a retention (stream_retention.h), or [first, last] for a backoff
 *
 * The decoder skips keys that it does not know. See "Add a setting" in lib/README.md.
 */
#ifndef STATE_STORE_SETTINGS_H
#define STATE_STORE_SETTINGS_H

#include "consensus/state/stream_retention.h"
#include "core/base/blob.h"
#include "core/base/error.h"
#include "core/base/time.h"
#include "core/work/retry_policy.h"

#define SETTING_TYPES_MAX 23 /* bytes */
#define SETTING_TAG_MAX 128 /* bytes */
#define SETTING_REPLICAS_MAX 5
#define SETTING_QUOTA_MIN 65536 /* bytes */
#define SETTING_KEEP_DONE_MAX (UINT64_C(3650) * 86400000) /* msec */
#define SETTING_DEDUP_DEFAULT 600000 /* msec */
#define SETTING_DEDUP_MIN 1000 /* msec */
#define SETTING_DEDUP_MAX (UINT64_C(3650) * 86400000) /* msec */

struct cbor;

/* The numbers are stored, so a new setting goes to the end. */
enum setting {
	SETTING_TYPES,
	SETTING_TIMING,
	SETTING_REPLICAS,
	SETTING_ON,
	SETTING_QUOTA,
	SETTING_CAPACITY,
	SETTING_KEEP,
	SETTING_ATTEMPTS,
	SETTING_BACKOFF,
	SETTING_KEEP_DONE,
	SETTING_DEDUP,
	SETTINGS
};

#define SETTING_BIT(setting) (UINT32_C(1) << (setting))

enum store_timing { STORE_TIMING_DEFAULT, STORE_TIMING_LAN, STORE_TIMING_WAN };

/* It has no pointers. All zero: nothing is named. */
struct store_settings {
	uint32_t named; /* SETTING_BIT of each setting that has a value */
	char types[SETTING_TYPES_MAX + 1]; /* with every part: "str:u64" */
	uint64_t timing; /* enum store_timing */
	uint64_t replicas; /* 1, 3 or 5; 0: the store is not placed, or the pool chooses */
	char tag[SETTING_TAG_MAX + 1]; /* that every host must have; empty: none */
	uint64_t quota; /* bytes; 0: no limit */
	uint64_t capacity; /* entries; 0: no limit */
	struct stream_retention keep;
	uint64_t attempts; /* before a job or record fails; or RETRY_UNLIMITED */
	struct backoff_range backoff;
	uint64_t keep_done; /* msec for which a queue keeps its done jobs; 0: it keeps none */
	uint64_t dedup; /* msec for which a stream remembers the id of a record */
};

/* It selects the C type of the field, its encoding, its parser and its printer. */
enum setting_form {
	SETTING_AS_TYPES, /* char[] */
	SETTING_AS_TAG, /* char[] */
	SETTING_AS_TIMING, /* uint64_t; its options are --lan and --wan */
	SETTING_AS_COUNT, /* uint64_t */
	SETTING_AS_ODD_COUNT, /* uint64_t */
	SETTING_AS_SIZE, /* uint64_t, in bytes */
	SETTING_AS_DURATION, /* uint64_t, in msec */
	SETTING_AS_RETENTION, /* struct stream_retention */
	SETTING_AS_BACKOFF /* struct backoff_range */
};

enum setting_trait {
	SETTING_IS_EDITABLE = 1,
	SETTING_IS_IN_ID = 2, /* the group id depends on the value with which the store was founded */
	SETTING_IS_PLACED = 4, /* only a placed store has it, so no serve line does */
	SETTING_TAKES_NONE = 8, /* the word "none" removes it */
	SETTING_TAKES_INF = 16, /* the word "inf" means UINT64_MAX */
	SETTING_IS_ONLY_LOGGED = 32 /* it has an effect only from the log, so no serve line has it */
};

struct setting_row {
	const char *name; /* of the option */
	const char *kinds; /* separated by spaces */
	enum setting_form form;
	unsigned traits;
	size_t offset; /* in struct store_settings */
	uint64_t least, most; /* of a number other than 0, which is "none"; of the bytes of a text */
	const char *value, *help; /* the placeholder, and a line of up to 50 columns */
};

extern const struct setting_row setting_rows[SETTINGS];

#define SETTING_EACH(setting) for (enum setting setting = 0; setting < SETTINGS; setting++)

const char *store_settings_key(enum setting setting); /* the name of its column in `info`, and of its JSON member */

/* These return sets of SETTING_BIT. */
uint32_t store_settings_of_kind(const char *kind); /* "map", ..., "stream"; any other kind has none */
uint32_t store_settings_with(enum setting_trait trait);
/* The settings that `wanted` names, and for which `present` has another value. It ignores present->named. */
uint32_t store_settings_differences(const struct store_settings *wanted, const struct store_settings *present);

/* Names every setting of the kind. The types are empty (see pool_settings_set_types), and `replicas` is 0. */
struct store_settings store_settings_defaults(const char *kind);
bool store_settings_has(const struct store_settings *settings, enum setting setting); /* it is named */
bool store_settings_equal(const struct store_settings *a, const struct store_settings *b); /* also in what they name */
/* Copies the settings that `edit` names, and names them in *settings. */
void store_settings_apply(struct store_settings *settings, const struct store_settings *edit);
/* Returns the named settings that are in the set. The other fields are zero. */
struct store_settings store_settings_select(const struct store_settings *settings, uint32_t set);

/* Returns the marker (wire/level.h) without which a replica would skip one of the named settings, or 0. */
uint64_t store_settings_needs(const struct store_settings *settings);
/* Returns the same settings, but does not name those that need a marker and have their default. */
struct store_settings store_settings_portable(const struct store_settings *settings);

/* Returns `attempts` and `backoff`. One that is not named is unset. */
struct retry_policy store_settings_retry_policy(const struct store_settings *settings);

/* A field by its row. The form must match. The setters name the setting, and do not check its value. */
uint64_t store_settings_number(const struct store_settings *settings, enum setting setting);
const char *store_settings_text(const struct store_settings *settings, enum setting setting); /* borrowed */
void store_settings_set_number(struct store_settings *settings, enum setting setting, uint64_t number);
void store_settings_set_text(struct store_settings *settings, enum setting setting, struct bytes text); /* it must fit */

bool store_settings_allows(enum setting setting, uint64_t number); /* as a value other than "none" */
/* Returns the named settings that the kind lacks, or whose value is outside the limits of its row. */
uint32_t store_settings_invalid(const struct store_settings *settings, const char *kind);

/* The readers check only that the values fit their fields; see store_settings_invalid. */
void store_settings_put(struct buffer *out, const struct store_settings *settings);
void store_settings_get(struct cbor *in, struct store_settings *out);
MUST_CHECK enum error store_settings_decode(struct bytes encoded, struct store_settings *out); /* ERROR_MALFORMED */

#endif
