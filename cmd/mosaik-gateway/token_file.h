/*
 * token_file.h - reads the file of --token-file.
 */
#ifndef GATEWAY_TOKEN_FILE_H
#define GATEWAY_TOKEN_FILE_H

#include "mesh/access/token_list.h"

void token_file_read(const char *path, struct token_list *out); /* exits if the file is invalid */
/* Replaces *tokens. If the file is invalid, prints an error, leaves them unchanged and returns false. */
bool token_file_reload(const char *path, struct token_list *tokens);

#endif
