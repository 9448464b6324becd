/*
 * tour.h - visits the leaders of all listed groups for an operator's command, and reports the groups that it cannot reach.
 */
#ifndef CMD_CLIENT_TOUR_H
#define CMD_CLIENT_TOUR_H

#include "program/client/leader_link.h"
#include "program/client/remote.h"

#define TOUR_TITLE_SIZE (ENTRY_NAME_MAX + 16)

struct tour_group {
	struct leader_link link;
	struct id *key;
	char title[TOUR_TITLE_SIZE];
	char kind[ENTRY_NAME_MAX + 1], name[ENTRY_NAME_MAX + 1];
	/* The caller sets STORE_FINISHED when it is done, and STORE_FAILED for a failure that it reports itself. */
	enum { STORE_PENDING, STORE_FINISHED, STORE_LOCKED, STORE_REFUSED, STORE_DENIED, STORE_DOWN, STORE_FAILED } state;
	msec led_at; /* when a leader last answered, or the search began */
	bool was_asked; /* the caller has requested a change */
};

struct tour {
	struct leader_search search; /* the caller sets the client */
	struct id_table groups; /* struct tour_group */
	const struct remote_wanted *named; /* the only store, as the user named it; NULL: all */
	msec deadline;
};

/* Lists the groups, or the group `only`. keys: from files; taken. The deadline of -W then applies only to the tour. */
void tour_begin(struct tour *tour, const struct id *only, struct id *keys, size_t count);
/* Opens the client, and begins a tour of all groups. Returns false if there is no catalog. The caller closes the client. */
bool tour_open(struct tour *tour, const struct texts *key_paths);
void tour_fini(struct tour *tour);

struct tour_group *tour_at(const struct tour *tour, size_t n);
/* Blocks until no pending group lacks the status of its leader. */
void tour_find_leaders(struct tour *tour);
/* Returns whether the group's status is now that of its leader. Otherwise its state may have changed. */
bool tour_refresh(struct tour *tour, struct tour_group *group);
/* Waits before the next round of requests. Returns false if the time is up. */
bool tour_pause(struct tour *tour);
/* Calls `step` with the leader's status for each pending group, until none is left or the time is up. */
void tour_repeat(struct tour *tour, void (*step)(void *self, struct tour_group *group), void *self);
/* Sends a request to the leader, and returns its outcome. A missing permission makes the group STORE_DENIED. */
enum error tour_ask(struct tour *tour, struct tour_group *group, struct client_request request);
/* Prints an error for a group that is locked, refused, denied or down. Returns the exit status. */
int tour_report(const struct tour *tour, const struct tour_group *group);

#endif
