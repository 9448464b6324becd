/*
 * first_start.h - the daemon and the user's configuration file (host_config.h). A start that finds none creates a network.
 *
 * A new secret has no other history, so that start bootstraps the pool and the lock group alone and at once. An empty marker
 * file carries this permission. It is written before the secret, so an interrupted start can be repeated. It is removed as
 * soon as the groups have a history. From then on, the line require-expect lets a daemon with an empty disk only join.
 */
#ifndef BOOTSTRAP_FIRST_START_H
#define BOOTSTRAP_FIRST_START_H

#include <limits.h>

#include "cmd/mosaik-bootstrap/settings.h"
#include "cmd/mosaik-bootstrap/stores.h"
#include "program/locks/lock_service.h"

/* Zero-initialised: there is no marker. */
struct first_start {
	enum {
		FIRST_START_OVER,
		FIRST_START_MARKED, /* the options of this run do not permit the bootstrap */
		FIRST_START_FOUNDING
	} phase;
	char marker[PATH_MAX];
};

/*
 * Call it before config_path. If nothing else names a network, it sets MOSAIK_CONFIG to the user's file, which it creates if
 * the options permit. Returns whether it set the variable. Exits after an error.
 */
bool first_start_choose_config(int argc, char **argv);
/* For a daemon with the user's file, after options_parse. In FIRST_START_FOUNDING, it has set settings->expect to 1. */
void first_start_init(struct first_start *first, struct bootstrap_settings *settings);
/*
 * Call it before the turns of both groups. Either may be NULL. Returns true once, when FIRST_START_FOUNDING ends: the caller
 * must then withdraw that --expect.
 */
bool first_start_turn(struct first_start *first, msec now, struct served_store *registry, struct lock_service *locks);

#endif
