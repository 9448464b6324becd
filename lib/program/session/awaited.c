/*
 * awaited.c - see awaited.h.
 *
 * A peer that was ever connected to us has a round trip in the catalog. So a listed peer without one, after some
 * seconds, is one that does not answer: behind a firewall, say, which lets no packet through to the port that it picked.
 */
#include "program/session/awaited.h"
#include "program/options/discover.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "client/survey/diagnosis.h"
#include "program/session/session.h"
#include "core/base/near.h"
#include "mesh/discovery/group_name.h"

#define STALE_AFTER 1000             /* msec: nothing was waited for when it was due, so this is another wait */
#define WHAT_SIZE 448
#define NAMED_MAX 4                  /* addresses that are named; the others are counted */
#define NAMES_SIZE ((NAMED_MAX + 1) * ADDRESS_TEXT_SIZE)
#define OUR_WORDS_SIZE (LOCAL_TOKEN_SIZE + 192)

/* A process is one program that tells one user, so here a global variable describes reality. */
static struct {
	msec due;                        /* when to look for a reason; 0: nothing was waited for yet */
	bool is_told;
	bool awaits_quorum;              /* a warning before the group formed does not replace this one */
} user;

/* The awaited peers that have never answered us. */
struct silent {
	char text[NAMES_SIZE];
	size_t size, count;
	const struct card *first;
};

static void silent_add(struct silent *silent, const struct address *address)
{
	char text[ADDRESS_TEXT_SIZE];

	if (silent->count++ >= NAMED_MAX)
		return;
	address_format(address, text);
	silent->size += (size_t)snprintf(silent->text + silent->size, NAMES_SIZE - silent->size, "%s%s", silent->size > 0 ? ", " : "", text);
}

static void silent_end(struct silent *silent)
{
	if (silent->count > NAMED_MAX)
		snprintf(silent->text + silent->size, NAMES_SIZE - silent->size, " and %zu more", silent->count - NAMED_MAX);
}

/* Returns the address that somebody on another host would use: IPv4 if there is one, loopback only if there is nothing else. */
static const struct address *best_address(const struct address *address, size_t count)
{
	const struct address *best = NULL;

	for (size_t i = 0; i < count; i++) {
		bool is_far = !address_is_loopback(&address[i]);

		if (!best || (is_far && (address_is_loopback(best) || (address_is_ipv4(&address[i]) && !address_is_ipv4(best)))))
			best = &address[i];
	}
	return best;
}

/* In a small network everybody is a neighbour of everybody, so there any node that does not answer may be the consumer. */
static bool is_awaited(const struct awaited *awaited, const struct card *card, size_t others)
{
	struct id stream;

	if (awaited->kind == AWAITED_MEMBER)
		return id_set_has(&card->groups, awaited->group);
	if (awaited->kind == AWAITED_CONSUMER)
		return others <= ANNOUNCE_NEIGHBOURS;
	return id_from_text(awaited->name, &stream) == OK && id_set_has(&card->streams, &stream);
}

/* Returns how many peers are awaited, with those that are silent. */
static size_t find_awaited(const struct catalog *catalog, const struct id *self, const struct awaited *awaited, struct silent *silent)
{
	size_t count = 0;

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;
		const struct address *address = best_address(card->address, card->address_count);

		if (id_equal(&card->peer, self) || !is_awaited(awaited, card, catalog->live - 1))
			continue;
		count++;
		if (peer->rtt_us != 0 || !address)
			continue;
		silent->first = silent->first ? silent->first : card;
		silent_add(silent, address);
	}
	silent_end(silent);
	return count;
}

/* What to type elsewhere, so that others find us. */
static void our_words(const struct session *session, char out[OUR_WORDS_SIZE])
{
	static const char *const dht[] = {[RUNTIME_DHT_OFF] = "", [RUNTIME_DHT_SILENT] = "the DHT does not answer; ",
		[RUNTIME_DHT_EMPTY] = "the DHT lists no node (run mosaik-bootstrap --discover dht on a reachable host); ",
		[RUNTIME_DHT_NAMED] = "the nodes listed in the DHT do not answer; ", [RUNTIME_DHT_LISTED] = "this node is listed in the DHT; "};
	const char *lan = session->common->ways & DISCOVER_MDNS ? "" : "--discover mdns finds nodes on this LAN; ";
	struct dial token = runtime_token(session->runtime);
	const struct address *best = best_address(token.address, token.count);
	char text[LOCAL_TOKEN_SIZE];

	if (!best || address_is_loopback(best)) {
		snprintf(out, OUR_WORDS_SIZE, "this node is reachable only from this host (-b)");
		return;
	}
	token.address[0] = *best;
	token.count = 1;
	local_format_token(&token, text);
	snprintf(out, OUR_WORDS_SIZE, "%s%son other hosts use -p %s", dht[runtime_dht(session->runtime)], lan, text);
}

static bool tell_alone(const struct session *session, const char *what)
{
	char words[OUR_WORDS_SIZE];

	if (session->told_count > 0)
		return false;   /* the user knows that a peer of -p does not answer, and why */
	our_words(session, words);
	warn("still waiting for %s: no other node of network '%s' is known; %s", what, session->common->network_text, words);
	return true;
}

void awaited_hint(const struct catalog *catalog, const char *stream, char out[AWAITED_HINT_SIZE])
{
	struct near near = near_to(stream);

	out[0] = '\0';
	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;

		for (const struct card_name *listed = card->name; card->name_count > 0 && listed < card->name + card->name_count; listed++) {
			struct group_name store = group_name_read(listed->text);

			if (id_set_has(&card->streams, &listed->id))
				near_offer(&near, listed->text);
			else if (id_set_has(&card->groups, &listed->id) && bytes_equal(store.name, bytes_of_text(stream)) && !bytes_equal(store.kind, bytes_of_text("stream")) &&
					!group_name_is_internal(listed->text))
				snprintf(out, AWAITED_HINT_SIZE, "; that is the name of a %.*s, so use mosaik-%.*s", (int)store.kind.size, (const char *)store.kind.data, (int)store.kind.size, (const char *)store.kind.data);
		}
	}
	if (near.best && strcmp(near.best, stream) == 0)
		out[0] = '\0';
	else if (near.best && !out[0])
		snprintf(out, AWAITED_HINT_SIZE, "; did you mean '%s'?", near.best);
}

/* Returns whether there was something to tell. */
static bool look(const struct session *session, const struct awaited *awaited)
{
	static const char *const whom[] = {[AWAITED_CONSUMER] = "a consumer", [AWAITED_PRODUCER] = "a producer",
		[AWAITED_MEMBER] = "members"};
	const struct node *node = runtime_node(session->runtime);
	const struct dial ours = runtime_token(session->runtime);
	struct silent silent = {.count = 0};
	size_t count = find_awaited(node_catalog(node), &session->identity.public_key, awaited, &silent);
	char what[WHAT_SIZE], hint[AWAITED_HINT_SIZE];

	snprintf(what, sizeof what, "%s of %s '%s'%s", awaited->has_formed ? "a quorum" : whom[awaited->kind],
		awaited->thing, awaited->name, awaited->note ? awaited->note : "");
	if (node_catalog(node)->live <= 1 && node_neighbours(node) == 0 && !(awaited->has_formed && session->told_count > 0))
		return tell_alone(session, what);
	awaited_hint(node_catalog(node), awaited->name, hint);
	if (silent.count > 0 && (silent.count == count || awaited->kind != AWAITED_PRODUCER))
		warn("still waiting for %s: no answer from %s; %s", what, silent.text,
			diagnosis_text(diagnosis_in_catalog(node_catalog(node), &ours, silent.first, NULL)));
	else if (awaited->has_formed)
		warn("still waiting for %s: it has no leader; 'mosaik status' shows the cause", what);
	else if (count + 1 < awaited->expect)
		warn("still waiting for %s: found %zu of %u (--expect)", what, count + 1, awaited->expect);
	else if (awaited->kind == AWAITED_PRODUCER && count == 0)
		warn("still waiting for %s: no node publishes it%s", what, hint);
	else if (awaited->kind == AWAITED_CONSUMER)
		warn("still waiting for %s; check the name that the consumers use", what);
	else
		return false;
	return true;
}

void awaited_turn(struct session *session, msec now, const struct awaited *awaited)
{
	if (awaited->has_formed && !user.awaits_quorum) {
		user.awaits_quorum = true;
		user.is_told = false;
		user.due = 0;
	}
	if (user.is_told || now < user.due || session->common->transfer)
		return;
	user.is_told = user.due != 0 && now - user.due < STALE_AFTER && now - awaited->since >= AWAITED_FOR &&
		look(session, awaited);
	user.due = now + AWAITED_FOR;
}

msec awaited_deadline(msec now)
{
	return user.is_told || user.due <= now ? MSEC_NEVER : user.due;
}

void awaited_workers(const char *of, msec span)
{
	struct timespec rest = {.tv_sec = span / 1000, .tv_nsec = span % 1000 * 1000000};

	warn("waiting %.1f s until the workers of the %s have stopped their jobs", (double)span / 1000, of);
	while (nanosleep(&rest, &rest) != 0 && errno == EINTR)
		continue;
}
