/*
 * refusals.c - see refusals.h.
 */
#include "cmd/mosaik-consume/refusals.h"

#include <stdio.h>

#include "program/options/options.h"
#include "program/options/rules.h"
#include "program/session/refusal.h"

/* What a producer says about us, in words for the user. The close code is printed as well, for looking it up. */
static struct word {
	enum error reason;
	const char *text;
} words[] = {
	{ERROR_NOT_ALLOWED, "does not accept this consumer"},
	{ERROR_STREAM_NOT_FOUND, "no longer has this stream"},
	{ERROR_NO_CAPACITY, "has no capacity for another consumer"},
	{ERROR_TOO_SLOW, "disconnected this consumer as too slow or unreachable; records may be missed until it reconnects"},
	{ERROR_OLDER_RELEASE, "runs version 0.7 or earlier, and must be upgraded"},
	{ERROR_NO_PERMISSION, "says that this host lacks the permission"},
	{ERROR_PEER_REVOKED, "is refused, because its host certificate is revoked"},
	{ERROR_PEER_UNCERTIFIED, "is refused, because it has no host certificate"},
	{ERROR_FRAME_TOO_LARGE, "sends records that exceed --max-record"},
};

static struct word *word_of(enum error reason)
{
	for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
		if (words[i].reason == reason)
			return &words[i];
	return NULL;
}

static void tell(struct refusals *refusals, const struct streams_fact *fact, struct word *word, const char *text)
{
	bool again = id_table_get(&refusals->told, &fact->peer) == word;
	char peer[ID_SHORT_SIZE];

	id_format_short(&fact->peer, peer);
	id_table_put(&refusals->told, &fact->peer, word);
	refusals->not_allowed |= fact->reason == ERROR_NOT_ALLOWED;
	if (!again)
		warn("producer %s %s (%llu): retrying later", peer, text, (unsigned long long)error_close_code(fact->reason));
}

/* The producer said what we lack. Each condition counts as a different answer, and so does each fault of a ticket. */
static void tell_lack(struct refusals *refusals, const struct streams_fact *fact)
{
	static struct word lacks[PEER_HAS_TICKET + JWT_FINE];   /* a fault is set only with the last condition */
	char lack[RULE_WORDS_SIZE], text[RULE_WORDS_SIZE + 32];

	rule_lack_words(&fact->lack, lack);
	snprintf(text, sizeof text, "does not accept this consumer: %s", lack);
	tell(refusals, fact, &lacks[fact->lack.kind + fact->lack.fault], text);
}

static bool lacks_write(const struct streams_fact *lost)
{
	return lost->reason == ERROR_NO_PERMISSION && !lost->was_there;
}

void refusals_hear_access(struct refusals *refusals, const struct streams_fact *lost, const char *stream)
{
	if (lacks_write(lost) || error_refuses_peer(lost->reason)) {
		refusals->bar = lost->reason;
		refusals->barred_stream = stream;
	}
}

bool refusals_report_barred(const struct refusals *refusals)
{
	if (refusals->bar != OK)
		refusal_report_barred(refusals->bar, &(struct access_target){"stream", refusals->barred_stream});
	return refusals->bar != OK;
}

bool refusals_hear(struct refusals *refusals, const struct streams_fact *lost)
{
	static struct word unpermitted = {ERROR_NO_PERMISSION, "is refused, because its host may not write this stream"};
	struct word *word = lacks_write(lost) ? &unpermitted : word_of(lost->reason);

	if (lost->message)
		tell_lack(refusals, lost);
	else if (word)
		tell(refusals, lost, word, word->text);
	return lost->message || word;
}

void refusals_forget(struct refusals *refusals, const struct id *peer)
{
	id_table_remove(&refusals->told, peer);
}

void refusals_free(struct refusals *refusals)
{
	id_table_fini(&refusals->told);
}
