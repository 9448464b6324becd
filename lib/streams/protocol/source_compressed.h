/* source_compressed.h - the form in which a batch has arrived, for a consumer that forwards it. */
#ifndef PROTOCOL_SOURCE_COMPRESSED_H
#define PROTOCOL_SOURCE_COMPRESSED_H

#include "streams/protocol/streams.h"

/* All records of a CONSUMER_BATCH as in records/compression.h, valid as long as its message. Empty: they arrived plain. */
struct bytes source_compressed_form(const struct streams_fact *batch);

#endif
