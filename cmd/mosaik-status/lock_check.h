/*
 * lock_check.h - applies the majority check of a lock client to the overview, with the servers that `lock` would use.
 */
#ifndef STATUS_LOCK_CHECK_H
#define STATUS_LOCK_CHECK_H

#include "program/client/view.h"

/* Call it after overview_judge, to which it adds its result. Takes no lock. Blocks for a second if the check fails. */
void lock_check(struct network_view *view);

#endif
