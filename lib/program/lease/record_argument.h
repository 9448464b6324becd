/*
 * record_argument.h - `--arg`: a record as the last argument of a command.
 */
#ifndef CMD_RECORD_ARGUMENT_H
#define CMD_RECORD_ARGUMENT_H

#include "program/lease/guardian.h"

/*
 * Returns argv followed by a copy of the record; release it with memory_free. NULL: the record cannot be an argument, and
 * *failure is static text with the reason. That is a failed attempt with status 65.
 */
char **record_argument_append(char *const *argv, struct bytes record, const char **failure);
/* Exits with status 64 for a script that gets its record as $0 and ignores it. */
void record_argument_check_placeholder(char *const *argv, bool is_appended);
/* Warns if the first command to succeed has ignored its record. */
void record_argument_check_read(char *const *argv, const struct guardian_end *end);

#endif
