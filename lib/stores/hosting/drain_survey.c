/*
 * drain_survey.c - see drain_survey.h.
 */
#include "stores/hosting/drain_survey.h"

#include <stdio.h>

#include "mesh/discovery/group_name.h"

#define LINE_SIZE 512

static void append(struct buffer *out, const char *kind, const char *name, const char *text)
{
	char line[LINE_SIZE];

	if (kind)
		snprintf(line, sizeof line, "%s %s\n", GROUP_LABEL(kind, name), text);
	else
		snprintf(line, sizeof line, "the lock group %s\n", text);
	buffer_append(out, bytes_of_text(line));
}

void drain_survey_add(struct drain_survey *survey, const char *kind, const char *name, enum drain_state state)
{
	append(&survey->pending, kind, name, group_drain_text(state));
	survey->verifying += state == DRAIN_VERIFYING;
	if (state == DRAIN_DONE || state == DRAIN_MOVING || state == DRAIN_CATCHING_UP || state == DRAIN_WEAK_VOTERS ||
		state == DRAIN_VERIFYING)
		return;
	append(state == DRAIN_NO_LEADER || state == DRAIN_UNANSWERED ? &survey->unsettled : &survey->refusing, kind, name,
		group_drain_text(state));
}

void drain_survey_add_no_ticket(struct drain_survey *survey, const char *kind, const char *name)
{
	static const char text[] = "cannot be handed over, because this node has no valid ticket; renew it, "
				   "or stop the daemon and run 'mosaik node remove HOST' on another host";

	append(&survey->pending, kind, name, text);
	append(&survey->unsettled, kind, name, text); /* a validator may still be running */
}

void drain_survey_add_move(struct drain_survey *survey, const char *kind, const char *name, const char *obstacle)
{
	append(&survey->pending, kind, name, obstacle ? obstacle : "is being moved to another host");
	survey->verifying += obstacle == NULL;
	if (obstacle)
		append(&survey->refusing, kind, name, obstacle);
}

void drain_survey_add_closed(struct drain_survey *survey, const char *kind, const char *name)
{
	static const char text[] = "is not open on this host, so its vote cannot be handed over; see the daemon's log";

	append(&survey->pending, kind, name, text);
	append(&survey->unsettled, kind, name, text);
}

void drain_survey_add_unserved(struct drain_survey *survey, const char *kind, const char *name, enum unserved_vote vote)
{
	static const char *const text[] = {[UNSERVED_ASKED] = "has not named its voters yet",
		[UNSERVED_VOTER] = "is not served here, but this node is one of its voters; "
				   "serve it again, or remove the vote with its 'declare-dead' subcommand",
		[UNSERVED_UNKNOWN] = "has data on this host, and no replica says whether this node is one of its voters; "
				     "serve it again, drop it, or use --force"};

	append(&survey->pending, kind, name, text[vote]);
	/* A configured store that is still being opened looks like an unserved one. */
	append(vote == UNSERVED_ASKED || survey->unsettled.size > 0 ? &survey->unsettled : &survey->refusing, kind, name,
		text[vote]);
}

void drain_survey_set_revoked(struct drain_survey *survey)
{
	static const char text[] = "this host's certificate is revoked, so it cannot hand over its votes; "
				   "stop the daemon and run 'mosaik node remove HOST' on another host\n";

	if (survey->pending.size == 0)
		return;
	buffer_clear(&survey->pending);
	buffer_clear(&survey->refusing);
	buffer_append(&survey->pending, bytes_of_text(text));
	buffer_append(&survey->refusing, bytes_of_text(text));
}

void drain_survey_fini(struct drain_survey *survey)
{
	buffer_fini(&survey->refusing);
	buffer_fini(&survey->unsettled);
	buffer_fini(&survey->pending);
}
