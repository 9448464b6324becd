/*
 * supervisor.c - see supervisor.h.
 */
#include "cmd/mosaik-bootstrap/supervisor.h"

#include "core/base/backoff.h"
#include "core/base/memory.h"
#include "program/host/applier.h"
#include "node/node_card.h"

#define UP_AFTER 1000      /* msec for which a restarted CMD must run before clients are directed to it */
#define STABLE_AFTER 60000 /* msec for which CMD must run to reset the backoff */

static const struct backoff restart_backoff = {.min = 1000, .max = 60000, .growth_percent = 100};

struct supervisor {
	struct participant *participant;
	const struct store_line *line;
	struct applier *applier;
	msec start_at; /* MSEC_NEVER: CMD is running */
	msec started_at;
	msec backoff;
	bool is_down;
};

struct supervisor *supervisor_new(struct participant *participant, const struct store_line *line)
{
	struct supervisor *supervisor;

	if (!line->argv)
		return NULL;
	supervisor = memory_new(sizeof *supervisor);
	*supervisor = (struct supervisor){.participant = participant, .line = line};
	supervisor->applier = applier_new(&(struct applier_options){.participant = participant,
		.argv = line->argv,
		.snapshot_every = line->snapshot_every});
	return supervisor;
}

void supervisor_free(struct supervisor *supervisor)
{
	if (supervisor)
		applier_free(supervisor->applier);
	memory_free(supervisor);
}

void supervisor_on_fact(struct supervisor *supervisor, msec now, const struct group_fact *fact)
{
	if (supervisor && supervisor->participant->group)
		applier_on_fact(supervisor->applier, now, fact);
}

static void restart_later(struct supervisor *supervisor, msec now, int status)
{
	bool was_stable = now - supervisor->started_at >= STABLE_AFTER;

	supervisor->backoff = backoff_next(&restart_backoff, was_stable ? 0 : supervisor->backoff);
	supervisor->start_at = now + supervisor->backoff;
	supervisor->is_down = true;
	warn("group '%s': '%s' exited with status %d: restarting it in %lld s", supervisor->line->name,
		supervisor->line->argv[0], status, (long long)supervisor->backoff / 1000);
}

bool supervisor_turn(struct supervisor *supervisor, msec now)
{
	bool was_down = supervisor_is_down(supervisor);
	struct runtime *runtime;
	int status = EXIT_YES;

	if (!supervisor)
		return false;
	runtime = supervisor->participant->session->runtime;
	if (now >= supervisor->start_at) {
		supervisor->start_at = MSEC_NEVER;
		supervisor->started_at = now;
		status = applier_start(supervisor->applier);
	}
	if (status != EXIT_YES || applier_turn(supervisor->applier, now, &status))
		restart_later(supervisor, now, status);
	else if (supervisor->start_at == MSEC_NEVER && now >= supervisor->started_at + UP_AFTER)
		supervisor->is_down = false;
	if (applier_can_continue(supervisor->applier))
		runtime_again(runtime);
	if (supervisor->is_down == was_down)
		return false;
	node_card_set_machine(runtime_node(runtime), now, &supervisor->participant->id, !supervisor->is_down);
	return true;
}

msec supervisor_deadline(const struct supervisor *supervisor)
{
	if (!supervisor)
		return MSEC_NEVER;
	if (supervisor->start_at != MSEC_NEVER)
		return supervisor->start_at;
	return msec_min(applier_deadline(supervisor->applier),
		supervisor->is_down ? supervisor->started_at + UP_AFTER : MSEC_NEVER);
}

bool supervisor_is_down(const struct supervisor *supervisor)
{
	return supervisor && supervisor->is_down;
}
