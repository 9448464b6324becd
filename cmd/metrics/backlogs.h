/*
 * backlogs.h - forwards to client/backlogs.h.
 */
#ifndef CMD_BACKLOGS_H
#define CMD_BACKLOGS_H

#include "client/backlogs.h"

#endif
