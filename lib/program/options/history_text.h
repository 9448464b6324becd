/*
 * history_text.h - formats a group's history for operators, and parses the prefix of its id.
 */
#ifndef CMD_SHARED_HISTORY_TEXT_H
#define CMD_SHARED_HISTORY_TEXT_H

#include "node/node.h"

#define HISTORY_TEXT_SIZE 160

/* "1a2b3c4d5e: 5 commands, 3 voters, created 2025-01-31T12:00:00Z, serves clients" */
void history_text(const struct profile *history, char out[HISTORY_TEXT_SIZE]);
/* Exits with status 64 unless `text` has the first 10 to 64 digits of an id. Returns them, padded with zeros. */
struct id history_text_parse(const char *option, const char *text);
bool history_text_matches(const char *text, const struct id *history);

#endif
