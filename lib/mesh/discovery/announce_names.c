/*
 * announce_names.c - bootstrap peers that are given as a host name, which may resolve to many nodes.
 *
 * The bootstrap contact of a name connects to one node, like any other. That is not enough: four nodes could form two pairs. So
 * each lookup also dials, once and separately, the addresses at which no current member has answered.
 */
#include <stdlib.h>

#include "core/base/memory.h"
#include "mesh/discovery/announce_internal.h"

#define DIALS_MAX 16 /* per lookup */

struct name_address {
	struct address address; /* first, for compare() */
	struct id answered;     /* the last peer that answered there; zero: none */
	bool is_dialling;
	bool is_listed;         /* by a member, at the last lookup */
};

static int compare(const void *a, const void *b)
{
	return address_compare(a, b);
}

static struct name_address *find(const struct contact *name, const struct address *address)
{
	return name->address_count == 0 ? NULL
					: bsearch(address, name->address, name->address_count, sizeof *name->address, compare);
}

static bool is_other_member(const struct announce *announce, const struct id *peer)
{
	return !is_self(announce, peer) && announce->neighbours.count > 0 &&
		(id_table_get(&announce->neighbours, peer) != NULL || catalog_find(announce->catalog, peer) != NULL);
}

static void replace_addresses(struct contact *name, const struct address *address, size_t count)
{
	struct name_address *fresh = memory_new(count * sizeof *fresh);

	for (size_t i = 0; i < count; i++) {
		const struct name_address *known = find(name, &address[i]);

		fresh[i] = known ? *known : (struct name_address){.address = address[i]};
		fresh[i].is_listed = false;
	}
	qsort(fresh, count, sizeof *fresh, compare);
	memory_free(name->address);
	name->address = fresh;
	name->address_count = count;
}

static void mark_listed(const struct announce *announce, const struct contact *name)
{
	CATALOG_EACH (peer, announce->catalog)
		for (size_t i = 0; i < peer->entry->card.address_count; i++) {
			struct name_address *one = find(name, &peer->entry->card.address[i]);

			if (one)
				one->is_listed = true;
		}
}

/* Points the bootstrap contact at the current addresses, other than our own. Neither their order nor a partial change cancels a
 * dial in progress. */
static void aim(struct announce *announce, size_t number, struct contact *name, struct outbox *out)
{
	size_t first = (size_t)rng_below(&announce->rng, name->address_count), kept;
	struct dial dial = {.count = 0};

	for (size_t i = 0; i < name->dial.count; i++) {
		const struct name_address *one = find(name, &name->dial.address[i]);

		if (one && !is_self(announce, &one->answered))
			dial_add(&dial, &one->address);
	}
	kept = dial.count;
	for (size_t i = 0; i < name->address_count && dial.count < DIAL_ADDRESSES_MAX; i++) {
		const struct name_address *one = &name->address[(first + i) % name->address_count];

		if (!is_self(announce, &one->answered))
			dial_add(&dial, &one->address);
	}
	if (kept > 0)
		name->dial = dial;
	else if (dial.count > 0)
		announce_contacts_move(announce, number, &dial, out);
}

/* An answer from this node settles a name only if no other node can be behind it. An address of the other IP family is probably
 * ours too, even if we do not listen there. */
static bool may_name_others(const struct announce *announce, const struct contact *name)
{
	bool has_own[2] = {false}, has_other[2] = {false};

	for (size_t i = 0; i < name->address_count; i++) {
		bool *has = is_self(announce, &name->address[i].answered) ? has_own : has_other;

		has[address_is_ipv4(&name->address[i].address)] = true;
	}
	return (has_own[0] && has_other[0]) || (has_own[1] && has_other[1]);
}

static void doubt_own_answer(const struct announce *announce, struct contact *name)
{
	if (is_self(announce, &name->answered) && may_name_others(announce, name))
		name->answered = (struct id){{0}};
}

static bool wants_dial(const struct announce *announce, const struct contact *name, const struct name_address *one)
{
	if (one->is_dialling || is_self(announce, &one->answered) || is_other_member(announce, &one->answered))
		return false;
	/* The bootstrap contact is enough for a name with one address, until it is satisfied. */
	return name->address_count > 1 || (name->link == 0 && announce_contacts_is_satisfied(announce, name));
}

/* Dials up to `most` random addresses of those that a member lists, or of the others. Returns how many. */
static size_t dial_some(struct announce *announce, struct contact *name, bool is_listed, size_t most, struct outbox *out)
{
	size_t left = 0, dialled = 0;

	for (size_t i = 0; i < name->address_count; i++)
		left += name->address[i].is_listed == is_listed && wants_dial(announce, name, &name->address[i]);
	for (size_t i = 0; i < name->address_count && dialled < most; i++) {
		struct name_address *one = &name->address[i];
		struct contact *contact;

		if (one->is_listed != is_listed || !wants_dial(announce, name, one) ||
			rng_below(&announce->rng, left--) >= most - dialled)
			continue;
		announce_contacts_add(announce, CONTACT_ONCE, &(struct dial){.count = 1, .address = {one->address}});
		contact = announce->contact[announce->contact_count - 1];
		contact->name = name;
		contact->is_probe = is_listed;
		contact->is_urgent = !is_listed; /* it may be the other half of a split network */
		one->is_dialling = true;
		announce_links_dial(announce, contact, out);
		dialled++;
	}
	return dialled;
}

void announce_names_resolved(struct announce *announce, size_t number, struct announce_addresses list, struct outbox *out)
{
	struct contact *name = announce_contacts_bootstrap(announce, number);

	replace_addresses(name, list.address, list.count);
	mark_listed(announce, name);
	aim(announce, number, name, out);
	doubt_own_answer(announce, name);
	(void)dial_some(announce, name, true, DIALS_MAX - dial_some(announce, name, false, DIALS_MAX, out), out);
}

void announce_names_answered(struct announce *announce, struct contact *contact)
{
	struct contact *name = contact->name ? contact->name : contact;
	struct name_address *one = contact->dial.count == 1 ? find(name, &contact->dial.address[0]) : NULL;

	/* The bootstrap contact's addresses may have changed during its dial, unless the name has only one. */
	if (one && (contact->name || name->address_count == 1))
		one->answered = contact->answered;
	if (contact->name && !is_self(announce, &contact->answered) && !is_other_member(announce, &name->answered))
		name->answered = contact->answered;
	doubt_own_answer(announce, name);
}

void announce_names_unlinked(const struct contact *contact)
{
	struct name_address *one = contact->name ? find(contact->name, &contact->dial.address[0]) : NULL;

	if (one)
		one->is_dialling = false;
}

/* ---- silent addresses ---- */

static bool has_address(const struct card *card, const struct address *address)
{
	for (size_t i = 0; i < card->address_count; i++)
		if (address_equal(&card->address[i], address))
			return true;
	return false;
}

static bool is_in_catalog(const struct announce *announce, const struct address *address)
{
	CATALOG_EACH (peer, announce->catalog)
		if (has_address(&peer->entry->card, address))
			return true;
	return has_address(&announce->card, address);
}

static void add_silent_of_name(const struct announce *announce, const struct contact *name, struct dial *out)
{
	struct dial silent[2] = {0}; /* IPv6, IPv4 */
	size_t count[2] = {0};

	for (size_t i = 0; i < name->address_count; i++) {
		const struct name_address *one = &name->address[i];
		bool family = address_is_ipv4(&one->address);

		count[family]++;
		if (silent[family].count < DIAL_ADDRESSES_MAX && !is_self(announce, &one->answered) &&
			!is_other_member(announce, &one->answered) && !is_in_catalog(announce, &one->address))
			dial_add(&silent[family], &one->address);
	}
	if (count[0] <= 1 && count[1] <= 1 && announce_contacts_is_satisfied(announce, name))
		return;
	if (count[0] > 0 && count[0] >= count[1] && silent[0].count == 0)
		return;
	for (size_t i = 0; i < silent[count[1] > 0].count; i++)
		dial_add(out, &silent[count[1] > 0].address[i]);
}

struct dial announce_silent_addresses(const struct announce *announce)
{
	struct dial silent = {.count = 0};

	for (size_t i = 0; i < announce->contact_count; i++) {
		const struct contact *contact = announce->contact[i];

		if (contact->kind != CONTACT_BOOTSTRAP)
			continue;
		if (contact->address_count > 0)
			add_silent_of_name(announce, contact, &silent);
		else if (!announce_contacts_is_satisfied(announce, contact) &&
			!is_in_catalog(announce, &contact->dial.address[0]))
			dial_add(&silent, &contact->dial.address[0]);
	}
	return silent;
}
