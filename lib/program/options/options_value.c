/*
 * options_value.c - converts text to the field of a settings struct.
 *
 * OPTION_FIELD checked the type behind each offset when the table was compiled. So the casts here are safe as long as
 * the row's kind matches the type that the table named.
 */
#include "program/options/options_internal.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/text.h"
#include "io/locate/resolve.h"
#include "io/locate/tunnel.h"

#define SPACE " \t\r\n"
#define DURATION_MAX (100LL * 366 * 24 * 3600 * 1000)   /* a century, so that now + a duration never overflows */

/* Reads decimal digits and moves *text behind them. Returns false if there are none, or if a uint64_t cannot hold them. */
static bool read_digits(const char **text, uint64_t *out)
{
	size_t size = strspn(*text, TEXT_DIGITS);

	if (!text_number(bytes_of(*text, size), UINT64_MAX, out))
		return false;
	*text += size;
	return true;
}

static enum error read_number(const char *text, uint64_t *out)
{
	uint64_t value;

	if (!read_digits(&text, &value) || *text != '\0')
		return ERROR_BAD_TEXT;
	*out = value;
	return OK;
}

/* Moves *text behind the unit. Returns its msec, or 0 if there is none. */
static uint64_t read_unit(const char **text)
{
	static const struct {
		const char *name;
		uint64_t factor;
	} units[] = {{"ms", 1}, {"s", 1000}, {"m", 60 * 1000}, {"h", 3600 * 1000}, {"d", 24 * 3600 * 1000}, {"w", 7 * 24 * 3600 * 1000}};

	for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
		if (strncmp(*text, units[i].name, strlen(units[i].name)) == 0) {
			*text += strlen(units[i].name);
			return units[i].factor;
		}
	}
	return 0;
}

/* 1.5s, as timeout(1) takes it; digits beyond thousandths of the unit are ignored. */
static uint64_t read_thousandths(const char **text)
{
	uint64_t thousandths = 0;

	if (**text != '.' || !isdigit((unsigned char)(*text)[1]))
		return 0;
	for (uint64_t weight = 100; isdigit((unsigned char)*++*text); weight /= 10)
		thousandths += weight * (uint64_t)(**text - '0');
	return thousandths;
}

enum error options_duration(const char *text, msec *out)
{
	uint64_t total = 0, previous = UINT64_MAX;   /* the units must descend */
	bool is_some = strpbrk(text, "123456789") != NULL;

	if (strcmp(text, "inf") == 0) {
		*out = MSEC_NEVER;
		return OK;
	}
	do {
		uint64_t whole, thousandths, factor;

		if (!read_digits(&text, &whole))
			return ERROR_BAD_TEXT;
		thousandths = read_thousandths(&text);
		factor = *text == '\0' && previous == UINT64_MAX ? 1000 : read_unit(&text);
		if (factor == 0 || factor >= previous || whole > DURATION_MAX / factor)
			return ERROR_BAD_TEXT;
		total += whole * factor + thousandths * factor / 1000;
		previous = factor;
	} while (*text != '\0');
	*out = total == 0 && is_some ? 1 : (msec)total;   /* -W 0 is no deadline at all, and -W 0.0001 is one */
	return OK;
}

enum error options_size(const char *text, uint64_t *out)
{
	uint64_t value;
	unsigned shift = 0;

	if (!read_digits(&text, &value))
		return ERROR_BAD_TEXT;
	if (*text != '\0') {
		static const char units[] = "KMGT";
		const char *unit = strchr(units, toupper((unsigned char)*text));

		if (!unit || text[1] != '\0')
			return ERROR_BAD_TEXT;
		shift = (unsigned)(unit - units + 1) * 10;
	}
	if (value > UINT64_MAX >> shift)
		return ERROR_BAD_TEXT;
	*out = value << shift;
	return OK;
}

static void texts_add(struct texts *texts, const char *text, size_t size, bool is_peer)
{
	char *copy = memory_new(size + 1);

	ASSERT(size > 0);
	memcpy(copy, text, size);
	texts->text = memory_resize(texts->text, (texts->count + 1) * sizeof texts->text[0]);
	texts->text[texts->count++] = is_peer ? resolve_add_port(copy) : copy;
}

/*
 * Returns the length of the first item of a list. In a list of peers, a comma continues the addresses of
 * PEERID@HOST:PORT, unless a new peer follows it, and a command goes on to the end.
 */
static size_t item_size(const char *list, bool of_peers)
{
	if (of_peers && tunnel_is_command(list))
		return strlen(list);
	size_t size = strcspn(list, "," SPACE);

	while (of_peers && list[size] == ',' && memchr(list, '@', size)) {
		size_t more = strcspn(list + size + 1, "," SPACE);

		if (more == 0 || memchr(list + size + 1, '@', more))
			break;
		size += 1 + more;
	}
	return size;
}

static void texts_split(struct texts *texts, const char *list, bool of_peers)
{
	for (;;) {
		size_t size;

		list += strspn(list, "," SPACE);
		if (*list == '\0')
			return;
		size = item_size(list, of_peers);
		texts_add(texts, list, size, of_peers);
		list += size;
	}
}

void options_split_peers(const char *list, struct texts *peers)
{
	texts_split(peers, list, true);
}

void options_free_texts(struct texts *texts)
{
	for (size_t n = 0; n < texts->count; n++)
		memory_free(texts->text[n]);
	memory_free(texts->text);
	*texts = (struct texts){0};
}

static enum error read_positive(const char *text, uint64_t *out)
{
	uint64_t number;
	enum error error = read_number(text, &number);

	if (error == OK && number == 0)
		return ERROR_BAD_TEXT;
	if (error == OK)
		*out = number;
	return error;
}

/* $(cat FILE) leaves the carriage return of a line that Windows wrote. No peer has one, nor any other white space. */
static size_t peer_size(const char *text)
{
	size_t size = strlen(text);

	while (size > 0 && strchr(SPACE, text[size - 1]))
		size--;
	return size;
}

static void *field(const struct option_row *row, void *settings)
{
	return (char *)settings + row->offset;
}

/* Says what a value of this kind looks like, for the error line. */
static const char *wanted(enum option_kind kind)
{
	switch (kind) {
	case OPTION_NUMBER:
	case OPTION_COUNT:
		return "a number";
	case OPTION_POSITIVE:
		return "a positive number";
	case OPTION_POSITIVE_OR_INF:
		return "a positive number or inf";
	case OPTION_LIMIT:
		return "a size of at least 64K (512M, 2G) or none";
	case OPTION_SIZE:
		return "a size (4096, 64K, 1M, 2G)";
	case OPTION_DURATION:
	case OPTION_OPTIONAL_DURATION:
		return "a duration (250ms, 5s, 2m, 1h, inf)";
	case OPTION_FRAMING:
		return "a framing (lines, null, u32, raw, whole, json, cbor)";
	case OPTION_FLAG:
		return "yes or no (1, 0)";
	case OPTION_TEXT:
	case OPTION_TEXTS:
	case OPTION_PEERS:
	case OPTION_VARIANT_1:
	case OPTION_VARIANT_2:
		break;
	}
	return "a value";
}

/* The minimum catches a number that lacks its unit. */
static enum error read_limit(const char *text, uint64_t *out)
{
	uint64_t limit = UINT64_MAX;

	if (strcmp(text, "none") != 0 && (options_size(text, &limit) != OK || limit < (64u << 10)))
		return ERROR_BAD_TEXT;
	*out = limit;
	return OK;
}

void options_assign(const struct option_row *row, void *settings, const char *source, const char *text)
{
	enum error error = OK;
	size_t size;

	ASSERT(!option_is_flag(row));
	switch (row->kind) {
	case OPTION_TEXT:
		/* An empty selector would match everything. */
		error = *text == '\0' && options_has_word("ID PEER STREAM", row->value) ? ERROR_BAD_TEXT : OK;
		*(const char **)field(row, settings) = text;
		break;
	case OPTION_TEXTS:
	case OPTION_PEERS:
		size = row->kind == OPTION_PEERS ? peer_size(text) : strlen(text);
		error = size == 0 ? ERROR_BAD_TEXT : OK;
		if (error == OK)
			texts_add(field(row, settings), text, size, row->kind == OPTION_PEERS);
		break;
	case OPTION_NUMBER:
		error = read_number(text, field(row, settings));
		break;
	case OPTION_POSITIVE:
		error = read_positive(text, field(row, settings));
		break;
	case OPTION_POSITIVE_OR_INF:
		if (strcmp(text, "inf") == 0)
			*(uint64_t *)field(row, settings) = UINT64_MAX;
		else
			error = read_positive(text, field(row, settings));
		break;
	case OPTION_LIMIT:
		error = read_limit(text, field(row, settings));
		break;
	case OPTION_SIZE:
		error = options_size(text, field(row, settings));
		break;
	case OPTION_DURATION:
	case OPTION_OPTIONAL_DURATION:
		error = options_duration(text, field(row, settings));
		break;
	case OPTION_FRAMING:
		error = framing_from_name(text, field(row, settings));
		break;
	case OPTION_FLAG:
	case OPTION_VARIANT_1:
	case OPTION_VARIANT_2:
	case OPTION_COUNT:
		break;
	}
	if (error != OK)
		usage_error("%s: '%s' is not %s", source, text, wanted(row->kind));
}

static void raise_variant(unsigned *variant, unsigned least)
{
	if (*variant < least)
		*variant = least;
}

void options_assign_bare(const struct option_row *row, void *settings)
{
	ASSERT(option_is_flag(row) || row->kind == OPTION_OPTIONAL_DURATION);
	if (row->kind == OPTION_FLAG)
		*(bool *)field(row, settings) = true;
	else if (row->kind == OPTION_COUNT)
		++*(unsigned *)field(row, settings);
	else if (row->kind == OPTION_VARIANT_1 || row->kind == OPTION_VARIANT_2)
		raise_variant(field(row, settings), row->kind == OPTION_VARIANT_1 ? 1 : 2);
	else
		*(msec *)field(row, settings) = OPTIONS_STATS_PERIOD;
}

static bool read_flag(const char *text, bool *out)
{
	static const char *const no[] = {"0", "false", "no", "off"}, *const yes[] = {"1", "true", "yes", "on"};

	for (size_t i = 0; i < sizeof no / sizeof no[0]; i++) {
		if (strcasecmp(text, yes[i]) == 0 || strcasecmp(text, no[i]) == 0) {
			*out = strcasecmp(text, yes[i]) == 0;
			return true;
		}
	}
	return false;
}

bool options_has_flag(const char *variable)
{
	const char *text = getenv(variable);
	bool says_yes = false;

	return text && read_flag(text, &says_yes) && says_yes;
}

void options_assign_variable(const struct option_row *row, void *settings, const char *source, const char *text)
{
	uint64_t number;
	bool flag;

	if (row->kind == OPTION_TEXTS || row->kind == OPTION_PEERS) {
		texts_split(field(row, settings), text, row->kind == OPTION_PEERS);
	} else if (row->kind == OPTION_FLAG) {
		if (!read_flag(text, &flag))
			usage_error("%s: '%s' is not %s", source, text, wanted(row->kind));
		*(bool *)field(row, settings) = flag;
	} else if (row->kind == OPTION_COUNT) {
		if (read_number(text, &number) != OK || number > UINT16_MAX)
			usage_error("%s: '%s' is not %s", source, text, wanted(row->kind));
		*(unsigned *)field(row, settings) = (unsigned)number;
	} else {
		options_assign(row, settings, source, text);
	}
}

void options_free(const struct command *command, void *settings)
{
	struct common *common = settings;
	struct option_rows rows;

	options_drop_network(common);
	options_rows(command, &rows);
	for (size_t i = 0; i < rows.count; i++)
		if (rows.row[i]->kind == OPTION_TEXTS || rows.row[i]->kind == OPTION_PEERS)
			options_free_texts(field(rows.row[i], settings));
}
