/*
 * bond_names.c - keeps apart the members of two stores that have one key, and therefore one id.
 *
 * Members with different names bond only within one history, which earlier versions may have created. The hello cannot carry
 * the name, because earlier versions reject new fields. So names come from the catalog, and a peer whose entry has not arrived
 * yet is refused. The arrival of the entry causes another attempt.
 */
#include "consensus/service/groups_internal.h"

#include "core/base/check.h"

static struct id hash_of(const char *name)
{
	return name ? id_hash(bytes_of_text(name)) : (struct id){{0}};
}

static bool is_same_history(const struct id *a, const struct id *b)
{
	return !id_is_zero(a) && id_equal(a, b);
}

/* Returns whether a bonded member of this history has this name. */
static bool has_member(const struct hosted *hosted, const struct id *lineage, const struct id *name)
{
	TABLE_EACH (const struct bond, bond, &hosted->bonds)
		if (bond->state == BOND_UP && id_equal(&bond->name, name) && is_same_history(&bond->lineage, lineage))
			return true;
	return false;
}

bool bond_name_admits(const struct bond *bond, const struct group_hello *theirs)
{
	const struct hosted *hosted = bond->hosted;
	struct group_hello ours;

	if (id_is_zero(&hosted->name) || bond->state == BOND_UP || id_equal(&bond->name, &hosted->name))
		return true;
	group_hello(hosted->group, &ours);
	if (is_same_history(&ours.lineage, &theirs->lineage))
		return true;
	if (id_is_zero(&bond->name))
		return false;
	/* A newcomer to a shared store must reach its leader, which may have the other name. */
	if (id_is_zero(&ours.lineage))
		return has_member(hosted, &theirs->lineage, &hosted->name);
	return id_is_zero(&theirs->lineage) && has_member(hosted, &ours.lineage, &bond->name);
}

void groups_require_name(struct groups *groups, const struct id *group, const char *name)
{
	struct hosted *hosted = id_table_get(&groups->hosted, group);

	ASSERT(hosted && name);
	hosted->name = hash_of(name);
}

void groups_peer_named(struct groups *groups, const struct id *group, const struct id *peer, const char *name)
{
	const struct hosted *hosted = id_table_get(&groups->hosted, group);
	struct bond *bond = id_table_get(&hosted->bonds, peer);

	/* A peer that hides its names cannot be checked. */
	if (bond && !id_is_zero(&hosted->name))
		bond->name = name ? hash_of(name) : hosted->name;
}
