/*
 * node_probe.c - see node_probe.h.
 */
#include "node/node_probe.h"

#include "core/base/memory.h"
#include "node/node_internal.h"
#include "consensus/service/admit.h"

struct probe {
	enum { PROBE_IS_NEW, PROBE_WAS_UNANSWERED, PROBE_WAS_REFUSED, PROBE_WAS_ANSWERED } state;
	const struct host_certificate *certificate;   /* ANSWERED: as in struct link */
	uint64_t start;			       /* of the peer's entry */
	link_id link;				 /* 0: none */
	msec due;				     /* of the next dial; MSEC_NEVER: none is planned */
};

static void dial(struct node *node, struct probe *probe, const struct id *peer)
{
	probe->due = MSEC_NEVER;
	probe->link = outbox_connect(node_outbox(node, PROTOCOL_GROUPS), &(struct dial){.peer = *peer});
	number_table_put(&node->client_links, probe->link, &node->nobody);
}

enum probe_verdict node_probe(struct node *node, msec now, const struct id *group, const struct card *card)
{
	struct probe *probe = id_table_get(&node->probes, &card->peer);

	if (!node->options.access)
		return PROBE_MAY_SERVE;
	if (!probe) {
		probe = memory_new(sizeof *probe);
		id_table_put(&node->probes, &card->peer, probe);
	}
	if (probe->link == 0 && probe->start != card->version.start)
		*probe = (struct probe){.start = card->version.start};
	if (probe->due == 0)
		probe->due = now;
	if (probe->state == PROBE_WAS_ANSWERED)
		return admit_may_serve(node->groups, group, probe->certificate) ? PROBE_MAY_SERVE : PROBE_BARRED;
	return probe->state == PROBE_WAS_REFUSED ? PROBE_BARRED : probe->state == PROBE_IS_NEW ? PROBE_PENDING : PROBE_SILENT;
}

static struct probe *probe_of(const struct node *node, link_id link)
{
	for (size_t i = 0; i < node->probes.count; i++)
		if (((const struct probe *)node->probes.slot[i].value)->link == link)
			return node->probes.slot[i].value;
	return NULL;
}

static void end(struct node *node, msec now, struct probe *probe)
{
	probe->link = 0;
	probe->due = now + PROBE_INTERVAL;
	node_introduce_groups(node, now);
	node_names_recheck(node);
}

void node_probe_on_linked(struct node *node, msec now, const struct link *link)
{
	struct probe *probe = probe_of(node, link->id);

	if (!probe)
		return;
	probe->state = PROBE_WAS_ANSWERED;
	probe->certificate = link->certificate;
	outbox_close(node_outbox(node, PROTOCOL_GROUPS), link->id, ERROR_CANCELLED);
	end(node, now, probe);
}

void node_probe_on_unlinked(struct node *node, msec now, link_id link, enum error reason)
{
	struct probe *probe = probe_of(node, link);

	if (!probe)
		return;
	if (error_refuses_peer(reason))
		probe->state = PROBE_WAS_REFUSED;
	else if (probe->state == PROBE_IS_NEW)
		probe->state = PROBE_WAS_UNANSWERED;
	end(node, now, probe);
}

static bool lists_our_group(const struct node *node, const struct id *peer)
{
	const struct catalog_peer *known = catalog_find(&node->catalog, peer);
	const struct id *group;

	for (size_t n = 0; known && (group = groups_at(node->groups, n)) != NULL; n++)
		if (id_set_has(&known->entry->card.groups, group))
			return true;
	return false;
}

/* A peer that has left is forgotten here. Its next entry starts a new probe. */
void node_probe_tick(struct node *node, msec now)
{
	for (size_t i = node->probes.count; i-- > 0;) {
		struct probe *probe = node->probes.slot[i].value;
		struct id peer = node->probes.slot[i].key;

		if (now < probe->due)
			continue;
		if (!lists_our_group(node, &peer))
			memory_free(id_table_remove(&node->probes, &peer));
		else if (probe->state == PROBE_WAS_ANSWERED)
			probe->due = now + PROBE_INTERVAL;
		else
			dial(node, probe, &peer);
	}
}

msec node_probe_deadline(const struct node *node)
{
	msec due = MSEC_NEVER;

	for (size_t i = 0; i < node->probes.count; i++)
		due = msec_min(due, ((const struct probe *)node->probes.slot[i].value)->due);
	return due;
}
