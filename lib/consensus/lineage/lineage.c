/*
 * lineage.c - see lineage.h.
 */
#include "consensus/lineage/lineage.h"

#define MERGE_WITHIN (3 * LINEAGE_STATEMENT_TTL)
#define LONGEST_TTL (3 * LINEAGE_PROFILE_EVERY)   /* msec until an unconfirmed profile yields to a shorter one */

void lineage_init(struct lineage *lineage, bool always_merges)
{
	*lineage = (struct lineage){.always_merges = always_merges, .frozen_at = MSEC_NEVER};
}

void lineage_restart(struct lineage *lineage)
{
	lineage->rivals = 0;
	lineage->heard_heir = (struct heir){0};
	lineage->ordered = (struct id){{0}};
	lineage->frozen_at = MSEC_NEVER;
	lineage->discard_since = lineage->discard_until = 0;
}

/* ---- rivals ---- */

static size_t place_of(const struct lineage *lineage, const struct id *which)
{
	size_t at = 0;

	while (at < lineage->rivals && !id_equal(&lineage->rival[at].profile.lineage, which))
		at++;
	return at;
}

const struct rival *lineage_rival(const struct lineage *lineage, const struct id *which)
{
	size_t at = place_of(lineage, which);

	return at < lineage->rivals ? &lineage->rival[at] : NULL;
}

void lineage_forget(struct lineage *lineage, const struct id *which)
{
	size_t at = place_of(lineage, which);

	if (at < lineage->rivals)
		lineage->rival[at] = lineage->rival[--lineage->rivals];
}

void lineage_expire(struct lineage *lineage, msec now)
{
	for (size_t i = lineage->rivals; i-- > 0;)
		if (now >= lineage->rival[i].heard_until)
			lineage->rival[i] = lineage->rival[--lineage->rivals];
}

static bool is_confirmed(const struct rival *rival, msec now)
{
	return rival->profile.confirmed && now < rival->profile_at + LINEAGE_STATEMENT_TTL;
}

static bool replaces(const struct rival *rival, msec now, const struct profile *other)
{
	if (other->confirmed)
		return true;
	if (is_confirmed(rival, now))
		return false;
	return other->position >= rival->profile.position || now >= rival->profile_at + LONGEST_TTL;
}

/* When the table is full, the weakest rival makes room for a stronger one, so that merges still lead to the strongest. */
static struct rival *add_rival(struct lineage *lineage, msec now, const struct profile *other)
{
	struct rival *rival = &lineage->rival[0];

	if (lineage->rivals < LINEAGE_RIVALS_MAX) {
		rival = &lineage->rival[lineage->rivals++];
	} else {
		for (size_t i = 1; i < lineage->rivals; i++)
			if (profile_is_weaker(&lineage->rival[i].profile, &rival->profile))
				rival = &lineage->rival[i];
		if (profile_is_weaker(other, &rival->profile))
			return NULL;
	}
	*rival = (struct rival){.profile = *other, .since = now, .profile_at = now};
	return rival;
}

struct rival *lineage_heard(struct lineage *lineage, msec now, const struct profile *other, unsigned source)
{
	size_t at = place_of(lineage, &other->lineage);
	struct rival *rival = at < lineage->rivals ? &lineage->rival[at] : add_rival(lineage, now, other);

	if (rival == NULL)
		return NULL;
	if (replaces(rival, now, other)) {
		rival->profile = *other;
		rival->profile_at = now;
	}
	rival->heard_until = now + LINEAGE_STATEMENT_TTL;
	if ((source & LINEAGE_RELAYED) == 0)
		rival->reachable_until = rival->heard_until;
	if (other->index > rival->index_seen)
		rival->index_seen = other->index;
	rival->was_led = rival->was_led || other->has_leader;
	if (other->ending)
		rival->ending_until = rival->heard_until;
	/* A member that restarts forgets that it was leaving. */
	rival->is_ending = other->ending || (rival->is_ending && !other->confirmed && now < rival->ending_until);
	return rival;
}

/* ---- conflicts ---- */

/*
 * A history that has had no leader since the meeting began cannot serve: otherwise one forgotten host could take a store
 * offline. It gets the time for an election first. One that has had a leader keeps its claim, so that clients do not
 * change histories at every election.
 */
static enum lineage_verdict verdict_on(const struct rival *rival, msec now, const struct profile *ours)
{
	const struct profile *theirs = &rival->profile;
	bool is_early = now < rival->since + LINEAGE_STATEMENT_TTL;
	bool we_can = rival->we_were_led || is_early;
	bool it_can = !rival->is_ending && (rival->was_led || is_early);
	bool may_merge = profile_is_weaker(ours, theirs) ? profile_may_give_way(ours, theirs) : profile_may_give_way(theirs, ours);

	if (now >= rival->reachable_until)
		return LINEAGE_MERGING;
	if (ours->ending || rival->is_ending)
		return it_can ? LINEAGE_RIVAL_SERVES : LINEAGE_WE_SERVE;
	if ((ours->frozen || theirs->frozen) && (rival->verdict != LINEAGE_MERGING || now < rival->since + MERGE_WITHIN))
		return rival->verdict;   /* positions count refused commands now */
	/* A merge needs a leader on both sides. One that does not happen is reported as a conflict, and may still happen. */
	if (may_merge && we_can && it_can && rival->verdict == LINEAGE_MERGING && now < rival->since + MERGE_WITHIN)
		return LINEAGE_MERGING;
	if (profile_is_heir_of(ours, theirs) || profile_is_heir_of(theirs, ours))
		return profile_is_heir_of(ours, theirs) ? LINEAGE_WE_SERVE : LINEAGE_RIVAL_SERVES;
	/* An empty history would only hide that the data is elsewhere. */
	if ((ours->position == 0) != (theirs->position == 0))
		return ours->position == 0 ? LINEAGE_RIVAL_SERVES : LINEAGE_WE_SERVE;
	if (!we_can || !it_can)
		return it_can ? LINEAGE_RIVAL_SERVES : LINEAGE_WE_SERVE;
	return profile_takes_precedence(ours, theirs) ? LINEAGE_WE_SERVE : LINEAGE_RIVAL_SERVES;
}

bool lineage_judge(struct lineage *lineage, msec now, const struct profile *ours)
{
	bool changed = false;

	for (size_t i = 0; i < lineage->rivals; i++) {
		struct rival *rival = &lineage->rival[i];
		enum lineage_verdict before = rival->verdict;

		rival->we_were_led = rival->we_were_led || ours->has_leader;
		rival->verdict = verdict_on(rival, now, ours);
		changed = changed || rival->verdict != before;
	}
	return changed;
}

const struct rival *lineage_serving(const struct lineage *lineage)
{
	const struct rival *best = NULL;

	for (size_t i = 0; i < lineage->rivals; i++) {
		const struct rival *rival = &lineage->rival[i];

		if (rival->verdict == LINEAGE_RIVAL_SERVES && (best == NULL || profile_takes_precedence(&rival->profile, &best->profile)))
			best = rival;
	}
	return best;
}

/* ---- an operator's order ---- */

void lineage_discard(struct lineage *lineage, msec now)
{
	if (!lineage_is_discarding(lineage, now))
		lineage->discard_since = now;
	lineage->discard_until = now + LINEAGE_STATEMENT_TTL;
}

bool lineage_is_discarding(const struct lineage *lineage, msec now)
{
	return now < lineage->discard_until;
}

static bool can_take_members(const struct lineage *lineage, const struct rival *rival, msec now)
{
	return is_confirmed(rival, now) && !rival->profile.frozen && lineage_dissolved(lineage, &rival->profile.lineage) == NULL;
}

const struct rival *lineage_successor(const struct lineage *lineage, msec now)
{
	const struct rival *best = NULL;

	for (size_t i = 0; i < lineage->rivals && lineage_is_discarding(lineage, now); i++) {
		const struct rival *rival = &lineage->rival[i];

		if (can_take_members(lineage, rival, now) && rival->profile_at >= lineage->discard_since
			&& (best == NULL || profile_takes_precedence(&rival->profile, &best->profile)))
			best = rival;
	}
	return best;
}

/* ---- giving way ---- */

static bool is_allowed(const struct lineage *lineage, const struct lineage_self *ours, const struct rival *rival)
{
	struct profile content = ours->profile;

	if (ours->replica->frozen)
		content.position = ours->replica->live_position;   /* later commands were refused */
	return profile_is_weaker(&ours->profile, &rival->profile)
		&& (lineage->always_merges || profile_may_give_way(&content, &rival->profile));
}

static const struct rival *strongest_allowed(const struct lineage *lineage, msec now, const struct lineage_self *ours)
{
	const struct rival *best = NULL;

	for (size_t i = 0; i < lineage->rivals; i++) {
		const struct rival *rival = &lineage->rival[i];

		if (can_take_members(lineage, rival, now) && is_allowed(lineage, ours, rival)
			&& (best == NULL || profile_is_weaker(&best->profile, &rival->profile)))
			best = rival;
	}
	return best;
}

static bool is_answered(const struct lineage *lineage, const struct rival *rival, msec now)
{
	if (rival == NULL || !is_confirmed(rival, now))
		return false;
	return lineage->always_merges ? rival->profile_at > lineage->frozen_at : rival->profile.echo >= lineage->frozen_index;
}

static enum lineage_step when_frozen(struct lineage *lineage, msec now, const struct lineage_self *ours, struct surrender *to)
{
	const struct rival *rival = lineage_rival(lineage, &ours->replica->to.lineage);

	if (lineage->frozen_at == MSEC_NEVER || lineage->frozen_index != ours->replica->frozen_index) {
		lineage->frozen_at = now;
		lineage->frozen_index = ours->replica->frozen_index;
	}
	if (!is_answered(lineage, rival, now))
		return now >= lineage->frozen_at + LINEAGE_STATEMENT_TTL ? LINEAGE_THAW : LINEAGE_STAY;
	*to = (struct surrender){rival->profile.lineage, rival->profile.position};
	if (lineage_is_discarding(lineage, now) && !rival->profile.frozen) {
		to->position = UINT64_MAX;
		return LINEAGE_DISSOLVE;
	}
	return !rival->profile.frozen && is_allowed(lineage, ours, rival) ? LINEAGE_DISSOLVE : LINEAGE_THAW;
}

enum lineage_step lineage_next(struct lineage *lineage, msec now, const struct lineage_self *ours, struct surrender *to)
{
	const struct rival *rival;

	if (ours->replica->dissolved)
		return LINEAGE_STAY;
	if (ours->replica->frozen)
		return when_frozen(lineage, now, ours, to);
	lineage->frozen_at = MSEC_NEVER;
	rival = lineage_successor(lineage, now);
	if (rival == NULL)
		rival = strongest_allowed(lineage, now, ours);
	if (rival == NULL)
		return LINEAGE_STAY;
	*to = (struct surrender){rival->profile.lineage, rival->profile.position};
	return lineage->always_merges && ours->profile.position == 0 ? LINEAGE_DISSOLVE : LINEAGE_FREEZE;
}

msec lineage_deadline(const struct lineage *lineage)
{
	return lineage->frozen_at == MSEC_NEVER ? MSEC_NEVER : lineage->frozen_at + LINEAGE_STATEMENT_TTL;
}

void lineage_note_dissolved(struct lineage *lineage, const struct id *which, const struct surrender *to)
{
	if (lineage_dissolved(lineage, which) == NULL)
		lineage->dissolved[lineage->dissolved_next++ % LINEAGE_DISSOLVED_MAX] = (struct dissolved){*which, *to};
}

const struct surrender *lineage_dissolved(const struct lineage *lineage, const struct id *which)
{
	for (size_t i = 0; i < LINEAGE_DISSOLVED_MAX; i++) {
		if (id_equal(&lineage->dissolved[i].lineage, which) && !id_is_zero(which))
			return &lineage->dissolved[i].to;
	}
	return NULL;
}
