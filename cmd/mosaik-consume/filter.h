/* filter.h - reports a --where that a producer does not support, or whose field the records lack. */
#ifndef CONSUME_FILTER_H
#define CONSUME_FILTER_H

#include "cmd/mosaik-consume/consume.h"

/* Returns true if the fact has ended the run. */
bool filter_on_fact(struct consume *consume, const struct consume_source *source, const struct streams_fact *fact);
/* Warns once for each stream. A read that ends by itself waits for is_final, because a later record may have the field. */
void filter_check_fields(struct consume *consume, bool is_final);

#endif
