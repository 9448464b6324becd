/* filter.h - reports a --where whose field the records lack. */
#ifndef CONSUME_FILTER_H
#define CONSUME_FILTER_H

#include "cmd/mosaik-consume/program.h"

/* Warns once for each stream. A read that ends by itself waits for is_final, because a later record may have the field. */
void filter_check_fields(struct consume_program *program, bool is_final);

#endif
