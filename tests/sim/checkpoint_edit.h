/* checkpoint_edit.h - changes a stored checkpoint from outside, as a client of the protocol can with STREAM_PUT_GROUP. */
#ifndef SIM_CHECKPOINT_EDIT_H
#define SIM_CHECKPOINT_EDIT_H

#include "streams/ledger/checkpoint.h"

/* Removes the failed records from `first` up to `end`, and returns their number. */
uint64_t checkpoint_dismiss(struct group_checkpoint *checkpoint, uint64_t first, uint64_t end);
/* Moves the group to `offset`. Failed records below it stay failed. epoch: a new random number. */
void checkpoint_rewind(struct group_checkpoint *checkpoint, uint64_t offset, uint64_t epoch);
/* Gives the failed records from `first` up to `end` all their attempts again, and returns their number. */
uint64_t checkpoint_retry(struct group_checkpoint *checkpoint, uint64_t first, uint64_t end);

#endif
