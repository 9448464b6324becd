/*
 * rekey.h - rekey: moves the data of a stopped host from the old network secret to the current one.
 */
#ifndef NODE_REKEY_H
#define NODE_REKEY_H

#include "cmd/mosaik-node/settings.h"

/* settings->operand: a network file with the old secret. Returns the exit status, or ends the process. */
int rekey_run(const struct node_settings *settings);

#endif
