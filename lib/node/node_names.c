/*
 * node_names.c - checks that no other store uses the key of one of our groups: see node_group.checks_name.
 *
 * A member without a history stays out of our entry until a peer lists the group under the same name, or until the catalog has
 * had time to arrive. Otherwise a client could reach it under the wrong name. That time is a third of the wait before a
 * bootstrap, so members that start together still find each other. If they have different names, the later one is refused.
 */
#include "node/node_internal.h"

#include <string.h>

#include "core/base/memory.h"
#include "node/group_names.h"
#include "node/node_probe.h"

struct name_check {
	struct id group;
	char *name;
	bool has_machine;
	bool is_listed;
	bool is_taken;       /* the catalog has the id only under another name */
	bool has_reported;
	msec period;         /* how long a finding must last before it counts */
	msec due;            /* MSEC_NEVER: no decision is pending */
	uint64_t revision;   /* of the catalog at the last review */
};

static void list(struct node *node, msec now, struct name_check *check)
{
	if (!check->is_listed)
		node_show_group(node, now, &check->group,
			&(struct node_group){.name = check->name, .has_machine = check->has_machine});
	check->is_listed = true;
	check->due = MSEC_NEVER;
}

static void report(struct node *node, struct name_check *check, enum error reason)
{
	node_fact_put(node, &(struct node_fact){.kind = NODE_GROUP_NAME, .group = check->group, .reason = reason});
	check->has_reported = true;
	check->due = MSEC_NEVER;
}

static bool has_history(const struct node *node, const struct id *group)
{
	struct group_hello hello;

	group_hello(groups_find(node->groups, group), &hello);
	return !id_is_zero(&hello.lineage);
}

static bool started_before_us(const struct node *node, const struct card *card)
{
	const struct catalog_peer *self = catalog_find(&node->catalog, &node->catalog.self);

	if (!self || card->version.start != self->entry->card.version.start)
		return !self || card->version.start < self->entry->card.version.start;
	return id_compare(&card->peer, &node->catalog.self) < 0;
}

/* With a host file, another name counts only if its peer has shown `serve`. Returns whether a first probe is still open. */
static bool find_other_name(struct node *node, msec now, const struct name_check *check, struct group_names *names)
{
	bool is_pending = false;

	names->other = NULL;
	names->other_peer = NULL;
	CATALOG_EACH (peer, &node->catalog) {
		const struct card *card = &peer->entry->card;
		const char *listed = id_set_has(&card->groups, &check->group) ? card_name(card, &check->group) : NULL;
		enum probe_verdict verdict;

		if (!listed || strcmp(listed, check->name) == 0 || permit_is_barred(node->groups, &check->group, &card->peer))
			continue;
		verdict = node_probe(node, now, &check->group, card);
		is_pending |= verdict == PROBE_PENDING;
		if (verdict == PROBE_MAY_SERVE && (!names->other || card->version.start < names->other_peer->version.start)) {
			names->other = listed;
			names->other_peer = card;
		}
	}
	return is_pending;
}

static void review(struct node *node, msec now, struct name_check *check)
{
	struct group_names names = group_names_in(&node->catalog, &check->group, check->name);
	bool is_pending = node->options.access && names.other && find_other_name(node, now, check, &names);
	bool is_new = !check->is_listed || !has_history(node, &check->group);
	bool is_taken = is_new && names.other && !names.has_ours &&
		(!check->is_listed || started_before_us(node, names.other_peer));

	check->revision = node->catalog.revision;
	/* An entry with our name, or the result of a probe, may still be on its way. */
	if (is_taken ? !check->is_taken : is_pending && now >= check->due)
		check->due = now + check->period;
	check->is_taken = is_taken;
	if (is_taken && now >= check->due)
		report(node, check, ERROR_NOT_ALLOWED);
	else if (!is_taken && (check->is_listed || names.has_ours || now >= check->due))
		list(node, now, check);
	if (!is_new && names.other)
		report(node, check, OK);
}

static void update_due(struct node *node)
{
	node->names_due = MSEC_NEVER;
	TABLE_EACH (const struct name_check, check, &node->name_checks)
		node->names_due = msec_min(node->names_due, check->due);
}

void node_names_add(struct node *node, msec now, const struct id *group, const struct node_group *join)
{
	struct name_check *check = memory_new(sizeof *check);
	msec period = join->options->terms.timing.election_timeout / 2;

	*check = (struct name_check){.group = *group,
		.name = memory_copy_text(join->name),
		.has_machine = join->has_machine,
		.period = period,
		.due = now + period};
	id_table_put(&node->name_checks, group, check);
	groups_require_name(node->groups, group, join->name);
	if (has_history(node, group))
		list(node, now, check);
	review(node, now, check);
	update_due(node);
}

void node_names_remove(struct node *node, const struct id *group)
{
	struct name_check *check = id_table_remove(&node->name_checks, group);

	if (!check)
		return;
	memory_free(check->name);
	memory_free(check);
	update_due(node);
}

void node_names_review(struct node *node, msec now)
{
	if (node->names_revision == node->catalog.revision && now < node->names_due)
		return;
	node->names_revision = node->catalog.revision;
	TABLE_EACH (struct name_check, check, &node->name_checks)
		if (!check->has_reported && (check->revision != node->catalog.revision || now >= check->due))
			review(node, now, check);
	update_due(node);
}

void node_names_recheck(struct node *node)
{
	node->names_revision = node->catalog.revision - 1;
	for (size_t i = 0; i < node->name_checks.count; i++)
		((struct name_check *)node->name_checks.slot[i].value)->revision = node->catalog.revision - 1;
}

msec node_names_deadline(const struct node *node)
{
	return node->name_checks.count > 0 ? node->names_due : MSEC_NEVER;
}

void node_names_clear(struct node *node)
{
	while (node->name_checks.count > 0) {
		struct id group = node->name_checks.slot[0].key;

		node_names_remove(node, &group);
	}
	id_table_fini(&node->name_checks);
}
