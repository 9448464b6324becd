/*
 * detach.h - --detach: runs the daemon in a session of its own, with its output in a log file.
 */
#ifndef BOOTSTRAP_DETACH_H
#define BOOTSTRAP_DETACH_H

#include "cmd/mosaik-bootstrap/settings.h"

#define DETACH_LOG_NAME "bootstrap.log"

/*
 * Forks, and returns only in the child, which has no inherited descriptors and a new settings->common.ready_fd. Call it before
 * any thread or lock exists. The parent exits with status 0 when the child is ready, or with the child's status and messages.
 * If a detached daemon already uses that log, it first waits for the end of its start or stop. Without other options
 * (is_bare), a daemon that runs counts as success.
 */
void detach_start(struct bootstrap_settings *settings, bool is_bare);
/* Tells later starts whether this daemon is between its start and its stop. Like the next, it does nothing without --detach. */
void detach_set_serving(const struct bootstrap_settings *settings, bool is_serving);
/* Passes the daemon's address to the parent, which prints it. Call it before session_ready. */
void detach_send_address(const struct bootstrap_settings *settings, const char *address);
/* While the daemon is late in entering its pool, the waiting command and later ones exit with status 75. */
void detach_set_outside(bool is_outside);

#endif
