/*
 * ca_log.h - the file `log` of a CA directory, with one line for each action. No program reads it.
 *
 *     2026-03-01T09:30:00Z alice issue web1 serial 2 --allow write:stream/logs
 */
#ifndef ACCESS_CA_LOG_H
#define ACCESS_CA_LOG_H

#include "mesh/access/access_policy.h"
#include "program/options/options.h"

struct ca_event {
	const char *action;
	const char *name; /* this and all others: NULL or 0 if it does not apply */
	uint32_t serial;
	uint64_t policy; /* version */
	const struct access_policy *before, *after; /* of a revocation */
	const struct texts *permissions, *users;
};

/* Appends and syncs a line. If that fails, an event that grants permissions ends the process; others only print a warning. */
void ca_log(const char *directory, const struct ca_event *event);

#endif
