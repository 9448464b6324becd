/*
 * lock_service_own.h - the lock server of a daemon whose network needs no list of peers. The service may be NULL.
 */
#ifndef CMD_LOCK_SERVICE_OWN_H
#define CMD_LOCK_SERVICE_OWN_H

#include "program/locks/lock_service.h"

/* For an owner that dials the other servers itself: the server is permanent even if no other names it. */
void lock_service_set_permanent(struct lock_service *lock_service);
/* For a network whose secret is new: the server waits neither for other servers nor for the holders of an earlier history. */
void lock_service_skip_waits(struct lock_service *lock_service, msec now);

#endif
