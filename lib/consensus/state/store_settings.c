/* store_settings.c - see store_settings.h. */
#include "consensus/state/store_settings.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/text.h"
#include "core/wire/cbor.h"
#include "core/wire/skill.h"

#define KEYS_MAX 64 /* in an encoding, including those of later versions */
#define COLLECTIONS "map vec set cell once pqueue"
#define ALL_KINDS COLLECTIONS " stream"
#define AT(field) offsetof(struct store_settings, field)

static_assert(SETTINGS <= 32, "a set of settings has 32 bits");

const struct setting_row setting_rows[SETTINGS] = {
	[SETTING_TYPES] = {"types", COLLECTIONS, SETTING_AS_TYPES, SETTING_IS_IN_ID, AT(types), .most = SETTING_TYPES_MAX,
		.value = "TYPES", .help = "set the types: bytes str u64 i64 f64 bool json"},
	[SETTING_TIMING] = {"timing", ALL_KINDS, SETTING_AS_TIMING, SETTING_IS_IN_ID, AT(timing), .most = STORE_TIMING_WAN,
		.help = "set the Raft timeouts"},
	[SETTING_REPLICAS] = {"replicas", ALL_KINDS, SETTING_AS_ODD_COUNT, SETTING_IS_EDITABLE | SETTING_IS_PLACED,
		AT(replicas), .least = 1, .most = SETTING_REPLICAS_MAX, .value = "N", .help = "place 1, 3 or 5 replicas"},
	[SETTING_ON] = {"on", ALL_KINDS, SETTING_AS_TAG, SETTING_IS_EDITABLE | SETTING_IS_PLACED | SETTING_TAKES_NONE, AT(tag),
		.most = SETTING_TAG_MAX, .value = "TAG", .help = "use only hosts with this tag"},
	[SETTING_QUOTA] = {"quota", ALL_KINDS, SETTING_AS_SIZE, SETTING_IS_EDITABLE | SETTING_TAKES_NONE, AT(quota),
		.least = SETTING_QUOTA_MIN, .most = UINT64_MAX, .value = "SIZE",
		.help = "refuse writes that grow a store beyond SIZE"},
	[SETTING_CAPACITY] = {"capacity", "pqueue", SETTING_AS_COUNT,
		SETTING_IS_EDITABLE | SETTING_IS_IN_ID | SETTING_TAKES_NONE, AT(capacity), .least = 1, .most = UINT64_MAX,
		.value = "N", .help = "limit the queue to N entries"},
	[SETTING_KEEP] = {"keep", "stream", SETTING_AS_RETENTION, SETTING_IS_EDITABLE | SETTING_TAKES_NONE, AT(keep),
		.value = "LIMIT", .help = "all, unfinished, or a size or age (even if unread)"},
	[SETTING_ATTEMPTS] = {"attempts", "pqueue stream", SETTING_AS_COUNT, SETTING_IS_EDITABLE | SETTING_TAKES_INF,
		AT(attempts), .least = 1, .most = RETRY_UNLIMITED, .value = "N",
		.help = "fail a job or record after N attempts, or inf"},
	[SETTING_BACKOFF] = {"backoff", "pqueue stream", SETTING_AS_BACKOFF, SETTING_IS_EDITABLE, AT(backoff), .value = "RANGE",
		.help = "wait between attempts, such as 30s..1h or 1m"},
	[SETTING_KEEP_DONE] = {"keep-done", "pqueue", SETTING_AS_DURATION,
		SETTING_IS_EDITABLE | SETTING_TAKES_NONE | SETTING_IS_ONLY_LOGGED, AT(keep_done), .least = 1,
		.most = SETTING_KEEP_DONE_MAX, .value = "DUR", .help = "keep done jobs and their results for DUR"},
	[SETTING_DEDUP] = {"dedup", "stream", SETTING_AS_DURATION, SETTING_IS_EDITABLE | SETTING_IS_ONLY_LOGGED, AT(dedup),
		.least = SETTING_DEDUP_MIN, .most = SETTING_DEDUP_MAX, .value = "DUR",
		.help = "remember the ids of records for DUR (10m)"},
};

/* ---- one field ---- */

/* Forms with the same storage differ only as text. */
enum storage { STORED_NUMBER, STORED_TEXT, STORED_RETENTION, STORED_BACKOFF };

static enum storage storage_of(enum setting setting)
{
	enum setting_form form = setting_rows[setting].form;

	if (form == SETTING_AS_TYPES || form == SETTING_AS_TAG)
		return STORED_TEXT;
	if (form == SETTING_AS_BACKOFF)
		return STORED_BACKOFF;
	return form == SETTING_AS_RETENTION ? STORED_RETENTION : STORED_NUMBER;
}

static bool is_equal(const struct store_settings *a, const struct store_settings *b, enum setting setting)
{
	if (storage_of(setting) == STORED_TEXT)
		return strcmp(store_settings_text(a, setting), store_settings_text(b, setting)) == 0;
	if (storage_of(setting) == STORED_RETENTION)
		return stream_retention_equal(a->keep, b->keep);
	if (storage_of(setting) == STORED_BACKOFF)
		return backoff_range_equal(a->backoff, b->backoff);
	return store_settings_number(a, setting) == store_settings_number(b, setting);
}

static void copy(struct store_settings *to, const struct store_settings *from, enum setting setting)
{
	if (storage_of(setting) == STORED_TEXT)
		store_settings_set_text(to, setting, bytes_of_text(store_settings_text(from, setting)));
	else if (storage_of(setting) == STORED_RETENTION)
		to->keep = from->keep;
	else if (storage_of(setting) == STORED_BACKOFF)
		to->backoff = from->backoff;
	else
		store_settings_set_number(to, setting, store_settings_number(from, setting));
	to->named |= SETTING_BIT(setting);
}

static bool is_in_range(const struct store_settings *settings, enum setting setting)
{
	if (storage_of(setting) == STORED_TEXT)
		return text_is_printable(bytes_of_text(store_settings_text(settings, setting)));
	if (storage_of(setting) == STORED_RETENTION)
		return settings->keep.bytes > 0 && settings->keep.age > 0;
	if (storage_of(setting) == STORED_BACKOFF)
		return backoff_range_is_valid(settings->backoff);
	uint64_t number = store_settings_number(settings, setting);

	return (number == 0 && (setting_rows[setting].traits & SETTING_TAKES_NONE)) || store_settings_allows(setting, number);
}

static void put_value(struct buffer *out, const struct store_settings *settings, enum setting setting)
{
	if (storage_of(setting) == STORED_TEXT) {
		cbor_put_text(out, bytes_of_text(store_settings_text(settings, setting)));
	} else if (storage_of(setting) == STORED_RETENTION) {
		stream_retention_put(out, settings->keep);
	} else if (storage_of(setting) == STORED_BACKOFF) {
		cbor_put_array(out, 2);
		cbor_put_uint(out, (uint64_t)settings->backoff.first);
		cbor_put_uint(out, (uint64_t)settings->backoff.last);
	} else {
		cbor_put_uint(out, store_settings_number(settings, setting));
	}
}

static void get_value(struct cbor *in, enum setting setting, struct store_settings *out)
{
	if (storage_of(setting) == STORED_TEXT) {
		struct bytes text = cbor_text(in);

		if (text.size <= setting_rows[setting].most && text_is_printable(text))
			store_settings_set_text(out, setting, text);
		else
			cbor_fail(in);
	} else if (storage_of(setting) == STORED_RETENTION) {
		out->keep = stream_retention_get(in);
		out->named |= SETTING_BIT(setting);
	} else if (storage_of(setting) == STORED_BACKOFF) {
		cbor_array_of(in, 2);
		out->backoff.first = (msec)cbor_uint_up_to(in, RETRY_DELAY_MAX);
		out->backoff.last = (msec)cbor_uint_up_to(in, RETRY_DELAY_MAX);
		out->named |= SETTING_BIT(setting);
	} else {
		store_settings_set_number(out, setting, cbor_uint_up_to(in, setting_rows[setting].most));
	}
}

/* ---- sets of settings ---- */

/* No kind is part of another's name, so only the first match can be a whole word. */
static bool lists_kind(const char *kinds, const char *kind, size_t size)
{
	const char *at = strstr(kinds, kind);

	return at && (at == kinds || at[-1] == ' ') && strcspn(at, " ") == size;
}

uint32_t store_settings_of_kind(const char *kind)
{
	const size_t size = strlen(kind);
	uint32_t set = 0;

	SETTING_EACH (setting)
		if (lists_kind(setting_rows[setting].kinds, kind, size))
			set |= SETTING_BIT(setting);
	return set;
}

uint32_t store_settings_with(enum setting_trait trait)
{
	uint32_t set = 0;

	SETTING_EACH (setting)
		if (setting_rows[setting].traits & trait)
			set |= SETTING_BIT(setting);
	return set;
}

uint32_t store_settings_differences(const struct store_settings *wanted, const struct store_settings *present)
{
	uint32_t set = 0;

	SETTING_EACH (setting)
		if (store_settings_has(wanted, setting) && !is_equal(wanted, present, setting))
			set |= SETTING_BIT(setting);
	return set;
}

struct store_settings store_settings_defaults(const char *kind)
{
	const struct retry_policy *retry = strcmp(kind, "pqueue") == 0 ? &retry_policy_of_queues : &retry_policy_of_groups;
	const struct store_settings all = {.named = store_settings_of_kind(kind),
		.keep = STREAM_KEEP_ALL,
		.dedup = SETTING_DEDUP_DEFAULT,
		.attempts = retry->attempts,
		.backoff = retry->backoff};

	/* Version 0.8 rejects the settings of a stream if they name a quota, even one of 0. */
	return store_settings_select(&all, strcmp(kind, "stream") == 0 ? all.named & ~SETTING_BIT(SETTING_QUOTA) : all.named);
}

bool store_settings_has(const struct store_settings *settings, enum setting setting)
{
	return (settings->named & SETTING_BIT(setting)) != 0;
}

bool store_settings_equal(const struct store_settings *a, const struct store_settings *b)
{
	return a->named == b->named && store_settings_differences(a, b) == 0;
}

void store_settings_apply(struct store_settings *settings, const struct store_settings *edit)
{
	ASSERT(settings != edit);
	SETTING_EACH (setting)
		if (store_settings_has(edit, setting))
			copy(settings, edit, setting);
}

struct store_settings store_settings_select(const struct store_settings *settings, uint32_t set)
{
	struct store_settings selected = {0};

	SETTING_EACH (setting)
		if (settings->named & set & SETTING_BIT(setting))
			copy(&selected, settings, setting);
	return selected;
}

uint64_t store_settings_needs(const struct store_settings *settings)
{
	return settings->named & (SETTING_BIT(SETTING_KEEP_DONE) | SETTING_BIT(SETTING_DEDUP)) ? SKILL_V0_9 : 0;
}

struct store_settings store_settings_portable(const struct store_settings *settings)
{
	uint32_t defaults = (settings->keep_done == 0 ? SETTING_BIT(SETTING_KEEP_DONE) : 0) |
		(settings->dedup == SETTING_DEDUP_DEFAULT ? SETTING_BIT(SETTING_DEDUP) : 0);

	return store_settings_select(settings, ~defaults);
}

const char *store_settings_key(enum setting setting)
{
	return setting == SETTING_KEEP_DONE ? "keep_done" : setting_rows[setting].name;
}

struct retry_policy store_settings_retry_policy(const struct store_settings *settings)
{
	struct retry_policy policy = {0};

	if (store_settings_has(settings, SETTING_ATTEMPTS))
		policy.attempts = settings->attempts;
	if (store_settings_has(settings, SETTING_BACKOFF))
		policy.backoff = settings->backoff;
	return policy;
}

uint64_t store_settings_number(const struct store_settings *settings, enum setting setting)
{
	uint64_t number;

	ASSERT(storage_of(setting) == STORED_NUMBER);
	memcpy(&number, (const char *)settings + setting_rows[setting].offset, sizeof number);
	return number;
}

const char *store_settings_text(const struct store_settings *settings, enum setting setting)
{
	ASSERT(storage_of(setting) == STORED_TEXT);
	return (const char *)settings + setting_rows[setting].offset;
}

void store_settings_set_number(struct store_settings *settings, enum setting setting, uint64_t number)
{
	ASSERT(storage_of(setting) == STORED_NUMBER);
	memcpy((char *)settings + setting_rows[setting].offset, &number, sizeof number);
	settings->named |= SETTING_BIT(setting);
}

void store_settings_set_text(struct store_settings *settings, enum setting setting, struct bytes text)
{
	uint8_t *field = (uint8_t *)settings + setting_rows[setting].offset;

	ASSERT(storage_of(setting) == STORED_TEXT && text.size <= setting_rows[setting].most);
	memset(field, 0, setting_rows[setting].most + 1);
	(void)bytes_move_to(&text, field);
	settings->named |= SETTING_BIT(setting);
}

bool store_settings_allows(enum setting setting, uint64_t number)
{
	const struct setting_row *row = &setting_rows[setting];

	return number >= row->least && number <= row->most && (row->form != SETTING_AS_ODD_COUNT || number % 2 == 1);
}

uint32_t store_settings_invalid(const struct store_settings *settings, const char *kind)
{
	uint32_t set = settings->named & ~store_settings_of_kind(kind);

	SETTING_EACH (setting)
		if (store_settings_has(settings, setting) && !is_in_range(settings, setting))
			set |= SETTING_BIT(setting);
	return set;
}

/* ---- the encoding ---- */

void store_settings_put(struct buffer *out, const struct store_settings *settings)
{
	size_t count = 0;

	ASSERT(settings->named >> (SETTINGS - 1) <= 1);
	SETTING_EACH (setting)
		count += store_settings_has(settings, setting);
	cbor_put_map(out, count);
	SETTING_EACH (setting) {
		if (!store_settings_has(settings, setting))
			continue;
		cbor_put_uint(out, setting);
		put_value(out, settings, setting);
	}
}

void store_settings_get(struct cbor *in, struct store_settings *out)
{
	*out = (struct store_settings){0};
	for (size_t left = cbor_map(in, KEYS_MAX); left > 0; left--) {
		uint64_t key = cbor_uint(in);

		if (key < SETTINGS)
			get_value(in, (enum setting)key, out);
		else
			cbor_skip(in);
	}
}

enum error store_settings_decode(struct bytes encoded, struct store_settings *out)
{
	struct store_settings settings;
	struct cbor in;

	cbor_init(&in, encoded);
	store_settings_get(&in, &settings);
	if (cbor_end(&in) != OK)
		return ERROR_MALFORMED;
	*out = settings;
	return OK;
}
