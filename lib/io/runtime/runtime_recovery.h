/*
 * runtime_recovery.h - for programs that must distinguish a lost or slow peer from a failure of the path.
 */
#ifndef RUNTIME_RUNTIME_RECOVERY_H
#define RUNTIME_RUNTIME_RECOVERY_H

#include "io/runtime/runtime.h"

/* Until this time, peers may be missing only because an exec: command was restarted. 0: none was restarted. */
msec runtime_recovers_until(const struct runtime *runtime);
/* Whether the connection for streams to a peer on another host has fallen silent. */
bool runtime_stream_is_silent(const struct runtime *runtime, const struct id *peer);

#endif
