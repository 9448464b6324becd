/*
 * runtime_recovery.h - for programs that must distinguish a lost peer from a failure of their own tunnel.
 */
#ifndef RUNTIME_RUNTIME_RECOVERY_H
#define RUNTIME_RUNTIME_RECOVERY_H

#include "runtime/runtime.h"

/* Until this time, peers may be missing only because an exec: command was restarted. 0: none was restarted. */
msec runtime_recovers_until(const struct runtime *runtime);

#endif
