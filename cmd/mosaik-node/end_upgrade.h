/*
 * end_upgrade.h - `mosaik node end-upgrade`, which opens the gate of every listed group (member/group_gate.h).
 */
#ifndef NODE_END_UPGRADE_H
#define NODE_END_UPGRADE_H

#include "cmd/mosaik-node/settings.h"

int end_upgrade_run(const struct node_settings *settings); /* returns the exit status */

#endif
