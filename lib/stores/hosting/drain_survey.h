/*
 * drain_survey.h - collects what the groups of a daemon still need before it is drained (member/group_drain.h).
 */
#ifndef HOSTING_DRAIN_SURVEY_H
#define HOSTING_DRAIN_SURVEY_H

#include "consensus/member/group_drain.h"

enum drain_mode {
	DRAIN_OFF,
	DRAIN_ON,
	DRAIN_FORCED,  /* see drain_terms */
	DRAIN_COMPLETE /* no group is opened */
};

struct drain_survey {
	bool is_forced;          /* set by the caller, as is the next */
	msec began_at;           /* see group_drain_probe, which a survey calls */
	struct buffer pending;   /* one line for each group that has not been left */
	struct buffer refusing;  /* the lines of those that cannot be left */
	struct buffer unsettled; /* the lines of those for which that is not known yet */
	size_t verifying;        /* groups that verify or move, which can take long without a fault */
};

/* What is known of this node's vote in a store that it does not serve. */
enum unserved_vote { UNSERVED_ASKED, UNSERVED_VOTER, UNSERVED_UNKNOWN };

/* Each adds a group that has not been left. kind: NULL for the lock group. */
void drain_survey_add(struct drain_survey *survey, const char *kind, const char *name, enum drain_state state);
/* For a store that this node cannot leave because its own ticket is not valid. */
void drain_survey_add_no_ticket(struct drain_survey *survey, const char *kind, const char *name);
/* For a placed store. obstacle: why it cannot move, to follow its name; NULL: it can. */
void drain_survey_add_move(struct drain_survey *survey, const char *kind, const char *name, const char *obstacle);
void drain_survey_add_closed(struct drain_survey *survey, const char *kind, const char *name);
void drain_survey_add_unserved(struct drain_survey *survey, const char *kind, const char *name, enum unserved_vote vote);
/* Replaces the reasons of all groups that have not been left, because a revoked host can leave none. */
void drain_survey_set_revoked(struct drain_survey *survey);
void drain_survey_fini(struct drain_survey *survey);

#endif
