/*
 * join_code.h - `join` with a code (code.h). It contacts no host, and writes no certificate.
 */
#ifndef ACCESS_JOIN_CODE_H
#define ACCESS_JOIN_CODE_H

#include "cmd/mosaik-access/join_files.h"

bool join_code_is_complete(struct bytes text);
/* Exits if the code is invalid, or if the files belong to another network. */
void join_code_run(const struct join_files *files, struct bytes text);

#endif
