/*
 * history_text.c - see history_text.h.
 */
#include "program/options/history_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "program/options/options.h"

void history_text(const struct profile *history, char out[HISTORY_TEXT_SIZE])
{
	time_t seconds = (time_t)(profile_created(history) / 1000);
	char id[ID_SHORT_SIZE], created[32] = "by an older version";
	const char *state = history->redirects ? "does not serve" : "serves clients";
	struct tm utc;

	id_format_short(&history->lineage, id);
	if (seconds > 0 && gmtime_r(&seconds, &utc) != NULL)
		strftime(created, sizeof created, "%Y-%m-%dT%H:%M:%SZ", &utc);
	if (history->ending)
		state = "waiting to be archived";
	else if (!history->has_leader)
		state = "no leader";
	snprintf(out, HISTORY_TEXT_SIZE, "%s: %" PRIu64 " command%s, %u voter%s%s, created %s, %s", id, history->position,
		history->position == 1 ? "" : "s", history->voters, history->voters == 1 ? "" : "s",
		history->on_disk ? "" : ", in memory", created, state);
}

struct id history_text_parse(const char *option, const char *text)
{
	size_t size = strlen(text);
	char padded[ID_TEXT_SIZE];
	struct id id = {{0}};

	if (size < ID_SHORT_SIZE - 1 || size >= ID_TEXT_SIZE || strspn(text, "0123456789abcdef") != size)
		usage_error("%s '%s': give at least the first 10 digits of a history's id, as status prints them", option,
			text);
	memset(padded, '0', sizeof padded - 1);
	memcpy(padded, text, size);
	padded[sizeof padded - 1] = '\0';
	(void)id_from_hex(padded, &id);
	return id;
}

bool history_text_matches(const char *text, const struct id *history)
{
	char whole[ID_TEXT_SIZE];

	id_format(history, whole);
	return strncmp(whole, text, strlen(text)) == 0;
}
