/*
 * record_argument.h - `--arg`: a record as the last argument of a command.
 */
#ifndef CMD_RECORD_ARGUMENT_H
#define CMD_RECORD_ARGUMENT_H

#include "cmd/shared/lease/guardian.h"

/*
 * Returns argv followed by a copy of the record; release it with memory_free. NULL: the record cannot be an argument, and
 * *failure is static text with the reason. That is a failed attempt with status 65.
 */
char **record_argument_append(char *const *argv, struct bytes record, const char **failure);
/* Warns if the command would not see its record: it has a {}, or is a script that ignores $0. */
void record_argument_check_placeholder(char *const *argv, bool is_appended);
void record_argument_check_loop(char *const *argv); /* for a job without a line feed, which a shell loop would skip */
/* Warns if the first command to succeed has ignored its record. */
void record_argument_check_read(char *const *argv, const struct guardian_end *end);

#endif
