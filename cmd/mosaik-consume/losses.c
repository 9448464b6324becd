/* losses.c - see losses.h. */
#include "cmd/mosaik-consume/losses.h"

#include "cmd/options/options.h"

void losses_warn(const struct node *node, msec now, const struct rule *rule, const struct streams_fact *lost)
{
	const struct catalog *catalog = node_catalog(node);
	struct peer_rule judged = rule_of(rule);
	struct peer_verdict verdict = peer_rule_judge(&judged, now, catalog, &lost->peer);
	char peer[ID_SHORT_SIZE], lack[RULE_WORDS_SIZE];

	id_format_short(&lost->peer, peer);
	if (lost->reason == ERROR_CANCELLED && !verdict.allowed && catalog_find(catalog, &lost->peer)) {
		rule_words(&verdict, lack);
		warn("producer %s is no longer read: %s", peer, lack);
	} else if (lost->reason == ERROR_GRACEFUL) {
		warn("producer %s left without an end marker: it may have had more to send", peer);
	} else {
		warn("producer %s: %s", peer, error_text(lost->reason));
	}
}

void losses_warn_restored(const struct streams_fact *subscribed)
{
	char peer[ID_SHORT_SIZE];

	id_format_short(&subscribed->peer, peer);
	warn("producer %s was restored from an older copy of its data: some records"
	     " may be missing, and others may be redelivered",
		peer);
}

bool losses_check_producer(struct id *first, const struct consume_settings *settings, const struct streams_fact *subscribed)
{
	char peer[ID_SHORT_SIZE], other[ID_SHORT_SIZE];
	bool is_from = settings->from.kind == ORIGIN_RECORD;

	if ((!is_from && settings->to.kind != LIMIT_OFFSET) || id_equal(first, &subscribed->peer))
		return true;
	if (id_is_zero(first)) {
		*first = subscribed->peer;
		return true;
	}
	id_format_short(first, peer);
	id_format_short(&subscribed->peer, other);
	report("producers", (const char *const[]){"--producer PEER reads from one of them", NULL},
		"%s %llu is an offset of one producer, but there are two: %s and %s", is_from ? "--from" : "--to",
		(unsigned long long)(is_from ? settings->from.value : settings->to.offset), peer, other);
	return false;
}
