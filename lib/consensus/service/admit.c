/*
 * admit.c - admits the members and clients of a group that requires tickets, and closes their links when the tickets expire.
 *
 * A member's tickets come from its catalog entry, and a client's from its link. Gossip may drop the entry of a live member, so
 * its admission is kept until it expires or a newer entry replaces it. A peer without an admission is refused.
 *
 * A member whose own tickets fail has no bonds, serves no clients and does not bootstrap. Raft sees a refusal only as a
 * partition: tickets play no part in quorums or in applying the log, so clocks that differ cannot break linearizability.
 */
#include "consensus/service/admit.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "consensus/member/group_admission.h"
#include "consensus/service/groups_internal.h"
#include "consensus/service/ticket_wire.h"

static enum admission_state review(struct hosted *hosted, msec now, struct admission *admission, const struct id *peer)
{
	struct groups *groups = hosted->groups;

	admission_review(admission, hosted->policy, peer, now + groups->wall_ahead);
	groups->review_wall = msec_min(groups->review_wall, admission->until);
	return admission->state;
}

/* ---- members ---- */

bool admit_allows_bond(const struct hosted *hosted, const struct id *peer)
{
	const struct admission *admission = id_table_get(&hosted->admissions, peer);

	return !hosted->policy ||
		(hosted->own.state == ADMISSION_GRANTED && admission && admission->state == ADMISSION_GRANTED);
}

static void log_refusal(const struct hosted *hosted, msec now, const struct id *peer, const struct admission *admission)
{
	char group_text[ID_SHORT_SIZE], peer_text[ID_SHORT_SIZE], words[POLICY_WORDS_SIZE];

	if (!log_wants(hosted->groups->options.log, LOG_INFO))
		return;
	id_format_short(&hosted->id, group_text);
	id_format_short(peer, peer_text);
	admission_words(admission, hosted->policy, "its", words);
	log_event(hosted->groups->options.log, LOG_INFO, now, "groups", "refused group=%s peer=%s reason=\"%s\"", group_text,
		peer_text, words);
}

/* Dials without waiting for the backoff of earlier refusals. */
static void hurry(struct bond *bond, msec now)
{
	if (!bond || bond->state != BOND_IDLE)
		return;
	bond->retry = BOND_RETRY;
	groups_timer_set(bond->hosted->groups, &bond->timer, MSEC_NEVER);
	bond_review(bond, now);
}

static void review_member(struct hosted *hosted, msec now, const struct id *peer, struct admission *admission)
{
	enum admission_state before = admission->state;

	if (review(hosted, now, admission, peer) == before)
		return;
	hosted->groups->admissions_changed = true;
	if (admission->state == ADMISSION_GRANTED)
		hurry(id_table_get(&hosted->bonds, peer), now);
	else
		log_refusal(hosted, now, peer, admission);
	if (before == ADMISSION_GRANTED)
		hosted->groups->must_review = true; /* its bond has to end */
}

static void forget_member(struct hosted *hosted, struct id peer)
{
	struct admission *admission = id_table_remove(&hosted->admissions, &peer);

	admission_fini(admission);
	memory_free(admission);
}

/* Only other tickets or other keys can change such a refusal, and then the owner presents the entry again. */
static bool is_final(const struct admission *admission)
{
	return admission->state == ADMISSION_REFUSED && admission->until == MSEC_NEVER;
}

bool groups_peer_presents(struct groups *groups, msec now, const struct id *group, const struct card *card)
{
	struct hosted *hosted = id_table_get(&groups->hosted, group);
	struct admission *admission = id_table_get(&hosted->admissions, &card->peer);
	bool is_refused;

	if (!hosted->policy)
		return true;
	if (!admission && !id_set_has(&card->groups, group) && !id_table_get(&hosted->bonds, &card->peer))
		return false;
	if (!admission) {
		admission = memory_new(sizeof *admission);
		id_table_put(&hosted->admissions, &card->peer, admission);
	}
	ticket_set_assign(&admission->tickets, card->ticket, card->ticket_count);
	review_member(hosted, now, &card->peer, admission);
	is_refused = admission->state == ADMISSION_REFUSED;
	if (is_final(admission))
		forget_member(hosted, card->peer);
	return !is_refused;
}

void admit_set_refused(struct groups *groups, msec now, const struct id *group, const struct id *peer, bool is_refused)
{
	struct hosted *hosted = id_table_get(&groups->hosted, group);

	if (group_set_refused(hosted->group, peer, is_refused))
		groups_timer_set(groups, &hosted->timer, now);
}

const struct id_table *admit_refused(const struct groups *groups, const struct id *group)
{
	const struct hosted *hosted = id_table_get(&groups->hosted, group);

	return group_refused(hosted->group);
}

const struct ticket_policy *admit_policy(const struct groups *groups, const struct id *group)
{
	const struct hosted *hosted = id_table_get(&groups->hosted, group);

	return hosted->policy;
}

static void review_own(struct hosted *hosted, msec now)
{
	struct groups *groups = hosted->groups;
	bool was_granted = hosted->own.state == ADMISSION_GRANTED;

	ticket_set_assign(&hosted->own.tickets, groups->tickets.ticket, groups->tickets.count);
	if (was_granted == (review(hosted, now, &hosted->own, &groups->options.self) == ADMISSION_GRANTED))
		return;
	permit_review_bootstrap(hosted, now);
	for (size_t i = hosted->bonds.count; !was_granted && i-- > 0;)
		hurry(hosted->bonds.slot[i].value, now);
}

static void review_members(struct hosted *hosted, msec now, struct outbox *out)
{
	for (size_t i = hosted->admissions.count; i-- > 0;) {
		struct id peer = hosted->admissions.slot[i].key;
		struct admission *admission = hosted->admissions.slot[i].value;

		review_member(hosted, now, &peer, admission);
		if (is_final(admission))
			forget_member(hosted, peer);
	}
	for (size_t i = hosted->bonds.count; i-- > 0;) {
		struct bond *bond = hosted->bonds.slot[i].value;

		if (bond->state != BOND_IDLE && !admit_allows_bond(hosted, &bond->peer))
			bond_end(bond, now, ERROR_BOND_NOT_ALLOWED, out);
	}
}

/* ---- clients ---- */

/* Sends the reason, and closes the link. Commands that the group has already taken may still be applied. */
static void refuse_client(struct hosted *hosted, msec now, struct groups_link *link, struct outbox *out)
{
	const struct admission *theirs = &link->presented->admission;
	struct client_refusal refusal = {.is_of_client = theirs->state == ADMISSION_REFUSED};

	if (refusal.is_of_client)
		log_refusal(hosted, now, &link->link.peer, theirs);
	if (refusal.is_of_client || hosted->own.state == ADMISSION_GRANTED)
		admission_words(theirs, hosted->policy, "the client's", refusal.words);
	else
		admission_words(&hosted->own, hosted->policy, "the member's own", refusal.words);
	if (link->served)
		served_drop(link->served);
	groups_send(link, ticket_wire_refused(&refusal), out);
	groups_close_link(hosted->groups, link, OK, out);
}

static void tell_tickets(const struct groups *groups, struct groups_link *link, struct outbox *out)
{
	if (link->presented->told == groups->tickets_version)
		return;
	link->presented->told = groups->tickets_version;
	groups_send(link, ticket_wire_tickets(&groups->tickets), out);
}

/* For a client that is served, or whose handshake is held. A held one waits for a pending result until its link times out. */
static void review_client(struct hosted *hosted, msec now, struct groups_link *link, struct outbox *out)
{
	struct presented *presented = link->presented;
	enum admission_state state = ADMISSION_GRANTED;

	if (hosted->policy) {
		state = review(hosted, now, &presented->admission, &link->link.peer);
		if (hosted->own.state < state)
			state = hosted->own.state;
	}
	if (state == ADMISSION_PENDING && !link->served)
		return;
	if (state != ADMISSION_GRANTED) {
		refuse_client(hosted, now, link, out);
		return;
	}
	if (hosted->policy) /* a client with rules recognises an unprotected group by the absence of this message */
		tell_tickets(hosted->groups, link, out);
	if (!link->served)
		served_accept(hosted, link, &presented->handshake, out);
}

static void review_link(struct groups *groups, msec now, struct groups_link *link, struct outbox *out)
{
	struct hosted *hosted;

	if (!link->presented || !link->presented->is_proven || link->role == LINK_CLOSED)
		return;
	hosted = id_table_get(&groups->hosted, &link->presented->handshake.group);
	if (hosted)
		review_client(hosted, now, link, out);
	else
		groups_close_link(groups, link, ERROR_GROUP_NOT_FOUND, out);
}

void admit_client(struct hosted *hosted, msec now, struct groups_link *link, const struct handshake *handshake,
	struct outbox *out)
{
	if (link->presented) {
		link->presented->handshake = *handshake;
		link->presented->is_proven = true;
		review_client(hosted, now, link, out);
	} else if (hosted->policy) {
		groups_close_link(hosted->groups, link, ERROR_BOND_NOT_ALLOWED, out); /* it would not understand REFUSED */
	} else {
		served_accept(hosted, link, handshake, out);
	}
}

enum error admit_receive_tickets(struct groups *groups, msec now, struct groups_link *link, struct bytes message,
	struct outbox *out)
{
	if (!link->presented && link->role != LINK_GUEST)
		return ERROR_MALFORMED;
	if (!link->presented)
		link->presented = memory_new(sizeof *link->presented);
	if (ticket_wire_decode_tickets(message, &link->presented->admission.tickets) != OK)
		return ERROR_MALFORMED;
	review_link(groups, now, link, out);
	return OK;
}

void admit_forget_link(struct groups_link *link)
{
	if (link->presented)
		admission_fini(&link->presented->admission);
	memory_free(link->presented);
	link->presented = NULL;
}

/* ---- time and changes ---- */

msec admit_deadline(const struct groups *groups)
{
	if (groups->must_review)
		return 0;
	return groups->review_wall == MSEC_NEVER ? MSEC_NEVER : groups->review_wall - groups->wall_ahead;
}

void admit_review(struct groups *groups, msec now, struct outbox *out)
{
	if (now < admit_deadline(groups))
		return;
	groups->review_wall = MSEC_NEVER;
	TABLE_EACH (struct hosted, hosted, &groups->hosted) {
		if (!hosted->policy)
			continue;
		review_own(hosted, now);
		review_members(hosted, now, out);
	}
	for (size_t i = 0; i < groups->links.count; i++)
		review_link(groups, now, groups->links.slot[i].value, out);
	groups->must_review = false;
}

void admit_forget_group(struct hosted *hosted)
{
	while (hosted->admissions.count > 0)
		forget_member(hosted, hosted->admissions.slot[0].key);
	id_table_fini(&hosted->admissions);
	admission_fini(&hosted->own);
}

void groups_require_tickets(struct groups *groups, msec now, const struct id *group, const struct ticket_policy *policy)
{
	struct hosted *hosted = id_table_get(&groups->hosted, group);

	ASSERT(hosted && !hosted->policy && policy->count > 0);
	hosted->policy = policy;
	group_set_protected(hosted->group);
	group_set_barred(hosted->group, now, true);
	review_own(hosted, now);
}

const struct admission *groups_own_admission(const struct groups *groups, const struct id *group)
{
	const struct hosted *hosted = id_table_get(&groups->hosted, group);

	return hosted && hosted->policy ? &hosted->own : NULL;
}

void groups_set_tickets(struct groups *groups, const struct card *own)
{
	if (ticket_set_equals(&groups->tickets, own->ticket, own->ticket_count))
		return;
	ticket_set_assign(&groups->tickets, own->ticket, own->ticket_count);
	groups->tickets_version++;
	groups->must_review = true;
}

void groups_set_wall(struct groups *groups, msec now, msec wall)
{
	const msec rounding = 2; /* of both clocks; it would make most turns visit every group */

	if (wall - now >= groups->wall_ahead - rounding && wall - now <= groups->wall_ahead + rounding)
		return;
	groups->wall_ahead = wall - now;
	for (size_t i = 0; i < groups->hosted.count; i++)
		group_set_wall(((struct hosted *)groups->hosted.slot[i].value)->group, now, wall);
}

void groups_rules_changed(struct groups *groups)
{
	TABLE_EACH (const struct hosted, hosted, &groups->hosted) {
		groups->must_review |= hosted->policy != NULL;
		groups->admissions_changed |= hosted->policy != NULL;
	}
}

bool groups_take_admissions_changed(struct groups *groups)
{
	bool changed = groups->admissions_changed;

	groups->admissions_changed = false;
	return changed;
}
