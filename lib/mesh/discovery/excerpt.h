/*
 * excerpt.h - the part of a catalog that a client of one store needs, so that its traffic does not grow with the other stores.
 *
 *     query = [kind, name, others, [subject...]]
 *
 * An excerpt is encoded like an entry (entry.h), with a fixed text in place of the signature. So only a client that trusts
 * the node that it asks (crypto_ed25519_second_hand) accepts one, and gossip cannot carry it. It has all fields of the entry,
 * but only these groups, streams and names:
 *
 *   - the groups that any node lists under the kind and name, with the names that this node gives them;
 *   - the stream of that name, if the kind is "stream";
 *   - the names with the ids H(peer id || subject), which are notes about the node itself;
 *   - one group without its name, if the node serves only other stores. That still shows that it is a server.
 */
#ifndef DISCOVERY_EXCERPT_H
#define DISCOVERY_EXCERPT_H

#include "mesh/discovery/catalog.h"

#define EXCERPT_QUERY_MAX 504 /* bytes, encoded; it must fit the padding of a client's hello */
#define EXCERPT_SUBJECTS_MAX 8

/* Everything is borrowed. */
struct excerpt_query {
	const char *kind, *name;                   /* see group_name.h */
	size_t others;			     /* the most peers to list beyond those that excerpt_lists always takes */
	const char *subject[EXCERPT_SUBJECTS_MAX]; /* the unused ones are NULL */
};

/* Replaces the content of `out`. Leaves it empty if a text is no valid name, or the query exceeds EXCERPT_QUERY_MAX. */
void excerpt_encode_query(const struct excerpt_query *query, struct buffer *out);

/* What one query selects. The catalog is read only during the call. Returns NULL if the query is malformed. */
struct excerpt *excerpt_new(const struct catalog *catalog, struct bytes query);
void excerpt_free(struct excerpt *excerpt);

/* Whether the answer includes this peer. It always includes the catalog's own node, members, relays and nodes with a tag. */
bool excerpt_lists(const struct excerpt *excerpt, const struct card *card);
/*
 * Returns the encoded excerpt of an entry that is no goodbye; the caller drops it. If ENTRY_SET_MAX or more groups have the
 * name, it returns the whole entry, so that false listings cannot hide the true group.
 */
struct blob *excerpt_of(const struct excerpt *excerpt, const struct entry *entry);
bool excerpt_is(const struct entry *entry); /* whether it was decoded from an excerpt */

#endif
