/*
 * abandoned.h - unfinished records that all remaining readers started after. A spool never deletes an
 * unfinished record or a later one, so they can fill the disk although no reader has a backlog.
 */
#ifndef STREAMS_ABANDONED_H
#define STREAMS_ABANDONED_H

#include "streams/ledger/ranges.h"
#include "streams/protocol/producer.h"

struct range producer_abandoned(const struct producer *producer); /* the oldest such records; {0, 0}: none, or no reader */

#endif
