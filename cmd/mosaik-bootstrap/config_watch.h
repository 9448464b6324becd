/*
 * config_watch.h - reports a fault while the daemon's configuration file is invalid, because the next start would fail.
 *
 * The file is checked whenever it or a credential file of the daemon has changed, with or without a reload. Nothing is applied,
 * and the loop never waits.
 */
#ifndef BOOTSTRAP_CONFIG_WATCH_H
#define BOOTSTRAP_CONFIG_WATCH_H

#include "cmd/mosaik-bootstrap/settings.h"
#include "node/node.h"

struct config_watch;

/* The arguments are borrowed until the close. Returns NULL, which all functions accept, unless `path` is a regular file. */
struct config_watch *config_watch_open(struct node *node, const char *path, int argc, char **argv,
	const struct bootstrap_settings *settings);
void config_watch_close(struct config_watch *watch);

void config_watch_request(struct config_watch *watch); /* checks the file soon, even if it has not changed */
void config_watch_turn(struct config_watch *watch, msec now);
msec config_watch_deadline(const struct config_watch *watch);

#endif
