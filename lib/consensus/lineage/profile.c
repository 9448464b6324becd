/*
 * profile.c - see profile.h.
 */
#include "consensus/lineage/profile.h"

#include "consensus/lineage/lineage_id.h"
#include "consensus/state/replica.h"
#include "core/wire/cbor.h"

#define ITEMS 7
#define ITEMS_MAX 32

enum profile_flag {
	ON_DISK = 1,
	HAS_LEADER = 2,
	CONFIRMED = 4,
	FROZEN = 8,
	REDIRECTS = 16,
	ENDING = 32,
	RESTORED = 64,
	IS_HEIR = 128
};

static unsigned flag(bool is_set, enum profile_flag which)
{
	return is_set ? which : 0;
}

void profile_put(struct buffer *out, const struct profile *profile)
{
	cbor_put_array(out, ITEMS);
	cbor_put_id(out, &profile->lineage);
	cbor_put_uint(out, profile->position);
	cbor_put_id(out, &profile->state_hash);
	cbor_put_uint(out, profile->index);
	cbor_put_uint(out, profile->echo);
	cbor_put_uint(out, profile->voters);
	cbor_put_uint(out,
		flag(profile->on_disk, ON_DISK) | flag(profile->has_leader, HAS_LEADER) | flag(profile->confirmed, CONFIRMED) |
			flag(profile->frozen, FROZEN) | flag(profile->redirects, REDIRECTS) | flag(profile->ending, ENDING) |
			flag(profile->restored, RESTORED) | flag(profile->is_heir, IS_HEIR));
}

struct profile profile_get(struct cbor *in)
{
	size_t items = cbor_array(in, ITEMS_MAX);
	struct profile profile;
	uint64_t flags;

	profile.lineage = cbor_id(in);
	profile.position = cbor_uint(in);
	profile.state_hash = cbor_id(in);
	profile.index = cbor_uint(in);
	profile.echo = cbor_uint(in);
	profile.voters = (uint8_t)cbor_uint_up_to(in, VOTERS_MAX);
	flags = cbor_uint(in);
	profile.on_disk = (flags & ON_DISK) != 0;
	profile.has_leader = (flags & HAS_LEADER) != 0;
	profile.confirmed = (flags & CONFIRMED) != 0;
	profile.frozen = (flags & FROZEN) != 0;
	profile.redirects = (flags & REDIRECTS) != 0;
	profile.ending = (flags & ENDING) != 0;
	profile.restored = (flags & RESTORED) != 0;
	profile.is_heir = (flags & IS_HEIR) != 0;
	if (items < ITEMS)
		cbor_fail(in);
	for (size_t i = ITEMS; i < items; i++)
		cbor_skip(in);
	return profile;
}

msec profile_created(const struct profile *profile)
{
	return lineage_id_created(&profile->lineage);
}

bool profile_is_weaker(const struct profile *a, const struct profile *b)
{
	return surrender_compare(&(struct surrender){a->lineage, a->position}, &(struct surrender){b->lineage, b->position}) <
		0;
}

static bool is_unchanged_since_fork(const struct profile *ours, const struct profile *other)
{
	/* The parent needs the hash too: the survivor's log may have ended with commands that the parent replaced by others. */
	return lineage_id_forked_at(&ours->lineage, &other->lineage, ours->position) ||
		lineage_id_forked_from(&other->lineage,
			&(struct lineage_point){ours->lineage, ours->position, ours->state_hash});
}

bool profile_may_give_way(const struct profile *ours, const struct profile *other)
{
	if (ours->position == 0 || is_unchanged_since_fork(ours, other))
		return true;
	return !ours->on_disk && ours->voters <= other->voters;
}

static bool is_established(const struct profile *profile, const struct profile *other)
{
	return profile_created(profile) < profile_created(other) && profile->voters >= other->voters;
}

/* The voters count, so that a trial restore on one host does not displace the original. */
static bool supersedes(const struct profile *profile, const struct profile *other)
{
	return profile->restored && profile_created(profile) > profile_created(other) && profile->voters >= other->voters;
}

bool profile_is_heir_of(const struct profile *a, const struct profile *b)
{
	return a->is_heir && lineage_id_descends_from(&a->lineage, &b->lineage);
}

bool profile_takes_precedence(const struct profile *a, const struct profile *b)
{
	if (supersedes(a, b) || supersedes(b, a))
		return supersedes(a, b);
	return profile_is_weaker(a, b) ? is_established(a, b) : !is_established(b, a);
}
