/*
 * bearer.h - the tickets that a node presents, kept in files. They are read at the start and again whenever a file
 * changes, so renewing a ticket needs no restart.
 *
 * If a file no longer holds a token (it is half written, say), the node keeps presenting the one that was read
 * before, and reports a fault. If the file is missing at two refreshes in a row, its ticket is withdrawn.
 */
#ifndef RUNTIME_BEARER_H
#define RUNTIME_BEARER_H

#include "core/base/log.h"
#include "node/node.h"

struct bearer;

/*
 * Opens and reads the files; paths are copied. On failure *what is the path at fault. ERROR_FULL: more than
 * CARD_TICKETS_MAX. ERROR_SYSTEM: errno says why. ERROR_BAD_TEXT: the file holds no token.
 * ERROR_FRAME_TOO_LARGE: it holds more than ENTRY_TICKET_MAX bytes.
 */
MUST_CHECK enum error bearer_open(char *const *path, size_t count, struct bearer **out, const char **what);
/* Adds a file whose bytes are the ticket. An empty file holds none. Errors as above, after which only bearer_close may follow. */
MUST_CHECK enum error bearer_add_raw(struct bearer *bearer, const char *path);
void bearer_close(struct bearer *bearer);   /* NULL is fine */

/* Returns the n-th ticket, borrowed until the next refresh; empty if there is none. */
struct bytes bearer_ticket(const struct bearer *bearer, size_t n);

/* Puts what the files hold now into the node's entry. Costs one stat() per file when nothing changed. */
void bearer_refresh(struct bearer *bearer, struct node *node, msec now, const struct log *log);

#endif
