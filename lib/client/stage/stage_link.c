/* stage_link.c - the pace of the requests to one stream, and its outages. After a failure, all results come in first. */
#include "client/stage/stage_internal.h"

/* All in msec. */
static constexpr msec RETRY_AFTER = 20;
static constexpr msec RETRY_FULL_AFTER = 250;
static constexpr msec MOVE_AFTER = 500; /* of refusals by one member */
static constexpr msec SILENCE_MAX = 250; /* until sending pauses; each request postpones the client's health check */
static constexpr msec ELECTION_WITHIN = 5000;
static constexpr msec WARNING_EVERY = 60000;

static bool may_send(const struct stage *stage, enum stage_side side)
{
	const struct stage_link *link = &stage->link[side];

	return !link->is_draining && stage->now >= link->retry_at &&
		(link->in_flight == 0 || stage->now - link->heard_at <= SILENCE_MAX);
}

uint64_t stage_link_send(struct stage *stage, enum stage_side side, const struct client_request *request)
{
	struct stage_link *link = &stage->link[side];

	link->waits_since = msec_min(link->waits_since, stage->now);
	if (!may_send(stage, side))
		return 0;
	uint64_t ticket = stage->options.driver->send(stage->options.self, side, request);

	if (ticket != 0 && link->in_flight++ == 0)
		link->heard_at = stage->now;
	return ticket;
}

void stage_link_note_progress(struct stage *stage, enum stage_side side)
{
	stage->link[side].waits_since = stage->link[side].in_flight > 0 ? stage->now : MSEC_NEVER;
}

static void reset(struct stage *stage, enum stage_side side, msec retry_at)
{
	struct stage_link *link = &stage->link[side];

	link->in_flight = 0;
	link->is_draining = false;
	link->retry_at = retry_at;
	(side == STAGE_SOURCE ? stage_source_reset : stage_target_reset)(stage);
}

static void warn_once(struct stage *stage, enum stage_side side, enum stage_notice_kind kind)
{
	if (stage->now < stage->link[side].quiet_until)
		return;
	stage->link[side].quiet_until = stage->now + WARNING_EVERY;
	stage_notify(stage, (struct stage_notice){.kind = kind, .side = side});
}

/* From then on, the stage waits for an election, but not for the end of an outage or for space. */
static bool is_overtime(const struct stage *stage)
{
	return stage->now >= msec_after(stage->started_at, stage->options.run_for);
}

static bool is_refusal(enum error reason)
{
	return reason == ERROR_NO_CAPACITY || reason == ERROR_BUSY || reason == ERROR_NOT_LEADER || reason == ERROR_FROZEN ||
		reason == ERROR_NOT_ALLOWED;
}

static void on_result(struct stage *stage, enum stage_side side, const struct client_fact *fact)
{
	struct stage_link *link = &stage->link[side];
	bool is_full = side == STAGE_TARGET && fact->reason == ERROR_NO_CAPACITY;

	link->in_flight--;
	link->heard_at = stage->now;
	if (fact->reason == ERROR_OLDER_MEMBER || fact->reason == ERROR_NO_PERMISSION) {
		stage_fail_request(stage, side, fact->reason);
		return;
	}
	link->is_draining |= !(side == STAGE_SOURCE ? stage_source_on_result : stage_target_on_result)(stage, fact);
	msec refused_since = msec_max(link->waits_since, link->moved_at);

	if (is_full && is_overtime(stage)) {
		stage_fail(stage, STAGE_EXIT_TEMPORARY, (struct stage_notice){.kind = STAGE_NOTICE_STILL_FULL});
	} else if (is_full) {
		link->waits_since = stage->now;
		warn_once(stage, side, STAGE_NOTICE_TARGET_FULL);
	}
	if (link->in_flight > 0 || !link->is_draining)
		return;
	reset(stage, side, stage->now + (is_full ? RETRY_FULL_AFTER : RETRY_AFTER));
	if (is_refusal(fact->reason) && stage->now - refused_since >= MOVE_AFTER)
		stage->options.driver->move(stage->options.self, side, fact->reason);
}

void stage_link_on_fact(struct stage *stage, enum stage_side side, const struct client_fact *fact)
{
	if (fact->kind == CLIENT_UP) {
		stage->link[side].moved_at = stage->now;
		reset(stage, side, stage->now);
	} else if (fact->kind == CLIENT_RESULT && stage->link[side].in_flight > 0) {
		on_result(stage, side, fact);
	}
}

static msec after_wait(const struct stage *stage, enum stage_side side, msec span)
{
	return msec_after(msec_min(stage->link[side].waits_since, side == STAGE_SOURCE ? stage->starved_since : MSEC_NEVER),
		span);
}

static msec fails_at(const struct stage *stage, enum stage_side side)
{
	return after_wait(stage, side, msec_max(is_overtime(stage) ? 0 : stage->options.leader_wait, ELECTION_WITHIN));
}

void stage_link_turn(struct stage *stage, enum stage_side side)
{
	if (stage->phase >= STAGE_LEAVING)
		return;
	if (stage->now >= fails_at(stage, side)) {
		stage_fail(stage, STAGE_EXIT_UNAVAILABLE, (struct stage_notice){STAGE_NOTICE_UNREACHABLE, .side = side});
		stage->exit_by = stage->now;
	} else if (stage->now >= after_wait(stage, side, ELECTION_WITHIN)) {
		warn_once(stage, side, STAGE_NOTICE_OUTAGE);
	}
}

msec stage_link_deadline(const struct stage *stage, enum stage_side side)
{
	const struct stage_link *link = &stage->link[side];

	return msec_min(msec_min(stage_if_future(stage, link->retry_at), stage_if_future(stage, fails_at(stage, side))),
		stage_if_future(stage, msec_max(after_wait(stage, side, ELECTION_WITHIN), link->quiet_until)));
}
