/*
 * node_refusal.c - see node_refusal.h.
 */
#include "node/node_refusal.h"

#include <string.h>

#include "mesh/discovery/announce.h"
#include "node/node_internal.h"
#include "node/node_card.h"
#include "node/node_obsolete.h"

#define HINTS_MAX 256

static const enum error cut_off_reasons[] = {ERROR_NO_CERTIFICATE, ERROR_REVOKED, ERROR_UNREACHABLE};

struct node_refusal node_refusal(const struct node *node)
{
	return (struct node_refusal){node->refusal, node->is_refusal_confirmed, node->was_admitted};
}

static struct id note_of(const struct id *peer)
{
	return id_derive(peer, bytes_of_text(NODE_CUT_OFF_SUBJECT));
}

enum error node_cut_off_reason(const struct catalog *catalog, const struct id *peer)
{
	const struct catalog_peer *known = catalog_find(catalog, peer);
	struct id note = note_of(peer);
	const char *text = known ? card_name(&known->entry->card, &note) : NULL;

	for (size_t i = 0; text && i < sizeof cut_off_reasons / sizeof *cut_off_reasons; i++)
		if (strcmp(text, error_name(cut_off_reasons[i])) == 0)
			return cut_off_reasons[i];
	return text ? ERROR_UNREACHABLE : OK;
}

struct dial node_silent_addresses(const struct node *node)
{
	return announce_silent_addresses(node->announce);
}

static void count(struct node *node, msec now, enum error reason)
{
	if (error_refuses_us(reason) || !error_refuses_us(node->refusal)) {
		node->refusal = reason;
		node->refusal_until = now + REFUSAL_COUNTS_FOR;
	}
	if (node->refusal_due == 0)
		node->refusal_due = now + (node->bootstraps > 1 ? REFUSAL_GRACE_SEVERAL : REFUSAL_GRACE);
}

static void forget(struct node *node)
{
	node->refusal = OK;
	node->is_refusal_confirmed = false;
	node->refusal_due = 0;
}

void node_refusal_on_hint(struct node *node, const struct id *peer)
{
	if (!node->was_admitted && !node->options.access && node->hinted.count < HINTS_MAX)
		id_table_put(&node->hinted, peer, node);
}

/* A process of this host that is refused for want of a certificate does not admit us, because we have none either. */
void node_refusal_on_contact(struct node *node, msec now, const struct id *peer)
{
	if (node->was_admitted)
		return;
	if (!id_table_get(&node->hinted, peer) || node_cut_off_reason(&node->catalog, peer) != ERROR_NO_CERTIFICATE) {
		node->was_admitted = true;
		id_table_fini(&node->hinted);
	} else if (node->bootstraps == 0 && !node->options.guest) {
		count(node, now, ERROR_NO_CERTIFICATE);
	}
}

void node_refusal_on_unlinked(struct node *node, msec now, link_id link, enum error reason)
{
	if (node->options.guest || !(error_refuses_us(reason) || error_refuses_peer(reason)))
		return;
	if (access_is_revoked(node->options.access) || (link % 2 == 0 && (!node->was_admitted || node_neighbours(node) == 0)))
		count(node, now, reason);
}

void node_refusal_on_gossip(struct node *node)
{
	if (node->was_admitted && !access_is_revoked(node->options.access))
		forget(node);
}

/* Neighbours do not outweigh the bootstrap peers, because they may be other processes of this host. */
static enum error cut_off_reason(const struct node *node)
{
	enum error reason = access_is_enforcing(node->options.access) ? ERROR_UNREACHABLE : OK;

	if (error_refuses_us(node->refusal))
		return node->refusal;
	for (size_t i = 0; i < node->bootstraps; i++)
		if (error_refuses_us(node->seed[i].failure))
			reason = node->seed[i].failure;
	return reason != OK && announce_is_cut_off(node->announce) ? reason : OK;
}

void node_refusal_review(struct node *node, msec now)
{
	enum error reason = node->options.guest ? OK : cut_off_reason(node);
	struct id note;

	permit_set_excluded(node->groups, now, error_refuses_us(reason) || node_obsolete_is_near(node));
	if (reason == node->cut_off)
		return;
	node->cut_off = reason;
	note = note_of(&node->catalog.self);
	node_note_set(node, now, &note, reason == OK ? NULL : error_name(reason));
}

void node_refusal_tick(struct node *node, msec now)
{
	if (now < node_refusal_deadline(node))
		return;
	if (now >= node->refusal_until) {
		forget(node);
		return;
	}
	node->refusal_due = 0;
	node->is_refusal_confirmed = true;
	node_fact_put(node, &(struct node_fact){.kind = NODE_REFUSED, .reason = node->refusal});
}

msec node_refusal_deadline(const struct node *node)
{
	if (node->refusal == OK)
		return MSEC_NEVER;
	return node->refusal_due != 0 ? msec_min(node->refusal_due, node->refusal_until) : node->refusal_until;
}
