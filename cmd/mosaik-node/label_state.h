/*
 * label_state.h - the state machine that the label of a store describes.
 */
#ifndef NODE_LABEL_STATE_H
#define NODE_LABEL_STATE_H

#include "disk/raftlog/store_recover.h"

/* Returns an empty state, which the caller frees. It has no ops if the label does not describe a store. */
struct state label_state_new(const struct store_label *label);

#endif
