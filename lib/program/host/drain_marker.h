/*
 * drain_marker.h - the marker file through which mosaik-node and a daemon agree on a drain; see drain_control.h.
 *
 * The marker is empty, and its name is the state. Each step is one rename, so it is atomic, needs no free space, and works
 * whichever user created the file. All functions block. `directory` is a descriptor of the daemon's directory.
 */
#ifndef CMD_MEMBER_DRAIN_MARKER_H
#define CMD_MEMBER_DRAIN_MARKER_H

#include "core/base/id.h"
#include "stores/hosting/drain_control.h"

/* These return 0 or errno. A move fails with ENOENT or EEXIST if another process has moved the marker first. */
int drain_marker_read(int directory, enum drain_marker *out);
int drain_marker_move(int directory, enum drain_marker from, enum drain_marker to);

/* Returns whether a store was written after drain.done. An older version ignores the marker, and may have regained votes. */
bool drain_marker_is_outdated(int directory);

/* The daemon's explanation of a refused or unfinished drain, one line per store. Best effort. Empty text removes the file. */
void drain_marker_write_reasons(int directory, struct bytes text);
void drain_marker_read_reasons(int directory, struct buffer *out);

/* Registers a running daemon until the descriptor is closed. */
void drain_marker_register(int directory, const struct id *peer);
/* Returns the number of registered daemons: 0, 1, or 2 for several. */
unsigned drain_marker_daemons(int directory);

#endif
