/*
 * too_long.h - warnings about records over --max-record that --on-long skips or truncates.
 */
#ifndef PRODUCE_TOO_LONG_H
#define PRODUCE_TOO_LONG_H

#include "cmd/formats/framing.h"

/* Warns about the 1st, 10th, 100th ... such record, because a log may be full of them. *warned: initially 0. */
void too_long_warn(const struct record_reader *reader, uint64_t *warned);
void too_long_print_total(const struct record_reader *reader);

#endif
