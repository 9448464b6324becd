/*
 * framing_streams.h - the member "stream" of records that are read as JSON.
 */
#ifndef CMD_FRAMING_STREAMS_H
#define CMD_FRAMING_STREAMS_H

#include "cmd/shared/formats/framing.h"

/*
 * Makes the member mandatory. Its text and a NUL are appended to `names` for each record, no later than the record is returned.
 * The buffer is borrowed, and the caller removes the names that it has used.
 */
void record_reader_collect_streams(struct record_reader *reader, struct buffer *names);

#endif
