/*
 * service_check.h - checks the service's configuration after a join.
 */
#ifndef ACCESS_SERVICE_CHECK_H
#define ACCESS_SERVICE_CHECK_H

#include "cmd/mosaik-access/join_files.h"

/* Runs `mosaik-bootstrap --check` as the service's user, and prints whether the service is ready to start. */
void service_check(const struct join_files *files);

#endif
