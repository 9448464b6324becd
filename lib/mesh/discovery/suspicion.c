/*
 * suspicion.c - see suspicion.h.
 */
#include "mesh/discovery/suspicion.h"

#include "core/base/check.h"
#include "core/base/memory.h"

struct doubt {
	struct version version;   /* the version that is doubted */
	bool is_told;             /* SUSPECTED: everybody was told; else our own DOUBT */
	bool is_of_stranger;      /* no entry of the peer has arrived yet */
	bool is_repeated;         /* it follows a doubt that a late entry ended */
	msec ours_since;          /* when we lost the peer ourselves; MSEC_NEVER: we were only told */
	size_t open;              /* answers still to come */
	unsigned awaited;         /* how often we waited for that version */
	msec since;               /* the start of the current wait */
	msec span;                /* its length at a healthy node */
};

static void doubt_wait(struct doubt *doubt, msec now, msec span)
{
	doubt->since = now;
	doubt->span = span;
}

static msec doubt_due(const struct suspicion *suspicion, const struct doubt *doubt)
{
	return doubt->since + doubt->span * local_health_multiplier(&suspicion->health);
}

static struct doubt *doubt_new(struct suspicion *suspicion, const struct id *peer, const struct version *version)
{
	struct doubt *doubt = memory_new(sizeof(*doubt));

	doubt->version = *version;
	doubt->ours_since = MSEC_NEVER;
	id_table_put(&suspicion->doubts, peer, doubt);
	return doubt;
}

static void doubt_end(struct suspicion *suspicion, const struct id *peer)
{
	memory_free(id_table_remove(&suspicion->doubts, peer));
}

bool suspicion_doubt(
	struct suspicion *suspicion, msec now, const struct id *peer, const struct version *version, size_t asked)
{
	struct doubt *doubt = id_table_get(&suspicion->doubts, peer);

	if (doubt != NULL)
		doubt->ours_since = now;
	if (doubt != NULL || suspicion->doubts.count >= SUSPICION_MAX)
		return false;
	doubt = doubt_new(suspicion, peer, version);
	doubt->ours_since = now;
	doubt->open = asked + 1;
	doubt_wait(doubt, now, SUSPICION_DOUBT);
	return true;
}

msec suspicion_ours_since(const struct suspicion *suspicion, const struct id *peer)
{
	const struct doubt *doubt = id_table_get(&suspicion->doubts, peer);

	return doubt != NULL && !doubt->is_repeated ? doubt->ours_since : MSEC_NEVER;
}

void suspicion_mark_repeated(struct suspicion *suspicion, const struct id *peer)
{
	struct doubt *doubt = id_table_get(&suspicion->doubts, peer);

	if (doubt != NULL)
		doubt->is_repeated = true;
}

void suspicion_denied(struct suspicion *suspicion, msec now, const struct id *peer)
{
	struct doubt *doubt = id_table_get(&suspicion->doubts, peer);

	if (doubt == NULL || doubt->is_told || doubt->open == 0)
		return;
	if (--doubt->open == 0)
		doubt_wait(doubt, now, 0);
}

void suspicion_alive(struct suspicion *suspicion, const struct id *peer)
{
	const struct doubt *doubt = id_table_get(&suspicion->doubts, peer);

	/* Only the accused can take back what everybody was told, because only its own word reaches everybody, too. */
	if (doubt != NULL && !doubt->is_told)
		doubt_end(suspicion, peer);
}

bool suspicion_told(struct suspicion *suspicion, msec now, const struct id *peer, const struct version *version)
{
	struct doubt *doubt = id_table_get(&suspicion->doubts, peer);

	if (doubt == NULL) {
		if (suspicion->doubts.count >= SUSPICION_MAX)
			return false;
		doubt = doubt_new(suspicion, peer, version);
	} else if (doubt->is_told && version_compare(version, &doubt->version) <= 0) {
		return false;
	}
	doubt->is_told = true;
	doubt->version = *version;
	doubt_wait(doubt, now, SUSPICION_REFUTE);
	return true;
}

void suspicion_mark_stranger(struct suspicion *suspicion, const struct id *peer)
{
	struct doubt *doubt = id_table_get(&suspicion->doubts, peer);

	ASSERT(doubt != NULL && doubt->is_told);
	doubt->is_of_stranger = true;
}

bool suspicion_take_stranger(struct suspicion *suspicion, const struct id *peer, const struct version *version)
{
	struct doubt *doubt = id_table_get(&suspicion->doubts, peer);

	if (doubt == NULL || !doubt->is_of_stranger)
		return false;
	doubt->is_of_stranger = false;
	return version_compare(version, &doubt->version) == 0;
}

bool suspicion_next_told(const struct suspicion *suspicion, size_t *at, struct id *peer, struct version *version)
{
	while (*at < suspicion->doubts.count) {
		const struct id_table_slot *slot = &suspicion->doubts.slot[(*at)++];
		const struct doubt *doubt = slot->value;

		if (!doubt->is_told)
			continue;
		*peer = slot->key;
		*version = doubt->version;
		return true;
	}
	return false;
}

bool suspicion_holds(const struct suspicion *suspicion, const struct id *peer)
{
	return id_table_get(&suspicion->doubts, peer) != NULL;
}

void suspicion_refuted(struct suspicion *suspicion, const struct id *peer, const struct version *version)
{
	const struct doubt *doubt = id_table_get(&suspicion->doubts, peer);

	if (doubt != NULL && version_compare(version, &doubt->version) > 0)
		doubt_end(suspicion, peer);
}

bool suspicion_next(struct suspicion *suspicion, msec now, struct suspicion_verdict *verdict)
{
	for (size_t i = 0; i < suspicion->doubts.count; i++) {
		struct doubt *doubt = suspicion->doubts.slot[i].value;

		if (doubt_due(suspicion, doubt) > now)
			continue;
		verdict->peer = suspicion->doubts.slot[i].key;
		verdict->version = doubt->version;
		verdict->awaited = doubt->awaited;
		verdict->kind = doubt->is_told ? SUSPICION_DEAD : SUSPICION_TELL;
		if (doubt->is_told) {
			doubt_end(suspicion, &verdict->peer);
		} else {
			doubt->is_told = true;
			doubt_wait(doubt, now, SUSPICION_REFUTE);
		}
		return true;
	}
	return false;
}

void suspicion_await(struct suspicion *suspicion, msec now, const struct suspicion_verdict *verdict)
{
	struct doubt *doubt;

	ASSERT(verdict->kind == SUSPICION_DEAD && !suspicion_holds(suspicion, &verdict->peer));
	if (verdict->awaited == SUSPICION_AWAITED)
		return;
	doubt = doubt_new(suspicion, &verdict->peer, &verdict->version);
	doubt->is_told = true;
	doubt->awaited = verdict->awaited + 1;
	doubt_wait(doubt, now, SUSPICION_REFUTE);
}

void suspicion_put_off(struct suspicion *suspicion, msec now, bool keeps_doubts)
{
	/* Downwards: a removal moves only slots that were looked at already. */
	for (size_t i = suspicion->doubts.count; i-- > 0;) {
		struct doubt *doubt = suspicion->doubts.slot[i].value;
		struct id peer = suspicion->doubts.slot[i].key;

		if (doubt->is_told) {
			/* A stretched wait does not start again, or repeated pauses could keep a dead peer listed. */
			doubt->since += msec_max(now + SUSPICION_REFUTE - doubt_due(suspicion, doubt), 0);
		} else if (keeps_doubts) {
			doubt->since += msec_max(now + SUSPICION_DOUBT - doubt_due(suspicion, doubt), 0);
			doubt->open = 0;
		} else {
			doubt_end(suspicion, &peer);
		}
	}
}

msec suspicion_deadline(const struct suspicion *suspicion)
{
	msec due = MSEC_NEVER;

	TABLE_EACH (const struct doubt, doubt, &suspicion->doubts)
		due = msec_min(due, doubt_due(suspicion, doubt));
	return due;
}

void suspicion_fini(struct suspicion *suspicion)
{
	id_table_free_all(&suspicion->doubts);
}

void suspicion_check(const struct suspicion *suspicion)
{
	ASSERT(suspicion->doubts.count <= SUSPICION_MAX);
	for (size_t i = 0; i < suspicion->doubts.count; i++) {
		const struct doubt *doubt = suspicion->doubts.slot[i].value;

		ASSERT(doubt->since != MSEC_NEVER && doubt->awaited <= SUSPICION_AWAITED);
		ASSERT(!id_is_zero(&suspicion->doubts.slot[i].key));
	}
}
