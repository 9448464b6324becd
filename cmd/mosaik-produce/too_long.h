/*
 * too_long.h - reports records over --max-record, which are errors unless --on-long skips or truncates them.
 */
#ifndef PRODUCE_TOO_LONG_H
#define PRODUCE_TOO_LONG_H

#include "cmd/mosaik-produce/settings.h"

/* Prints the error for such a record, with the options that this producer accepts as a remedy. */
void too_long_report(const struct produce_settings *settings, const char *where);

/* Warns about the 1st, 10th, 100th ... such record, because a log may be full of them. */
void too_long_warn(struct long_records found, const char *where, uint64_t *warned);
/* Calls record_reader_batch and prints its warnings. Returns false if the input is invalid, after printing an error.
 * *warned: initially 0; limits the number of warnings. */
MUST_CHECK bool too_long_next_batch(struct record_reader *reader, uint64_t *warned, const struct produce_settings *settings,
	struct blob **batch, uint64_t *count);
void too_long_print_total(struct long_records found);

#endif
