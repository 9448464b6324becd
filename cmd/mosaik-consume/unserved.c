/* unserved.c - see unserved.h. */
#include "cmd/mosaik-consume/unserved.h"

#include <stdio.h>

#include "program/session/awaited.h"

#define HINT_SIZE 512

/* Counts the stream's producers that do not meet the user's requirements. lack: what the last of them is missing. */
static size_t count_unwanted(const struct unserved *unserved, char lack[RULE_WORDS_SIZE])
{
	struct peer_rule rule = rule_of(unserved->rule);
	size_t count = 0;
	struct id stream;

	if (id_from_text(unserved->stream, &stream) != OK)
		return 0;
	CATALOG_EACH (peer, unserved->catalog) {
		const struct card *card = &peer->entry->card;
		struct peer_verdict verdict = peer_rule_judge(&rule, unserved->now, unserved->catalog, &card->peer);

		if (!id_set_has(&card->streams, &stream) || verdict.allowed)
			continue;
		if (verdict.is_pending)
			snprintf(lack, RULE_WORDS_SIZE, "its ticket is still being validated");
		else
			rule_words(&verdict, lack);
		count++;
	}
	return count;
}

void unserved_report(const struct unserved *unserved)
{
	const char *network = unserved->common->network_text, *name = unserved->stream;
	const char *others = unserved->streams > 1 ? " and others" : "";
	char start[HINT_SIZE], near[HINT_SIZE], lack[RULE_WORDS_SIZE], words[OPTIONS_NETWORK_SIZE];
	const char *const hints[] = {start, near, NULL};
	char similar[AWAITED_HINT_SIZE];
	bool has_tickets = unserved->common->tickets.count + unserved->common->raw_tickets.count > 0;
	size_t unwanted = count_unwanted(unserved, lack);

	awaited_hint(unserved->catalog, name, similar);
	options_network_words(unserved->common, words);
	snprintf(start, sizeof start, "to start one: mosaik-produce %s %s", words, name);
	snprintf(near, sizeof near, "to list similar names: mosaik-catalog %s explain stream %s", words, name);
	if (unserved->not_allowed)
		report("refused", NULL, "no producer of stream '%s'%s on network '%s' accepts this consumer", name, others,
			network);
	else if (unserved->listed > 0)
		report("no-producer", NULL,
			"none of %zu producers of stream '%s'%s on network '%s' served this consumer within the wait (-w)%s",
			unserved->listed, name, others, network,
			has_tickets ? "; one may still be validating this consumer's ticket, so see its log" : "");
	else if (unwanted > 0)
		report("no-producer", NULL,
			"%zu producers of stream '%s' on network '%s' were found, but none"
			" meets the requirements; the last one: %s",
			unwanted, name, network, lack);
	else
		report("no-producer", hints, "no producer of stream '%s'%s on network '%s' was found%s%s", name, others,
			network, unserved->common->has_wait ? " within the wait (-w)" : "", similar);
}

void unserved_report_unread(const char *stream, const struct id *peer)
{
	char name[ID_SHORT_SIZE];

	id_format_short(peer, name);
	report("no-producer", NULL,
		"the output is incomplete: producer %s of stream '%s' did not serve this consumer within the wait (-w); "
		"--producer or --producer-tag selects the others",
		name, stream);
}
